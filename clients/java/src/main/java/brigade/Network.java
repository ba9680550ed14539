package brigade;

import java.math.BigInteger;
import java.net.InetAddress;
import java.net.UnknownHostException;
import java.util.StringJoiner;
import java.util.regex.Pattern;

/** An IP network of 32 or 128 {@code bits}. An address is one of full length. */
record Network(BigInteger value, int bits, int length) {
    static final int IPV4 = 32;
    static final int IPV6 = 128;

    private static final String BYTE = "(25[0-5]|2[0-4]\\d|1\\d\\d|[1-9]?\\d)";
    private static final String DOTTED = "(" + BYTE + "\\.){3}" + BYTE;
    // InetAddress would look up other text in DNS, and accepts spellings that a node does not.
    private static final Pattern LITERAL = Pattern.compile(DOTTED + "|(\\p{XDigit}{0,4}:){2,8}(\\p{XDigit}{0,4}|" + DOTTED + ")");

    Network {
        value = value.shiftRight(bits - length).shiftLeft(bits - length);
    }

    /** Null if the text is no address. A port and a zone are dropped, and an IPv4-mapped address becomes IPv4. */
    static Network address(String text) {
        String host = text;
        if (host.startsWith("[") && host.indexOf(']') > 0) {
            host = host.substring(1, host.indexOf(']'));
        } else if (host.indexOf(':') == host.lastIndexOf(':')) {
            host = host.split(":", 2)[0];
        }
        boolean hasColons = host.contains(":");
        host = hasColons ? host.split("%", 2)[0] : host;
        if (!LITERAL.matcher(host).matches()) {
            return null;
        }
        try {
            byte[] bytes = InetAddress.getByName(hasColons ? "[" + host + "]" : host).getAddress();
            return new Network(new BigInteger(1, bytes), Byte.SIZE * bytes.length, Byte.SIZE * bytes.length);
        } catch (UnknownHostException e) {
            return null;
        }
    }

    static Network range(String text) {
        String[] parts = text.strip().split("/", 2);
        Network first = address(parts[0]);
        if (first == null || parts.length > 1 && (!parts[1].matches("\\d{1,3}") || Integer.parseInt(parts[1]) > first.bits)) {
            throw new IllegalArgumentException("expected an address range, such as 10.0.0.0/8: \"" + text + "\"");
        }
        return parts.length > 1 ? first.cutTo(Integer.parseInt(parts[1])) : first;
    }

    Network cutTo(int prefix) {
        return new Network(value, bits, prefix);
    }

    boolean contains(Network address) {
        return address != null && address.bits == bits && address.cutTo(length).value.equals(value);
    }

    /** The IPv4 address at this bit from the left, XORed with the mask. */
    Network inner(int at, int mask) {
        return new Network(BigInteger.valueOf(Integer.toUnsignedLong(value.shiftRight(bits - at - IPV4).intValue() ^ mask)), IPV4, IPV4);
    }

    /** As RFC 5952 writes it. */
    @Override
    public String toString() {
        int step = bits == IPV4 ? Byte.SIZE : Short.SIZE;
        StringJoiner groups = new StringJoiner(bits == IPV4 ? "." : ":");
        for (int shift = bits - step; shift >= 0; shift -= step) {
            groups.add(Integer.toString(value.shiftRight(shift).intValue() & (1 << step) - 1, bits == IPV4 ? 10 : 16));
        }
        return (bits == IPV4 ? groups.toString() : shortened(groups.toString())) + (length < bits ? "/" + length : "");
    }

    private static String shortened(String groups) {
        String padded = ":" + groups + ":";
        for (int zeros = IPV6 / Short.SIZE; zeros > 1; zeros--) {
            int at = padded.indexOf(":0".repeat(zeros) + ":");
            if (at >= 0) {
                int after = Math.min(at + 2 * zeros, groups.length());
                return groups.substring(0, Math.max(0, at - 1)) + "::" + groups.substring(after);
            }
        }
        return groups;
    }
}
