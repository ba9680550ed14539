package brigade

import (
	"context"
	"math/rand/v2"
	"slices"
	"strconv"
	"time"
)

// A call with WaitMs, from its place in the client's line to its last round of the nodes (protocol 16.3).

const (
	deciding   = time.Minute           // before its end, in which a request that has waited can have taken its tokens
	backOff    = 50 * time.Millisecond // after a round in which no node decided; it doubles
	backOffMax = time.Second
	lingering  = 2 * time.Second // a request that was given up may hold its tokens, or its place in the queue, for so long
	// All nodes fail for so long before calls take turns at the local rate, and these then ask no node for so long.
	cutOff = 2 * time.Second

	queueRetryMs = 1000 // after a shortage of sockets
)

type waiter struct {
	place
	client      *Client
	asked       *command
	closings    int64
	begun, ends time.Time
	wasHeld     bool
	hasRate     bool       // a local one
	queuedAt    time.Time  // its arrival, for the nodes' queues; zero: that of its next request
	replacedAt  time.Time  // when it last gave up a request that may have arrived
	local       *Decisions // if it has had its turn at the local rates
}

func (w *waiter) goesOn() bool {
	return w.client.closings.Load() == w.closings
}

func (c *Client) askInTurn(ctx context.Context, asked *command) (*node, []any, error) {
	w := &waiter{client: c, asked: asked, closings: c.closings.Load(), begun: time.Now(), wasHeld: true}
	w.ends, w.changed, asked.waiter = w.begun.Add(asked.wait), make(signal, 1), w
	w.words = func() []string { return w.withTimes(asked.words) }
	c.lines.mutex.Lock()
	defer c.lines.mutex.Unlock()
	c.lines.join(&w.place, asked.parts)
	w.wasHeld = !w.isSent
	defer c.lines.leave(&w.place)
	for !w.isSent && w.heldAnswer() == nil && ctx.Err() == nil && time.Now().Before(w.ends) {
		w.changed.sleep(ctx, &c.lines.mutex, time.Until(w.ends))
	}
	if refusal, is := w.heldAnswer().([]any); is {
		return w.hold.wire.channel.node, refusal, nil
	} else if w.heldAnswer() != nil { // the node will refuse or reject it
		w.ends = w.begun
	}
	c.lines.release(&w.place)
	n, answer, err := w.askInRounds(ctx)
	if answer != nil {
		w.line.noteSpare(asked.parts, answer)
	}
	return n, answer, err
}

// askInRounds asks the nodes round after round, each time for the wait that is left. The last round begins as the wait ends.
func (w *waiter) askInRounds(ctx context.Context) (n *node, answer []any, err error) {
	c, l := w.client, w.line
	for most := backOff; w.goesOn() && ctx.Err() == nil; most = min(2*most, backOffMax) {
		w.hasRate = c.hasLocalRate(w.asked) // a percentage needs the answer to some call first
		if n, answer = nil, nil; !(w.hasRate && time.Now().Before(l.aloneUntil) && c.isCutOff()) {
			n, answer, err = w.round(ctx)
			if l.aloneUntil = (time.Time{}); w.hasRate && answer == nil && c.isCutOff() {
				l.aloneUntil = time.Now().Add(cutOff)
			}
		}
		sleep, left := most/2+rand.N(most/2), time.Until(w.ends)
		if answer != nil { // its own earlier request may be why it is refused
			sleep = time.Until(w.replacedAt.Add(lingering))
		}
		if err != nil || left <= 0 || answer != nil && (answer[0] != 0 || sleep <= 0 || sleep >= left) {
			return n, answer, err
		}
		if w.hasRate && time.Now().Before(l.aloneUntil) && l.sent.Front() == w.entry && w.goesOn() {
			if local := c.local.take(w.asked.parts, time.Now()); local.Admitted {
				w.local = &local
				return nil, nil, nil
			} else if local.RetryAfterMs > 0 {
				sleep = min(time.Duration(local.RetryAfterMs)*time.Millisecond, backOffMax)
			}
		}
		if w.goesOn() {
			w.changed.sleep(ctx, &c.lines.mutex, min(sleep, left))
		}
	}
	return nil, nil, ctx.Err()
}

// round asks each node once. The first is where the calls before it wait, because only one node keeps their order exactly.
func (w *waiter) round(ctx context.Context) (*node, []any, error) {
	c, first := w.client, w.line.node
	if first == nil || first.isFallback || w.line.sent.Len() == 1 || w.line.width == widest {
		first = c.owner(w.asked)
	}
	c.lines.mutex.Unlock()
	defer c.lines.mutex.Lock()
	w.asked.wait = max(0, time.Until(w.ends))
	return c.ask(ctx, c.inOrder(first, false), w.asked)
}

// exchange is one try at a node.
func (w *waiter) exchange(ctx context.Context, n *node, words []string, late *lateAnswer, patience time.Duration) any {
	all := &w.client.lines
	all.mutex.Lock()
	defer all.mutex.Unlock()
	if w.line.node = n; !w.goesOn() {
		return silence{}
	}
	e := &errand{words: func() []string { return w.withTimes(words) }, changed: w.changed, onQueued: w.line.follow}
	answer := all.channels[n].exchange(ctx, e, late, patience, w.ends, w.asked.timeout)
	wrong, _ := answer.(failure)
	if w.queuedAt.IsZero() && e.wire != nil && wrong.code() != "ERR" {
		w.queuedAt = e.sentAt
	}
	return answer
}

func (w *waiter) withTimes(words []string) []string {
	ms := func(d time.Duration) string { return strconv.FormatInt(max(0, d).Milliseconds(), 10) }
	words = words[:len(words):len(words)]
	if waited := time.Duration(0); w.wasHeld || !w.queuedAt.IsZero() {
		if !w.queuedAt.IsZero() {
			waited = time.Since(w.queuedAt)
		}
		words = append(words, "WAITED", ms(waited), "AGE", ms(time.Since(w.begun)))
	}
	if w.hold != nil && w.hold.isQueued {
		words = append(words, "HELD")
	}
	return append(words, "WAIT", ms(time.Until(w.ends)+time.Millisecond-1))
}

// isCutOff is whether each node stays silent, or has failed for long. It keeps all probes going.
func (c *Client) isCutOff() bool {
	for _, n := range awake(slices.Clone(c.nodes), 0) {
		if !n.hasFailedFor(cutOff) {
			return false
		}
	}
	return true
}

// fullQueue is the refusal of a waiting call for which this program has no socket.
func fullQueue(asked *command) []any {
	limit, each := asked.parts[0].limit, []any{}
	for _, part := range asked.parts {
		each = append(each, []any{0, 0, queueRetryMs, "none", nil, nil, nil, map[bool]any{true: "queue_full"}[part.limit == limit]})
	}
	if asked.words[0] == "BRIGADE.ACQUIRE" {
		return each[0].([]any)
	}
	return []any{0, queueRetryMs, limit, "queue_full", each, nil, nil}
}

// resultsOf returns each limit's part of an acquire's answer.
func resultsOf(answer []any) []any {
	if each, several := answer[4].([]any); several {
		return each
	}
	return []any{answer}
}
