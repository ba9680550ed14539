package brigade

import (
	"context"
	"math"
	"time"
)

// How a call with WaitMs gets its turn: by a seat, or else by polling, so that the backlogs of other keys do not hold it up.

const (
	pollingWait = 100 * time.Millisecond // for which a call that polls may wait at a node
	visiting    = time.Second            // after which the node ends a visit, without counting a refusal
	peeking     = time.Second            // the shortest timeout of its peeks
	ordering    = 50 * time.Millisecond  // for which an admitted call waits for the answers of earlier ones
	napMin      = 10 * time.Millisecond
	napMax      = 5 * time.Second // while nothing tells when a slot will be free
	noSlot      = "no_slot"
)

// turn is one call's, until it has ended.
type turn struct {
	client               *Client
	asked                *command
	waiter               *waiter
	ends                 time.Time // its wait
	pollsSince, promised time.Time // the latter is the earliest time that a refusal has told
	wasHeld              bool
	node                 *node
	answer               []any
	err                  error
}

// askInTurn needs no signal from Close: that ends the seated calls, and each passes its seat on.
func (c *Client) askInTurn(ctx context.Context, asked *command) (*node, []any, error) {
	closings := c.closings.Load()
	asked.goesOn = func() bool { return c.closings.Load() == closings }
	w, screens := c.lines.join(asked, time.Now())
	asked.line = w.line
	asked.onSent = func() { c.lines.noteSent(w) }
	if screens {
		go c.screen()
	}
	t := &turn{client: c, asked: asked, waiter: w, ends: w.begun.Add(asked.wait), wasHeld: !w.isSeated.Load()}
	defer func() { c.lines.leave(w, t.spare(), time.Now()) }()
	if !t.wasHeld || t.awaitSeat(ctx) {
		t.node, t.answer, t.err = t.ask(ctx, w.waitLeft())
	}
	if t.answer != nil && t.answer[0] == 1 {
		for passes := false; !c.lines.mayReturn(w, passes); {
			select {
			case <-w.changed:
			case <-time.After(ordering):
				passes = true
			}
		}
	} else if t.answer != nil { // the node has not counted the held calls
		w.line.noteAnswer(t.answer, asked.parts[0].limit)
		raiseRetry(t.answer, int((time.Duration(w.due.Load()) - time.Since(w.begun)).Milliseconds()))
	}
	return t.node, t.answer, t.err
}

func (t *turn) ask(ctx context.Context, most time.Duration) (*node, []any, error) {
	if w := t.waiter; t.wasHeld && (w.isSeated.Load() || w.polls.Load()) && !w.arrival.IsZero() && time.Since(w.arrival) > lateFrom {
		t.asked.queuedAt = w.arrival
	}
	return t.client.askWhileWaiting(ctx, t.asked, t.ends, most)
}

// awaitSeat returns false if the call has ended without one.
func (t *turn) awaitSeat(ctx context.Context) bool {
	held, cancel := context.WithDeadline(ctx, t.ends.Add(t.asked.timeout))
	defer cancel()
	var napEnds time.Time
	w, lines := t.waiter, &t.client.lines
	defer lines.release(lane, w)
	defer lines.release(visit, w)
	if len(w.parts) > 1 {
		t.asked.heldAt = w.begun
	}
	alarm := time.NewTimer(w.waitLeft())
	defer alarm.Stop()
	for !w.isSeated.Load() {
		if surplus := w.surplus.Load(); held.Err() != nil || t.asked.isClosing() || surplus != nil {
			t.err, t.asked.lacksRoom = ctx.Err(), surplus != nil || !lines.nodesFail(w.begun, time.Now())
			if t.asked.obstacle = surplus; surplus == nil {
				t.asked.obstacle = w.line.obstacle.Load()
			}
			return false
		}
		sleep := w.waitLeft()
		if w.polls.Load() {
			sleep = shorter(sleep, time.Until(napEnds))
		}
		switch {
		case w.has[visit].Load():
			if napEnds = time.Now(); t.visit(ctx) {
				return false
			}
			continue
		case w.has[lane].Load():
			refusal, hasEnded := t.poll(ctx, held)
			if lines.release(lane, w); hasEnded {
				return false
			}
			napEnds = t.plan(refusal, time.Now())
			continue
		case sleep > 0:
			alarm.Reset(sleep)
		default:
			lines.want(lane, w)
		}
		select {
		case <-w.changed:
		case <-held.Done():
		case <-alarm.C:
		}
	}
	return true
}

