package brigade

import (
	"container/list"
	"crypto/sha256"
	"fmt"
	"math"
	"regexp"
	"strconv"
	"sync"
	"time"
)

const (
	localBucketsMax = 10_000 // keys of one limit that have a bucket, and as many that have terms of their own
	localKeyMax     = 128    // bytes of a key that is stored as it is
	localSource     = "client"
	localWaitMaxMs  = 5000 // that a refusal tells, since the nodes may be back by then
)

var (
	rateForm    = regexp.MustCompile(`^(\d+(?:\.\d+)?)(k?)(?: ?/ ?| per | every )(\d*) ?(ms|s|m|h|d|w|(?:sec|second|min|minute|hr|hour|day|week)s?)$`)
	percentForm = regexp.MustCompile(`^(\d{1,6}(?:\.\d+)?) ?%$`)
	unitSeconds = map[string]float64{"ms": 0.001, "s": 1, "m": 60, "h": 3600, "d": 86400, "w": 604800} // by the first letter, except for ms
)

// SetLocalRate holds each key of the limit to a rate, such as "100/m" or "5/10s", whenever no node decides. "50%" is that part
// of what the nodes allow, and the limit "*" stands for all. Each client counts by itself. Call it before the first request.
func (c *Client) SetLocalRate(limit, rate string) error {
	var tokens, seconds, percent float64
	if found := percentForm.FindStringSubmatch(rate); found != nil {
		percent, _ = strconv.ParseFloat(found[1], 64)
	}
	if found := rateForm.FindStringSubmatch(rate); found != nil {
		if tokens, _ = strconv.ParseFloat(found[1], 64); found[2] != "" {
			tokens *= 1000
		}
		if seconds = unitSeconds[found[4]]; seconds == 0 {
			seconds = unitSeconds[found[4][:1]]
		}
		if found[3] != "" {
			units, _ := strconv.ParseFloat(found[3], 64)
			seconds *= units
		}
	}
	if pace := tokens / seconds; percent == 0 && (!(pace > 0) || math.IsInf(pace, 1)) {
		return fmt.Errorf("limit %s: expected a local rate such as 100/m, 5/10s or 50%%, not %q", limit, rate)
	}
	c.local.byLimit[limit] = &localRate{share: percent / 100, usual: terms{tokens, tokens / seconds}, ofLimit: terms{1, 1}}
	c.local.isUsed = true
	return nil
}

// latest is a map that drops the entry that was set least recently.
type latest[T any] struct {
	byKey map[string]*list.Element
	order list.List // of keyed[T]
}

type keyed[T any] struct {
	key   string
	value T
}

func (l *latest[T]) remove(key string) (value T, found bool) {
	if entry := l.byKey[key]; entry != nil {
		delete(l.byKey, key)
		return l.order.Remove(entry).(keyed[T]).value, true
	}
	return value, false
}

// add needs a key that it does not have.
func (l *latest[T]) add(key string, value T) {
	if l.byKey == nil {
		l.byKey = map[string]*list.Element{}
	} else if len(l.byKey) >= localBucketsMax {
		l.remove(l.order.Front().Value.(keyed[T]).key)
	}
	key = string([]byte(key)) // a part of a long header would keep all of it alive
	l.byKey[key] = l.order.PushBack(keyed[T]{key, value})
}

func shortKey(key string) string {
	if len(key) > localKeyMax {
		return fmt.Sprintf("%x", sha256.Sum256([]byte(key)))
	}
	return key
}

// localRates decides in place of the nodes. It does no I/O.
type localRates struct {
	isUsed  bool
	mutex   sync.Mutex
	byLimit map[string]*localRate
}

type localRate struct {
	share   float64       // of the limit's terms; 0: the program has named a rate
	usual   terms         // without a size until the nodes have told what a share is of
	ofLimit terms         // this and those of the keys are as the nodes have told them
	ofKeys  latest[terms] // only those that differ
	traits  traits        // if the limit is blocked, ofLimit is the smallest terms of its keys
	buckets latest[*localBucket]
}

// localTake is what an undecided call has taken from a local rate.
type localTake struct {
	bucket *localBucket // nil: nothing, or it is settled
	ends   float64      // of its entry in a sliding window
}

// bucket returns the key's, filled until now. It has the key's own terms, scaled as the local rate is to the limit's.
func (r *localRate) bucket(key string, now time.Time) *localBucket {
	key, own := shortKey(key), r.ofLimit
	if entry := r.ofKeys.byKey[key]; entry != nil {
		own = entry.Value.(keyed[terms]).value
	}
	b, found := r.buckets.remove(key)
	if slides := r.traits.kind == "sliding"; !found || b.slides != slides {
		b = &localBucket{madeAt: now, slides: slides}
	}
	r.buckets.add(key, b)
	b.terms = terms{math.Max(1, r.usual.size*(own.size/r.ofLimit.size)), r.usual.perSecond * (own.perSecond / r.ofLimit.perSecond)}
	b.advance(now)
	return b
}

