// Does with the Go client what tests/e2e/client_packages says: one JSON object a line, and one as the answer.
package main

import (
	"bufio"
	"context"
	"crypto/tls"
	"crypto/x509"
	"encoding/json"
	"errors"
	"fmt"
	"net/netip"
	"net/url"
	"os"
	"strconv"
	"strings"
	"sync"
	"sync/atomic"
	"syscall"
	"time"

	"brigade"
)

// call has every word that client_packages uses.
type call struct {
	Do        string   `json:"do"`
	Nodes     any      `json:"nodes"`
	Fallback  string   `json:"fallback"`
	TimeoutMs int      `json:"timeout_ms"`
	Undecided string   `json:"undecided"`
	Token     string   `json:"token"`
	TLSCA     string   `json:"tls_ca"`
	FarCA     string   `json:"fallback_ca"`
	Limit     string   `json:"limit"`
	Key       string   `json:"key"`
	Cost      *float64 `json:"cost"`
	WaitMs    int      `json:"wait_ms"`
	Reserve   bool     `json:"reserve"`
	ID        string   `json:"id"`
	Charge    bool     `json:"charge"`
	MaxBurst  int      `json:"max_burst"`
	Count     int      `json:"count"`
	Period    int      `json:"period"`
	Quantity  *int     `json:"quantity"`
	Seconds   float64  `json:"seconds"`
	Workers   int      `json:"workers"`
	Limits    []string `json:"limits"`
	Requests  int      `json:"requests"`
	Costs     []int
	Keys      []string `json:"keys"`
	Peek      bool     `json:"peek"`
	RouteKeys *bool    `json:"route_keys"`
	Reasons   bool     `json:"reasons"`
	AfterMs   int      `json:"after_ms"`
	ForMs     int      `json:"for_ms"`
	Outcome   string   `json:"outcome"`
	Error     string   `json:"error"`

	Parts      []brigade.Part    `json:"parts"`
	LocalRates map[string]string `json:"local_rates"`

	Peer         string   `json:"peer"`
	ForwardedFor []string `json:"forwarded_for"`
	Proxies      any      `json:"proxies"`
	IPv4Prefix   int      `json:"ipv4_prefix"`
	IPv6Prefix   int      `json:"ipv6_prefix"`
}

var (
	background = context.Background()
	client     *brigade.Client
	reserved   []brigade.Decision
	waiting    chan brigade.Decision
	endBatch   func() any
	choices    = map[string]brigade.Undecided{"admit": brigade.Admit, "refuse": brigade.Refuse}
)

type sdkTimeoutError struct{ error }

var failures = map[string]error{
	"own type": sdkTimeoutError{errors.New("slow")},
	"wrapped":  &url.Error{Op: "Get", Err: fmt.Errorf("retries: %w", context.DeadlineExceeded)},
	"other":    &url.Error{Op: "Get", Err: errors.New("broken")},
}

func visitor(c call) any {
	visitors := brigade.Visitors{IPv4Prefix: c.IPv4Prefix, IPv6Prefix: c.IPv6Prefix}
	switch proxies := c.Proxies.(type) {
	case float64:
		visitors.Proxies = int(proxies)
	case string:
		for _, one := range strings.Split(proxies, ",") {
			visitors.Trusted = append(visitors.Trusted, netip.MustParsePrefix(one))
		}
	}
	return map[string]any{"key": visitors.Key(c.Peer, c.ForwardedFor...)}
}

func open(c call) (any, error) {
	nodes, isText := c.Nodes.(string)
	if !isText {
		var addresses []string
		for _, address := range c.Nodes.([]any) {
			addresses = append(addresses, address.(string))
		}
		nodes = strings.Join(addresses, ",")
	}
	options := brigade.Options{TimeoutMs: c.TimeoutMs, Token: c.Token, Reasons: c.Reasons, Fallback: c.Fallback}
	options.Undecided = choices[c.Undecided]
	options.NoKeyRouting = c.RouteKeys != nil && !*c.RouteKeys
	for config, path := range map[**tls.Config]string{&options.TLS: c.TLSCA, &options.FallbackTLS: c.FarCA} {
		if path != "" {
			text, err := os.ReadFile(path)
			if err != nil {
				return nil, err
			}
			*config = &tls.Config{RootCAs: x509.NewCertPool()}
			(*config).RootCAs.AppendCertsFromPEM(text)
		}
	}
	var err error
	client, err = brigade.NewClient(nodes, options)
	for limit, rate := range c.LocalRates {
		if err := client.SetLocalRate(limit, rate); err != nil {
			return map[string]any{"invalid": err.Error()}, nil
		}
	}
	return struct{}{}, err
}

