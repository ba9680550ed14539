package brigade;

import static brigade.Background.now;
import static java.util.concurrent.CompletableFuture.completedFuture;

import brigade.Command.Effect;
import java.util.ArrayList;
import java.util.Collections;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.WeakHashMap;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.Executor;
import java.util.concurrent.atomic.AtomicBoolean;
import java.util.function.DoubleConsumer;

/** Takes the cost of an admitted call to whoever counts it: its reservation, or else the backlog and a local rate. */
final class Settlements {
    private static final DoubleConsumer NO_RATE = _ -> { };

    /** One limit's part of an attempt that has no reservation. It is undecided, or a strict quota may have to take it back. */
    private static final class Call {
        private final Attempt attempt;
        private final int index;
        private volatile DoubleConsumer local;
        private volatile Job job; // null if it was decided; it changes under the backlog's lock

        Call(Attempt attempt, int index, DoubleConsumer local, Job job) {
            this.attempt = attempt;
            this.index = index;
            this.local = local;
            this.job = job;
        }
    }

    private final Cluster cluster;
    // The keys of these two are a decision's own strings, so an entry goes when the program drops its decision.
    private final Map<String, Call> calls = Collections.synchronizedMap(new WeakHashMap<>());
    private final Set<String> closed = Collections.synchronizedSet(Collections.newSetFromMap(new WeakHashMap<>()));

    Settlements(Cluster cluster) {
        this.cluster = cluster;
    }

    private String name(Call call) {
        String name = call.attempt.name() + "/" + call.index;
        calls.put(name, call);
        return name;
    }

    private Call callOf(Decision decision) {
        return decision.call() == null ? null : calls.get(decision.call());
    }

    /** Leaves an attempt to the backlog. Its call is served with the client's own answer, whose results get their names. */
    Decisions serve(Attempt attempt, OwnAnswers.Answer own) {
        cluster.courier().change(backlog -> backlog.giveUp(attempt.served(true), now()));
        List<Decision> results = new ArrayList<>();
        for (Decision result : own.decisions().results()) {
            int i = results.size();
            Call call = new Call(attempt, i, own.taken().isEmpty() ? NO_RATE : own.taken().get(i), attempt.calls().get(i));
            results.add(result.of(attempt.parts().get(i), name(call)));
        }
        return Decisions.own(null, results);
    }

    /** Lets a settlement take back what strict quotas have admitted of a refundable attempt. */
    Decisions keep(Attempt attempt, Decisions all) {
        List<Decision> results = new ArrayList<>(all.results());
        for (int i = 0; i < results.size() && all.admitted(); i++) {
            if (results.get(i).reservation() == null && cluster.limits().traitsOf(attempt.parts().get(i).limit()) instanceof Traits told
                    && told.isStrictQuota()) {
                results.set(i, results.get(i).named(name(new Call(attempt, i, NO_RATE, null))));
            }
        }
        return new Decisions(true, all.admitted(), all.retryAfterMs(), all.refusedBy(), all.reason(), List.copyOf(results), all.headers());
    }

    /** Makes the report of an undecided call wait for its settlement. */
    void hold(Decision decision) {
        if (!decision.decided() && callOf(decision) instanceof Call call) {
            cluster.courier().change(backlog -> backlog.hold(call.job, now()));
        }
    }

    /** Lets that report go while the call still runs. */
    void fixCost(Decision decision) {
        if (!decision.decided() && callOf(decision) instanceof Call call) {
            cluster.courier().change(_ -> call.job.fixCost(now()));
        }
    }

    /** Lets the local rate keep its tokens, whatever the settlement says. */
    void leaveLocalRate(Decision decision) {
        if (callOf(decision) instanceof Call call) {
            call.local = NO_RATE;
        }
    }

    /** Notes that this client has settled a reservation, or knows that it has ended. Returns false if that is no news. */
    boolean close(Decision decision) {
        return decision.reservation() != null && closed.add(decision.reservation());
    }

