package pool

import (
	"context"
	"sync"
	"sync/atomic"
)

// CustomerMax is how many bytes of a customer a gate reports.
const CustomerMax = 1024

// HasGates is whether the process has a gate. Until then, a middleware notes nothing for gates.
var HasGates atomic.Bool

// Gates guards all gates, since a request that gets a place at one has begun at the others.
var Gates sync.Mutex

// Request is what a middleware and the gates know about one request.
type Request struct {
	Address   string // its customer, unless the context names one
	Visit     *Visit // from its first checkout on; the gates' mutex guards it
	HadPlace  atomic.Bool
	IsOver    atomic.Bool            // its response has begun, or its handler has returned
	RefusedBy atomic.Pointer[string] // the limit of a gate that has refused it
	HasFailed atomic.Bool            // it has panicked with a refusal, whoever made the checkout
}

// The keys of a request's context.
type (
	RequestKey  struct{} // *Request
	CustomerKey struct{} // string
	PriorityKey struct{} // string
)

// RequestOf returns nil for work that is no request.
func RequestOf(ctx context.Context) *Request {
	gated, _ := ctx.Value(RequestKey{}).(*Request)
	return gated
}

// Renew makes a request without a place new again, or a quick login would take a whole flood past the order and the refusals.
func (g *Request) Renew() {
	Gates.Lock()
	defer Gates.Unlock()
	if g.Visit != nil && g.Visit.places == 0 && g.Visit.tickets.Len() == 0 && !g.IsOver.Load() {
		if g.Visit = nil; g.HadPlace.Swap(false) {
			g.RefusedBy.Store(nil)
		}
	}
}

// IsRefused accepts nil.
func (g *Request) IsRefused() bool {
	return g != nil && (g.HasFailed.Load() || g.RefusedBy.Load() != nil && !g.HadPlace.Load())
}
