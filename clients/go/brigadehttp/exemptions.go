package brigadehttp

import (
	"net/url"
	"strings"
)

// isSkipped needs the rule to fit the decoded path and the path as it was sent, because routers differ in which they use.
func isSkipped(rule string, target *url.URL) bool {
	return fits(rule, target.Path) && (target.RawPath == "" || fits(rule, target.RawPath))
}

func fits(rule, path string) bool {
	// Something behind the middleware may resolve the dots.
	isBelow := strings.HasSuffix(rule, "*") && strings.HasPrefix(path, strings.TrimRight(rule, "*")) && !strings.Contains(path, "..")
	return isBelow || rule == path || rule == path+"/**"
}
