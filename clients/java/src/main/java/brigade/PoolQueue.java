package brigade;

import java.util.ArrayDeque;
import java.util.ArrayList;
import java.util.Deque;
import java.util.HashMap;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.TreeMap;

/**
 * The order at the gate before a pool (protocol 16.8). A gate has as many places as its pool has connections, so all waiting happens here,
 * where it can be ordered and ended. It does no I/O and reads no clock. Its caller has one lock for all gates.
 */
final class PoolQueue {
    /** How long a request may wait in a burst. It gets a third of that in a queue that has stood for so long. */
    static final long WAIT = 3 * Background.SECOND;
    static final int WAITERS_MAX = 10_000;

    private final int waitersMax;
    private final Deque<Ticket> begun = new ArrayDeque<>();
    private final TreeMap<Integer, Map<String, Deque<Ticket>>> lines = new TreeMap<>(); // by rank and customer, in the order in which they formed
    private final Map<String, Integer> loads = new HashMap<>(); // each customer's tickets that wait or have a place
    private long wait;
    private int free;
    private int waiters;
    private long standsSince;

    /** One request, at however many gates. Work that is no request has begun. */
    static final class Visit {
        private final String customer;
        private final int rank; // of its class; the smallest comes first
        private final List<Ticket> tickets = new ArrayList<>(); // that wait, until it begins
        private boolean hasBegun; // it has had a place, so it is never refused

        Visit(String customer, int rank, boolean hasBegun) {
            this.customer = customer;
            this.rank = rank;
            this.hasBegun = hasBegun;
        }

        boolean hasBegun() {
            return hasBegun;
        }
    }

    /** A ticket has ended if it was refused, or has left. */
    enum State { WAITING, ADMITTED, ENDED }

    /** One checkout. */
    final class Ticket {
        private final Visit visit;
        private final Runnable wake;
        private State state = State.WAITING;
        private long until = Long.MAX_VALUE;

        private Ticket(Visit visit, Runnable wake) {
            this.visit = visit;
            this.wake = wake;
        }

        State state() {
            return state;
        }

        /** Then its caller refuses it. */
        long until() {
            return until;
        }

        /** Gives back its place, or ends its wait. Does nothing the second time. */
        void leave() {
            if (state == State.ENDED) {
                return;
            }
            if (state == State.WAITING) {
                unlist();
                waiters--;
            } else {
                free++;
            }
            state = State.ENDED;
            loads.computeIfPresent(visit.customer, (customer, load) -> load > 1 ? load - 1 : null);
            serve();
        }

        /** Does nothing if it waits no longer, or its request has begun. */
        void refuse() {
            if (state == State.WAITING && !visit.hasBegun) {
                leave();
                wake.run();
            }
        }

        private void promote() {
            unlist();
            begun.add(this);
        }

        private void unlist() {
            if (!visit.tickets.remove(this)) {
                begun.remove(this);
                return;
            }
            Map<String, Deque<Ticket>> ofRank = lines.get(visit.rank);
            ofRank.computeIfPresent(visit.customer, (customer, line) -> line.remove(this) && line.isEmpty() ? null : line);
            if (ofRank.isEmpty()) {
                lines.remove(visit.rank);
            }
        }
    }

    PoolQueue(int places, long wait, int waitersMax) {
        this.free = places;
        this.wait = wait;
        this.waitersMax = waitersMax;
    }

    /** For those that join from now on. */
    void setWait(long value) {
        wait = value;
    }

    boolean canRefuse() {
        return !lines.isEmpty();
    }

    /** Runs {@code wake} when the ticket is admitted or refused. */
    Ticket join(Visit visit, Runnable wake, long now) {
        Ticket ticket = new Ticket(visit, wake);
        standsSince = waiters++ == 0 ? now : standsSince;
        if (visit.hasBegun) {
            begun.add(ticket);
        } else {
            ticket.until = now + (now - standsSince > wait ? wait / 3 : wait);
            lines.computeIfAbsent(visit.rank, rank -> new LinkedHashMap<>()).computeIfAbsent(visit.customer, one -> new ArrayDeque<>()).add(ticket);
            visit.tickets.add(ticket);
        }
        loads.merge(visit.customer, 1, Integer::sum);
        serve();
        if (waiters > waitersMax) {
            refuseLast();
        }
        return ticket;
    }

    /** For when its thread is needed. */
    void refuseLast() {
        if (canRefuse()) {
            lines.lastEntry().getValue().entrySet().stream()
                    .reduce((last, one) -> loads.get(one.getKey()) >= loads.get(last.getKey()) ? one : last)
                    .ifPresent(last -> last.getValue().getLast().refuse());
        }
    }

    private void serve() {
        while (free > 0 && waiters > 0) {
            Ticket ticket = (begun.isEmpty() ? firstLine() : begun).getFirst();
            ticket.unlist();
            free--;
            waiters--;
            List.copyOf(ticket.visit.tickets).forEach(Ticket::promote);
            ticket.state = State.ADMITTED;
            ticket.visit.hasBegun = true;
            ticket.wake.run();
        }
    }

    private Deque<Ticket> firstLine() {
        Map.Entry<String, Deque<Ticket>> first = null;
        for (Map.Entry<String, Deque<Ticket>> one : lines.firstEntry().getValue().entrySet()) {
            first = first == null || loads.get(one.getKey()) < loads.get(first.getKey()) ? one : first;
            if (loads.get(first.getKey()) == 1) { // nobody has less
                break;
            }
        }
        return first.getValue();
    }
}
