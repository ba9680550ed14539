package brigade;

import java.io.InterruptedIOException;
import java.time.Duration;
import java.util.concurrent.CancellationException;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.atomic.AtomicBoolean;

/** An admitted request whose limit may want to know how it ends. */
public final class Running {
    private static final int TOO_MANY_REQUESTS = 429;
    private static final int CAUSES_MAX = 20; // a chain of causes may be a cycle

    private final AsyncClient client;
    private final Cluster cluster;
    private final String limit;
    private final Decision decision;
    private final String route; // under which a ceiling wants to hear of the first byte, or null
    private final AtomicBoolean reported = new AtomicBoolean();
    private final AtomicBoolean ended = new AtomicBoolean();
    private volatile long begun = Background.now();
    private volatile double cost;
    private volatile boolean hasCost; // the program has told one
    private volatile int status;
    private volatile Renewal renewal;

    Running(AsyncClient client, Cluster cluster, String limit, Decision decision, Arrival arrival) {
        this.client = client;
        this.cluster = cluster;
        this.limit = limit;
        this.decision = decision;
        this.route = arrival != null && arrival.wantsFirstByte(limit) ? arrival.route() : null;
        this.cost = decision.cost();
        cluster.limits().track(limit);
        cluster.settlements().hold(decision);
    }

    public Decision decision() {
        return decision;
    }

    /** Whether a node takes this as a cost. */
    public static boolean isCost(double tokens) {
        return tokens >= 0 && tokens <= 1e12;
    }

    /** Says that the request was admitted so long ago. */
    public void backdate(Duration span) {
        begun = Background.now() - span.toNanos();
    }

    /** Tells the real cost of a request that holds a slot or a reservation. Each call gives the total so far, and renewals carry it. */
    public void used(double tokens) {
        if (!isCost(tokens)) {
            throw new IllegalArgumentException("expected a cost from 0 to 1e12, not " + tokens);
        }
        cost = tokens;
        hasCost = true;
        if (renewal != null) {
            renewal.report(tokens);
        }
    }

    /** For a middleware, before it ends a request that has failed at this server. That costs a quota nothing, unless a cost was told. */
    public void failed() {
        Traits traits = cluster.limits().traitsOf(limit);
        if (hasCost || (traits == null ? decision.decided() : !traits.isQuota())) {
            return;
        }
        if (traits == null) { // only a quota counts the report of an undecided call, but the local rate may be a rate's
            cluster.settlements().leaveLocalRate(decision);
        }
        cost = 0;
    }

    /** For a middleware, once nothing can refund a fixed cost. If the request is undecided, its report then need not wait for its end. */
    public void fixCost() {
        cluster.settlements().fixCost(decision);
    }

    /** Whether its reservation may be a slot. */
    public boolean mayHoldSlot() {
        return decision.reservation() != null && cluster.limits().mayHold(limit);
    }

    /** Tells the HTTP status that an outgoing call has got, for its outcome. */
    public void status(int value) {
        status = value;
    }

    public boolean wantsFirstByte() {
        return route != null;
    }

    /** Tells that the response's head has been sent, if a ceiling wants to know that. Only the first call counts; ending makes one. */
    public void firstByte(Outcome outcome) {
        if (wantsFirstByte()) {
            report(outcome);
        }
    }

    private void report(Outcome outcome) {
        if (!reported.getAndSet(true)) {
            cluster.reports().add(limit, decision.node(), new Reports.Report(outcome, begun, Background.now() - begun, route));
        }
    }

    /** Settles the slot or reservation, or reports the outcome. Only the first call counts. The future never fails. */
    public CompletableFuture<Void> end(Outcome outcome) {
        CompletableFuture<Void> released = release(outcome);
        return released.isDone() ? released : released.thenApplyAsync(nothing -> nothing, Background.THREADS);
    }

    /** Renews its reservation until it ends. If a crash loses a slot, it takes another for this request's key and priority. Call it once. */
    public void keepSlot(Request request) {
        if (decision.reservation() != null || !decision.decided() && decision.call() != null) {
            Renewal begins = new Renewal(client, request, decision);
            begins.start();
            renewal = begins;
            if (hasCost) {
                begins.report(cost);
            }
        }
    }

    /** Ends an outgoing call that has thrown this, or null. */
    CompletableFuture<Void> endCall(Throwable error) {
        return release(outcomeOf(error));
    }

    private CompletableFuture<Void> release(Outcome outcome) {
        if (ended.getAndSet(true)) {
            return CompletableFuture.completedFuture(null);
        }
        if (wantsFirstByte() || decision.reservation() == null && decision.wantsReport()) {
            report(outcome);
        }
        CompletableFuture<?> replaced = renewal == null ? CompletableFuture.completedFuture(null) : renewal.end();
        CompletableFuture<?> settled = cluster.settlements().settle(decision, cost, outcome, cluster.settlements().isClosed(decision));
        return CompletableFuture.allOf(settled, replaced).exceptionally(_ -> null); // the settlement has counted and logged it
    }

    private Outcome outcomeOf(Throwable error) {
        Outcome ofStatus = status == 0 ? Outcome.OK : cluster.options().outcomeOf(status);
        if (status == TOO_MANY_REQUESTS || ofStatus == Outcome.OVERLOAD) {
            return Outcome.OVERLOAD;
        }
        Throwable cause = error;
        for (int depth = 0; cause != null && depth < CAUSES_MAX; depth++) {
            if (isTimeout(cause)) {
                return Outcome.OVERLOAD;
            }
            if (cause instanceof CancellationException || cause instanceof InterruptedException) {
                return Outcome.LEFT;
            }
            cause = cause.getCause();
        }
        return error == null ? ofStatus : Outcome.IGNORE;
    }

    /** Timeouts have no common class. OkHttp, on which many SDKs are built, tells that of a whole call only by its message. */
    private static boolean isTimeout(Throwable error) {
        for (Class<?> kind = error.getClass(); kind != null; kind = kind.getSuperclass()) {
            if (kind.getSimpleName().contains("Timeout")) {
                return true;
            }
        }
        return error instanceof InterruptedIOException && "timeout".equals(error.getMessage());
    }
}
