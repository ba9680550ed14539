package brigade;

import static brigade.LocalBucket.ROUNDING;

import java.util.LinkedHashMap;
import java.util.Map;
import java.util.SequencedMap;
import java.util.function.DoubleConsumer;
import java.util.regex.Matcher;
import java.util.regex.Pattern;

/** One limit's buckets for the time in which no node decides. It does no I/O, and its caller has the lock. */
final class LocalRate {
    static final String SOURCE = "client";

    private static final int KEYS_MAX = 10_000; // that have a bucket, and as many that have terms of their own
    private static final int KEY_MAX = 128; // bytes of a key that is stored as it is
    private static final Pattern FORM = Pattern.compile(
            "(\\d+(?:\\.\\d+)?)(k?)(?: ?/ ?| per | every )(\\d*) ?(ms|s|m|h|d|w|(?:sec|second|min|minute|hr|hour|day|week)s?)");
    // By the first letter of a unit, except for ms.
    private static final Map<String, Integer> UNIT_MS = Map.of("ms", 1, "s", 1000, "m", 60_000, "h", 3_600_000, "d", 86_400_000, "w", 604_800_000);
    private static final Pattern PERCENT = Pattern.compile("(\\d{1,6}(?:\\.\\d+)?) ?%");

    private final String text;
    private final double share; // of the limit's terms; 0: the program has named a rate
    private final SequencedMap<String, LocalBucket> buckets = new LinkedHashMap<>(); // the last was asked last
    private final SequencedMap<String, Terms> ofKeys = new LinkedHashMap<>(); // as the nodes have told them, if they differ from the limit's
    private Terms ofLimit = new Terms(1, 1); // if it is blocked, the smallest of its keys
    private Traits traits; // null while they are unknown
    private volatile Terms usual; // a share needs the limit's terms first

    private record Terms(double size, double perSecond) {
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

    /** {@code told} has the key's terms, and the limit's. The traits may be null. */
    void learn(String key, double[] told, Traits ofNodes) {
        Terms own = new Terms(told[0], told[1]);
        boolean isBlocked = ofNodes != null && ofNodes.isBlocked();
        ofLimit = isBlocked && traits != null && traits.isBlocked()
                ? new Terms(Math.min(own.size(), ofLimit.size()), Math.min(own.perSecond(), ofLimit.perSecond())) : new Terms(told[2], told[3]);
        traits = ofNodes;
        usual = share > 0 ? new Terms(share * ofLimit.size(), share * ofLimit.perSecond()) : usual;
        ofKeys.remove(nameOf(key));
        if (isBlocked || !ofLimit.equals(own)) {
            put(ofKeys, nameOf(key), own);
        }
    }

    /** What {@link #take} would leave, or why it must not be called. */
    Decision judge(Request request, long now) {
        LocalBucket bucket = bucket(request.key(), now);
        double cost = request.cost();
        long retryAfterMs = -1;
        String reason = null;
        if (!(cost >= 0 && cost <= bucket.size() + ROUNDING)) {
            retryAfterMs = -2;
            reason = "too_costly";
        } else if (cost > bucket.left() + ROUNDING) {
            retryAfterMs = bucket.waitMs(cost);
            reason = "empty";
        }
        long remaining = (long) Math.max(0, bucket.left() - (reason == null ? cost : 0) + ROUNDING);
        return new Decision(false, reason == null, remaining, retryAfterMs, -1, SOURCE, null, reason, null, false, cost, false, null);
    }

    /** Takes the cost, into debt too. Returns what settles the real cost, once. Without a reservation, only 0 changes anything. */
    DoubleConsumer take(Request request, long now) {
        DoubleConsumer giveBack = bucket(request.key(), now).take(request.cost());
        return cost -> {
            if (cost == 0 || request.reserve() && cost > 0 && cost < request.cost()) {
                giveBack.accept(request.cost() - cost);
            } else if (request.reserve() && cost > request.cost() && (traits == null || traits.charges())) {
                bucket(request.key(), Background.now()).take(cost - request.cost());
            }
        };
    }

    void reset(String key) {
        buckets.remove(nameOf(key));
    }

    /** The key's, filled until now. It has the key's own terms, scaled as the local rate is to the limit's. */
    private LocalBucket bucket(String key, long now) {
        String name = nameOf(key);
        Terms own = ofKeys.getOrDefault(name, ofLimit);
        boolean slides = traits != null && traits.slides();
        LocalBucket bucket = buckets.remove(name) instanceof LocalBucket known && known.slides() == slides ? known : new LocalBucket(slides);
        put(buckets, name, bucket);
        double size = scaled(usual.size(), own.size(), ofLimit.size());
        double perSecond = scaled(usual.perSecond(), own.perSecond(), ofLimit.perSecond());
        bucket.advance(now, Math.max(1, size), perSecond);
        return bucket;
    }

    private double scaled(double local, double ofKey, double usually) {
        return share > 0 ? share * ofKey : usually > 0 ? local * (ofKey / usually) : local;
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
