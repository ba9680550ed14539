package brigade;

/**
 * The answer to a request for tokens.
 *
 * @param decided if false, no node decided, and {@code admitted} follows a local rate or {@link Options#undecided}
 * @param admitted whether to serve the request
 * @param remaining whole tokens that are left
 * @param retryAfterMs -1 if admitted or undecided, -2 if no wait helps
 * @param resetAfterMs until the bucket is full again; -1 except after a throttle
 * @param source local, borrowed, home, strict, shadow, none, or client for a local rate
 * @param reservation what to settle, or null
 * @param reason why it was refused, with {@link Options#reasons}; otherwise null
 * @param node HOST:PORT of the node that decided, or null
 * @param wantsReport whether the limit's rate follows the outcomes of its requests
 * @param cost what was asked for
 * @param repeated whether the limit had counted its id before
 * @param call names an undecided or refundable call for a settlement; otherwise null
 */
public record Decision(boolean decided, boolean admitted, long remaining, long retryAfterMs, long resetAfterMs, String source,
        String reservation, String reason, String node, boolean wantsReport, double cost, boolean repeated, String call) {
    Decision named(String name) {
        return new Decision(decided, admitted, remaining, retryAfterMs, resetAfterMs, source, reservation, reason, node, wantsReport, cost,
                repeated, name);
    }

    Decision retryingAfter(long millis) {
        return new Decision(decided, admitted, remaining, millis, resetAfterMs, source, reservation, reason, node, wantsReport, cost,
                repeated, call);
    }

    /** This undecided answer, for a call that is served. */
    Decision of(Request request, String name) {
        return new Decision(decided, admitted, remaining, retryAfterMs, resetAfterMs, source, null, null, null, false, request.cost(),
                false, name);
    }
}
