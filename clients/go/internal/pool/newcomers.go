package pool

import (
	"container/list"
	"slices"
	"sort"
)

// newcomers orders the tickets of requests that have not begun: by class, then by their customer's load, then by age.
type newcomers struct {
	customers map[string]*customer
	lines     []*line // sorted, so that no checkout of a flood has to look at all customers
	formed    int     // how many lines there have been
}

type customer struct {
	load  int           // its tickets that wait or have a place, also those that have begun
	lines map[int]*line // by rank
}

// line has one customer's tickets of one class.
type line struct {
	customer     *customer
	rank, number int
	tickets      list.List
}

func (l *line) isBefore(other *line) bool {
	if l.rank != other.rank {
		return l.rank < other.rank
	}
	if l.customer.load != other.customer.load {
		return l.customer.load < other.customer.load
	}
	return l.number < other.number
}

func (n *newcomers) first() *Ticket {
	return n.lines[0].tickets.Front().Value.(*Ticket)
}

func (n *newcomers) last() *Ticket {
	return n.lines[len(n.lines)-1].tickets.Back().Value.(*Ticket)
}

// areOutrankedBy lets a request keep the lead of its class or its customer. Its further ticket must be in its customer's load.
func (n *newcomers) areOutrankedBy(v *Visit) bool {
	youngest := line{customer: n.customers[v.Customer], rank: v.Rank, number: n.formed + 1}
	return len(n.lines) > 0 && youngest.isBefore(n.lines[0])
}

func (n *newcomers) addLoad(name string, tickets int) {
	c := n.customers[name]
	if c == nil {
		c = &customer{lines: map[int]*line{}}
		n.customers[name] = c
	}
	for _, l := range c.lines {
		n.removeLine(l)
	}
	c.load += tickets
	for _, l := range c.lines {
		n.insertLine(l)
	}
	if c.load == 0 {
		delete(n.customers, name)
	}
}

// add needs the ticket to be in its customer's load.
func (n *newcomers) add(t *Ticket) {
	c, rank := n.customers[t.visit.Customer], t.visit.Rank
	if c.lines[rank] == nil {
		n.formed++
		c.lines[rank] = &line{customer: c, rank: rank, number: n.formed}
		n.insertLine(c.lines[rank])
	}
	t.inLine = c.lines[rank].tickets.PushBack(t)
}

func (n *newcomers) remove(t *Ticket) {
	l := n.customers[t.visit.Customer].lines[t.visit.Rank]
	if l.tickets.Remove(t.inLine); l.tickets.Len() == 0 {
		n.removeLine(l)
		delete(l.customer.lines, l.rank)
	}
}

func (n *newcomers) indexOf(l *line) int {
	return sort.Search(len(n.lines), func(i int) bool { return !n.lines[i].isBefore(l) })
}

func (n *newcomers) insertLine(l *line) {
	n.lines = slices.Insert(n.lines, n.indexOf(l), l)
}

func (n *newcomers) removeLine(l *line) {
	at := n.indexOf(l)
	n.lines = slices.Delete(n.lines, at, at+1)
}
