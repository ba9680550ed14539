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
	localBucketsMax = 10_000 // for one limit
	localKeyMax     = 128    // bytes of a key that is stored as it is
	localSource     = "client"
	rounding        = 1e-9 // tokens that sums of fractions may lose
)

var (
	rateForm    = regexp.MustCompile(`^(\d+(?:\.\d+)?)(k?)(?: ?/ ?| per | every )(\d*) ?(ms|s|m|h|d|w|(?:sec|second|min|minute|hr|hour|day|week)s?)$`)
	unitSeconds = map[string]float64{"ms": 0.001, "s": 1, "m": 60, "h": 3600, "d": 86400, "w": 604800} // by the first letter, except for ms
)

// SetLocalRate holds each key of the limit to a rate, such as "100/m" or "5/10s", whenever no node decides. Each client counts by
// itself. Call it before the first request.
func (c *Client) SetLocalRate(limit, rate string) error {
	var tokens, seconds float64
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
	if pace := tokens / seconds; !(pace > 0) || math.IsInf(pace, 1) {
		return fmt.Errorf("limit %s: expected a local rate such as 100/m or 5/10s, not %q", limit, rate)
	}
	c.local.byLimit[limit] = &localRate{size: math.Max(tokens, 1), perSecond: tokens / seconds, byKey: map[string]*list.Element{}}
	return nil
}

// localRates decides in place of the nodes. It does no I/O.
type localRates struct {
	byLimit map[string]*localRate
	mutex   sync.Mutex // for the buckets
}

type localRate struct {
	size, perSecond float64
	byKey           map[string]*list.Element
	order           list.List // of *localBucket; the last was asked last
}

type localBucket struct {
	key      string
	tokens   float64
	filledAt time.Time
}

// bucket returns the key's, filled until now.
func (r *localRate) bucket(key string, now time.Time) *localBucket {
	if len(key) > localKeyMax {
		key = fmt.Sprintf("%x", sha256.Sum256([]byte(key)))
	}
	if r.byKey[key] == nil {
		if len(r.byKey) >= localBucketsMax {
			delete(r.byKey, r.order.Remove(r.order.Front()).(*localBucket).key)
		}
		key = string([]byte(key)) // a part of a long header would keep all of it alive
		r.byKey[key] = r.order.PushBack(&localBucket{key, r.size, now})
	}
	r.order.MoveToBack(r.byKey[key])
	b := r.byKey[key].Value.(*localBucket)
	if now.After(b.filledAt) {
		b.tokens, b.filledAt = math.Min(r.size, b.tokens+now.Sub(b.filledAt).Seconds()*r.perSecond), now
	}
	return b
}

func (l *localRates) covers(parts []taking) bool {
	for _, part := range parts {
		if l.byLimit[part.limit] == nil {
			return false
		}
	}
	return true
}

func (l *localRates) reset(limit, key string, now time.Time) {
	l.mutex.Lock()
	defer l.mutex.Unlock()
	if rate := l.byLimit[limit]; rate != nil {
		rate.bucket(key, now).tokens = rate.size
	}
}

// take takes the tokens of all parts that have a rate, or of none. A refusal has only the result with the longest wait.
func (l *localRates) take(parts []taking, now time.Time) Decisions {
	l.mutex.Lock()
	defer l.mutex.Unlock()
	all, left := undecidedAll(true, len(parts)), map[*localBucket]float64{}
	var refusal Decisions
	for i, part := range parts {
		rate := l.byLimit[part.limit]
		if rate == nil {
			continue
		}
		b := rate.bucket(part.key, now)
		if _, isNamedTwice := left[b]; !isNamedTwice {
			left[b] = b.tokens
		}
		cost, _ := strconv.ParseFloat(part.cost, 64)
		left[b] -= cost
		one := Decision{Remaining: int(b.tokens + rounding), RetryAfterMs: -2, ResetAfterMs: -1, Source: localSource, Reason: "too_costly"}
		if cost >= 0 && left[b] >= -rounding {
			all.Results[i].Source, all.Results[i].Remaining = localSource, int(left[b]+rounding)
			continue
		} else if cost >= 0 && cost <= rate.size {
			one.Reason, one.RetryAfterMs = "empty", int(math.Ceil(-1000*left[b]/rate.perSecond))
		}
		if uint(one.RetryAfterMs) > uint(refusal.RetryAfterMs) { // -2 is the longest
			refusal = Decisions{RetryAfterMs: one.RetryAfterMs, RefusedBy: part.limit, Reason: one.Reason, Results: []Decision{one}}
		}
	}
	if refusal.Results != nil {
		return refusal
	}
	for b, tokens := range left {
		b.tokens = tokens
	}
	return all
}
