package brigadehttp

import (
	"net/http"
	"regexp"
	"strconv"
	"strings"

	"brigade"
)

const (
	xLimit     = "X-RateLimit-Limit"
	xRemaining = "X-RateLimit-Remaining"
	xReset     = "X-RateLimit-Reset"
)

// shownForm reads a limit's item of RateLimit-Policy, followed by that of RateLimit. A limit with only slots has no t.
var shownForm = regexp.MustCompile(`^"(.+)";q=(\d+);w=.*;r=(\d+);t=(\d+)`)

// setXRateLimit shows the limit that refuses, or else the one with the fewest tokens, which may be an earlier middleware's.
func setXRateLimit(header http.Header, decisions brigade.Decisions) {
	policies, states := strings.Split(decisions.Headers["RateLimit-Policy"], ", "), strings.Split(decisions.Headers["RateLimit"], ", ")
	fewest, err := strconv.ParseInt(header.Get(xRemaining), 10, 64)
	isShown := err == nil && decisions.Admitted
	for i := 0; i < len(policies) && i < len(states); i++ {
		found := shownForm.FindStringSubmatch(policies[i] + states[i])
		if found == nil {
			continue
		}
		remaining, _ := strconv.ParseInt(found[3], 10, 64)
		refuses, reset := found[1] == decisions.RefusedBy, found[4]
		if isShown && remaining >= fewest && !refuses {
			continue
		}
		if refuses && decisions.RetryAfterMs > 0 {
			reset = strconv.Itoa((decisions.RetryAfterMs + 999) / 1000)
		}
		header.Set(xLimit, found[2])
		header.Set(xRemaining, found[3])
		header.Set(xReset, reset)
		if refuses {
			return
		}
		isShown, fewest = true, remaining
	}
}
