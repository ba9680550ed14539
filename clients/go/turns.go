package brigade

import (
	"context"
	"fmt"
	"math"
	"strconv"
	"time"
)

// How a call with WaitMs gets its turn: by a seat, or else by polling, so that the backlogs of other keys do not hold it up.

const (
	lanesMax    = 16                     // calls that poll at one time
	pollingWait = 100 * time.Millisecond // for which such a call may wait at a node
	peeking     = time.Second            // the shortest timeout of its peeks
	napMin      = 10 * time.Millisecond
	napMax      = 5 * time.Second // while nothing tells when a slot will be free
	noSlot      = "no_slot"
)

// turn is one call's, until it has ended.
type turn struct {
	client *Client
	asked  *command
	ends   time.Time // its wait
	node   *node
	answer []any
	err    error
}

// askInTurn needs no signal from Close: that ends the seated calls, and each passes its seat on.
func (c *Client) askInTurn(ctx context.Context, asked *command) (*node, []any, error) {
	t, closings, name := &turn{client: c, asked: asked, ends: time.Now().Add(asked.wait)}, c.closings.Load(), ""
	asked.goesOn = func() bool { return c.closings.Load() == closings }
	for _, part := range asked.parts {
		name += fmt.Sprintf("%q%q%q", part.limit, part.key, part.priority)
	}
	w := c.lines.join(name)
	defer func() { c.lines.leave(w, t.width()) }()
	if w.hasSeat() || t.awaitSeat(ctx, w) {
		t.node, t.answer, t.err = c.askWhileWaiting(ctx, asked, t.ends, math.MaxInt64)
	}
	return t.node, t.answer, t.err
}

// awaitSeat returns false if the call has ended without one.
func (t *turn) awaitSeat(ctx context.Context, w *waiter) bool {
	held, cancel := context.WithDeadline(ctx, t.ends.Add(t.asked.timeout))
	defer cancel()
	var since time.Time
	var lanes chan struct{}
	var nap <-chan time.Time
	for polls := w.polls; !w.hasSeat(); {
		if held.Err() != nil || t.asked.isClosing() {
			t.err, t.asked.lacksRoom = ctx.Err(), !t.client.lines.nodesFail(time.Now())
			return false
		}
		select {
		case <-w.seated:
		case <-held.Done():
		case <-polls:
			polls, lanes, since = nil, t.client.lanes, time.Now()
		case <-nap:
			lanes = t.client.lanes
		case lanes <- struct{}{}:
			refusal, hasEnded := t.poll(ctx, held)
			if <-lanes; hasEnded {
				return false
			}
			if lanes = nil; refusal.Decided || time.Now().Before(t.ends) {
				nap = time.After(shorter(napAfter(refusal, time.Since(since)), time.Until(t.ends)))
			}
		}
	}
	return true
}

// poll peeks first, because refusals count towards a ban. The refusal is not Decided if no node has answered.
func (t *turn) poll(ctx, held context.Context) (refusal Decision, hasEnded bool) {
	peeked, err := t.peek(held)
	if _, isWrong := err.(*RequestError); !isWrong && !peeked.Admitted && !(peeked.Decided && t.isHopeless(peeked)) {
		return peeked, false
	}
	n, answer, err := t.client.askWhileWaiting(ctx, t.asked, t.ends, pollingWait)
	if answer != nil && answer[0] == 0 && !t.asked.isCharge() {
		if refusal = refusalOf(answer); refusal.Reason == "" && peeked.Admitted { // the next peek tells the real one
			refusal.Reason = noSlot
		}
		if !t.isHopeless(refusal) {
			return refusal, false
		}
	}
	t.node, t.answer, t.err = n, answer, err
	return refusal, true
}

// peek returns the decision of the first part that is not admitted, or of the last.
func (t *turn) peek(ctx context.Context) (peeked Decision, err error) {
	for _, part := range t.asked.parts {
		words := append([]string{"BRIGADE.PEEK", part.limit}, Request{Key: part.key, Priority: part.priority}.options()...)
		n, answer, err := t.client.round(ctx, &command{words: append(words, "COST", part.cost, "REASON"),
			timeout: longer(t.asked.timeout, peeking), limit: part.limit, key: part.key})
		if answer == nil {
			return Decision{}, err
		}
		if peeked = acquired(answer).from(n, ""); !peeked.Admitted {
			break
		}
	}
	return peeked, nil
}

func (t *turn) isHopeless(refusal Decision) bool {
	left := time.Until(t.ends)
	return left <= 0 || refusal.RetryAfterMs == -2 || refusal.Reason != noSlot && int64(refusal.RetryAfterMs) > left.Milliseconds()
}

// width is how many calls like this one the bucket has tokens for, within bounds. It is 0 without a decision.
func (t *turn) width() int {
	if t.answer == nil {
		return 0
	} else if t.answer[0] != 1 {
		return widthMin
	}
	width := float64(widthMax)
	for i, one := range resultsOf(t.answer) {
		if cost, _ := strconv.ParseFloat(t.asked.parts[i].cost, 64); cost > 0 {
			width = math.Min(width, float64(acquired(one.([]any)).Remaining)/cost)
		}
	}
	return int(math.Max(width, widthMin))
}

// napAfter grows with the time for which a call has polled, so that many calls do not keep the nodes busy.
func napAfter(refusal Decision, age time.Duration) time.Duration {
	if !refusal.Decided || refusal.Reason == noSlot || refusal.RetryAfterMs < 0 {
		return shorter(longer(age/4, backOff), napMax)
	}
	return shorter(longer(time.Duration(refusal.RetryAfterMs)*time.Millisecond, napMin), longer(time.Second, age))
}

// resultsOf returns each limit's part of an acquire's answer.
func resultsOf(answer []any) []any {
	if each, several := answer[4].([]any); several {
		return each
	}
	return []any{answer}
}

func refusalOf(answer []any) (refusal Decision) {
	if _, several := answer[4].([]any); several {
		refusal.RetryAfterMs = answer[1].(int)
		refusal.Reason, _ = answer[3].(string)
	} else {
		refusal = acquired(answer)
	}
	refusal.Decided = true
	return refusal
}
