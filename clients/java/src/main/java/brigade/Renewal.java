package brigade;

import static brigade.Background.now;
import static java.util.concurrent.CompletableFuture.completedFuture;

import java.util.concurrent.CompletableFuture;

/**
 * Keeps the reservation of one running call, and tells it the cost so far. If a crash loses a slot, it takes another. The call settles
 * its first reservation itself.
 */
final class Renewal {
    private static final long HOLD_MIN = 500 * Background.MILLISECOND; // that a limit can have
    private static final long FIRST_REPORT = Background.SECOND; // after the call has told a cost
    private static final int PER_HOLD = 3;
    private static final int RETRIES = 3; // in one interval

    private final AsyncClient client;
    private final Cluster cluster;
    private final Request request;
    private final Decision first;
    private Decision slot; // null while it is lost
    private Double cost; // null until the call tells one
    private long interval; // 0 while the limit's hold is unknown
    private long due;
    private boolean isUnderWay;
    private boolean ended;

    Renewal(AsyncClient client, Request request, Decision decision) {
        this.client = client;
        this.cluster = client.cluster();
        this.request = request;
        this.first = decision;
        this.slot = decision;
    }

    synchronized void start() {
        Traits traits = cluster.limits().traitsOf(request.limit());
        if (traits != null || !first.decided()) {
            interval = first.decided() && traits.hold() > 0 ? intervalFor(traits.hold()) : Renewals.pace();
        }
        due = now() + interval();
        cluster.renewals().add(this);
        cluster.renewals().lookAt(due);
    }

    private static long intervalFor(long hold) {
        return Math.min(hold / PER_HOLD, Renewals.pace());
    }

    private long interval() {
        return interval > 0 ? interval : intervalFor(HOLD_MIN);
    }

    /** The first report goes soon, so that a killed program is not billed its estimates. */
    synchronized void report(double tokens) {
        if (cost == null) {
            hurry(FIRST_REPORT);
        }
        cost = tokens;
    }

    private void hurry(long delay) {
        due = Math.min(due, now() + delay);
        if (!ended) {
            cluster.renewals().lookAt(due);
        }
    }

    /** Completes when a slot that replaced the first is settled. */
    CompletableFuture<?> end() {
        Decision last;
        synchronized (this) {
            ended = true;
            last = slot;
        }
        cluster.renewals().remove(this);
        return last == null || last == first ? completedFuture(null) : release(last);
    }

    /** Returns when the timer must look again. A step that is under way tells that at its end. */
    long runIfDue(long now) {
        Decision held;
        Double told;
        synchronized (this) {
            if (ended || isUnderWay || now < due) {
                return ended || isUnderWay ? Renewals.NEVER : due;
            }
            isUnderWay = true;
            due = Renewals.NEVER;
            held = slot;
            told = held == first ? cost : null;
        }
        // The step begins inside the chain, so that no exception of one call can stop the timer.
        completedFuture(held).thenCompose(one -> one == null ? replace() : renew(one, told)).whenComplete((soon, _) -> planNext(now, soon));
        return Renewals.NEVER;
    }

    /** After an error, {@code soon} is null. A node of the last release gives one for a reservation without a slot. */
    private synchronized void planNext(long begun, Boolean soon) {
        isUnderWay = false;
        interval = soon == null && interval == 0 ? Renewals.pace() : interval;
        hurry(Boolean.TRUE.equals(soon) ? interval() / RETRIES : begun + interval() - now());
    }

    /** Returns whether the next step must come soon. */
    private CompletableFuture<Boolean> renew(Decision held, Double told) {
        return cluster.settlements().renew(held, told, Background.THREADS).handle((millis, error) -> {
            if (error == null) {
                return !noteConfirmed(millis) && held.decided();
            } else if (Futures.unchecked(error) instanceof RequestException wrong && wrong.code().equals("GONE")) {
                lose(held, wrong.getMessage());
                return true;
            }
            throw Futures.unchecked(error);
        });
    }

    private synchronized boolean noteConfirmed(long millis) {
        interval = millis > 0 ? intervalFor(Background.ofMillis(millis)) : interval;
        return millis > 0;
    }

    private void lose(Decision held, String why) {
        if (!keep(null)) { // its settlement may have overtaken the renewal
            return;
        }
        boolean isSlot = mayHaveSlots();
        if (cluster.settlements().isClosed(held)) { // the program has settled it
            cluster.renewals().remove(this);
            return;
        }
        if (held == first && (request.reserve() || !isSlot)) {
            cluster.settlements().countLost(held, why);
        } else {
            cluster.settlements().close(held);
        }
        if (isSlot) {
            Background.LOG.log(System.Logger.Level.WARNING, "limit " + request.limit() + ": a call has lost its slot, and takes the next free one");
        }
    }

    private boolean mayHaveSlots() {
        return cluster.limits().mayHold(request.limit());
    }

    /** Peeks first, because refusals count towards a ban. */
    private CompletableFuture<Boolean> replace() {
        if (!mayHaveSlots()) {
            cluster.renewals().remove(this);
            return completedFuture(false);
        }
        Request free = Request.of(request.limit()).key(request.key()).secret(request.secret()).priority(request.priority()).cost(0);
        return client.peek(free).thenCompose(peeked -> peeked.decided() && peeked.admitted() ? client.acquire(free) : completedFuture(peeked))
                .thenApply(taken -> {
                    if (taken.reservation() != null && !keep(taken)) {
                        release(taken);
                    }
                    return true;
                });
    }

    /** Returns false if the call has ended. */
    private synchronized boolean keep(Decision decision) {
        slot = ended ? slot : decision;
        return !ended;
    }

    private CompletableFuture<?> release(Decision decision) {
        return client.begin(request.limit(), decision).end(Outcome.IGNORE);
    }
}
