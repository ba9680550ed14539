package brigade

import (
	"context"
	"strconv"
	"sync"
	"time"
)

const (
	collecting     = 100 * time.Millisecond // from a batch's first outcome until it is sent
	reportWordsMax = 2000                   // in one command: 1000 outcomes with their times
)

// reports collects the outcomes of requests for BRIGADE.REPORT, which a limit with an adaptive rate needs.
type reports struct {
	mutex   sync.Mutex
	batches map[string][]string
}

// add returns whether this began a batch, which the caller is then to send.
func (r *reports) add(limit string, outcome Outcome, took time.Duration) bool {
	r.mutex.Lock()
	defer r.mutex.Unlock()
	if r.batches == nil {
		r.batches = map[string][]string{}
	}
	batch, begun := r.batches[limit]
	r.batches[limit] = append(batch, string(outcome), strconv.FormatInt(took.Microseconds(), 10))
	return !begun
}

func (r *reports) take(limit string) []string {
	r.mutex.Lock()
	defer r.mutex.Unlock()
	batch := r.batches[limit]
	delete(r.batches, limit)
	return batch
}

// limits returns those with unsent outcomes.
func (r *reports) limits() (limits []string) {
	r.mutex.Lock()
	defer r.mutex.Unlock()
	for limit := range r.batches {
		limits = append(limits, limit)
	}
	return limits
}

// report sends a limit's batch. It asks only one node, so that no outcome counts twice.
func (c *Client) report(limit string) {
	for batch := c.reports.take(limit); len(batch) > 0; {
		count := len(batch)
		if count > reportWordsMax {
			count = reportWordsMax
		}
		words := append([]string{"BRIGADE.REPORT", limit}, batch[:count]...)
		batch = batch[count:]
		asked := &command{words: words, timeout: settling, once: true}
		// An error means that the limit has changed, and the next decisions will say so.
		if told, _, _ := c.ask(context.Background(), c.inOrder(nil)[:1], asked); told == nil {
			return
		}
	}
}
