package brigade

import (
	"container/list"
	"math"
	"strconv"
	"sync/atomic"
	"time"
)

const lateFrom = 50 * time.Millisecond // after its arrival, a call tells the node of it

// line has the calls for the same limits, keys and priorities: their order, and which of them may stay (protocol 16.4).
// The mutex of lines guards it.
type line struct {
	name             string
	held, unscreened list.List // of *waiter
	order            []*waiter // the seated calls that nobody has passed
	seats, width     int
	unsent           int       // seated calls that are still connecting
	staying          int       // held calls that have passed the screening
	cost             float64   // that those have counted
	leftAt           time.Time // when its first call has last ended

	obstacle atomic.Pointer[obstacle] // of its latest refusal; needs no mutex
	node     atomic.Pointer[node]     // that was asked last
}

type obstacle struct{ limit, reason string }

// outlook is what a node says of a bucket that lacks tokens.
type outlook struct {
	part       int
	cost       float64
	due        time.Time     // when it has that cost, at the earliest
	pace       time.Duration // for each further token
	maxWait    time.Duration
	maxWaiting int // 0: any number
}

type waiter struct {
	line                        *line
	parts                       []taking
	begun                       time.Time
	arrival                     time.Time // when it would have joined the nodes' queues, if seats were never short; set before isSeated and polls
	inLine, inUnscreened        *list.Element
	inQueues                    [kinds]*list.Element
	isNewcomer                  bool // it has begun its line
	hasSpareSeat                bool
	stays, isUnsent, isAdmitted bool
	counted                     float64 // the cost that later calls surely wait for

	// The call reads these without the mutex, after a signal on changed.
	changed         chan struct{}
	isSeated, polls atomic.Bool
	surplus         atomic.Pointer[obstacle] // the limit whose queue has no room for it
	has             [kinds]atomic.Bool       // a lane, or a visit
	cutoff, due     atomic.Int64             // nanoseconds from begun: to its last try, and to the turn of a hopeless call
}

// isShared tells whether a part has no key although another has one, as a limit that tenants share.
func (w *waiter) isShared(i int) bool {
	for _, part := range w.parts {
		if part.key != "" {
			return w.parts[i].key == ""
		}
	}
	return false
}

func (w *waiter) wake() {
	select {
	case w.changed <- struct{}{}:
	default:
	}
}

func (w *waiter) waitLeft() time.Duration {
	return longer(0, time.Duration(w.cutoff.Load())-time.Since(w.begun))
}

// cost is 0 for one that the node will reject.
func (w *waiter) cost(part int) float64 {
	if cost, _ := strconv.ParseFloat(w.parts[part].cost, 64); cost > 0 && !math.IsInf(cost, 0) {
		return cost
	}
	return 0
}

// noteAnswer takes an answer for several limits, or else for this one, or nil.
func (l *line) noteAnswer(answer []any, limit string) {
	if answer == nil || answer[0] != 0 {
		return
	}
	if named, several := answer[2].(string); several {
		limit = named
	}
	if reason := refusalOf(answer).Reason; reason != "" && reason != "too_costly" { // that says nothing of other calls
		l.obstacle.Store(&obstacle{limit, reason})
	}
}

// noteDeparture takes how many more such calls each limit would admit now, or nil after no decision.
func (l *line) noteDeparture(w *waiter, spare []float64, now time.Time) {
	if spare != nil {
		// A tenant that lacks only shared tokens gets one seat, so that tenants take turns.
		width, lacksShared, lacksOwn := float64(widthMax), false, false
		for i, more := range spare {
			width = math.Min(width, more)
			lacksShared = lacksShared || more < 1 && w.isShared(i)
			lacksOwn = lacksOwn || more < 1 && !w.isShared(i)
		}
		if l.width = int(math.Max(width, widthMin)); lacksShared && !lacksOwn {
			l.width = 1
		}
	}
	if w.isSeated.Load() || w.polls.Load() {
		l.leftAt = now
	}
}

// date is for the first held call. A backlog arrives call by call, or it would pass other tenants (W11).
func (l *line) date(w *waiter) {
	if l.seats == 0 && !w.polls.Load() {
		w.arrival = later(w.begun, l.leftAt)
	}
}

func later(one, other time.Time) time.Time {
	if one.After(other) {
		return one
	}
	return other
}

func (l *line) unlist(w *waiter) {
	l.held.Remove(w.inLine)
	l.unscreened.Remove(w.inUnscreened)
	if w.stays {
		l.count(w, -1)
	}
}

func (l *line) count(w *waiter, sign int) {
	w.stays = sign > 0
	l.staying += sign
	l.cost += float64(sign) * w.counted
}

// screen judges the new calls as the node's queue would, up to one that needs its own peek.
func (l *line) screen(told outlook) {
	for l.unscreened.Len() > 0 {
		w := l.unscreened.Front().Value.(*waiter)
		cost := w.cost(told.part)
		// Only a pace shows that a cost fits the burst. A refusal without one says nothing of smaller costs.
		if told.pace > 0 && cost > told.cost || told.pace == 0 && cost < told.cost {
			return
		}
		l.unscreened.Remove(w.inUnscreened)
		due := float64(told.due.Sub(w.begun)) + (l.cost+cost-told.cost)*float64(told.pace)
		cutoff := time.Duration(w.cutoff.Load())
		if len(w.parts) == 1 { // otherwise another limit may set the pace
			cutoff = shorter(cutoff, told.maxWait)
			if told.pace > 0 {
				w.counted = cost
			}
		}
		switch {
		case due > float64(cutoff):
			w.due.Store(int64(math.Min(due, math.MaxInt64/2)))
			cutoff = 0
		case told.maxWaiting > 0 && l.seats+l.staying >= told.maxWaiting:
			w.surplus.Store(&obstacle{w.parts[told.part].limit, "queue_full"})
		default:
			l.count(w, 1)
		}
		w.cutoff.Store(int64(cutoff))
		w.wake()
	}
}

// mayReturn is for an admitted call. If it passes, nobody waits any longer for the earlier ones that have no answer.
func (l *line) mayReturn(w *waiter, passes bool) bool {
	w.isAdmitted = true
	for at, one := range l.order {
		if one == w {
			if passes {
				l.keep(func(i int, other *waiter) bool { return i >= at || other.isAdmitted })
			}
			return l.order[0] == w
		}
	}
	return true
}

func (l *line) noteSent(w *waiter) {
	if w.isUnsent {
		w.isUnsent = false
		l.unsent--
	}
}

func (l *line) unseat(w *waiter) {
	l.noteSent(w)
	l.seats--
	l.keep(func(_ int, other *waiter) bool { return other != w })
}

func (l *line) keep(stays func(int, *waiter) bool) {
	kept := l.order[:0]
	for i, one := range l.order {
		if stays(i, one) {
			kept = append(kept, one)
		}
	}
	if l.order = kept; len(kept) > 0 && kept[0].isAdmitted {
		kept[0].wake()
	}
}
