// The shop of tests/e2e/audit, with net/http.
package main

import (
	"fmt"
	"log"
	"net/http"
	"os"
	"strconv"
	"strings"
	"time"

	"brigade"
	"brigade/brigadehttp"
)

func number(r *http.Request, name string) int {
	value, _ := strconv.Atoi(r.FormValue(name))
	return value
}

func work(r *http.Request, step int) {
	time.Sleep(time.Duration(number(r, "ms")) * time.Millisecond)
	if r.FormValue("used") == "" {
		return
	}
	used := step * number(r, "used")
	fmt.Println(r.FormValue("call"), used)
	for part := range strings.SplitSeq(r.URL.Path, "/") {
		if name, kind, _ := strings.Cut(part, "-"); kind == "reserved" {
			brigadehttp.SetUsed(r, name, float64(used))
		}
	}
}

func serve(w http.ResponseWriter, r *http.Request) {
	fmt.Println(r.FormValue("call"))
	if number(r, "words") == 0 {
		work(r, 1)
	}
	// The first word is always written, because the books expect a stream to fail only after its 200.
	for step := 1; step <= number(r, "words") && (step == 1 || r.Context().Err() == nil); step++ {
		work(r, step)
		fmt.Fprintln(w, "word")
		w.(http.Flusher).Flush()
	}
	switch r.FormValue("end") {
	case "throw":
		panic(http.ErrAbortHandler)
	case "reject":
		w.WriteHeader(http.StatusUnprocessableEntity)
	}
}

func main() {
	client, err := brigade.NewClient(os.Args[2], brigade.Options{})
	if err != nil {
		log.Fatal(err)
	}
	for _, route := range os.Args[3:] {
		var limits []brigadehttp.Limit
		for part := range strings.SplitSeq(route[1:], "/") {
			name, kind, _ := strings.Cut(part, "-")
			limit := brigadehttp.Limit{Name: name, Reserve: kind == "reserved"}
			limit.Key = func(r *http.Request) string { return r.FormValue("key") }
			if kind != "" {
				limit.Cost = func(r *http.Request) float64 { return float64(number(r, "cost")) }
			}
			limits = append(limits, limit)
		}
		http.Handle(route, brigadehttp.New(client, brigadehttp.Options{Limits: limits})(http.HandlerFunc(serve)))
	}
	log.Fatal(http.ListenAndServe("127.0.0.1:"+os.Args[1], nil))
}
