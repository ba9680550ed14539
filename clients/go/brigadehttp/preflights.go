package brigadehttp

import (
	"context"
	"hash/maphash"
	"log"
	"net/http"
	"strings"
	"sync"

	"brigade"
)

const (
	pathsMax     = 4096     // that are known to have a handler for preflights
	corsBodyMax  = 2        // some CORS layers say "OK"
	discardedMax = 64 << 10 // bytes of a withheld stream, before it is stopped
)

var pathSeed = maphash.MakeSeed()

// isPreflight is whether r looks like a browser's CORS preflight, which anybody can imitate.
func isPreflight(r *http.Request) bool {
	return r.Method == http.MethodOptions && r.Header.Get("Origin") != "" && r.Header.Get("Access-Control-Request-Method") != "" &&
		r.ContentLength == 0 && r.Header.Get("Authorization") == "" && r.Header.Get("Cookie") == ""
}

// preflights learns which paths have a handler for preflights and no CORS layer. There they are counted as any request.
type preflights struct {
	mutex  sync.Mutex
	served map[uint64]bool
	warned sync.Once
}

func (p *preflights) exempts(r *http.Request) bool {
	if !isPreflight(r) {
		return false
	}
	p.mutex.Lock()
	defer p.mutex.Unlock()
	return !p.served[maphash.String(pathSeed, r.URL.Path)]
}

func (p *preflights) noteServed(path string) {
	p.warned.Do(func() {
		log.Printf("brigade: a handler has served a preflight for %.256q: answer preflights before the limiter", path)
	})
	p.mutex.Lock()
	defer p.mutex.Unlock()
	if p.served == nil || len(p.served) == pathsMax {
		p.served = map[uint64]bool{}
	}
	p.served[maphash.String(pathSeed, path)] = true
}

// onTrial passes on only the status and the headers of next's answer to a preflight that these limits have not counted. They
// are charged unless a CORS layer has approved it.
func (g *gate) onTrial(limits []Limit, next http.Handler) http.Handler {
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		path, returned := r.URL.Path, false
		response := &emptyResponse{ResponseWriter: w, request: r}
		var noted, charged sync.Once
		charge := func() { charged.Do(func() { g.charge(limits, r) }) }
		response.onBody = func() { // a stream may never return
			if response.provesHandler() {
				noted.Do(func() { g.preflights.noteServed(path) })
			}
			charge()
		}
		defer func() {
			if !returned || !response.isApproval() {
				charge()
			}
		}()
		next.ServeHTTP(response, r)
		response.WriteHeader(http.StatusOK)
		returned = true
	})
}

// charge asks each limit by itself, so that one that refuses spares no other.
func (g *gate) charge(limits []Limit, r *http.Request) {
	for _, limit := range limits {
		part := limit.partOf(r, noKey)
		if !isCost(part.Cost) {
			part.Cost = 1
		}
		part.Priority, part.Reserve = "", false
		decisions, err := g.client.AcquireAll(context.Background(), []brigade.Part{part}, 0)
		if err != nil {
			g.complain(err)
		} else if decisions.Admitted {
			for _, one := range decisions.Results {
				g.client.Begin(limit.Name, one).End(brigade.Ignore)
			}
		}
	}
}

type emptyResponse struct {
	http.ResponseWriter
	request *http.Request
	onBody  func()
	status  int // 0: none yet
	size    int // of the body that it has discarded
}

// WriteHeader completes the answer for the visitor, so that a stream notices when they leave.
func (w *emptyResponse) WriteHeader(status int) {
	if w.status == 0 && status >= http.StatusOK {
		w.status = status
		w.Header().Set("Content-Length", "0")
		w.ResponseWriter.WriteHeader(status)
	}
}

func (w *emptyResponse) isApproval() bool {
	return w.status < 300 && w.size == 0 &&
		w.Header().Get("Access-Control-Allow-Methods")+w.Header().Get("Access-Control-Allow-Headers") != ""
}

// provesHandler is false for all that a CORS layer may answer to an origin that it does not allow. Otherwise anybody could have
// browsers' preflights counted.
func (w *emptyResponse) provesHandler() bool {
	for name, values := range w.Header() {
		if strings.HasPrefix(name, "Access-Control-") || name == "Vary" && strings.Contains(strings.ToLower(strings.Join(values, ",")), "origin") {
			return false
		}
	}
	return w.status < 400 && w.size > corsBodyMax
}

// Write fails in the end, because some streams stop for nothing else.
func (w *emptyResponse) Write(bytes []byte) (int, error) {
	w.size += len(bytes)
	w.WriteHeader(http.StatusOK)
	if w.size > 0 {
		w.onBody()
	}
	if w.size > discardedMax || w.request.Context().Err() != nil {
		return 0, http.ErrBodyNotAllowed
	}
	return len(bytes), nil
}

func (w *emptyResponse) Flush() {
	w.WriteHeader(http.StatusOK)
	if inner, can := w.ResponseWriter.(http.Flusher); can {
		inner.Flush()
	}
}
