package brigade;

import static brigade.Background.now;
import static java.util.concurrent.CompletableFuture.completedFuture;

import brigade.Connection.Silence;
import brigade.Resp.Failure;
import java.util.ArrayList;
import java.util.Collections;
import java.util.List;
import java.util.Optional;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.Executor;

/**
 * Takes one command from node to node until one answers. Each but the last may use half of the time that is left. A command that
 * must arrive only once keeps to the node that it was sent to, unless it waits for tokens: then its {@link Waiter} begins round
 * after round. Its steps run one after the other, and none blocks.
 */
final class Asking<T> {
    // A program's first requests load classes, which can take longer than the timeout. They have time until then.
    private static final long WARM = now() + Background.SECOND;
    // A request that has waited can have taken its tokens for so long before its end.
    private static final long DECIDING = 60 * Background.SECOND;

    private final Cluster cluster;
    private final List<Node> nodes;
    private final Command<T> command;
    private final Executor executor;
    private final Runnable onUnconfirmed;
    private final CompletableFuture<T> result = new CompletableFuture<>();
    private final long begun = now();
    private final long closings;
    private final Waiter waiter; // null unless it waits
    private Attempt undecided; // the latest that may have arrived
    private OwnAnswers.Answer own; // null unless the client itself has answered
    private Rejections rejections = new Rejections(); // of this round
    private long ends;
    private int at;
    private boolean lacksRoom; // it waits, and this round has met a shortage
    private volatile Connection.Sent awaited;

    private Asking(Cluster cluster, List<Node> nodes, Command<T> command, Executor executor, Runnable onUnconfirmed) {
        this.cluster = cluster;
        this.nodes = new ArrayList<>(nodes);
        this.command = command;
        this.executor = executor;
        this.onUnconfirmed = onUnconfirmed;
        this.closings = cluster.closings();
        this.ends = Math.max(now() + command.timeout(), WARM);
        this.waiter = command.effect().waiting() > 0 ? new Waiter(cluster, this, command) : null;
    }

    /** The executor completes the result. Whoever completes it first cancels the command. */
    static <T> CompletableFuture<T> start(Cluster cluster, List<Node> nodes, Command<T> command, Executor executor) {
        return start(cluster, nodes, command, executor, () -> { });
    }

    /** {@code onUnconfirmed} runs whenever a node may have got the command, but has not told its effect. */
    static <T> CompletableFuture<T> start(Cluster cluster, List<Node> nodes, Command<T> command, Executor executor, Runnable onUnconfirmed) {
        Asking<T> asking = new Asking<>(cluster, nodes, command, executor, onUnconfirmed);
        asking.result.whenComplete((value, error) -> asking.cancel());
        if (asking.waits()) {
            asking.waiter.start();
        } else {
            asking.next();
        }
        return asking.result;
    }

    /** For a call that waits. */
    void beginRound(List<Node> order, long waitLeft) {
        nodes.clear();
        nodes.addAll(order);
        ends = Math.max(now() + command.timeout(), WARM) + waitLeft;
        rejections = new Rejections();
        at = 0;
        lacksRoom = false;
        next();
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
        while (waits() && waiter.hasRate() && at < nodes.size() && nodes.get(at).outage().skips()) {
            at++;
        }
        boolean isRoundOver = at == nodes.size() || now() >= ends;
        Optional<Failure> mistake = isRoundOver ? rejections.mistake(cluster.size()) : Optional.empty();
        if (mistake.isPresent()) {
            fail(mistake.get().exception());
            return;
        }
        if (isRoundOver || isOver()) {
            finish(null, null);
            return;
        }
        Node node = nodes.get(at);
        List<Request> parts = command.effect().parts();
        boolean namesSlot = command.effect().once() && !OwnAnswers.isCharge(parts); // any limit may have got slots
        Attempt attempt = parts.isEmpty() ? null
                : new Attempt(parts, now(), namesSlot, command.effect().arrival())
                        .served(cluster.own().serves(parts, command.effect().undecided())).refundable(command.effect().refundable());
        long waiting = waits() ? Math.max(0, ends - Math.max(now() + command.timeout(), WARM)) : 0;
        Turn turn = new Turn(node, attempt, (ends - now() - waiting) / (hasNext() ? 2 : 1));
        (waits() ? exchange(turn, Math.max(turn.patience(), Math.min(waiting / 4, Channel.WATCHING))) : send(turn)
                .thenCompose(told -> told == Connection.UNSENT ? send(turn) : completedFuture(told))
                .thenCompose(told -> told == Connection.SHORTAGE ? send(turn) : completedFuture(told))) // now it shares
                .thenAccept(told -> judge(turn, told == Connection.UNSENT ? new Silence(false, false) : told))
                .exceptionally(this::fail);
    }

