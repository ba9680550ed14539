package brigade

import (
	"context"
	"errors"
	"time"
)

// What a client answers, and reports later, when no node decides.

func (u Undecided) admits() bool {
	return u == 0 || u == Admit
}

type undecidedKey struct{}

// WithUndecided returns a context whose acquires follow the choice, in place of Options.Undecided. Refuse also overrules a local rate.
func WithUndecided(ctx context.Context, choice Undecided) context.Context {
	return context.WithValue(ctx, undecidedKey{}, choice)
}

func (c *command) choose(ctx context.Context) error {
	if c.undecided, _ = ctx.Value(undecidedKey{}).(Undecided); !c.undecided.admits() && c.undecided != Refuse {
		return &RequestError{"ERR", "expected Admit or Refuse as Undecided"}
	}
	return nil
}

func (c *command) isCharge() bool {
	return len(c.parts) > 0 && c.parts[0].charge
}

func (c *Client) choiceFor(asked *command) Undecided {
	if asked.undecided != 0 {
		return asked.undecided
	}
	return c.options.Undecided
}

// serves is whether the call of an acquire is let in if no node decides, unless a local rate refuses it.
func (c *Client) serves(asked *command) bool {
	mayAdmit := c.choiceFor(asked).admits() || asked.undecided != Refuse && c.local.covered(asked.parts) == len(asked.parts)
	return asked.isCharge() || asked.parts != nil && mayAdmit && !asked.wasClosed
}

func (c *Client) hasLocalRate(asked *command) bool {
	return c.local.covered(asked.parts) > 0 && c.serves(asked) && !asked.isCharge()
}

// throttleAsStore fails as Redis would if no node decides, unless the program has said what to answer.
func (c *Client) throttleAsStore(ctx context.Context, asked *command) (Decision, error) {
	asked.timeout = c.storeTimeout
	fails := c.options.Undecided == 0
	if fails {
		asked.undecided = Refuse
	}
	decision, err := c.decide(ctx, asked, throttled, false)
	if fails && err == nil && !decision.Decided {
		err = errors.New("brigade: no node decided")
	}
	return decision, err
}

func undecidedAll(isAdmitted bool, results int) Decisions {
	all := Decisions{Admitted: isAdmitted, RetryAfterMs: -1}
	for len(all.Results) < results {
		all.Results = append(all.Results, Decision{Admitted: isAdmitted, RetryAfterMs: -1, ResetAfterMs: -1, Source: "none"})
	}
	return all
}

// answerAlone ends a command that no node has decided. Its answer has at least one result.
func (c *Client) answerAlone(asked *command, begun time.Time) Decisions {
	c.undecided.Add(1)
	all := undecidedAll(c.choiceFor(asked).admits() && !asked.wasClosed, 1)
	if asked.waiter != nil && asked.waiter.local != nil && !asked.wasClosed {
		all = *asked.waiter.local
	} else if c.serves(asked) && !asked.isCharge() && len(asked.parts) > 0 {
		all = c.local.take(asked.parts, time.Now())
	} else if asked.isCharge() {
		c.local.charge(asked.parts[0], time.Now())
	}
	fate := map[bool]string{true: "admitted", false: "refused"}[all.Admitted]
	if all.Results[0].Source == localSource {
		fate = "held to their local rates"
	}
	if !asked.wasClosed && !asked.isRejected {
		c.warning.say(false, "no node decided, so calls are %s: %s", fate, troubles(c.nodes))
	}
	for i, call := range c.giveUp(asked, begun, all.Admitted && asked.parts != nil || asked.isCharge()) {
		a := all.Results[i].admitted()
		a.taking, a.call, all.Results[i].admission = asked.parts[i], call, a
	}
	return all
}

// giveUp leaves a command's attempts to the backlog. If the call is served, the last one bears its cost, and the names of its calls
// are returned.
func (c *Client) giveUp(asked *command, begun time.Time, served bool) (calls []string) {
	if served && asked.attempts == nil {
		asked.attempts = []*attempt{unsentAttempt(asked.parts, begun)}
	}
	for i, a := range asked.attempts {
		if !served {
			a.isServed.Store(false)
		}
		c.courier.change(func(b *backlog, now time.Time) { calls = b.giveUp(a, now, served && i+1 == len(asked.attempts)) })
	}
	if !served {
		return nil
	}
	return calls
}

// unsentAttempt stands for an acquire that no node has got.
func unsentAttempt(parts []taking, begun time.Time) *attempt {
	return &attempt{parts: parts, name: newName(), sent: begun, answer: failure("UNAVAILABLE")}
}
