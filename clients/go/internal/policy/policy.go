// Package policy reads the header RateLimit-Policy.
package policy

import (
	"strconv"
	"strings"
)

const quotaSeconds = 3590

// IsQuota is whether the limit takes about an hour or more to refill, and whether the header shows that.
func IsQuota(header, limit string) (isQuota, isShown bool) {
	_, terms, _ := strings.Cut(header, `"`+limit+`";`)
	terms, _, _ = strings.Cut(terms, ",")
	_, window, isShown := strings.Cut(terms, ";w=")
	seconds, _ := strconv.ParseFloat(window, 64)
	return seconds >= quotaSeconds, isShown
}
