package pool

import (
	"context"
	"sync/atomic"
)

// HasGates is whether the process has a gate. Until then, a middleware makes no guests.
var HasGates atomic.Bool

// Guest is what a middleware and the gates know about one request.
type Guest struct {
	Address   string // its customer, unless the context names one
	Visit     *Visit // from its first checkout on; the gates' mutex guards it
	HadPlace  atomic.Bool
	IsOver    atomic.Bool            // its handler has returned
	RefusedBy atomic.Pointer[string] // the limit of a gate that has refused it
}

// The keys of a request's context.
type (
	GuestKey    struct{} // *Guest
	CustomerKey struct{} // string
	PriorityKey struct{} // string
)

// GuestOf returns nil for work that is no request.
func GuestOf(ctx context.Context) *Guest {
	guest, _ := ctx.Value(GuestKey{}).(*Guest)
	return guest
}

// IsRefused accepts nil.
func (g *Guest) IsRefused() bool {
	return g != nil && g.RefusedBy.Load() != nil && !g.HadPlace.Load()
}
