package brigade

import (
	"context"
	"slices"
)

// AcquireArrived is AcquireAll for a middleware, which must call Begin for each result. Running.Failed can then take the request back
// from each quota that is not regional. The arrival may be nil.
func (c *Client) AcquireArrived(ctx context.Context, parts []Part, arrival *Arrival) (Decisions, error) {
	return c.acquireForMiddleware(ctx, parts, arrival, false)
}

// AcquireRefundable is AcquireArrived for a request that something later may still refuse. Running.Used(0) then takes it back from each
// quota, sliding window, and rate that takes an hour or more to refill. All but strict quotas need a settlement for each request.
func (c *Client) AcquireRefundable(ctx context.Context, parts []Part, arrival *Arrival) (Decisions, error) {
	return c.acquireForMiddleware(ctx, parts, arrival, true)
}

func (c *Client) acquireForMiddleware(ctx context.Context, parts []Part, arrival *Arrival, mayBeRefused bool) (Decisions, error) {
	wanted, sent := takings(parts), slices.Clone(parts)
	for i, part := range parts {
		told := c.limits.of(part.Limit)
		wanted[i].refundable = part.cost() > 0 && told.refunds(mayBeRefused)
		sent[i].Reserve = part.Reserve || wanted[i].refundable && !told.refundsByReport()
	}
	asked := c.commandFor(sent, wanted, 0)
	asked.arrival, asked.needsTraits = arrival, true
	decisions, err := c.acquireAll(ctx, asked)
	for i, one := range decisions.Results {
		if !decisions.Decided && one.admission != nil && !wanted[i].reserve && !wanted[i].refundable {
			one.admission.local = localTake{} // a local rate refunds no more than the nodes would
		}
	}
	return decisions, err
}

// allowRefund lets a settlement take back a refundable part that a strict quota has admitted without a reservation.
func (d *Decision) allowRefund(a *attempt, answer []any, index int) {
	if a.parts[index].refundable && d.Source == "strict" && d.Reservation == "" {
		a.answer = answer
		d.admission = &admission{taking: a.parts[index], attempt: a, index: index}
	}
}
