package costs

import (
	"errors"
	"net"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"
	"time"

	"brigade"
	"brigade/brigadehttp"
	"brigade/internal/timing"
)

func (s *site) awaitRenewals(t *testing.T, more int) {
	t.Helper()
	before := len(s.commands.with("BRIGADE.RENEW"))
	until(t, "it is renewed", func() bool { return len(s.commands.with("BRIGADE.RENEW")) >= before+more })
}

func answeringRenewals(reply string) fault {
	return func(command string, forward func() string) string {
		if strings.HasPrefix(command, "BRIGADE.RENEW") {
			return reply
		}
		return forward()
	}
}

func TestAStreamIsRenewedWithItsCostSoFar(t *testing.T) {
	timing.Renewal = 20 * time.Millisecond
	for _, limit := range []string{"strict", "shared", "rate", "window"} {
		s := newSite()
		visit(s.limited(http.HandlerFunc(func(_ http.ResponseWriter, r *http.Request) {
			s.awaitRenewals(t, 2)
			expect(t, "the words before a report", len(strings.Fields(s.commands.with("BRIGADE.RENEW")[0])), 2)
			for _, step := range [][2]int{{40, 900}, {300, 700}, {500, 500}} {
				brigadehttp.SetUsed(r, limit, float64(step[0]))
				s.awaitRenewals(t, 2)
				expect(t, limit+" while it runs", left(limit, "stream"), step[1])
			}
			brigadehttp.SetUsed(r, limit, 550)
		}), metered(limit, "stream", 100)))
		s.Close()
		expect(t, limit, left(limit, "stream"), 450)
		expect(t, "unsettled", s.Counts().Unsettled, 0)
	}
}

func TestTheFirstReportDoesNotWaitForTheUsualRenewal(t *testing.T) {
	timing.Renewal = time.Hour
	s := newSite()
	visit(s.limited(http.HandlerFunc(func(_ http.ResponseWriter, r *http.Request) {
		brigadehttp.SetUsed(r, "strict", 0)
		s.awaitRenewals(t, 1)
		expect(t, "its cost", strings.Fields(s.commands.with("BRIGADE.RENEW")[0])[2], 0)
	}), metered("strict", "first", 100)))
}

func TestAWebSocketIsSettledWhenItCloses(t *testing.T) {
	timing.Renewal = 20 * time.Millisecond
	s, opened := newSite(), make(chan func())
	server := httptest.NewServer(s.limited(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		connection, _, _ := http.NewResponseController(w).Hijack()
		go func() {
			opened <- func() {
				brigadehttp.SetUsed(r, "strict", 30)
				connection.Close()
			}
		}()
	}), metered("strict", "socket", 100)))
	visitor := must(net.Dial("tcp", server.Listener.Addr().String()))
	defer visitor.Close()
	must(visitor.Write([]byte("GET / HTTP/1.1\r\nHost: site\r\n\r\n")))
	end := <-opened
	s.awaitRenewals(t, 5)
	end()
	until(t, "its real cost is billed", func() bool { return left("strict", "socket") == 970 })
}

func TestASlotIsRenewedByItsHold(t *testing.T) {
	timing.Renewal = time.Hour
	s := newSite()
	expect(t, "Call", s.Call(ctx, "slots", brigade.Request{Key: "call"}, func() (int, error) {
		s.awaitRenewals(t, 1)
		return 0, nil
	}), nil)
	s = newSite()
	running := s.Begin("slots", must(s.Acquire(ctx, "slots", brigade.Request{Key: "begin"})))
	running.KeepSlot("begin", "")
	s.awaitRenewals(t, 1)
	<-running.End(brigade.OK)
}

func TestANodeThatCannotRenewIsAskedAgainInSilence(t *testing.T) {
	timing.Renewal = 20 * time.Millisecond
	s := newSite()
	s.meet(answeringRenewals("-ERR only a slot can be renewed\r\n"))
	visit(s.limited(http.HandlerFunc(func(http.ResponseWriter, *http.Request) { s.awaitRenewals(t, 3) }), metered("rate", "old", 100)))
	s.Close()
	expect(t, "the log", s.log.with(""), "[]")
	expect(t, "unsettled", s.Counts().Unsettled, 0)
}

func TestAReservationThatHasEndedIsCountedOnce(t *testing.T) {
	timing.Renewal = 20 * time.Millisecond
	s := newSite()
	decision := must(s.Acquire(ctx, "rate", brigade.Request{Key: "gone", Cost: 100, Reserve: true}))
	must(direct.Settle(ctx, brigade.Decision{Reservation: decision.Reservation}, 1))
	running := s.Begin("rate", decision)
	running.KeepSlot("gone", "")
	until(t, "it is counted", func() bool { return s.Counts().Unsettled == 1 })
	<-running.End(brigade.OK)
	expect(t, "unsettled", s.Counts().Unsettled, 1)
	expect(t, "lines of the log", len(s.log.with("has ended")), 1)
}

func TestAProgramRenewsByItself(t *testing.T) {
	decision := must(direct.Acquire(ctx, "strict", brigade.Request{Key: "manual", Cost: 100, Reserve: true}))
	expect(t, "Renew", must(direct.Renew(ctx, decision)), 9*time.Minute)
	expect(t, "RenewUsed", must(direct.RenewUsed(ctx, decision, 250)), 9*time.Minute)
	expect(t, "left while it runs", left("strict", "manual"), 750)
	must(direct.Settle(ctx, decision, 300))
	expect(t, "left", left("strict", "manual"), 700)
	_, err := direct.Renew(ctx, decision)
	if wrong, is := errors.AsType[*brigade.RequestError](err); !is || wrong.Code != "GONE" {
		t.Errorf("got %v", err)
	}
}

func TestAnUndecidedCallThatOutlastsItsReportIsBilledItsRealCost(t *testing.T) {
	timing.Held = 50 * time.Millisecond
	for key, cost := range map[string]int{"long and cheap": 10, "long and dear": 700} {
		s := newSite()
		s.meet(func(_ string, forward func() string) string {
			forward()
			return "-UNCERTAIN no answer\r\n"
		})
		visit(s.limited(http.HandlerFunc(func(_ http.ResponseWriter, r *http.Request) {
			s.meet(nil)
			until(t, "the time for its report is over", func() bool { return len(s.commands.with("BRIGADE.USED")) > 0 })
			brigadehttp.SetUsed(r, "strict", float64(cost))
		}), metered("strict", key, 100)))
		until(t, key+" is billed", func() bool { return left("strict", key) == 1000-cost })
		s.Close()
		expect(t, key, left("strict", key), 1000-cost)
	}
}
