package brigade;

import java.util.Arrays;
import java.util.List;

/** Says who counts as one visitor, as {@code /v1/check} does. Start from {@link #DIRECT}; each setting returns a changed copy. */
public final class Visitors {
    /** The peer of the socket: its IPv4 address, or the /64 of its IPv6 address. */
    public static final Visitors DIRECT = new Visitors(0, List.of(), Network.IPV4, 64);

    /** An IPv6 network whose addresses carry an IPv4 address at this bit, XORed with the mask. */
    private record Carrier(Network network, int at, int mask) {
    }

    private static final List<Carrier> CARRIERS = List.of(
            new Carrier(Network.range("::ffff:0:0:0/96"), 96, 0), // translated
            new Carrier(Network.range("::/96"), 96, 0), // compatible
            new Carrier(Network.range("64:ff9b::/96"), 96, 0), // NAT64
            new Carrier(Network.range("2001::/32"), 96, -1), // Teredo
            new Carrier(Network.range("2002::/16"), 16, 0)); // 6to4
    private static final Network NOT_COMPATIBLE = Network.range("::/104"); // such as ::1
    private static final Network LOCAL_NAT64 = Network.range("64:ff9b:1::/48"); // its operator chooses where the IPv4 address is

    private final int proxies;
    private final List<Network> trusted;
    private final int ipv4Prefix;
    private final int ipv6Prefix;

    private Visitors(int proxies, List<Network> trusted, int ipv4Prefix, int ipv6Prefix) {
        if (proxies < 0 || ipv4Prefix < 1 || ipv4Prefix > Network.IPV4 || ipv6Prefix < 1 || ipv6Prefix > Network.IPV6) {
            throw new IllegalArgumentException("expected 0 or more proxies, and prefixes from 1 to 32 for IPv4 and to 128 for IPv6");
        }
        this.proxies = proxies;
        this.trusted = trusted;
        this.ipv4Prefix = ipv4Prefix;
        this.ipv6Prefix = ipv6Prefix;
    }

    /** How many proxies of yours stand before the application. */
    public Visitors proxies(int count) {
        return new Visitors(count, List.of(), ipv4Prefix, ipv6Prefix);
    }

    /** The address ranges of your proxies, with commas, or their number. */
    public Visitors proxies(String ranges) {
        if (ranges.strip().matches("\\d+")) {
            return proxies(Integer.parseInt(ranges.strip()));
        }
        return new Visitors(0, Arrays.stream(ranges.split(",")).map(Network::range).toList(), ipv4Prefix, ipv6Prefix);
    }

    public Visitors ipv4Prefix(int length) {
        return new Visitors(proxies, trusted, length, ipv6Prefix);
    }

    public Visitors ipv6Prefix(int length) {
        return new Visitors(proxies, trusted, ipv4Prefix, length);
    }

    /** Text that is no address is returned as it is. */
    public String key(String peer) {
        return key(peer, List.of());
    }

    /** {@code forwardedFor} has the lines of the request's X-Forwarded-For. */
    public String key(String peer, List<String> forwardedFor) {
        Network address = Network.address(forwarded(peer, String.join(",", forwardedFor)));
        address = address != null ? address : Network.address(peer);
        if (address == null || LOCAL_NAT64.contains(address)) {
            return address == null ? peer : address.toString();
        }
        for (Carrier carrier : CARRIERS) {
            if (carrier.network().contains(address) && !NOT_COMPATIBLE.contains(address)) {
                address = address.inner(carrier.at(), carrier.mask());
            }
        }
        return address.cutTo(address.bits() == Network.IPV4 ? ipv4Prefix : ipv6Prefix).toString();
    }

    /** The last hop that is no trusted proxy, or else the first. */
    private String forwarded(String peer, String lines) {
        String hop = peer;
        int end = lines.isEmpty() ? -1 : lines.length();
        for (int passed = 0; end >= 0 && (passed < proxies || isTrusted(hop)); passed++) {
            int comma = lines.lastIndexOf(',', end - 1);
            hop = lines.substring(comma + 1, end).strip();
            end = comma;
        }
        return hop;
    }

    private boolean isTrusted(String hop) {
        Network address = trusted.isEmpty() ? null : Network.address(hop);
        return trusted.stream().anyMatch(range -> range.contains(address));
    }
}
