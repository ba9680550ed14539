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

// freeing tells a middleware which keys are about to get a slot back: a customer's next request can overtake the settlement of its last.
type freeing struct {
	mutex   sync.Mutex
	buckets map[string]*bucket
}

type bucket struct {
	underWay atomic.Int64
	freedAt  atomic.Pointer[time.Time]
}

func (f *freeing) of(part brigade.Part) *bucket {
	if len(part.Key) > keptBytes {
		part.Key = part.Key[:keptBytes]
	}
	name := part.Limit + " " + part.Key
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

func (f *freeing) note(part brigade.Part, settled <-chan struct{}) {
	b := f.of(part)
	b.underWay.Add(1)
	go func() {
		<-settled
		now := time.Now()
		b.freedAt.Store(&now)
		b.underWay.Add(-1)
	}()
}

// hasFreed is whether a settlement has ended since asked. It waits until ends for one that is under way.
func (f *freeing) hasFreed(part brigade.Part, asked, ends time.Time) bool {
	for b := f.of(part); time.Now().Before(ends); time.Sleep(time.Millisecond) {
		underWay := b.underWay.Load()
		if at := b.freedAt.Load(); at != nil && !at.Before(asked) {
			return true
		} else if underWay == 0 {
			break
		}
	}
	return false
}
