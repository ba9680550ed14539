package brigade

import (
	"context"
	"slices"
	"time"

	"brigade/internal/policy"
)

// AcquireRefundable is AcquireArrived for a request that something later may still refuse. Running.Used(0) then takes it back from
// each quota, and from each rate that takes an hour or more to refill. All but strict quotas need a settlement for each request.
func (c *Client) AcquireRefundable(ctx context.Context, parts []Part, arrival *Arrival) (Decisions, error) {
	parts = slices.Clone(parts)
	for i, part := range parts {
		facts := c.limits.of(part.Limit)
		isStrictQuota := facts.source == "strict" && facts.hasWindow == yes
		parts[i].Reserve = part.Reserve || facts.isSlow != no && !facts.adapts && !isStrictQuota // a ceiling may show no policy
	}
	decisions, err := c.acquireAll(ctx, parts, 0, arrival, true)
	for _, part := range parts {
		if isQuota, isShown := policy.IsQuota(decisions.Headers["RateLimit-Policy"], part.Limit); isShown {
			c.limits.noteSlow(part.Limit, isQuota)
		}
	}
	return decisions, err
}

// keepCall lets a settlement take back the admission of a refundable part.
func (c *Client) keepCall(a *attempt, answer []any, index int, decision *Decision) {
	if a.parts[index].refundable && decision.Source == "strict" && c.limits.of(a.parts[index].limit).isSlow != no {
		c.courier.change(func(b *backlog, now time.Time) {
			a.answer = answer
			if call := b.keep(a, index, now); call != "" {
				decision.admission = &admission{taking: a.parts[index], call: call}
			}
		})
	}
}
