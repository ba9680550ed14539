package brigadehttp

import (
	"log"
	"strconv"
	"strings"
	"sync"
	"sync/atomic"

	"brigade"
)

const quotaSeconds = 3590 // a limit that takes about an hour or more to refill is a quota

// hasRouteLimits is the process's, because a route's limit may have another client than the middleware before it.
var hasRouteLimits atomic.Bool

// quotas learns from RateLimit-Policy which limits of a middleware are quotas.
type quotas struct {
	isQuota sync.Map // by name; absent: unknown
	warned  sync.Map // limits that were asked without a key
}

// refundable reserves what may be a quota, so that a route's refusal can take it back. A short rate is not worth a settlement.
func (q *quotas) refundable(parts []brigade.Part, adapts func(string) bool) []brigade.Part {
	if !hasRouteLimits.Load() {
		return parts
	}
	parts = append([]brigade.Part(nil), parts...)
	for i, part := range parts {
		isQuota, _ := q.isQuota.Load(part.Limit)
		parts[i].Reserve = part.Reserve || isQuota != false && !adapts(part.Limit) // a ceiling may show no policy
	}
	return parts
}

func (q *quotas) note(part brigade.Part, policy string) {
	if part.Key != noKey && !hasRouteLimits.Load() {
		return
	}
	kind := "bucket"
	for _, item := range strings.Split(policy, ", ") {
		_, window, hasRate := strings.Cut(item, ";w=")
		if !hasRate || !strings.HasPrefix(item, `"`+part.Limit+`";`) {
			continue
		}
		if seconds, _ := strconv.ParseFloat(window, 64); seconds >= quotaSeconds {
			kind = "quota"
			q.isQuota.Store(part.Limit, true)
		} else { // another key may have the terms of a quota
			q.isQuota.LoadOrStore(part.Limit, false)
		}
	}
	if part.Key != noKey {
		return
	}
	if _, isKnown := q.warned.LoadOrStore(part.Limit, true); !isKnown {
		log.Printf("brigade: limit %s: requests without a key share one %s, and are all refused once it is used up: "+
			"authenticate before the limiter, or skip them", part.Limit, kind)
	}
}
