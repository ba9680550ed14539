package brigade;

import static java.nio.charset.StandardCharsets.UTF_8;

import java.net.URLDecoder;
import java.security.NoSuchAlgorithmException;
import java.util.ArrayList;
import java.util.List;
import java.util.Objects;
import java.util.regex.Matcher;
import java.util.regex.Pattern;
import javax.net.ssl.SSLContext;

/** Where a node listens, and what a connection to it needs. The address is HOST:PORT. The token and {@code tls} may be null. */
record Endpoint(String address, String host, int port, String token, SSLContext tls) {
    private static final String USUAL_PORT = "7421";
    private static final int PORT_MAX = 65_535;
    private static final String HOST = "(?<host>\\[[\\w:.%-]+]|[\\p{L}\\p{N}_.-]+)";
    private static final String PORT = "(?::(?<port>\\d{1,5}))";
    private static final Pattern PLAIN = Pattern.compile(HOST + PORT);
    private static final Pattern URL = Pattern.compile("(?i:redis(?<tls>s)?)://(?:[^:]*:(?<password>.*)@)?" + HOST + PORT + "?(?:/0?)?");
    private static final Pattern BAD_ESCAPE = Pattern.compile("%(?!\\p{XDigit}{2})");

    /** Names a bad address only by its place, because any part of it may belong to a password. */
    static List<Endpoint> parseAll(String list, String kind, Options options) {
        List<Endpoint> found = new ArrayList<>();
        for (String text : list.split(",", -1)) {
            Endpoint one = parse(text.strip(), options);
            if (one == null || one.port == 0 || one.port > PORT_MAX) {
                throw new IllegalArgumentException(kind + " " + (found.size() + 1)
                        + ": expected HOST:PORT, such as 10.0.0.1:7421, or redis[s]://[:TOKEN@]HOST[:PORT]");
            }
            found.add(one);
        }
        return found;
    }

    private static Endpoint parse(String text, Options options) {
        Matcher plain = PLAIN.matcher(text);
        if (plain.matches()) {
            return of(plain.group("host"), plain.group("port"), options.token(), options.tls());
        }
        Matcher url = URL.matcher(text);
        if (!url.matches() || BAD_ESCAPE.matcher(text).find()) {
            return null;
        }
        String password = URLDecoder.decode(Objects.toString(url.group("password"), "").replace("+", "%2B"), UTF_8);
        return of(url.group("host").replace("%25", "%"), Objects.toString(url.group("port"), USUAL_PORT),
                options.token() != null || password.isEmpty() ? options.token() : password,
                options.tls() != null || url.group("tls") == null ? options.tls() : usualTrust());
    }

    private static Endpoint of(String host, String port, String token, SSLContext tls) {
        return new Endpoint(host + ":" + port, host.replaceAll("[\\[\\]]", ""), Integer.parseInt(port), token, tls);
    }

    private static SSLContext usualTrust() {
        try {
            return SSLContext.getDefault();
        } catch (NoSuchAlgorithmException e) {
            throw new IllegalStateException("rediss:// needs Options.tls, because this JVM has no default", e);
        }
    }

    /** Leaves out the token. */
    @Override
    public String toString() {
        return address;
    }
}
