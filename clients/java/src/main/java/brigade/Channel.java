package brigade;

import static brigade.Background.now;

import brigade.Connection.Silence;
import java.util.ArrayList;
import java.util.LinkedHashSet;
import java.util.List;
import java.util.SequencedSet;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.Future;

/**
 * Carries a client's waiting calls to one node (protocol 16.4). They share one connection, a wire, and their tags let the answers come
 * in any order. Only the timer's thread uses it.
 */
final class Channel {
    /** The time between the PINGs to a node at which calls wait, and for their answers. */
    static final long WATCHING = Background.SECOND;
    /** In place of an answer, if an idle wire has failed. A new one may work. */
    static final Silence WAS_IDLE = new Silence(false, false);

    private static final int WIRES_MAX = 32; // one whose node is drained or cut off stays open for the calls that it has
    private static final int PINGS = 2; // that a node must miss in a row
    private static final int IDLE_BEATS = 30; // after which a channel without calls closes its wires
    // Of a timeout. A step counts as one however late it ends, so a busy program does not take its nodes for dead.
    private static final int STEPS = 8;

    private final Node node;
    private final List<Wire> wires = new ArrayList<>();
    private final SequencedSet<Errand> unsent = new LinkedHashSet<>();
    private long answers;
    private boolean isWatching;

    Channel(Node node) {
        this.node = node;
    }

    /** One call's try, until it has an answer or a silence. */
    abstract class Exchange extends Errand {
        private final CompletableFuture<Object> answer = new CompletableFuture<>();
        private final Connection.Late late;
        private final long begun = now();
        private final long ends; // the wait
        private final long timeout;
        private Future<?> timer;
        private boolean hasEnded;

        Exchange(Connection.Late late, long ends, long timeout) {
            this.late = late;
            this.ends = ends;
            this.timeout = timeout;
        }

        /** The node must show within {@code patience} that it answers. */
        CompletableFuture<Object> begin(long patience) {
            unsent.add(this);
            awaitWire(patience / STEPS, 0);
            pump();
            return answer;
        }

        /** Its patience lasts as long as the node answers others. */
        private void awaitWire(long step, int missed) {
            long before = answers;
            long delay = missed > 0 ? step : Math.max(step, (now() - begun) / 2); // thousands may stand here
            timer = Background.after(delay, () -> awaitWire(step, answers > before ? 0 : missed + 1));
            if (missed == STEPS) {
                end(closeIdle() ? WAS_IDLE : new Silence(false, false));
            }
        }

        @Override
        void onSent(Wire on, long number) {
            super.onSent(on, number);
            timer.cancel(false);
            timer = Background.after(ends - now(), () -> awaitAnswer(STEPS));
        }

        private void awaitAnswer(int steps) {
            if (steps > 0) {
                timer = Background.after(timeout / STEPS, () -> awaitAnswer(steps - 1));
            } else if (late.serves()) {
                end(new Silence(true, false));
                Background.after(Connection.CLAIMING, () -> {
                    if (!late.isServed().getAsBoolean()) {
                        withdraw();
                    }
                });
            } else {
                cancel();
            }
        }

        @Override
        void hear(Object told) {
            if (hasEnded || told instanceof Silence lost && lost.sent()) {
                late.hear().accept(told);
            }
            end(told);
        }

        /** Does nothing once it has ended: an undecided call may be served. */
        void cancel() {
            if (!hasEnded) {
                withdraw();
                end(new Silence(wire() != null, false));
            }
        }

        private void end(Object told) {
            hasEnded = true;
            timer.cancel(false);
            unsent.remove(this);
            Background.after(0, () -> answer.complete(told)); // what follows may use this channel
        }
    }

    boolean hasSpareWires() {
        return wires.size() < WIRES_MAX;
    }

    /** A gateway may have forgotten them. One that is still opening goes on, for later calls. */
    private boolean closeIdle() {
        List<Wire> idle = wires.stream().filter(Wire::isIdle).toList();
        idle.forEach(wire -> wire.end(null));
        return !idle.isEmpty();
    }

    private Wire freeWire() {
        if (!isWatching) {
            watch(0, 0);
        }
        return wires.stream().filter(Wire::isFree).findFirst().orElseGet(() -> {
            wires.add(new Wire(this, node));
            return wires.getLast();
        });
    }

    /** Sends what it can, in order. */
    private void pump() {
        while (!unsent.isEmpty() && freeWire().prepare()) {
            freeWire().send(unsent.removeFirst(), false);
        }
    }

    void onAnswer() {
        answers++;
        pump();
    }

    /** Unless {@code why} is null, it ends the calls that were not sent. */
    void onEnd(Wire wire, Object why) {
        if (wires.remove(wire) && why != null) {
            List.copyOf(unsent).forEach(errand -> errand.hear(why));
        }
        pump();
    }

    /** Leaves a node that has stopped answering. */
    private void watch(int missed, int idle) {
        long before = answers;
        isWatching = true;
        Background.after(WATCHING, () -> {
            boolean hasCalls = !unsent.isEmpty() || wires.stream().anyMatch(Wire::hasCalls);
            int silent = hasCalls && answers == before ? missed + 1 : 0;
            if (silent > PINGS) {
                node.noteFailure(true);
            }
            if (silent > PINGS || idle >= IDLE_BEATS && !hasCalls) {
                close();
            } else if (silent > 0) {
                freeWire().ping();
            }
            isWatching = false;
            if (!wires.isEmpty()) {
                watch(silent, hasCalls || answers > before ? 0 : idle + 1);
            }
        });
    }

    void close() {
        Silence lost = new Silence(false, false);
        List.copyOf(unsent).forEach(errand -> errand.hear(lost));
        List.copyOf(wires).forEach(wire -> wire.end(lost));
    }
}
