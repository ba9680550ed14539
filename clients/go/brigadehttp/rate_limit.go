// Package brigadehttp is the middleware for net/http.
package brigadehttp

import (
	"context"
	"errors"
	"log"
	"net/http"
	"os"
	"strconv"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"brigade"
	"brigade/internal/pool"
)

const (
	saidAgainAfter = time.Minute
	keyMax         = 64 << 10  // a longer key is sent as its hash
	keysMax        = 200 << 10 // bytes of all keys, so that they fit into one command
	priorityMax    = 128
	asksMax        = 4   // for a request whose key keeps getting slots or tokens back
	noKey          = "-" // shared by all without one: the limit could not count them otherwise
	// The reason of a refusal by the node's ceiling: this server is full, not the visitor's quota.
	serverBusy = "server_busy"
	poolBusy   = "pool_busy" // that of a refusal by a brigade.Gate
)

// hasRouteLimits is the process's, because a route's limit may have another client than the middleware before it.
var hasRouteLimits atomic.Bool

// mayRefund is whether something behind a middleware may still refuse its request.
func mayRefund() bool {
	return hasRouteLimits.Load() || pool.HasGates.Load()
}

// Limit is one limit of a middleware. Its functions are given the request.
type Limit struct {
	Name     string
	Key      func(*http.Request) string  // who is limited, for a limit with `per: key`
	Cost     func(*http.Request) float64 // nil: 1
	Priority func(*http.Request) string
	Reserve  bool // the handler may tell the real cost with SetUsed; a 3xx or 4xx without one is free

	// What this limit does not count, as in Options.
	Skip   []string
	SkipIf func(*http.Request) bool

	// Suffix, such as "-tokens", gives it X-RateLimit-Limit-tokens, -Remaining-tokens and -Reset-tokens in place of the plain set,
	// also without Options.XRateLimit.
	Suffix    string
	NoHeaders bool // RateLimit, RateLimit-Policy and X-RateLimit-* leave it out
}

// Options of a middleware. Only Limits is needed.
type Options struct {
	Limits     []Limit  // either all admit a request, or none is charged
	Skip       []string // paths such as "/health" or "/static/*", and methods
	SkipIf     func(*http.Request) bool
	NoHeaders  bool // responses get no RateLimit and RateLimit-Policy
	XRateLimit bool // responses get X-RateLimit-Limit, -Remaining and -Reset
	// XRateLimitUnix is XRateLimit with -Reset as a Unix time in seconds.
	XRateLimitUnix bool
	// Refusal returns the body of a refusal: a string, or what JSON can hold. If it returns nil or fails, the usual one is sent.
	// Or it returns an http.Handler, whose response gets the limit's headers, and the refusal's status in place of 200.
	Refusal func(*http.Request, brigade.Decisions) any
	// Serverless: the process may be frozen once it has answered, so the middleware returns only after its settlements.
	// It is always on in AWS Lambda.
	Serverless bool
	// Route names the kind of a request for a ceiling, such as "GET /users/{id}". nil or empty: the pattern of a ServeMux right
	// before or behind the middleware, or else a guess from the path.
	Route func(*http.Request) string
	// ForRoute: it stands beside one route, and the quotas of earlier middlewares do not bill a request that it refuses.
	ForRoute bool
}

// RateLimit asks the limit before each request. key is given the request and says who is limited, for a limit with
// `per: key`; nil for others.
func RateLimit(client *brigade.Client, limit string, key func(*http.Request) string) func(http.Handler) http.Handler {
	return New(client, Options{Limits: []Limit{{Name: limit, Key: key}}})
}

// RouteLimit is RateLimit with Options.ForRoute, to wrap the handler of one route.
func RouteLimit(client *brigade.Client, limit string, key func(*http.Request) string) func(http.Handler) http.Handler {
	return New(client, Options{Limits: []Limit{{Name: limit, Key: key}}, ForRoute: true})
}

