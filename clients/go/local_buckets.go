package brigade

import (
	"math"
	"slices"
	"time"
)

const (
	rounding    = 1e-9 // tokens that sums of fractions may lose
	windowSteps = 512  // a sliding window rounds its times up to so many steps, which bounds a key's entries
)

type terms struct{ size, perSecond float64 }

// localBucket counts one key of a local rate. Its times are in seconds since it was made.
type localBucket struct {
	terms
	madeAt  time.Time
	now     float64
	spent   float64 // at most twice its size: one burst of debt
	slides  bool
	entries []windowEntry // the oldest first; they add up to spent
}

type windowEntry struct{ ends, tokens float64 }

func (b *localBucket) left() float64 {
	return b.size - b.spent
}

// advance gives back what has refilled, or has left the window.
func (b *localBucket) advance(to time.Time) {
	passed := max(0, to.Sub(b.madeAt).Seconds()-b.now)
	if b.now += passed; !b.slides {
		b.spent = max(0, b.spent-passed*b.perSecond)
		return
	}
	for len(b.entries) > 0 && b.entries[0].ends <= b.now {
		b.spent, b.entries = b.spent-b.entries[0].tokens, b.entries[1:]
	}
	if len(b.entries) == 0 {
		b.spent = 0
	}
}

// take may go into debt. It returns when a window's entry ends, which names it for giveBack.
func (b *localBucket) take(tokens float64) (ends float64) {
	tokens = max(0, min(tokens, 2*b.size-b.spent))
	if b.spent += tokens; !b.slides || tokens == 0 {
		return 0
	}
	step := b.size / b.perSecond / windowSteps
	ends = (math.Ceil(b.now/step) + windowSteps) * step
	if last := len(b.entries) - 1; last >= 0 && b.entries[last].ends >= ends {
		b.entries[last].tokens += tokens
		return b.entries[last].ends
	}
	b.entries = append(b.entries, windowEntry{ends, tokens})
	return ends
}

// giveBack lowers only the entry that a window has taken the tokens for, while that lasts.
func (b *localBucket) giveBack(tokens, ends float64) {
	if b.slides {
		at := slices.IndexFunc(b.entries, func(entry windowEntry) bool { return entry.ends == ends })
		if at < 0 {
			return
		}
		tokens = min(tokens, b.entries[at].tokens)
		b.entries[at].tokens -= tokens
	}
	b.spent = max(0, b.spent-tokens)
}

// secondsFor is the wait for so many more tokens.
func (b *localBucket) secondsFor(missing float64) float64 {
	for _, entry := range b.entries {
		if missing -= entry.tokens; missing <= rounding {
			return entry.ends - b.now
		}
	}
	return missing / b.perSecond
}
