package brigade

import (
	"slices"
	"strconv"
	"strings"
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
	hasSlowKeys  bool // some reply has shown a window of an hour or more, which may be that of a key's plan
	traits
	toldAt time.Time // when a node has told the traits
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

func (l *limits) lacksTraits(parts []taking) bool {
	return slices.ContainsFunc(parts, func(part taking) bool { return time.Since(l.of(part.limit).toldAt) > traitsTrusted })
}

func (l *limits) noteTraits(parts []taking, answer []any) {
	for i, one := range resultsOf(answer) {
		if told := traitsOf(one.([]any)); told.isKnown() {
			l.learn(parts[i].limit, func(facts limitFacts) limitFacts {
				if facts.traits != told || time.Since(facts.toldAt) > traitsTrusted {
					facts.traits, facts.toldAt = told, time.Now()
				}
				return facts
			})
		}
	}
}

// notePolicy takes the header RateLimit-Policy, whose items are like "api";q=2000;w=2.
func (l *limits) notePolicy(policy string) {
	for item := range strings.SplitSeq(policy, ",") {
		name, terms, _ := strings.Cut(item, ";")
		_, window, _ := strings.Cut(terms, ";w=")
		if seconds, _ := strconv.ParseInt(window, 10, 64); seconds >= slowWindowMs/1000 {
			l.learn(strings.Trim(name, `" `), func(facts limitFacts) limitFacts {
				facts.hasSlowKeys = true
				return facts
			})
		}
	}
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
