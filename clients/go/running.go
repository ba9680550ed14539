package brigade

import (
	"context"
	"sync"
	"sync/atomic"
	"time"
)

// Running is an admitted request whose limit wants to know how it ends.
type Running struct {
	client    *Client
	limit     string
	decision  Decision // with an admission
	begun     time.Time
	reported  sync.Once
	isFixed   bool // it is tracked only for a refund, so it costs all or nothing
	hasFailed bool
	used      atomic.Pointer[float64] // nil: nothing is reported
	renewal   *renewal                // nil: it renews nothing
}

// Begin notes the start of an admitted request. It returns nil if the limit need not know the end; all methods accept that.
func (c *Client) Begin(limit string, decision Decision) *Running {
	if decision.admission == nil && decision.Reservation == "" && !decision.WantsReport {
		return nil
	}
	a, told := decision.admitted(), c.limits.of(limit).traits
	decision.admission = a
	r := &Running{client: c, limit: limit, decision: decision, begun: time.Now(),
		isFixed: a.refundable && !a.reserve && told.isKnown() && told.hold == 0}
	if a.call != "" {
		c.courier.change(func(b *backlog, now time.Time) { b.hold(a.call, r.costSoFar, now) })
	}
	return r
}

// Backdate says that the request was admitted so long before Begin. Call it before End.
func (r *Running) Backdate(span time.Duration) {
	if r != nil {
		r.begun = r.begun.Add(-span)
	}
}

// Used tells the total cost so far of a request that holds a slot or a reservation. Any goroutine may call it, many times.
// Renewals carry the latest cost, and End settles it.
func (r *Running) Used(cost float64) {
	if r != nil && r.used.Swap(&cost) == nil && r.renewal != nil && !r.isFixed {
		r.client.renewals.schedule(r.renewal, firstReport)
	}
}

// Failed tells that this service has failed the request. A quota then counts nothing, unless Used has told a cost. Call it before End.
func (r *Running) Failed() {
	if r != nil {
		r.hasFailed = true
	}
}

// IsMetered is whether the request holds a slot, or has reserved a cost that Used may change. Only then must End wait for its work.
func (r *Running) IsMetered() bool {
	return r != nil && !r.isFixed && (r.decision.Reservation != "" || r.decision.admission.reserve)
}

// costSoFar is empty if there is none to report.
func (r *Running) costSoFar() string {
	if used := r.used.Load(); used != nil && !r.isFixed {
		return costWord(*used)
	}
	return ""
}

func (r *Running) finalCost() string {
	used := r.used.Load()
	if used != nil && (*used == 0 || !r.isFixed) {
		return costWord(*used)
	}
	if used == nil && r.hasFailed {
		// Only a quota heeds the report of an undecided call, so that needs no traits.
		if told := r.client.limits.of(r.limit); told.kind == "quota" || !told.isKnown() && !r.decision.Decided {
			return "0"
		}
	}
	return r.decision.admission.cost
}

// FirstByte tells that the response's head has been sent. A ceiling may want to know that, and after OK the fixed cost of an undecided
// call is final. Only the first call counts; End makes one.
func (r *Running) FirstByte(outcome Outcome) {
	if r == nil {
		return
	}
	if a := r.decision.admission; a.call != "" && a.refundable && outcome == OK {
		r.client.courier.change(func(b *backlog, now time.Time) { b.succeed(a.call, now) })
	}
	if r.decision.route != "" {
		r.report(outcome)
	}
}

func (r *Running) report(outcome Outcome) {
	r.reported.Do(func() {
		r.client.addOutcome(r.limit, r.decision.Node, report{outcome, r.begun, time.Since(r.begun), r.decision.route})
	})
}

// settledAlready is what End returns if it has no answer to wait for.
var settledAlready = func() <-chan struct{} {
	done := make(chan struct{})
	close(done)
	return done
}()

// End settles the request's slot or reservation, or reports its outcome. Call it once. It does not block: the channel is closed
// when that has been settled.
func (r *Running) End(outcome Outcome) <-chan struct{} {
	if r == nil {
		return settledAlready
	}
	if r.decision.route != "" {
		r.report(outcome)
	}
	cost := r.finalCost()
	if a := r.decision.admission; a.call != "" && r.used.Load() == nil && r.client.limits.of(r.limit).kind != "quota" {
		r.client.local.settle(a, a.cost, time.Now()) // any other local rate counts a failed request
	}
	if r.decision.Reservation == "" {
		if r.release(cost, outcome); r.decision.WantsReport {
			r.report(outcome)
		}
		return settledAlready
	}
	if r.renewal != nil {
		r.client.renewals.remove(r.renewal)
	}
	return r.client.ending.start(func() {
		if r.release(cost, outcome); r.renewal != nil {
			r.renewal.finish()
		}
	})
}

// release does not use the request's context, which may be what has ended the request.
func (r *Running) release(cost string, outcome Outcome) {
	if _, err := r.client.settle(context.Background(), r.decision, cost, outcome); err != nil {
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