// plan asks for what a call needs after a poll, and returns the time of the next one.
func (t *turn) plan(refusal Decision, now time.Time) time.Time {
	w := t.waiter
	if t.pollsSince.IsZero() {
		t.pollsSince = now
	}
	if refusal.Decided && (!tellsTime(refusal) || t.promised.IsZero() && len(w.parts) > 1) { // only a node knows each limit's max_wait
		t.client.lines.want(visit, w)
	}
	if tellsTime(refusal) {
		if due := now.Add(time.Duration(refusal.RetryAfterMs) * time.Millisecond); t.promised.IsZero() || due.Before(t.promised) {
			t.promised = due
		} else if !now.Before(t.promised) {
			t.client.lines.wantSpareSeat(w)
		}
	}
	return now.Add(napAfter(refusal, now.Sub(t.pollsSince)))
}

// visit returns whether the call has ended.
func (t *turn) visit(ctx context.Context) bool {
	t.client.lines.release(lane, t.waiter)
	defer t.client.lines.release(visit, t.waiter)
	t.asked.stay = visiting
	n, answer, err := t.ask(ctx, t.waiter.waitLeft())
	if t.asked.stay = 0; answer != nil && answer[0] == 0 && answer[2] == -1 {
		return false
	}
	t.node, t.answer, t.err = n, answer, err
	return true
}

// poll peeks first, until its last try, because refusals count towards a ban. The refusal is not Decided if no node has answered.
func (t *turn) poll(ctx, held context.Context) (refusal Decision, hasEnded bool) {
	peeked, err := Decision{Admitted: true}, error(nil)
	if t.waiter.waitLeft() > 0 {
		peeked, err = t.peek(held)
	}
	if _, isWrong := err.(*RequestError); !isWrong && !peeked.Admitted && !(peeked.Decided && t.isHopeless(peeked)) {
		return peeked, false
	}
	n, answer, err := t.ask(ctx, shorter(pollingWait, t.waiter.waitLeft()))
	if answer != nil && answer[0] == 0 && !t.asked.isCharge() {
		t.waiter.line.noteAnswer(answer, t.asked.parts[0].limit)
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
		n, answer, err := t.client.round(ctx, part.peek("REASON", longer(t.asked.timeout, peeking)))
		if answer == nil {
			return Decision{}, err
		}
		t.waiter.line.noteAnswer(answer, part.limit)
		if peeked = acquired(answer).from(n, ""); !peeked.Admitted {
			break
		}
	}
	return peeked, nil
}

func (p taking) peek(form string, timeout time.Duration) *command {
	words := append([]string{"BRIGADE.PEEK", p.limit, form, "COST", p.cost}, Request{Key: p.key, Priority: p.priority}.options()...)
	return &command{words: words, timeout: timeout, limit: p.limit, key: p.key}
}

func tellsTime(refusal Decision) bool {
	return refusal.Decided && refusal.Reason != noSlot && refusal.RetryAfterMs >= 0
}

func (t *turn) isHopeless(refusal Decision) bool {
	left := t.waiter.waitLeft()
	return left <= 0 || refusal.RetryAfterMs == -2 || refusal.Reason != noSlot && int64(refusal.RetryAfterMs) > left.Milliseconds()
}

// spare is how many calls like this one each bucket has tokens for. It is nil without a decision.
func (t *turn) spare() []float64 {
	if t.answer == nil {
		return nil
	}
	spare := make([]float64, len(t.waiter.parts))
	if t.answer[0] == 1 {
		for i, one := range resultsOf(t.answer) {
			if spare[i] = math.Inf(1); t.waiter.cost(i) > 0 {
				spare[i] = float64(acquired(one.([]any)).Remaining) / t.waiter.cost(i)
			}
		}
	}
	return spare
}

// napAfter grows with the time for which a call has polled, so that many calls do not keep the nodes busy.
func napAfter(refusal Decision, age time.Duration) time.Duration {
	if !tellsTime(refusal) {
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

func raiseRetry(refusal []any, ms int) {
	at := 2
	if _, several := refusal[4].([]any); several {
		at = 1
	}
	if told := refusal[at].(int); told >= 0 && told < ms {
		refusal[at] = ms
	}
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
