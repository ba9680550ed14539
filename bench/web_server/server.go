// An application server of row 44. A request holds a connection of a pool for a query, and then waits for a partner,
// which takes any number of calls at once. Its address says how long both take on average, or that it is a cache hit.
package main

import (
	"flag"
	"log"
	"math/rand"
	"net/http"
	"time"

	"brigade"
	"brigade/brigadehttp"
)

var (
	listen = flag.String("listen", "", "the address to serve")
	node   = flag.String("node", "", "the node to ask")
	limit  = flag.String("limit", "", "the middleware's limit; empty: no middleware")
	gated  = flag.Bool("gate", false, "put a gate before the pool")
	pool   = flag.Int("pool", 1, "queries that run at once")
	query  = flag.String("query", "query", "the parameter that has the time of this server's queries")
)

func sleepAbout(duration string) {
	if mean, err := time.ParseDuration(duration); err == nil {
		time.Sleep(time.Duration(float64(mean) * (0.75 + rand.Float64()/2)))
	}
}

// application drops a request whose visitor leaves while it waits for the pool.
func application(gate *brigade.Gate) http.Handler {
	connections := make(chan struct{}, *pool)
	return http.HandlerFunc(func(response http.ResponseWriter, request *http.Request) {
		if request.FormValue("cached") != "" {
			return
		}
		leave := func() {}
		if gate != nil {
			var err error
			if leave, err = gate.Enter(request.Context()); err != nil {
				response.WriteHeader(http.StatusInternalServerError)
				return
			}
			defer leave()
		}
		select {
		case connections <- struct{}{}:
			sleepAbout(request.FormValue(*query))
			<-connections
			leave()
			sleepAbout(request.FormValue("partner"))
		case <-request.Context().Done():
		}
	})
}

func main() {
	flag.Parse()
	handler := application(nil)
	if *limit != "" {
		client, err := brigade.NewClient(*node, brigade.Options{})
		if err != nil {
			log.Fatal(err)
		}
		if *gated {
			customer := func(request *http.Request) string { return request.Header.Get("X-Customer") }
			handler = brigadehttp.Customer(customer)(application(client.Gate(*limit, *pool)))
		}
		class := func(request *http.Request) string { return request.Header.Get("X-Class") }
		handler = brigadehttp.New(client, brigadehttp.Options{Limits: []brigadehttp.Limit{{Name: *limit, Priority: class}}})(handler)
	}
	log.Fatal(http.ListenAndServe(*listen, handler))
}
