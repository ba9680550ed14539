package brigade

import (
	"strconv"
	"strings"
	"sync"
	"time"
)

const (
	leadersLast = 250 * time.Millisecond // after which the shards' leaders are fetched again
	factsLast   = 10 * time.Second       // the same for a node's id and for a limit's seed and kind
	limitsMax   = 4096                   // CL.THROTTLE makes a limit of every set of numbers; beyond this many, all are forgotten
	noLeader    = "-"
)

// routes finds the configured node that owns a key, from the nodes' replies to CLIENT ROUTE. It does no I/O.
// A wrong route is harmless, because every node forwards a request to its owner.
type routes struct {
	mutex      sync.Mutex
	nodes      []*node
	identities map[*node]*identity
	byID       map[string]*node
	limits     map[string]*limitRoute
	leaders    owners // by shard
	deputies   owners // of the region, for regional limits
}

type owners struct {
	ids     []string
	expires time.Time
}

type identity struct {
	id      string // empty: unknown, or the node tells no routes
	expires time.Time
}

type limitRoute struct {
	expires         time.Time
	hasOwner        bool
	seed, placement uint64
}

func newRoutes(nodes []*node) *routes {
	r := &routes{nodes: nodes, identities: map[*node]*identity{}, limits: map[string]*limitRoute{}}
	for _, n := range nodes {
		r.identities[n] = &identity{}
	}
	return r
}

// owner returns the node to ask first, or nil for any. For a leader that matches no node, it returns one that may be it.
func (r *routes) owner(name, key string, now time.Time) *node {
	r.mutex.Lock()
	defer r.mutex.Unlock()
	leader := r.leader(name, key)
	if leader == noLeader {
		return nil
	}
	if found := r.byID[leader]; found != nil {
		return found
	}
	for _, n := range r.nodes {
		if !r.identities[n].expires.After(now) && !n.failed().After(now) {
			return n
		}
	}
	return nil
}

// leader requires the mutex.
func (r *routes) leader(name, key string) string {
	limit := r.limits[name]
	if limit == nil || !limit.hasOwner || len(key) > hashedMax {
		return noLeader
	}
	place := limit.placement
	if key != "" {
		place ^= high64(key, limit.seed)
	}
	ids := r.ownersOf(limit).ids
	return ids[place%uint64(len(ids))]
}

func (r *routes) ownersOf(limit *limitRoute) *owners {
	if limit.placement == 0 {
		return &r.deputies
	}
	return &r.leaders
}

// decided notes a limit. Routes are fetched only after a decision, so a mistaken name or address fails as it does without.
func (r *routes) decided(name string) {
	r.mutex.Lock()
	defer r.mutex.Unlock()
	if r.limits[name] != nil {
		return
	}
	if len(r.limits) >= limitsMax {
		r.limits = map[string]*limitRoute{}
	}
	r.limits[name] = &limitRoute{}
}

// beginQuery returns whether CLIENT ROUTE should precede this request. If so, it is not due again for a while.
func (r *routes) beginQuery(name string, n *node, now time.Time) bool {
	r.mutex.Lock()
	defer r.mutex.Unlock()
	limit, asked := r.limits[name], r.identities[n]
	if limit == nil {
		return false
	}
	stale := !limit.expires.After(now) || limit.hasOwner && !r.ownersOf(limit).expires.After(now)
	if asked.expires.After(now) && !(stale && asked.id != "") {
		return false
	}
	asked.expires, limit.expires = now.Add(factsLast), now.Add(factsLast)
	if limit.hasOwner {
		r.ownersOf(limit).expires = now.Add(leadersLast)
	}
	return true
}

// learn takes the reply to CLIENT ROUTE. An error means a user who is not told routes.
func (r *routes) learn(name string, n *node, reply any) {
	r.mutex.Lock()
	defer r.mutex.Unlock()
	limit := r.limits[name]
	if limit == nil {
		return
	}
	var fields [4]string // the node's id, seed, placement, leaders
	items, _ := reply.([]any)
	for i := 0; i < len(fields) && i < len(items); i++ {
		fields[i], _ = items[i].(string)
	}
	seed, seedErr := strconv.ParseUint(fields[1], 16, 64)
	placement, placementErr := strconv.ParseUint(fields[2], 16, 64)
	if seedErr == nil && placementErr == nil {
		r.identities[n].id = fields[0]
		limit.seed, limit.placement, limit.hasOwner = seed, placement, fields[3] != ""
		if limit.hasOwner {
			r.ownersOf(limit).ids = strings.Split(fields[3], ",")
		}
	} else {
		r.identities[n].id, limit.expires = "", time.Time{}
	}
	r.byID = make(map[string]*node, len(r.nodes))
	for _, one := range r.nodes {
		r.byID[r.identities[one].id] = one
	}
}
