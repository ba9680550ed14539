// Package store marks the requests that an adapter sends as the store of a limiter library.
package store

import "context"

type mark struct{}

// Marked returns the context for such a request.
func Marked(ctx context.Context) context.Context {
	return context.WithValue(ctx, mark{}, true)
}

// IsMarked is whether the context comes from Marked.
func IsMarked(ctx context.Context) bool {
	return ctx.Value(mark{}) != nil
}
