package brigade;

/**
 * The answer to a request for tokens.
 *
 * @param decided if false, no node decided, and {@code admitted} follows {@link Options#undecided}
 * @param admitted whether to serve the request
 * @param remaining whole tokens that are left
 * @param retryAfterMs -1 if admitted or undecided, -2 if no wait helps
 * @param resetAfterMs until the bucket is full again; -1 except after a throttle
 * @param source local, borrowed, home, strict, shadow or none
 * @param reservation what to settle, or null
 * @param reason why it was refused, with {@link Options#reasons}; otherwise null
 * @param node HOST:PORT of the node that decided, or null
 * @param wantsReport whether the limit's rate follows the outcomes of its requests
 * @param cost what was asked for
 */
public record Decision(boolean decided, boolean admitted, long remaining, long retryAfterMs, long resetAfterMs, String source,
        String reservation, String reason, String node, boolean wantsReport, double cost) {
}
