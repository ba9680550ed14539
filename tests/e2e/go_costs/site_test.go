// Package costs has the programs of test_go_costs.py, which runs each test in a process of its own.
package costs

import (
	"bufio"
	"bytes"
	"context"
	"fmt"
	"io"
	"log"
	"net"
	"net/http"
	"net/http/httptest"
	"os"
	"strconv"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"brigade"
	"brigade/brigadehttp"
)

const patience = time.Minute // it only catches hangs

var (
	ctx    = context.Background()
	direct = must(brigade.NewClient(os.Getenv("TEST_NODE"), brigade.Options{TimeoutMs: 60_000}))
)

func must[T any](value T, err error) T {
	if err != nil {
		panic(err)
	}
	return value
}

func expect(t *testing.T, what string, got, want any) {
	t.Helper()
	if fmt.Sprint(got) != fmt.Sprint(want) {
		t.Errorf("%s: got %v, want %v", what, got, want)
	}
}

func until(t *testing.T, what string, holds func() bool) {
	t.Helper()
	for ends := time.Now().Add(patience); !holds(); time.Sleep(5 * time.Millisecond) {
		if time.Now().After(ends) {
			t.Fatalf("expected that %s", what)
		}
	}
}

func left(limit, key string) int {
	return must(direct.Peek(ctx, limit, brigade.Request{Key: key})).Remaining
}

// record keeps the commands of a relay, or the lines of the log.
type record struct {
	mutex sync.Mutex
	lines []string
}

func (r *record) Write(line []byte) (int, error) {
	r.mutex.Lock()
	defer r.mutex.Unlock()
	r.lines = append(r.lines, string(line))
	return len(line), nil
}

func (r *record) with(part string) (found []string) {
	r.mutex.Lock()
	defer r.mutex.Unlock()
	for _, line := range r.lines {
		if strings.Contains(line, part) {
			found = append(found, line)
		}
	}
	return found
}

// fault returns the reply to a command. forward asks the node.
type fault func(command string, forward func() string) string

func outage(string, func() string) string { return "-UNAVAILABLE no leader\r\n" }

// site is a client behind a relay to the node.
type site struct {
	*brigade.Client
	commands, log record
	fault         atomic.Pointer[fault]
}

func newSite() *site {
	listener := must(net.Listen("tcp", "127.0.0.1:0"))
	s := &site{Client: must(brigade.NewClient(listener.Addr().String(), brigade.Options{TimeoutMs: 60_000}))}
	s.meet(nil)
	log.SetOutput(&s.log)
	go func() {
		for {
			go s.relay(must(listener.Accept()))
		}
	}()
	return s
}

func (s *site) meet(f fault) {
	s.fault.Store(&f)
}

func (s *site) relay(client net.Conn) {
	node := must(net.Dial("tcp", os.Getenv("TEST_NODE")))
	defer client.Close()
	defer node.Close()
	for commands, replies := bufio.NewReader(client), bufio.NewReader(node); ; {
		var raw bytes.Buffer
		command := strings.Join(read(commands, &raw), " ")
		if command == "" {
			return
		}
		forward := func() string {
			var reply bytes.Buffer
			must(node.Write(raw.Bytes()))
			read(replies, &reply)
			return reply.String()
		}
		reply := ""
		if f := *s.fault.Load(); f != nil && command != "PING" {
			reply = f(command, forward)
		} else {
			reply = forward()
		}
		must(s.commands.Write([]byte(command)))
		_, _ = io.WriteString(client, reply)
	}
}

// read copies one RESP value to raw, and returns its strings.
func read(in *bufio.Reader, raw *bytes.Buffer) (words []string) {
	line, err := in.ReadString('\n')
	if raw.WriteString(line); err != nil {
		return nil
	}
	count, _ := strconv.Atoi(strings.TrimSpace(line[1:]))
	if line[0] == '$' && count >= 0 {
		text := make([]byte, count+2)
		must(io.ReadFull(in, text))
		raw.Write(text)
		return []string{string(text[:count])}
	}
	for ; line[0] == '*' && count > 0; count-- {
		words = append(words, read(in, raw)...)
	}
	return words
}

// fixed is a limit whose requests cost 1.
func fixed(name, key string) brigadehttp.Limit {
	return brigadehttp.Limit{Name: name, Key: func(*http.Request) string { return key }}
}

func metered(name, key string, estimate float64) brigadehttp.Limit {
	limit := fixed(name, key)
	limit.Reserve, limit.Cost = true, func(*http.Request) float64 { return estimate }
	return limit
}

func (s *site) limited(handler http.Handler, limits ...brigadehttp.Limit) http.Handler {
	return brigadehttp.New(s.Client, brigadehttp.Options{Limits: limits})(handler)
}

func answering(status int) http.HandlerFunc {
	return func(w http.ResponseWriter, _ *http.Request) { w.WriteHeader(status) }
}

func using(limit string, cost float64, status int) http.HandlerFunc {
	return func(w http.ResponseWriter, r *http.Request) {
		brigadehttp.SetUsed(r, limit, cost)
		w.WriteHeader(status)
	}
}

// visit answers a handler's panic with 500, as a framework does.
func visit(handler http.Handler) (response *http.Response) {
	recorder := httptest.NewRecorder()
	defer func() {
		if cause := recover(); cause != nil && cause != "broken" {
			panic(cause)
		} else if cause != nil {
			recorder.WriteHeader(http.StatusInternalServerError)
		}
		response = recorder.Result()
	}()
	handler.ServeHTTP(recorder, httptest.NewRequest(http.MethodGet, "/", nil))
	return nil
}

// served counts the requests that are not refused.
func served(handler http.Handler, requests int) (count int) {
	for range requests {
		if visit(handler).StatusCode != http.StatusTooManyRequests {
			count++
		}
	}
	return count
}
