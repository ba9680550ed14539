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
	{netip.MustParsePrefix("::ffff:0:0/96"), 12, 0},   // mapped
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

// AddressKey turns a visitor's address, such as a request's RemoteAddr, into the key that /v1/check uses for it: an IPv4
// address, also one inside an IPv6 address, or the IPv6 address's /64. A port is dropped. Other text is returned as it is.
func AddressKey(address string) string {
	host := address
	if end := strings.IndexByte(host, ']'); end > 0 && host[0] == '[' {
		host = host[1:end]
	} else if strings.Count(host, ":") == 1 {
		host, _, _ = strings.Cut(host, ":")
	}
	if strings.Contains(host, ":") {
		host, _, _ = strings.Cut(host, "%")
	}
	parsed, err := netip.ParseAddr(host)
	if err != nil {
		return address
	}
	if parsed.Is4() || localNAT64.Contains(parsed) {
		return parsed.String()
	}
	for _, carrier := range carriers {
		if carrier.network.Contains(parsed) && !notCompatible.Contains(parsed) {
			var inner [4]byte
			for i := range inner {
				inner[i] = parsed.As16()[carrier.at+i] ^ carrier.mask
			}
			return netip.AddrFrom4(inner).String()
		}
	}
	return netip.PrefixFrom(parsed, visitorPrefix).Masked().String()
}
