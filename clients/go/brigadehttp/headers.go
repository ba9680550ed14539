package brigadehttp

import (
	"net/http"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"time"

	"brigade"
)

var (
	suffixForm = regexp.MustCompile(`^-[A-Za-z0-9-]{1,32}$`)
	// shownForm reads a limit's item of RateLimit-Policy, followed by that of RateLimit. A limit with only slots has no t.
	shownForm = regexp.MustCompile(`^".+";q=(\d+);w=.*;r=(\d+);t=(\d+)`)
	setNames  = [3]string{"X-Ratelimit-Limit", "X-Ratelimit-Remaining", "X-Ratelimit-Reset"}
)

// limitSet is the three X-RateLimit headers with one suffix. They make sense only together.
type limitSet struct {
	suffix    string    // in lower case
	values    [3]string // in the order of setNames; empty: another limiter has left it out
	remaining float64
	isRefusal bool
}

// showLimits adds the headers of a decision. It returns the sets that the response must still have when it begins.
func (g *gate) showLimits(header http.Header, limits []*Limit, decisions brigade.Decisions) (sets []limitSet) {
	if decisions.Headers == nil || decisions.Reason == serverBusy {
		return nil
	}
	policy, state := decisions.Headers["RateLimit-Policy"], decisions.Headers["RateLimit"]
	if g.XRateLimit || slices.ContainsFunc(limits, func(limit *Limit) bool { return limit.Suffix != "" || limit.NoHeaders }) {
		policy, state, sets = g.sortItems(strings.Split(policy, ", "), strings.Split(state, ", "), limits, decisions)
	}
	if !g.NoHeaders && policy != "" {
		header.Add("RateLimit-Policy", policy)
		header.Add("RateLimit", state)
	}
	for i := range sets { // some frameworks' adapters write past a middleware's ResponseWriter
		sets[i].merge(header)
	}
	return sets
}

// sortItems returns the two headers without the hidden limits, and a set for each suffix. The items are in the order of the limits,
// but a node leaves some out.
func (g *gate) sortItems(policies, states []string, limits []*Limit, decisions brigade.Decisions) (policy, state string, sets []limitSet) {
	var shownPolicies, shownStates []string
	for i := range min(len(policies), len(states)) {
		at := slices.IndexFunc(limits, func(limit *Limit) bool { return strings.HasPrefix(policies[i], `"`+limit.Name+`";`) })
		if at < 0 {
			continue
		}
		limit := limits[at]
		if limits = slices.Concat(limits[:at], limits[at+1:]); limit.NoHeaders {
			continue
		}
		shownPolicies, shownStates = append(shownPolicies, policies[i]), append(shownStates, states[i])
		set, isShown := g.setOf(limit, policies[i]+states[i], decisions)
		if same := slices.IndexFunc(sets, func(other limitSet) bool { return other.suffix == set.suffix }); isShown && same < 0 {
			sets = append(sets, set)
		} else if isShown && set.beats(sets[same]) {
			sets[same] = set
		}
	}
	return strings.Join(shownPolicies, ", "), strings.Join(shownStates, ", "), sets
}

func (g *gate) setOf(limit *Limit, items string, decisions brigade.Decisions) (set limitSet, isShown bool) {
	found := shownForm.FindStringSubmatch(items)
	if found == nil || !g.XRateLimit && limit.Suffix == "" {
		return set, false
	}
	set = limitSet{suffix: strings.ToLower(limit.Suffix), isRefusal: limit.Name == decisions.RefusedBy}
	set.remaining, _ = strconv.ParseFloat(found[2], 64)
	reset, _ := strconv.ParseInt(found[3], 10, 64)
	if set.isRefusal && decisions.RetryAfterMs > 0 {
		reset = (int64(decisions.RetryAfterMs) + 999) / 1000
	}
	if g.XRateLimitUnix { // rounded up, so that a visitor who waits until then is not early
		reset += time.Now().Add(time.Second - 1).Unix()
	}
	set.values = [3]string{found[1], found[2], strconv.FormatInt(reset, 10)}
	return set, true
}

func (s limitSet) beats(other limitSet) bool {
	if s.isRefusal != other.isRefusal {
		return s.isRefusal
	}
	return s.remaining < other.remaining
}

// merge leaves one set with this suffix in the header: a refusal's, or else the one with the fewest left. This set becomes that one.
func (s *limitSet) merge(header http.Header) {
	var others [3][]string
	for name, values := range header {
		if column, suffix := columnOf(name); column >= 0 && strings.EqualFold(suffix, s.suffix) {
			delete(header, name)
			// An earlier merge has put its own value there. A handler's Set replaces that slice, and its Add extends a copy.
			if len(values) > 0 && (&values[0] == &s.values[column] || len(values) > 1 && values[0] == s.values[column]) {
				values = values[1:]
			}
			others[column] = append(others[column], values...)
		}
	}
	for i, text := range others[1] {
		remaining, err := strconv.ParseFloat(strings.TrimSpace(text), 64)
		if other := (limitSet{suffix: s.suffix, remaining: remaining}); err == nil && remaining >= 0 && other.beats(*s) {
			for column, values := range others {
				if i < len(values) {
					other.values[column] = values[i]
				}
			}
			*s = other
		}
	}
	for column, value := range s.values {
		if value != "" {
			header[http.CanonicalHeaderKey(setNames[column]+s.suffix)] = s.values[column : column+1 : column+1]
		}
	}
}

// columnOf returns the place of a header in setNames, or -1. A handler may have spelled its name in any way.
func columnOf(name string) (column int, suffix string) {
	for column, known := range setNames {
		if len(name) >= len(known) && strings.EqualFold(name[:len(known)], known) {
			return column, name[len(known):]
		}
	}
	return -1, ""
}

// mergeSets is for a response that begins. A later limiter's refusal keeps its set, however many tokens that shows.
func (w *watchedResponse) mergeSets() {
	for i := range w.sets {
		if refusal := w.refusalSet.Load(); refusal != nil && refusal.suffix == w.sets[i].suffix {
			w.sets[i] = *refusal
		}
		w.sets[i].merge(w.Header())
	}
	w.sets = nil
}

// tellOuter shows the set of a refusal to the middlewares before this one.
func tellOuter(r *http.Request, sets []limitSet) {
	for _, set := range sets {
		for costs := costsOf(r); costs != nil && set.isRefusal; costs = costs.outer {
			costs.response.refusalSet.Store(&set)
		}
	}
}
