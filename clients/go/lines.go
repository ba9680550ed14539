package brigade

import (
	"container/list"
	"fmt"
	"sync"
	"time"
)

const (
	seatsMax     = 64 // calls that wait at the nodes, each on its own connection
	spareMax     = 16 // more, for polling calls whose tokens others have taken
	poolMax      = 16 // lanes, and likewise visits
	newcomersMax = 64 // the latest ones, which may pass other calls
	widthMin     = 4  // seats of a line whose bucket has nothing to spare
	widthMax     = 32 // once so many seats are taken, the rest are for lines that have none

	failureLasts  = 5 * time.Second // for so long, a round without a decision speaks for the calls that were never sent
	decisionLasts = time.Second     // unless a decision is as recent as this
)

// kind is what a held call can queue for.
type kind int

const (
	seat      kind = iota // the first call of each line that has none; it polls
	spareSeat             // a polling call whose tokens others have taken
	lane                  // for one poll, or a last try
	visit                 // a short wait in the node's queue, since a poll does not find a slot that others wait for
	kinds
)

// lines lets a bounded number of calls wait at the nodes, and holds the others in order. It does no I/O.
type lines struct {
	mutex               sync.Mutex
	byName              map[string]*line
	taken               [kinds]int
	queues              [kinds]list.List // of *waiter
	wasPassed           [kinds]bool      // at its latest turn
	newcomers           []*waiter        // among the polling calls
	unscreened          map[*line]bool   // not empty while the screening runs
	failedAt, decidedAt time.Time        // of the latest rounds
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
	if w.polls.Load() && !w.isSeated.Load() {
		l.enqueue(spareSeat, w)
		l.fillSpareSeat()
	}
}

// want is for a lane or a visit, and needs a call of release.
func (l *lines) want(what kind, w *waiter) {
	l.mutex.Lock()
	defer l.mutex.Unlock()
	if !w.has[what].Load() {
		l.enqueue(what, w)
		l.fill(what)
	}
}

// release is also for a call that has not got one.
func (l *lines) release(what kind, w *waiter) {
	l.mutex.Lock()
	defer l.mutex.Unlock()
	if l.dequeue(what, w); w.has[what].Swap(false) {
		l.taken[what]--
		l.fill(what)
	}
}

func (l *lines) fill(what kind) {
	if l.queues[what].Len() > 0 && l.taken[what] < poolMax {
		w := l.pop(what)
		l.taken[what]++
		w.has[what].Store(true)
		w.wake()
	}
}

func (l *lines) enqueue(what kind, w *waiter) {
	if w.inQueues[what] == nil {
		w.inQueues[what] = l.queues[what].PushBack(w)
	}
}

func (l *lines) dequeue(what kind, w *waiter) {
	if w.inQueues[what] != nil {
		l.queues[what].Remove(w.inQueues[what])
		w.inQueues[what] = nil
	}
}

// pop lets the latest newcomer pass the others, but at most at every other turn.
func (l *lines) pop(what kind) *waiter {
	w, passes := l.queues[what].Front().Value.(*waiter), false
	for i := len(l.newcomers) - 1; i >= 0 && !passes && !l.wasPassed[what]; i-- {
		if passes = l.newcomers[i].inQueues[what] != nil; passes {
			w = l.newcomers[i]
		}
	}
	l.wasPassed[what] = passes
	l.dequeue(what, w)
	return w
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
		if one.seats == 0 && l.taken[seat] < seatsMax || one.seats < one.width && l.taken[seat] < widthMax {
			l.seat(first)
			continue
		}
		if one.seats == 0 && !first.polls.Load() {
			if l.enqueue(seat, first); first.isNewcomer {
				if l.newcomers = append(l.newcomers, first); len(l.newcomers) > newcomersMax {
					l.newcomers = l.newcomers[1:]
				}
			}
			first.polls.Store(true)
			first.wake()
		}
		return
	}
}

func (l *lines) passSeat(leaving *waiter) {
	if leaving.hasSpareSeat {
		l.taken[spareSeat]--
		l.fillSpareSeat()
		return
	}
	if l.taken[seat]--; l.queues[seat].Len() > 0 {
		l.seat(l.pop(seat))
	}
}

func (l *lines) fillSpareSeat() {
	if l.queues[spareSeat].Len() > 0 && l.taken[spareSeat] < spareMax {
		w := l.pop(spareSeat)
		w.hasSpareSeat = true
		l.taken[spareSeat]++
		l.seat(w)
	}
}

func (l *lines) seat(w *waiter) {
	if l.unlist(w); !w.hasSpareSeat {
		l.taken[seat]++
	}
	w.line.seats++
	w.line.unsent++
	w.isUnsent = true
	w.line.order = append(w.line.order, w)
	w.isSeated.Store(true)
	w.wake()
}

func (l *lines) unlist(w *waiter) {
	w.line.unlist(w)
	l.dequeue(seat, w)
	l.dequeue(spareSeat, w)
	for i, one := range l.newcomers {
		if one == w {
			l.newcomers = append(l.newcomers[:i], l.newcomers[i+1:]...)
			break
		}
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
