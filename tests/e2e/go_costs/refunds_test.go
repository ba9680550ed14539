package costs

import (
	"fmt"
	"net/http"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"brigade"
	"brigade/brigadehttp"
)

func TestAFailedRequestCostsOnlyAQuotaNothing(t *testing.T) {
	broken := func(http.ResponseWriter, *http.Request) { panic("broken") }
	for limit, isQuota := range map[string]bool{"strict": true, "shared": true, "rate": false, "window": false} {
		for how, handler := range map[string]http.HandlerFunc{"503": answering(503), "panic": broken} {
			s, key := newSite(), "failed "+how
			served(s.limited(handler, fixed(limit, key)), 3)
			served(s.limited(handler, metered(limit, key, 100)), 3)
			s.Close()
			expect(t, limit+" "+how, left(limit, key), map[bool]int{true: 1000, false: 697}[isQuota])
			expect(t, "unsettled", s.Counts().Unsettled, 0)
		}
	}
}

func TestAFailureCostsWhatWasReportedAndABrokenStreamItsEstimate(t *testing.T) {
	stream := func(used float64) http.HandlerFunc {
		return func(w http.ResponseWriter, r *http.Request) {
			using("strict", used, 200)(w, r)
			panic("broken")
		}
	}
	for i, one := range []struct {
		handler http.HandlerFunc
		cost    int
	}{{using("strict", 30, 500), 30}, {stream(-1), 100}, {stream(250), 250}, {answering(404), 0}} {
		s, key := newSite(), fmt.Sprint("reported ", i)
		visit(s.limited(one.handler, metered("strict", key, 100)))
		s.Close()
		expect(t, key, 1000-left("strict", key), one.cost)
	}
}

func TestAFixedCostIsTheSameBeforeAndAfterTheTraitsAreKnown(t *testing.T) {
	for _, limit := range []string{"strict", "shared"} {
		s := newSite()
		served(s.limited(using(limit, 50, 200), fixed(limit, "fixed")), 3)
		s.Close()
		expect(t, limit, left(limit, "fixed"), 997)
	}
}

func TestAMiddlewareReservesOnlyWhatARefundNeeds(t *testing.T) {
	for limit, reserved := range map[string]int{"strict": 1, "shared": 5, "regional": 1, "rate": 1, "window": 1} {
		s := newSite()
		served(s.limited(answering(200), fixed(limit, "plain")), 5)
		s.Close()
		expect(t, limit+" reserves", len(s.commands.with("RESERVE")), reserved)
		expect(t, limit+" reports", s.commands.with("BRIGADE.USED"), "[]")
		expect(t, limit+" renews", s.commands.with("BRIGADE.RENEW"), "[]")
		if len(s.commands.with("TERMS")) == 5 {
			t.Errorf("%s: each request has asked for the traits", limit)
		}
	}
}

func TestAFixedCostOfNothingIsNotReserved(t *testing.T) {
	s, limit := newSite(), metered("shared", "nothing", 0)
	limit.Reserve = false
	served(s.limited(answering(200), limit), 2)
	expect(t, "reserved", s.commands.with("RESERVE"), "[]")
}

func TestACallThatFailsIsCounted(t *testing.T) {
	s := newSite()
	expect(t, "the error", s.Call(ctx, "strict", brigade.Request{Key: "call"}, func() (int, error) { return 503, nil }), nil)
	s.Close()
	expect(t, "left", left("strict", "call"), 999)
}

func TestARouteLimitsRefusalIsRefundedAlsoIfItsPageFails(t *testing.T) {
	failing := func(*http.Request, brigade.Decisions) any { panic("no template") }
	for _, limit := range []string{"strict", "shared", "regional", "rate", "window", "short-window"} {
		s := newSite()
		route := brigadehttp.New(s.Client, brigadehttp.Options{Limits: []brigadehttp.Limit{fixed("once", limit)}, ForRoute: true, Refusal: failing})
		export := s.limited(route(answering(200)), fixed(limit, "route"))
		expect(t, limit+" serves", served(export, 10), 1)
		expect(t, "it has Retry-After", visit(export).Header.Get("Retry-After") != "", true)
		s.Close()
		expect(t, limit, left(limit, "route"), 999)
	}
}

