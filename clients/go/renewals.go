package brigade

import (
	"context"
	"errors"
	"log"
	"time"
)

const (
	firstRenewal = 250 * time.Millisecond // until a call's first renewal, whose answer tells the limit's `hold`
	holdTrusted  = 10 * time.Second       // for so long, that answer lets other slots wait longer
)

// Renew keeps the decision's slot for another `hold`, and returns that. It returns 0 if the decision has no slot, or no node
// confirmed it. A *RequestError with the code GONE says that the slot has ended.
func (c *Client) Renew(ctx context.Context, decision Decision) (time.Duration, error) {
	if decision.Reservation == "" {
		return 0, nil
	}
	var giver *node
	for _, n := range c.nodes {
		if n.address == decision.Node {
			giver = n
		}
	}
	_, answer, err := c.ask(ctx, awake(c.inOrder(giver, true), c.Timeout()), &command{words: []string{"BRIGADE.RENEW", decision.Reservation}, timeout: settling})
	if answer == nil {
		return 0, err
	}
	return time.Duration(answer[0].(int)) * time.Millisecond, nil
}

// renewal keeps the slot of one call.
type renewal struct {
	client      *Client
	limit       string
	free        Request  // for a slot in place of a lost one
	slot        Decision // without a reservation while it is lost
	hold        time.Duration
	ended, done chan struct{}
}

// KeepSlot renews the request's slot until End, and takes another for that key and priority if a crash loses it. Call it once.
func (r *Running) KeepSlot(key, priority string) {
	if r != nil && r.decision.Reservation != "" {
		r.endRenewals = r.client.keep(r.limit, Request{Key: key, Priority: priority}, r.decision)
	}
}

// keep renews the decision's slot until `end` is called, which returns a function that waits for the last step. The call
// settles that slot itself.
func (c *Client) keep(limit string, free Request, decision Decision) (end func() (wait func())) {
	r := &renewal{c, limit, free, decision, 10 * firstRenewal, make(chan struct{}), make(chan struct{})}
	pause := firstRenewal
	if facts := c.limits.of(limit); time.Since(facts.renewedAt) < holdTrusted {
		pause = facts.firstRenewal
	}
	timer := time.AfterFunc(pause, r.run)
	return func() func() {
		if timer.Stop() {
			close(r.done)
		}
		close(r.ended)
		return func() { <-r.done }
	}
}

func (r *renewal) run() {
	defer close(r.done)
	first := r.slot.Reservation
	for pause := r.step(); pause > 0 && r.wait(pause); {
		pause = r.step()
	}
	if r.slot.Reservation != first {
		<-r.client.Begin(r.limit, Decision{Reservation: r.slot.Reservation, Node: r.slot.Node}).End(Ignore)
	}
}

// wait returns false if the call has ended.
func (r *renewal) wait(pause time.Duration) bool {
	select {
	case <-time.After(pause):
		return true
	case <-r.ended:
		return false
	}
}

// step returns the time until the next one, or 0 if there is nothing to renew.
func (r *renewal) step() time.Duration {
	hold, err := r.client.Renew(context.Background(), r.slot)
	if r.slot.Reservation == "" {
		err = r.replace()
	}
	switch wrong, isWrong := errors.AsType[*RequestError](err); {
	case hold > 0:
		r.hold = hold
		r.client.limits.noteHold(r.limit, hold)
		return hold / 3
	case isWrong && wrong.Code == "GONE":
		r.slot = Decision{}
		if r.wait(r.hold / 10) { // otherwise the call has just settled it
			log.Printf("brigade: limit %s: a call has lost its slot, and takes the next free one", r.limit)
			return time.Nanosecond
		}
		return 0
	case err != nil: // it is no slot, or the limit is deleted
		r.client.limits.noteHold(r.limit, 0)
		return 0
	}
	return r.hold / 10
}

// replace peeks first, because refusals count towards a ban.
func (r *renewal) replace() error {
	peeked, err := r.client.peek(context.Background(), r.limit, r.free.Key, append(r.free.options(), "COST", "0"))
	if peeked.Decided && peeked.Admitted {
		r.slot, err = r.client.AcquireFloat(context.Background(), r.limit, 0, r.free)
	}
	return err
}
