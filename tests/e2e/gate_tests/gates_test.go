package gates

import (
	"bufio"
	"context"
	"errors"
	"fmt"
	"io"
	"log"
	"math"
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

const learning = 300 * time.Millisecond // a gate that has no terms by then only refuses later

var client, _ = brigade.NewClient(os.Getenv("TEST_NODE"), brigade.Options{TimeoutMs: 60_000})

func fullGate() (*brigade.Gate, func()) {
	gate := client.Gate("brief", 1)
	leave, _ := gate.Enter(context.Background())
	time.Sleep(learning)
	return gate, leave
}

func visit(handler http.Handler) *httptest.ResponseRecorder {
	response := httptest.NewRecorder()
	limited := brigadehttp.New(client, brigadehttp.Options{Limits: []brigadehttp.Limit{{Name: "pace"}},
		Refusal: func(_ *http.Request, told brigade.Decisions) any { return told.Reason }})
	limited(handler).ServeHTTP(response, httptest.NewRequest(http.MethodGet, "/", nil))
	return response
}

func TestTheFirstMiddlewareReplacesAFailureButNoAnswerBelow500(t *testing.T) {
	gate, _ := fullGate()
	for status, expected := range map[int]string{502: "503 pool_busy * ", 409: "409 oops * 4"} {
		told := visit(brigadehttp.RouteLimit(client, "pace", nil)(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
			if _, err := gate.Enter(r.Context()); !errors.Is(err, brigade.ErrPoolBusy) {
				t.Errorf("got %v", err)
			}
			w.Header().Set("Access-Control-Allow-Origin", "*")
			w.Header().Set("Content-Length", "4")
			w.WriteHeader(status)
			_, _ = io.WriteString(w, "oo")
			_, _ = io.Copy(w, io.LimitReader(strings.NewReader("ps"), 2))
		})))
		got := []string{strconv.Itoa(told.Code), told.Body.String(), told.Header().Get("Access-Control-Allow-Origin"), told.Header().Get("Content-Length")}
		if strings.Join(got, " ") != expected {
			t.Errorf("got %q, expected %q", got, expected)
		}
	}
}

func TestTheSitesOwnPageReplacesAFailure(t *testing.T) {
	gate, _ := fullGate()
	page := func(w http.ResponseWriter, _ *http.Request) { _, _ = io.WriteString(w, "<h1>Busy</h1>") }
	limited := brigadehttp.New(client, brigadehttp.Options{Limits: []brigadehttp.Limit{{Name: "pace"}},
		Refusal: func(*http.Request, brigade.Decisions) any { return page }, XRateLimit: true})
	told := httptest.NewRecorder()
	limited(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		_, _ = gate.Enter(r.Context())
		http.Error(w, "oops", http.StatusInternalServerError)
	})).ServeHTTP(told, httptest.NewRequest(http.MethodGet, "/", nil))
	stale := told.Header().Get("Content-Type") + told.Header().Get("X-RateLimit-Remaining")
	if told.Code != http.StatusServiceUnavailable || told.Body.String() != "<h1>Busy</h1>" || stale != "" {
		t.Errorf("got %d, %q and %v", told.Code, told.Body, told.Header())
	}
}

func TestAnotherPanicOfARefusedRequestGoesOn(t *testing.T) {
	gate, _ := fullGate()
	defer func() {
		if cause := recover(); cause != "own" {
			t.Errorf("got %v", cause)
		}
	}()
	visit(http.HandlerFunc(func(_ http.ResponseWriter, r *http.Request) {
		_, _ = gate.Enter(r.Context())
		panic("own")
	}))
}

func TestARequestThatGetsAPlaceAfterAllKeepsItsFailure(t *testing.T) {
	gate, leave := fullGate()
	told := visit(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		_, refusal := gate.Enter(r.Context())
		leave()
		if _, err := gate.Enter(r.Context()); refusal == nil || err != nil {
			t.Errorf("got %v and %v", refusal, err)
		}
		w.WriteHeader(http.StatusInternalServerError)
	}))
	if told.Code != http.StatusInternalServerError {
		t.Errorf("got %d", told.Code)
	}
}

