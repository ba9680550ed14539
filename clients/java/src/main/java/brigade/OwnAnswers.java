package brigade;

import brigade.Command.Effect;
import brigade.Options.Undecided;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.atomic.AtomicBoolean;
import java.util.concurrent.atomic.AtomicLong;
import java.util.function.DoubleConsumer;

/** What a client answers when no node decides. Each answer has at least one result. A command that is no acquire has no parts. */
final class OwnAnswers {
    private static final long QUEUE_RETRY_MS = 1000;
    private static final long WAIT_MAX_MS = 5000; // that a local refusal tells, since the nodes may be back by then

    /** {@code taken} lets each part tell its real cost to its local rate. It is empty if no local rate was asked, or one has refused. */
    record Answer(Decisions decisions, List<DoubleConsumer> taken) {
        void callOff() {
            taken.forEach(part -> part.accept(0));
        }
    }

    private final Options options;
    private final Map<String, LocalRate> rates = new ConcurrentHashMap<>();
    private final AtomicLong count = new AtomicLong();

    OwnAnswers(Options options) {
        this.options = options;
    }

    synchronized void setRate(String limit, String rate) {
        rates.put(limit, new LocalRate(limit, rate));
    }

    private LocalRate rateOf(Request part) {
        LocalRate all = rates.get("*");
        return all == null ? rates.get(part.limit()) : rates.computeIfAbsent(part.limit(), all::copyFor);
    }

    private boolean covers(Request part) {
        return rateOf(part) != null && rateOf(part).isKnown();
    }

    boolean needsTerms(List<Request> parts) {
        return !rates.isEmpty() && parts.stream().anyMatch(part -> rateOf(part) != null);
    }

    void learn(List<Request> parts, Object answer) {
        List<?> each = needsTerms(parts) ? Commands.resultsOf((List<?>) answer) : List.of();
        for (int i = 0; i < each.size(); i++) {
            if (each.get(i) instanceof List<?> fields && fields.size() > 9 && fields.get(9) instanceof List<?> told && rateOf(parts.get(i)) != null) {
                synchronized (this) {
                    double[] terms = told.stream().mapToDouble(one -> Double.parseDouble((String) one)).toArray();
                    rateOf(parts.get(i)).learn(parts.get(i).key(), terms, Traits.of(fields));
                }
            }
        }
    }

    boolean hasRate(Effect asked) {
        return asked.parts().stream().anyMatch(this::covers) && serves(asked.parts(), asked.undecided()) && !isCharge(asked.parts());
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
                || choice == null && parts.stream().allMatch(this::covers));
    }

    /** The refusal of a call that waits, and for which the client has no socket. */
    static Decisions queueFull(List<Request> parts) {
        String limit = parts.get(0).limit();
        List<Decision> results = parts.stream().map(part -> part.limit().equals(limit) ? "queue_full" : null)
                .map(reason -> new Decision(true, false, 0, QUEUE_RETRY_MS, -1, "none", null, reason, null, false, 0, false, null)).toList();
        return new Decisions(true, false, QUEUE_RETRY_MS, limit, "queue_full", results, Map.of());
    }

    /** Counts a call, and answers it without a local rate. */
    Decision plain(Undecided choice, boolean wasClosed) {
        count.incrementAndGet();
        return undecided(admits(choice) && !wasClosed);
    }

    private static Decision undecided(boolean admitted) {
        return new Decision(false, admitted, 0, -1, -1, "none", null, null, null, false, 0, false, null);
    }

    /** {@code local} is what the local rates have admitted already, or null. */
    Answer answer(List<Request> parts, Undecided choice, boolean wasClosed, Answer local) {
        Decision plain = plain(choice, wasClosed);
        if (local != null) {
            return local;
        } else if (isCharge(parts) || wasClosed || !serves(parts, choice)) {
            return new Answer(Decisions.own(null, List.of(plain)), isCharge(parts) ? charge(parts.get(0)) : List.of());
        }
        Answer answer = take(parts);
        Decisions own = answer.decisions();
        return own.retryAfterMs() <= WAIT_MAX_MS ? answer
                : new Answer(Decisions.own(own.refusedBy(), List.of(own.results().get(0).retryingAfter(WAIT_MAX_MS))), List.of());
    }

    private synchronized List<DoubleConsumer> charge(Request part) {
        return covers(part) && Running.isCost(part.cost()) ? List.of(taking(part, Background.now())) : List.of();
    }

    /** Takes the tokens of all parts that have a rate, or of none. A refusal has only the result with the longest wait. */
    synchronized Answer take(List<Request> parts) {
        long now = Background.now();
        List<Decision> results = new ArrayList<>();
        List<DoubleConsumer> taken = new ArrayList<>();
        Decisions refusal = null;
        for (Request part : parts) {
            boolean isCovered = covers(part);
            Decision one = isCovered ? rateOf(part).judge(part, now) : undecided(true);
            results.add(one);
            if (one.admitted()) {
                taken.add(isCovered ? taking(part, now) : _ -> { });
            } else if (refusal == null || Long.compareUnsigned(one.retryAfterMs(), refusal.retryAfterMs()) > 0) {
                refusal = Decisions.own(part.limit(), List.of(one)); // unsigned, -2 is the longest
            }
        }
        if (refusal == null) {
            return new Answer(Decisions.own(null, results), taken);
        }
        taken.forEach(one -> one.accept(0));
        return new Answer(refusal, List.of());
    }

    /** Only the first call of the result counts. */
    private DoubleConsumer taking(Request part, long now) {
        DoubleConsumer settle = rateOf(part).take(part, now);
        AtomicBoolean isSettled = new AtomicBoolean();
        return cost -> {
            if (!isSettled.getAndSet(true)) {
                synchronized (this) {
                    settle.accept(cost);
                }
            }
        };
    }

    synchronized void reset(String limit, String key) {
        if (key != null && rates.containsKey(limit)) {
            rates.get(limit).reset(key);
        }
    }
}