    /** Counts a reservation that has ended before its call. */
    void countLost(Decision decision, String why) {
        if (close(decision)) {
            cluster.courier().countUnsettled(1, why, false);
        }
    }

    /** Returns 0 if no node confirms it. {@code cost} is the total so far, or null. */
    CompletableFuture<Long> renew(Decision decision, Double cost, Executor executor) {
        if (!decision.decided() && callOf(decision) instanceof Call call) {
            cluster.courier().change(backlog -> call.job = backlog.renew(call.job, cost, now()));
        }
        if (decision.reservation() == null) {
            return completedFuture(0L);
        }
        List<String> words = new ArrayList<>(List.of("BRIGADE.RENEW", decision.reservation()));
        if (cost != null) {
            words.add(Words.cost(cost));
        }
        Command<Long> command = new Command<>(words, Command.SETTLING, Command.Target.NONE, Effect.NONE,
                (_, answer) -> answer == null ? 0 : (Long) answer);
        return Asking.start(cluster, cluster.awake(cluster.inOrder(node -> node.address().equals(decision.node()), true)), command, executor);
    }

    /**
     * Asks the node that issued the reservation first. It cannot be cancelled.
     *
     * @param isRepeat whether an earlier settlement explains it if this one has no effect
     */
    CompletableFuture<Settlement> settle(Decision decision, double cost, Outcome outcome, boolean isRepeat) {
        if (decision.call() != null && calls.remove(decision.call()) instanceof Call call) {
            end(call, cost, outcome == null ? Outcome.OK : outcome);
        }
        if (decision.reservation() == null) {
            return completedFuture(Settlement.NONE);
        }
        List<String> words = new ArrayList<>(List.of("BRIGADE.SETTLE", decision.reservation(), Words.cost(cost)));
        if (outcome != null) {
            Collections.addAll(words, "OUTCOME", outcome.word());
        }
        AtomicBoolean isExplained = new AtomicBoolean(isRepeat || decision.repeated());
        CompletableFuture<Object> answered = Asking.start(cluster, cluster.awake(cluster.issuerFirst(decision)), Command.plain(words, Effect.NONE),
                Runnable::run, () -> isExplained.set(true));
        return cluster.awaitedAtClose(answered.handle((answer, error) -> {
            if (answer instanceof List<?> fields) {
                return new Settlement(true, (Long) fields.get(0), (Long) fields.get(1));
            }
            if (error == null) {
                cluster.courier().change(backlog -> backlog.settle(words, isExplained.get(), now()));
                return Settlement.NONE;
            }
            RuntimeException wrong = Futures.unchecked(error);
            boolean hasEnded = wrong instanceof RequestException told && hasEnded(told.code(), told.getMessage());
            if (!hasEnded || !isExplained.get()) {
                cluster.courier().countUnsettled(1, wrong.getMessage(), false);
            }
            if (hasEnded) {
                return Settlement.NONE;
            }
            throw wrong;
        }));
    }

    boolean isClosed(Decision decision) {
        return decision.reservation() != null && closed.contains(decision.reservation());
    }

    /** Whether a settlement's error says that its reservation is not open. */
    static boolean hasEnded(String code, String text) {
        return code.equals("CONFLICT") || text.contains("no such reservation");
    }

    private void end(Call call, double cost, Outcome outcome) {
        if (call.job == null) {
            if (cost == 0) {
                cluster.courier().change(backlog -> backlog.takeBack(call.attempt, call.index, now()));
            }
            return;
        }
        Request part = call.attempt.parts().get(call.index);
        Traits traits = cluster.limits().traitsOf(part.limit());
        if (part.reserve() || !call.attempt.isRefundable() || traits == null || traits.isQuota()) { // the nodes refund no other
            call.local.accept(cost);
        }
        cluster.courier().change(backlog -> backlog.end(call.job, cost, outcome, now()));
    }
}