func TestCancelledCheckoutsAndLeavingTwiceKeepTheNumberOfPlaces(t *testing.T) {
	const places = 3
	for _, limit := range []string{"brief", "shadow", "undeclared"} {
		gate := client.Gate(limit, places)
		var inside atomic.Int64
		var checkouts sync.WaitGroup
		checkOut := func(ctx context.Context, patience time.Duration) {
			defer checkouts.Done()
			ctx, cancel := context.WithTimeout(ctx, patience)
			defer cancel()
			leave, err := gate.Enter(ctx)
			if err == nil {
				if inside.Add(1) > places {
					t.Error("too many have a place")
				}
				time.Sleep(2 * time.Millisecond)
				inside.Add(-1)
			}
			leave()
			leave()
		}
		for i := range 200 {
			patience := time.Duration(i) * 2 * time.Millisecond
			checkouts.Go(func() {
				visit(http.HandlerFunc(func(_ http.ResponseWriter, r *http.Request) {
					checkouts.Add(2)
					go checkOut(r.Context(), patience)
					checkOut(r.Context(), patience)
				}))
			})
		}
		checkouts.Wait()
		for range places {
			ctx, cancel := context.WithTimeout(context.Background(), time.Minute)
			if _, err := gate.Enter(ctx); err != nil {
				t.Errorf("%s has lost a place: %v", limit, err)
			}
			cancel()
		}
	}
}

// reportsTo stands for a node that has no limits, and returns the words of each BRIGADE.GATE.
func reportsTo(listener net.Listener) <-chan []string {
	reports := make(chan []string, 1000)
	read := func(connection net.Conn) {
		defer connection.Close()
		for in := bufio.NewReader(connection); ; {
			var count, size int
			if _, err := fmt.Fscanf(in, "*%d\n", &count); err != nil {
				return
			}
			words := make([]string, count)
			for i := range words {
				_, _ = fmt.Fscanf(in, "$%d\n", &size)
				word := make([]byte, size+2)
				_, _ = io.ReadFull(in, word)
				words[i] = string(word[:size])
			}
			answer := "-ERR no such limit\r\n"
			switch words[0] {
			case "PING":
				answer = "+PONG\r\n"
			case "BRIGADE.GATE":
				reports <- words
			}
			_, _ = io.WriteString(connection, answer)
		}
	}
	go func() {
		for connection, err := listener.Accept(); err == nil; connection, err = listener.Accept() {
			go read(connection)
		}
	}()
	return reports
}

func TestAReportNamesAFlooderAmongThousandsOfRefusedCustomers(t *testing.T) {
	const others, floods = 3000, 100
	listener, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	defer listener.Close()
	reports, flooder := reportsTo(listener), strings.Repeat("f", 2000)
	reporting, _ := brigade.NewClient(listener.Addr().String(), brigade.Options{TimeoutMs: 60_000})
	gate := reporting.Gate("api", 1)
	_, _ = gate.Enter(context.Background())
	named := brigadehttp.Customer(func(r *http.Request) string { return r.URL.Path[1:] })
	site := brigadehttp.RateLimit(reporting, "api", nil)(named(http.HandlerFunc(func(_ http.ResponseWriter, r *http.Request) {
		_, _ = gate.Enter(r.Context())
	})))
	for i := range others + floods {
		name := strconv.Itoa(i)
		if i >= others {
			name = flooder
		}
		go site.ServeHTTP(httptest.NewRecorder(), httptest.NewRequest(http.MethodGet, "/"+name, nil))
	}
	wasFirst := false
	for refused := 0; refused < others+floods; {
		var words []string
		select {
		case words = <-reports:
		case <-time.After(time.Minute):
			t.Fatalf("only %d refusals were reported", refused)
		}
		count, _ := strconv.Atoi(words[3])
		if refused += count; len(words) > 7+2*64 || count == 0 && len(words) > 6 {
			t.Errorf("got %d words for %d refusals", len(words), count)
		}
		wasFirst = wasFirst || len(words) > 7 && words[6] == "@REFUSED" && words[7] == flooder[:1024]
	}
	if !wasFirst {
		t.Error("no report began with the flooder")
	}
}

func TestAPanicWithAnotherRequestsRefusalIsA503(t *testing.T) {
	gate := client.Gate("brief", 1)
	told := visit(brigadehttp.RouteLimit(client, "pace", nil)(http.HandlerFunc(func(_ http.ResponseWriter, r *http.Request) {
		leave, _ := gate.Enter(r.Context())
		leave()
		panic(fmt.Errorf("shared query: %w", brigade.ErrPoolBusy))
	})))
	if told.Code != http.StatusServiceUnavailable || told.Body.String() != "pool_busy" {
		t.Errorf("got %d and %q", told.Code, told.Body)
	}
}

// logged is the writer of an outer middleware that leaves all other methods to http.ResponseController.
type logged struct{ http.ResponseWriter }

func (w logged) Unwrap() http.ResponseWriter { return w.ResponseWriter }

