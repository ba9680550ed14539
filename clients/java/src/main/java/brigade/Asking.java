package brigade;

import static brigade.Background.now;
import static java.util.concurrent.CompletableFuture.completedFuture;

import brigade.Connection.Silence;
import brigade.Resp.Failure;
import java.util.ArrayList;
import java.util.Collections;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.Executor;
import java.util.concurrent.ThreadLocalRandom;

/**
 * Takes one command from node to node until one answers. Each but the last may use half of the time that is left. A command that
 * must arrive only once keeps to the node that it was sent to, unless it waits for tokens: then it asks round after round while its
 * time lasts. Its steps run one after the other, and none blocks.
 */
final class Asking<T> {
    // A program's first requests load classes, which can take longer than the timeout. They have time until then.
    private static final long WARM = now() + Background.SECOND;
    // After a round in which no node decided; it doubles.
    private static final long BACK_OFF = 50 * Background.MILLISECOND;
    private static final long BACK_OFF_MAX = Background.SECOND;
    // A request that has waited can have taken its tokens for so long before its end.
    private static final long DECIDING = 60 * Background.SECOND;
    // A request that was given up may hold its tokens, or its place in the queue, for so long.
    private static final long LINGERING = 2 * Background.SECOND;
    private static final Map<String, String> CONTROLS = Map.of("BRIGADE.PAUSE", "pause", "BRIGADE.RESET", "reset");

    private final Cluster cluster;
    private final List<Node> nodes;
    private final Executor executor;
    private final CompletableFuture<T> result = new CompletableFuture<>();
    private final long begun = now();
    private final long closings;
    private final Waiter waiter; // null unless it waits
    private long waitMax; // for one of its requests
    private long backOff = BACK_OFF;
    private long lingersUntil;
    private long queuedAt; // its arrival, for the nodes' queues; 0: that of its next request
    private Attempt undecided; // the latest that may have arrived
    private Rejections rejections = new Rejections(); // of this round
    private Command<T> command;
    private long ends;
    private int at;
    private boolean lacksRoom; // it waits, and this round has met a shortage or its turn never came
    private Line.Obstacle obstacle; // why its turn never came, or null
    private volatile Connection.Sent awaited;

    private Asking(Cluster cluster, List<Node> nodes, Command<T> command, Executor executor) {
        this.cluster = cluster;
        this.nodes = new ArrayList<>(nodes);
        this.command = command.older() != null && cluster.lacksAcquireAll() ? command.older() : command;
        this.executor = executor;
        this.closings = cluster.closings();
        this.ends = Math.max(now() + command.timeout(), WARM) + command.effect().waiting();
        this.waiter = waits() ? new Waiter(cluster, this, command) : null;
    }

    /** The executor completes the result. Whoever completes it first cancels the command. */
    static <T> CompletableFuture<T> start(Cluster cluster, List<Node> nodes, Command<T> command, Executor executor) {
        Asking<T> asking = new Asking<>(cluster, nodes, command, executor);
        asking.result.whenComplete((value, error) -> asking.cancel());
        if (asking.waits()) {
            asking.waiter.start();
        } else {
            asking.next();
        }
        return asking.result;
    }

    /** Lets a call that waits ask the nodes, also if its wait is over. An earlier turn has ended in a refusal, which took nothing. */
    void takeTurn(long most) {
        waitMax = most;
        ends = Math.max(ends, now() + command.timeout());
        undecided = null;
        beginRound();
    }

    void setQueuedAt(long time) {
        queuedAt = time;
    }

    /** Ends a call that waits outside its turn. */
    void endUnsent(boolean isQueueFull, Line.Obstacle known) {
        obstacle = known;
        lacksRoom = isQueueFull;
        undecided = null;
        complete(null, null);
    }

    private void cancel() {
        if (waiter != null) {
            waiter.cancel();
        }
        Connection.Sent sent = awaited;
        if (sent != null) {
            sent.cancel();
        }
    }

