package brigade

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"sync"
	"time"
)

// Outcome is how a request ended. A limit with `adapt` follows the outcomes of its requests.
type Outcome string

const (
	OK       Outcome = "ok"
	Overload Outcome = "overload" // the service had too much to do
	Ignore   Outcome = "ignore"   // it failed in a way that says nothing about load
	Left     Outcome = "left"     // its caller gave up: overload only if that took long
)

// OutcomeOfStatus is the outcome of a request that this service has answered with an HTTP status. Its own 429 is about one
// of its visitors, and no sign of overload.
func OutcomeOfStatus(status int) Outcome {
	return outcomeOfStatus(status, nil)
}

// OutcomeOfStatus is the same, by Options.OverloadStatuses.
func (c *Client) OutcomeOfStatus(status int) Outcome {
	return outcomeOfStatus(status, c.options.OverloadStatuses)
}

func outcomeOfStatus(status int, overloaded []int) Outcome {
	if overloaded == nil {
		overloaded = []int{502, 503, 504, 529}
	}
	switch {
	case slices.Contains(overloaded, status):
		return Overload
	case status >= 200 && status < 400:
		return OK
	default:
		return Ignore
	}
}

// outcomeOfCall is the outcome of an outgoing call. A status of 0 means none.
func (c *Client) outcomeOfCall(status int, err error) Outcome {
	switch {
	case status == 429 || c.OutcomeOfStatus(status) == Overload || isTimeout(err):
		return Overload
	case errors.Is(err, context.Canceled):
		return Left
	case err != nil:
		return Ignore
	case status == 0:
		return OK
	default:
		return c.OutcomeOfStatus(status)
	}
}

// isTimeout looks at every cause, because a wrapper such as url.Error knows only the next. Some SDKs tell it only by a type's name.
func isTimeout(err error) bool {
	slow, tells := err.(interface{ Timeout() bool })
	if tells && slow.Timeout() || !tells && strings.Contains(fmt.Sprintf("%T", err), "Timeout") {
		return true
	}
	if joined, is := err.(interface{ Unwrap() []error }); is {
		return slices.ContainsFunc(joined.Unwrap(), isTimeout)
	}
	return err != nil && isTimeout(errors.Unwrap(err))
}

// RefusedError says that the limit did not admit a call. Its Decision says when to try again.
type RefusedError struct {
	Limit    string
	Decision Decision
}

func (e *RefusedError) Error() string {
	if !e.Decision.Decided && e.Decision.Reason == "" {
		return "limit " + e.Limit + ": no node decided"
	}
	return "limit " + e.Limit + ": refused"
}

// Call is a scope around an outgoing call: it acquires, runs work while it renews the slot, and tells the limit how that
// ended, also after a panic.
// work returns the HTTP status of its answer, or 0 if it has none. The error is that of work or of Acquire, or a *RefusedError.
func (c *Client) Call(ctx context.Context, limit string, request Request, work func() (status int, err error)) error {
	request.Reserve = false
	decision, err := c.Acquire(ctx, limit, request)
	if err != nil {
		return err
	}
	if !decision.Admitted {
		return &RefusedError{limit, decision}
	}
	running, outcome := c.Begin(limit, decision), Ignore
	running.KeepSlot(request.Key, request.Priority)
	defer func() { <-running.End(outcome) }()
	status, err := work()
	outcome = c.outcomeOfCall(status, err)
	return err
}

// Running is an admitted request whose limit wants to know how it ends.
type Running struct {
	client   *Client
	limit    string
	decision Decision
	cost     string
	begun    time.Time
	reported sync.Once

	endRenewals func() (wait func()) // nil: it renews nothing
}

// Begin notes the start of an admitted request. It returns nil if the limit need not know the end; End accepts that.
func (c *Client) Begin(limit string, decision Decision) *Running {
	if decision.admission == nil && decision.Reservation == "" && !decision.WantsReport {
		return nil
	}
	a := decision.admitted()
	if decision.admission = a; a.call != "" {
		c.courier.change(func(b *backlog, now time.Time) { b.hold(a.call, now) })
	}
	return &Running{client: c, limit: limit, decision: decision, cost: a.cost, begun: time.Now()}
}

// Backdate says that the request was admitted so long before Begin. Call it before End.
func (r *Running) Backdate(span time.Duration) {
	if r != nil {
		r.begun = r.begun.Add(-span)
	}
}

// Used tells the real cost of a request that holds a slot or a reservation. Call it before End.
func (r *Running) Used(cost float64) {
	if r != nil {
		r.cost = costWord(cost)
	}
}

// FirstByte tells that the response's head has been sent, if a ceiling wants to know that. Only the first call counts; End makes one.
func (r *Running) FirstByte(outcome Outcome) {
	if r != nil && r.decision.route != "" {
		r.report(outcome)
	}
}

func (r *Running) report(outcome Outcome) {
	r.reported.Do(func() {
		r.client.addOutcome(r.limit, r.decision.Node, report{outcome, r.begun, time.Since(r.begun), r.decision.route})
	})
}

// End frees the request's slot or reports its outcome. Call it once. It does not block: the channel is closed when the slot
// has been settled.
func (r *Running) End(outcome Outcome) <-chan struct{} {
	r.FirstByte(outcome)
	if r != nil && (r.decision.Reservation != "" || r.decision.admission.call != "") {
		wait := func() {}
		if r.endRenewals != nil {
			wait = r.endRenewals()
		}
		return r.client.ending.start(func() {
			r.release(outcome)
			wait()
		})
	}
	if r != nil {
		r.report(outcome)
	}
	done := make(chan struct{})
	close(done)
	return done
}

// release does not use the request's context, which may be what has ended the request.
func (r *Running) release(outcome Outcome) {
	if _, err := r.client.settle(context.Background(), r.decision, r.cost, outcome); err != nil {
		r.client.courier.lose(err.Error())
	}
}

// ending keeps the settlements that are under way, so that Close can wait for them. A WaitGroup would forbid starting one
// during the wait.
type ending struct {
	channels sync.Map
}

func (e *ending) start(settle func()) <-chan struct{} {
	done := make(chan struct{})
	e.channels.Store(done, nil)
	go func() {
		settle()
		e.channels.Delete(done)
		close(done)
	}()
	return done
}

func (e *ending) wait() {
	e.channels.Range(func(done, _ any) bool {
		<-done.(chan struct{})
		return true
	})
}
