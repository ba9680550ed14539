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
	b.underWay.Add(1)
	go func() {
		<-settled
		now := time.Now()
		b.freedAt.Store(&now)
		b.underWay.Add(-1)
	}()
}

// hasFreed is whether a settlement that may lift a refusal with this reason has ended since asked. It waits until ends for one that is
// under way.
func (f *freeing) hasFreed(part brigade.Part, reason string, asked, ends time.Time) bool {
	f.mutex.Lock()
	b := f.buckets[bucketName(part)]
	f.mutex.Unlock()
	if b == nil || reason != "no_slot" && !(reason == "empty" && b.refunds.Load()) {
		return false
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
