package brigade;

import static brigade.Background.MILLISECOND;
import static brigade.Background.SECOND;
import static brigade.Background.now;

import java.util.ArrayList;
import java.util.Collections;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.Future;
import java.util.concurrent.ThreadLocalRandom;

/**
 * Takes a call that waits through its line, and then through its rounds of the nodes (protocol 16.3). The last round begins as the wait
 * ends. All its steps run in the timer's thread.
 */
final class Waiter {
    // After a round in which no node decided; it doubles.
    private static final long BACK_OFF = 50 * MILLISECOND;
    private static final long BACK_OFF_MAX = SECOND;
    // A request that was given up may hold its tokens, or its place in the queue, for so long.
    private static final long LINGERING = 2 * SECOND;
    // All nodes fail for so long before calls take turns at the local rate, and these then ask no node for so long.
    private static final long CUT_OFF = 2 * SECOND;

    private final Cluster cluster;
    private final Asking<?> asking;
    private final Command<?> command;
    private final long begun = now();
    private boolean hasRate; // a local one
    private long ends;
    private long backOff = BACK_OFF;
    private long lingersUntil;
    private long queuedAt; // its arrival, for the nodes' queues; 0: that of its next request
    private long sentAt; // its latest request
    private boolean wasHeld = true; // unless its line lets it pass at once
    private boolean isQueued; // a node has let it in while it was held
    private Lines.Line line;
    private Errand hold; // that has told a node of it
    private Channel.Exchange exchange;
    private Future<?> sleep; // null while it asks, and after its end

    Waiter(Cluster cluster, Asking<?> asking, Command<?> command) {
        this.cluster = cluster;
        this.asking = asking;
        this.command = command;
        this.ends = begun + command.effect().waiting();
    }

    void start() {
        Background.after(0, () -> {
            sleep(ends - now());
            line = cluster.lines().lineOf(command.effect().parts());
            wasHeld = line.join(this);
        });
    }

    void cancel() {
        Background.after(0, () -> {
            wake();
            if (exchange != null) {
                exchange.cancel();
            }
        });
    }

    /** Also withdraws what another node was told. */
    void tell(Wire wire) {
        if (hold != null) {
            hold.withdraw();
        }
        hold = wire != null && wire.isFree() ? new Hold() : null;
        if (hold != null) {
            wire.send(hold, true);
        }
    }

    private final class Hold extends Errand {
        @Override
        List<String> words() {
            return withTimes(command.words());
        }

        @Override
        void onQueued() {
            isQueued = true;
        }

        @Override
        void hear(Object answer) {
            ends = begun; // after an error, the node will refuse or reject it
            if (answer instanceof List) {
                end(wire().node(), answer, null);
            } else {
                wake();
            }
        }
    }

    boolean hasRate() {
        return hasRate;
    }

    void wake() {
        if (sleep != null) {
            sleep(0);
        }
    }

    private void sleep(long delay) {
        if (sleep != null) {
            sleep.cancel(false);
        }
        sleep = Background.after(Math.max(0, delay), () -> {
            try {
                goOn();
            } catch (RuntimeException | Error e) { // the timer would hide it
                asking.fail(e);
            }
        });
    }

    private void goOn() {
        sleep = null;
        line.release(this);
        hasRate = cluster.own().hasRate(command.effect()); // a percentage needs the answer to some call first
        if (asking.isOver()) {
            end(null, null, null);
        } else if (hasRate && line.isAlone() && cluster.isCutOff(CUT_OFF)) {
            planNext(null, null);
        } else {
            Node kept = line.keptNode();
            List<Node> nodes = kept != null ? cluster.inOrder(node -> node == kept, false) : cluster.ownerFirst(command.target(), false);
            asking.beginRound(nodes, Math.max(0, ends - now()));
        }
    }

    /** One try at a node. */
    CompletableFuture<Object> exchange(Node node, List<String> words, Connection.Late late, long patience, long timeout) {
        exchange = line.turnTo(node).new Exchange(late, ends, timeout) {
            @Override
            List<String> words() {
                sentAt = now();
                return withTimes(words);
            }

            @Override
            void onQueued() {
                line.follow(wire());
            }
        };
        sentAt = 0;
        return exchange.begin(patience).thenApply(told -> {
            if (queuedAt == 0) {
                queuedAt = sentAt;
            }
            return told;
        });
    }

    private List<String> withTimes(List<String> first) {
        List<String> words = new ArrayList<>(first);
        long now = now();
        if (wasHeld || queuedAt != 0) {
            Collections.addAll(words, "WAITED", "" + (queuedAt == 0 ? 0 : now - queuedAt) / MILLISECOND, "AGE", "" + (now - begun) / MILLISECOND);
        }
        if (isQueued) {
            words.add("HELD");
        }
        Collections.addAll(words, "WAIT", "" + Math.max(0, ends - now + MILLISECOND - 1) / MILLISECOND);
        return words;
    }

    /** It has given up a request that may have arrived. */
    void onReplaced() {
        lingersUntil = now() + LINGERING;
    }

    /** Takes the answer of a round, or null. */
    void onRound(Node node, Object answer) {
        line.setAloneUntil(hasRate && answer == null && cluster.isCutOff(CUT_OFF) ? now() + CUT_OFF : 0);
        planNext(node, answer);
    }

    private void planNext(Node node, Object answer) {
        long left = ends - now();
        long delay = answer != null ? lingersUntil - now() : ThreadLocalRandom.current().nextLong(backOff / 2, backOff);
        backOff = Math.min(2 * backOff, BACK_OFF_MAX);
        // Its own earlier request may be why it is refused.
        if (left <= 0 || asking.isOver() || answer instanceof List<?> fields && (fields.get(0).equals(1L) || delay <= 0 || delay >= left)) {
            end(node, answer, null);
            return;
        }
        OwnAnswers.Answer local = hasRate && line.isAlone() && line.first() == this ? cluster.own().take(command.effect().parts()) : null;
        if (local != null && local.decisions().admitted()) {
            end(null, null, local);
        } else {
            long waitMs = local == null ? 0 : local.decisions().retryAfterMs();
            sleep(Math.min(left, waitMs > 0 ? Math.min(Background.ofMillis(waitMs), BACK_OFF_MAX) : delay));
        }
    }

    private void end(Node node, Object answer, OwnAnswers.Answer local) {
        if (answer instanceof List<?> fields) {
            line.noteSpare(command.effect().parts(), fields);
        }
        leave();
        asking.complete(node, answer, local);
    }

    void leave() {
        line.leave(this);
        if (sleep != null) {
            sleep.cancel(false);
            sleep = null;
        }
    }
}