    private void next() {
        boolean isRoundOver = at == nodes.size() || now() >= ends;
        Optional<Failure> mistake = isRoundOver ? rejections.mistake(cluster.size()) : Optional.empty();
        if (mistake.isPresent()) {
            fail(mistake.get().exception());
            return;
        }
        if (isRoundOver && waits() && !lacksRoom) {
            waiter.onFailedRound();
        }
        if (at == nodes.size() && goesOn() && waitLeft() > 0) {
            nextRound(Math.min(ThreadLocalRandom.current().nextLong(backOff / 2, backOff), waitLeft())); // the last begins as the wait ends
            return;
        }
        if (isRoundOver || result.isDone() || waits() && !goesOn()) {
            finish(null, null);
            return;
        }
        Node node = nodes.get(at);
        if (waits()) {
            waiter.line().noteNode(node);
        }
        List<Request> parts = command.effect().parts();
        Attempt attempt = parts.isEmpty() ? null // any limit may have got slots since the last call
                : new Attempt(parts, now(), node.takesNames(), command.effect().once() && !parts.get(0).charge() && !node.isOld(),
                        node.takesArrivals() ? command.effect().arrival() : null).served(cluster.own().surelyServes(command.effect()))
                        .refundable(command.effect().refundable());
        long left = ends - now();
        long waiting = waitLeft();
        Turn turn = new Turn(node, attempt, waiting, (left - waiting) / (hasNext() ? 2 : 1));
        send(turn)
                .thenCompose(told -> told == Connection.UNSENT && !isClosing() ? send(turn) : completedFuture(told))
                .thenCompose(told -> told == Connection.SHORTAGE && waiting == 0 ? send(turn) : completedFuture(told)) // now it shares
                .thenApply(told -> waits() ? Commands.withFullQueueRefused(told, command) : told)
                .thenAccept(told -> judge(turn, told == Connection.UNSENT ? new Silence(false, false) : told))
                .exceptionally(this::fail);
    }

    private boolean waits() {
        return command.effect().waiting() > 0;
    }

    long timeLeft() {
        return ends - now();
    }

    long waitLeft() {
        return Math.max(0, Math.min(ends - now() - command.timeout(), command.effect().waiting()));
    }

    boolean goesOn() {
        return waits() && now() < ends && !result.isDone() && !isClosing();
    }

    /** Whether closing the client ends its wait. */
    private boolean isClosing() {
        return waits() && cluster.closings() != closings;
    }

    private void nextRound(long sleep) {
        backOff = Math.min(2 * backOff, BACK_OFF_MAX);
        Background.after(sleep, () -> CompletableFuture.runAsync(this::beginRound, Background.THREADS).exceptionally(this::fail));
    }

    private void beginRound() {
        nodes.clear();
        Node kept = waiter.line().node();
        nodes.addAll(kept != null ? cluster.inOrder(node -> node == kept, false) : cluster.ownerFirst(command.target(), false));
        rejections = new Rejections();
        at = 0;
        lacksRoom &= now() >= ends; // a round that begins too late learns nothing
        next();
    }

    /** One node's. Only an acquire has an attempt. */
    private record Turn(Node node, Attempt attempt, long waiting, long patience) {
    }

    private boolean hasNext() {
        return at + 1 < nodes.size();
    }

    private CompletableFuture<Object> send(Turn turn) {
        Node node = turn.node();
        boolean waits = waits() && (turn.waiting() > 0 || !node.isShort());
        Connection connection = node.connection(turn.patience(), waits);
        boolean isIdle = connection.isIdle();
        boolean takes = command.effect().once() || turn.attempt() != null;
        // After a rejected token, the node would decide the request as an anonymous one.
        if (!isIdle && !(takes && connection.isNew() && (hasNext() || waits || node.failedUntil() != 0 || node.endpoint().token() != null))) {
            return sendOn(connection, turn);
        }
        long greeting = Math.min(turn.waiting() / 4, Watch.WATCHING); // many calls that wait may open their connections at once
        long pinging = Math.max(isIdle && !hasNext() ? turn.patience() / 2 : turn.patience(), greeting);
        long due = now() + pinging;
        return await(connection.send(List.of("PING"), null), pinging).thenCompose(pong -> {
            if (isIdle && pong instanceof Silence && !result.isDone()) {
                cluster.closeIdle();
                askAgainIfAlone(node);
            }
            if (!(pong instanceof String)) {
                return completedFuture(pong instanceof Silence lost && lost.sent() ? new Silence(false, lost.closed(), lost.cause()) : pong);
            }
            ends += Math.max(0, now() - due); // this program was held up, not the node
            return sendOn(waits || connection.load() < 0 ? node.connection(turn.patience(), waits) : connection, turn);
        });
    }

