package brigade.servlet;

import brigade.Decisions;
import jakarta.servlet.http.HttpServletRequest;
import jakarta.servlet.http.HttpServletResponse;
import java.util.Arrays;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.regex.Matcher;
import java.util.regex.Pattern;
import java.util.stream.Collectors;

/**
 * The headers by which a filter shows its limits.
 *
 * @param standard whether it sends RateLimit and RateLimit-Policy
 * @param xRateLimit whether it sends X-RateLimit-* for the limits without a suffix
 * @param unix the same, and every Reset is a Unix time
 */
record LimitHeaders(boolean standard, boolean xRateLimit, boolean unix) {
    static final LimitHeaders DEFAULT = new LimitHeaders(true, false, false);

    // A limit's item of RateLimit-Policy, followed by that of RateLimit. A limit with only slots has no t.
    private static final Pattern SHOWN = Pattern.compile("\"(.+)\";q=(\\d+);w=.*;r=(\\d+);t=(\\d+)");

    void show(List<Limit> limits, Decisions decisions, HttpServletRequest request, HttpServletResponse response) {
        boolean hasSets = xRateLimit || unix;
        boolean hides = false;
        for (Limit limit : limits) {
            hasSets |= limit.suffix() != null;
            hides |= !limit.headers();
        }
        if (standard) {
            for (Map.Entry<String, String> header : decisions.headers().entrySet()) {
                String items = hides ? withoutHidden(header.getValue(), limits) : header.getValue();
                if (!items.isEmpty()) {
                    response.addHeader(header.getKey(), items);
                }
            }
        }
        if (hasSets) {
            setsOf(limits, decisions).forEach((suffix, set) -> TightestSets.of(request, response).offer(suffix, set, !decisions.admitted()));
        }
    }

    private static String withoutHidden(String items, List<Limit> limits) {
        return Arrays.stream(items.split(", "))
                .filter(item -> limits.stream().noneMatch(limit -> !limit.headers() && item.startsWith('"' + limit.name() + '"')))
                .collect(Collectors.joining(", "));
    }

    /** By suffix: the values of the limit that refuses, or else of the one with the fewest tokens. */
    private Map<String, TightestSets.Values> setsOf(List<Limit> limits, Decisions decisions) {
        String[] policies = decisions.headers().getOrDefault("RateLimit-Policy", "").split(", ");
        String[] states = decisions.headers().getOrDefault("RateLimit", "").split(", ");
        Map<String, TightestSets.Values> sets = new HashMap<>();
        Map<String, Long> fewest = new HashMap<>();
        for (int i = 0; i < Math.min(policies.length, states.length); i++) {
            Matcher found = SHOWN.matcher(policies[i] + states[i]);
            String suffix = found.lookingAt() ? suffixOf(found.group(1), limits) : null;
            if (suffix == null) {
                continue;
            }
            boolean refuses = found.group(1).equals(decisions.refusedBy());
            long left = refuses ? -1 : Long.parseLong(found.group(3));
            if (left < fewest.getOrDefault(suffix, Long.MAX_VALUE)) {
                fewest.put(suffix, left);
                long seconds = refuses && decisions.retryAfterMs() >= 0 ? retryAfter(decisions) : Long.parseLong(found.group(4));
                long reset = seconds + (unix ? Math.ceilDiv(System.currentTimeMillis(), 1000) : 0);
                sets.put(suffix, new TightestSets.Values(found.group(2), found.group(3), Long.toString(reset)));
            }
        }
        return sets;
    }

    /** Empty for the plain set, and null for a limit that is in no set. */
    private String suffixOf(String name, List<Limit> limits) {
        for (Limit limit : limits) {
            if (limit.name().equals(name) && limit.headers()) {
                return limit.suffix() != null ? limit.suffix() : xRateLimit || unix ? "" : null;
            }
        }
        return null;
    }

    /** In seconds. */
    static long retryAfter(Decisions decisions) {
        return Math.max(1, Math.ceilDiv(decisions.retryAfterMs(), 1000));
    }
}