    private boolean waits() {
        return waiter != null;
    }

    /** Whether it was cancelled, or closing the client has ended its wait. */
    boolean isOver() {
        return result.isDone() || isClosing();
    }

    private boolean isClosing() {
        return waits() && cluster.closings() != closings;
    }

    /** One node's. Only an acquire has an attempt. */
    private record Turn(Node node, Attempt attempt, long patience) {
    }

    private boolean hasNext() {
        return at + 1 < nodes.size();
    }

    private CompletableFuture<Object> send(Turn turn) {
        Node node = turn.node();
        Connection connection = node.connection(turn.patience());
        boolean isIdle = connection.isIdle();
        boolean takes = command.effect().once() || turn.attempt() != null;
        // After a rejected token, the node would decide the request as an anonymous one.
        if (!isIdle && !(takes && connection.isNew() && (hasNext() || node.failedUntil() != 0 || node.endpoint().token() != null))) {
            return sendOn(connection, turn);
        }
        long pinging = isIdle && !hasNext() ? turn.patience() / 2 : turn.patience();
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
            return sendOn(connection.load() < 0 ? node.connection(turn.patience()) : connection, turn);
        });
    }

    private CompletableFuture<Object> sendOn(Connection connection, Turn turn) {
        if (result.isDone()) {
            return completedFuture(new Silence(false, false));
        }
        cluster.fetchRoute(() -> connection, turn.node(), command.target().limit(), turn.patience());
        return await(connection.send(wordsOf(turn), lateOf(turn)), command.effect().once() ? ends - now() : turn.patience());
    }

    private CompletableFuture<Object> exchange(Turn turn, long patience) {
        cluster.fetchRoute(() -> turn.node().connection(patience), turn.node(), command.target().limit(), patience);
        return waiter.exchange(turn.node(), wordsOf(turn), lateOf(turn), patience, Math.max(command.timeout(), WARM - now())).thenApply(told -> {
            if (told == Channel.WAS_IDLE) {
                askAgainIfAlone(turn.node());
            }
            return told;
        });
    }

    private List<String> wordsOf(Turn turn) {
        List<String> words = new ArrayList<>(command.words());
        Attempt attempt = turn.attempt();
        if (attempt == null) {
            return words;
        }
        if (attempt.namesSlot()) {
            Collections.addAll(words, "SLOT", attempt.name());
        }
        Collections.addAll(words, "CALL", attempt.name());
        if (attempt.arrival() != null) {
            words.addAll(attempt.arrival().words());
            cluster.noteArrival(turn.node());
        }
        if (cluster.own().needsTerms(attempt.parts()) || cluster.limits().needsTraits(attempt.parts())) {
            words.add("TERMS");
        }
        return words;
    }

    private Connection.Late lateOf(Turn turn) {
        Command.Effect effect = command.effect();
        return turn.attempt() == null ? null : new Connection.Late(effect.holds(), cluster.own().serves(effect.parts(), effect.undecided()),
                turn.attempt()::isServed, told -> cluster.hear(turn.node(), turn.attempt(), told));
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
            turn.attempt().setSent(Math.max(turn.attempt().sent(), now() - DECIDING));
        }
        if (turn.attempt() != null && mayHaveArrived(told)) {
            giveUp();
            undecided = told instanceof Silence ? turn.attempt() : turn.attempt().answered(told);
        }
        if (told instanceof Silence lost && lost.sent() || told instanceof Failure failed && failed.isTransient()) {
            onUnconfirmed.run();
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
            finish(node, told);
        } else if (isOver()) { // neither is the node's fault
            finish(null, null);
        } else {
            node.setTrouble(silence.cause());
            if (!silence.closed()) {
                if (waits() && waiter.hasRate()) { // all may be frozen
                    nodes.forEach(one -> one.outage().doubt());
                }
                node.outage().noteTimeout(begun);
            }
            boolean isFar = node.isFallback() && at > 0; // the nodes before it may have left too little time
            boolean hasWaited = waits() && silence.sent() && !silence.closed(); // its channel judges the node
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
        return switch (told) {
            case Silence silence -> silence.sent();
            case Failure failure -> failure.code().equals("UNCERTAIN");
            case null, default -> true;
        };
    }

    private void giveUp() {
        if (undecided != null) {
            cluster.giveUp(undecided);
        }
        undecided = null;
    }

    private void judgeFailure(Turn turn, Failure failure) {
        if (failure.code().equals("UNAVAILABLE")) {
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
        if (undecided != null && waits() && now() < ends && !isOver()) {
            waiter.onReplaced();
            Attempt replaced = undecided;
            undecided = null;
            cluster.courier().change(backlog -> backlog.replace(replaced, now()));
        }
        at = mayBeCharged && command.effect().once() && !waits() ? nodes.size() : at + 1;
        next();
    }

    private void finish(Node node, Object answer) {
        if (waits()) {
            if (answer instanceof List<?> fields && fields.get(0).equals(0L)) {
                undecided = null; // a refusal has taken nothing
            }
            waiter.onRound(node, answer);
        } else {
            complete(node, answer, null);
        }
    }

    /** {@code local} is what the local rates have admitted at the turn of a call that waits, or null. */
    void complete(Node node, Object answer, OwnAnswers.Answer local) {
        boolean isCharge = OwnAnswers.isCharge(command.effect().parts());
        own = local;
        if (answer == null && result.isDone() && !isCharge) {
            callOff();
            giveUp();
            return;
        }
        T read = command.read().apply(node, answer == null && command.isDecision() ? answerAlone() : answer);
        if (answer != null) {
            cluster.decided(command.target().limit());
            cluster.limits().learn(command.effect().parts(), answer);
            cluster.own().learn(command.effect().parts(), answer);
        }
        @SuppressWarnings("unchecked") // only an acquire of several limits is refundable
        T value = answer != null && command.effect().refundable() ? (T) cluster.settlements().keep(undecided, (Decisions) read) : read;
        Attempt last = undecided;
        executor.execute(() -> {
            if (!result.complete(value) && last != null && !isCharge) { // it was cancelled just now
                callOff();
                cluster.giveUp(last);
                cluster.reports().addUnheard(node, last, answer);
            }
        });
    }

    private void callOff() {
        if (own != null) {
            own.callOff();
        }
    }

    private Decisions answerAlone() {
        List<Request> parts = command.effect().parts();
        boolean isCharge = OwnAnswers.isCharge(parts);
        boolean wasClosed = isClosing();
        if (lacksRoom && undecided == null && !isCharge && !wasClosed && own == null) {
            return OwnAnswers.queueFull(parts);
        }
        own = cluster.own().answer(parts, command.effect().undecided(), wasClosed, own);
        if (!wasClosed && !result.isDone()) {
            cluster.warnOfUndecided(own.decisions().results().get(0));
        }
        if (parts.isEmpty() || !own.decisions().admitted() && !isCharge) {
            giveUp();
            return own.decisions();
        }
        if (undecided == null) {
            undecided = Attempt.unsent(parts, waits() ? now() : begun).refundable(command.effect().refundable());
        }
        return cluster.settlements().serve(undecided, own);
    }

    Void fail(Throwable error) {
        if (waits()) {
            waiter.leave();
        }
        giveUp();
        executor.execute(() -> result.completeExceptionally(error));
        return null;
    }
}
