package brigade;

import static brigade.Background.SECOND;

import java.util.ArrayDeque;
import java.util.Deque;
import java.util.function.DoubleConsumer;

/** One key's tokens at a local rate: a token bucket, or a sliding window. It may be in debt by one burst. Its caller has the lock. */
final class LocalBucket {
    static final double ROUNDING = 1e-9; // tokens that sums of fractions may lose

    private static final int STEPS = 512; // of a window, to which times are rounded up, so that its entries stay few

    /** The tokens of a window that come back at one time. */
    private static final class Entry {
        private final long ends;
        private double tokens;

        Entry(long ends) {
            this.ends = ends;
        }
    }

    private final Deque<Entry> entries; // null unless it slides
    private double size;
    private double perSecond;
    private double spent;
    private long now;

    LocalBucket(boolean slides) {
        entries = slides ? new ArrayDeque<>(1) : null;
    }

    boolean slides() {
        return entries != null;
    }

    /** Gives it its terms, and the tokens that have come back by that time. A window lasts as long as a bucket would take to fill. */
    void advance(long time, double newSize, double newPerSecond) {
        size = newSize;
        perSecond = newPerSecond;
        if (slides()) {
            while (!entries.isEmpty() && entries.getFirst().ends <= time) {
                spent -= entries.removeFirst().tokens;
            }
            spent = entries.isEmpty() ? 0 : spent;
        } else {
            spent = Math.max(0, spent - (time - now) * perSecond / SECOND);
        }
        now = time;
    }

    double size() {
        return size;
    }

    /** Below 0 in debt. */
    double left() {
        return size - spent;
    }

    /** The milliseconds until it has so many tokens. */
    long waitMs(double cost) {
        double missing = cost - left();
        if (!slides()) {
            return (long) Math.ceil(1000 * missing / perSecond);
        }
        long ends = now;
        for (Entry entry : entries) {
            if (missing > ROUNDING) {
                missing -= entry.tokens;
                ends = entry.ends;
            }
        }
        return Math.ceilDiv(ends - now, Background.MILLISECOND);
    }

    /** Returns what gives some of these tokens back. In a window, that lowers only their own entry, and only while it lasts. */
    DoubleConsumer take(double cost) {
        double taken = Math.max(0, Math.min(cost, 2 * size - spent));
        spent += taken;
        if (!slides()) {
            return tokens -> spent = Math.max(0, spent - Math.min(tokens, taken));
        }
        long length = Background.ofMillis((long) Math.ceil(1000 * size / perSecond));
        long ends = Math.ceilDiv(now + length, length / STEPS) * (length / STEPS);
        if (entries.isEmpty() || entries.getLast().ends < ends) {
            entries.addLast(new Entry(ends));
        }
        Entry entry = entries.getLast();
        entry.tokens += taken;
        return tokens -> {
            if (entry.ends > now) {
                entry.tokens -= Math.min(tokens, taken);
                spent -= Math.min(tokens, taken);
            }
        };
    }
}