// New asks all limits together before each request. It panics if there are none, or if a suffix is malformed.
func New(client *brigade.Client, options Options) func(http.Handler) http.Handler {
	if len(options.Limits) == 0 {
		panic("brigadehttp: expected at least one limit")
	}
	for _, limit := range options.Limits {
		if limit.Suffix != "" && !suffixForm.MatchString(limit.Suffix) {
			panic("brigadehttp: limit " + limit.Name + ": expected a suffix such as -tokens: a hyphen, and 1 to 32 letters, digits or hyphens")
		}
	}
	options.XRateLimit = options.XRateLimit || options.XRateLimitUnix
	options.Serverless = options.Serverless || os.Getenv("AWS_LAMBDA_FUNCTION_NAME") != ""
	if options.ForRoute {
		hasRouteLimits.Store(true)
	}
	gate := &gate{client: client, Options: options, preflights: newPreflights()}
	return func(next http.Handler) http.Handler {
		var own http.HandlerFunc
		own = func(w http.ResponseWriter, r *http.Request) {
			if skips(gate.Skip, gate.SkipIf, r) {
				next.ServeHTTP(w, r)
			} else {
				gate.guard(gate.Limits, isPreflight(r), gate.arrivalOf(own, next, r), next, w, r)
			}
		}
		return own
	}
}

type gate struct {
	Options
	client     *brigade.Client
	said       atomic.Int64
	keyless    sync.Map // limits that were asked without a key
	freeing    freeing
	preflights *preflights
}

func skips(rules []string, skipIf func(*http.Request) bool, r *http.Request) bool {
	for _, rule := range rules {
		if isSkipped(rule, r.URL) || strings.EqualFold(rule, r.Method) {
			return true
		}
	}
	return skipIf != nil && skipIf(r)
}

func (l Limit) keyOf(r *http.Request) string {
	if l.Key == nil {
		return ""
	}
	if key := l.Key(r); key != "" {
		return key
	}
	return noKey
}

func (l Limit) partOf(r *http.Request, key string) brigade.Part {
	part := brigade.Part{Limit: l.Name, Key: key, Reserve: l.Reserve}
	if l.Cost != nil {
		part.Cost = l.Cost(r)
		part.Free = part.Cost == 0
	}
	if l.Priority != nil {
		part.Priority = l.Priority(r)
	}
	return part
}

func (g *gate) guard(limits []Limit, exemptsKeyless bool, arrival *brigade.Arrival, next http.Handler, w http.ResponseWriter, r *http.Request) {
	parts, counted := make([]brigade.Part, 0, len(limits)), make([]*Limit, 0, len(limits))
	var exempt []Limit
	for i, limit := range limits {
		if skips(limit.Skip, limit.SkipIf, r) {
			continue
		}
		key := limit.keyOf(r)
		if key == noKey && exemptsKeyless {
			exempt = append(exempt, limit)
			continue
		}
		counted = append(counted, &limits[i])
		// A node would reject it, and the visitor, who may have chosen it, would pass.
		if parts = append(parts, limit.partOf(r, key)); !isCost(parts[len(parts)-1].Cost) {
			g.complain(errors.New("expected a cost from 0 to 1e12"))
			http.Error(w, "internal server error", http.StatusInternalServerError)
			return
		}
	}
	if len(exempt) > 0 {
		next = g.onTrial(exempt, arrival, next)
	}
	if len(parts) == 0 {
		next.ServeHTTP(w, r)
	} else {
		g.decide(counted, parts, arrival, next, w, r)
	}
}

func (g *gate) decide(limits []*Limit, parts []brigade.Part, arrival *brigade.Arrival, next http.Handler, w http.ResponseWriter,
	r *http.Request) {
	if !fit(parts) {
		g.refuse(w, r, brigade.Decisions{Decided: true, RetryAfterMs: -2})
		return
	}
	asked := time.Now()
	decisions, err := g.acquireUsable(r.Context(), parts, arrival)
	waited := sinceAdmission(asked, decisions)
	if err != nil { // the visitor is gone, or a deadline has passed: an empty answer would be a 200
		g.refundOuter(r)
		http.Error(w, "no decision", http.StatusServiceUnavailable)
		return
	}
	for _, part := range parts {
		if part.Key == noKey {
			g.warnOfMissingKey(part.Limit)
		}
	}
	running, mustEnd := make([]*brigade.Running, len(decisions.Results)), false
	for i, one := range decisions.Results {
		if decisions.Admitted {
			running[i] = g.client.Begin(parts[i].Limit, one)
			running[i].Backdate(waited)
			running[i].KeepSlot(parts[i].Key, parts[i].Priority)
		}
		mustEnd = mustEnd || running[i] != nil
	}
	sets := g.showLimits(w.Header(), limits, decisions)
	var held *heldEnd
	if g.Serverless {
		held = holdEnd(w, r)
		defer held.release() // last of all, since it may complete the response
	}
	if g.Serverless && decisions.Admitted && !decisions.Decided {
		defer g.client.Flush() // its own report comes when it ends
	} else if g.Serverless {
		g.client.Flush()
	}
	switch {
	case !decisions.Admitted:
		tellOuter(r, sets)
		g.refuse(&watchedResponse{ResponseWriter: w, sets: sets, onHead: func() {}}, r, decisions)
	case mustEnd || sets != nil || pool.HasGates.Load():
		g.serve(parts, running, next, &watchedResponse{ResponseWriter: w, held: held, sets: sets}, r)
	default:
		next.ServeHTTP(w, r)
	}
}

