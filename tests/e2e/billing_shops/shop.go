// The shop of test_billing_shops.py with net/http: shop PORT NODES TIMEOUT_MS
package main

import (
	"io"
	"log"
	"net"
	"net/http"
	"net/http/httptest"
	"os"
	"strconv"
	"strings"
	"time"

	"brigade"
	"brigade/brigadehttp"
)

func answer(w http.ResponseWriter, r *http.Request) {
	if used, err := strconv.ParseFloat(r.FormValue("used"), 64); err == nil {
		brigadehttp.SetUsed(r, "shop-used", used)
	}
	status, _ := strconv.Atoi(r.FormValue("status"))
	w.Header().Set("Content-Length", "4")
	w.WriteHeader(status)
	io.WriteString(w, "paid")
}

func sized(w http.ResponseWriter, _ *http.Request) {
	w.Header().Set("Content-Length", "4")
	io.WriteString(w, "paid")
	w.(http.Flusher).Flush()
}

func early(w http.ResponseWriter, r *http.Request) {
	status, _ := strconv.Atoi(r.FormValue("status"))
	w.WriteHeader(status)
	io.WriteString(w, "paid")
	w.(http.Flusher).Flush()
}

// page writes `size` bytes, with `copy` through ReadFrom.
func page(w http.ResponseWriter, r *http.Request) {
	size, _ := strconv.Atoi(r.FormValue("size"))
	if text := strings.Repeat("x", size); r.FormValue("copy") == "" {
		io.WriteString(w, text)
	} else {
		io.Copy(w, struct{ io.Reader }{strings.NewReader(text)})
	}
}

// steps does those in `do`, and logs what each has shown it.
func steps(w http.ResponseWriter, r *http.Request) {
	var seen []any
	defer func() { log.Printf("saw %s %v.", r.FormValue("name"), seen) }()
	for step := range strings.SplitSeq(r.FormValue("do"), ",") {
		var err error
		switch step {
		case "length":
			w.Header().Set("Content-Length", "4")
		case "empty":
			w.Header().Set("Content-Length", "0")
		case "write":
			_, err = io.WriteString(w, "paid")
		case "copy":
			_, err = io.Copy(w, io.LimitReader(strings.NewReader("paid"), 2))
		case "flush":
			w.(http.Flusher).Flush()
		case "header":
			w.Header().Set("X-Late", "yes")
		case "throw":
			panic(http.ErrAbortHandler)
		default:
			status, _ := strconv.Atoi(step)
			w.WriteHeader(status)
		}
		seen = append(seen, step, err, w.Header().Get("Content-Length"))
	}
}

func chosen(w http.ResponseWriter, r *http.Request) {
	log.Print("ran ", r.URL.Path)
	brigadehttp.SetUsed(r, "shop-used", 0)
	status, _ := strconv.Atoi(r.FormValue("status"))
	w.Header().Set(r.FormValue("header"), "Origin")
	if value := r.FormValue("value"); value != "" {
		w.Header().Set(r.FormValue("header"), value)
	}
	w.Header().Set("Content-Length", strconv.Itoa(len(r.FormValue("body"))))
	w.WriteHeader(status)
	io.WriteString(w, r.FormValue("body"))
}

// cors passes other origins on to its handler.
func cors(w http.ResponseWriter, r *http.Request) {
	w.Header().Set("Vary", "Origin")
	if r.Header.Get("Origin") != "https://app.example" {
		io.WriteString(w, "paid")
		return
	}
	w.Header().Set("Access-Control-Allow-Origin", "https://app.example")
	w.Header().Set("Access-Control-Allow-Methods", "GET")
}

func piped(w http.ResponseWriter, _ *http.Request) {
	for err := error(nil); err == nil; {
		_, err = io.WriteString(w, "word")
	}
}

func stream(w http.ResponseWriter, r *http.Request) {
	defer brigadehttp.SetUsed(r, "shop-used", 30)
	io.WriteString(w, "word")
	w.(http.Flusher).Flush()
	if r.URL.Path == "/failing-stream" {
		panic(http.ErrAbortHandler)
	}
	<-r.Context().Done()
}

