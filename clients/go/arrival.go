package brigade

import (
	"cmp"
	"strconv"
	"strings"
	"time"
)

// In bytes.
const (
	routeMax   = 200
	visitorMax = 55 // as of an IPv6 address with its port
)

// Arrival is what a middleware tells a ceiling about a request.
type Arrival struct {
	Route   string    // the method and the router's pattern; empty: the router does not know the request
	Visitor string    // an address, or a list of which the last counts; empty: not known
	Entered time.Time // when the server took it up
	Stamp   time.Time // its X-Request-Start; zero: none
}

// WantsArrival is whether the limit has shown that it may have ceilings.
func (c *Client) WantsArrival(limit string) bool {
	return c.limits.of(limit).adapts
}

func (a *Arrival) routeWord() string {
	route := a.Route
	if len(route) > routeMax {
		route = strings.ToValidUTF8(route[:routeMax], "")
	}
	visitor := a.Visitor[strings.LastIndexAny(a.Visitor, ", \t@")+1:]
	return cmp.Or(route, "*") + "@" + visitor[max(0, len(visitor)-visitorMax):]
}

// words has no wait of the server's own: net/http accepts and reads at once.
func (a *Arrival) words() []string {
	words := []string{"ROUTE", a.routeWord(), "QUEUED", "0"}
	if a.Stamp.IsZero() {
		return words
	}
	return append(words, "STAMPED", strconv.FormatInt(a.Entered.Sub(a.Stamp).Milliseconds(), 10))
}
