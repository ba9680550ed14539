package brigade;

import static brigade.Background.SECOND;

import brigade.Resp.Failure;
import java.util.ArrayList;
import java.util.Collections;
import java.util.List;
import java.util.UUID;

/** What a backlog holds: a settlement with its command, or a call, which is one limit's part of an attempt. */
final class Job {
    static final String REPORT = "BRIGADE.USED";

    // After so long, a call that nobody has ended counts at its estimate.
    private static final long HELD = 540 * SECOND;
    // A report waits so long for the late answer, which may make it needless.
    private static final long AWAITED = 2 * SECOND;
    // For so long, the caller may hold a call that was just let in, or take it back.
    private static final long CLAIMED = SECOND;
    private static final long UNDER_WAY = Long.MAX_VALUE;
    private static final int WAITS_MAX = 3; // responses of a serverless function that one job may hold up
    private static final int BYTES = 512; // besides a key, an id and a reservation

    private final String name;
    private final long since;
    private final int size;
    private String limit = "";
    private List<String> command;
    private Attempt attempt;
    private int index;
    private boolean served;
    private long awaitedUntil;
    private long claimedUntil; // 0: it has ended
    private boolean isHeld;
    private boolean isFixed; // its cost can no longer change
    private boolean isRepeat;
    private double cost;
    private Outcome outcome = Outcome.IGNORE;
    private long due;
    private int copies; // that may have arrived
    private int waits; // responses that it has held up
    private Node rejectedBy; // it may be out of date

    Job(List<String> command, boolean isRepeat, long now) {
        this.name = UUID.randomUUID().toString();
        this.since = now;
        this.size = BYTES + command.stream().mapToInt(String::length).sum();
        this.command = command;
        this.isRepeat = isRepeat;
    }

    Job(Attempt attempt, int index, long now) {
        Request part = attempt.parts().get(index);
        this.name = attempt.name() + "/" + index;
        this.since = attempt.sent();
        this.size = BYTES + part.key().length() + part.id().length();
        this.limit = part.limit();
        this.attempt = attempt;
        this.index = index;
        this.served = attempt.isServed();
        this.awaitedUntil = now + AWAITED;
        this.claimedUntil = served ? now + CLAIMED : 0;
        this.isHeld = served && part.reserve();
        this.cost = served ? part.cost() : 0;
    }

    /** A held call of the same limit and key that begins now, and that no node has got. */
    Job successor(double itsCost, long now) {
        Attempt unsent = Attempt.unsent(List.of(attempt.parts().get(index)), now).served(true).refundable(attempt.isRefundable());
        Job next = new Job(unsent, 0, now);
        next.cost = itsCost;
        next.isHeld = true;
        return next;
    }

    String name() {
        return name;
    }

    long since() {
        return since;
    }

    int size() {
        return size;
    }

    /** Empty for a settlement. */
    String limit() {
        return limit;
    }

    /** Whether there may be nothing to settle. */
    boolean isGuess() {
        return command != null && command.get(1).equals("SLOT");
    }

    /** Whether an earlier command may have ended its reservation. One with an id may be that of another call, too. */
    boolean isRepeat() {
        return isRepeat || copies > 1 || attempt != null && (attempt.wasLost() || !attempt.parts().get(index).id().isEmpty());
    }

    void noteUnconfirmed() {
        isRepeat = true;
    }

    boolean isHeld() {
        return isHeld;
    }

    boolean reserves() {
        return attempt.parts().get(index).reserve();
    }

    double cost() {
        return cost;
    }

    /** A null changes nothing. */
    void setCost(Double told) {
        cost = told == null ? cost : told;
    }

    private String reservation() {
        if (attempt.answer() instanceof List<?> fields && fields.size() > 4
                && ((Long) fields.get(0) == 1 || attempt.parts().get(index).charge())) {
            return (String) (fields.get(4) instanceof List<?> each ? ((List<?>) each.get(index)).get(4) : fields.get(4));
        }
        return null;
    }

