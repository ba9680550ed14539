package brigadehttp

import (
	"context"
	"net/http"
	"sync/atomic"

	"brigade"
)

const costMax = 1e12

// SetUsed tells a request's total cost so far to a limit with Reserve, or with slots. Any goroutine may call it, many times. Renewals
// carry the latest cost, and it is settled when the request ends. A cost below 0 or above 1e12 is ignored.
func SetUsed(r *http.Request, limit string, cost float64) {
	for costs := costsOf(r); costs != nil && isCost(cost); costs = costs.outer {
		for i, running := range costs.running {
			if costs.parts[i].Limit == limit && !costs.isRefused.Load() {
				costs.isTold[i].Store(true)
				running.Used(cost)
			}
		}
	}
}

// refundOuter makes a request that a route's limit refuses free for the middlewares before it.
func (g *gate) refundOuter(r *http.Request) {
	for costs := costsOf(r); costs != nil && g.ForRoute; costs = costs.outer {
		costs.isRefused.Store(true)
	}
}

func isCost(cost float64) bool {
	return cost >= 0 && cost <= costMax
}

type usedKey struct{}

// usedCosts is what a handler has told one middleware.
type usedCosts struct {
	response  *watchedResponse
	parts     []brigade.Part
	running   []*brigade.Running // one for each part
	isTold    []atomic.Bool      // likewise
	isRefused atomic.Bool        // by a route's limit, or by a brigade.Gate
	outer     *usedCosts         // of a middleware before this one
}

// costsOf returns those of the request's latest middleware, or nil.
func costsOf(r *http.Request) *usedCosts {
	costs, _ := r.Context().Value(usedKey{}).(*usedCosts)
	return costs
}

func (u *usedCosts) with(r *http.Request) *http.Request {
	u.outer = costsOf(r)
	return r.WithContext(context.WithValue(r.Context(), usedKey{}, u))
}
