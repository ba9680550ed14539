package brigadehttp

import (
	"context"
	"errors"
	"slices"
	"strings"

	"brigade"
)

const nameShown = 64 // bytes of a limit's name in a node's NOPERM

// acquireUsable returns only the context's errors: a limit that somebody deleted must not take the whole site down. A limit that the
// nodes reject is undecided, and the others are asked without it. The client answers for the rejected one first, because the others
// could not take back their charge if it refused.
func (g *gate) acquireUsable(visit context.Context, parts []brigade.Part, arrival *brigade.Arrival) (brigade.Decisions, error) {
	decisions, err := g.acquire(visit, parts, arrival)
	if err == nil || errors.Is(err, context.Canceled) || errors.Is(err, context.DeadlineExceeded) {
		return decisions, err
	}
	g.complain(err)
	if mayBeChosen(err) {
		return brigade.Decisions{Decided: true}, nil
	}
	at := namedBy(err, parts)
	if at < 0 || len(parts) == 1 {
		return g.client.NoDecisions(parts), nil
	}
	own := g.client.NoDecisions(parts[at : at+1])
	if !own.Admitted {
		return own, nil
	}
	others, err := g.acquireUsable(visit, append(parts[:at:at], parts[at+1:]...), arrival)
	if len(others.Results) >= len(parts)-1 { // a refusal may have none
		others.Results = slices.Insert(others.Results, at, own.Results...)
	}
	if !others.Admitted {
		unserved := g.client.Begin(parts[at].Limit, own.Results[0])
		unserved.Used(0)
		unserved.End(brigade.Ignore)
	}
	return others, err
}

// namedBy returns the index of the part that a node's error is about, or -1.
func namedBy(err error, parts []brigade.Part) int {
	for i, part := range parts {
		shown := part.Limit
		if len(shown) > nameShown {
			shown = shown[:nameShown] + "..."
		}
		if strings.HasSuffix(err.Error(), " (limit "+part.Limit+")") || strings.Contains(err.Error(), " may not use the limit '"+shown+"'") {
			return i
		}
	}
	return -1
}
