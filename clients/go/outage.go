package brigade

import (
	"context"
	"sync"
	"sync/atomic"
	"time"
)

const (
	probing  = time.Second     // of silence before a probe, between two probes, and for their answers
	skipping = 2 * time.Second // after a probe that found silence
)

// outage spares calls their timeout at a node that stays silent. Probes in the background find out when that is over.
type outage struct {
	replies  atomic.Int64
	isSilent atomic.Bool // any reply ends that

	mutex              sync.Mutex
	probeAt, skipUntil time.Time
	isProbing          bool
}

func (o *outage) hear() {
	o.replies.Add(1)
	o.isSilent.Store(false)
}

// noteTimeout takes the number of replies before the request.
func (o *outage) noteTimeout(replies int64) {
	o.mutex.Lock()
	defer o.mutex.Unlock()
	if o.replies.Load() == replies && !o.isSilent.Swap(true) {
		o.probeAt, o.skipUntil = time.Now().Add(probing), time.Time{}
	}
}

// doubt probes the node without waiting for a request that it misses.
func (o *outage) doubt(n *node) {
	o.mutex.Lock()
	if !o.isSilent.Swap(true) {
		o.skipUntil = time.Time{}
	}
	o.mutex.Unlock()
	o.skips(n)
}

// askUnlessSilent is for a decision that does not wait.
func (c *Client) askUnlessSilent(ctx context.Context, asked *command) (*node, []any, error) {
	return c.ask(ctx, awake(c.inOrder(c.owner(asked), true), asked.timeout), asked)
}

// awake removes the nodes that stay silent. Whoever has a long timeout wants all asked.
func awake(all []*node, timeout time.Duration) []*node {
	nodes := all[:0]
	for _, n := range all {
		if timeout >= probing || !n.outage.skips(n) {
			nodes = append(nodes, n)
		}
	}
	return nodes
}

// skips begins a probe if one is due.
func (o *outage) skips(n *node) bool {
	if !o.isSilent.Load() {
		return false
	}
	o.mutex.Lock()
	defer o.mutex.Unlock()
	now := time.Now()
	if !o.isProbing && !now.Before(o.probeAt) {
		o.isProbing, o.probeAt = true, now.Add(probing)
		go o.probe(n)
	}
	return now.Before(o.skipUntil)
}

func (o *outage) probe(n *node) {
	replies := o.replies.Load()
	silent, is := n.connection(probing).ping(context.Background(), probing).(silence)
	o.mutex.Lock()
	defer o.mutex.Unlock()
	if o.isProbing = false; is && !silent.closed && !silent.isShort && o.replies.Load() == replies {
		o.skipUntil = time.Now().Add(skipping)
	}
}
