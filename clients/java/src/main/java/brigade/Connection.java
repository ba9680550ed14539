package brigade;

import static brigade.Background.MILLISECOND;
import static brigade.Background.SECOND;
import static brigade.Background.now;

import brigade.Resp.Failure;
import java.io.IOException;
import java.io.InputStream;
import java.net.InetSocketAddress;
import java.net.SocketTimeoutException;
import java.util.ArrayDeque;
import java.util.Deque;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.Future;
import java.util.function.BooleanSupplier;
import java.util.function.Consumer;

/** One connection, shared by requests: answers keep their order. Futures are completed outside its lock. */
final class Connection {
    /** The answer of a connection that had ended before the request. */
    static final Object UNSENT = new Object();
    /** The answer of a connection that got no socket. It says nothing about the node, and must admit no call. */
    static final Silence SHORTAGE = new Silence(false, false, "no socket");
    /** So many unanswered bytes fit any socket's buffer. */
    static final int BUFFERED = 8192;
    /** A timer that fires later than this shows that the program itself was held up. */
    static final long LATE = 10 * MILLISECOND;
    /** A connection goes on opening for so long, for later calls. */
    static final long OPENING = 5 * SECOND;
    /** For so long after an answer, a request is sent without a PING first. */
    static final long TRUSTED = SECOND;
    /** After so long, an undecided request is withdrawn if a local rate has refused its call. */
    static final long CLAIMING = 50 * MILLISECOND;

    // How long the answer to a cancelled request may take before the connection is given up.
    private static final long UNDER_WAY = 20 * MILLISECOND;
    // A late answer is awaited for as long as a reservation can be settled.
    private static final long LISTENING = 600 * SECOND;

    /** In place of an answer. If {@code sent}, the request may have arrived. If not {@code closed} by the node, time ran out. */
    record Silence(boolean sent, boolean closed, String cause) {
        Silence(boolean sent, boolean closed) {
            this(sent, closed, "no answer in time");
        }
    }

    /**
     * Hears an acquire's answer, or its silence, when nobody waits for it. {@code holds}: it may call for a settlement.
     * {@code serves}: its call is let in if no answer comes. {@code isServed}: the program goes on with it.
     */
    record Late(boolean holds, boolean serves, BooleanSupplier isServed, Consumer<Object> hear) {
    }

    /** A request on this connection. */
    final class Sent {
        private final CompletableFuture<Object> answer = new CompletableFuture<>();
        private final Late late;
        private final byte[] bytes;
        private boolean ended;
        private volatile boolean isCancelled;
        private volatile Future<?> timer;

        private Sent(Late late, byte[] bytes) {
            this.late = late;
            this.bytes = bytes;
        }

        /** The answer, or a silence after so long. */
        CompletableFuture<Object> within(long patience) {
            long due = now() + patience;
            timer = Background.after(patience, () -> {
                long heldUp = now() - due;
                if (heldUp > LATE && !answer.isDone()) { // the answer may be there already
                    within(heldUp);
                } else {
                    giveUp(this);
                }
            });
            if (answer.isDone()) {
                timer.cancel(false);
            }
            return answer;
        }

        /** Does nothing once the request has ended: an undecided call may be served. */
        void cancel() {
            Silence silence = stopWaiting(this);
            if (silence != null) {
                isCancelled = true;
                tell(silence);
                Background.after(UNDER_WAY, () -> giveUp(this));
            }
        }

        /** Whether somebody still waited. The caller must then tell them. */
        private boolean end() {
            synchronized (Connection.this) {
                boolean waited = !ended;
                ended = true;
                return waited;
            }
        }

        private void tell(Object told) {
            if (timer != null) {
                timer.cancel(false);
            }
            answer.complete(told);
        }
    }

    private final Link link = new Link();
    private final Deque<Sent> pending = new ArrayDeque<>();
    private final CompletableFuture<Boolean> opened = new CompletableFuture<>(); // false: it has ended before
    private Sent login;
    private long pendingBytes;
    private long openedAt;
    private long heardAt;
    private volatile boolean isOpen;
    private boolean isClosed;
    private boolean isClosedByNode;
    private volatile String cause;
    private volatile boolean isShort;
    private boolean leaves; // its node is drained or full, or nobody waits for its answers
    private Failure refusal; // of the access token
    private Future<?> expiry; // set while only late answers are awaited

    static Connection open(Node node, long patience) {
        Connection connection = new Connection();
        connection.connect(node, patience);
        return connection;
    }

    void connect(Node node, long patience) {
        long begun = now();
        long opening = Math.max(OPENING, patience);
        Future<?> timer = Background.after(opening, () -> close(false));
        opened.whenComplete((hasOpened, error) -> {
            timer.cancel(false);
            if (hasOpened) {
                node.setOpeningTook(now() - begun);
            }
        });
        node.lookUp().thenAcceptAsync(addresses -> read(addresses, node, opening), Background.THREADS);
    }

    private void read(List<InetSocketAddress> addresses, Node node, long patience) {
        boolean byNode = false;
        try {
            InputStream in = link.open(addresses, node.endpoint().tls(), patience);
            sendWhatWaits(node.endpoint().token(), node.isFallback());
            for (boolean isUseful = true; isUseful;) {
                Object reply = Resp.decode(in);
                node.setHeard();
                isUseful = receive(reply);
            }
        } catch (Link.Shortage e) {
            node.setShort();
            isShort = true;
        } catch (IOException e) {
            byNode = !(e instanceof SocketTimeoutException);
            cause = e.toString();
        } finally {
            close(byNode);
        }
    }

