package brigadehttp

import (
	"sync"
	"sync/atomic"
	"time"

	"brigade"
)

const (
	bucketsMax = 4096 // beyond this many, all are forgotten
	keptBytes  = 128  // of a key
)

// freeing tells a middleware which keys are about to get a slot or tokens back: a customer's next request can overtake the settlement of its last.
type freeing struct {
	mutex   sync.Mutex
	buckets map[string]*bucket
}

type bucket struct {
	underWay atomic.Int64
	refunds  atomic.Bool // its settlements may give tokens back, and not only slots
	isQueued atomic.Bool // a strict quota's refund may still be in the backlog
	freedAt  atomic.Pointer[time.Time]
}

func bucketName(part brigade.Part) string {
	return part.Limit + " " + part.Key[:min(len(part.Key), keptBytes)]
}

func (f *freeing) of(part brigade.Part) *bucket {
	name := bucketName(part)
	f.mutex.Lock()
	defer f.mutex.Unlock()
	if f.buckets[name] == nil {
		if f.buckets == nil || len(f.buckets) >= bucketsMax {
			f.buckets = map[string]*bucket{}
		}
		f.buckets[name] = &bucket{}
	}
	return f.buckets[name]
}

func (f *freeing) note(part brigade.Part, refunds bool, settled <-chan struct{}) {
	b := f.of(part)
	if refunds {
		b.refunds.Store(true)
	}
	select {
	case <-settled: // it had no reservation to settle
		if refunds {
			b.isQueued.Store(true)
		}
	default:
	}
	b.follow(func() { <-settled })
}

// follow counts a settlement as under way until await returns.
func (b *bucket) follow(await func()) {
	b.underWay.Add(1)
	go func() {
		await()
		now := time.Now()
		b.freedAt.Store(&now)
		b.underWay.Add(-1)
	}()
}

// hasFreed is whether a settlement that may lift a refusal with this reason has ended since asked. It waits until ends for one that is
// under way. A refund in the backlog needs flush, since the courier may pause for longer than that.
func (f *freeing) hasFreed(part brigade.Part, reason string, asked, ends time.Time, flush func()) bool {
	f.mutex.Lock()
	b := f.buckets[bucketName(part)]
	f.mutex.Unlock()
	if b == nil || reason != "no_slot" && !(reason == "empty" && b.refunds.Load()) {
		return false
	}
	if reason == "empty" && b.isQueued.Swap(false) {
		b.follow(flush)
	}
	for ; time.Now().Before(ends); time.Sleep(time.Millisecond) {
		underWay := b.underWay.Load()
		if at := b.freedAt.Load(); at != nil && !at.Before(asked) {
			return true
		} else if underWay == 0 {
			break
		}
	}
	return false
}
