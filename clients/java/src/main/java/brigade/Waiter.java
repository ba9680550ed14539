package brigade;

import static brigade.Background.MILLISECOND;
import static brigade.Background.SECOND;
import static brigade.Background.now;

import java.util.List;
import java.util.concurrent.Future;
import java.util.stream.Stream;

/**
 * Gets a call that waits its turn: by a seat, or else by polling, so that the backlogs of other keys do not hold it up. All its steps run
 * in the timer's thread. It needs no signal from closing: that ends the seated calls, and each passes its seat on.
 */
final class Waiter {
    private static final long POLLING_WAIT = 100 * MILLISECOND; // for which a call without a seat may wait at a node
    private static final long PEEKING = SECOND; // the shortest timeout of its peeks
    private static final long NAP_MIN = 10 * MILLISECOND;
    // While nothing tells when a slot will be free.
    private static final long BLIND_NAP_MIN = 50 * MILLISECOND;
    private static final long BLIND_NAP_MAX = 5 * SECOND;
    private static final String NO_SLOT = "no_slot";

    /** What one limit, or several, have answered. A missing reason is null. */
    private record Told(boolean admitted, long retryAfterMs, Object reason, List<?> results) {
        static Told of(List<?> fields) {
            boolean admitted = fields.get(0).equals(1L);
            return fields.get(4) instanceof List<?> each ? new Told(admitted, (Long) fields.get(1), fields.get(3), each)
                    : new Told(admitted, (Long) fields.get(2), fields.size() > 7 ? fields.get(7) : null, List.of(fields));
        }
    }

    private final Cluster cluster;
    private final Lines lines;
    private final Asking<?> asking;
    private final List<Request> parts;
    private final List<String> line;
    private final long timeout;
    private Future<?> expiry;
    private long pollsSince;
    private boolean isSeated;
    private boolean isAsking;
    private boolean hasLeft;
    private boolean mayPollOn; // after a refusal of the request that is under way
    private boolean peekAdmitted;

    Waiter(Cluster cluster, Asking<?> asking, Command<?> command) {
        this.cluster = cluster;
        this.lines = cluster.lines();
        this.asking = asking;
        this.parts = command.effect().parts();
        this.line = parts.stream().flatMap(part -> Stream.of(part.limit(), part.key(), part.priority())).toList();
        this.timeout = command.timeout();
    }

    List<String> line() {
        return line;
    }

    private Future<?> after(long delay, Runnable step) {
        return Background.after(delay, () -> {
            try {
                step.run();
            } catch (RuntimeException | Error e) { // the timer would hide it
                asking.fail(e);
            }
        });
    }

    void start() {
        after(0, () -> {
            expiry = after(asking.timeLeft(), this::endIfHeld);
            lines.join(this);
        });
    }

    void cancel() {
        after(0, this::endIfHeld);
    }

    private boolean isHeld() {
        return !isAsking && !hasLeft;
    }

    private void endIfHeld() {
        if (isHeld()) {
            leave(0);
            asking.endUnsent(!lines.nodesFail(now()));
        }
    }

    private void leave(int width) {
        if (!hasLeft) {
            hasLeft = true;
            expiry.cancel(false);
            lines.leave(this, width);
        }
    }

    void onSeat() {
        isSeated = true;
        after(0, this::ask);
    }

    private void ask() {
        if (isHeld()) {
            isAsking = true;
            mayPollOn = !isSeated && !OwnAnswers.isCharge(parts);
            asking.takeTurn(isSeated ? Long.MAX_VALUE : POLLING_WAIT);
        }
    }

    void onLane() {
        pollsSince = pollsSince == 0 ? now() : pollsSince;
        after(0, () -> peek(0));
    }

    /** It peeks before it asks, because refusals count towards a ban. */
    private void peek(int index) {
        if (isHeld() && !asking.goesOn()) {
            endIfHeld();
        } else if (isHeld()) {
            Request part = parts.get(index);
            Asking.start(cluster, cluster.ownerFirst(Commands.target(part), false), Commands.poll(part, Math.max(timeout, PEEKING)), Runnable::run)
                    .whenComplete((answer, error) -> after(0, () -> onPeek(index, answer, error != null)));
        }
    }

    private void onPeek(int index, Object answer, boolean isWrong) {
        Told told = answer instanceof List<?> fields ? Told.of(fields) : null;
        if (told != null || !isWrong && !cluster.isShort()) {
            lines.noteRound(told != null, now());
        }
        if (!isHeld()) {
            return;
        }
        peekAdmitted = told != null && told.admitted();
        if (peekAdmitted && index + 1 < parts.size()) {
            peek(index + 1);
        } else if (peekAdmitted || isWrong || told != null && isHopeless(told)) {
            ask();
        } else {
            nap(told);
        }
    }

    /** Without a reason after a peek that admitted, the next peek tells the real one. */
    private boolean tellsTime(Told refusal) {
        return refusal != null && refusal.retryAfterMs() >= 0 && (refusal.reason() == null ? !peekAdmitted : !NO_SLOT.equals(refusal.reason()));
    }

    private boolean isHopeless(Told refusal) {
        long left = asking.waitLeft();
        return left == 0 || refusal.retryAfterMs() == -2 || tellsTime(refusal) && refusal.retryAfterMs() > left / MILLISECOND;
    }

    /** A nap grows with the time for which the call has polled, so that many calls do not keep the nodes busy. */
    private void nap(Told refusal) {
        lines.freeLane(this);
        long age = now() - pollsSince;
        long nap = tellsTime(refusal) ? Math.min(Math.max(refusal.retryAfterMs() * MILLISECOND, NAP_MIN), Math.max(SECOND, age))
                : Math.min(Math.max(age / 4, BLIND_NAP_MIN), BLIND_NAP_MAX);
        if (!asking.goesOn() || refusal == null && asking.waitLeft() == 0) {
            endIfHeld();
        } else if (isSeated) {
            ask();
        } else {
            after(Math.min(nap, asking.waitLeft()), () -> lines.awaitLane(this));
        }
    }

    void onFailedRound() {
        after(0, () -> lines.noteRound(false, now()));
    }

    /** Takes a node's answer, or null. Unless the call polls on, it leaves its line, and {@code end} is run. */
    void onAnswer(Object answer, Runnable end) {
        after(0, () -> {
            Told told = answer instanceof List<?> fields ? Told.of(fields) : null;
            isAsking = false;
            if (told != null) {
                lines.noteRound(true, now());
            }
            if (told != null && !told.admitted() && mayPollOn && !isHopeless(told)) {
                nap(told);
            } else {
                leave(told == null ? 0 : widthAfter(told));
                end.run();
            }
        });
    }

    /** How many calls like this one the buckets have tokens for, within bounds. */
    private int widthAfter(Told told) {
        double width = told.admitted() ? Lines.WIDTH_MAX : 0;
        for (int i = 0; told.admitted() && i < parts.size(); i++) {
            if (parts.get(i).cost() > 0) {
                width = Math.min(width, (Long) ((List<?>) told.results().get(i)).get(1) / parts.get(i).cost());
            }
        }
        return Math.max((int) width, Lines.WIDTH_MIN);
    }
}
