package brigadehttp

import "net/http"

// servePage lets the application's handler answer a refusal.
func servePage(page http.HandlerFunc, status int, w http.ResponseWriter, r *http.Request) {
	w.Header().Del("Content-Type") // that of a handler which a gate has refused
	response := &pageResponse{ResponseWriter: w, status: status}
	page(response, r)
	response.WriteHeader(status)
}

// pageResponse sends the refusal's status in place of 200.
type pageResponse struct {
	http.ResponseWriter
	status   int
	hasBegun bool
}

func (w *pageResponse) WriteHeader(status int) {
	if status == http.StatusOK {
		status = w.status
	}
	if !w.hasBegun {
		w.hasBegun = status >= http.StatusOK // others are followed by the final one
		w.ResponseWriter.WriteHeader(status)
	}
}

func (w *pageResponse) Write(bytes []byte) (int, error) {
	w.WriteHeader(w.status)
	return w.ResponseWriter.Write(bytes)
}
