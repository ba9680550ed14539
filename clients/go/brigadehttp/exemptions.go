package brigadehttp

import (
	"log"
	"net/http"
	"net/url"
	"strings"
	"sync"
)

const (
	pathsMax     = 32       // once so many have served a preflight, all paths count theirs
	pathKept     = 256      // bytes
	corsBodyMax  = 2        // some CORS layers say "OK"
	discardedMax = 64 << 10 // bytes of a withheld stream, before it is stopped
)

// isSkipped needs the rule to fit the decoded path and the path as it was sent, because routers differ in which they use.
func isSkipped(rule string, target *url.URL) bool {
	return fits(rule, target.Path) && (target.RawPath == "" || fits(rule, target.RawPath))
}

func fits(rule, path string) bool {
	// Something behind the middleware may resolve the dots.
	isBelow := strings.HasSuffix(rule, "*") && strings.HasPrefix(path, strings.TrimRight(rule, "*")) && !strings.Contains(path, "..")
	return isBelow || rule == path || rule == path+"/**"
}

// isPreflight is whether r looks like a browser's CORS preflight, which anybody can imitate.
func isPreflight(r *http.Request) bool {
	return r.Method == http.MethodOptions && r.Header.Get("Origin") != "" && r.Header.Get("Access-Control-Request-Method") != "" &&
		r.ContentLength == 0 && r.Header.Get("Authorization") == "" && r.Header.Get("Cookie") == ""
}

// preflights learns at which paths a preflight reaches a handler. There it is counted as any request.
type preflights struct {
	mutex  sync.Mutex
	served map[string]bool
}

func pathOf(r *http.Request) string {
	if len(r.URL.Path) > pathKept {
		return r.URL.Path[:pathKept]
	}
	return r.URL.Path
}

func (p *preflights) exempts(r *http.Request) bool {
	if !isPreflight(r) {
		return false
	}
	p.mutex.Lock()
	defer p.mutex.Unlock()
	return len(p.served) < pathsMax && !p.served[pathOf(r)]
}

func (p *preflights) noteServed(path string) {
	p.mutex.Lock()
	defer p.mutex.Unlock()
	if len(p.served) < pathsMax && !p.served[path] {
		p.served[strings.Clone(path)] = true
		log.Printf("brigade: a handler has served a preflight for %q, so the next ones are counted: answer them before the limiter", path)
	}
}

// watched passes on only the status and the headers of next's answer to a preflight that was exempt.
func (p *preflights) watched(next http.Handler) http.Handler {
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		path := pathOf(r)
		response := &emptyResponse{ResponseWriter: w, request: r, onServed: func() { p.noteServed(path) }}
		next.ServeHTTP(response, r)
		response.WriteHeader(http.StatusOK)
	})
}

type emptyResponse struct {
	http.ResponseWriter
	request  *http.Request
	onServed func()
	status   int // 0: none yet
	size     int // of the body that it has discarded
}

// WriteHeader completes the answer for the visitor, so that a stream notices when they leave.
func (w *emptyResponse) WriteHeader(status int) {
	if w.status == 0 && status >= http.StatusOK {
		w.status = status
		w.Header().Set("Content-Length", "0")
		w.ResponseWriter.WriteHeader(status)
	}
	if w.isServed() {
		w.onServed()
	}
}

func (w *emptyResponse) isServed() bool {
	header := w.Header()
	hasCors := header.Get("Access-Control-Allow-Origin") != "" ||
		strings.Contains(strings.ToLower(strings.Join(header.Values("Vary"), ",")), "origin")
	isForOptions := w.status < 300 && (hasCors && w.size <= corsBodyMax || header.Get("Allow") != "")
	return w.status != 0 && w.status < 400 && !isForOptions
}

// Write fails in the end, because some streams stop for nothing else.
func (w *emptyResponse) Write(bytes []byte) (int, error) {
	w.size += len(bytes)
	w.WriteHeader(http.StatusOK)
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
