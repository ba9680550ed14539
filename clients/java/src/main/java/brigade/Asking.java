package brigade;

import static brigade.Background.now;
import static java.util.concurrent.CompletableFuture.completedFuture;

import brigade.Connection.Silence;
import brigade.Resp.Failure;
import java.security.SecureRandom;
import java.util.ArrayList;
import java.util.Collections;
import java.util.HexFormat;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.Executor;
import java.util.concurrent.atomic.AtomicLong;

/**
 * Takes one command from node to node until one answers. Each but the last may use half of the time that is left. A command that
 * must arrive only once keeps to the node that it was sent to. Its steps run one after the other, and none blocks.
 */
final class Asking<T> {
    // A slot's name is this program's random prefix, and a number.
    private static final String NAME_PREFIX = HexFormat.of().toHexDigits(new SecureRandom().nextLong());
    private static final AtomicLong NAMES = new AtomicLong();
    // A program's first requests load classes, which can take longer than the timeout. They have time until then.
    private static final long WARM = now() + Background.SECOND;

    private final Cluster cluster;
    private final List<Node> nodes;
    private final Executor executor;
    private final CompletableFuture<T> result = new CompletableFuture<>();
    private Command<T> command;
    private long ends;
    private int at;
    private volatile Connection.Sent awaited;

    private Asking(Cluster cluster, List<Node> nodes, Command<T> command, Executor executor) {
        this.cluster = cluster;
        this.nodes = new ArrayList<>(nodes);
        this.command = command.older() != null && cluster.lacksAcquireAll() ? command.older() : command;
        this.executor = executor;
        this.ends = Math.max(now() + command.timeout(), WARM) + command.effect().waiting();
    }

    /** The executor completes the result. Whoever completes it first cancels the command. */
    static <T> CompletableFuture<T> start(Cluster cluster, List<Node> nodes, Command<T> command, Executor executor) {
        Asking<T> asking = new Asking<>(cluster, nodes, command, executor);
        asking.result.whenComplete((value, error) -> asking.cancel());
        asking.next();
        return asking.result;
    }

    private void cancel() {
        Connection.Sent sent = awaited;
        if (sent != null) {
            sent.cancel();
        }
    }

    private void next() {
        if (at == nodes.size() || now() >= ends || result.isDone()) {
            finish(null, null);
            return;
        }
        Node node = nodes.get(at);
        String name = command.effect().named() && !node.isOld() ? NAME_PREFIX + Long.toHexString(NAMES.incrementAndGet()) : null;
        long left = ends - now();
        long waiting = Math.max(0, Math.min(left - command.timeout(), command.effect().waiting()));
        Attempt attempt = new Attempt(node, name, waiting, (left - waiting) / (hasNext() ? 2 : 1));
        send(attempt)
                .thenCompose(told -> told == Connection.UNSENT ? send(attempt) : completedFuture(told))
                .thenAccept(told -> judge(attempt, told == Connection.UNSENT ? new Silence(false, false) : told))
                .exceptionally(this::fail);
    }

    /** {@code name} is that of its slot, or null. */
    private record Attempt(Node node, String name, long waiting, long patience) {
    }

    private boolean hasNext() {
        return at + 1 < nodes.size();
    }

    private CompletableFuture<Object> send(Attempt attempt) {
        Node node = attempt.node();
        boolean waits = command.effect().waiting() > 0;
        Connection connection = node.connection(attempt.patience(), waits);
        if (!command.effect().once() || !connection.isDoubtful(hasNext() || node.failedUntil() != 0)) {
            return sendOn(connection, attempt);
        }
        long due = now() + attempt.patience();
        return await(connection.send(List.of("PING"), null), attempt.patience()).thenCompose(pong -> {
            if (!(pong instanceof String)) {
                return completedFuture(pong instanceof Silence silence ? new Silence(false, silence.closed()) : pong);
            }
            ends += Math.max(0, now() - due); // this program was held up, not the node
            return sendOn(waits || connection.load() < 0 ? node.connection(attempt.patience(), waits) : connection, attempt);
        });
    }

