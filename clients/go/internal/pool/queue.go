// Package pool keeps the order at the gate before a pool (protocol 16.8). It does no I/O and reads no clock. Its caller has one mutex
// for all gates.
//
// A gate has as many places as its pool has connections, so all waiting happens here, where it can be ordered and ended.
package pool

import (
	"container/list"
	"time"
)

const (
	// Wait is how long a request may wait in a burst. It gets a third of that in a queue that has stood for so long.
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
	Customer string
	Rank     int       // of its class; the smallest comes first
	HasBegun bool      // it has had a place, so it is never refused
	tickets  []*Ticket // that have waited, until it begins
}

// Ticket is one checkout.
type Ticket struct {
	State State
	Until time.Time // then its caller calls Refuse; zero: never
	queue *Queue
	visit *Visit
	wake  func()
	entry *list.Element
}

// class has the lines of one rank.
type class struct {
	byCustomer map[string]*list.Element
	lines      list.List // of *line, in the order in which they formed
}

type line struct {
	customer string
	tickets  list.List
}

type Queue struct {
	Wait                      time.Duration // for those who join from now on
	free, waiters, waitersMax int
	standsSince               time.Time
	begun                     list.List // of *Ticket
	classes                   map[int]*class
	loads                     map[string]int // each customer's tickets that wait or have a place
}

func NewQueue(places int, wait time.Duration, waitersMax int) *Queue {
	return &Queue{free: places, Wait: wait, waitersMax: waitersMax, classes: map[int]*class{}, loads: map[string]int{}}
}

// Join calls wake when the ticket is admitted or refused.
func (q *Queue) Join(visit *Visit, wake func(), now time.Time) *Ticket {
	t := &Ticket{queue: q, visit: visit, wake: wake}
	if q.waiters++; q.waiters == 1 {
		q.standsSince = now
	}
	if visit.HasBegun {
		t.entry = q.begun.PushBack(t)
	} else {
		if t.Until = now.Add(q.Wait); now.Sub(q.standsSince) > q.Wait {
			t.Until = now.Add(q.Wait / 3)
		}
		t.entry, visit.tickets = q.lineOf(visit).tickets.PushBack(t), append(visit.tickets, t)
	}
	q.loads[visit.Customer]++
	if q.serve(); q.waiters > q.waitersMax {
		q.RefuseLast()
	}
	return t
}

func (q *Queue) lineOf(visit *Visit) *line {
	if q.classes[visit.Rank] == nil {
		q.classes[visit.Rank] = &class{byCustomer: map[string]*list.Element{}}
	}
	c := q.classes[visit.Rank]
	if c.byCustomer[visit.Customer] == nil {
		c.byCustomer[visit.Customer] = c.lines.PushBack(&line{customer: visit.Customer})
	}
	return c.byCustomer[visit.Customer].Value.(*line)
}

// Leave gives back its place, or ends its wait. It does nothing the second time.
func (q *Queue) Leave(t *Ticket) {
	switch t.State {
	case Ended:
		return
	case Waiting:
		q.unlist(t)
		q.waiters--
	case Admitted:
		q.free++
	}
	t.State = Ended
	if q.loads[t.visit.Customer]--; q.loads[t.visit.Customer] == 0 {
		delete(q.loads, t.visit.Customer)
	}
	q.serve()
}

// Refuse does nothing if the ticket waits no longer, or its request has begun.
func (q *Queue) Refuse(t *Ticket) {
	if t.State == Waiting && !t.visit.HasBegun {
		q.Leave(t)
		t.wake()
	}
}

// RefuseLast refuses the ticket that would be served last.
func (q *Queue) RefuseLast() {
	if len(q.classes) == 0 {
		return
	}
	var last *line
	for entry := q.classWith(func(a, b int) bool { return a > b }).lines.Front(); entry != nil; entry = entry.Next() {
		if one := entry.Value.(*line); last == nil || q.loads[one.customer] >= q.loads[last.customer] {
			last = one
		}
	}
	q.Refuse(last.tickets.Back().Value.(*Ticket))
}

func (q *Queue) serve() {
	for q.free > 0 && q.waiters > 0 {
		t := q.first()
		q.unlist(t)
		t.State, q.free, q.waiters = Admitted, q.free-1, q.waiters-1
		for _, other := range t.visit.tickets {
			if other.State == Waiting {
				other.queue.unlist(other)
				other.entry = other.queue.begun.PushBack(other)
			}
		}
		t.visit.HasBegun, t.visit.tickets = true, nil
		t.wake()
	}
}

func (q *Queue) first() *Ticket {
	if q.begun.Len() > 0 {
		return q.begun.Front().Value.(*Ticket)
	}
	entry := q.classWith(func(a, b int) bool { return a < b }).lines.Front()
	first := entry.Value.(*line)
	for ; entry != nil && q.loads[first.customer] > 1; entry = entry.Next() { // nobody has less than one
		if one := entry.Value.(*line); q.loads[one.customer] < q.loads[first.customer] {
			first = one
		}
	}
	return first.tickets.Front().Value.(*Ticket)
}

func (q *Queue) classWith(wins func(a, b int) bool) (found *class) {
	best := 0
	for rank, one := range q.classes {
		if found == nil || wins(rank, best) {
			found, best = one, rank
		}
	}
	return found
}

func (q *Queue) unlist(t *Ticket) {
	if t.visit.HasBegun {
		q.begun.Remove(t.entry)
		return
	}
	c, own := q.classes[t.visit.Rank], q.lineOf(t.visit)
	if own.tickets.Remove(t.entry); own.tickets.Len() == 0 {
		c.lines.Remove(c.byCustomer[own.customer])
		delete(c.byCustomer, own.customer)
	}
	if c.lines.Len() == 0 {
		delete(q.classes, t.visit.Rank)
	}
}