// sinceAdmission is how long the answer has waited for this process. A node admits from its share at once, but other decisions take
// time of their own.
func sinceAdmission(asked time.Time, decisions brigade.Decisions) time.Duration {
	for _, one := range decisions.Results {
		if one.Source != "local" {
			return 0
		}
	}
	return time.Since(asked)
}

// acquire goes on if the visitor leaves, because only a strict quota could take back what it has counted. It asks again after
// `no_slot` or `empty` if a settlement for that key was under way.
func (g *gate) acquire(visit context.Context, parts []brigade.Part, arrival *brigade.Arrival) (brigade.Decisions, error) {
	if err := visit.Err(); err != nil {
		return brigade.Decisions{}, err
	}
	ctx := context.Background()
	if deadline, has := visit.Deadline(); has {
		var cancel func()
		ctx, cancel = context.WithDeadline(ctx, deadline)
		defer cancel()
	}
	ends, acquire := time.Now().Add(g.client.Timeout()), g.client.AcquireArrived
	if mayRefund() {
		acquire = g.client.AcquireRefundable
	}
	for asks := 1; ; asks++ {
		asked, isFreed := time.Now(), false
		decisions, err := acquire(ctx, parts, arrival)
		for _, part := range parts {
			refuses := decisions.Decided && decisions.RefusedBy == part.Limit
			isFreed = isFreed || refuses && asks < asksMax && g.freeing.hasFreed(part, decisions.Reason, asked, ends, g.client.Flush)
		}
		if !isFreed {
			return decisions, err
		}
	}
}

func fit(parts []brigade.Part) bool {
	bytes := 0
	for _, part := range parts {
		if len(part.Key) <= keyMax {
			bytes += len(part.Key)
		}
		if len(part.Priority) > priorityMax {
			return false
		}
	}
	return bytes <= keysMax
}

func (g *gate) refuse(w http.ResponseWriter, r *http.Request, decisions brigade.Decisions) {
	g.refundOuter(r)
	status, text := http.StatusTooManyRequests, "too many requests\n"
	if !decisions.Decided && decisions.Reason == "" { // a local rate gives a reason
		status, text = http.StatusServiceUnavailable, "no decision\n"
	} else if decisions.Reason == serverBusy || decisions.Reason == poolBusy {
		status, text = http.StatusServiceUnavailable, "server busy\n"
		w.Header().Set("Retry-After", "1") // also after a wait of 0
	}
	if wait := decisions.RetryAfterMs; wait > 0 {
		w.Header().Set("Retry-After", strconv.Itoa((wait+999)/1000))
	}
	for name, value := range map[string]string{"Brigade-Limit": decisions.RefusedBy, "Brigade-Reason": decisions.Reason} {
		if value != "" {
			w.Header().Set(name, value)
		}
	}
	if g.Refusal == nil || !g.serveOwnRefusal(w, r, status, decisions) {
		writeText(w, status, text)
	}
}

func (g *gate) warnOfMissingKey(limit string) {
	if _, isKnown := g.keyless.LoadOrStore(limit, true); isKnown {
		return
	}
	log.Printf("brigade: limit %s: requests without a key share one bucket or quota, and are all refused once it is used up: "+
		"authenticate before the limiter, or skip them", limit)
}

func (g *gate) complain(err error) {
	now := time.Now().UnixNano()
	if last := g.said.Load(); now-last > int64(saidAgainAfter) && g.said.CompareAndSwap(last, now) {
		names := make([]string, len(g.Limits))
		for i, limit := range g.Limits {
			names[i] = limit.Name
		}
		log.Printf("brigade: limit %s: %v", strings.Join(names, ", "), err)
	}
}

// mayBeChosen is whether a visitor may have caused the error: by a key that the client's user may not use, or an unknown priority.
func mayBeChosen(err error) bool {
	var wrong *brigade.RequestError
	return errors.As(err, &wrong) && (wrong.Code == "NOPERM" && strings.Contains(wrong.Message, " may not use the key ") ||
		strings.HasPrefix(wrong.Message, "the PRIORITY is none"))
}