    private void sendWhatWaits(String token, boolean isRemote) {
        opened.complete(true);
        synchronized (this) {
            isOpen = true;
            openedAt = now();
            if (isRemote) { // this server is not the one beside the node
                putFirst(List.of("CLIENT", "REMOTE"));
            }
            if (token != null) {
                login = putFirst(List.of("AUTH", Words.of(token)));
            }
            pending.forEach(sent -> link.queue(sent.bytes));
        }
        link.flush(false);
    }

    private Sent putFirst(List<String> words) {
        Sent sent = new Sent(null, Resp.encode(words));
        sent.within(TRUSTED);
        pending.addFirst(sent);
        pendingBytes += sent.bytes.length;
        return sent;
    }

    /** Returns what to tell the caller, or null if none waited. A request that has not been sent never is. */
    private synchronized Silence stopWaiting(Sent sent) {
        if (!isOpen && pending.remove(sent)) {
            pendingBytes -= sent.bytes.length;
        }
        return sent.end() ? new Silence(isOpen, false) : null;
    }

    /** Returns whether the connection is still of use. */
    private boolean receive(Object received) {
        Sent first;
        Object answer;
        boolean waited;
        boolean isDone;
        synchronized (this) {
            first = pending.poll();
            if (first == null) {
                return false;
            }
            heardAt = now();
            pendingBytes -= first.bytes.length;
            if (first == login && received instanceof Failure wrong && !wrong.code().equals("ERR")) { // ERR: it has no users
                refusal = wrong;
            }
            answer = refusal != null ? refusal : received;
            leaves |= answer instanceof Failure told && told.moves();
            waited = first.end();
            isDone = (refusal != null || leaves) && pending.isEmpty(); // the node may know the token by the next request
            isClosed |= isDone;
        }
        if (waited) {
            first.tell(answer);
        } else if (first.late != null) {
            first.late.hear().accept(answer);
        }
        return !isDone;
    }

    Sent send(List<String> words, Late late) {
        byte[] bytes = Resp.encode(words);
        Sent sent = new Sent(late, bytes);
        boolean fits;
        synchronized (this) {
            if (isClosed || expiry != null) {
                sent.ended = true;
                boolean neverOpened = !isOpen && (isShort || isClosedByNode);
                sent.answer.complete(refusal != null ? refusal : neverOpened ? loss() : UNSENT);
                return sent;
            }
            pending.add(sent);
            pendingBytes += bytes.length;
            fits = pendingBytes <= BUFFERED;
            if (isOpen) {
                link.queue(bytes);
            }
        }
        link.flush(fits);
        return sent;
    }

    /**
     * Abandons the connection if nobody waits for its answers. Ending the sending side makes the node withdraw what it has not
     * decided, so a call that is served forbids it. Some proxies then drop its answers, so it is done only if they hold nothing.
     */
    private void giveUp(Sent sent) {
        Silence silence;
        boolean closes = false;
        synchronized (this) {
            silence = stopWaiting(sent);
            if (expiry == null && pending.contains(sent) && pending.stream().allMatch(other -> other.ended)) {
                closes = pending.stream().allMatch(other -> other.late == null);
                leaves = true;
                expiry = Background.after(LISTENING, () -> close(false));
                boolean serves = pending.stream().anyMatch(other -> other.late != null && other.late.serves() && !other.isCancelled);
                boolean mayWithdraw = !closes && !expectsHolding();
                if (mayWithdraw && serves) {
                    Background.after(CLAIMING, this::withdrawUnlessServed);
                } else if (mayWithdraw) {
                    link.endSending();
                }
            }
        }
        if (closes) {
            close(false);
        }
        if (silence != null) {
            sent.tell(silence);
        }
    }

    private synchronized void withdrawUnlessServed() {
        if (!isClosed && pending.stream().noneMatch(sent -> sent.late != null && !sent.isCancelled && sent.late.isServed().getAsBoolean())) {
            link.endSending();
        }
    }

    void close(boolean byNode) {
        List<Sent> unanswered;
        Silence lost;
        synchronized (this) {
            isClosedByNode |= byNode && !isClosed;
            isClosed = true;
            link.close();
            if (expiry != null) {
                expiry.cancel(false);
            }
            lost = loss();
            unanswered = List.copyOf(pending);
            pending.clear();
        }
        opened.complete(false);
        for (Sent sent : unanswered) {
            if (lost.sent() && sent.late != null) {
                sent.late.hear().accept(lost);
            }
            if (sent.end()) {
                sent.tell(lost);
            }
        }
    }

    private Silence loss() {
        return isShort ? SHORTAGE : isClosedByNode ? new Silence(isOpen, true, cause) : new Silence(isOpen, false);
    }

    synchronized boolean isNew() {
        return heardAt == 0;
    }

    /** Whether its node may have stopped, or a gateway may have forgotten it, since it opened or last answered. */
    synchronized boolean isIdle() {
        return isOpen && now() - Math.max(openedAt, heardAt) > TRUSTED;
    }

    /** Whether an answer that nobody waits for may still call for a settlement. */
    synchronized boolean expectsHolding() {
        return pending.stream().anyMatch(sent -> sent.ended && sent.late != null && sent.late.holds());
    }

    /** How many requests await their answers, or -1 if it takes no more. A late answer holds up those behind it. */
    synchronized int load() {
        boolean isHeldUp = !pending.isEmpty() && pending.peek().ended;
        return isClosed || leaves || refusal != null || isHeldUp ? -1 : pending.size();
    }

    boolean isOpen() {
        return isOpen;
    }

    synchronized boolean isClosed() {
        return isClosed;
    }

    synchronized boolean isClosedByNode() {
        return isClosedByNode;
    }
}
