package brigade

import (
	"crypto/tls"
	"fmt"
	"net"
	"net/url"
	"regexp"
	"strings"
)

const (
	usualPort = "7421"
	hostForm  = `(\[[\w:.%-]+\]|[\pL\pN_.-]+)`
)

var (
	plainForm = regexp.MustCompile(`^` + hostForm + `:([\w+-]+)$`) // the port may be the name of a service
	urlForm   = regexp.MustCompile(`^(?i:redis(s?))://(?:[^:]*:(.*)@)?` + hostForm + `(?::(\d+))?(?:/0?)?$`)
)

// endpoint is where a node listens, and what a connection to it needs.
type endpoint struct {
	address string // HOST:PORT
	token   string
	trust   *tls.Config // nil: in the clear
}

// parseEndpoints names a bad address only by its place, because any part of it may belong to a password.
func parseEndpoints(list, kind string, options Options) (found []endpoint, err error) {
	for i, text := range strings.Split(list, ",") {
		one, isValid := parseEndpoint(strings.TrimSpace(text))
		if !isValid {
			return nil, fmt.Errorf("%s %d: expected HOST:PORT, such as 10.0.0.1:7421, or redis[s]://[:TOKEN@]HOST[:PORT]", kind, i+1)
		}
		if options.Token != "" {
			one.token = options.Token
		}
		if options.TLS != nil {
			one.trust = options.TLS
		}
		found = append(found, one)
	}
	return found, nil
}

func parseEndpoint(text string) (one endpoint, isValid bool) {
	if parts := plainForm.FindStringSubmatch(text); parts != nil {
		return endpoint{address: text}, isPort(parts[2])
	}
	parts := urlForm.FindStringSubmatch(text)
	if parts == nil {
		return one, false
	}
	isSealed, password, host, port := parts[1] != "", parts[2], parts[3], parts[4]
	if port == "" {
		port = usualPort
	}
	if isSealed {
		one.trust = &tls.Config{}
	}
	token, err := url.PathUnescape(password)
	one.address, one.token = strings.Replace(host, "%25", "%", 1)+":"+port, token
	return one, err == nil && isPort(port)
}

func isPort(text string) bool {
	port, err := net.LookupPort("tcp", text)
	return err == nil && port > 0
}
