package brigade

import (
	"strings"
	"sync"
	"sync/atomic"
	"time"
)

// To one node. Requests share them when there are more: a thousand at once must not open a thousand.
const connectionsMax = 16

// A server's own node may decide nothing for so long before it counts as failed.
const grace = time.Second

type node struct {
	endpoint
	isFallback  bool  // its connections say CLIENT REMOTE
	remote      *node // the same address as a fallback, for the outcomes of another node's requests
	mutex       sync.Mutex
	failedUntil time.Time // zero: it answered last time
	lateSince   time.Time // its first failure since it last answered; zero: none
	trouble     string    // why it last gave no decision
	connections []*connection
	outage      outage
	isOwn       atomic.Bool // it is the only node before the fallback, and a middleware asks its ceiling

	openingTook atomic.Int64 // nanoseconds, for its latest connection
	shortUntil  atomic.Int64 // in Unix nanoseconds: see sparing
}

func newNode(at endpoint) *node {
	remote := &node{endpoint: at, isFallback: true}
	remote.remote = remote
	return &node{endpoint: at, remote: remote}
}

func (n *node) failed() time.Time {
	n.mutex.Lock()
	defer n.mutex.Unlock()
	return n.failedUntil
}

func (n *node) setFailed(until time.Time) {
	n.mutex.Lock()
	defer n.mutex.Unlock()
	if n.failedUntil = until; until.IsZero() {
		n.lateSince, n.trouble = time.Time{}, ""
	}
}

// noteFailure lets a server's own node keep its place while it may only be late, because the fallback applies no ceiling.
func (n *node) noteFailure(isGone bool) {
	n.mutex.Lock()
	defer n.mutex.Unlock()
	now := time.Now()
	if n.lateSince.IsZero() {
		n.lateSince = now
	}
	if isGone || !n.isOwn.Load() || now.Sub(n.lateSince) >= grace {
		n.failedUntil = now.Add(leftAlone)
	}
}

func (n *node) hasFailedFor(lasts time.Duration) bool {
	n.mutex.Lock()
	defer n.mutex.Unlock()
	return !n.lateSince.IsZero() && time.Since(n.lateSince) >= lasts
}

func (n *node) noteTrouble(told any) {
	n.mutex.Lock()
	defer n.mutex.Unlock()
	n.trouble = "no answer in time"
	if wrong, is := told.(failure); is {
		n.trouble = string(wrong)
	} else if silent, _ := told.(silence); silent.closed {
		n.trouble = silent.cause.Error()
	}
}

func troubles(nodes []*node) string {
	var causes []string
	for _, n := range nodes {
		n.mutex.Lock()
		if n.trouble != "" {
			causes = append(causes, n.address+": "+n.trouble)
		}
		n.mutex.Unlock()
	}
	if causes == nil {
		return "no answer in time"
	}
	return strings.Join(causes, "; ")
}

// expectsHolding is whether an answer that nobody waits for may still call for a settlement.
func (n *node) expectsHolding() bool {
	n.mutex.Lock()
	defer n.mutex.Unlock()
	for _, c := range n.connections {
		if c.expectsHolding() {
			return true
		}
	}
	return false
}

// connection returns the one with the fewest requests.
func (n *node) connection(patience time.Duration) *connection {
	n.mutex.Lock()
	defer n.mutex.Unlock()
	var best *connection
	isBestOpen := false
	least, free, kept := 0, 0, n.connections[:0]
	for _, c := range n.connections {
		if c.isClosed() {
			continue
		}
		load, can := c.load()
		kept = append(kept, c)
		if can {
			free++
			if isOpen := c.isOpen(); best == nil || isOpen && !isBestOpen || isOpen == isBestOpen && load < least {
				best, least, isBestOpen = c, load, isOpen
			}
		}
	}
	n.connections = kept
	if best == nil || least > 0 && free < connectionsMax && !n.isShort() {
		n.connections = append(n.connections, open(n, patience))
		if !isBestOpen || n.openingTook.Load() < int64(patience/2) { // otherwise it is for later calls
			best = n.connections[len(n.connections)-1]
		}
	}
	return best
}

func (n *node) closeIdle() {
	n.mutex.Lock()
	defer n.mutex.Unlock()
	for _, c := range n.connections {
		if load, _ := c.load(); load == 0 {
			if _, isIdle := c.age(); isIdle {
				c.close(nil)
			}
		}
	}
}

func (n *node) close() {
	n.mutex.Lock()
	defer n.mutex.Unlock()
	for _, c := range n.connections {
		c.close(nil)
	}
	n.connections = nil
}
