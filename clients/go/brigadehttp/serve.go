package brigadehttp

import (
	"bufio"
	"context"
	"io"
	"net"
	"net/http"
	"sync"
	"sync/atomic"

	"brigade"
	"brigade/internal/pool"
)

// buffered is how many bytes of a body net/http takes before it sends the head.
const buffered = 4096

// serve runs the handler, and ends its request when the handler returns or panics.
func (g *gate) serve(parts []brigade.Part, running []*brigade.Running, next http.Handler, response *watchedResponse, r *http.Request) {
	costs, returned := &usedCosts{response: response, parts: parts, running: running, isTold: make([]atomic.Bool, len(parts))}, false
	noteRefusal := func() { // of a gate, if the handler could not do without a place
		if response.gated.IsRefused() && (response.status >= http.StatusBadRequest || response.status == 0 && !returned) {
			costs.isRefused.Store(true)
		}
	}
	response.onHead = func() {
		noteRefusal()
		for _, one := range running {
			one.FirstByte(outcomeOf(r.Context(), g.client, response, !costs.isRefused.Load()))
		}
	}
	inner := costs.with(r)
	defer func() {
		copyBack(r, inner)
		response.mergeSets() // the server or an earlier middleware may begin the response
		noteRefusal()
		isRefused := costs.isRefused.Load()
		hasFailed := response.status >= http.StatusInternalServerError || response.status == 0 && !returned
		outcome := outcomeOf(r.Context(), g.client, response, returned && !isRefused)
		if g.Serverless && (isRefused || hasFailed) {
			defer g.client.Flush() // a strict quota's refund is a report
		}
		for i, one := range running {
			isFree := parts[i].Reserve && !costs.isTold[i].Load() && response.status >= 300 && response.status < 500 // a router may have answered
			if isRefused || isFree {
				one.Used(0)
			} else if hasFailed {
				one.Failed()
			}
			if one.IsMetered() && isOpen(response.hijacked) {
				go endWhenClosed(response.hijacked, one)
				continue
			}
			settled := one.End(outcome)
			refunds := parts[i].Reserve || isRefused || hasFailed || costs.isTold[i].Load()
			if parts[i].Key != "" && (one.IsMetered() || one != nil && refunds) {
				g.freeing.note(parts[i], refunds, settled)
			}
			if g.Serverless {
				defer func() { <-settled }() // once all have begun
			}
		}
	}()
	if pool.HasGates.Load() {
		g.serveGated(parts, next, response, inner)
	} else {
		next.ServeHTTP(response.withMethodsOfInner(), inner)
	}
	returned = true
}

// copyBack gives a request what the handlers have noted in its copy. The server deletes the files of its own request, and outer
// middlewares name their metrics by the pattern.
func copyBack(r, inner *http.Request) {
	r.MultipartForm = inner.MultipartForm
	if r.Pattern != inner.Pattern {
		r.Pattern = inner.Pattern
	}
}

func outcomeOf(ctx context.Context, client *brigade.Client, response *watchedResponse, answered bool) brigade.Outcome {
	switch status := response.status; {
	case status == http.StatusServiceUnavailable && response.Header().Get("Brigade-Reason") == serverBusy: // of a later limiter
		return brigade.Ignore
	case ctx.Err() == context.DeadlineExceeded:
		return brigade.Overload
	case ctx.Err() != nil: // whatever the handler answered, such as a reverse proxy's 502
		return brigade.Left
	case !answered:
		return brigade.Ignore
	case status == 0:
		return brigade.OK
	default:
		return client.OutcomeOfStatus(status)
	}
}

// watchedResponse notes the status, and when the head is sent. It replaces the failure of a request that a gate has refused.
type watchedResponse struct {
	http.ResponseWriter
	status   int      // 0: none yet
	held     *heldEnd // nil: the handler may complete the response
	hijacked net.Conn // nil: the handler has not taken the connection
	onHead   func()
	headSent sync.Once
	written  int

	sets       []limitSet               // until the response begins
	refusalSet atomic.Pointer[limitSet] // of a later middleware

	gated      *pool.Request // nil: the process has no gate
	refuse     func()        // writes the refusal; nil: another middleware does, or it is done
	isReplaced bool
}

