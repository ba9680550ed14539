package brigade;

import static brigade.Background.now;

import java.util.Set;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.Future;

/** The one timer for a client's running calls. A call that ends before it is due costs only an entry in a set. */
final class Renewals {
    static final long NEVER = Long.MAX_VALUE;

    private static final long STEP = 20 * Background.MILLISECOND; // at least, between two looks at all calls
    private static volatile long pace = 30 * Background.SECOND;

    private final Set<Renewal> running = ConcurrentHashMap.newKeySet();
    private volatile long looksAt = NEVER;
    private Future<?> timer;

    /** The longest time between two renewals. */
    static long pace() {
        return pace;
    }

    /** For tests. */
    static void setPace(long value) {
        pace = value;
    }

    void add(Renewal renewal) {
        running.add(renewal);
    }

    void remove(Renewal renewal) {
        running.remove(renewal);
    }

    /** Call it after a renewal has become due at that time. */
    void lookAt(long time) {
        long wanted = Math.max(time, now() + STEP);
        if (wanted < looksAt - STEP) {
            synchronized (this) {
                if (wanted < looksAt - STEP) {
                    if (timer != null) {
                        timer.cancel(false);
                    }
                    looksAt = wanted;
                    timer = Background.after(wanted - now(), this::look);
                }
            }
        }
    }

    private void look() {
        synchronized (this) {
            looksAt = NEVER;
        }
        long next = NEVER;
        for (Renewal renewal : running) {
            next = Math.min(next, renewal.runIfDue(now()));
        }
        lookAt(next);
    }
}
