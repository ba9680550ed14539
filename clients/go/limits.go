package brigade

import "sync"

// limits is what a client has learned about its limits from their decisions. It does no I/O.
type limits struct {
	mutex sync.RWMutex
	known map[string]limitFacts
}

type limitFacts struct {
	source       string // local for a spread limit, home or strict for one with an owner; empty: unknown
	withoutSlots bool
	adapts       bool // it has asked for a report, or a ceiling has refused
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
	before := l.of(name)
	facts := before
	if decision.Source != "borrowed" && decision.Source != "shadow" { // those do not tell the limit's kind
		facts.source = decision.Source
	}
	if showsSlot && decision.Admitted {
		facts.withoutSlots = decision.Reservation == ""
	}
	if facts.adapts = facts.adapts || decision.WantsReport; facts != before {
		l.set(name, facts)
	}
}

func (l *limits) noteCeiling(name string) {
	if facts := l.of(name); !facts.adapts {
		facts.adapts = true
		l.set(name, facts)
	}
}

func (l *limits) set(name string, facts limitFacts) {
	l.mutex.Lock()
	defer l.mutex.Unlock()
	if l.known == nil || len(l.known) >= limitsMax {
		l.known = map[string]limitFacts{}
	}
	l.known[name] = facts
}
