package brigadehttp

import (
	"bufio"
	"context"
	"io"
	"net"
	"net/http"

	"brigade"
)

// heldMax is how many bytes of a held body are kept. It is more than a server buffers, so none takes them for the whole length.
const heldMax = 64 << 10

// serve runs the handler, and ends its request when the handler returns or panics. It returns the body that it has held back.
func (g *gate) serve(parts []brigade.Part, running []*brigade.Running, next http.Handler, w http.ResponseWriter, r *http.Request) []byte {
	costs := &usedCosts{}
	response, returned := &watchedResponse{ResponseWriter: w, staysOpen: g.Serverless, isHead: r.Method == http.MethodHead}, false
	response.holdsBody = response.staysOpen && response.isHead && r.ProtoMajor > 1
	inner := costs.with(r)
	defer func() {
		r.MultipartForm = inner.MultipartForm // the server deletes the files of its own request
		outcome := outcomeOf(r.Context(), g.client, response.status, returned)
		// The 503 of a later limiter is no outcome.
		if response.status == http.StatusServiceUnavailable && w.Header().Get("Brigade-Reason") == serverBusy {
			outcome = brigade.Ignore
		}
		for i, one := range running {
			if cost, told := costs.of(parts[i].Limit); told {
				one.Used(cost)
			} else if parts[i].Reserve && response.status >= 300 && response.status < 500 { // a router may have answered
				one.Used(0)
			}
			settled := one.End(outcome)
			if one != nil && parts[i].Key != "" {
				g.freeing.note(parts[i], settled)
			}
			if g.Serverless {
				defer func() { <-settled }() // once all have begun
			}
		}
	}()
	next.ServeHTTP(response.withMethodsOfInner(), inner)
	returned = true
	return response.held
}

func outcomeOf(ctx context.Context, client *brigade.Client, status int, returned bool) brigade.Outcome {
	switch {
	case ctx.Err() == context.DeadlineExceeded:
		return brigade.Overload
	case ctx.Err() != nil: // whatever the handler answered, such as a reverse proxy's 502
		return brigade.Left
	case !returned:
		return brigade.Ignore
	case status == 0:
		return brigade.OK
	default:
		return client.OutcomeOfStatus(status)
	}
}

// watchedResponse notes the status.
type watchedResponse struct {
	http.ResponseWriter
	status int // 0: none yet
	// Only the middleware's return may complete the response. With Content-Length its last byte would, and without a body its headers.
	staysOpen bool
	isHead    bool
	// HTTP/2 ends the response to a HEAD when its body overflows the server's buffer. The server needs it for the type and the length.
	holdsBody bool
	held      []byte
}

func (w *watchedResponse) holdsHeaders() bool {
	return w.staysOpen && (w.isHead || w.status == http.StatusNoContent || w.status == http.StatusNotModified)
}

func (w *watchedResponse) note(status int) {
	if w.status == 0 {
		if w.status = status; w.staysOpen && !w.isHead {
			w.Header().Del("Content-Length")
		}
	}
}

func (w *watchedResponse) WriteHeader(status int) {
	if status >= http.StatusOK || status == http.StatusSwitchingProtocols { // others are followed by the final one
		w.note(status)
	}
	w.ResponseWriter.WriteHeader(status)
}

func (w *watchedResponse) Write(bytes []byte) (int, error) {
	if w.holdsBody {
		return w.hold(bytes)
	}
	w.note(http.StatusOK)
	return w.ResponseWriter.Write(bytes)
}

// hold fails in the end, because some streams stop for nothing else.
func (w *watchedResponse) hold(bytes []byte) (int, error) {
	if w.status == 0 {
		w.WriteHeader(http.StatusOK)
	}
	kept := heldMax - len(w.held)
	if kept == 0 {
		return 0, http.ErrBodyNotAllowed
	}
	if kept > len(bytes) {
		kept = len(bytes)
	}
	w.held = append(w.held, bytes[:kept]...)
	return len(bytes), nil
}

// ReadFrom keeps sendfile working.
func (w *watchedResponse) ReadFrom(source io.Reader) (int64, error) {
	if w.holdsHeaders() { // the server's own ReadFrom flushes
		return io.Copy(struct{ io.Writer }{w}, source)
	}
	w.note(http.StatusOK)
	return io.Copy(w.ResponseWriter, source)
}

func (w *watchedResponse) Flush() {
	_ = w.FlushError()
}

// FlushError does what http.ResponseController does, which Go 1.19 lacks. That would stop at this writer's Flush.
func (w *watchedResponse) FlushError() error {
	if w.holdsHeaders() {
		w.note(http.StatusOK)
		return nil
	}
	for inner := w.ResponseWriter; ; {
		switch writer := inner.(type) {
		case interface{ FlushError() error }:
			w.note(http.StatusOK)
			return writer.FlushError()
		case http.Flusher:
			w.note(http.StatusOK)
			writer.Flush()
			return nil
		case interface{ Unwrap() http.ResponseWriter }:
			inner = writer.Unwrap()
		default:
			return http.ErrNotSupported
		}
	}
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
func (w *watchedResponse) withMethodsOfInner() http.ResponseWriter {
	if _, can := w.ResponseWriter.(http.Hijacker); can {
		return hijackableResponse{w}
	}
	return w
}

type hijackableResponse struct{ *watchedResponse }

func (w hijackableResponse) Hijack() (net.Conn, *bufio.ReadWriter, error) {
	w.note(http.StatusSwitchingProtocols)
	return w.ResponseWriter.(http.Hijacker).Hijack()
}
