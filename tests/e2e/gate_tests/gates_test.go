package gates

import (
	"context"
	"errors"
	"io"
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
	limited := brigadehttp.NewWithXRateLimit(client, brigadehttp.Options{Limits: []brigadehttp.Limit{{Name: "pace"}},
		Refusal: func(*http.Request, brigade.Decisions) any { return page }}, brigadehttp.Routing{})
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
		for i := 0; i < 200; i++ {
			patience := time.Duration(i) * 2 * time.Millisecond
			checkouts.Add(1)
			go func() {
				defer checkouts.Done()
				visit(http.HandlerFunc(func(_ http.ResponseWriter, r *http.Request) {
					checkouts.Add(2)
					go checkOut(r.Context(), patience)
					checkOut(r.Context(), patience)
				}))
			}()
		}
		checkouts.Wait()
		for i := 0; i < places; i++ {
			ctx, cancel := context.WithTimeout(context.Background(), time.Minute)
			if _, err := gate.Enter(ctx); err != nil {
				t.Errorf("%s has lost a place: %v", limit, err)
			}
			cancel()
		}
	}
}
