// The Go site of test_middleware_contract.py: app PORT. MODE says which limiters it has.
package main

import (
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"os"
	"strings"
	"time"

	"brigade"
	"brigade/brigadehttp"
)

const signInTakes = 300 * time.Millisecond

type layer = func(http.Handler) http.Handler

func userOf(r *http.Request) string {
	return r.Header.Get("X-User")
}

func slowUserOf(r *http.Request) string {
	if r.Header.Get("X-Slow") != "" {
		time.Sleep(signInTakes)
	}
	return userOf(r)
}

func hello(w http.ResponseWriter, r *http.Request) {
	fmt.Println("ran", userOf(r))
	w.Header().Set("X-Own", "yes")
	w.WriteHeader(http.StatusCreated)
	io.WriteString(w, "hello")
}

func hideHash(next http.Handler) http.Handler {
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		kept := httptest.NewRecorder()
		next.ServeHTTP(kept, r)
		for name, values := range kept.Header() {
			w.Header()[name] = append(w.Header()[name], values...)
		}
		w.WriteHeader(kept.Code)
		io.WriteString(w, strings.ReplaceAll(kept.Body.String(), `,"password_hash":"secret"`, ""))
	})
}

func apologise(next http.Handler) http.Handler {
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		defer func() {
			if recover() != nil {
				http.Error(w, "sorry", http.StatusInternalServerError)
			}
		}()
		next.ServeHTTP(w, r)
	})
}

func signIn(next http.Handler) http.Handler {
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		time.Sleep(signInTakes)
		next.ServeHTTP(w, r)
	})
}

func timeOut(next http.Handler) http.Handler {
	return http.TimeoutHandler(next, signInTakes/10, "late")
}

func stream(w http.ResponseWriter, r *http.Request) {
	for i := 0; r.Context().Err() == nil && (i < 2 || r.URL.Path == "/endless"); i++ {
		io.WriteString(w, "tick\n")
		w.(http.Flusher).Flush()
		time.Sleep(100 * time.Millisecond)
	}
}

// socket leaves the connection to another goroutine, as a chat's hub does.
func socket(w http.ResponseWriter, _ *http.Request) {
	connection, _, _ := w.(http.Hijacker).Hijack()
	fmt.Fprintf(connection, "HTTP/1.1 101 Switching Protocols\r\nUpgrade: websocket\r\nConnection: Upgrade\r\nX-Own: %T\r\n\r\n", connection)
	go func() {
		io.Copy(io.Discard, connection)
		connection.Close()
	}()
}

func refusal(r *http.Request, _ brigade.Decisions) any {
	const page = "<h1>Slow down</h1>"
	return map[string]any{
		"html": func(w http.ResponseWriter, _ *http.Request) { io.WriteString(w, page) },
		"late": http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
			http.ServeContent(w, r, "429.html", time.Time{}, strings.NewReader(page))
		}),
		"away": http.RedirectHandler("/plans", http.StatusSeeOther).ServeHTTP,
	}[r.Header.Get("X-Page")]
}

func limiter(client *brigade.Client, mode string, limits []brigadehttp.Limit) layer {
	if os.Getenv("MODE") != mode && os.Getenv("MODE") != "both" {
		return func(next http.Handler) http.Handler { return next }
	}
	return brigadehttp.New(client, brigadehttp.Options{Limits: limits, Refusal: refusal, ForRoute: mode == "route",
		XRateLimit: os.Getenv("MODE") == "both"})
}

func main() {
	client, _ := brigade.NewClient(os.Getenv("NODES"), brigade.Options{TimeoutMs: 60000})
	_ = client.SetLocalRate("outer", "2/d")
	outer := limiter(client, "middleware", []brigadehttp.Limit{
		{Name: "outer", Key: userOf}, {Name: "outer-quota", Key: userOf}, {Name: "outer-bill", Key: userOf}, {Name: "outer-slot", Key: userOf}})
	inner := limiter(client, "route", []brigadehttp.Limit{
		{Name: "inner", Key: slowUserOf}, {Name: "inner-bill", Key: userOf}, {Name: "inner-slot", Key: userOf}})
	mux := http.NewServeMux()
	route := func(path string, view http.HandlerFunc, layers ...layer) {
		handler := inner(view)
		for _, one := range layers {
			handler = one(handler)
		}
		mux.Handle(path, handler)
	}
	route("/plain", hello)
	route("/serialised", func(w http.ResponseWriter, _ *http.Request) {
		io.WriteString(w, `{"name":"ann","password_hash":"secret"}`)
	}, hideHash)
	route("/guarded", hello, apologise)
	route("/failing", func(http.ResponseWriter, *http.Request) { panic("failed") }, apologise)
	route("/missing", http.NotFound)
	route("/stream", stream)
	route("/endless", stream)
	route("/late", hello, signIn, timeOut)
	route("/slow", hello, signIn)
	route("/socket", socket)
	panic(http.ListenAndServe("127.0.0.1:"+os.Args[1], outer(mux)))
}
