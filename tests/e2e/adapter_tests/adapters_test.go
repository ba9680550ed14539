// Keys, costs, the middleware and redis_rate of the Go client. Run by tests/e2e/client_adapters.
package adaptertests

import (
	"bufio"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"math"
	"net"
	"net/http"
	"net/http/httptest"
	"os"
	"strings"
	"testing"
	"time"

	"brigade"
	"brigade/brigadehttp"
	"brigade/redis_rate"
)

var ctx = context.Background()

func must[T any](value T, err error) T {
	if err != nil {
		panic(err)
	}
	return value
}

func newClient(token string) *brigade.Client {
	return must(brigade.NewClient(os.Getenv("TEST_NODE"), brigade.Options{TimeoutMs: 60_000, Token: token}))
}

func expect(t *testing.T, what, got any, want string) {
	t.Helper()
	if fmt.Sprint(got) != want {
		t.Errorf("%.60v: got %v, want %s", fmt.Sprint(what), got, want)
	}
}

func TestSpendsWhatTheOtherLanguagesSpend(t *testing.T) {
	client := newClient("")
	for _, key := range []string{"\xff\xfe", strings.Repeat("é", 40_000)} {
		expect(t, key, must(client.Acquire(ctx, "shared", brigade.Request{Key: key})).Admitted, "true")
	}
	var costs []float64
	must(0, json.Unmarshal([]byte(os.Getenv("TEST_COSTS")), &costs))
	for i, cost := range costs {
		for _, way := range []string{"acquire", "charge"} {
			request := brigade.Request{Key: fmt.Sprintf("go/%s/%d", way, i), Charge: way == "charge"}
			expect(t, request.Key, must(client.AcquireFloat(ctx, "costs", cost, request)).Admitted, "true")
		}
		request := brigade.Request{Key: fmt.Sprintf("go/settle/%d", i), Reserve: true}
		expect(t, request.Key, must(client.SettleFloat(ctx, must(client.AcquireFloat(ctx, "costs", 5.5+1e-8, request)), cost)).Settled, "true")
	}
}

func TestInvalidCostsAreErrors(t *testing.T) {
	for _, cost := range []float64{-1, -0.5, -1e-9, math.NaN(), math.Inf(1), 1e13} {
		_, err := newClient("").AcquireFloat(ctx, "two", cost, brigade.Request{Key: "go invalid"})
		expect(t, cost, strings.HasPrefix(fmt.Sprint(err), "COST"), "true")
	}
}

func statuses(within context.Context, client *brigade.Client, keys ...string) (codes []int) {
	for _, key := range keys {
		response := httptest.NewRecorder()
		limited := brigadehttp.RateLimit(client, "two", func(*http.Request) string { return key })
		limited(http.HandlerFunc(func(http.ResponseWriter, *http.Request) {})).
			ServeHTTP(response, httptest.NewRequest("GET", "/", nil).WithContext(within))
		codes = append(codes, response.Code)
	}
	return codes
}

func TestNoKeyPassesTheMiddleware(t *testing.T) {
	for _, key := range []string{strings.Repeat("go", 150_000), strings.Repeat("go", 150_001), "go\xff"} {
		expect(t, key, statuses(ctx, newClient(""), key, key, key), "[200 200 429]")
	}
	long := "eu:" + strings.Repeat("go", 40_000)
	expect(t, "forbidden keys", statuses(ctx, newClient(os.Getenv("TEST_EU_TOKEN")), long, "us:1", ""), "[200 429 429]")
	ended, cancel := context.WithCancel(ctx)
	cancel()
	expect(t, "an ended request", statuses(ended, newClient(""), "go ended"), "[503]")
}

func TestAnUnknownLimitFollowsUndecidedAndItsRefusalIsFree(t *testing.T) {
	for undecided, want := range map[brigade.Undecided]string{brigade.Admit: "[200 200 429] 0", brigade.Refuse: "[503 503 503] 2"} {
		client := must(brigade.NewClient(os.Getenv("TEST_NODE"), brigade.Options{TimeoutMs: 60_000, Undecided: undecided}))
		key := fmt.Sprint("go unknown ", undecided)
		keyOf := func(*http.Request) string { return key }
		limited := brigadehttp.New(client, brigadehttp.Options{Limits: []brigadehttp.Limit{{Name: "two", Key: keyOf}, {Name: "typo", Key: keyOf}}})
		var codes []int
		for len(codes) < 3 {
			response := httptest.NewRecorder()
			limited(http.HandlerFunc(func(http.ResponseWriter, *http.Request) {})).ServeHTTP(response, httptest.NewRequest("GET", "/", nil))
			codes = append(codes, response.Code)
		}
		expect(t, key, fmt.Sprint(codes, must(client.Peek(ctx, "two", brigade.Request{Key: key})).Remaining), want)
	}
}

func TestEveryLimitGetsAnAnswer(t *testing.T) {
	const day = 24 * time.Hour
	limiter := redis_rate.NewLimiter(newClient(""))
	for i, one := range []struct {
		rate, burst int
		period      time.Duration
		n           int
		allowed     string
	}{
		{0, 0, 0, 1, "[false false false]"},
		{0, 0, time.Second, 1, "[false false false]"},
		{0, 2, time.Second, 1, "[true true false]"},
		{2, 2, day + time.Millisecond, 1, "[true true false]"},
		{2, 2, math.MaxInt64, 1, "[true true false]"},
		{2, 2, day, math.MaxInt, "[false false false]"},
		{math.MaxInt, math.MaxInt, time.Second, 1, "[true true true]"},
		{1e15, 1e15, day, 4e14, "[true true false]"},
	} {
		limit := redis_rate.Limit{Rate: one.rate, Burst: one.burst, Period: one.period}
		var allowed []bool
		for len(allowed) < 3 {
			allowed = append(allowed, must(limiter.AllowN(ctx, fmt.Sprint("limit ", i), limit, one.n)).Allowed == one.n)
		}
		expect(t, limit, allowed, one.allowed)
	}
}

