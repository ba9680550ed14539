package brigade;

import java.util.List;
import java.util.Map;

/**
 * The answer of several limits together.
 *
 * @param decided if false, no node decided, and {@code admitted} follows a local rate or {@link Options#undecided}
 * @param admitted whether all limits admit the request; otherwise none is charged
 * @param retryAfterMs the longest wait
 * @param refusedBy the limit with that wait, or null
 * @param reason why it refused, or null
 * @param results one for each request; empty if no node decided and the client refuses
 * @param headers RateLimit-Policy and RateLimit, as the node writes them
 */
public record Decisions(boolean decided, boolean admitted, long retryAfterMs, String refusedBy, String reason,
        List<Decision> results, Map<String, String> headers) {
    /** The answer that one limit's decision amounts to. */
    public static Decisions of(String limit, Decision one) {
        boolean isByLimit = !one.admitted() && (one.decided() || one.reason() != null);
        return new Decisions(one.decided(), one.admitted(), one.retryAfterMs(), isByLimit ? limit : null,
                one.reason(), one.decided() || one.call() != null ? List.of(one) : List.of(), Map.of());
    }

    /** An answer of the client itself. The first result speaks for all. */
    static Decisions own(String refusedBy, List<Decision> results) {
        Decision first = results.get(0);
        return new Decisions(first.decided(), first.admitted(), first.retryAfterMs(), refusedBy, first.reason(), List.copyOf(results), Map.of());
    }
}
