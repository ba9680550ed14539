package brigade;

import java.util.Comparator;
import java.util.HashMap;
import java.util.HashSet;
import java.util.LinkedHashMap;
import java.util.LinkedHashSet;
import java.util.Map;
import java.util.SequencedSet;
import java.util.Set;
import java.util.TreeMap;
import java.util.TreeSet;

/**
 * The order at the gate before a pool (protocol 16.8). A gate has as many places as its pool has connections, so all waiting happens here,
 * where it can be ordered and ended. It does no I/O and reads no clock. Its caller has one lock for all gates.
 */
final class PoolQueue {
    /** How long a request may wait. It gets a third of that in an overload. */
    static final long WAIT = 3 * Background.SECOND;
    static final int WAITERS_MAX = 10_000;
    static final long LONG_AGO = Long.MIN_VALUE / 2;

    private static final Comparator<Ticket> BY_ARRIVAL = Comparator.comparingLong(ticket -> ticket.number);

    private final int waitersMax;
    private final SequencedSet<Ticket> waiters = new LinkedHashSet<>(); // all, in the order of their arrival
    private final SequencedSet<Ticket> first = new LinkedHashSet<>(); // those that need not wait for their turn
    private final Set<Ticket> requests = new HashSet<>(); // one waiter of each recent request
    private final TreeMap<Integer, Map<String, TreeSet<Ticket>>> lines = new TreeMap<>(); // of new requests, by rank and customer, the oldest first
    private final Map<String, Integer> loads = new HashMap<>(); // each customer's tickets that wait or have a place
    private long wait;
    private int free;
    private int majority; // the places of recent requests, less those of other work
    private boolean bulkWentLast; // a job, a stream or parallel queries; a new request is then next, however long their backlog
    private int newcomers;
    private long joins;
    private long entered;
    private long now = LONG_AGO; // the time of the last join
    private long overloadEnds = LONG_AGO;
    private long periodBegan;
    private long enteredBeforePeriod;
    private double pace = Double.POSITIVE_INFINITY;

    /** One request, at however many gates. Work that is no request has begun. */
    static final class Visit {
        private final String customer;
        private final int rank; // of its class; the smallest comes first
        private final Set<Ticket> tickets = new LinkedHashSet<>(); // that wait
        private boolean hasBegun; // it has had a place, so it is never refused
        private long since = LONG_AGO; // of its last checkout before it began
        private int places; // that it holds
        private boolean hasJumped; // it went first because it held a place

        Visit(String customer, int rank, boolean hasBegun) {
            this.customer = customer;
            this.rank = rank;
            this.hasBegun = hasBegun;
        }

        String customer() {
            return customer;
        }

        int rank() {
            return rank;
        }

        boolean hasBegun() {
            return hasBegun;
        }

        boolean hasPlace() {
            return places > 0;
        }

        boolean isWaiting() {
            return !tickets.isEmpty();
        }

        void begin() {
            if (!hasBegun) {
                tickets.forEach(Ticket::begin);
                hasBegun = true;
            }
        }
    }

    /** A ticket has ended if it was refused, or has left. */
    enum State { WAITING, ADMITTED, ENDED }

    /** One checkout. */
    final class Ticket {
        private final long number = joins++;
        private final Visit visit;
        private final Runnable wake;
        private State state = State.WAITING;
        private long until = Long.MAX_VALUE;
        private boolean isRecent; // its request came less than the allowed wait before it

        private Ticket(Visit visit, Runnable wake) {
            this.visit = visit;
            this.wake = wake;
        }

        Visit visit() {
            return visit;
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
                // Visitors who give up before the allowed wait keep a standing queue short, and are never refused.
                if (!visit.hasBegun && Double.isFinite(pace) && now - visit.since > wait / 3) {
                    overloadEnds = now + wait;
                }
            } else {
                free++;
                majority -= isRecent ? 1 : -1;
                visit.places--;
            }
            state = State.ENDED;
            loads.computeIfPresent(visit.customer, (customer, load) -> load > 1 ? load - 1 : null);
            serve();
        }

        /** Does nothing if it waits no longer, or its request has begun. */
        void refuse() {
            if (state == State.WAITING && !visit.hasBegun) {
                overloadEnds = now + wait;
                leave();
                wake.run();
            }
        }

        private void begin() {
            leaveLine();
            if (isHurried(visit)) {
                first.add(this);
            }
        }

        private void unlist() {
            waiters.remove(this);
            visit.tickets.remove(this);
            first.remove(this);
            requests.remove(this);
            if (!visit.hasBegun) {
                leaveLine();
            }
        }

