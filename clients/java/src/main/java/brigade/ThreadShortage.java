package brigade;

/** Judges one period in which requests lack a thread of the server. Those cannot be ordered, and may need no pool. */
final class ThreadShortage {
    // How long requests queue for a thread at least, before waiters give up theirs. A ceiling refuses one that has queued for 0.7 s.
    private static final long PATIENCE = 500 * Background.MILLISECOND;

    private final long since;
    private final long enteredBefore;
    private boolean hasBegun;

    ThreadShortage(long since, long enteredBefore) {
        this.since = since;
        this.enteredBefore = enteredBefore;
    }

    /**
     * It begins once the backlog cannot be served within the allowed wait. The pace counts all places as about to be free, since slow
     * queries would otherwise look like a pool that stands still.
     */
    boolean holds(int threadless, PoolQueue queue, int places, long wait, long now) {
        double pace = (double) (queue.entered() - enteredBefore + places) / (now - since);
        hasBegun |= now - since >= PATIENCE && queue.newcomers() + threadless > pace * wait;
        return hasBegun;
    }
}
