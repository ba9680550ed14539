package costs

import (
	"fmt"
	"net/http"
	"net/http/httptest"
	"net/http/httputil"
	"net/url"
	"strconv"
	"strings"
	"testing"
	"time"

	"brigade"
	"brigade/brigadehttp"
)

// shown has all values of a set's Limit and Remaining, and the number of its Resets.
func shown(response *http.Response, suffix string) string {
	of := func(name string) (found []string) {
		for spelled, values := range response.Header {
			if strings.EqualFold(spelled, "X-RateLimit-"+name+suffix) {
				found = append(found, values...)
			}
		}
		return found
	}
	return fmt.Sprint(of("Limit"), of("Remaining"), len(of("Reset")))
}

func showing(options brigadehttp.Options, handler http.Handler, limits ...brigadehttp.Limit) http.Handler {
	options.Limits = limits
	return brigadehttp.New(direct, options)(handler)
}

func with(limit brigadehttp.Limit, suffix string, noHeaders bool) brigadehttp.Limit {
	limit.Suffix, limit.NoHeaders = suffix, noHeaders
	return limit
}

var plain = brigadehttp.Options{XRateLimit: true}

func TestTheSetWithTheFewestLeftStays(t *testing.T) {
	setting := func(remaining string, set func(http.Header, string, string), writes bool) http.HandlerFunc {
		return func(w http.ResponseWriter, _ *http.Request) {
			set(w.Header(), "X-RateLimit-Limit", "5000")
			set(w.Header(), "X-RateLimit-Remaining", remaining)
			if set(w.Header(), "X-RateLimit-Reset", "30"); writes {
				must(w.Write([]byte("hello")))
			}
		}
	}
	raw := func(header http.Header, name, value string) { header[name] = []string{value} }
	for remaining, want := range map[string]string{"4321": "[1000] [999] 1", "7": "[5000] [7] 1", "many": "[1000] [999] 1"} {
		upstream := httptest.NewServer(setting(remaining, http.Header.Set, true))
		defer upstream.Close()
		for how, handler := range map[string]http.Handler{"Set": setting(remaining, http.Header.Set, true), "raw": setting(remaining, raw, true),
			"Add": setting(remaining, http.Header.Add, false), "proxy": httputil.NewSingleHostReverseProxy(must(url.Parse(upstream.URL)))} {
			expect(t, how+remaining, shown(visit(showing(plain, handler, fixed("rate", how+remaining))), ""), want)
		}
	}
	partial := func(w http.ResponseWriter, _ *http.Request) { w.Header().Set("X-RateLimit-Remaining", "7") }
	expect(t, "a part of a set", shown(visit(showing(plain, http.HandlerFunc(partial), fixed("rate", "partial"))), ""), "[] [7] 0")
}

func TestARefusalsSetWins(t *testing.T) {
	page := func(w http.ResponseWriter, _ *http.Request) { w.Header().Set("X-RateLimit-Remaining", "0") }
	route := brigadehttp.Options{XRateLimit: true, ForRoute: true, Refusal: func(*http.Request, brigade.Decisions) any { return page }}
	export := showing(plain, showing(route, using("rate", 600, 200), metered("rate", "refusal", 600)), fixed("small", "refusal"))
	expect(t, "admitted", shown(visit(export), ""), "[10] [9] 1")
	refusal := visit(export)
	expect(t, "refused", shown(refusal, ""), "[1000] [400] 1")
	expect(t, "its reset", refusal.Header.Get("X-RateLimit-Reset"), refusal.Header.Get("Retry-After"))
}

func TestResetAsAUnixTime(t *testing.T) {
	limited := showing(brigadehttp.Options{XRateLimitUnix: true}, answering(200), fixed("once", "unix"))
	visit(limited)
	before := time.Now().Unix()
	header := visit(limited).Header
	sentAt := int64(must(strconv.Atoi(header.Get("X-RateLimit-Reset"))) - must(strconv.Atoi(header.Get("Retry-After"))))
	if sentAt < before || sentAt > time.Now().Unix()+1 {
		t.Errorf("got %v at %d", header, before)
	}
}

func TestASuffixGivesALimitItsOwnSet(t *testing.T) {
	for key, options := range map[string]brigadehttp.Options{"suffix": plain, "only suffix": {}} {
		response := visit(showing(options, answering(200), fixed("strict", key), with(fixed("rate", key), "-tokens", false),
			with(metered("window", key, 300), "-Tokens", false), with(metered("rate", key+" team", 500), "-team", false)))
		expect(t, key+": tokens", shown(response, "-tokens"), "[1000] [700] 1")
		expect(t, key+": team", shown(response, "-team"), "[1000] [500] 1")
		expect(t, key, shown(response, ""), map[bool]string{true: "[1000] [999] 1", false: "[] [] 0"}[options.XRateLimit])
	}
}

func TestAMalformedSuffixPanics(t *testing.T) {
	for _, suffix := range []string{"tokens", "-", "-a b", "-a\n", "-" + strings.Repeat("a", 33)} {
		func() {
			defer func() { expect(t, suffix, recover() != nil, true) }()
			showing(plain, answering(200), with(fixed("rate", "any"), suffix, false))
		}()
	}
}

func TestALimitWithoutHeadersIsShownOnlyByItsRefusal(t *testing.T) {
	limited := showing(plain, answering(200), with(fixed("once", "hidden"), "", true), fixed("rate", "hidden"))
	for _, refusedBy := range []string{"", "once"} {
		response := visit(limited)
		header := response.Header
		expect(t, "the set", strings.HasPrefix(shown(response, ""), "[1000] "), true)
		expect(t, "the items", strings.Count(header.Get("RateLimit")+header.Get("RateLimit-Policy"), `"rate"`), 2)
		expect(t, "its items", strings.Contains(header.Get("RateLimit")+header.Get("RateLimit-Policy"), "once"), false)
		expect(t, "Brigade-Limit", header.Get("Brigade-Limit"), refusedBy)
		expect(t, "it has Retry-After", header.Get("Retry-After") != "", refusedBy != "")
	}
	expect(t, "alone", visit(showing(plain, answering(200), with(fixed("rate", "alone"), "", true))).Header, "map[]")
}

func TestAQuotasLimitIncludesItsOverage(t *testing.T) {
	expect(t, "the set", shown(visit(showing(plain, answering(200), fixed("small", "overage"))), ""), "[30] [29] 1")
}