        private void leaveLine() {
            Map<String, TreeSet<Ticket>> ofRank = lines.get(visit.rank);
            ofRank.computeIfPresent(visit.customer, (customer, line) -> line.remove(this) && line.isEmpty() ? null : line);
            if (ofRank.isEmpty()) {
                lines.remove(visit.rank);
            }
            newcomers--;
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

    /** How many waiters can be refused. */
    int newcomers() {
        return newcomers;
    }

    /** Among the waiters that can be refused. */
    boolean hasClassBelow(int rank) {
        return lines.higherKey(rank) != null;
    }

    /** How many requests have ever begun here. */
    long entered() {
        return entered;
    }

    /** Runs {@code wake} when the ticket is admitted or refused. */
    Ticket join(Visit visit, Runnable wake, long time) {
        Ticket ticket = new Ticket(visit, wake);
        now = time;
        watchPace();
        if (!visit.hasBegun) {
            // Refusing early shortens the queue only if requests are what fills the pool.
            ticket.until = now + (now < overloadEnds && majority > 0 ? wait / 3 : wait);
            visit.since = now;
            lines.computeIfAbsent(visit.rank, rank -> new LinkedHashMap<>())
                    .computeIfAbsent(visit.customer, customer -> new TreeSet<>(BY_ARRIVAL)).add(ticket);
            newcomers++;
        } else if (isHurried(visit) || outranksNewcomers(visit)) {
            first.add(ticket);
        } else if (visit.places > 0 && free == 0 && !visit.hasJumped) {
            first.add(ticket);
            visit.hasJumped = true; // only once, or its parallel queries would keep all places
        }
        ticket.isRecent = now < visit.since + wait;
        if (ticket.isRecent && !visit.isWaiting()) {
            requests.add(ticket);
        }
        waiters.add(ticket);
        visit.tickets.add(ticket);
        loads.merge(visit.customer, 1, Integer::sum);
        serve();
        if (waiters.size() > waitersMax) {
            refuseLast();
        }
        return ticket;
    }

    /** For when its thread is needed. */
    void refuseLast() {
        if (!lines.isEmpty()) {
            lines.lastEntry().getValue().entrySet().stream()
                    .reduce((last, one) -> loads.get(one.getKey()) >= loads.get(last.getKey()) ? one : last)
                    .ifPresent(last -> last.getValue().last().refuse());
        }
    }

    /** For a pool that was resized. If {@code places} is negative, so many are not given out again. */
    void grow(int places) {
        free += places;
        serve();
    }

    /** The pace is how many requests began in the last period of {@code wait}, if somebody waited throughout. */
    private void watchPace() {
        if (waiters.isEmpty() || now - periodBegan > wait) {
            pace = waiters.isEmpty() ? Double.POSITIVE_INFINITY : (double) (entered - enteredBeforePeriod) * wait / (now - periodBegan);
            periodBegan = now;
            enteredBeforePeriod = entered;
        }
        if (requests.size() > pace) {
            overloadEnds = now + wait;
        }
    }

    /** An overloaded pool must finish requests before it begins others, or each of their queries would wait in the whole queue. */
    private boolean isHurried(Visit visit) {
        return now < Math.min(overloadEnds, visit.since + wait);
    }

    /** A recent request keeps the lead of its class or its customer for its further checkouts. */
    private boolean outranksNewcomers(Visit visit) {
        if (lines.isEmpty() || now >= visit.since + wait) {
            return false;
        }
        Visit best = firstLine().first().visit;
        return visit.rank == best.rank ? loads.getOrDefault(visit.customer, 0) + 1 < loads.get(best.customer) : visit.rank < best.rank;
    }

    private void serve() {
        while (free > 0 && !waiters.isEmpty()) {
            Ticket ticket = (first.isEmpty() ? waiters : first).getFirst();
            boolean isBulk = ticket.visit.hasBegun && first.isEmpty() && !requests.contains(ticket);
            if (!ticket.visit.hasBegun || isBulk && bulkWentLast && !lines.isEmpty()) { // new requests share their turns
                ticket = firstLine().first();
                entered++;
            }
            bulkWentLast = isBulk && ticket.visit.hasBegun;
            ticket.unlist();
            free--;
            majority += ticket.isRecent ? 1 : -1;
            ticket.visit.places++;
            ticket.visit.begin();
            ticket.state = State.ADMITTED;
            ticket.wake.run();
        }
    }

    private TreeSet<Ticket> firstLine() {
        Map.Entry<String, TreeSet<Ticket>> lightest = null;
        for (Map.Entry<String, TreeSet<Ticket>> one : lines.firstEntry().getValue().entrySet()) {
            lightest = lightest == null || loads.get(one.getKey()) < loads.get(lightest.getKey()) ? one : lightest;
            if (loads.get(lightest.getKey()) == 1) { // nobody has less
                break;
            }
        }
        return lightest.getValue();
    }
}
