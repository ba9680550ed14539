package brigade;

import brigade.Command.Effect;
import brigade.Options.Undecided;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.atomic.AtomicLong;

/** What a client answers when no node decides. Each answer has at least one result. A command that is no acquire has no parts. */
final class OwnAnswers {
    private final Options options;
    private final Map<String, LocalRate> rates = new ConcurrentHashMap<>();
    private final AtomicLong count = new AtomicLong();

    OwnAnswers(Options options) {
        this.options = options;
    }

    synchronized void setRate(String limit, String rate) {
        rates.put(limit, new LocalRate(limit, rate));
    }

    long count() {
        return count.get();
    }

    static boolean isCharge(List<Request> parts) {
        return !parts.isEmpty() && parts.get(0).charge();
    }

    private boolean admits(Undecided choice) {
        return (choice != null ? choice : options.undecided()) == Undecided.ADMIT;
    }

    /** Whether the call of an acquire is let in, unless a local rate refuses it. */
    boolean serves(List<Request> parts, Undecided choice) {
        return !parts.isEmpty() && (isCharge(parts) || admits(choice)
                || choice == null && parts.stream().allMatch(part -> rates.containsKey(part.limit())));
    }

    boolean surelyServes(Effect asked) {
        return isCharge(asked.parts()) || (asked.undecided() != null ? admits(asked.undecided()) : options.servesUndecided());
    }

    /** The refusal of a call that waits, and for which the client has no room. {@code known} may be null. */
    static Decisions queueFull(List<Request> parts, Line.Obstacle known) {
        Line.Obstacle why = known != null ? known : new Line.Obstacle(parts.get(0).limit(), "queue_full");
        List<Decision> results = parts.stream().map(part -> part.limit().equals(why.limit()) ? why.reason() : null)
                .map(reason -> new Decision(true, false, 0, Commands.QUEUE_RETRY_MS, -1, "none", null, reason, null, false, 0)).toList();
        return new Decisions(true, false, Commands.QUEUE_RETRY_MS, why.limit(), why.reason(), results, Map.of());
    }

    /** Counts a call, and answers it without a local rate. */
    Decision plain(Undecided choice, boolean wasClosed) {
        count.incrementAndGet();
        return new Decision(false, admits(choice) && !wasClosed, 0, -1, -1, "none", null, null, null, false, 0);
    }

    Decisions answer(List<Request> parts, Undecided choice, boolean wasClosed) {
        Decision plain = plain(choice, wasClosed);
        return serves(parts, choice) && !isCharge(parts) && !wasClosed ? take(parts, plain) : Decisions.own(null, List.of(plain));
    }

    /** Takes the tokens of all parts that have a rate, or of none. A refusal has only the result with the longest wait. */
    private synchronized Decisions take(List<Request> parts, Decision plain) {
        long now = Background.now();
        List<Decision> results = new ArrayList<>();
        List<Request> taken = new ArrayList<>();
        Decisions refusal = null;
        for (Request part : parts) {
            LocalRate rate = rates.get(part.limit());
            Decision one = rate == null ? plain : rate.take(part, now);
            results.add(one);
            if (rate != null && one.admitted()) {
                taken.add(part);
            } else if (rate != null && (refusal == null || Long.compareUnsigned(one.retryAfterMs(), refusal.retryAfterMs()) > 0)) {
                refusal = Decisions.own(part.limit(), List.of(one)); // unsigned, -2 is the longest
            }
        }
        if (refusal == null) {
            return Decisions.own(null, results);
        }
        taken.forEach(part -> rates.get(part.limit()).giveBack(part, now));
        return refusal;
    }

    synchronized void reset(String limit, String key) {
        if (key != null && rates.containsKey(limit)) {
            rates.get(limit).reset(key, Background.now());
        }
    }
}
