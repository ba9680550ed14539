// The Go site of test_pools.py: site PORT. A bare gate stands for its pool.
package main

import (
	"context"
	"fmt"
	"net/http"
	"os"
	"strings"
	"time"

	"brigade"
	"brigade/brigadehttp"
)

var (
	pool, bare  *brigade.Gate
	poolTimeout time.Duration
)

func header(name string) func(*http.Request) string {
	return func(r *http.Request) string { return r.Header.Get(name) }
}

func awaitFile(tag string) error {
	for _, err := os.Stat(tag); err != nil; _, err = os.Stat(tag) {
		time.Sleep(10 * time.Millisecond)
	}
	return nil
}

func use(ctx context.Context, gate *brigade.Gate, tag string, meanwhile func(tag string) error) error {
	fmt.Println("asks", tag)
	leave, err := gate.Enter(ctx)
	if err != nil {
		return err
	}
	defer leave()
	fmt.Println("got", tag)
	return meanwhile(tag)
}

// detached is context.WithoutCancel, which Go 1.19 lacks.
type detached struct{ context.Context }

func (detached) Done() <-chan struct{} { return nil }
func (detached) Err() error            { return nil }

func run(ctx context.Context, step, tag string) error {
	switch step {
	case "q":
		return use(ctx, pool, tag, func(string) error { return nil })
	case "h":
		return use(ctx, pool, tag, awaitFile)
	case "b":
		return use(ctx, bare, tag, awaitFile)
	case "n":
		return use(ctx, pool, tag, func(string) error {
			brief, cancel := context.WithTimeout(ctx, poolTimeout)
			defer cancel()
			return run(brief, "q", tag)
		})
	case "w":
		return awaitFile(tag)
	case "j":
		go func() {
			_ = awaitFile(tag)
			_ = run(detached{ctx}, "q", tag)
		}()
	}
	return nil
}

func handler(onError func(http.ResponseWriter, error)) http.HandlerFunc {
	return func(w http.ResponseWriter, r *http.Request) {
		tag := r.FormValue("tag")
		for _, step := range strings.Split(r.FormValue("do"), ",") {
			if err := run(r.Context(), step, tag); err != nil {
				fmt.Println("failed", tag, err)
				onError(w, err)
				return
			}
		}
	}
}

func main() {
	client, err := brigade.NewClient(os.Getenv("NODES"), brigade.Options{TimeoutMs: 60_000})
	if err != nil {
		panic(err)
	}
	limit, user := os.Getenv("LIMIT"), header("X-User")
	pool, bare = client.NamedGate(limit, 1, "pool"), client.Gate(limit, 1)
	poolTimeout, _ = time.ParseDuration(os.Getenv("POOL_TIMEOUT_MS") + "ms")
	limited := brigadehttp.New(client, brigadehttp.Options{Limits: []brigadehttp.Limit{
		{Name: "quota", Key: user}, {Name: "bill", Key: user}, {Name: "pace", Key: user}, {Name: limit, Priority: header("X-Class")}}})
	http.Handle("/work", handler(func(_ http.ResponseWriter, err error) { panic(err) }))
	http.Handle("/catch", handler(func(w http.ResponseWriter, err error) { http.Error(w, err.Error(), http.StatusInternalServerError) }))
	http.Handle("/cope", handler(func(http.ResponseWriter, error) {}))
	http.HandleFunc("/stream", func(w http.ResponseWriter, r *http.Request) {
		w.(http.Flusher).Flush()
		_ = run(r.Context(), "q", r.FormValue("tag"))
	})
	panic(http.ListenAndServe("127.0.0.1:"+os.Args[1], limited(brigadehttp.Customer(user)(http.DefaultServeMux))))
}
