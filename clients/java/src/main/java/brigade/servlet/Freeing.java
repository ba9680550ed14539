package brigade.servlet;

import brigade.Request;
import java.util.Map;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.concurrent.atomic.AtomicReference;
import java.util.concurrent.locks.LockSupport;

/** Tells a filter which keys are about to get a slot back: a customer's next request can overtake the settlement of its last. */
final class Freeing {
    private static final int BUCKETS_MAX = 4096; // beyond this many, all are forgotten
    private static final int KEPT_LENGTH = 128; // of a key
    private static final long MILLISECOND = 1_000_000;

    private record Bucket(AtomicInteger underWay, AtomicReference<Long> freedAt) {
    }

    private final Map<String, Bucket> buckets = new ConcurrentHashMap<>();

    void note(Request request, CompletableFuture<?> settlement) {
        Bucket bucket = of(request);
        bucket.underWay().incrementAndGet();
        settlement.thenRun(() -> {
            bucket.freedAt().set(System.nanoTime());
            bucket.underWay().decrementAndGet();
        });
    }

    /** Whether a settlement has ended since {@code asked}. Waits until {@code ends} for one that is under way. */
    boolean hasFreed(Request request, long asked, long ends) {
        for (Bucket bucket = of(request); System.nanoTime() - ends < 0; LockSupport.parkNanos(MILLISECOND)) {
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

    private Bucket of(Request request) {
        String name = request.limit() + " " + request.key().substring(0, Math.min(request.key().length(), KEPT_LENGTH));
        if (!buckets.containsKey(name) && buckets.size() >= BUCKETS_MAX) {
            buckets.clear();
        }
        return buckets.computeIfAbsent(name, absent -> new Bucket(new AtomicInteger(), new AtomicReference<>()));
    }
}