func TestARouteLimitsRefusalIsRefundedToAPlan(t *testing.T) {
	for limit, key := range map[string]string{"tiered": "slow", "closed": "fast"} {
		s := newSite()
		route := brigadehttp.New(s.Client, brigadehttp.Options{Limits: []brigadehttp.Limit{fixed("once", limit)}, ForRoute: true})
		expect(t, limit+" serves", served(s.limited(route(answering(200)), fixed("rate", "plans"), fixed(limit, key)), 3), 1)
		s.Close()
		expect(t, limit, left(limit, key), 9)
	}
}

func TestAGatesRefusalIsRefundedToASlidingWindow(t *testing.T) {
	s := newSite()
	gate := s.Gate("brief", 1)
	must(gate.Enter(ctx))
	orders := s.limited(http.HandlerFunc(func(_ http.ResponseWriter, r *http.Request) {
		brigadehttp.SetUsed(r, "window", 7)
		_, err := gate.Enter(r.Context())
		panic(err)
	}), fixed("window", "gate"))
	for range 2 {
		expect(t, "the reason", visit(orders).Header.Get("Brigade-Reason"), "pool_busy")
	}
	s.Close()
	expect(t, "left", left("window", "gate"), 1000)
}

func TestARequestDoesNotOvertakeItsKeysRefund(t *testing.T) {
	for _, limit := range []string{"strict", "rate", "window"} {
		s := newSite()
		s.meet(func(command string, forward func() string) string {
			if strings.HasPrefix(command, "BRIGADE.SETTLE") {
				time.Sleep(50 * time.Millisecond)
			}
			return forward()
		})
		expect(t, limit, served(s.limited(using(limit, 2, 200), metered(limit, "agent", 600)), 10), 10)
	}
}

func TestARetryDoesNotOvertakeAStrictQuotasRefund(t *testing.T) {
	s, limit := newSite(), metered("strict", "retry", 1000)
	limit.Reserve = false
	s.meet(func(command string, forward func() string) string {
		if strings.HasPrefix(command, "BRIGADE.USED") {
			time.Sleep(50 * time.Millisecond)
		}
		return forward()
	})
	expect(t, "served", served(s.limited(answering(500), limit), 10), 10)
}

func TestACostAboveTheEstimateCounts(t *testing.T) {
	for _, limit := range []string{"strict", "shared", "rate", "window"} {
		s := newSite()
		visit(s.limited(using(limit, 400, 200), metered(limit, "excess", 1)))
		s.Close()
		expect(t, limit, left(limit, "excess"), 600)
	}
}

func TestOnlyAConflictThatNoEarlierAttemptExplainsIsCounted(t *testing.T) {
	s := newSite()
	reserve := func() brigade.Decision {
		return must(s.Acquire(ctx, "rate", brigade.Request{Key: "conflict", Cost: 10, Reserve: true}))
	}
	twice := reserve()
	must(s.Settle(ctx, twice, 1))
	must(s.Settle(ctx, twice, 2))

	unconfirmed, hasStruck := reserve(), atomic.Bool{}
	s.meet(func(_ string, forward func() string) string {
		if hasStruck.Swap(true) {
			return "-CONFLICT this reservation was settled before\r\n"
		}
		forward()
		return "-TRYAGAIN no answer\r\n"
	})
	must(s.Settle(ctx, unconfirmed, 1))
	s.Close()
	expect(t, "after repeats", s.Counts().Unsettled, 0)

	s.meet(nil)
	now, later := reserve(), reserve()
	for _, decision := range []brigade.Decision{now, later} {
		must(direct.Settle(ctx, brigade.Decision{Reservation: decision.Reservation}, 1))
	}
	expect(t, "settled", must(s.Settle(ctx, now, 5)).Settled, false)
	s.meet(outage)
	must(s.Settle(ctx, later, 5))
	s.meet(nil)
	until(t, "both are counted", func() bool { return s.Counts().Unsettled == 2 })
	expect(t, "lines of the log", len(s.log.with("CONFLICT")), 1)
}
