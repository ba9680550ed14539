package brigade;

import java.util.HashMap;
import java.util.LinkedHashSet;
import java.util.List;
import java.util.Map;
import java.util.SequencedSet;
import java.util.stream.Stream;

/**
 * A client's waiting calls, in one line for the same limits, keys and classes (protocol 16.4). Only the first few of a line are sent, so
 * that a batch does not stand before other processes. The rest are held. The node at which the first ones wait is told of them, counts
 * them, and refuses those that cannot wait. Only the timer's thread uses them.
 */
final class Lines {
    private static final int WIDTH = 4; // calls that a line sends while its limits have no tokens to spare
    private static final int WIDEST = 32; // otherwise; once a client has sent so many, each line sends one

    private final Map<List<String>, Line> byName = new HashMap<>();
    private final Map<Node, Channel> channels = new HashMap<>();
    private int allSent;

    Lines(List<Node> nodes) {
        nodes.forEach(node -> channels.put(node, new Channel(node)));
    }

    Line lineOf(List<Request> parts) {
        List<String> name = parts.stream().flatMap(part -> Stream.of(part.limit(), part.key(), part.priority())).toList();
        return byName.computeIfAbsent(name, _ -> new Line(name, parts));
    }

    /** Wakes the calls that were sent. Each that leaves releases the next. */
    void close() {
        byName.values().forEach(line -> line.sent.forEach(Waiter::wake));
        channels.values().forEach(Channel::close);
    }

    /** The calls for the same buckets. */
    final class Line {
        private final List<String> name;
        private final SequencedSet<Waiter> sent = new LinkedHashSet<>();
        private final SequencedSet<Waiter> held = new LinkedHashSet<>();
        private final boolean isTenant; // it shares its limits without a key
        private int width;
        private Node node; // that was asked last
        private Wire wire; // on which a call was queued last
        private long aloneUntil; // its calls take turns at the local rate

        private Line(List<String> name, List<Request> parts) {
            this.name = name;
            isTenant = parts.stream().map(part -> part.key().isEmpty()).distinct().count() > 1;
            width = isTenant ? 1 : WIDTH;
        }

        /** Returns whether it is held. */
        boolean join(Waiter waiter) {
            held.add(waiter);
            advance();
            if (held.contains(waiter)) {
                waiter.tell(wire);
            }
            return held.contains(waiter);
        }

        /** Lets it ask the nodes, also out of its turn. */
        void release(Waiter waiter) {
            if (held.remove(waiter)) {
                sent.add(waiter);
                allSent++;
                waiter.tell(null);
                waiter.wake();
            }
        }

        void leave(Waiter waiter) {
            release(waiter);
            allSent -= sent.remove(waiter) ? 1 : 0;
            advance();
            if (sent.isEmpty()) {
                byName.remove(name, this);
            } else if (aloneUntil != 0) {
                first().wake();
            }
        }

        private void advance() {
            while (!held.isEmpty() && sent.size() < (allSent < WIDEST ? width : 1)) {
                release(held.getFirst());
            }
        }

        Waiter first() {
            return sent.getFirst();
        }

        /** Where the calls that were sent wait, or null. Only one node keeps their order exactly. */
        Node keptNode() {
            return sent.size() > 1 && width < WIDEST && node != null && !node.isFallback() ? node : null;
        }

        Channel turnTo(Node asked) {
            node = asked;
            return channels.get(asked);
        }

        boolean isAlone() {
            return Background.now() < aloneUntil;
        }

        void setAloneUntil(long time) {
            aloneUntil = time;
        }

        void follow(Wire queuedOn) {
            aloneUntil = 0;
            queuedOn.node().setFailed(false);
            if (wire != queuedOn) {
                wire = queuedOn;
                held.forEach(one -> one.tell(wire));
            }
        }

        /** A tenant that lacks only shared tokens sends one call, so tenants take turns. */
        void noteSpare(List<Request> parts, List<?> answer) {
            List<?> each = Commands.resultsOf(answer);
            double least = WIDEST;
            boolean lacksOwn = false;
            for (int i = 0; i < each.size(); i++) {
                double cost = parts.get(i).cost();
                double spare = cost > 0 ? (Long) answer.get(0) * (Long) ((List<?>) each.get(i)).get(1) / cost : WIDEST;
                least = Math.min(least, spare);
                lacksOwn |= spare < 1 && !parts.get(i).key().isEmpty();
            }
            width = isTenant && least < 1 && !lacksOwn ? 1 : (int) Math.max(WIDTH, least);
        }
    }
}
