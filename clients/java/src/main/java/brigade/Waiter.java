package brigade;

import static brigade.Background.MILLISECOND;
import static brigade.Background.SECOND;
import static brigade.Background.now;

import java.util.ArrayList;
import java.util.Arrays;
import java.util.Collections;
import java.util.List;
import java.util.concurrent.Future;
import java.util.concurrent.atomic.AtomicLong;
import java.util.function.BiConsumer;
import java.util.function.Consumer;
import java.util.stream.Stream;

/**
 * Gets a call that waits its turn: by a seat, or else by polling, so that the backlogs of other keys do not hold it up. All its steps run
 * in the timer's thread. It needs no signal from closing: that ends the seated calls, and each passes its seat on.
 */
final class Waiter {
    private static final long POLLING_WAIT = 100 * MILLISECOND; // for which a call without a seat may wait at a node
    private static final long VISITING = SECOND; // after which the node ends a visit, without counting a refusal
    private static final long PEEKING = SECOND; // the shortest timeout of its peeks
    private static final long ORDERING = 50 * MILLISECOND; // for which an admitted call waits for the answers of earlier ones
    private static final long NAP_MIN = 10 * MILLISECOND;
    // While nothing tells when a slot will be free.
    private static final long BLIND_NAP_MIN = 50 * MILLISECOND;
    private static final long BLIND_NAP_MAX = 5 * SECOND;
    private static final String NO_SLOT = "no_slot";
    private static final AtomicLong NUMBERS = new AtomicLong();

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
    private final List<String> lineName;
    private final long timeout;
    private final long begun = now();
    private final long number = NUMBERS.incrementAndGet();
    private long arrival = Long.MAX_VALUE; // when it would have joined the nodes' queues, if seats were never short
    private long cutoff; // the time of its last try
    private long due; // the turn of a hopeless call
    private long promised = Long.MAX_VALUE; // the earliest time that a refusal has told
    private Line line;
    private Future<?> expiry;
    private Future<?> lastTry;
    private Future<?> napping;
    private Runnable admission; // that waits for earlier calls
    private long pollsSince;
    private boolean isSeated;
    private boolean wasHeld;
    private boolean isAsking;
    private boolean isVisiting;
    private boolean hasLeft;
    private boolean mayPollOn; // after a refusal of the request that is under way
    private boolean peekAdmitted;

    Waiter(Cluster cluster, Asking<?> asking, Command<?> command) {
        this.cluster = cluster;
        this.lines = cluster.lines();
        this.asking = asking;
        this.parts = command.effect().parts();
        this.lineName = parts.stream().flatMap(part -> Stream.of(part.limit(), part.key(), part.priority())).toList();
        this.timeout = command.timeout();
        this.cutoff = begun + command.effect().waiting();
    }

    /** A tenant's backlog takes no places of such a limit. */
    boolean isShared(int part) {
        return parts.get(part).key().isEmpty() && isTenant();
    }

    /** It names limits with a key, and limits without one. */
    boolean isTenant() {
        return parts.stream().map(part -> part.key().isEmpty()).distinct().count() > 1;
    }

    Line line() {
        return line;
    }

    long number() {
        return number;
    }

    long arrival() {
        return arrival;
    }

    /** Only the first such time counts. */
    void arriveAfter(long time) {
        arrival = arrival == Long.MAX_VALUE ? Math.max(begun, time) : arrival;
    }

    List<String> lineName() {
        return lineName;
    }

    int parts() {
        return parts.size();
    }

    /** 0 for one that the node will reject. */
    double cost(int part) {
        double cost = parts.get(part).cost();
        return cost > 0 && Double.isFinite(cost) ? cost : 0;
    }

