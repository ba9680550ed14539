package brigade;

import java.util.function.BooleanSupplier;
import java.util.function.IntSupplier;

/** What a middleware tells gates about one request, and learns from them. Work in a thread that has none is never refused. */
public final class Visit {
    private static final ThreadLocal<Visit> CURRENT = new ThreadLocal<>();
    private static volatile boolean isWanted;

    private final IntSupplier threadless;
    private final BooleanSupplier hasAnswered;
    private volatile String customer; // a word
    private volatile String priority = "";
    private volatile String refusedBy;
    private volatile Runnable introduction;
    private boolean isCounted; // by a limiter
    private PoolQueue.Visit queued; // from its first checkout on, under the gates' lock

    /**
     * Describes a request.
     *
     * @param visitor as for {@link Arrival}; it is the customer until {@link #describe} names another
     * @param threadless tells how many requests wait for a thread of the server
     * @param hasAnswered tells whether its response has begun, so that it can no longer be refused
     */
    public Visit(String visitor, IntSupplier threadless, BooleanSupplier hasAnswered) {
        this.hasAnswered = hasAnswered;
        this.customer = Arrival.lastAddress(visitor);
        this.threadless = threadless;
    }

    /** Whether the program has a gate. */
    public static boolean isWanted() {
        return isWanted;
    }

    /** Makes this thread work for that request, or with null for none. Returns the one for which it has worked so far. */
    public static Visit bind(Visit visit) {
        Visit before = CURRENT.get();
        CURRENT.set(visit);
        return before;
    }

    /** Counts until the request has begun. A customer that is null or empty changes nothing, and the first class stays. */
    public void describe(String who, String itsPriority) {
        if (who != null && !who.isEmpty()) {
            String word = Words.of(who);
            customer = word.length() <= GateReports.CUSTOMER_MAX ? word : word.substring(0, GateReports.CUSTOMER_MAX) + Words.hash(word);
        }
        priority = priority.isEmpty() ? itsPriority : priority;
    }

    /**
     * For each limiter that counts the request. Its class replaces one that was told before the login. A request without a place is new
     * again, or a quick login would take a whole flood past the order and the refusals.
     */
    public void renew(String itsPriority) {
        Gate.locked(() -> {
            priority = isCounted && itsPriority.isEmpty() ? priority : itsPriority;
            isCounted = true;
            if (queued != null && !queued.hasPlace() && !queued.isWaiting()) {
                queued = null;
            }
        });
    }

    /** Lets the next checkout call this first, so that it can {@link #describe} the request. Its own checkouts go by the address. */
    public void introduceBy(Runnable value) {
        introduction = value;
    }

    /** The limit of the gate that has refused it. Null if none has, or it has got a place since. */
    public String refusedBy() {
        return refusedBy;
    }

    /** Returns whether the request's error comes from a refusal. It then counts as refused, whoever made the checkout. */
    public boolean failsWith(Throwable error) {
        PoolBusyException refusal = PoolBusyException.within(error);
        if (refusal != null) {
            refusedBy = refusal.limit();
        }
        return refusal != null;
    }

    static void setWanted() {
        isWanted = true;
    }

    static Visit current() {
        return CURRENT.get();
    }

    /** Runs the application's code, so the gates must not be locked. */
    void introduce() {
        Runnable due = introduction;
        introduction = null;
        if (due != null) {
            due.run();
        }
    }

    IntSupplier threadless() {
        return threadless;
    }

    boolean hasBegun() {
        return queued != null && queued.hasBegun();
    }

    /** As which it joins a gate with these terms. */
    PoolQueue.Visit under(GateReports.Terms terms) {
        if (queued == null || !queued.hasBegun() && !queued.isWaiting()) {
            queued = new PoolQueue.Visit(customer, terms.rankOf(priority), false);
        }
        if (!queued.hasBegun() && (terms.shadow() || hasAnswered.getAsBoolean())) {
            queued.begin();
        }
        return queued;
    }

    void setRefusedBy(String limit) {
        refusedBy = limit;
    }
}
