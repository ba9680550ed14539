package brigade

import (
	"context"
	"slices"
	"sort"
	"strconv"
	"sync/atomic"
	"time"
)

// Settlement is the answer to Settle.
type Settlement struct {
	Settled   bool `json:"settled"` // false: nothing was reserved, it was settled before, or it is left to the backlog
	Refunded  int  `json:"refunded"`
	Overdraft int  `json:"overdraft"`
}

// admission is what a client keeps of an admitted call for its settlement. The copies of a Decision share it.
type admission struct {
	taking
	call    string      // names an undecided call in the backlog
	local   localTake   // the mutex of the local rates guards it
	attempt *attempt    // that a strict quota has admitted without a reservation; a report can take it back
	index   int         // of its part there
	isEnded atomic.Bool // the client has settled it, or has counted it as lost
}

// admitted is never nil, because a program may have stored a decision's exported fields.
func (d Decision) admitted() *admission {
	if d.admission == nil {
		return &admission{}
	}
	return d.admission
}

// Settle tells the real cost of a reservation, which may be above its estimate. Does nothing when the decision reserved nothing.
// The cost of an undecided call is reported in the background, and a settlement that no node takes is repeated there.
func (c *Client) Settle(ctx context.Context, decision Decision, cost int) (Settlement, error) {
	return c.settle(ctx, decision, strconv.Itoa(cost), "")
}

// SettleFloat is Settle for a cost with a fraction, which is rounded up to a millionth.
func (c *Client) SettleFloat(ctx context.Context, decision Decision, cost float64) (Settlement, error) {
	return c.settle(ctx, decision, costWord(cost), "")
}

// SettleOutcome is SettleFloat for a decision that holds a slot, with the outcome of its request.
func (c *Client) SettleOutcome(ctx context.Context, decision Decision, cost float64, outcome Outcome) (Settlement, error) {
	return c.settle(ctx, decision, costWord(cost), outcome)
}

// settle may get an empty cost or outcome, but not both.
func (c *Client) settle(ctx context.Context, decision Decision, cost string, outcome Outcome) (Settlement, error) {
	a := decision.admitted()
	if a.call != "" {
		if outcome == "" {
			outcome = OK
		}
		c.local.settle(a, cost, time.Now())
		c.courier.change(func(b *backlog, now time.Time) { b.end(a.call, cost, outcome, now) })
	}
	if a.attempt != nil && cost == "0" && !a.isEnded.Swap(true) {
		c.courier.change(func(b *backlog, now time.Time) { b.add(newCall(a.attempt, a.index, now), now) })
	}
	if decision.Reservation == "" {
		return Settlement{}, nil
	}
	nodes := slices.Clone(c.nodes)
	sort.SliceStable(nodes, func(i, j int) bool { return nodes[i].address == decision.Node && nodes[j].address != decision.Node })
	words := []string{"BRIGADE.SETTLE", decision.Reservation}
	if cost != "" { // only a slot can be settled without
		words = append(words, cost)
	}
	if outcome != "" {
		words = append(words, "OUTCOME", string(outcome))
	}
	asked := &command{words: words, timeout: settling, mayBeRepeat: a.isEnded.Swap(true)}
	_, answer, err := c.ask(ctx, awake(nodes, c.Timeout()), asked)
	switch wrong, isWrong := err.(*RequestError); {
	case isWrong && failure(wrong.Message).findsNothing():
		if !asked.mayBeRepeat {
			c.courier.lose(wrong.Message)
		}
		return Settlement{}, nil
	case isWrong:
		return Settlement{}, err
	case answer == nil: // also if the context has ended
		c.courier.change(func(b *backlog, now time.Time) { b.settle(words, asked.mayBeRepeat, now) })
		return Settlement{}, err
	}
	return Settlement{true, answer[0].(int), answer[1].(int)}, nil
}
