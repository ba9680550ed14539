// The shop of tests/e2e/client_slots, with net/http.
package main

import (
	"errors"
	"io"
	"log"
	"net/http"
	"os"
	"path"
	"strings"
	"time"

	"brigade"
	"brigade/brigadehttp"
)

// fetch does not stop when the shop's own visitor leaves.
func fetch(r *http.Request) (int, error) {
	timeout, _ := time.ParseDuration(r.FormValue("timeout") + "s")
	reply, err := (&http.Client{Timeout: timeout}).Get("http://" + os.Args[3] + r.FormValue("to"))
	if err != nil {
		return 0, err
	}
	return reply.StatusCode, reply.Body.Close()
}

func serve(w http.ResponseWriter, r *http.Request) {
	switch path.Base(r.URL.Path) {
	case "throw":
		panic("on purpose")
	case "stream":
		io.WriteString(w, "first")
		w.(http.Flusher).Flush()
		fetch(r)
		if strings.Contains(r.FormValue("to"), "endless") {
			<-r.Context().Done()
		}
	default:
		status, _ := fetch(r)
		w.WriteHeader(status)
	}
}

func main() {
	client, err := brigade.NewClient(os.Args[2], brigade.Options{TimeoutMs: 60_000})
	if err != nil {
		log.Fatal(err)
	}
	for limit, key := range map[string]string{"slots": "go", "adaptive": "", "plain": ""} {
		var keyOf func(*http.Request) string
		if key != "" {
			keyOf = func(*http.Request) string { return key }
		}
		http.Handle("/"+limit+"/", brigadehttp.RateLimit(client, limit, keyOf)(http.HandlerFunc(serve)))
		http.HandleFunc("/call/"+limit, func(w http.ResponseWriter, r *http.Request) {
			var status int
			err := client.Call(r.Context(), limit, brigade.Request{Key: key}, func() (_ int, err error) {
				status, err = fetch(r)
				return status, err
			})
			if refused := (*brigade.RefusedError)(nil); errors.As(err, &refused) {
				status = http.StatusTeapot
			} else if err != nil {
				status = http.StatusGatewayTimeout
			}
			w.WriteHeader(status)
		})
	}
	log.Fatal(http.ListenAndServe("127.0.0.1:"+os.Args[1], nil))
}