    private long waitLeft() {
        return Math.max(0, cutoff - now());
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
            lastTry = after(waitLeft(), this::awaitLane);
            line = lines.join(this);
            wasHeld = !isSeated;
            if (wasHeld) {
                cluster.screening().add(line);
            }
        });
    }

    /** Returns when the wait ends. */
    long shortenWait(long most) {
        if (most < cutoff - begun) {
            cutoff = begun + most;
            lastTry.cancel(false);
            lastTry = after(waitLeft(), this::awaitLane);
        }
        return cutoff;
    }

    void onHopeless(long turn) {
        due = turn;
        shortenWait(0);
    }

    void onSurplus(int part) {
        after(0, () -> endIfHeld(true, new Line.Obstacle(parts.get(part).limit(), "queue_full")));
    }

    private void awaitLane() {
        if (isHeld()) {
            lines.lanes().want(this);
        }
    }

    void cancel() {
        after(0, this::endIfHeld);
    }

    private boolean isHeld() {
        return !isAsking && !hasLeft && !isAdmitted();
    }

    private void endIfHeld() {
        endIfHeld(!lines.nodesFail(begun, now()), line.obstacle());
    }

    private void endIfHeld(boolean isQueueFull, Line.Obstacle obstacle) {
        if (isHeld()) {
            leave();
            asking.endUnsent(isQueueFull, obstacle);
        }
    }

    private void leave() {
        if (!hasLeft) {
            hasLeft = true;
            expiry.cancel(false);
            lastTry.cancel(false);
            lines.leave(this, now());
        }
    }

    void onSeat() {
        isSeated = true;
        after(0, this::ask);
    }

    private void ask() {
        if (isHeld()) {
            isAsking = true;
            isVisiting = lines.visits().has(this);
            mayPollOn = !isSeated && !isVisiting && !OwnAnswers.isCharge(parts);
            if (wasHeld && now() - Line.LATE > arrival) {
                asking.setQueuedAt(arrival);
            }
            asking.takeTurn(isSeated || isVisiting ? waitLeft() : Math.min(POLLING_WAIT, waitLeft()));
        }
    }

    /** They begin with WAITED, so that an old node rejects all by that name. */
    List<String> options(long waited) {
        List<String> words = new ArrayList<>(List.of("WAITED", Long.toString(waited / MILLISECOND)));
        if (wasHeld && parts.size() > 1) {
            Collections.addAll(words, "AGE", Long.toString((now() - begun) / MILLISECOND));
        }
        if (isVisiting) {
            Collections.addAll(words, "STAY", Long.toString(VISITING / MILLISECOND));
        }
        return waited >= MILLISECOND || words.size() > 2 ? words : List.of();
    }

    /** A poll that is under way ends first. */
    void onVisit() {
        after(0, () -> {
            if (lines.visits().has(this) && !lines.lanes().has(this)) {
                napping.cancel(false);
                lines.lanes().leave(this);
                ask();
            }
        });
    }

    void onLane() {
        pollsSince = pollsSince == 0 ? now() : pollsSince;
        after(0, () -> peek(0));
    }

    /** Until its last try it peeks before it asks, because refusals count towards a ban. */
    private void peek(int index) {
        if (isHeld() && !asking.goesOn()) {
            endIfHeld();
        } else if (waitLeft() == 0) {
            ask();
        } else if (isHeld()) {
            peek(index, "REASON", Math.max(timeout, PEEKING), (fields, isWrong) -> onPeek(index, fields == null ? null : Told.of(fields), isWrong));
        }
    }

    /** Passes on the answer, or null, and whether an error came in its place. */
    void peek(int index, String form, long patience, BiConsumer<List<?>, Boolean> then) {
        Request part = parts.get(index);
        Asking.start(cluster, cluster.ownerFirst(Commands.target(part), false), Commands.poll(part, form, patience), Runnable::run)
                .whenComplete((answer, error) -> after(0, () -> {
                    if (answer != null || error == null && !cluster.isShort()) {
                        lines.noteRound(answer != null, now());
                    }
                    then.accept(answer instanceof List<?> fields ? fields : null, error != null);
                }));
    }

    private void onPeek(int index, Told told, boolean isWrong) {
        if (!isHeld()) {
            return;
        }
        peekAdmitted = told != null && told.admitted();
        if (told != null && !peekAdmitted) {
            line.noteRefusal(parts.get(index).limit(), told.reason());
        }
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
        long left = waitLeft();
        return left == 0 || refusal.retryAfterMs() == -2 || tellsTime(refusal) && refusal.retryAfterMs() > left / MILLISECOND;
    }

    /** A nap grows with the time for which the call has polled, so that many calls do not keep the nodes busy. */
    private void nap(Told refusal) {
        lines.lanes().leave(this);
        if (refusal != null && (!tellsTime(refusal) || promised == Long.MAX_VALUE && parts.size() > 1)) { // only a node knows each limit's max_wait
            lines.visits().want(this);
        }
        if (tellsTime(refusal) && now() >= promised) {
            lines.wantSpareSeat(this);
        } else if (tellsTime(refusal)) {
            promised = Math.min(promised, now() + refusal.retryAfterMs() * MILLISECOND);
        }
        long age = now() - pollsSince;
        long nap = tellsTime(refusal) ? Math.min(Math.max(refusal.retryAfterMs() * MILLISECOND, NAP_MIN), Math.max(SECOND, age))
                : Math.min(Math.max(age / 4, BLIND_NAP_MIN), BLIND_NAP_MAX);
        napping = after(Math.min(nap, waitLeft()), this::awaitLane);
        if (!asking.goesOn() || refusal == null && asking.waitLeft() == 0) {
            endIfHeld();
        } else if (isSeated) {
            ask();
        } else if (lines.visits().has(this)) {
            onVisit();
        }
    }

    /** Also if that has failed. */
    void onSent() {
        after(0, () -> {
            line.noteSent(this);
            lines.advance(line);
        });
    }

    void onFailedRound() {
        after(0, () -> lines.noteRound(false, now()));
    }

    /** Takes a node's answer, or null. Unless the call polls on, it leaves its line, and {@code end} gets the answer. */
    void onAnswer(Object answer, Consumer<Object> end) {
        after(0, () -> {
            Told told = answer instanceof List<?> fields ? Told.of(fields) : null;
            isAsking = false;
            if (told != null) {
                lines.noteRound(true, now());
            }
            if (told != null && !told.admitted()) {
                line.noteRefusal(((List<?>) answer).get(2) instanceof String named ? named : parts.get(0).limit(), told.reason());
            }
            if (told != null && !told.admitted() && told.retryAfterMs() == -1) { // its visit is over
                pollAgain();
            } else if (told != null && !told.admitted() && mayPollOn && !isHopeless(told)) {
                nap(told);
            } else if (told == null || !told.admitted()) {
                if (told != null) {
                    line.noteSpare(this, new double[parts.size()]);
                }
                leave();
                end.accept(told == null || told.retryAfterMs() < 0 ? answer : withHeldCalls((List<?>) answer, told));
            } else {
                admission = () -> {
                    line.noteSpare(this, spareAfter(told));
                    leave();
                    end.accept(answer);
                };
                if (line.mayReturn(this)) {
                    admission.run();
                } else {
                    after(ORDERING, () -> line.pass(this));
                }
            }
        });
    }

    private void pollAgain() {
        lines.visits().leave(this);
        lines.lanes().leave(this);
        if (!asking.goesOn()) {
            endIfHeld();
        } else if (isSeated) {
            ask();
        } else {
            awaitLane();
        }
    }

    boolean isAdmitted() {
        return admission != null;
    }

    void onFirst() {
        after(0, () -> {
            if (!hasLeft) {
                admission.run();
            }
        });
    }

    /** The node has not counted them in the wait that it tells. */
    private List<?> withHeldCalls(List<?> refusal, Told told) {
        List<Object> fields = new ArrayList<>(refusal);
        fields.set(fields.get(4) instanceof List ? 1 : 2, Math.max(told.retryAfterMs(), (due - now()) / MILLISECOND));
        return fields;
    }

    /** How many calls like this one each bucket has tokens for. */
    private double[] spareAfter(Told told) {
        double[] spare = new double[parts.size()];
        Arrays.setAll(spare, i -> cost(i) > 0 ? (Long) ((List<?>) told.results().get(i)).get(1) / cost(i) : Double.POSITIVE_INFINITY);
        return spare;
    }
}
