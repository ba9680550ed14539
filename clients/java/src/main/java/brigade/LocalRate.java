package brigade;

import java.util.LinkedHashMap;
import java.util.Map;
import java.util.SequencedMap;
import java.util.regex.Matcher;
import java.util.regex.Pattern;

/** One limit's buckets for the time in which no node decides. It does no I/O, and its caller has the lock. */
final class LocalRate {
    static final String SOURCE = "client";

    private static final int KEYS_MAX = 10_000; // that have a bucket, and as many that have terms of their own
    private static final int KEY_MAX = 128; // bytes of a key that is stored as it is
    private static final double ROUNDING = 1e-9; // tokens that sums of fractions may lose
    private static final Pattern FORM = Pattern.compile(
            "(\\d+(?:\\.\\d+)?)(k?)(?: ?/ ?| per | every )(\\d*) ?(ms|s|m|h|d|w|(?:sec|second|min|minute|hr|hour|day|week)s?)");
    // By the first letter of a unit, except for ms.
    private static final Map<String, Integer> UNIT_MS = Map.of("ms", 1, "s", 1000, "m", 60_000, "h", 3_600_000, "d", 86_400_000, "w", 604_800_000);
    private static final Pattern PERCENT = Pattern.compile("(\\d{1,6}(?:\\.\\d+)?) ?%");

    private final String text;
    private final double share; // of the limit's terms; 0: the program has named a rate
    private final SequencedMap<String, Bucket> buckets = new LinkedHashMap<>(); // the last was asked last
    private final SequencedMap<String, Terms> ofKeys = new LinkedHashMap<>(); // as the nodes have told them, if they differ from the limit's
    private Terms ofLimit = new Terms(1, 1);
    private volatile Terms usual; // a share needs the limit's terms first

    private record Terms(double size, double perSecond) {
    }

    private static final class Bucket {
        private double tokens = Double.POSITIVE_INFINITY;
        private long filledAt;
        private Terms terms;
    }

    LocalRate(String limit, String rate) {
        Matcher found = FORM.matcher(rate);
        Matcher percent = PERCENT.matcher(rate);
        double tokens = found.matches() ? Double.parseDouble(found.group(1)) * (found.group(2).isEmpty() ? 1 : 1000) : 0;
        double perSecond = tokens == 0 ? 0 : 1000 * tokens / UNIT_MS.getOrDefault(found.group(4), UNIT_MS.get(found.group(4).substring(0, 1)))
                / (found.group(3).isEmpty() ? 1 : Double.parseDouble(found.group(3)));
        text = rate;
        share = percent.matches() ? Double.parseDouble(percent.group(1)) / 100 : 0;
        usual = share > 0 ? null : new Terms(tokens, perSecond);
        if (share == 0 && (perSecond == 0 || !Double.isFinite(perSecond))) {
            throw new IllegalArgumentException("limit " + limit + ": expected a local rate such as 100/m, 5/10s or 50%, not \"" + rate + "\"");
        }
    }

    /** One with the same text. */
    LocalRate copyFor(String limit) {
        return new LocalRate(limit, text);
    }

    boolean isKnown() {
        return usual != null;
    }

    /** {@code told} has the key's terms, and the limit's. */
    void learn(String key, double[] told) {
        ofLimit = new Terms(told[2], told[3]);
        usual = share > 0 ? new Terms(share * told[2], share * told[3]) : usual;
        ofKeys.remove(nameOf(key));
        if (!ofLimit.equals(new Terms(told[0], told[1]))) {
            put(ofKeys, nameOf(key), new Terms(told[0], told[1]));
        }
    }

    Decision take(Request request, long now) {
        Bucket bucket = bucket(request.key(), now);
        double cost = request.cost();
        long retryAfterMs = -1;
        String reason = null;
        if (!(cost >= 0 && cost <= bucket.terms.size() + ROUNDING)) {
            retryAfterMs = -2;
            reason = "too_costly";
        } else if (cost > bucket.tokens + ROUNDING) {
            retryAfterMs = (long) Math.ceil(1000 * (cost - bucket.tokens) / bucket.terms.perSecond());
            reason = "empty";
        } else {
            bucket.tokens -= cost;
        }
        return new Decision(false, reason == null, (long) (bucket.tokens + ROUNDING), retryAfterMs, -1, SOURCE, null, reason, null, false, cost,
                false, null);
    }

    void giveBack(Request request, long now) {
        bucket(request.key(), now).tokens += request.cost();
    }

    void reset(String key) {
        buckets.remove(nameOf(key));
    }

    /** The key's, filled until now. It has the key's own terms, scaled as the local rate is to the limit's. */
    private Bucket bucket(String key, long now) {
        String name = nameOf(key);
        Terms own = ofKeys.getOrDefault(name, ofLimit);
        Bucket bucket = buckets.containsKey(name) ? buckets.remove(name) : new Bucket();
        put(buckets, name, bucket);
        bucket.terms = new Terms(Math.max(1, usual.size() * (own.size() / ofLimit.size())),
                usual.perSecond() * (own.perSecond() / ofLimit.perSecond()));
        bucket.tokens = Math.min(bucket.terms.size(), bucket.tokens + (now - bucket.filledAt) * bucket.terms.perSecond() / Background.SECOND);
        bucket.filledAt = now;
        return bucket;
    }

    private static String nameOf(String key) {
        String word = Words.of(key);
        return word.length() > KEY_MAX ? Words.hash(word) : word;
    }

    private static <T> void put(SequencedMap<String, T> latest, String name, T value) {
        if (latest.size() == KEYS_MAX) {
            latest.pollFirstEntry();
        }
        latest.put(name, value);
    }
}
