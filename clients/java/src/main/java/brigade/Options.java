package brigade;

import java.util.Objects;
import java.util.Set;
import javax.net.ssl.SSLContext;

/**
 * A client's settings. Start from {@link #DEFAULT}; each method with an argument returns a changed copy.
 *
 * @param timeoutMs for one decision, however many nodes are asked
 * @param undecided what to answer when no node decides
 * @param token the access token, in place of a URL's password; or null
 * @param tls what to trust, or null for no encryption, except to rediss://
 * @param routeKeys whether a key is sent to the node that owns it
 * @param reasons whether a refused acquire or peek tells why
 * @param overloadStatuses the HTTP statuses that tell an adaptive limit of overload
 * @param fallback more addresses, with commas, which are asked in this order once all other nodes have failed; or null
 */
public record Options(long timeoutMs, Undecided undecided, String token, SSLContext tls, boolean routeKeys, boolean reasons,
        Set<Integer> overloadStatuses, String fallback) {
    public static final Options DEFAULT = new Options(80, Undecided.ADMIT, null, null, true, false, Set.of(502, 503, 504, 529), null);

    /** The answer when no node decides. */
    public enum Undecided { ADMIT, REFUSE }

    public Options {
        if (timeoutMs <= 0) {
            throw new IllegalArgumentException("expected a timeout above 0 ms, not " + timeoutMs);
        }
        Objects.requireNonNull(undecided, "undecided");
        token = token == null || token.isEmpty() ? null : token;
        overloadStatuses = Set.copyOf(overloadStatuses);
        fallback = fallback == null || fallback.isEmpty() ? null : fallback;
    }

    public Options timeoutMs(long value) {
        return new Options(value, undecided, token, tls, routeKeys, reasons, overloadStatuses, fallback);
    }

    public Options undecided(Undecided value) {
        return new Options(timeoutMs, value, token, tls, routeKeys, reasons, overloadStatuses, fallback);
    }

    public Options token(String value) {
        return new Options(timeoutMs, undecided, value, tls, routeKeys, reasons, overloadStatuses, fallback);
    }

    public Options tls(SSLContext value) {
        return new Options(timeoutMs, undecided, token, value, routeKeys, reasons, overloadStatuses, fallback);
    }

    public Options routeKeys(boolean value) {
        return new Options(timeoutMs, undecided, token, tls, value, reasons, overloadStatuses, fallback);
    }

    public Options reasons(boolean value) {
        return new Options(timeoutMs, undecided, token, tls, routeKeys, value, overloadStatuses, fallback);
    }

    public Options overloadStatuses(Set<Integer> value) {
        return new Options(timeoutMs, undecided, token, tls, routeKeys, reasons, value, fallback);
    }

    public Options fallback(String value) {
        return new Options(timeoutMs, undecided, token, tls, routeKeys, reasons, overloadStatuses, value);
    }

    /** The outcome of a request that this service has answered. Its own 429 is about one visitor, and no sign of overload. */
    public Outcome outcomeOf(int status) {
        if (overloadStatuses.contains(status)) {
            return Outcome.OVERLOAD;
        }
        return status >= 200 && status < 400 ? Outcome.OK : Outcome.IGNORE;
    }

    /** Leaves out the token. */
    @Override
    public String toString() {
        return "Options[timeoutMs=" + timeoutMs + ", undecided=" + undecided + "]";
    }
}
