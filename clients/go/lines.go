package brigade

import (
	"container/list"
	"fmt"
	"sort"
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
	spareSeat kind = iota // a polling call whose tokens others have taken
	lane                  // for one poll, or a last try
	visit                 // a short wait in the node's queue, since a poll does not find a slot that others wait for
	kinds
)

// lines lets a bounded number of calls wait at the nodes, and holds the others in order. It does no I/O.
type lines struct {
	mutex               sync.Mutex
	byName              map[string]*line
	seats               int       // that are taken, without the spare ones
	polling             []*waiter // the first call of each line that has no seat, by arrival, in which order they get seats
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
	for i := range w.parts {
		if isNew && w.isShared(i) {
			w.line.width = 1
		}
	}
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

// nodeOf is where the calls before the next one wait, or nil. Only one node keeps their order exactly.
func (l *lines) nodeOf(one *line) *node {
	l.mutex.Lock()
	defer l.mutex.Unlock()
	if n := one.node.Load(); n != nil && !n.isFallback && one.seats > 1 && one.width < widthMax {
		return n
	}
	return nil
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

func (l *lines) leave(w *waiter, spare []float64, now time.Time) {
	l.mutex.Lock()
	defer l.mutex.Unlock()
	l.unlist(w)
	if w.line.noteDeparture(w, spare, now); w.isSeated.Load() {
		w.line.unseat(w)
		l.advance(w.line) // its next call may be the earliest of all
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
		if one.seats == 0 && !first.polls.Load() {
			one.date(first)
			at := sort.Search(len(l.polling), func(i int) bool { return l.polling[i].arrival.After(first.arrival) })
			l.polling = append(l.polling, nil)
			copy(l.polling[at+1:], l.polling[at:])
			if l.polling[at] = first; first.isNewcomer {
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
	if l.seats--; len(l.polling) > 0 {
		l.seat(l.polling[0])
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
	w.line.date(w)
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
	if w.line.unlist(w); w.polls.Load() && !w.isSeated.Load() {
		l.polling = without(l.polling, w, sort.Search(len(l.polling), func(i int) bool { return !l.polling[i].arrival.Before(w.arrival) }))
		l.newcomers = without(l.newcomers, w, 0)
		l.dequeue(spareSeat, w)
	}
}

func without(all []*waiter, w *waiter, from int) []*waiter {
	for i := from; i < len(all); i++ {
		if all[i] == w {
			return append(all[:i], all[i+1:]...)
		}
	}
	return all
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
