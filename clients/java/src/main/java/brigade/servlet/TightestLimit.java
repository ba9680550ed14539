package brigade.servlet;

import brigade.Decisions;
import jakarta.servlet.http.HttpServletResponse;
import java.util.regex.Matcher;
import java.util.regex.Pattern;

/** Writes X-RateLimit-Limit, -Remaining and -Reset, which have room for one limit. */
final class TightestLimit {
    private static final String REMAINING = "X-RateLimit-Remaining";
    private static final Pattern NUMBER = Pattern.compile("\\d{1,18}");
    // A limit's item of RateLimit-Policy, followed by that of RateLimit. A limit with only slots has no t.
    private static final Pattern SHOWN = Pattern.compile("\"(.+)\";q=(\\d+);w=.*;r=(\\d+);t=(\\d+)");

    private TightestLimit() {
    }

    /** Shows the limit that refuses, or else the one with the fewest tokens, which may be an earlier filter's. */
    static void show(Decisions decisions, HttpServletResponse response) {
        String[] policies = decisions.headers().getOrDefault("RateLimit-Policy", "").split(", ");
        String[] states = decisions.headers().getOrDefault("RateLimit", "").split(", ");
        String earlier = String.valueOf(response.getHeader(REMAINING));
        long fewest = decisions.admitted() && NUMBER.matcher(earlier).matches() ? Long.parseLong(earlier) : Long.MAX_VALUE;
        for (int i = 0; i < Math.min(policies.length, states.length); i++) {
            Matcher found = SHOWN.matcher(policies[i] + states[i]);
            if (!found.lookingAt()) {
                continue;
            }
            boolean refuses = found.group(1).equals(decisions.refusedBy());
            if (refuses || Long.parseLong(found.group(3)) < fewest) {
                fewest = refuses ? -1 : Long.parseLong(found.group(3));
                response.setHeader("X-RateLimit-Limit", found.group(2));
                response.setHeader(REMAINING, found.group(3));
                response.setHeader("X-RateLimit-Reset", refuses && decisions.retryAfterMs() >= 0 ? retryAfter(decisions) : found.group(4));
            }
        }
    }

    static String retryAfter(Decisions decisions) {
        return Long.toString(Math.max(1, (decisions.retryAfterMs() + 999) / 1000));
    }
}
