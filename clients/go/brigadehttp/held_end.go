package brigadehttp

import (
	"net/http"
	"strconv"
)

// heldMax is how many bytes of a held body are kept. It is more than a server buffers, so none takes them for the whole length.
const heldMax = 64 << 10

// heldEnd keeps back what would complete a response before it is settled: with Content-Length its last byte, and without a body
// its headers. The server gets everything else at once, so to the handler the response is a sent one.
type heldEnd struct {
	writer http.ResponseWriter
	isHead bool
	// HTTP/2 ends the response to a HEAD when its body overflows the server's buffer. The server needs it for the type and the length.
	holdsBody    bool
	holdsHeaders bool
	length       int64 // that the handler has declared for a body; 0: none
	written      int64
	bytes        []byte
	send         func() error // the flush that the handler takes for done, or nil
}

func holdEnd(w http.ResponseWriter, r *http.Request) *heldEnd {
	isHead := r.Method == http.MethodHead
	return &heldEnd{writer: w, isHead: isHead, holdsBody: isHead && r.ProtoMajor > 1}
}

// begin takes the final status.
func (h *heldEnd) begin(status int) {
	length, err := strconv.ParseInt(h.writer.Header().Get("Content-Length"), 10, 64)
	h.holdsHeaders = h.isHead || status == http.StatusNoContent || status == http.StatusNotModified || err == nil && length == 0
	if !h.holdsHeaders && length > 0 {
		h.length = length
	}
}

func (h *heldEnd) write(bytes []byte) (int, error) {
	h.written += int64(len(bytes))
	switch {
	case h.holdsBody:
		return h.holdBody(bytes)
	case h.length == 0 || h.written < h.length || len(bytes) == 0:
		return h.writer.Write(bytes)
	case h.written > h.length:
		_, _ = h.writer.Write(nil) // even a write that fails fixes the status
		return 0, http.ErrContentLength
	}
	last := len(bytes) - 1
	if count, err := h.writer.Write(bytes[:last]); err != nil {
		return count, err
	}
	h.bytes = []byte{bytes[last]}
	return len(bytes), nil
}

// holdBody fails in the end, because some streams stop for nothing else.
func (h *heldEnd) holdBody(bytes []byte) (int, error) {
	kept := heldMax - len(h.bytes)
	if kept == 0 {
		return 0, http.ErrBodyNotAllowed
	}
	h.bytes = append(h.bytes, bytes[:min(kept, len(bytes))]...)
	return len(bytes), nil
}

func (h *heldEnd) flush(send func() error) error {
	if h.holdsHeaders || len(h.bytes) > 0 {
		h.send = send
	}
	if h.holdsHeaders {
		return nil
	}
	return send()
}

func (h *heldEnd) release() {
	if len(h.bytes) > 0 {
		_, _ = h.writer.Write(h.bytes)
	}
	if h.send != nil { // after a panic, the server would not
		_ = h.send()
	}
	h.bytes, h.send = nil, nil
}