    private CompletableFuture<Object> sendOn(Connection connection, Turn turn) {
        if (result.isDone() || isClosing()) {
            return completedFuture(new Silence(false, false));
        }
        Command.Effect effect = command.effect();
        List<String> words = new ArrayList<>(command.words());
        long waiting = waitLeft();
        long sentAt = now();
        if (waits() && turn.node().takesWaited()) { // it keeps its place
            words.addAll(waiter.options(queuedAt == 0 ? 0 : sentAt - queuedAt));
        }
        if (waits()) {
            Collections.addAll(words, "WAIT", Long.toString(Math.min(waiting, waitMax) / Background.MILLISECOND));
        }
        Attempt attempt = turn.attempt();
        if (attempt != null && attempt.namesSlot()) {
            Collections.addAll(words, "SLOT", attempt.name());
        }
        if (attempt != null && attempt.isNamed()) {
            Collections.addAll(words, "CALL", attempt.name());
        }
        if (attempt != null && attempt.arrival() != null) {
            words.addAll(attempt.arrival().words());
            cluster.noteArrival(turn.node());
        }
        Connection.Late late = attempt == null ? null
                : new Connection.Late(effect.holds(), cluster.own().serves(effect.parts(), effect.undecided()), waits(), attempt::isServed,
                        told -> cluster.hear(turn.node(), attempt, told));
        cluster.fetchRoute(connection, turn.node(), command.target().limit(), turn.patience());
        Connection.Sent sent = connection.send(words, late);
        if (waits()) {
            waiter.onSent();
        }
        if (waits() && cluster.size() > 1) {
            turn.node().watch().follow(sent, now());
        }
        return await(sent, effect.once() ? ends - now() : waiting + turn.patience()).thenApply(told -> {
            if (waits() && queuedAt == 0 && mayHaveQueued(told)) {
                queuedAt = sentAt;
            }
            return told;
        });
    }

    private static boolean mayHaveQueued(Object told) {
        return told instanceof Failure failure ? !failure.text().startsWith("ERR unknown") : told != Connection.UNSENT && mayHaveArrived(told);
    }

    private CompletableFuture<Object> await(Connection.Sent sent, long patience) {
        awaited = sent;
        if (result.isDone()) {
            sent.cancel();
        }
        return sent.within(Math.max(0, patience));
    }

    private void judge(Turn turn, Object told) {
        Node node = turn.node();
        if (waits()) {
            waiter.onSent();
            turn.attempt().setSent(Math.max(turn.attempt().sent(), now() - DECIDING));
        }
        if (turn.attempt() != null && mayHaveArrived(told)) {
            giveUp();
            undecided = told instanceof Silence ? turn.attempt() : turn.attempt().answered(told);
        }
        if (told == Connection.SHORTAGE) {
            cluster.warnOfShortage();
            lacksRoom = waits();
            at++;
            next();
        } else if (rejections.note(node, told)) {
            if (((Failure) told).code().equals("WRONGPASS") && nodes.size() == 1) {
                askAgainIfAlone(node);
            }
            at++;
            next();
        } else if (told instanceof Failure failure) {
            node.setTrouble(failure.text());
            judgeFailure(turn, failure);
        } else if (!(told instanceof Silence silence)) {
            rejections.overrule(cluster);
            if (!command.words().get(0).equals("BRIGADE.REPORT")) { // a node that takes a report may still be too slow to decide
                node.setFailed(false);
                node.setTrouble(null);
            }
            long lingers = lingersUntil - now();
            if (lingers > 0 && lingers < waitLeft() && goesOn() && told instanceof List<?> fields && fields.get(0).equals(0L)) {
                undecided = null;
                nextRound(lingers); // its own earlier request may be why it is refused
            } else {
                finish(node, told);
            }
        } else if (result.isDone() || isClosing()) { // neither is the node's fault
            finish(null, null);
        } else {
            node.setTrouble(silence.cause());
            if (!silence.closed()) {
                node.outage().noteTimeout(begun);
            }
            boolean isFar = node.isFallback() && at > 0; // the nodes before it may have left too little time
            boolean hasWaited = waits() && silence.sent() && !silence.closed(); // its watch judges the node
            if (!isFar && !hasWaited) {
                node.noteFailure(silence.closed());
            }
            boolean mayHaveCrashed = silence.closed() && !waits() && hasNext() && command.effect().parts().size() <= 1;
            if (silence.sent() && command.effect().once() && mayHaveCrashed) {
                cluster.shareHasCrashed(command.target().limit(), node, nodes.get(at + 1), (ends - now()) / 3)
                        .thenAccept(crashed -> failOver(!crashed)).exceptionally(this::fail);
            } else {
                failOver(silence.sent());
            }
        }
    }

