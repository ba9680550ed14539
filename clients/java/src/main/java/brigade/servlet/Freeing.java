package brigade.servlet;

import brigade.Request;
import java.util.Map;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.concurrent.atomic.AtomicReference;
import java.util.concurrent.locks.LockSupport;

/** Tells the filters which keys are about to get a slot or tokens back: a customer's next request can overtake the settlement of its last. */
final class Freeing {
    static final String SLOT = "no_slot";
    static final String TOKENS = "empty";

    private static final int BUCKETS_MAX = 4096; // beyond this many, all are forgotten
    private static final int KEPT_LENGTH = 128; // of a key
    private static final long MILLISECOND = 1_000_000;

    private record Bucket(AtomicInteger underWay, AtomicReference<Long> freedAt, AtomicReference<Runnable> flush) {
    }

    private static final Map<String, Bucket> BUCKETS = new ConcurrentHashMap<>();

    private Freeing() {
    }

    private static Bucket bucketOf(Request request, String reason) {
        String name = nameOf(request, reason);
        if (!BUCKETS.containsKey(name) && BUCKETS.size() >= BUCKETS_MAX) {
            BUCKETS.clear();
        }
        return BUCKETS.computeIfAbsent(name, absent -> new Bucket(new AtomicInteger(), new AtomicReference<>(), new AtomicReference<>()));
    }

    /** A strict quota's refund is in the backlog, whose courier may pause for longer than a request can wait. The key's next refusal flushes it. */
    static void noteQueued(Request request, Runnable flush) {
        bucketOf(request, TOKENS).flush().set(flush);
    }

    /** {@code reason} is that of the refusals which the settlement may end. */
    static void note(Request request, String reason, CompletableFuture<?> settlement) {
        Bucket bucket = bucketOf(request, reason);
        bucket.underWay().incrementAndGet();
        settlement.thenRun(() -> {
            bucket.freedAt().set(System.nanoTime());
            bucket.underWay().decrementAndGet();
        });
    }

    /** Whether a settlement has ended since {@code asked}. Waits until {@code ends} for one that is under way. */
    static boolean hasFreed(Request request, String reason, long asked, long ends) {
        Bucket bucket = BUCKETS.get(nameOf(request, reason));
        if (bucket != null && bucket.flush().getAndSet(null) instanceof Runnable flush) {
            note(request, reason, CompletableFuture.runAsync(flush, Thread::startVirtualThread));
        }
        for (; bucket != null && System.nanoTime() - ends < 0; LockSupport.parkNanos(MILLISECOND)) {
            int underWay = bucket.underWay().get();
            Long freedAt = bucket.freedAt().get();
            if (freedAt != null && freedAt - asked >= 0) {
                return true;
            } else if (underWay == 0) {
                break;
            }
        }
        return false;
    }

    private static String nameOf(Request request, String reason) {
        return reason + " " + request.limit() + " " + request.key().substring(0, Math.min(request.key().length(), KEPT_LENGTH));
    }
}
