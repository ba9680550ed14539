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

// outage spares calls their timeout while all nodes are silent. Probes in the background find out when that is over.
type outage struct {
	replies  atomic.Int64 // of all nodes
	isSilent atomic.Bool  // any reply ends that

	mutex              sync.Mutex
	probeAt, skipUntil time.Time
	isProbing          bool
}

func (o *outage) hear() {
	o.replies.Add(1)
	o.isSilent.Store(false)
}

// askUnlessSilent is for a decision that does not wait. Whoever has a long timeout wants the nodes asked.
func (c *Client) askUnlessSilent(ctx context.Context, asked *command) (*node, []any, error) {
	o, isHurried := &c.outage, asked.timeout < probing
	if isHurried && o.isSilent.Load() && o.skips(c.nodes) {
		return nil, nil, ctx.Err()
	}
	replies := o.replies.Load()
	n, answer, err := c.ask(ctx, c.inOrder(c.owner(asked), true), asked)
	if isHurried && asked.timedOut && o.replies.Load() == replies {
		o.mutex.Lock()
		defer o.mutex.Unlock()
		if !o.isSilent.Swap(true) {
			o.probeAt, o.skipUntil = time.Now().Add(probing), time.Time{}
		}
	}
	return n, answer, err
}

// skips begins a probe if one is due.
func (o *outage) skips(nodes []*node) bool {
	o.mutex.Lock()
	defer o.mutex.Unlock()
	now := time.Now()
	if !o.isProbing && !now.Before(o.probeAt) {
		o.isProbing, o.probeAt = true, now.Add(probing)
		go o.probe(nodes)
	}
	return now.Before(o.skipUntil)
}

func (o *outage) probe(nodes []*node) {
	replies, pongs, timedOut := o.replies.Load(), make(chan any), false
	for _, n := range nodes {
		go func(n *node) { pongs <- n.connection(probing, false).ping(context.Background(), probing) }(n)
	}
	for range nodes {
		silent, is := (<-pongs).(silence)
		timedOut = timedOut || is && !silent.closed && !silent.isShort
	}
	o.mutex.Lock()
	defer o.mutex.Unlock()
	if o.isProbing = false; timedOut && o.replies.Load() == replies {
		o.skipUntil = time.Now().Add(skipping)
	}
}
