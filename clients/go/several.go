package brigade

import (
	"context"
	"time"
)

// Part is one request of AcquireAll.
type Part struct {
	Limit    string
	Key      string
	Cost     float64 // 0: 1, unless Free is set
	Free     bool    // the cost is 0
	Priority string
	Reserve  bool
	ID       string
}

// Decisions is the answer of several limits together.
type Decisions struct {
	Decided      bool              `json:"decided"`
	Admitted     bool              `json:"admitted"`
	RetryAfterMs int               `json:"retry_after_ms"` // the longest wait
	RefusedBy    string            `json:"refused_by"`     // the limit with that wait
	Reason       string            `json:"reason"`
	Results      []Decision        `json:"results"` // one for each part; none if no node decided and the client refuses
	Headers      map[string]string `json:"headers"` // RateLimit-Policy and RateLimit, as the node writes them
}

// AcquireAll takes the tokens of all parts, or of none. It waits for tokens for up to waitMs.
func (c *Client) AcquireAll(ctx context.Context, parts []Part, waitMs int) (Decisions, error) {
	return c.acquireAll(ctx, c.commandFor(parts, takings(parts), waitMs))
}

func (p Part) cost() float64 {
	if p.Cost == 0 && !p.Free {
		return 1
	}
	return p.Cost
}

func takings(parts []Part) []taking {
	all := make([]taking, len(parts))
	for i, p := range parts {
		all[i] = taking{limit: p.Limit, key: keyWord(p.Key), cost: costWord(p.cost()), id: keyWord(p.ID), priority: p.Priority, reserve: p.Reserve}
	}
	return all
}

// NoDecisions is for a middleware: the answer for parts that AcquireAll has rejected. If it admits them, they are reported as served.
func (c *Client) NoDecisions(parts []Part) Decisions {
	asked := &command{parts: takings(parts), isRejected: true}
	for i := range asked.parts { // their reports wait for the end, since the request may fail, or a route may refuse it
		asked.parts[i].refundable = true
	}
	all := c.answerAlone(asked, time.Now())
	if !all.Admitted || len(parts) == 0 {
		all.Results = nil
	}
	return all
}

// commandFor may reserve more than the caller has wanted, for a refund.
func (c *Client) commandFor(parts []Part, wanted []taking, waitMs int) *command {
	asked := &command{words: []string{"BRIGADE.ACQUIREALL"}, timeout: c.Timeout(), wait: time.Duration(waitMs) * time.Millisecond,
		parts: wanted}
	mayHaveSlots := false
	for _, part := range parts {
		asked.words = append(append(asked.words, part.Limit), Request{Key: part.Key, Priority: part.Priority}.options()...)
		asked.words = append(asked.words, "COST", costWord(part.cost()))
		if part.ID != "" {
			asked.words = append(asked.words, "ID", keyWord(part.ID))
		}
		if part.Reserve {
			asked.words = append(asked.words, "RESERVE")
		}
		asked.words = append(asked.words, "AND")
		if asked.limit == "" || asked.key == "" && part.Key != "" { // its owner is asked
			asked.limit, asked.key = part.Limit, part.Key
		}
		asked.once = asked.once || part.ID == ""
		asked.holds = asked.holds || part.Reserve
		mayHaveSlots = mayHaveSlots || c.limits.of(part.Limit).mayHaveSlots()
	}
	asked.words[len(asked.words)-1] = "EACH" // for the options that each attempt adds
	asked.holds = asked.holds || asked.once && mayHaveSlots
	return asked
}

func (c *Client) acquireAll(ctx context.Context, asked *command) (Decisions, error) {
	parts := asked.parts
	if len(parts) == 0 {
		return Decisions{}, &RequestError{"ERR", "expected at least one part"}
	}
	if err := asked.choose(ctx); err != nil {
		return Decisions{}, err
	}
	node, answer, own, err := c.askOwner(ctx, asked)
	if err != nil {
		return Decisions{}, err
	}
	if answer == nil {
		if !own.Decided && !own.Admitted {
			own.Results = nil
		}
		return own, nil
	}
	decisions := Decisions{Decided: true, Admitted: answer[0] == 1, RetryAfterMs: answer[1].(int)}
	decisions.RefusedBy, _ = answer[2].(string)
	decisions.Reason, _ = answer[3].(string)
	for i, each := range answer[4].([]any) {
		one := acquired(each.([]any)).from(node, asked, i)
		one.route = routeToReport(each.([]any), asked.arrival)
		if decisions.Admitted {
			c.limits.note(parts[i].limit, one, !parts[i].reserve && !(parts[i].refundable && one.Reservation != ""))
			one.allowRefund(asked.answered, answer, i)
		} else if one.Reason == "server_busy" {
			c.limits.noteCeiling(parts[i].limit)
		}
		decisions.Results = append(decisions.Results, one)
	}
	if policy, has := answer[5].(string); has {
		c.limits.notePolicy(policy)
		decisions.Headers = map[string]string{"RateLimit-Policy": policy, "RateLimit": answer[6].(string)}
	}
	return decisions, nil
}
