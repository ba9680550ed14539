package brigade;

import static brigade.Background.SECOND;
import static brigade.Background.now;

import java.net.InetAddress;
import java.net.InetSocketAddress;
import java.net.UnknownHostException;
import java.util.Arrays;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CopyOnWriteArrayList;
import java.util.concurrent.atomic.AtomicReference;

/** One configured address, its connections, and how it has answered lately. */
final class Node {
    // Requests share connections beyond this many: a thousand at once must not open a thousand.
    private static final int CONNECTIONS_MAX = 16;
    // A node that failed is asked last for so long.
    private static final long LEFT_ALONE = 2 * SECOND;
    // A server's own node may decide nothing for so long before it counts as failed.
    private static final long GRACE = SECOND;
    // After a shortage of sockets, requests make do with the connections that are open.
    private static final long SPARING = 5 * SECOND;

    private final Endpoint endpoint;
    private final boolean isFallback;
    private final Node remote;
    private final List<Connection> connections = new CopyOnWriteArrayList<>(); // changed under the lock of this node
    private final Outage outage = new Outage(this);
    private final AtomicReference<CompletableFuture<List<InetSocketAddress>>> lookup = new AtomicReference<>();
    private volatile long failedUntil; // 0: it answered last time
    private volatile boolean isOwn; // it is the only node before the fallback, and a middleware asks its ceiling
    private volatile long graceUntil; // 0: it has not failed since it last answered
    private volatile String trouble; // why it last gave no decision, or null
    private volatile long openingTook; // for its latest connection
    private volatile long heardAt; // its latest reply of any kind
    private volatile long shortUntil;

    Node(Endpoint endpoint, boolean isFallback) {
        this.endpoint = endpoint;
        this.isFallback = isFallback;
        this.remote = isFallback ? this : new Node(endpoint, true);
    }

    Endpoint endpoint() {
        return endpoint;
    }

    /** The same address as a fallback, whose connections say CLIENT REMOTE. It is for the outcomes of another node's requests. */
    Node remote() {
        return remote;
    }

    Outage outage() {
        return outage;
    }

    String address() {
        return endpoint.address();
    }

    boolean isFallback() {
        return isFallback;
    }

    /** Connections share a lookup, so that a name server that hangs holds one thread. */
    CompletableFuture<List<InetSocketAddress>> lookUp() {
        CompletableFuture<List<InetSocketAddress>> own = new CompletableFuture<>();
        CompletableFuture<List<InetSocketAddress>> shared = lookup.updateAndGet(last -> last == null || last.isDone() ? own : last);
        return shared == own ? own.completeAsync(this::resolve, Background.THREADS) : shared;
    }

    private List<InetSocketAddress> resolve() {
        try {
            return Arrays.stream(InetAddress.getAllByName(endpoint.host())).map(one -> new InetSocketAddress(one, endpoint.port())).toList();
        } catch (UnknownHostException e) {
            return List.of(InetSocketAddress.createUnresolved(endpoint.host(), endpoint.port())); // connecting to it tells the cause
        }
    }

    long failedUntil() {
        return failedUntil;
    }

    void setFailed(boolean failed) {
        failedUntil = failed ? now() + LEFT_ALONE : 0;
        if (!failed) {
            graceUntil = 0;
        }
    }

    void setOwn() {
        isOwn = true;
    }

    boolean isOwn() {
        return isOwn;
    }

    /** A server's own node keeps its place while it may only be late, because the fallback applies no ceiling. */
    void noteFailure(boolean isGone) {
        long until = graceUntil;
        if (until == 0) {
            until = now() + GRACE;
            graceUntil = until;
        }
        if (isGone || !isOwn || now() >= until) {
            setFailed(true);
        }
    }

    boolean hasFailedFor(long time) {
        long until = graceUntil;
        return until != 0 && now() >= until - GRACE + time;
    }

    long heardAt() {
        return heardAt;
    }

    void setHeard() {
        heardAt = now();
    }

    boolean isShort() {
        return now() < shortUntil;
    }

    void setShort() {
        shortUntil = now() + SPARING;
    }

    long openingTook() {
        return openingTook;
    }

    void setOpeningTook(long value) {
        openingTook = value;
    }

    String trouble() {
        return trouble;
    }

    void setTrouble(String value) {
        trouble = value;
    }

    /** The one with the fewest requests. */
    Connection connection(long patience) {
        Connection ready = connections.size() > CONNECTIONS_MAX ? null : readyConnection();
        return ready != null ? ready : tendConnections(patience);
    }

    /** Null if another should be opened. It takes no common lock, at which all threads of a busy server would queue. */
    private Connection readyConnection() {
        Connection best = null;
        int least = Integer.MAX_VALUE;
        int usable = 0;
        for (Connection one : connections) {
            int load = one.isOpen() ? one.load() : -1;
            if (load == 0) {
                return one;
            }
            usable += load > 0 ? 1 : 0;
            if (load > 0 && load < least) {
                best = one;
                least = load;
            }
        }
        return usable == CONNECTIONS_MAX ? best : null;
    }

    private Connection tendConnections(long patience) {
        Connection best = null;
        Connection added = null;
        synchronized (this) {
            connections.removeIf(Connection::isClosed);
            int least = 0;
            int usable = 0;
            for (Connection one : connections) {
                int load = one.load();
                if (load >= 0) {
                    usable++;
                    if (best == null || (one.isOpen() == best.isOpen() ? load < least : one.isOpen())) {
                        best = one;
                        least = load;
                    }
                }
            }
            if (best == null || least > 0 && usable < CONNECTIONS_MAX && !isShort()) {
                added = new Connection();
                connections.add(added);
                if (best == null || !best.isOpen() || openingTook < patience / 2) { // otherwise it is for later calls
                    best = added;
                }
            }
        }
        if (added != null) { // outside the lock, since it may have to start a thread
            added.connect(this, patience);
        }
        return best;
    }

    List<Connection> connections() {
        return List.copyOf(connections);
    }
}
