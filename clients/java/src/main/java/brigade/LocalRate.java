package brigade;

import java.util.LinkedHashMap;
import java.util.Map;
import java.util.regex.Matcher;
import java.util.regex.Pattern;

/** One limit's buckets for the time in which no node decides. It does no I/O, and its caller has the lock. */
final class LocalRate {
    static final String SOURCE = "client";

    private static final int BUCKETS_MAX = 10_000;
    private static final int KEY_MAX = 128; // bytes of a key that is stored as it is
    private static final double ROUNDING = 1e-9; // tokens that sums of fractions may lose
    private static final Pattern FORM = Pattern.compile(
            "(\\d+(?:\\.\\d+)?)(k?)(?: ?/ ?| per | every )(\\d*) ?(ms|s|m|h|d|w|(?:sec|second|min|minute|hr|hour|day|week)s?)");
    // By the first letter of a unit, except for ms.
    private static final Map<String, Integer> UNIT_MS = Map.of("ms", 1, "s", 1000, "m", 60_000, "h", 3_600_000, "d", 86_400_000, "w", 604_800_000);

    private final double size;
    private final double perMs;
    private final Map<String, Bucket> buckets = new LinkedHashMap<>(); // the last was asked last

    private final class Bucket {
        private double tokens = size;
        private long filledAt;
    }

    LocalRate(String limit, String rate) {
        Matcher found = FORM.matcher(rate);
        double tokens = found.matches() ? Double.parseDouble(found.group(1)) * (found.group(2).isEmpty() ? 1 : 1000) : 0;
        size = Math.max(tokens, 1);
        perMs = tokens == 0 ? 0 : tokens / UNIT_MS.getOrDefault(found.group(4), UNIT_MS.get(found.group(4).substring(0, 1)))
                / (found.group(3).isEmpty() ? 1 : Double.parseDouble(found.group(3)));
        if (perMs == 0 || !Double.isFinite(perMs)) {
            throw new IllegalArgumentException("limit " + limit + ": expected a local rate such as 100/m or 5/10s, not \"" + rate + "\"");
        }
    }

    Decision take(Request request, long now) {
        Bucket bucket = bucket(request.key(), now);
        double cost = request.cost();
        long retryAfterMs = -1;
        String reason = null;
        if (!(cost >= 0 && cost <= size)) {
            retryAfterMs = -2;
            reason = "too_costly";
        } else if (cost > bucket.tokens + ROUNDING) {
            retryAfterMs = (long) Math.ceil((cost - bucket.tokens) / perMs);
            reason = "empty";
        } else {
            bucket.tokens -= cost;
        }
        return new Decision(false, reason == null, (long) (bucket.tokens + ROUNDING), retryAfterMs, -1, SOURCE, null, reason, null, false, cost);
    }

    void giveBack(Request request, long now) {
        bucket(request.key(), now).tokens += request.cost();
    }

    void reset(String key, long now) {
        bucket(key, now).tokens = size;
    }

    /** The key's, filled until now. */
    private Bucket bucket(String key, long now) {
        String word = Words.of(key);
        String name = word.length() > KEY_MAX ? Words.hash(word) : word;
        Bucket bucket = buckets.containsKey(name) ? buckets.remove(name) : new Bucket();
        if (buckets.size() == BUCKETS_MAX) {
            buckets.remove(buckets.keySet().iterator().next());
        }
        buckets.put(name, bucket);
        bucket.tokens = Math.min(size, bucket.tokens + (now - bucket.filledAt) * perMs / Background.MILLISECOND);
        bucket.filledAt = now;
        return bucket;
    }
}
