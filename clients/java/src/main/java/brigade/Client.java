package brigade;

import java.util.List;
import java.util.OptionalInt;
import javax.net.ssl.SSLContext;
import javax.sql.DataSource;

/**
 * Asks Brigade's nodes for decisions, and goes on when one of them dies. All threads may share one client. Only the caller's
 * mistakes throw, as a {@link RequestException}. An interrupt withdraws a request, stays set, and throws a CancellationException.
 */
public final class Client implements AutoCloseable {
    /** What a call does while it holds its slot. */
    @FunctionalInterface
    public interface Work<T, E extends Exception> {
        T run(Running running) throws E;
    }

    private final AsyncClient async;
    private final AsyncClient direct; // wakes the caller without a thread in between

    public Client(String nodes) {
        this(nodes, Options.DEFAULT);
    }

    /** Takes the nodes' {@code --redis} addresses, with commas: HOST:PORT, or a redis:// or rediss:// URL. It connects at the first request. */
    public Client(String nodes, Options options) {
        this(nodes, options, null);
    }

    /** The fallback addresses use {@code fallbackTls} in place of {@link Options#tls}, unless it is null. */
    public Client(String nodes, Options options, SSLContext fallbackTls) {
        this(new AsyncClient(nodes, options, fallbackTls));
    }

    private Client(AsyncClient async) {
        this.async = async;
        direct = new AsyncClient(async, Runnable::run);
    }

    /** The same client, with futures. */
    public AsyncClient async() {
        return async;
    }

    /** The same client, whose acquires follow the choice in place of {@link Options#undecided}. REFUSE also overrules a local rate. */
    public Client withUndecided(Options.Undecided choice) {
        return new Client(async.withUndecided(choice));
    }

    /**
     * Holds each key of the limit to a rate, such as 100/m or 5/10s, whenever no node decides. 50% is that part of what the nodes allow,
     * and the limit * stands for all. Call it before the first request.
     */
    public void setLocalRate(String limit, String rate) {
        async.setLocalRate(limit, rate);
    }

    public Decision acquire(Request request) {
        return Futures.await(direct.acquire(request));
    }

    /** Takes the tokens of all requests, or of none. It waits for as long as the most patient one. */
    public Decisions acquireAll(List<Request> requests) {
        return Futures.await(direct.acquireAll(requests));
    }

    /** For a middleware: also tells ceilings how the request has arrived. The arrival may be null. */
    public Decisions acquireArrived(List<Request> requests, Arrival arrival) {
        return Futures.await(direct.acquireAll(requests, arrival));
    }

    /**
     * The same, for a request that something later may still refuse. {@code used(0)} then takes it back from each quota and sliding window,
     * and from each rate that takes an hour or more to refill. All but strict quotas need a settlement for each request.
     */
    public Decisions acquireRefundable(List<Request> requests, Arrival arrival) {
        return acquireRefundable(requests, arrival, true);
    }

    /** Unless the request may be refused, only {@link Running#failed} can take it back, and only from strict and shared quotas. */
    public Decisions acquireRefundable(List<Request> requests, Arrival arrival, boolean mayBeRefused) {
        return Futures.await(direct.acquireRefundable(requests, arrival, mayBeRefused));
    }

    /** Whether the limit has shown that it may have ceilings. */
    public boolean wantsArrival(String limit) {
        return direct.wantsArrival(limit);
    }

    /** Says what an acquire would say, and takes nothing. */
    public Decision peek(Request request) {
        return Futures.await(direct.peek(request));
    }

    /** Asks a bucket of maxBurst + 1 tokens that gets {@code count} more in {@code period} seconds. Nothing has to be declared. */
    public Decision throttle(String key, long maxBurst, long count, long period, long quantity) {
        return Futures.await(direct.throttle(key, maxBurst, count, period, quantity));
    }

    /** Frees the decision's slot. All of its cost was used. */
    public Settlement settle(Decision decision) {
        return Futures.join(direct.settle(decision));
    }

    /**
     * Replaces the estimate of a reservation by its real cost. It does nothing if the decision has none. The cost of an undecided
     * call is reported in the background, and a settlement that no node takes is repeated there.
     */
    public Settlement settle(Decision decision, double cost) {
        return Futures.join(direct.settle(decision, cost));
    }

