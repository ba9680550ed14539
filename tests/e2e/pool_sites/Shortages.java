package brigade;

/** The cases of test_java_pools.py that set the clock: Shortages CASE. It prints how many waiters each period has refused. */
final class Shortages {
    private static final int PLACES = 100; // they keep pace with a few waiters even if none is given back
    private static final int FLOOD = 1000;

    private final PoolQueue queue = new PoolQueue(0, PoolQueue.WAIT, PoolQueue.WAITERS_MAX);
    private final ThreadShortage shortage = new ThreadShortage();
    private long now;

    public static void main(String[] arguments) throws Exception {
        Shortages.class.getDeclaredMethod(arguments[0]).invoke(new Shortages());
    }

    private PoolQueue.Ticket join(int rank) {
        return queue.join(new PoolQueue.Visit("", rank, false), () -> { }, now);
    }

    /** So many requests lack a thread for so many tenths of a second. */
    private void lack(int threadless, int tenths) {
        int before = queue.newcomers();
        for (int i = 0; i < tenths; i++) {
            shortage.relieve(threadless, queue, PLACES, PoolQueue.WAIT, now += Background.SECOND / 10);
        }
        System.out.println(before - queue.newcomers());
    }

    void classes() {
        join(0);
        join(1);
        lack(2, 6);
        shortage.noteBegun(0);
        lack(2, 1);
    }

    /** A flood, a lack soon after it, and a later one. The third figure of each is 1 if a ceiling hears of the wait. */
    void refusals() {
        for (int pause : new int[] {0, 22, 40}) {
            join(0);
            lack(0, pause);
            lack(pause == 0 ? FLOOD : 1, 6);
            System.out.println(ThreadShortage.excusesWaits(now) ? 0 : 1);
        }
    }

    void slowing() {
        queue.grow(1);
        lack(FLOOD, 1);
        for (int i = 0; i < 100 * FLOOD; i++) {
            join(0).leave();
        }
        queue.grow(-1);
        join(0);
        lack(FLOOD, 31);
        lack(FLOOD, 6);
    }
}
