package brigade;

import java.util.concurrent.CompletableFuture;
import java.util.concurrent.Future;
import java.util.function.Supplier;

/** Keeps the slot of one call, and takes another if a crash loses it. The call settles its first slot itself. */
final class Renewal {
    // The answer to the first renewal tells the limit's `hold`.
    private static final long FIRST = 250 * Background.MILLISECOND;

    private final AsyncClient client;
    private final Request free; // for a slot in place of a lost one
    private final Decision first;
    private volatile long hold = 10 * FIRST;
    private Decision slot; // null while it is lost
    private Future<?> timer;
    private boolean ended;

    Renewal(AsyncClient client, Request request, Decision decision) {
        this.client = client;
        this.free = Request.of(request.limit()).key(request.key()).priority(request.priority()).cost(0);
        this.first = decision;
    }

    void start() {
        keep(first);
        after(FIRST, () -> renew(first));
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

    /** A step that fails ends the renewals: it is no slot, the limit is deleted, or the nodes are of an earlier release. */
    private synchronized void after(long pause, Supplier<CompletableFuture<?>> step) {
        if (!ended) {
            timer = Background.after(pause, step::get);
        }
    }

    private CompletableFuture<?> renew(Decision held) {
        return client.renew(held).whenComplete((millis, error) -> {
            if (error == null) {
                hold = millis > 0 ? Background.ofMillis(millis) : hold;
                after(hold / (millis > 0 ? 3 : 10), () -> renew(held));
            } else if (Futures.unchecked(error) instanceof RequestException wrong && wrong.code().equals("GONE") && keep(null)) {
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
