package brigade

import (
	"sync"
	"time"
)

// limits is what a client has learned about its limits from their decisions. It does no I/O.
type limits struct {
	mutex sync.RWMutex
	known map[string]limitFacts
}

type limitFacts struct {
	source       string // local for a spread limit, home or strict for one with an owner; empty: unknown
	withoutSlots bool
	adapts       bool // it has asked for a report, or a ceiling has refused
	isSlow       fact // it takes about an hour or more to refill, for any key so far
	hasWindow    fact // only the answer to a report tells

	firstRenewal time.Duration // of a slot, as the answer to a renewal has told at renewedAt
	renewedAt    time.Time
}

type fact int

const (
	unknown fact = iota
	no
	yes
)

func factOf(is bool) fact {
	if is {
		return yes
	}
	return no
}

func (f limitFacts) mayHaveSlots() bool {
	return f.source != "local" && !f.withoutSlots
}

func (l *limits) of(name string) limitFacts {
	l.mutex.RLock()
	defer l.mutex.RUnlock()
	return l.known[name]
}

// note learns from a decision. showsSlot: an admission of its request has a reservation only if it took a slot.
func (l *limits) note(name string, decision Decision, showsSlot bool) {
	l.learn(name, func(facts limitFacts) limitFacts {
		if decision.Source != "borrowed" && decision.Source != "shadow" { // those do not tell the limit's kind
			facts.source = decision.Source
		}
		if showsSlot && decision.Admitted {
			facts.withoutSlots = decision.Reservation == ""
		}
		facts.adapts = facts.adapts || decision.WantsReport
		return facts
	})
}

func (l *limits) noteCeiling(name string) {
	l.learn(name, func(facts limitFacts) limitFacts {
		facts.adapts = true
		return facts
	})
}

func (l *limits) noteSlow(name string, is bool) {
	l.learn(name, func(facts limitFacts) limitFacts {
		facts.isSlow = factOf(is || facts.isSlow == yes) // another key may have the terms of a quota
		return facts
	})
}

func (l *limits) noteWindow(name string, has bool) {
	l.learn(name, func(facts limitFacts) limitFacts {
		facts.hasWindow = factOf(has)
		return facts
	})
}

// noteHold takes 0 for a limit without slots.
func (l *limits) noteHold(name string, hold time.Duration) {
	now := time.Now()
	l.learn(name, func(facts limitFacts) limitFacts {
		if facts.firstRenewal, facts.renewedAt = min(hold/3, holdTrusted), now; hold == 0 {
			facts.firstRenewal = holdTrusted
		}
		return facts
	})
}

// learn takes the write lock only for news.
func (l *limits) learn(name string, change func(limitFacts) limitFacts) {
	if before := l.of(name); change(before) == before {
		return
	}
	l.mutex.Lock()
	defer l.mutex.Unlock()
	if l.known == nil || len(l.known) >= limitsMax {
		l.known = map[string]limitFacts{}
	}
	l.known[name] = change(l.known[name])
}