func TestNoDecisionIsAnErrorUnlessTheClientHasAnAnswer(t *testing.T) {
	allow := func(address string, undecided brigade.Undecided) (*redis_rate.Result, error) {
		return redis_rate.NewLimiter(must(brigade.NewClient(address, brigade.Options{Undecided: undecided}))).Allow(ctx, "me", redis_rate.PerHour(5))
	}
	expect(t, "admit", must(allow(os.Getenv("TEST_CLOSED"), brigade.Admit)).Allowed, "1")
	expect(t, "refuse", must(allow(os.Getenv("TEST_CLOSED"), brigade.Refuse)).Allowed, "0")
	silent, begun := must(net.Listen("tcp", "127.0.0.1:0")), time.Now()
	defer silent.Close()
	_, err := allow(silent.Addr().String(), 0)
	expect(t, "the error", err, "brigade: no node decided")
	expect(t, "it has waited as long as an election takes", time.Since(begun) > 2*time.Second, "true")
}

// refuseAll answers as a Redis server that knows none of the commands.
func refuseAll(listener net.Listener) {
	for connection, err := listener.Accept(); err == nil; connection, err = listener.Accept() {
		go func(connection net.Conn) {
			defer connection.Close()
			for lines := bufio.NewScanner(connection); lines.Scan(); {
				if strings.HasPrefix(lines.Text(), "*") {
					fmt.Fprint(connection, "-ERR unknown command\r\n")
				}
			}
		}(connection)
	}
}

func TestTheErrorOfAServerThatIsNoNodeReachesTheCaller(t *testing.T) {
	listener := must(net.Listen("tcp", "127.0.0.1:0"))
	defer listener.Close()
	go refuseAll(listener)
	ctx, cancel := context.WithTimeout(ctx, time.Minute)
	defer cancel()
	for _, token := range []string{"", "secret"} {
		client := must(brigade.NewClient(listener.Addr().String(), brigade.Options{TimeoutMs: 600_000, Token: token}))
		for _, waitMs := range []int{0, 600_000} {
			_, ofOne := client.Acquire(ctx, "two", brigade.Request{WaitMs: waitMs})
			_, ofAll := client.AcquireAll(ctx, []brigade.Part{{Limit: "two"}}, waitMs)
			_, ofReset := client.Reset(ctx, "two", "")
			for _, err := range []error{ofOne, ofAll, ofReset} {
				wrong, _ := errors.AsType[*brigade.RequestError](err)
				expect(t, []any{token, waitMs, err}, wrong, "unknown command")
			}
		}
	}
}

func TestOverloadStatusesReplaceTheUsualOnes(t *testing.T) {
	for want, statuses := range map[string][]int{"[ignore overload]": nil, "[overload ignore]": {500}, "[ignore ignore]": {}} {
		client := must(brigade.NewClient(os.Getenv("TEST_NODE"), brigade.Options{OverloadStatuses: statuses}))
		expect(t, statuses, []brigade.Outcome{client.OutcomeOfStatus(500), client.OutcomeOfStatus(503)}, want)
	}
}

func TestShortPeriodTellsAWaitThatIsLongEnough(t *testing.T) {
	limiter := redis_rate.NewLimiter(newClient(""))
	limit := redis_rate.Limit{Rate: 2, Burst: 2, Period: 100 * time.Millisecond}
	for refusals := 0; refusals < 4; {
		if result := must(limiter.Allow(ctx, "short", limit)); result.Allowed == 0 {
			refusals++
			expect(t, result.RetryAfter, result.RetryAfter < 51*time.Millisecond, "true")
			time.Sleep(result.RetryAfter)
			expect(t, "after the wait", must(limiter.Allow(ctx, "short", limit)).Allowed, "1")
		}
	}
}

func TestAllowAtMostKeepsTheBucketOfEarlierReleases(t *testing.T) {
	client := newClient("")
	must(client.Throttle(ctx, "rate:most", 4, 5, 3600, 1))
	var allowed []int
	for _, n := range []int{0, 1, math.MaxInt, 2} {
		allowed = append(allowed, must(redis_rate.NewLimiter(client).AllowAtMost(ctx, "most", redis_rate.PerHour(5), n)).Allowed)
	}
	expect(t, "allowed", allowed, "[0 1 3 0]")
}

// unwrapsOnly is the writer of a middleware that leaves flushing to http.ResponseController.
type unwrapsOnly struct{ http.ResponseWriter }

func (w unwrapsOnly) Unwrap() http.ResponseWriter { return w.ResponseWriter }

type flushFails struct{ http.ResponseWriter }

func (flushFails) FlushError() error { return http.ErrHandlerTimeout }

func TestFlushReachesTheServerAndItsErrorTheHandler(t *testing.T) {
	flush := func(key string, w http.ResponseWriter) (err error) {
		limited := brigadehttp.RateLimit(newClient(""), "slots", func(*http.Request) string { return key })
		limited(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
			err = http.NewResponseController(w).Flush()
		})).ServeHTTP(unwrapsOnly{w}, httptest.NewRequest("GET", "/", nil))
		return err
	}
	recorder := httptest.NewRecorder()
	expect(t, "the error", flush("go flushes", recorder), "<nil>")
	expect(t, "flushed", recorder.Flushed, "true")
	expect(t, "the error", flush("go cannot", struct{ http.ResponseWriter }{recorder}), http.ErrNotSupported.Error())
	expect(t, "the error", flush("go fails", flushFails{recorder}), http.ErrHandlerTimeout.Error())
}
