package brigadehttp

import (
	"net/http"
	"net/url"
	"strings"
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

// withoutBody passes on only the status and the headers of next's answer.
func withoutBody(next http.Handler) http.Handler {
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		defer w.Header().Del("Content-Length")
		next.ServeHTTP(emptyResponse{w}, r)
	})
}

type emptyResponse struct{ http.ResponseWriter }

func (w emptyResponse) WriteHeader(status int) {
	w.Header().Del("Content-Length")
	w.ResponseWriter.WriteHeader(status)
}

func (w emptyResponse) Write(bytes []byte) (int, error) {
	return len(bytes), nil
}

// Flush ends the answer for the visitor, so that a stream notices when they leave.
func (w emptyResponse) Flush() {
	w.Header().Set("Content-Length", "0")
	if inner, can := w.ResponseWriter.(http.Flusher); can {
		inner.Flush()
	}
}