    boolean isDue(long now) {
        return due <= now;
    }

    boolean isUnderWay() {
        return due == UNDER_WAY;
    }

    boolean mayHaveArrived() {
        return copies > 0;
    }

    /** Makes it due at this time, unless it is a call that waits for its end or its answer. */
    void schedule(long earliest) {
        boolean awaits = attempt != null && attempt.answer() == null && copies == 0;
        // A fixed cost need not wait.
        boolean needsEnd = isHeld && (!isFixed && (reserves() || attempt.isRefundable()) || words(earliest).indexOf("BRIGADE.SETTLE") == 0);
        due = Math.max(earliest, needsEnd ? since + HELD : awaits ? awaitedUntil : claimedUntil);
    }

    void hold(long now) {
        if (copies == 0) {
            isHeld = true;
            schedule(now);
        }
    }

    void fixCost(long now) {
        if (isHeld) {
            isFixed = true;
            schedule(now);
        }
    }

    /** A null cost keeps the estimate, or the last renewal's. Returns false if it is too late. */
    boolean end(Double told, Outcome how, long now) {
        boolean isOpen = isHeld || claimedUntil != 0 && copies == 0;
        if (isOpen) {
            isHeld = false;
            claimedUntil = 0;
            setCost(told);
            outcome = how;
            schedule(now);
        }
        return isOpen;
    }

    /** Whether one more response should wait for it: its call has ended, and few responses have waited for it. */
    boolean holdsUpResponse() {
        return (claimedUntil == 0 || copies > 0) && waits++ < WAITS_MAX;
    }

    /** Null unless the answer to its acquire may still come. */
    Attempt unanswered() {
        return attempt != null && attempt.answer() == null ? attempt : null;
    }

    void leave() {
        due = UNDER_WAY;
        isHeld = false;
        copies++;
    }

    /** Returns whether no other node has rejected it. */
    boolean noteRejected(Node node) {
        boolean isAlone = rejectedBy == null || rejectedBy == node;
        rejectedBy = node;
        return isAlone;
    }

    void noteNotArrived() {
        copies--;
    }

    /** Empty if there is nothing to tell. */
    List<String> words(long now) {
        if (attempt == null) {
            return command;
        }
        Request part = attempt.parts().get(index);
        Object answer = attempt.answer();
        boolean isUncharged = answer instanceof Failure failure && !failure.code().equals("UNCERTAIN");
        if (answer instanceof List<?> fields && fields.size() > 4) {
            isUncharged = (Long) fields.get(0) == 0 && !part.charge();
            String reservation = reservation();
            // An id's reservation may be that of a repeat, too.
            if (reservation != null && (served || part.id().isEmpty())) {
                return List.of("BRIGADE.SETTLE", reservation, Words.cost(cost), "OUTCOME", outcome.word());
            } else if (!isUncharged && stands(part)) {
                return List.of();
            }
        }
        return report(part, isUncharged, now);
    }

    /** A fixed cost can only be taken back in full. */
    private boolean stands(Request part) {
        return served && (part.reserve() || cost != 0);
    }

    private List<String> report(Request part, boolean isUncharged, long now) {
        double used = stands(part) && !part.reserve() ? part.cost() : cost;
        if (used == 0 && (isUncharged || part.cost() == 0)) {
            return List.of();
        }
        List<String> words = new ArrayList<>(List.of(REPORT, Words.of(part.limit()), Words.cost(used), "CALL", attempt.name(),
                "AGE", Long.toString((now - since) / Background.MILLISECOND), "COST", Words.cost(part.cost())));
        Words.addKey(words, part);
        if (!part.id().isEmpty()) {
            Collections.addAll(words, "ID", Words.key(part.id()));
        }
        if (isUncharged && copies == 0) {
            words.add("UNCHARGED");
        }
        return words;
    }
}
