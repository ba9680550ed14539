// Package pool keeps the order at the gate before a pool (protocol 16.8). It does no I/O and reads no clock. Its caller has one mutex
// for all gates.
//
// A gate has as many places as its pool has connections, so all waiting happens here, where it can be ordered and ended.
package pool

import (
	"container/list"
	"math"
	"time"
)

const (
	// Wait is how long a request may wait. It gets a third of that in an overload.
	Wait       = 3 * time.Second
	WaitersMax = 10_000
)

type State int

const (
	Waiting State = iota
	Admitted
	Ended // it was refused, or has left
)

// Visit is one request, at however many gates. Work that is no request has begun.
type Visit struct {
	Customer  string
	Rank      int       // of its class; the smallest comes first
	HasBegun  bool      // it has had a place, so it is never refused
	since     time.Time // of its last checkout before it began
	places    int       // that it holds
	hasJumped bool      // it went first because it held a place
	tickets   list.List // of *Ticket that wait
}

// Begin spares the request's tickets from now on. They keep their turns.
func (v *Visit) Begin() {
	for entry := v.tickets.Front(); entry != nil && !v.HasBegun; entry = entry.Next() {
		t := entry.Value.(*Ticket)
		if t.queue.newcomers.remove(t); t.queue.isHurried(v) {
			t.inFirst = t.queue.first.PushBack(t)
		}
	}
	v.HasBegun = true
}

// Ticket is one checkout.
type Ticket struct {
	State     State
	Until     time.Time // then its caller calls Refuse; zero: never
	queue     *Queue
	visit     *Visit
	wake      func()
	isRecent  bool // its request came less than the allowed wait before it
	isCounted bool // in Queue.requests

	inWaiters, inVisit, inFirst, inLine *list.Element
}

// vote is what its place adds to Queue.majority.
func (t *Ticket) vote() int {
	if t.isRecent {
		return 1
	}
	return -1
}

type Queue struct {
	Wait             time.Duration // for those who join from now on
	free, waitersMax int
	waiters          list.List // of *Ticket: all, in the order of their arrival
	first            list.List // of *Ticket that need not wait for their turn
	newcomers        newcomers
	requests         int       // recent ones that wait
	majority         int       // the places of recent requests, less those of other work
	bulkWentLast     bool      // a job, a stream or parallel queries; a new request is then next, however long their backlog
	now              time.Time // of the last Join
	overloadEnds     time.Time
	periodBegan      time.Time
	entered          int     // requests that began in this period
	pace             float64 // how many began in the last period of Wait, if somebody waited throughout
}

func NewQueue(places int, wait time.Duration, waitersMax int) *Queue {
	return &Queue{free: places, Wait: wait, waitersMax: waitersMax, newcomers: newcomers{customers: map[string]*customer{}}}
}

// Join calls wake when the ticket is admitted or refused.
func (q *Queue) Join(visit *Visit, wake func(), now time.Time) *Ticket {
	t := &Ticket{queue: q, visit: visit, wake: wake}
	q.now = now
	q.watchPace()
	q.newcomers.addLoad(visit.Customer, 1)
	switch {
	case !visit.HasBegun:
		visit.since, t.Until = now, now.Add(q.Wait)
		if now.Before(q.overloadEnds) && q.majority > 0 { // refusing early shortens the queue only if requests are what fills the pool
			t.Until = now.Add(q.Wait / 3)
		}
		q.newcomers.add(t)
	case q.isHurried(visit), q.isRecent(visit) && q.newcomers.areOutrankedBy(visit):
		t.inFirst = q.first.PushBack(t)
	case visit.places > 0 && q.free <= 0 && !visit.hasJumped:
		t.inFirst, visit.hasJumped = q.first.PushBack(t), true // only once, or its parallel queries would keep all places
	}
	t.isRecent = q.isRecent(visit)
	if t.isCounted = t.isRecent && visit.tickets.Len() == 0; t.isCounted {
		q.requests++
	}
	t.inWaiters, t.inVisit = q.waiters.PushBack(t), visit.tickets.PushBack(t)
	if q.serve(); q.waiters.Len() > q.waitersMax {
		q.RefuseLast()
	}
	return t
}

func (q *Queue) watchPace() {
	if q.waiters.Len() == 0 {
		q.periodBegan, q.entered, q.pace = q.now, 0, math.Inf(1)
	} else if period := q.now.Sub(q.periodBegan); period > q.Wait {
		q.periodBegan, q.entered, q.pace = q.now, 0, float64(q.entered)*q.Wait.Seconds()/period.Seconds()
	}
	if float64(q.requests) > q.pace {
		q.overloadEnds = q.now.Add(q.Wait)
	}
}

func (q *Queue) isRecent(visit *Visit) bool {
	return q.now.Before(visit.since.Add(q.Wait))
}

// isHurried lets an overloaded pool finish requests before it begins others, or each of their queries would wait in the whole queue.
func (q *Queue) isHurried(visit *Visit) bool {
	return q.now.Before(q.overloadEnds) && q.isRecent(visit)
}

// Leave gives back its place, or ends its wait. It does nothing the second time.
func (q *Queue) Leave(t *Ticket) {
	switch t.State {
	case Ended:
		return
	case Waiting:
		q.unlist(t)
		// Visitors who give up before the allowed wait keep a standing queue short, and are never refused.
		if !t.visit.HasBegun && !math.IsInf(q.pace, 1) && q.now.Sub(t.visit.since) > q.Wait/3 {
			q.overloadEnds = q.now.Add(q.Wait)
		}
	case Admitted:
		q.free++
		q.majority -= t.vote()
		t.visit.places--
	}
	t.State = Ended
	q.newcomers.addLoad(t.visit.Customer, -1)
	q.serve()
}

// Refuse does nothing if the ticket waits no longer, or its request has begun.
func (q *Queue) Refuse(t *Ticket) {
	if t.State == Waiting && !t.visit.HasBegun {
		q.overloadEnds = q.now.Add(q.Wait)
		q.Leave(t)
		t.wake()
	}
}

// RefuseLast refuses the ticket that would be served last.
func (q *Queue) RefuseLast() {
	if len(q.newcomers.lines) > 0 {
		q.Refuse(q.newcomers.last())
	}
}

// Grow is for a pool that was resized. If places is negative, so many are not given out again.
func (q *Queue) Grow(places int) {
	q.free += places
	q.serve()
}

func (q *Queue) serve() {
	for q.free > 0 && q.waiters.Len() > 0 {
		next := q.first.Front()
		if next == nil {
			next = q.waiters.Front()
		}
		t := next.Value.(*Ticket)
		isBulk := t.visit.HasBegun && q.first.Len() == 0 && !t.isCounted
		if !t.visit.HasBegun || isBulk && q.bulkWentLast && len(q.newcomers.lines) > 0 { // new requests share their turns
			t, isBulk = q.newcomers.first(), false
			q.entered++
		}
		q.bulkWentLast = isBulk
		q.unlist(t)
		q.free--
		q.majority += t.vote()
		t.visit.places++
		t.visit.Begin()
		t.State = Admitted
		t.wake()
	}
}

func (q *Queue) unlist(t *Ticket) {
	q.waiters.Remove(t.inWaiters)
	t.visit.tickets.Remove(t.inVisit)
	if t.inFirst != nil {
		q.first.Remove(t.inFirst)
	}
	if t.isCounted {
		q.requests--
	}
	if !t.visit.HasBegun {
		q.newcomers.remove(t)
	}
}
