package brigadehttp

import (
	"context"
	"math"
	"net/http"
	"reflect"
	"regexp"
	"runtime"
	"strconv"
	"strings"
	"time"

	"brigade"
)

const (
	segmentsMax = 3  // of a path, in a guessed route
	segmentMax  = 24 // bytes of one that is not taken for an id
	yearSeconds = 365 * 24 * 3600
)

var (
	stampForm    = regexp.MustCompile(`^(?:t=)?(\d{1,20}(?:\.\d{1,9})?)$`)
	redirectType = reflect.TypeOf(http.RedirectHandler("/", http.StatusFound))
)

type enteredKey struct{}

// Entrance notes when the server takes a request up. Put it before all middlewares, so that a ceiling can tell their time from a queue.
func Entrance(next http.Handler) http.Handler {
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		inner := r.WithContext(context.WithValue(r.Context(), enteredKey{}, time.Now()))
		defer copyBack(r, inner)
		next.ServeHTTP(w, inner)
	})
}

// enteredAt is known behind Entrance, or if the server has called own directly or through a ServeMux.
func enteredAt(own http.Handler, r *http.Request) (entered time.Time, isKnown bool) {
	entered, isKnown = r.Context().Value(enteredKey{}).(time.Time)
	server, hasServer := r.Context().Value(http.ServerContextKey).(*http.Server)
	if isKnown || !hasServer {
		return entered, isKnown
	}
	first := server.Handler
	if first == nil {
		first = http.DefaultServeMux
	}
	if mux, isMux := first.(*http.ServeMux); isMux {
		first, _ = mux.Handler(r)
	}
	return time.Now(), reflect.ValueOf(first) == reflect.ValueOf(own) // the same closure; == panics for functions
}

// arrivalOf returns nil unless a limit wants it.
func (g *gate) arrivalOf(own, next http.Handler, r *http.Request) *brigade.Arrival {
	isWanted := false
	for _, limit := range g.Limits {
		isWanted = isWanted || g.client.WantsArrival(limit.Name)
	}
	if !isWanted {
		return nil
	}
	arrival := &brigade.Arrival{Visitor: visitorOf(r)}
	if entered, isKnown := enteredAt(own, r); isKnown && !g.Serverless { // a cold start is no queue
		arrival.Entered, arrival.Stamp = entered, stampOf(r, entered)
	}
	if g.Route != nil {
		arrival.Route = g.Route(r)
	}
	if arrival.Route == "" {
		arrival.Route = routeOf(next, r)
	}
	return arrival
}

// visitorOf returns an address, or a list of which the last counts.
func visitorOf(r *http.Request) string {
	if forwarded := r.Header["X-Forwarded-For"]; len(forwarded) > 0 {
		return forwarded[len(forwarded)-1] // a visitor can forge the others
	}
	return r.RemoteAddr
}

// stampOf returns zero unless the request has one valid X-Request-Start. At most one unit gives a date within a year.
func stampOf(r *http.Request, now time.Time) time.Time {
	if found := stampForm.FindStringSubmatch(strings.Join(r.Header.Values("X-Request-Start"), ",")); found != nil {
		number, _ := strconv.ParseFloat(found[1], 64)
		for _, unit := range []float64{1, 1e3, 1e6, 1e9} {
			if seconds := number / unit; math.Abs(seconds-float64(now.Unix())) <= yearSeconds {
				return time.UnixMicro(int64(seconds * 1e6))
			}
		}
	}
	return time.Time{}
}

// routeOf asks a ServeMux behind the middleware, or before it. It is empty if that does not know the request.
func routeOf(next http.Handler, r *http.Request) string {
	pattern := r.Pattern
	if mux, isMux := next.(*http.ServeMux); isMux {
		next, pattern = mux.Handler(r)
		if _, isNested := next.(*http.ServeMux); isNested {
			return routeOf(next, r)
		}
		if pattern == "" || reflect.TypeOf(next) == redirectType { // the pattern of a redirect may be the visitor's path
			return ""
		}
	}
	isSubtree := strings.HasSuffix(pattern, "/") || strings.HasSuffix(pattern, "/*") || strings.HasSuffix(pattern, "...}")
	if pattern == "" || isSubtree && mayRoute(next) {
		return r.Method + " " + guessedPattern(r.URL.Path)
	}
	return r.Method + " " + pattern[strings.LastIndexAny(pattern, " \t")+1:] // it may have a method of its own
}

// mayRoute is false for a plain function. A closure, such as that of http.StripPrefix or of a middleware, may hide another router.
func mayRoute(handler http.Handler) bool {
	function, isFunction := handler.(http.HandlerFunc)
	if !isFunction {
		return true
	}
	name := runtime.FuncForPC(reflect.ValueOf(function).Pointer()).Name()
	return strings.Contains(name, ".func") || strings.HasSuffix(name, "-fm") // a closure, or a method
}

func guessedPattern(path string) string {
	segments := strings.SplitN(strings.TrimPrefix(path, "/"), "/", segmentsMax+1)
	if len(segments) > segmentsMax {
		segments = segments[:segmentsMax]
	}
	for i, segment := range segments {
		if len(segment) > segmentMax || strings.ContainsAny(segment, "0123456789") {
			segments[i] = "*"
		}
	}
	return "/" + strings.Join(segments, "/")
}