// learn takes what the nodes have told for one key.
func (r *localRate) learn(key string, own, ofLimit terms, told traits) {
	if told.isBlocked && r.traits.isBlocked {
		ofLimit = terms{min(own.size, r.ofLimit.size), min(own.perSecond, r.ofLimit.perSecond)}
	}
	if r.ofLimit, r.traits = ofLimit, told; r.share > 0 {
		r.usual = terms{r.share * ofLimit.size, r.share * ofLimit.perSecond}
	}
	if r.ofKeys.remove(key); own != ofLimit || told.isBlocked {
		r.ofKeys.add(key, own)
	}
}

// of needs the mutex.
func (l *localRates) of(limit string) *localRate {
	if all := l.byLimit["*"]; all != nil && l.byLimit[limit] == nil {
		l.byLimit[limit] = &localRate{share: all.share, usual: all.usual, ofLimit: all.ofLimit}
	}
	return l.byLimit[limit]
}

func (l *localRates) count(parts []taking, counts func(*localRate) bool) (count int) {
	if l.isUsed {
		l.mutex.Lock()
		defer l.mutex.Unlock()
		for _, part := range parts {
			if rate := l.of(part.limit); rate != nil && counts(rate) {
				count++
			}
		}
	}
	return count
}

func (l *localRates) needsTerms(parts []taking) bool {
	return l.count(parts, func(*localRate) bool { return true }) > 0
}

func (l *localRates) covered(parts []taking) int {
	return l.count(parts, func(rate *localRate) bool { return rate.usual.size > 0 })
}

func (l *localRates) learn(parts []taking, answer []any) {
	if !l.isUsed {
		return
	}
	l.mutex.Lock()
	defer l.mutex.Unlock()
	for i, one := range resultsOf(answer) {
		rate, fields, key := l.of(parts[i].limit), one.([]any), shortKey(parts[i].key)
		if rate == nil || len(fields) < 10 || fields[9] == nil {
			continue
		}
		var told [4]float64
		for j := range told {
			told[j], _ = strconv.ParseFloat(fields[9].([]any)[j].(string), 64)
		}
		rate.learn(key, terms{told[0], told[1]}, terms{told[2], told[3]}, traitsOf(fields))
	}
}

func (l *localRates) reset(limit, key string) {
	l.mutex.Lock()
	defer l.mutex.Unlock()
	if rate := l.byLimit[limit]; rate != nil {
		rate.buckets.remove(shortKey(key))
	}
}

// take takes the tokens of all parts that have a rate, or of none. A refusal has only the result with the longest wait.
func (l *localRates) take(parts []taking, now time.Time) Decisions {
	l.mutex.Lock()
	defer l.mutex.Unlock()
	all, wanted := undecidedAll(true, len(parts)), map[*localBucket]float64{}
	refusal, longest := Decisions{}, -1.0
	for i, part := range parts {
		rate := l.of(part.limit)
		if rate == nil || rate.usual.size == 0 {
			continue
		}
		b, cost := rate.bucket(part.key, now), tokensOf(part.cost)
		wanted[b] += cost // a bucket may be named twice
		left := b.left() - wanted[b]
		one := Decision{Remaining: int(max(0, b.left()+rounding)), RetryAfterMs: -2, ResetAfterMs: -1, Source: localSource, Reason: "too_costly"}
		if cost >= 0 && left >= -rounding {
			all.Results[i].Source, all.Results[i].Remaining = localSource, int(left+rounding)
			all.Results[i].admission = &admission{local: localTake{bucket: b}}
			continue
		}
		wait := math.Inf(1)
		if cost >= 0 && cost <= b.size+rounding {
			wait = b.secondsFor(-left)
			one.Reason, one.RetryAfterMs = "empty", int(min(math.Ceil(1000*wait), localWaitMaxMs))
		}
		if wait > longest {
			longest = wait
			refusal = Decisions{RetryAfterMs: one.RetryAfterMs, RefusedBy: part.limit, Reason: one.Reason, Results: []Decision{one}}
		}
	}
	if refusal.Results != nil {
		return refusal
	}
	for i, one := range all.Results {
		if a := one.admission; a != nil {
			a.local.ends = a.local.bucket.take(tokensOf(parts[i].cost))
		}
	}
	return all
}

// charge takes tokens that were used already.
func (l *localRates) charge(part taking, now time.Time) {
	l.mutex.Lock()
	defer l.mutex.Unlock()
	if rate, cost := l.of(part.limit), tokensOf(part.cost); rate != nil && rate.usual.size > 0 && cost > 0 {
		rate.bucket(part.key, now).take(cost)
	}
}

// settle follows the real cost of a call, once. One that has reserved nothing can only be taken back in full.
func (l *localRates) settle(a *admission, cost string, now time.Time) {
	l.mutex.Lock()
	defer l.mutex.Unlock()
	taken, used := a.local, tokensOf(cost)
	if a.local.bucket = nil; taken.bucket == nil || !(used == 0 || used > 0 && a.reserve) {
		return
	}
	rate, excess := l.of(a.limit), used-tokensOf(a.cost)
	if b := rate.bucket(a.key, now); excess > 0 && !rate.traits.freeOverdraft {
		b.take(excess)
	} else if excess < 0 && b == taken.bucket { // otherwise the key was reset or forgotten meanwhile
		b.giveBack(-excess, taken.ends)
	}
}

// tokensOf reads a command's cost. It returns NaN for none.
func tokensOf(cost string) float64 {
	if tokens, err := strconv.ParseFloat(cost, 64); err == nil {
		return tokens
	}
	return math.NaN()
}
