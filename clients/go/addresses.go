package brigade

import (
	"net/netip"
	"strings"
)

const visitorPrefix = 64 // one visitor usually has every address of such an IPv6 network

// IPv6 networks whose addresses carry an IPv4 address: where its bytes begin, and what they are XORed with.
var carriers = []struct {
	network netip.Prefix
	at      int
	mask    byte
}{
	{netip.MustParsePrefix("::ffff:0:0:0/96"), 12, 0}, // translated
	{netip.MustParsePrefix("::/96"), 12, 0},           // compatible
	{netip.MustParsePrefix("64:ff9b::/96"), 12, 0},    // NAT64
	{netip.MustParsePrefix("2001::/32"), 12, 0xff},    // Teredo
	{netip.MustParsePrefix("2002::/16"), 2, 0},        // 6to4
}

var (
	notCompatible = netip.MustParsePrefix("::/104")         // such as ::1
	localNAT64    = netip.MustParsePrefix("64:ff9b:1::/48") // its operator chooses where the IPv4 address is
)

// Visitors says who counts as one visitor. With the zero value, that is the peer of the socket: its IPv4 address, or its /64.
type Visitors struct {
	Proxies    int            // how many proxies of yours stand before the application
	Trusted    []netip.Prefix // or their address ranges
	IPv4Prefix int            // one visitor has a network of this length; 0: 32
	IPv6Prefix int            // 0: 64
}

// AddressKey turns a visitor's address, such as a request's RemoteAddr, into the key that /v1/check uses for it: an IPv4
// address, also one inside an IPv6 address, or the IPv6 address's /64. A port is dropped. Other text is returned as it is.
func AddressKey(address string) string {
	return Visitors{}.Key(address)
}

// Key is AddressKey with these settings. forwardedFor has the lines of the request's X-Forwarded-For.
func (v Visitors) Key(peer string, forwardedFor ...string) string {
	parsed := parseAddress(v.forwarded(peer, strings.Join(forwardedFor, ",")))
	if !parsed.IsValid() {
		parsed = parseAddress(peer)
	}
	if !parsed.IsValid() {
		return peer
	}
	if localNAT64.Contains(parsed) {
		return parsed.String()
	}
	for _, carrier := range carriers {
		if carrier.network.Contains(parsed) && !notCompatible.Contains(parsed) {
			var inner [4]byte
			for i := range inner {
				inner[i] = parsed.As16()[carrier.at+i] ^ carrier.mask
			}
			parsed = netip.AddrFrom4(inner)
		}
	}
	length, usual := v.IPv6Prefix, visitorPrefix
	if parsed.Is4() {
		length, usual = v.IPv4Prefix, parsed.BitLen()
	}
	if length <= 0 {
		length = usual
	}
	if length >= parsed.BitLen() {
		return parsed.String()
	}
	return netip.PrefixFrom(parsed, length).Masked().String()
}

// forwarded is the last hop that is no trusted proxy, or else the first.
func (v Visitors) forwarded(peer, lines string) string {
	hop := peer
	for more, passed := lines != "", 0; more && v.isProxy(hop, passed); passed++ {
		comma := strings.LastIndexByte(lines, ',')
		hop = strings.TrimSpace(lines[comma+1:])
		if more = comma >= 0; more {
			lines = lines[:comma]
		}
	}
	return hop
}

func (v Visitors) isProxy(hop string, passed int) bool {
	for _, trusted := range v.Trusted {
		if trusted.Contains(parseAddress(hop)) {
			return true
		}
	}
	return len(v.Trusted) == 0 && passed < v.Proxies
}

func parseAddress(host string) netip.Addr {
	if end := strings.IndexByte(host, ']'); end > 0 && host[0] == '[' {
		host = host[1:end]
	} else if strings.Count(host, ":") == 1 {
		host, _, _ = strings.Cut(host, ":")
	}
	if strings.Contains(host, ":") {
		host, _, _ = strings.Cut(host, "%")
	}
	parsed, _ := netip.ParseAddr(host)
	return parsed.Unmap()
}
