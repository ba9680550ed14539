package brigade;

import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.Executor;
import java.util.function.Function;
import javax.net.ssl.SSLContext;

/**
 * The calls of {@link Client}, without blocking. A future fails only for the caller's mistakes, with a {@link RequestException}.
 * Cancelling a future that this class returned, or {@code orTimeout} on it, withdraws the request and gives back its slot or
 * reservation. What is chained to a future never runs in a thread that reads from a node, so it may block.
 */
public final class AsyncClient implements AutoCloseable {
    private final Cluster cluster;
    private final Commands commands;
    private final Executor executor;

    public AsyncClient(String nodes) {
        this(nodes, Options.DEFAULT);
    }

    /** Takes the nodes' {@code --redis} addresses, with commas: HOST:PORT, or a redis:// or rediss:// URL. It connects at the first request. */
    public AsyncClient(String nodes, Options options) {
        this(nodes, options, null);
    }

    /** The fallback addresses use {@code fallbackTls} in place of {@link Options#tls}, unless it is null. */
    public AsyncClient(String nodes, Options options, SSLContext fallbackTls) {
        cluster = new Cluster(nodes, options, fallbackTls);
        commands = new Commands(options, cluster.limits(), null);
        executor = Background.THREADS;
    }

    /** The same client, whose futures another executor completes. */
    AsyncClient(AsyncClient other, Executor executor) {
        this(other.cluster, other.commands, executor);
    }

    private AsyncClient(Cluster cluster, Commands commands, Executor executor) {
        this.cluster = cluster;
        this.commands = commands;
        this.executor = executor;
    }

    public AsyncClient withUndecided(Options.Undecided choice) {
        return new AsyncClient(cluster, new Commands(cluster.options(), cluster.limits(), choice), executor);
    }

    public void setLocalRate(String limit, String rate) {
        cluster.own().setRate(limit, rate);
    }

    public CompletableFuture<Decision> acquire(Request request) {
        return cluster.decide(commands.acquire(request), executor);
    }

    public CompletableFuture<Decisions> acquireAll(List<Request> requests) {
        return acquireAll(requests, null);
    }

    CompletableFuture<Decisions> acquireAll(List<Request> requests, Arrival arrival) {
        return cluster.decide(commands.acquireAll(List.copyOf(requests), arrival, false), executor);
    }

    CompletableFuture<Decisions> acquireRefundable(List<Request> requests, Arrival arrival, boolean mayBeRefused) {
        List<Request> parts = new ArrayList<>(requests.size());
        for (Request one : requests) {
            cluster.limits().track(one.limit());
            // A cost of 0 has nothing to refund, and an empty bucket would refuse to reserve it.
            parts.add(one.cost() > 0 && cluster.limits().needsReservation(one.limit(), mayBeRefused) ? one.reserve(true) : one);
        }
        return cluster.decide(commands.acquireAll(parts, arrival, true), executor);
    }

    /** For a call that {@link #beginCall} will track. */
    CompletableFuture<Decision> acquireTracked(Request request) {
        cluster.limits().track(request.limit());
        return acquire(request);
    }

    boolean wantsArrival(String limit) {
        return cluster.limits().adapts(limit);
    }

    public CompletableFuture<Decision> peek(Request request) {
        return cluster.decide(commands.peek(request), executor);
    }

    public CompletableFuture<Decision> throttle(String key, long maxBurst, long count, long period, long quantity) {
        return cluster.decide(commands.throttle(key, maxBurst, count, period, quantity), executor);
    }

    public CompletableFuture<Settlement> settle(Decision decision) {
        return settle(decision, decision.cost(), null);
    }

    public CompletableFuture<Settlement> settle(Decision decision, double cost) {
        return settle(decision, cost, null);
    }

    /** A settlement goes on if its future is cancelled. */
    public CompletableFuture<Settlement> settle(Decision decision, double cost, Outcome outcome) {
        boolean isRepeat = !cluster.settlements().close(decision);
        return cluster.settlements().settle(decision, cost, outcome, isRepeat).whenCompleteAsync((value, error) -> { }, executor);
    }

    public CompletableFuture<Long> renew(Decision decision) {
        return cluster.settlements().renew(decision, null, executor);
    }

    public CompletableFuture<Long> renew(Decision decision, double cost) {
        return cluster.settlements().renew(decision, cost, executor);
    }

    public CompletableFuture<Long> pause(String limit, long forMs) {
        return pause(limit, forMs, null);
    }

    public CompletableFuture<Long> pause(String limit, long forMs, String key) {
        return Asking.start(cluster, cluster.awake(cluster.inOrder(node -> false, true)), commands.pause(limit, forMs, key), executor);
    }

    public CompletableFuture<Boolean> reset(String limit, String key) {
        cluster.own().reset(limit, key);
        return Asking.start(cluster, cluster.awake(cluster.inOrder(node -> false, true)), commands.reset(limit, key), executor);
    }

    /** As {@link Client#call}. The call lasts until the future of its work completes. Cancelling the result cancels that future. */
    public <T> CompletableFuture<T> call(Request request, Function<Running, CompletableFuture<T>> work) {
        CompletableFuture<T> result = new CompletableFuture<>();
        CompletableFuture<Decision> asked = acquireTracked(request);
        result.whenComplete((value, error) -> asked.cancel(false));
        asked.thenApply(decision -> beginCall(request, decision)).thenAccept(running -> {
            if (result.isDone()) {
                running.used(0);
                running.end(Outcome.IGNORE);
                return;
            }
            CompletableFuture.completedFuture(running).thenCompose(work.andThen(working -> {
                result.whenComplete((value, error) -> working.cancel(true));
                return working;
            })).whenComplete((value, error) -> running.endCall(error).thenRunAsync(() -> complete(result, value, error), executor));
        }).exceptionally(error -> complete(result, null, error));
        return result;
    }

    private static <T> Void complete(CompletableFuture<T> result, T value, Throwable error) {
        if (error == null) {
            result.complete(value);
        } else {
            result.completeExceptionally(error);
        }
        return null;
    }

    Running beginCall(Request request, Decision decision) {
        if (!decision.admitted()) {
            throw new RefusedException(request.limit(), decision);
        }
        Running running = begin(request.limit(), decision);
        running.keepSlot(request);
        return running;
    }

    public Running begin(String limit, Decision decision) {
        return begin(limit, decision, null);
    }

    Running begin(String limit, Decision decision, Arrival arrival) {
        return new Running(this, cluster, limit, decision, arrival);
    }

    Cluster cluster() {
        return cluster;
    }

    void flush() {
        cluster.courier().flush(cluster.options().timeoutMs() * Background.MILLISECOND);
    }

    public Decision undecided() {
        return cluster.own().plain(commands.undecided(), false);
    }

    public Decisions undecidedAll(List<Request> requests) {
        List<Request> parts = List.copyOf(requests);
        OwnAnswers.Answer answer = cluster.own().answer(parts, commands.undecided(), false, null);
        Decisions own = answer.decisions();
        if (!own.admitted() || parts.isEmpty()) {
            return Decisions.of(own.refusedBy(), own.results().get(0));
        }
        return cluster.settlements().serve(Attempt.unsent(parts, Background.now()), answer);
    }

    public Options options() {
        return cluster.options();
    }

    public Counts counts() {
        return cluster.counts();
    }

    /** Blocks for a few seconds at most, until reports and settlements have reached the nodes. Calls that still wait are refused. */
    @Override
    public void close() {
        cluster.close();
    }
}
