package brigade;

import java.util.concurrent.CompletableFuture;
import java.util.concurrent.Future;
import java.util.function.Supplier;

/** Keeps the slot of one call, and takes another if a crash loses it. The call settles its first slot itself. */
final class Renewal {
    private final AsyncClient client;
    private final Limits limits;
    private final Request free; // for a slot in place of a lost one
    private final Decision first;
    private volatile long hold = 10 * Limits.FIRST_RENEWAL;
    private Decision slot; // null while it is lost
    private Future<?> timer;
    private boolean ended;

    Renewal(AsyncClient client, Limits limits, Request request, Decision decision) {
        this.client = client;
        this.limits = limits;
        this.free = Request.of(request.limit()).key(request.key()).secret(request.secret()).priority(request.priority()).cost(0);
        this.first = decision;
    }

    void start() {
        keep(first);
        after(limits.firstRenewal(free.limit()), () -> renew(first));
    }

    /** Completes when a slot that replaced the first is settled. */
    CompletableFuture<?> end() {
        Decision last;
        synchronized (this) {
            ended = true;
            if (timer != null) {
                timer.cancel(false);
            }
            last = slot;
        }
        return last == null || last == first ? CompletableFuture.completedFuture(null) : release(last);
    }

    /** A step that fails ends the renewals: it is no slot, or the limit is deleted. */
    private synchronized void after(long pause, Supplier<CompletableFuture<?>> step) {
        if (!ended) {
            timer = Background.after(pause, step::get);
        }
    }

    private CompletableFuture<?> renew(Decision held) {
        return client.renew(held).whenComplete((millis, error) -> {
            if (error == null) {
                if (millis > 0) {
                    hold = Background.ofMillis(millis);
                    limits.noteHold(free.limit(), hold);
                }
                after(hold / (millis > 0 ? 3 : 10), () -> renew(held));
            } else if (!(Futures.unchecked(error) instanceof RequestException wrong && wrong.code().equals("GONE"))) {
                limits.noteHold(free.limit(), Long.MAX_VALUE);
            } else if (keep(null)) {
                Background.LOG.log(System.Logger.Level.WARNING,
                        "limit " + free.limit() + ": a call has lost its slot, and takes the next free one");
                after(0, this::replace);
            }
        });
    }

    /** Peeks first, because refusals count towards a ban. */
    private CompletableFuture<?> replace() {
        return client.peek(free)
                .thenCompose(peeked -> peeked.decided() && peeked.admitted() ? client.acquire(free) : CompletableFuture.completedFuture(peeked))
                .thenAccept(taken -> {
                    if (taken.reservation() == null) {
                        after(hold / 10, this::replace);
                    } else if (keep(taken)) {
                        after(hold / 10, () -> renew(taken));
                    } else {
                        release(taken);
                    }
                });
    }

    /** Returns false if the call has ended. */
    private synchronized boolean keep(Decision decision) {
        slot = ended ? slot : decision;
        return !ended;
    }

    private CompletableFuture<?> release(Decision decision) {
        return client.begin(free.limit(), decision).end(Outcome.IGNORE);
    }
}
