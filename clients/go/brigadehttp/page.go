package brigadehttp

import (
	"bytes"
	"encoding/json"
	"fmt"
	"io"
	"maps"
	"net/http"
	"runtime/debug"

	"brigade"
)

// serveOwnRefusal returns false, and leaves the response as it was, if the application has no refusal or fails to make it.
func (g *gate) serveOwnRefusal(w http.ResponseWriter, r *http.Request, status int, decisions brigade.Decisions) bool {
	page := g.pageOf(w.Header().Clone(), r, status, decisions)
	if page == nil {
		return false
	}
	clear(w.Header())
	maps.Copy(w.Header(), page.header)
	if page.status != 0 && page.status != http.StatusOK {
		status = page.status
	}
	w.WriteHeader(status)
	_, _ = page.body.WriteTo(w)
	return true
}

// pageOf returns nil for none.
func (g *gate) pageOf(header http.Header, r *http.Request, status int, decisions brigade.Decisions) *pageResponse {
	defer func() {
		if cause := recover(); cause == http.ErrAbortHandler { // a handler's way to drop the connection
			panic(cause)
		} else if cause != nil {
			g.complain(fmt.Errorf("sent the default refusal, since Refusal failed: %v\n%s", cause, debug.Stack()))
		}
	}()
	page := &pageResponse{header: header}
	header.Del("Content-Type") // that of a handler which a gate has refused
	switch own := g.Refusal(r, decisions).(type) {
	case nil:
		return nil
	case string:
		writeText(page, status, own)
	case func(http.ResponseWriter, *http.Request):
		own(page, r)
	default:
		text, err := json.Marshal(own)
		if handler, is := own.(http.Handler); is && (err != nil || string(text) == "{}") { // one with data is meant as JSON
			handler.ServeHTTP(page, r)
		} else if err != nil {
			panic(err)
		} else {
			writeBody(page, status, "application/json", string(text)+"\n")
		}
	}
	return page
}

func writeText(w http.ResponseWriter, status int, text string) {
	writeBody(w, status, "text/plain; charset=utf-8", text)
}

func writeBody(w http.ResponseWriter, status int, contentType, body string) {
	w.Header().Set("X-Content-Type-Options", "nosniff")
	w.Header().Set("Content-Type", contentType)
	w.WriteHeader(status)
	_, _ = io.WriteString(w, body)
}

// pageResponse keeps a page back until it is complete, since a template may fail in its middle.
type pageResponse struct {
	header http.Header
	status int // 0: none yet
	body   bytes.Buffer
}

func (w *pageResponse) Header() http.Header {
	return w.header
}

func (w *pageResponse) WriteHeader(status int) {
	if w.status == 0 && status >= http.StatusOK { // others are followed by the final one
		w.status = status
	}
}

func (w *pageResponse) Write(part []byte) (int, error) {
	w.WriteHeader(http.StatusOK)
	return w.body.Write(part)
}

// Flush is for handlers that assert it.
func (w *pageResponse) Flush() {}
