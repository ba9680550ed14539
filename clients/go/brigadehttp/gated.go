package brigadehttp

import (
	"context"
	"crypto/sha256"
	"errors"
	"net/http"
	"strings"

	"brigade"
	"brigade/internal/pool"
)

// Customer is a middleware that tells gates whose request it is. It may stand before the limiter or behind it. Without it, and for
// the empty name, the visitor's address counts.
func Customer(nameOf func(*http.Request) string) func(http.Handler) http.Handler {
	return func(next http.Handler) http.Handler {
		return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
			inner := r.WithContext(context.WithValue(r.Context(), pool.CustomerKey{}, shortened(nameOf(r))))
			defer copyBack(r, inner)
			next.ServeHTTP(w, inner)
		})
	}
}

// shortened keeps what a gate reports of a name, and tells long ones apart.
func shortened(name string) string {
	if len(name) <= pool.CustomerMax {
		return name
	}
	sum := sha256.Sum256([]byte(name))
	return name[:pool.CustomerMax] + string(sum[:])
}

// serveGated tells gates about the request, and runs the handler. The first of a request's middlewares answers for their refusals.
func (g *gate) serveGated(parts []brigade.Part, next http.Handler, response *watchedResponse, r *http.Request) {
	ctx := r.Context()
	for _, part := range parts {
		if part.Priority != "" {
			ctx = context.WithValue(ctx, pool.PriorityKey{}, part.Priority)
			break
		}
	}
	if response.gated = pool.RequestOf(ctx); response.gated == nil {
		visitor := visitorOf(r)
		gated := &pool.Request{Address: shortened(brigade.AddressKey(visitor[strings.LastIndexAny(visitor, ", \t")+1:]))}
		ctx, response.gated = context.WithValue(ctx, pool.RequestKey{}, gated), gated
		encoding := response.Header()["Content-Encoding"] // of an earlier middleware, which will compress the refusal too
		response.refuse = func() { g.refuseGated(response, r, encoding) }
		defer gated.IsOver.Store(true)
	} else {
		response.gated.Renew()
	}
	defer func() {
		if response.status == 0 {
			answerPanic(recover(), response)
		}
	}()
	inner := r.WithContext(ctx)
	defer copyBack(r, inner)
	next.ServeHTTP(response.withMethodsOfInner(), inner)
}

// answerPanic lets all panics go on but a gate's refusal, which may be that of a query shared with another request.
func answerPanic(cause any, response *watchedResponse) {
	err, _ := cause.(error)
	isRefusal := errors.Is(err, brigade.ErrPoolBusy)
	if isRefusal {
		response.gated.HasFailed.Store(true) // each middleware refunds as the panic passes it
	}
	if isRefusal && response.refuse != nil {
		response.WriteHeader(http.StatusInternalServerError)
	} else if cause != nil {
		panic(cause)
	}
}

// refuseGated keeps the handler's headers, except those that describe its body, or a bill that is refunded.
func (g *gate) refuseGated(response *watchedResponse, r *http.Request, encoding []string) {
	for _, name := range []string{"Content-Length", "Content-Encoding", "ETag", "RateLimit", "RateLimit-Policy"} {
		response.Header().Del(name)
	}
	response.sets = nil
	for name := range response.Header() {
		if column, _ := columnOf(name); column >= 0 {
			delete(response.Header(), name)
		}
	}
	if encoding != nil {
		response.Header()["Content-Encoding"] = encoding
	}
	refusal := brigade.Decisions{Decided: true, RetryAfterMs: 1000, Reason: poolBusy}
	if limit := response.gated.RefusedBy.Load(); limit != nil {
		refusal.RefusedBy = *limit
	}
	g.refuse(response, r, refusal)
}
