package brigade

import (
	"context"
	"maps"
	"slices"
	"sort"
	"strconv"
	"sync"
	"time"
)

const (
	collecting     = 100 * time.Millisecond // from a batch's first outcome until it is sent
	reportWordsMax = 2000                   // in one command: 1000 outcomes, or 500 with routes
)

// reportTarget is a limit, and the address of the node that has admitted the requests.
type reportTarget struct {
	limit, address string
	hasRoutes      bool // its reports are of first bytes
}

type report struct {
	outcome Outcome
	begun   time.Time
	took    time.Duration
	route   string // empty: it is of the request's end
}

func (r report) words() []string {
	words := []string{string(r.outcome), strconv.FormatInt(r.took.Microseconds(), 10)}
	if r.route == "" {
		return words
	}
	return append(words, strconv.FormatInt(time.Since(r.begun).Microseconds(), 10), r.route)
}

// routeToReport is empty unless one limit's answer asks for the first byte.
func routeToReport(answer []any, arrival *Arrival) string {
	if arrival == nil || len(answer) <= 6 || answer[6] != "first_byte" {
		return ""
	}
	return arrival.routeWord()
}

// reports collects the outcomes of requests for BRIGADE.REPORT, which a limit with `adapt` needs.
type reports struct {
	mutex   sync.Mutex
	batches map[reportTarget][]report
}

// add returns whether this began a batch, which the caller is then to send.
func (r *reports) add(target reportTarget, one report) bool {
	r.mutex.Lock()
	defer r.mutex.Unlock()
	if r.batches == nil {
		r.batches = map[reportTarget][]report{}
	}
	batch, begun := r.batches[target]
	r.batches[target] = append(batch, one)
	return !begun
}

func (r *reports) take(target reportTarget) []report {
	r.mutex.Lock()
	defer r.mutex.Unlock()
	batch := r.batches[target]
	delete(r.batches, target)
	return batch
}

// targets returns those with unsent outcomes.
func (r *reports) targets() []reportTarget {
	r.mutex.Lock()
	defer r.mutex.Unlock()
	return slices.Collect(maps.Keys(r.batches))
}

func (c *Client) addOutcome(limit, address string, one report) {
	if target := (reportTarget{limit, address, one.route != ""}); c.reports.add(target, one) {
		time.AfterFunc(collecting, func() { c.report(target) })
	}
}

// reportUnheard ends the admissions in an answer that nobody waits for. A reservation's settlement has its outcome, but
// not for a ceiling that wants the first byte.
func (c *Client) reportUnheard(n *node, a *attempt, told any) {
	answer, _ := told.([]any)
	if len(answer) <= 4 || answer[0] != 1 {
		return
	}
	for i, one := range resultsOf(answer) {
		decision, route := acquired(one.([]any)), routeToReport(one.([]any), a.arrival)
		if route != "" {
			c.addOutcome(a.parts[i].limit, n.address, report{Ignore, a.sent, 0, route})
		} else if decision.WantsReport && decision.Reservation == "" {
			c.addOutcome(a.parts[i].limit, n.address, report{outcome: Ignore})
		}
	}
}

// reportedTo returns the node at the address. A report that has not reached it goes to another, which must not take it as its own.
func (c *Client) reportedTo(address string) []*node {
	nodes := slices.Clone(c.nodes)
	sort.SliceStable(nodes, func(i, j int) bool {
		return nodes[j].address != address && (nodes[i].address == address || nodes[i].failed().Before(nodes[j].failed()))
	})
	if len(nodes) > 1 {
		nodes = []*node{nodes[0], nodes[1].remote}
	}
	return nodes
}

// report sends a batch to the node that has admitted its requests.
func (c *Client) report(target reportTarget) {
	nodes := c.reportedTo(target.address)
	for batch := c.reports.take(target); len(batch) > 0; {
		words := []string{"BRIGADE.REPORT", target.limit}
		if target.hasRoutes {
			words = append(words, "ROUTES")
		}
		for most := len(words) + reportWordsMax; len(batch) > 0 && len(words) < most; batch = batch[1:] {
			words = append(words, batch[0].words()...)
		}
		asked := &command{words: words, timeout: settling, once: true, isReport: true}
		// An error means that the limit has changed, and the next decisions will say so.
		if told, _, _ := c.ask(context.Background(), nodes, asked); told == nil {
			return
		}
	}
}
