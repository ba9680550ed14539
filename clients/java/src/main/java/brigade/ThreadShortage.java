package brigade;

/**
 * Keeps a gate's waiters from taking all of a server's threads. Requests that lack one cannot be ordered, and may need no pool.
 *
 * <p>A shortage begins when requests have lacked a thread throughout PATIENCE, and the gate is too slow to serve its backlog in time. It
 * ends when none has lacked one for as long. Within the allowed wait after a shortage, the lack alone begins the next.
 */
final class ThreadShortage {
    // How long requests queue for a thread at least, before waiters give up theirs.
    private static final long PATIENCE = 500 * Background.MILLISECOND;

    private static volatile long excusedUntil = PoolQueue.LONG_AGO;

    private long seen = PoolQueue.LONG_AGO;
    private long shortAt = PoolQueue.LONG_AGO;
    private long since;
    private long countedSince;
    private long enteredBefore;
    private int bestRank; // of the requests that began during the lack
    private boolean hasBegun;

    /**
     * Whether a request's wait for a thread is a gate's queue, so that a ceiling is not told of it. It would refuse a burst that the pool
     * can serve, and keep the backlog so short that no shortage begins.
     */
    static boolean excusesWaits(long now) {
        return now < excusedUntil;
    }

    void noteBegun(int rank) {
        bestRank = Math.min(bestRank, rank);
    }

    /** The last waiter is refused for each request that lacks a thread. A class below one that began meanwhile needs no shortage for that. */
    void relieve(int threadless, PoolQueue queue, int places, long wait, long now) {
        if (now - seen > PATIENCE || threadless == 0 && !hasBegun) {
            since = countedSince = now;
            enteredBefore = queue.entered();
            bestRank = Integer.MAX_VALUE;
            hasBegun = false;
        }
        if (threadless > 0) {
            seen = now;
            excusedUntil = now + PATIENCE;
        }
        if (threadless == 0 || now - since < PATIENCE) {
            return;
        }
        if (hasBegun || now - shortAt < wait || isTooSlow(threadless, queue, places, wait, now)) {
            hasBegun = true;
            shortAt = excusedUntil = now;
        }
        for (int i = 0; i < threadless && (hasBegun || queue.hasClassBelow(bestRank)); i++) {
            queue.refuseLast();
        }
    }

    /** The pace counts all places as about to be free, since slow queries would otherwise look like a pool that stands still. */
    private boolean isTooSlow(int threadless, PoolQueue queue, int places, long wait, long now) {
        double pace = (double) (queue.entered() - enteredBefore + places) / (now - countedSince);
        if (now - countedSince > wait) { // an older pace would hide a database that has become slow
            countedSince = now;
            enteredBefore = queue.entered();
        }
        return queue.newcomers() + threadless > pace * wait;
    }
}
