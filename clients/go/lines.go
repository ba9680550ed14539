package brigade

import (
	"container/list"
	"sync"
	"time"
)

const (
	seatsMax = 64 // calls that wait at the nodes, each on its own connection
	widthMin = 4  // seats of a line whose bucket has nothing to spare
	widthMax = 32 // once so many seats are taken, the rest are for lines that have none

	failureLasts  = 5 * time.Second // for so long, a round without a decision speaks for the calls that were never sent
	decisionLasts = time.Second     // unless a decision is as recent as this
)

// lines lets a bounded number of calls wait at the nodes, and holds the others in order. It does no I/O.
type lines struct {
	mutex               sync.Mutex
	byName              map[string]*line
	seats               int       // that are taken
	polling             list.List // of *waiter: the first of each line that has no seat
	failedAt, decidedAt time.Time // of the latest rounds
}

// line has the calls for the same limits, keys and priorities.
type line struct {
	name         string
	held         list.List // of *waiter
	seats, width int
}

type waiter struct {
	line              *line
	inLine, inPolling *list.Element
	polls, seated     chan struct{} // closed when it does, or is
}

func (w *waiter) hasSeat() bool {
	select {
	case <-w.seated:
		return true
	default:
		return false
	}
}

// join needs a call of leave.
func (l *lines) join(name string) *waiter {
	l.mutex.Lock()
	defer l.mutex.Unlock()
	if l.byName[name] == nil {
		l.byName[name] = &line{name: name, width: widthMin}
	}
	w := &waiter{line: l.byName[name], polls: make(chan struct{}), seated: make(chan struct{})}
	w.inLine = w.line.held.PushBack(w)
	l.advance(w.line)
	return w
}

// leave takes the line's new width, or 0 after no decision.
func (l *lines) leave(w *waiter, width int) {
	l.mutex.Lock()
	defer l.mutex.Unlock()
	if l.unlist(w); width > 0 {
		w.line.width = width
	}
	if w.hasSeat() {
		l.seats--
		w.line.seats--
		if oldest := l.polling.Front(); oldest != nil {
			l.seat(oldest.Value.(*waiter))
		}
	}
	if l.advance(w.line); w.line.seats == 0 && w.line.held.Len() == 0 {
		delete(l.byName, w.line.name)
	}
}

func (l *lines) advance(one *line) {
	for one.held.Len() > 0 {
		first := one.held.Front().Value.(*waiter)
		if one.seats == 0 && l.seats < seatsMax || one.seats < one.width && l.seats < widthMax {
			l.seat(first)
			continue
		}
		if one.seats == 0 && first.inPolling == nil {
			first.inPolling = l.polling.PushBack(first)
			close(first.polls)
		}
		return
	}
}

func (l *lines) seat(w *waiter) {
	l.unlist(w)
	l.seats++
	w.line.seats++
	close(w.seated)
}

func (l *lines) unlist(w *waiter) {
	if w.line.held.Remove(w.inLine); w.inPolling != nil {
		l.polling.Remove(w.inPolling)
	}
}

func (l *lines) noteRound(isDecided bool, now time.Time) {
	l.mutex.Lock()
	defer l.mutex.Unlock()
	if isDecided {
		l.decidedAt = now
	} else {
		l.failedAt = now
	}
}

// nodesFail is whether the nodes are why a call has not had its turn.
func (l *lines) nodesFail(now time.Time) bool {
	l.mutex.Lock()
	defer l.mutex.Unlock()
	return now.Sub(l.failedAt) < failureLasts && l.decidedAt.Before(l.failedAt) && now.Sub(l.decidedAt) > decisionLasts
}