    private static boolean mayHaveArrived(Object told) {
        return told instanceof Silence silence ? silence.sent() : !(told instanceof Failure failure) || failure.code().equals("UNCERTAIN");
    }

    private void giveUp() {
        if (undecided != null) {
            cluster.giveUp(undecided);
        }
        undecided = null;
    }

    private void judgeFailure(Turn turn, Failure failure) {
        if (turn.attempt() != null && turn.node().learnRelease(turn.attempt(), failure)) {
            ends += waitLeft() > 0 ? 0 : now() - turn.attempt().sent();
            next();
        } else if (command.older() != null && failure.text().startsWith("ERR unknown command")) {
            cluster.setLacksAcquireAll();
            command = command.older();
            next();
        } else if (CONTROLS.containsKey(command.words().get(0)) && failure.text().startsWith("ERR unknown command")) {
            fail(new RequestException("ERR", "this node is too old for a " + CONTROLS.get(command.words().get(0)) + ": upgrade the cluster"));
        } else if (failure.code().equals("UNAVAILABLE")) {
            boolean moves = failure.moves() && !(turn.node().isOwn() && failure.lacksRights()); // it can still shed load
            turn.node().noteFailure(moves);
            if (moves) {
                askAgainIfAlone(turn.node());
            }
            failOver(false);
        } else if (failure.code().equals("UNCERTAIN") || failure.code().equals("TRYAGAIN")) {
            failOver(failure.code().equals("UNCERTAIN"));
        } else {
            fail(failure.exception());
        }
    }

    /** A new connection to the only address may work. */
    private void askAgainIfAlone(Node node) {
        if (nodes.stream().filter(other -> other.isFallback() == node.isFallback()).count() == 1) {
            nodes.add(at + 1, node);
        }
    }

    private void failOver(boolean mayBeCharged) {
        cluster.countFailover();
        if (undecided != null && goesOn()) {
            lingersUntil = now() + LINGERING;
            Attempt replaced = undecided;
            undecided = null;
            cluster.courier().change(backlog -> backlog.replace(replaced, now()));
        }
        at = mayBeCharged && command.effect().once() && !waits() ? nodes.size() : at + 1;
        next();
    }

    private void finish(Node node, Object answer) {
        if (waits()) {
            waiter.onAnswer(answer, told -> complete(node, told));
        } else {
            complete(node, answer);
        }
    }

    private void complete(Node node, Object answer) {
        boolean isCharge = OwnAnswers.isCharge(command.effect().parts());
        if (answer == null && result.isDone() && !isCharge) {
            giveUp();
            return;
        }
        T read = command.read().apply(node, answer == null && command.isDecision() ? answerAlone() : answer);
        @SuppressWarnings("unchecked") // only an acquire of several limits is refundable
        T value = answer != null && command.effect().refundable() ? (T) cluster.keep(undecided, (Decisions) read) : read;
        if (answer != null) {
            cluster.decided(command.target().limit());
        }
        Attempt last = undecided;
        executor.execute(() -> {
            if (!result.complete(value) && last != null && !isCharge) { // it was cancelled just now
                cluster.giveUp(last);
                cluster.reports().addUnheard(node, last, answer);
            }
        });
    }

    private Decisions answerAlone() {
        List<Request> parts = command.effect().parts();
        boolean isCharge = OwnAnswers.isCharge(parts);
        boolean wasClosed = isClosing();
        if (lacksRoom && undecided == null && !isCharge && !wasClosed) {
            return OwnAnswers.queueFull(parts, obstacle);
        }
        Decisions own = cluster.own().answer(parts, command.effect().undecided(), wasClosed);
        if (!wasClosed && !result.isDone()) {
            cluster.warnOfUndecided(own.results().get(0));
        }
        if (parts.isEmpty() || !own.admitted() && !isCharge) {
            giveUp();
            return own;
        }
        if (undecided == null) {
            undecided = cluster.unsent(parts, waits() ? now() : begun).served(cluster.own().surelyServes(command.effect()))
                    .refundable(command.effect().refundable());
        }
        return cluster.serve(undecided, own.results());
    }

    Void fail(Throwable error) {
        if (waits()) {
            waiter.onAnswer(null, told -> { });
        }
        giveUp();
        executor.execute(() -> result.completeExceptionally(error));
        return null;
    }
}
