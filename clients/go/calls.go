package brigade

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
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
	decision, err := c.acquireWhole(ctx, limit, request, true)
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
