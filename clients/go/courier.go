package brigade

import (
	"context"
	"log"
	"slices"
	"sync"
	"sync/atomic"
	"time"
)

const (
	batchMax       = 256                    // commands that are sent together
	greeting       = time.Second            // for a node to answer a PING
	answering      = 5 * time.Second        // for a batch
	pauseMin       = 100 * time.Millisecond // between batches; it doubles while none gets through
	pauseMax       = 2 * time.Second
	draining       = 3 * time.Second      // that closing may take
	polling        = 5 * time.Millisecond // between looks at what a flush waits for
	saidAgainAfter = time.Minute
	refusedToOpen  = -1
)

// rareWarning logs a trouble that may come with every request.
type rareWarning struct {
	said atomic.Int64
}

func (w *rareWarning) say(always bool, format string, values ...any) {
	now := time.Now().UnixNano()
	if last := w.said.Load(); (always || now-last > int64(saidAgainAfter)) && w.said.CompareAndSwap(last, now) {
		log.Printf("brigade: "+format, values...)
	}
}

// courier takes a client's backlog to the nodes, on connections of its own, so that no decision waits behind it.
type courier struct {
	client  *Client
	mutex   sync.Mutex
	backlog *backlog
	works   bool
	warning rareWarning
}

// change lends the backlog out, and then sees to what has changed. It returns whether jobs are left.
func (c *courier) change(change func(b *backlog, now time.Time)) bool {
	c.mutex.Lock()
	defer c.mutex.Unlock()
	change(c.backlog, time.Now())
	c.count(false)
	hasJobs := len(c.backlog.byName) > 0
	if hasJobs && !c.works {
		c.works = true
		go func() {
			c.work(time.Now().Add(kept), false)
			c.change(func(*backlog, time.Time) { c.works = false }) // it starts another for what is left
		}()
	}
	return hasJobs
}

func (c *courier) count(closing bool) {
	if dropped := c.backlog.dropped; len(dropped) > 0 {
		c.backlog.dropped = nil
		c.warning.say(closing, "a settlement or the report of an undecided call was dropped, which a quota may miss: %s (%d so far)",
			dropped[len(dropped)-1], c.client.unsettled.Add(int64(len(dropped))))
	}
}

// lose counts and logs a settlement that has not taken effect.
func (c *courier) lose(why string) {
	c.change(func(b *backlog, _ time.Time) { b.dropped = append(b.dropped, why) })
}

// drain counts calls that still run at their cost so far, or else at their estimate.
func (c *courier) drain() {
	if c.change((*backlog).endAll) {
		c.work(time.Now().Add(draining), true)
		c.change(func(b *backlog, now time.Time) {
			b.dropAll(now)
			c.count(true)
		})
	}
}

// Flush is for a middleware whose process may be frozen: it tries to deliver the backlog, for Timeout at most.
func (c *Client) Flush() {
	c.courier.flush(c.Timeout())
}

// flush offers what has ended to each node once. Late answers get half of the time.
func (c *courier) flush(span time.Duration) {
	var urgent, jobs []*job
	c.change(func(b *backlog, _ time.Time) { urgent = b.urgent() })
	ends, nodes := time.Now().Add(span), c.bestFirst()
	for left := span; len(nodes) > 0 && left > 0; left = time.Until(ends) {
		isLeft := false
		c.change(func(b *backlog, now time.Time) {
			isLeft, jobs = b.hurry(urgent, now, left > span/2), b.due(now, batchMax)
		})
		if !isLeft {
			return
		}
		if len(nodes) > 1 {
			left /= 2
		}
		if len(jobs) == 0 {
			time.Sleep(polling)
		} else if c.deliver(nodes[0], jobs, left, ends) < len(jobs) {
			nodes = nodes[1:]
		}
	}
}

func (c *courier) bestFirst() []*node {
	return slices.SortedStableFunc(slices.Values(c.client.nodes), func(a, b *node) int { return a.failed().Compare(b.failed()) })
}

func (c *courier) work(ends time.Time, drains bool) {
	nodes, at, failures, refusals, pause := c.bestFirst(), 0, 0, 0, pauseMin
	for time.Now().Before(ends) {
		var jobs []*job
		if !c.change(func(b *backlog, now time.Time) { jobs = b.due(now, batchMax) }) {
			return
		}
		done := 0
		if len(jobs) > 0 {
			opens := opening
			if failures+1 < len(nodes) { // a silent node must not hold up the others
				opens = time.Duration(nodes[at].openingTook.Load())
			}
			if done = c.deliver(nodes[at], jobs, opens+greeting, ends); done > 0 || drains {
				pause = pauseMin
			} else {
				pause = min(2*pause, pauseMax)
			}
		}
		if refusals++; done != refusedToOpen {
			refusals = 0
		} else if refusals == len(nodes) && drains {
			return
		}
		if done < len(jobs) {
			at, failures = (at+1)%len(nodes), failures+1
		}
		if done < batchMax && c.change(func(*backlog, time.Time) {}) {
			time.Sleep(pause)
		}
	}
}

// deliver returns how many are done, or refusedToOpen. A PING comes first, because only a report's first copy can say UNCHARGED.
func (c *courier) deliver(n *node, jobs []*job, greeted time.Duration, ends time.Time) (done int) {
	begun := time.Now()
	within := func(span time.Duration) time.Duration {
		return max(0, min(span-time.Since(begun), time.Until(ends)))
	}
	var connection *connection
	if n.isShort() {
		connection = n.connection(greeted)
	} else {
		connection = open(n, greeted)
		defer connection.close(nil)
	}
	if connection.ping(context.Background(), within(greeted)) != "PONG" {
		if !connection.isOpen() && connection.wasClosedByNode() {
			return refusedToOpen
		}
		return 0
	}
	sent := make([]*request, len(jobs))
	for i, j := range jobs {
		var words []string
		if c.change(func(b *backlog, now time.Time) { words = b.take(j, now) }); words != nil {
			sent[i] = connection.send(words, nil)
		}
	}
	for i, j := range jobs {
		if sent[i] == nil { // another delivery has taken it, which is no fault of the node
			done++
		} else {
			answer := connection.await(context.Background(), sent[i], within(greeted+answering))
			c.change(func(b *backlog, now time.Time) {
				if b.answered(j, answer, now, n, len(c.client.nodes) > 1) {
					done++
				}
			})
		}
	}
	return done
}