    public Settlement settle(Decision decision, double cost, Outcome outcome) {
        return Futures.join(direct.settle(decision, cost, outcome));
    }

    /** Keeps a slot or a reservation. Returns for how many milliseconds, or 0 if there is none or no node confirmed it. */
    public long renew(Decision decision) {
        return Futures.await(direct.renew(decision));
    }

    /** Also tells the call's total cost so far. A call that is never settled is billed the last such cost. */
    public long renew(Decision decision, double cost) {
        return Futures.await(direct.renew(decision, cost));
    }

    /**
     * Makes the limit admit nothing for so long, for all clients. The limit needs {@code max_pause}. Returns the milliseconds for which
     * it is now paused, or 0 if no node confirmed it.
     */
    public long pause(String limit, long forMs) {
        return pause(limit, forMs, null);
    }

    /** Pauses one key of the limit. */
    public long pause(String limit, long forMs, String key) {
        return Futures.await(direct.pause(limit, forMs, key));
    }

    /**
     * Fills the key's bucket, and lifts its ban or pause. The limit needs {@code client_reset}. Returns false if an operator has blocked
     * the key, or no node confirmed it.
     */
    public boolean reset(String limit, String key) {
        return Futures.await(direct.reset(limit, key));
    }

    /**
     * Acquires, runs the work while it renews the slot or reservation, and tells the limit how the work ended.
     *
     * @throws RefusedException if the limit does not admit the call
     */
    public <T, E extends Exception> T call(Request request, Work<T, E> work) throws E {
        Running running = direct.beginCall(request, Futures.await(direct.acquireTracked(request)));
        Throwable thrown = null;
        try {
            return work.run(running);
        } catch (Throwable e) {
            thrown = e;
            throw e;
        } finally {
            running.endCall(thrown).join();
        }
    }

    /** Makes a gate with so many places, for anything that is no JDBC pool. The limit gives it its classes and terms, and hears of its waits. */
    public Gate gate(String limit, int size) {
        return gate(limit, size, "gate");
    }

    /** The name is for metrics, and has 1 to 64 bytes. */
    public Gate gate(String limit, int size, String name) {
        return new Gate(direct.cluster(), List.of(limit), size, name);
    }

    /**
     * Puts a gate before a pool of HikariCP, Tomcat or DBCP 2. Use only the result from then on. Its refusal is an SQLException, whose
     * cause is a {@link PoolBusyException}.
     */
    public DataSource guard(String limit, DataSource pool) {
        return guard(List.of(limit), pool);
    }

    /** Of several limits, the node picks the first that has {@code adapt: {per: node}}, or else the first that it knows. */
    public DataSource guard(List<String> limits, DataSource pool) {
        return GuardedPool.of(direct.cluster(), limits, pool, OptionalInt.empty());
    }

    /** For any pool with so many connections. Begun work waits for 30 s at most, unless the pool is of a known kind. */
    public DataSource guard(String limit, DataSource pool, int size) {
        return GuardedPool.of(direct.cluster(), List.of(limit), pool, OptionalInt.of(size));
    }

    /** For a middleware of your own: notes the start of an admitted request. */
    public Running begin(String limit, Decision decision) {
        return direct.begin(limit, decision);
    }

    /** The same, after {@link #acquireArrived}. */
    public Running begin(String limit, Decision decision, Arrival arrival) {
        return direct.begin(limit, decision, arrival);
    }

    /** For a middleware whose process may be frozen: tries to deliver the backlog, for the timeout at most. */
    public void flush() {
        direct.flush();
    }

    /** Counts and returns the answer for when no node decides. */
    public Decision undecided() {
        return direct.undecided();
    }

    /** For a middleware: the answer for requests that acquireAll has rejected. If it admits them, they are reported as served. */
    public Decisions undecidedAll(List<Request> requests) {
        return direct.undecidedAll(requests);
    }

    public Options options() {
        return direct.options();
    }

    public Counts counts() {
        return direct.counts();
    }

    /** Waits for a few seconds at most, until reports and settlements have reached the nodes. Calls that still wait are refused. */
    @Override
    public void close() {
        direct.close();
    }
}
