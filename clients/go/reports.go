package brigade

import (
	"context"
	"sort"
	"strconv"
	"sync"
	"time"
)

const (
	collecting     = 100 * time.Millisecond // from a batch's first outcome until it is sent
	reportWordsMax = 2000                   // in one command: 1000 outcomes with their times
)

// reportTarget is a limit, and the address of the node that has admitted the requests.
type reportTarget struct {
	limit, address string
}

// reports collects the outcomes of requests for BRIGADE.REPORT, which a limit with `adapt` needs.
type reports struct {
	mutex   sync.Mutex
	batches map[reportTarget][]string
}

// add returns whether this began a batch, which the caller is then to send.
func (r *reports) add(target reportTarget, outcome Outcome, took time.Duration) bool {
	r.mutex.Lock()
	defer r.mutex.Unlock()
	if r.batches == nil {
		r.batches = map[reportTarget][]string{}
	}
	batch, begun := r.batches[target]
	r.batches[target] = append(batch, string(outcome), strconv.FormatInt(took.Microseconds(), 10))
	return !begun
}

func (r *reports) take(target reportTarget) []string {
	r.mutex.Lock()
	defer r.mutex.Unlock()
	batch := r.batches[target]
	delete(r.batches, target)
	return batch
}

// targets returns those with unsent outcomes.
func (r *reports) targets() (targets []reportTarget) {
	r.mutex.Lock()
	defer r.mutex.Unlock()
	for target := range r.batches {
		targets = append(targets, target)
	}
	return targets
}

func (c *Client) addOutcome(target reportTarget, outcome Outcome, took time.Duration) {
	if c.reports.add(target, outcome, took) {
		time.AfterFunc(collecting, func() { c.report(target) })
	}
}

// reportUnheard ends the admissions in an answer that nobody waits for. A reservation's settlement has its outcome.
func (c *Client) reportUnheard(n *node, parts []taking, told any) {
	answer, _ := told.([]any)
	if len(answer) <= 4 || answer[0] != 1 {
		return
	}
	each, several := answer[4].([]any)
	if !several {
		each = []any{answer}
	}
	for i, one := range each {
		if decision := acquired(one.([]any)); decision.WantsReport && decision.Reservation == "" {
			c.addOutcome(reportTarget{parts[i].limit, n.address}, Ignore, 0)
		}
	}
}

// report sends a batch to the node that has admitted its requests. What has not reached it goes to another, which must not take
// it as its own.
func (c *Client) report(target reportTarget) {
	nodes := append([]*node(nil), c.nodes...)
	sort.SliceStable(nodes, func(i, j int) bool {
		return nodes[j].address != target.address && (nodes[i].address == target.address || nodes[i].failed().Before(nodes[j].failed()))
	})
	if len(nodes) > 1 {
		nodes = []*node{nodes[0], nodes[1].remote}
	}
	for batch := c.reports.take(target); len(batch) > 0; {
		count := len(batch)
		if count > reportWordsMax {
			count = reportWordsMax
		}
		words := append([]string{"BRIGADE.REPORT", target.limit}, batch[:count]...)
		batch = batch[count:]
		asked := &command{words: words, timeout: settling, once: true}
		// An error means that the limit has changed, and the next decisions will say so.
		if told, _, _ := c.ask(context.Background(), nodes, asked); told == nil {
			return
		}
	}
}