func acquire(ctx context.Context, c call, request brigade.Request) (brigade.Decision, error) {
	if c.Cost != nil && (*c.Cost == 0 || *c.Cost != float64(request.Cost)) {
		return client.AcquireFloat(ctx, c.Limit, *c.Cost, request)
	}
	return client.Acquire(ctx, c.Limit, request)
}

func do(c call) (any, error) {
	cost := 0
	if c.Cost != nil {
		cost = int(*c.Cost)
	}
	request := brigade.Request{Key: c.Key, Cost: cost, WaitMs: c.WaitMs, Reserve: c.Reserve, ID: c.ID, Charge: c.Charge}
	background := brigade.WithUndecided(background, choices[c.Undecided])
	switch c.Do {
	case "open":
		return open(c)
	case "acquire":
		decision, err := acquire(background, c, request)
		if c.Reserve || !decision.Decided {
			reserved = []brigade.Decision{decision}
		}
		return decision, err
	case "cancel":
		ctx, cancel := context.WithTimeout(background, time.Duration(c.AfterMs)*time.Millisecond)
		defer cancel()
		_, err := client.Acquire(ctx, c.Limit, request)
		return map[string]any{"cancelled": err != nil}, nil
	case "addresses":
		for i, address := range c.Keys {
			c.Keys[i] = brigade.AddressKey(address)
		}
		return map[string]any{"keys": c.Keys}, nil
	case "visitor":
		return visitor(c), nil
	case "close":
		client.Close()
		return struct{}{}, nil
	case "acquire_all":
		decisions, err := client.AcquireAll(background, c.Parts, c.WaitMs)
		reserved = decisions.Results
		return decisions, err
	case "peek":
		return client.Peek(background, c.Limit, request)
	case "throttle":
		quantity := 1
		if c.Quantity != nil {
			quantity = *c.Quantity
		}
		return client.Throttle(background, c.Key, c.MaxBurst, c.Count, c.Period, quantity)
	case "settle":
		if cost == 0 && c.Outcome != "" { // only a middleware's way has no cost
			<-client.Begin("", reserved[0]).End(brigade.Outcome(c.Outcome))
			return struct{}{}, nil
		}
		for _, other := range reserved[1:] {
			if _, err := client.Settle(background, other, cost); err != nil {
				return nil, err
			}
		}
		return client.Settle(background, reserved[0], cost)
	case "renew":
		hold, err := client.Renew(background, reserved[0])
		return map[string]any{"hold_ms": hold.Milliseconds()}, err
	case "pause":
		paused, err := client.Pause(background, c.Limit, time.Duration(c.ForMs)*time.Millisecond, c.Key)
		return map[string]any{"paused_ms": paused.Milliseconds()}, err
	case "reset":
		done, err := client.Reset(background, c.Limit, c.Key)
		return map[string]any{"reset": done}, err
	case "begin_batch":
		endBatch = beginBatch(client, c)
		return struct{}{}, nil
	case "begin_all":
		go client.AcquireAll(background, c.Parts, c.WaitMs)
		return struct{}{}, nil
	case "end_batch":
		return endBatch(), nil
	case "call":
		return struct{}{}, client.Call(background, c.Limit, request, func() (int, error) {
			time.Sleep(time.Duration(c.Seconds * float64(time.Second)))
			return 0, nil
		})
	case "failing_call":
		_ = client.Call(background, c.Limit, request, func() (int, error) { return 0, failures[c.Error] })
		return struct{}{}, nil
	case "counts":
		return client.Counts(), nil
	case "burst":
		return burst(c), nil
	case "begin_waiting":
		waiting = make(chan brigade.Decision, c.Requests)
		for i := 0; i < c.Requests; i++ {
			go func(asked *brigade.Client, told chan<- brigade.Decision) {
				decision, _ := asked.Acquire(background, c.Limit, request)
				told <- decision
			}(client, waiting)
		}
		return struct{}{}, nil
	case "end_waiting":
		decisions := make([]brigade.Decision, cap(waiting))
		for i := range decisions {
			decisions[i] = <-waiting
		}
		return map[string]any{"decisions": decisions}, nil
	case "each":
		return each(c), nil
	case "load":
		return load(c), nil
	}
	return nil, errors.New("no such call: " + c.Do)
}

