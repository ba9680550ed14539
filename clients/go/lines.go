package brigade

import (
	"container/list"
	"fmt"
	"sync"
	"time"
)

const (
	seatsMax = 64 // calls that wait at the nodes, each on its own connection
	spareMax = 16 // more, for polling calls whose tokens others have taken
	widthMin = 4  // seats of a line whose bucket has nothing to spare
	widthMax = 32 // once so many seats are taken, the rest are for lines that have none

	failureLasts  = 5 * time.Second // for so long, a round without a decision speaks for the calls that were never sent
	decisionLasts = time.Second     // unless a decision is as recent as this
)

// lines lets a bounded number of calls wait at the nodes, and holds the others in order. It does no I/O.
type lines struct {
	mutex               sync.Mutex
	byName              map[string]*line
	seats, spareSeats   int            // that are taken
	polling             list.List      // of *waiter: the first of each line that has no seat
	newcomers, overdue  list.List      // among those; the latter want a spare seat
	unscreened          map[*line]bool // not empty while the screening runs
	failedAt, decidedAt time.Time      // of the latest rounds
}

// join needs a call of leave. It also returns whether the caller must start the screening.
func (l *lines) join(asked *command, now time.Time) (w *waiter, screens bool) {
	name := ""
	for _, part := range asked.parts {
		name += fmt.Sprintf("%q%q%q", part.limit, part.key, part.priority)
	}
	l.mutex.Lock()
	defer l.mutex.Unlock()
	isNew := l.byName[name] == nil
	if isNew {
		l.byName[name] = &line{name: name, width: widthMin}
	}
	w = &waiter{line: l.byName[name], parts: asked.parts, begun: now, isNewcomer: isNew, changed: make(chan struct{}, 1)}
	w.cutoff.Store(int64(asked.wait))
	w.inLine, w.inUnscreened = w.line.held.PushBack(w), w.line.unscreened.PushBack(w)
	if l.advance(w.line); !w.isSeated.Load() {
		screens = len(l.unscreened) == 0
		l.unscreened[w.line] = true
	}
	return w, screens
}

// toScreen returns the lines that have new calls. If there are none, the screening ends.
func (l *lines) toScreen() (found []*line) {
	l.mutex.Lock()
	defer l.mutex.Unlock()
	for one := range l.unscreened {
		if one.unscreened.Len() == 0 {
			delete(l.unscreened, one)
		} else {
			found = append(found, one)
		}
	}
	return found
}

func (l *lines) firstUnscreened(one *line) *waiter {
	l.mutex.Lock()
	defer l.mutex.Unlock()
	if first := one.unscreened.Front(); first != nil {
		return first.Value.(*waiter)
	}
	return nil
}

func (l *lines) screen(one *line, told outlook) {
	l.mutex.Lock()
	defer l.mutex.Unlock()
	one.screen(told)
}

func (l *lines) noteSent(w *waiter) {
	l.mutex.Lock()
	defer l.mutex.Unlock()
	w.line.noteSent(w)
	l.advance(w.line)
}

func (l *lines) mayReturn(w *waiter, passes bool) bool {
	l.mutex.Lock()
	defer l.mutex.Unlock()
	return w.line.mayReturn(w, passes)
}

func (l *lines) wantSpareSeat(w *waiter) {
	l.mutex.Lock()
	defer l.mutex.Unlock()
	if w.polls.Load() && !w.isSeated.Load() && w.inOverdue == nil {
		w.inOverdue = l.overdue.PushBack(w)
		l.fillSpareSeat()
	}
}

// leave takes the line's new width, or 0 after no decision.
func (l *lines) leave(w *waiter, width int) {
	l.mutex.Lock()
	defer l.mutex.Unlock()
	if l.unlist(w); width > 0 {
		w.line.width = width
	}
	if w.isSeated.Load() {
		w.line.unseat(w)
		l.passSeat(w)
	}
	if l.advance(w.line); w.line.seats == 0 && w.line.held.Len() == 0 {
		delete(l.byName, w.line.name)
	}
}

func (l *lines) advance(one *line) {
	for one.held.Len() > 0 && (one.unsent == 0 || one.width >= widthMax) { // or it could take the last token before them
		first := one.held.Front().Value.(*waiter)
		if one.seats == 0 && l.seats < seatsMax || one.seats < one.width && l.seats < widthMax {
			l.seat(first)
			continue
		}
		if one.seats == 0 && first.inPolling == nil {
			first.inPolling = l.polling.PushBack(first)
			if first.isNewcomer {
				first.inNewcomers = l.newcomers.PushBack(first)
			}
			first.polls.Store(true)
			first.wake()
		}
		return
	}
}

// passSeat lets newcomers pass the backlogs, but at most at every other turn of a seat.
func (l *lines) passSeat(leaving *waiter) {
	if leaving.hasSpareSeat {
		l.spareSeats--
		l.fillSpareSeat()
		return
	}
	l.seats--
	if l.newcomers.Len() > 0 && !leaving.isNewcomer {
		l.seat(l.newcomers.Front().Value.(*waiter))
	} else if l.polling.Len() > 0 {
		l.seat(l.polling.Front().Value.(*waiter))
	}
}

func (l *lines) fillSpareSeat() {
	if l.overdue.Len() > 0 && l.spareSeats < spareMax {
		w := l.overdue.Front().Value.(*waiter)
		w.hasSpareSeat = true
		l.spareSeats++
		l.seat(w)
	}
}

func (l *lines) seat(w *waiter) {
	if l.unlist(w); !w.hasSpareSeat {
		l.seats++
	}
	w.line.seats++
	w.line.unsent++
	w.isUnsent = true
	w.line.order = append(w.line.order, w)
	w.isSeated.Store(true)
	w.wake()
}

func (l *lines) unlist(w *waiter) {
	if w.line.unlist(w); w.inPolling != nil {
		l.polling.Remove(w.inPolling)
	}
	if w.inNewcomers != nil {
		l.newcomers.Remove(w.inNewcomers)
	}
	if w.inOverdue != nil {
		l.overdue.Remove(w.inOverdue)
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
func (l *lines) nodesFail(begun, now time.Time) bool {
	l.mutex.Lock()
	defer l.mutex.Unlock()
	return now.Sub(l.failedAt) < failureLasts && l.decidedAt.Before(l.failedAt) && now.Sub(l.decidedAt) > shorter(decisionLasts, now.Sub(begun))
}