func TestAWebSocketBehindAWrappedWriterIsNeverRefused(t *testing.T) {
	gate, _ := fullGate()
	ended := make(chan error, 1)
	socket := brigadehttp.RateLimit(client, "pace", nil)(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		connection, _, _ := http.NewResponseController(w).Hijack()
		defer connection.Close()
		ctx, cancel := context.WithTimeout(r.Context(), 2*learning)
		defer cancel()
		_, err := gate.Enter(ctx)
		ended <- err
	}))
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) { socket.ServeHTTP(logged{w}, r) }))
	defer server.Close()
	_, _ = server.Client().Get(server.URL)
	if err := <-ended; !errors.Is(err, context.DeadlineExceeded) {
		t.Errorf("got %v", err)
	}
}

// problem is data, although it can serve itself too.
type problem struct{ Title string }

func (problem) ServeHTTP(http.ResponseWriter, *http.Request) {}

func TestARefusalMayBeAnyHandlerAndOneThatFailsGivesTheDefault(t *testing.T) {
	const usual = "503 text/plain; charset=utf-8 server busy\n"
	half := func(w http.ResponseWriter, _ *http.Request) {
		w.Header().Set("Content-Length", "100")
		w.Header().Del("Retry-After")
		_, _ = io.WriteString(w, "<h1>")
		panic("no template")
	}
	gate, _ := fullGate()
	var written strings.Builder
	defer log.SetOutput(log.Writer())
	for name, one := range map[string]struct {
		refusal  func() any
		expected string
	}{
		"a panic":     {func() any { panic("no template") }, usual},
		"half a page": {func() any { return half }, usual},
		"no JSON":     {func() any { return map[string]any{"wait": math.Inf(1)} }, usual},
		"a nil page":  {func() any { return http.HandlerFunc(nil) }, usual},
		"no body":     {func() any { return func(http.ResponseWriter, *http.Request) {} }, "503  "},
		"a redirect":  {func() any { return http.RedirectHandler("/plans", http.StatusSeeOther) }, "303  "},
		"data":        {func() any { return problem{"busy"} }, "503 application/json {\"Title\":\"busy\"}\n"},
	} {
		written.Reset()
		log.SetOutput(&written)
		told := httptest.NewRecorder()
		brigadehttp.New(client, brigadehttp.Options{Limits: []brigadehttp.Limit{{Name: "pace"}},
			Refusal: func(*http.Request, brigade.Decisions) any { return one.refusal() }})(failsAt(gate)).
			ServeHTTP(told, httptest.NewRequest(http.MethodPost, "/", nil))
		log.SetOutput(io.Discard)
		got := fmt.Sprint(told.Code, " ", told.Header().Get("Content-Type"), " ", told.Body)
		if got != one.expected || told.Header().Get("Retry-After") != "1" || told.Header().Get("Content-Length") != "" ||
			strings.Contains(written.String(), "Refusal failed") != (got == usual) {
			t.Errorf("%s: got %q and %v, and logged %q", name, got, told.Header(), &written)
		}
	}
}

func failsAt(gate *brigade.Gate) http.HandlerFunc {
	return func(w http.ResponseWriter, r *http.Request) {
		if _, err := gate.Enter(r.Context()); err != nil {
			http.Error(w, "oops", http.StatusInternalServerError)
		}
	}
}

func TestAnOuterMiddlewareFindsThePattern(t *testing.T) {
	client.Gate("brief", 1) // without one, the limiter passes the request on as it is
	mux, request := http.NewServeMux(), httptest.NewRequest(http.MethodGet, "/users/7", nil)
	mux.HandleFunc("/users/", func(http.ResponseWriter, *http.Request) {})
	named := brigadehttp.Customer(func(*http.Request) string { return "ann" })
	brigadehttp.Entrance(brigadehttp.RateLimit(client, "pace", nil)(named(mux))).ServeHTTP(httptest.NewRecorder(), request)
	if request.Pattern != "/users/" {
		t.Errorf("got %q", request.Pattern)
	}
}

// ginContext has what a gate sees of a *gin.Context.
type ginContext struct {
	context.Context
	Request *http.Request
}

func (c *ginContext) Value(key any) any {
	if key == "_gin-gonic/gin/contextkey" {
		return c
	}
	return nil
}

func TestGinsContextStandsForItsRequest(t *testing.T) {
	gate, _ := fullGate()
	told := visit(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		ctx, cancel := context.WithTimeout(&ginContext{context.Background(), r}, 30*time.Second)
		defer cancel()
		failsAt(gate)(w, r.WithContext(ctx))
	}))
	if told.Code != http.StatusServiceUnavailable {
		t.Errorf("got %d", told.Code)
	}
}