func refusal(r *http.Request, told brigade.Decisions) any {
	if r.Header.Get("X-Own-Refusal") == "" {
		return nil
	}
	return "own " + told.Reason
}

// route reads its header as Latin-1, as the other shops do.
func route(r *http.Request) (text string) {
	for _, one := range []byte(r.Header.Get("X-Route")) {
		text += string(rune(one))
	}
	return text
}

// serveHTTP2 uses TLS, without which Go before 1.24 has no HTTP/2.
func serveHTTP2(port string, handler http.Handler) {
	listener, err := net.Listen("tcp", "127.0.0.1:"+port)
	if err != nil {
		log.Fatal(err)
	}
	server := &httptest.Server{Listener: listener, Config: &http.Server{Handler: handler}, EnableHTTP2: true}
	server.StartTLS()
}

func authenticating(next http.Handler) http.Handler {
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		login, _ := time.ParseDuration(r.Header.Get("X-Login-Seconds") + "s")
		time.Sleep(login)
		next.ServeHTTP(w, r)
	})
}

func main() {
	timeoutMs, _ := strconv.Atoi(os.Args[3])
	client, err := brigade.NewClient(os.Args[2], brigade.Options{TimeoutMs: timeoutMs, Fallback: os.Getenv("FALLBACK")})
	if err != nil {
		log.Fatal(err)
	}
	http.HandleFunc("/answer", answer)
	http.HandleFunc("/chosen/", chosen)
	http.HandleFunc("/cors/paid", cors)
	http.HandleFunc("/sized", sized)
	http.HandleFunc("/users/", sized)
	http.Handle("/api/", http.StripPrefix("/api", http.DefaultServeMux))
	http.HandleFunc("/early", early)
	http.HandleFunc("/page", page)
	http.HandleFunc("/steps", steps)
	http.HandleFunc("/piped", piped)
	http.HandleFunc("/stream", stream)
	http.HandleFunc("/failing-stream", stream)
	for _, path := range []string{"/health", "/static", "/static/"} {
		http.HandleFunc(path, func(w http.ResponseWriter, _ *http.Request) { io.WriteString(w, "free") })
	}
	key := func(r *http.Request) string { return r.Header.Get("X-Api-Key") }
	visitor := func(r *http.Request) string { return r.Header.Get("X-Visitor") + key(r) }
	limits := []brigadehttp.Limit{
		{Name: "shop-used", Key: key, Cost: func(*http.Request) float64 { return 100 }, Reserve: true,
			SkipIf: func(r *http.Request) bool { return r.Header.Get("X-Guest") != "" }},
		{Name: "shop-fixed", Key: key, Skip: []string{"/unpriced/*"}}, {Name: "shop-busy", Key: visitor, Skip: []string{"HEAD"}}}
	if only := os.Getenv("ONLY"); only != "" {
		limits = []brigadehttp.Limit{{Name: only}}
	}
	limited := brigadehttp.New(client, brigadehttp.Options{Skip: []string{"/health", "/static/**"}, Limits: limits, Refusal: refusal, Route: route})
	if port := os.Getenv("HTTP2_PORT"); port != "" {
		serveHTTP2(port, limited(http.DefaultServeMux))
	}
	handler := limited(http.DefaultServeMux)
	switch os.Getenv("SERVER") {
	case "behind":
		handler = authenticating(handler)
	case "entrance":
		handler = brigadehttp.Entrance(authenticating(handler))
	case "inside":
		outer := http.NewServeMux()
		outer.Handle("GET /users/{name}", limited(http.HandlerFunc(sized)))
		outer.Handle("/", limited(http.HandlerFunc(http.DefaultServeMux.ServeHTTP)))
		handler = outer
	}
	log.Fatal(http.ListenAndServe("127.0.0.1:"+os.Args[1], handler))
}
