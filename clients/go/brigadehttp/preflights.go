package brigadehttp

import (
	"context"
	"log"
	"net/http"
	"strings"
	"sync"
	"time"

	"brigade"
)

const (
	trialsMax    = 8
	trialLasts   = time.Minute
	trialAwaited = 2 * time.Second // after the latest has begun
	approvedMax  = 4096            // the first ones stay, so that no flood displaces them
	questionMax  = 512             // bytes of one that is remembered
	discardedMax = 64 << 10        // bytes of a withheld stream, before it is stopped
)

// isPreflight is whether r looks like a browser's CORS preflight, which anybody can imitate.
func isPreflight(r *http.Request) bool {
	return r.Method == http.MethodOptions && r.Header.Get("Origin") != "" && r.Header.Get("Access-Control-Request-Method") != "" &&
		r.ContentLength == 0 && r.Header.Get("Authorization") == "" && r.Header.Get("Cookie") == ""
}

// questionOf is what a CORS layer decides by.
func questionOf(r *http.Request) string {
	lines := []string{r.Host, r.URL.EscapedPath()}
	for _, name := range []string{"Origin", "Access-Control-Request-Method", "Access-Control-Request-Headers"} {
		lines = append(lines, strings.Join(r.Header.Values(name), ","))
	}
	return strings.Join(lines, "\n")
}

// preflights bounds how many reach a handler unpaid. One that a CORS layer has not approved before needs one of a few trials,
// which ends when it is approved or paid, and otherwise after a minute.
type preflights struct {
	trials   chan struct{} // has an element for each
	mutex    sync.Mutex
	begunAt  time.Time // of the latest trial
	approved map[string]bool
	warned   sync.Once
}

func newPreflights() *preflights {
	return &preflights{trials: make(chan struct{}, trialsMax), approved: map[string]bool{}}
}

// beginTrial returns what ends it, or nil if there is none to be had.
func (p *preflights) beginTrial() func() {
	p.mutex.Lock()
	defer p.mutex.Unlock()
	if !p.awaitTrial() {
		return nil
	}
	p.begunAt = time.Now()
	expiry := time.AfterFunc(trialLasts, func() { <-p.trials })
	return func() {
		if expiry.Stop() {
			<-p.trials
		}
	}
}

// awaitTrial unlocks the mutex while it waits.
func (p *preflights) awaitTrial() bool {
	select {
	case p.trials <- struct{}{}:
		return true
	default:
	}
	expired := time.After(time.Until(p.begunAt.Add(trialAwaited)))
	p.mutex.Unlock()
	defer p.mutex.Lock()
	select {
	case p.trials <- struct{}{}:
		return true
	case <-expired:
		return false
	}
}

func (p *preflights) wasApproved(question string) bool {
	p.mutex.Lock()
	defer p.mutex.Unlock()
	return p.approved[question]
}

func (p *preflights) note(question string, isApproved bool) {
	p.mutex.Lock()
	defer p.mutex.Unlock()
	if !isApproved {
		delete(p.approved, question)
	} else if len(p.approved) < approvedMax && len(question) <= questionMax {
		p.approved[question] = true
	}
}

// onTrial passes on only the status and the headers of next's answer to a preflight that these limits have not counted. They
// are charged unless a CORS layer has approved it. Without a trial they decide it as any request.
func (g *gate) onTrial(limits []Limit, arrival *brigade.Arrival, next http.Handler) http.Handler {
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		question := questionOf(r)
		wasApproved, endTrial := g.preflights.wasApproved(question), func() {}
		if !wasApproved {
			endTrial = g.preflights.beginTrial()
		}
		if endTrial == nil {
			g.guard(limits, false, arrival, next, w, r)
			return
		}
		var once sync.Once
		conclude := func(isApproved bool) {
			once.Do(func() {
				g.preflights.note(question, isApproved)
				if wasApproved && !isApproved { // or approvals and free calls could alternate
					endTrial = g.preflights.beginTrial()
				}
				if !isApproved && !g.charge(limits, r) {
					g.preflights.warned.Do(func() { log.Print("brigade: a preflight was neither approved nor paid: put CORS before the limiter") })
				} else if endTrial != nil {
					endTrial()
				}
			})
		}
		defer conclude(false) // after a panic
		// A stream may never return.
		response := &emptyResponse{ResponseWriter: w, request: r, onBody: func() { conclude(false) }}
		next.ServeHTTP(response, r)
		response.WriteHeader(http.StatusOK)
		conclude(response.isApproval())
	})
}

// charge returns whether all have admitted it. It asks each limit by itself, so that one that refuses spares no other.
func (g *gate) charge(limits []Limit, r *http.Request) bool {
	isPaid := true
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
		isPaid = isPaid && err == nil && decisions.Admitted
	}
	return isPaid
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
