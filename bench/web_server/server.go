// An application server of row 44. A request waits for a worker, computes, and then waits as for a database.
// SIGUSR1 makes that wait longer, and SIGUSR2 as before. It needs Linux.
package main

import (
	"flag"
	"log"
	"math/rand"
	"net/http"
	"os"
	"os/signal"
	"runtime"
	"sync/atomic"
	"syscall"
	"time"
	"unsafe"

	"brigade"
	"brigade/brigadehttp"
)

var (
	listen   = flag.String("listen", "", "the address to serve")
	node     = flag.String("node", "", "the node to ask")
	limit    = flag.String("limit", "", "the middleware's limit; empty: no middleware")
	workers  = flag.Int("workers", 1, "requests that are served at once")
	work     = flag.Duration("work", 0, "the mean time of a request")
	cpu      = flag.Duration("cpu", 0, "the part of it that is computed")
	slowdown = flag.Float64("slowdown", 1, "the factor of SIGUSR1")
)

func threadTime() time.Duration {
	const threadClock = 3 // CLOCK_THREAD_CPUTIME_ID
	var now syscall.Timespec
	syscall.RawSyscall(syscall.SYS_CLOCK_GETTIME, threadClock, uintptr(unsafe.Pointer(&now)), 0)
	return time.Duration(now.Nano())
}

func compute(amount time.Duration) {
	runtime.LockOSThread()
	defer runtime.UnlockOSThread()
	for end := threadTime() + amount; threadTime() < end; {
	}
}

// application drops a request whose visitor leaves while it waits for a worker.
func application(isSlow *atomic.Bool) http.Handler {
	working := make(chan struct{}, *workers)
	return http.HandlerFunc(func(_ http.ResponseWriter, request *http.Request) {
		select {
		case working <- struct{}{}:
			defer func() { <-working }()
		case <-request.Context().Done():
			return
		}
		compute(*cpu)
		wait := float64(*work-*cpu) * (0.5 + rand.Float64())
		if isSlow.Load() {
			wait *= *slowdown
		}
		time.Sleep(time.Duration(wait))
	})
}

func main() {
	flag.Parse()
	var isSlow atomic.Bool
	signals := make(chan os.Signal, 1)
	signal.Notify(signals, syscall.SIGUSR1, syscall.SIGUSR2)
	go func() {
		for received := range signals {
			isSlow.Store(received == syscall.SIGUSR1)
		}
	}()
	handler := application(&isSlow)
	if *limit != "" {
		client, err := brigade.NewClient(*node, brigade.Options{})
		if err != nil {
			log.Fatal(err)
		}
		handler = brigadehttp.RateLimit(client, *limit, nil)(handler)
	}
	log.Fatal(http.ListenAndServe(*listen, handler))
}
