package brigadehttp

import (
	"context"
	"net/http"
	"sync"
	"sync/atomic"
)

const costMax = 1e12

// SetUsed tells the real cost of a request to a limit with Reserve, or with slots. It is settled when the handler returns. A
// cost below 0 or above 1e12 is ignored.
func SetUsed(r *http.Request, limit string, cost float64) {
	costs, _ := r.Context().Value(usedKey{}).(*usedCosts)
	for ; costs != nil && isCost(cost); costs = costs.outer {
		costs.byLimit.Store(limit, cost)
	}
}

// refundOuter makes a request that a route's limit refuses free for the middlewares before it.
func (g *gate) refundOuter(r *http.Request) {
	costs, _ := r.Context().Value(usedKey{}).(*usedCosts)
	for ; costs != nil && g.ForRoute; costs = costs.outer {
		costs.isRefused.Store(true)
	}
}

func isCost(cost float64) bool {
	return cost >= 0 && cost <= costMax
}

type usedKey struct{}

// usedCosts is what a handler has told one middleware.
type usedCosts struct {
	byLimit   sync.Map
	isRefused atomic.Bool // by a route's limit, or by a brigade.Gate
	outer     *usedCosts  // of a middleware before this one
}

func (u *usedCosts) with(r *http.Request) *http.Request {
	u.outer, _ = r.Context().Value(usedKey{}).(*usedCosts)
	return r.WithContext(context.WithValue(r.Context(), usedKey{}, u))
}

func (u *usedCosts) of(limit string) (float64, bool) {
	if u.isRefused.Load() {
		return 0, true
	}
	told, _ := u.byLimit.Load(limit)
	cost, isTold := told.(float64)
	return cost, isTold
}