// beginBatch starts a job for each key, and returns what waits for them.
func beginBatch(asked *brigade.Client, c call) func() any {
	var jobs sync.WaitGroup
	var admitted atomic.Int64
	decisions, order := make([]brigade.Decision, len(c.Keys)), make([]int, len(c.Keys))
	for i := range c.Keys {
		jobs.Add(1)
		begun := make(chan struct{})
		go func(i int) {
			defer jobs.Done()
			request := brigade.Request{Key: c.Keys[i], WaitMs: c.WaitMs}
			if c.Costs != nil {
				request.Cost = c.Costs[i]
			}
			close(begun)
			if decisions[i], _ = asked.Acquire(background, c.Limit, request); decisions[i].Admitted {
				order[admitted.Add(1)-1] = i
				_, _ = asked.Settle(background, decisions[i], 1)
			}
		}(i)
		<-begun
		if len(c.Keys) <= 2000 { // so that they begin in order
			time.Sleep(time.Millisecond)
		}
	}
	return func() any {
		jobs.Wait()
		return map[string]any{"decisions": decisions, "order": order[:admitted.Load()]}
	}
}

func burst(c call) any {
	var requests sync.WaitGroup
	var decided atomic.Int64
	for i := 0; i < c.Requests; i++ {
		requests.Add(1)
		go func() {
			defer requests.Done()
			if decision, _ := client.Acquire(background, c.Limit, brigade.Request{}); decision.Decided {
				decided.Add(1)
			}
		}()
	}
	requests.Wait()
	return map[string]any{"decided": decided.Load()}
}

func cpuSeconds() float64 {
	var usage syscall.Rusage
	_ = syscall.Getrusage(syscall.RUSAGE_SELF, &usage)
	return float64(usage.Utime.Nano()+usage.Stime.Nano()) / 1e9
}

// each asks once for each key; without a limit, by Throttle. It counts the decisions of each node.
func each(c call) any {
	ask := func(key string) (brigade.Decision, error) {
		if c.Limit == "" {
			return client.Throttle(background, key, 999, 1000, 1, 1)
		} else if c.Peek {
			return client.Peek(background, c.Limit, brigade.Request{Key: key})
		}
		return client.Acquire(background, c.Limit, brigade.Request{Key: key})
	}
	var workers sync.WaitGroup
	var next atomic.Int64
	decidedBy := make([]string, len(c.Keys))
	begun := cpuSeconds()
	for worker := 0; worker == 0 || worker < c.Workers; worker++ {
		workers.Add(1)
		go func() {
			defer workers.Done()
			for i := int(next.Add(1)) - 1; i < len(c.Keys); i = int(next.Add(1)) - 1 {
				decision, err := ask(c.Keys[i])
				if err != nil {
					panic(err)
				}
				decidedBy[i] = decision.Node
			}
		}()
	}
	workers.Wait()
	cpu, nodes := cpuSeconds()-begun, map[string]int{}
	for _, node := range decidedBy {
		if node == "" {
			node = "none"
		}
		nodes[node]++
	}
	return map[string]any{"cpu_s": cpu, "nodes": nodes}
}

// load has each worker ask one limit after the other, those that begin with "key" with its own number.
func load(c call) any {
	ends := time.Now().Add(time.Duration(c.Seconds * float64(time.Second)))
	var mutex sync.Mutex
	var workers sync.WaitGroup
	asked, errs, longest := 0, []string{}, time.Duration(0)
	work := func(worker int) {
		defer workers.Done()
		for time.Now().Before(ends) {
			for _, limit := range c.Limits {
				request := brigade.Request{}
				if strings.HasPrefix(limit, "key") {
					request.Key = strconv.Itoa(worker)
				}
				begun := time.Now()
				_, err := client.Acquire(background, limit, request)
				took := time.Since(begun)
				mutex.Lock()
				asked++
				if took > longest {
					longest = took
				}
				if err != nil {
					errs = append(errs, err.Error())
				}
				mutex.Unlock()
				time.Sleep(5 * time.Millisecond)
			}
		}
	}
	for worker := 0; worker < c.Workers; worker++ {
		workers.Add(1)
		go work(worker)
	}
	workers.Wait()
	return map[string]any{"asked": asked, "errors": errs, "longest_ms": longest.Seconds() * 1000}
}

func main() {
	time.Sleep(time.Nanosecond) // the runtime's first timer needs files, which a test may take away
	lines := bufio.NewScanner(os.Stdin)
	lines.Buffer(nil, 64<<20)
	out := json.NewEncoder(os.Stdout)
	for lines.Scan() {
		var c call
		if err := json.Unmarshal(lines.Bytes(), &c); err != nil {
			panic(err)
		}
		begun := time.Now()
		answer, err := do(c)
		var wrong *brigade.RequestError
		if errors.As(err, &wrong) {
			answer = map[string]any{"request_error": wrong.Code, "message": wrong.Message}
		} else if err != nil {
			panic(err)
		}
		text, _ := json.Marshal(answer)
		fields := map[string]any{}
		_ = json.Unmarshal(text, &fields)
		for name, value := range fields { // the others say null
			if value == "" {
				fields[name] = nil
			}
		}
		fields["ms"] = time.Since(begun).Seconds() * 1000
		_ = out.Encode(fields)
	}
}
