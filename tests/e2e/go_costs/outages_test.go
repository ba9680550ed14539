package costs

import (
	"net/http"
	"testing"
	"time"

	"brigade"
	"brigade/brigadehttp"
)

// inOutage returns a site with local rates of 100 %, which has heard of these keys before the outage.
func inOutage(limit string, keys ...string) *site {
	s := newSite()
	if err := s.SetLocalRate("*", "100%"); err != nil {
		panic(err)
	}
	for _, key := range keys {
		must(s.AcquireFloat(ctx, limit, 0, brigade.Request{Key: key}))
	}
	s.meet(outage)
	return s
}

func (s *site) admits(limit, key string, calls int) (count int) {
	for range calls {
		if must(s.Acquire(ctx, limit, brigade.Request{Key: key})).Admitted {
			count++
		}
	}
	return count
}

func TestAPlainAcquireIsBilledAfterAnOutage(t *testing.T) {
	s := newSite()
	s.meet(outage)
	expect(t, "admitted", s.admits("strict", "plain acquire", 30), 30)
	served(s.limited(answering(500), fixed("strict", "plain acquire")), 5)
	s.meet(nil)
	until(t, "they are billed", func() bool { return left("strict", "plain acquire") <= 970 })
	s.Close()
	expect(t, "left", left("strict", "plain acquire"), 970)
}

func TestALocalRateCountsTheRealCost(t *testing.T) {
	for _, limit := range []string{"strict", "rate", "window"} {
		s := inOutage(limit, "seen")
		expect(t, limit+", below the estimate", served(s.limited(using(limit, 5, 200), metered(limit, "cheap", 200)), 30), 30)
		expect(t, limit+", above it", served(s.limited(using(limit, 500, 200), metered(limit, "dear", 5)), 30), 2)
		expect(t, limit+", free", served(s.limited(using(limit, 0, 200), metered(limit, "logins", 200)), 30), 30)
	}
	s := inOutage("free", "seen")
	expect(t, "a free overdraft", served(s.limited(using("free", 500, 200), metered("free", "dear", 100)), 30), 10)
}

func TestChargesPutALocalRateIntoDebt(t *testing.T) {
	for _, limit := range []string{"rate", "window"} {
		s, passed := inOutage(limit, "seen"), 0
		for range 20 {
			if must(s.AcquireFloat(ctx, limit, 0, brigade.Request{Key: "charged"})).Admitted {
				passed++
				must(s.Acquire(ctx, limit, brigade.Request{Key: "charged", Cost: 400, Charge: true}))
			}
		}
		expect(t, limit, passed, 3)
	}
}

func TestALocalDebtIsAtMostOneBurst(t *testing.T) {
	s := inOutage("quick", "seen")
	must(s.Settle(ctx, must(s.Acquire(ctx, "quick", brigade.Request{Key: "debt", Reserve: true})), 1e9))
	until(t, "the debt is paid", func() bool { return s.admits("quick", "debt", 1) == 1 })
}

func TestALocalRateIsSettledOnce(t *testing.T) {
	s := inOutage("rate", "seen")
	must(s.Acquire(ctx, "rate", brigade.Request{Key: "twice", Cost: 500}))
	dropped := must(s.Acquire(ctx, "rate", brigade.Request{Key: "twice", Cost: 300}))
	must(s.Settle(ctx, dropped, 0))
	must(s.Settle(ctx, dropped, 0))
	expect(t, "left", must(s.Acquire(ctx, "rate", brigade.Request{Key: "twice"})).Remaining, 499)
}

func TestLocalRatesRefundWhatTheNodesWould(t *testing.T) {
	for limit, want := range map[string][2]int{"strict": {999, 999}, "rate": {994, 999}, "short-window": {994, 999}, "short-rate": {0, 0}} {
		s := inOutage(limit, "seen")
		route := brigadehttp.RouteLimit(s.Client, "unknown", nil)
		if err := s.SetLocalRate("unknown", "1/d"); err != nil {
			t.Fatal(err)
		}
		s.admits("unknown", "", 1)
		for i, handler := range []http.Handler{answering(500), route(answering(200))} {
			key := []string{"failed", "refused"}[i]
			served(s.limited(handler, fixed(limit, key)), 5)
			expect(t, limit+" "+key, must(s.Acquire(ctx, limit, brigade.Request{Key: key})).Remaining, want[i])
		}
	}
}

func TestALocalQuotaIncludesCreditAndOverage(t *testing.T) {
	s := inOutage("small", "credit", "metered", "free")
	for key, size := range map[string]int{"credit": 50, "metered": 30, "free": 10} {
		expect(t, key, s.admits("small", key, 60), size)
	}
	expect(t, "the wait", must(s.Acquire(ctx, "small", brigade.Request{Key: "free"})).RetryAfterMs, 5000)
	expect(t, "too costly", must(s.Acquire(ctx, "small", brigade.Request{Key: "free", Cost: 11})).RetryAfterMs, -2)
}

func TestALocalWindowAdmitsItsNumberInAnySpanOfItsLength(t *testing.T) {
	s := inOutage("second", "seen")
	var asked, admitted []time.Time
	until(t, "two windows have passed", func() bool {
		if before := time.Now(); s.admits("second", "sliding", 1) == 1 {
			asked, admitted = append(asked, before), append(admitted, time.Now())
		}
		return len(admitted) > 20
	})
	for i := range len(admitted) - 10 {
		if span := admitted[i+10].Sub(asked[i]); span < 990*time.Millisecond {
			t.Fatalf("11 calls within %v", span)
		}
	}
}

func TestALimitOfOnlyPlansHasLocalRates(t *testing.T) {
	s := inOutage("plans", "large", "small", "large")
	for key, size := range map[string]int{"large": 20, "small": 10, "unseen": 10} {
		expect(t, key, s.admits("plans", key, 50), size)
	}
}