    private CompletableFuture<Object> sendOn(Connection connection, Attempt attempt) {
        if (result.isDone()) {
            return completedFuture(new Silence(false, false));
        }
        Command.Effect effect = command.effect();
        List<String> words = new ArrayList<>(command.words());
        if (effect.waiting() > 0) {
            Collections.addAll(words, "WAIT", Long.toString(attempt.waiting() / Background.MILLISECOND));
        }
        if (attempt.name() != null) {
            Collections.addAll(words, "SLOT", attempt.name());
        }
        Connection.Late late = !effect.once() || effect.parts().isEmpty() ? null
                : new Connection.Late(effect.holds(), told -> cluster.giveBack(attempt.node(), effect.parts(), attempt.name(), told));
        cluster.fetchRoute(connection, attempt.node(), command.target().limit(), attempt.patience());
        Connection.Sent sent = connection.send(words, late);
        if (effect.waiting() > 0) {
            connection.stayAlone();
        }
        return await(sent, effect.once() ? ends - now() : attempt.waiting() + attempt.patience());
    }

    private CompletableFuture<Object> await(Connection.Sent sent, long patience) {
        awaited = sent;
        if (result.isDone()) {
            sent.cancel();
        }
        return sent.within(Math.max(0, patience));
    }

    private void judge(Attempt attempt, Object told) {
        Node node = attempt.node();
        if (told instanceof Failure failure) {
            judgeFailure(attempt, failure);
        } else if (!(told instanceof Silence silence)) {
            node.setFailed(false);
            finish(node, told);
        } else if (!result.isDone()) { // a cancellation is not the node's fault
            if (!node.isFallback() || at == 0) { // the nodes before it may have left too little time for a far one
                node.setFailed(true);
            }
            boolean mayHaveCrashed = silence.closed() && hasNext() && command.effect().parts().size() <= 1;
            if (silence.sent() && command.effect().once() && mayHaveCrashed) {
                cluster.shareHasCrashed(command.target().limit(), node, nodes.get(at + 1), (ends - now()) / 3)
                        .thenAccept(crashed -> failOver(!crashed)).exceptionally(this::fail);
            } else {
                failOver(silence.sent());
            }
        }
    }

    private void judgeFailure(Attempt attempt, Failure failure) {
        if (attempt.name() != null && failure.text().startsWith("ERR unknown option 'SLOT'")) {
            attempt.node().setOld();
            next();
        } else if (command.older() != null && failure.text().startsWith("ERR unknown command")) {
            cluster.setLacksAcquireAll();
            command = command.older();
            next();
        } else if (failure.code().equals("UNAVAILABLE")) {
            attempt.node().setFailed(true);
            if (failure.moves() && nodes.stream().filter(node -> node.isFallback() == attempt.node().isFallback()).count() == 1) {
                nodes.add(at + 1, attempt.node());
            }
            failOver(false);
        } else if (failure.code().equals("UNCERTAIN") || failure.code().equals("TRYAGAIN")) {
            failOver(failure.code().equals("UNCERTAIN"));
        } else {
            fail(failure.exception());
        }
    }

    private void failOver(boolean mayBeCharged) {
        cluster.countFailover();
        at = mayBeCharged && command.effect().once() ? nodes.size() : at + 1;
        next();
    }

    private void finish(Node node, Object answer) {
        if (answer == null && result.isDone()) {
            return;
        }
        T value = command.read().apply(node, answer);
        if (answer != null) {
            cluster.decided(command.target().limit());
        }
        executor.execute(() -> {
            if (!result.complete(value) && command.effect().once() && !command.effect().parts().isEmpty()) {
                cluster.giveBack(node, command.effect().parts(), null, answer);
            }
        });
    }

    private Void fail(Throwable error) {
        executor.execute(() -> result.completeExceptionally(error));
        return null;
    }
}