func (w *watchedResponse) note(status int) {
	if w.gated != nil {
		w.gated.IsOver.Store(true)
	}
	if w.status == 0 {
		w.mergeSets()
		if w.status = status; w.held != nil {
			w.held.begin(status)
		}
	}
}

// begin fixes the status and the headers, as a write or a flush does. The server does not see one that is held.
func (w *watchedResponse) begin() {
	isFirst := w.status == 0
	if w.note(http.StatusOK); isFirst && w.held != nil && w.held.holdsHeaders {
		w.ResponseWriter.WriteHeader(http.StatusOK)
	}
}

func (w *watchedResponse) WriteHeader(status int) {
	if refuse := w.refuse; refuse != nil && status >= http.StatusInternalServerError && w.status == 0 && w.gated.IsRefused() {
		w.refuse = nil
		refuse()
		w.isReplaced = true
	}
	if w.isReplaced {
		return
	}
	if status >= http.StatusOK || status == http.StatusSwitchingProtocols { // others are followed by the final one
		w.note(status)
	}
	w.ResponseWriter.WriteHeader(status)
}

func (w *watchedResponse) Write(bytes []byte) (int, error) {
	if w.isReplaced {
		return len(bytes), nil
	}
	w.begin()
	if w.written += len(bytes); w.written > buffered {
		w.headSent.Do(w.onHead)
	}
	if w.held != nil {
		return w.held.write(bytes)
	}
	return w.ResponseWriter.Write(bytes)
}

// ReadFrom keeps sendfile working.
func (w *watchedResponse) ReadFrom(source io.Reader) (int64, error) {
	if w.held != nil || w.isReplaced { // the server's own ReadFrom flushes
		return io.Copy(struct{ io.Writer }{w}, source)
	}
	w.note(http.StatusOK)
	w.headSent.Do(w.onHead)
	return io.Copy(w.ResponseWriter, source)
}

func (w *watchedResponse) Flush() {
	_ = w.FlushError()
}

func (w *watchedResponse) FlushError() error {
	_, flushes := innerAs[http.Flusher](w.ResponseWriter)
	if _, tellsErrors := innerAs[interface{ FlushError() error }](w.ResponseWriter); !flushes && !tellsErrors {
		return http.ErrNotSupported // the handler may still set a status
	}
	send := http.NewResponseController(w.ResponseWriter).Flush
	w.begin()
	if w.headSent.Do(w.onHead); w.held != nil {
		return w.held.flush(send)
	}
	return send()
}

// innerAs finds the writer whose method http.ResponseController would call.
func innerAs[T any](w http.ResponseWriter) (T, bool) {
	found, is := w.(T)
	if wrapper, wraps := w.(interface{ Unwrap() http.ResponseWriter }); wraps && !is {
		return innerAs[T](wrapper.Unwrap())
	}
	return found, is
}

// CloseNotify is deprecated, but frameworks such as Gin still assert it. A nil channel never fires.
func (w *watchedResponse) CloseNotify() <-chan bool {
	if inner, can := w.ResponseWriter.(interface{ CloseNotify() <-chan bool }); can {
		return inner.CloseNotify()
	}
	return nil
}

func (w *watchedResponse) Push(target string, options *http.PushOptions) error {
	if inner, can := w.ResponseWriter.(http.Pusher); can {
		return inner.Push(target, options)
	}
	return http.ErrNotSupported
}

// Unwrap serves http.ResponseController.
func (w *watchedResponse) Unwrap() http.ResponseWriter {
	return w.ResponseWriter
}

// withMethodsOfInner offers Hijack only where it works: handlers test for it to tell HTTP/1 from HTTP/2.
// It looks as deep as http.ResponseController does, which would otherwise take the connection unseen.
func (w *watchedResponse) withMethodsOfInner() http.ResponseWriter {
	if hijacker, can := innerAs[http.Hijacker](w.ResponseWriter); can {
		return hijackableResponse{w, hijacker}
	}
	return w
}

type hijackableResponse struct {
	*watchedResponse
	hijacker http.Hijacker
}

func (w hijackableResponse) Hijack() (net.Conn, *bufio.ReadWriter, error) {
	w.note(http.StatusSwitchingProtocols)
	if w.headSent.Do(w.onHead); w.held != nil {
		w.held.release()
	}
	connection, buffers, err := w.hijacker.Hijack()
	w.hijacked = connection
	return connection, buffers, err
}
