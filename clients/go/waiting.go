package brigade

import (
	"context"
	"math/rand"
	"strconv"
	"strings"
	"sync"
	"time"
)

// What a call with WaitMs needs to outlive its node.

const (
	watching   = time.Second           // between the PINGs to a node at which calls wait, and for their answers
	deciding   = time.Minute           // before its end, in which a request that has waited can have taken its tokens
	backOff    = 50 * time.Millisecond // after a round in which no node decided; it doubles
	backOffMax = time.Second
	lingering  = 2 * time.Second // a request that was given up may hold its tokens, or its place in the queue, for so long
	pings      = 2               // that a node must miss in a row

	queueRetryMs = 1000 // for a full queue at a node that tells no time
)

// askWhileWaiting asks the nodes round after round, each time for the wait that is left. The last round begins as the wait ends.
func (c *Client) askWhileWaiting(ctx context.Context, asked *command, ends time.Time, waitMax time.Duration) (*node, []any, error) {
	asked.waitMax = waitMax
	for most := backOff; asked.goesOn(); most = shorter(2*most, backOffMax) {
		asked.wait = longer(0, time.Until(ends))
		n, answer, err := c.round(ctx, asked)
		left := time.Until(ends)
		sleep := shorter(most/2+time.Duration(rand.Int63n(int64(most/2))), left)
		if answer != nil { // its own earlier request may be why it is refused
			if sleep = time.Until(asked.lingersUntil); answer[0] != 0 || sleep >= left {
				sleep = 0
			}
		}
		if err != nil || sleep <= 0 || !asked.goesOn() {
			return n, answer, err
		}
		select {
		case <-time.After(sleep):
		case <-ctx.Done():
			return nil, nil, ctx.Err()
		}
	}
	return nil, nil, nil
}

// round asks each node once, for a call that waits. Those that are held learn from it how the nodes are.
func (c *Client) round(ctx context.Context, asked *command) (*node, []any, error) {
	n, answer, err := c.ask(ctx, c.inOrder(c.owner(asked), false), asked)
	if answer != nil || err == nil && !asked.lacksRoom && !asked.isClosing() {
		c.lines.noteRound(answer != nil, time.Now())
	}
	return n, answer, err
}

// waitWords lets a call that asks again keep its place in the queue. They begin with WAITED, so that an old node rejects all by that name.
func (c *command) waitWords(n *node, wait time.Duration) (words []string) {
	waited := int64(0)
	if !c.queuedAt.IsZero() {
		waited = time.Since(c.queuedAt).Milliseconds()
	}
	if !c.heldAt.IsZero() {
		words = append(words, "AGE", strconv.FormatInt(time.Since(c.heldAt).Milliseconds(), 10))
	}
	if c.stay > 0 {
		words = append(words, "STAY", strconv.FormatInt(c.stay.Milliseconds(), 10))
	}
	if time.Now().UnixNano() < n.unwaitedUntil.Load() {
		words = nil
	} else if waited > 0 || words != nil {
		words = append([]string{"WAITED", strconv.FormatInt(waited, 10)}, words...)
	}
	return append(words, "WAIT", strconv.FormatInt(shorter(wait, c.waitMax).Milliseconds(), 10))
}

func mayHaveQueued(told any) bool {
	if silent, is := told.(silence); is {
		return silent.sent
	}
	wrong, _ := told.(failure)
	return !strings.HasPrefix(string(wrong), "ERR unknown option")
}

// withFullQueueRefused returns the refusal that a node of an earlier release means by its error for a full queue, or else the answer.
func withFullQueueRefused(answer any, asked *command) any {
	wrong, _ := answer.(failure)
	if !strings.HasPrefix(string(wrong), "UNAVAILABLE too many requests wait") {
		return answer
	}
	limit, each := asked.parts[0].limit, []any{}
	for _, part := range asked.parts {
		var reason any
		if len(asked.parts) == 1 || strings.HasSuffix(string(wrong), "(limit "+part.limit+")") {
			limit, reason = part.limit, "queue_full"
		}
		each = append(each, []any{0, 0, queueRetryMs, "none", nil, nil, nil, reason})
	}
	if asked.words[0] == "BRIGADE.ACQUIRE" {
		return each[0]
	}
	return []any{0, queueRetryMs, limit, "queue_full", each, nil, nil}
}

func shorter(a, b time.Duration) time.Duration {
	if a < b {
		return a
	}
	return b
}

func longer(a, b time.Duration) time.Duration {
	return -shorter(-a, -b)
}

// watch finds out whether a node still answers. All calls that wait there share its PINGs.
type watch struct {
	mutex       sync.Mutex
	isChecking  bool
	due, lostAt time.Time
}

// isLost is whether a request of that time should leave the node. It begins a check if one is due.
func (n *node) isLost(since time.Time) bool {
	w := &n.watch
	w.mutex.Lock()
	defer w.mutex.Unlock()
	isLost, now := w.lostAt.After(since), time.Now()
	if !isLost && !w.isChecking && !now.Before(w.due) {
		w.isChecking, w.due = true, now.Add(watching)
		go n.check()
	}
	return isLost
}

func (n *node) check() {
	isLost := true
	for i := 0; i < pings && isLost; i++ {
		silent, is := n.connection(watching, false).ping(context.Background(), watching).(silence)
		isLost = is && !silent.isShort
	}
	if isLost {
		n.setFailed(time.Now().Add(leftAlone))
	}
	n.watch.mutex.Lock()
	defer n.watch.mutex.Unlock()
	if n.watch.isChecking = false; isLost {
		n.watch.lostAt = time.Now()
	}
}
