package brigade;

import java.util.ArrayDeque;
import java.util.Comparator;
import java.util.Deque;
import java.util.HashMap;
import java.util.HashSet;
import java.util.LinkedHashSet;
import java.util.List;
import java.util.Map;
import java.util.NavigableSet;
import java.util.Set;
import java.util.TreeSet;
import java.util.function.Consumer;

/** Lets a bounded number of calls wait at the nodes, and holds the others in order. Only the timer's thread uses it. */
final class Lines {
    /** The seats of a line whose bucket has nothing to spare. */
    static final int WIDTH_MIN = 4;
    /** Once so many seats are taken, the rest are for lines that have none. */
    static final int WIDTH_MAX = 32;

    private static final int SEATS_MAX = 64; // calls that wait at the nodes, each on its own connection
    private static final int SPARE_SEATS = 16; // more, for polling calls whose tokens others have taken
    private static final int POOL_SIZE = 16;
    private static final int NEWCOMERS_MAX = 64; // the latest ones, which may pass other calls
    // For so long, a round without a decision speaks for the calls that were never sent, unless a decision is recent.
    private static final long FAILURE_LASTS = 5 * Background.SECOND;
    private static final long DECISION_LASTS = Background.SECOND;

    private final Map<List<String>, Line> byName = new HashMap<>();
    private final Set<Waiter> seated = new HashSet<>();
    private final Set<Waiter> inSpareSeats = new HashSet<>(); // among those
    // The first of each line that has no seat. They get seats in this order.
    private final NavigableSet<Waiter> polling = new TreeSet<>(Comparator.comparingLong(Waiter::arrival).thenComparingLong(Waiter::number));
    private final Deque<Waiter> newcomers = new ArrayDeque<>(); // the polling calls that have begun their lines, the latest first
    private final Queue overdue = new Queue(); // the polling calls that want a spare seat
    private final Pool lanes = new Pool(Waiter::onLane);
    private final Pool visits = new Pool(Waiter::onVisit);
    private long failedAt = -FAILURE_LASTS;
    private long decidedAt = -DECISION_LASTS;

    /** Calls that want a connection. The latest newcomer passes the others, but at most at every other turn. */
    private final class Queue {
        private final Set<Waiter> waiters = new LinkedHashSet<>();
        private Waiter passing;

        Waiter pop() {
            passing = passing != null ? null : newcomers.stream().filter(waiters::contains).findFirst().orElse(null);
            Waiter next = passing != null ? passing : waiters.iterator().next();
            waiters.remove(next);
            return next;
        }
    }

    /** Connections that held calls use for a short while. */
    final class Pool {
        private final Queue queue = new Queue();
        private final Set<Waiter> users = new HashSet<>();
        private final Consumer<Waiter> onTurn;

        private Pool(Consumer<Waiter> onTurn) {
            this.onTurn = onTurn;
        }

        boolean has(Waiter waiter) {
            return users.contains(waiter);
        }

        void want(Waiter waiter) {
            if (!seated.contains(waiter) && !has(waiter)) {
                queue.waiters.add(waiter);
                fill();
            }
        }

        /** Also if it has not got one. */
        void leave(Waiter waiter) {
            queue.waiters.remove(waiter);
            users.remove(waiter);
            fill();
        }

        private void fill() {
            if (users.size() < POOL_SIZE && !queue.waiters.isEmpty()) {
                Waiter next = queue.pop();
                users.add(next);
                onTurn.accept(next);
            }
        }
    }

    /** For one poll, or a last try. */
    Pool lanes() {
        return lanes;
    }

    /** For a short wait in the node's queue, since a poll does not find a slot that others wait for. */
    Pool visits() {
        return visits;
    }

    Line join(Waiter waiter) {
        Line line = byName.computeIfAbsent(waiter.lineName(), name -> new Line(waiter));
        line.hold(waiter);
        advance(line);
        return line;
    }

    void leave(Waiter waiter, long now) {
        boolean wasFirst = seated.contains(waiter) || polling.contains(waiter);
        Line line = unlist(waiter);
        if (wasFirst) {
            line.noteDeparture(now);
        }
        if (seated.contains(waiter)) {
            line.unseat(waiter);
            advance(line); // its next call may be the earliest of all
            seated.remove(waiter);
            if (inSpareSeats.remove(waiter)) {
                fillSpareSeat();
            } else if (!polling.isEmpty()) {
                seat(polling.first());
            }
        }
        advance(line);
        if (!line.hasSeat() && line.first() == null) {
            byName.remove(waiter.lineName());
        }
    }

    void advance(Line line) {
        while (line.wantsSeat() && seated.size() - inSpareSeats.size() < (line.hasSeat() ? WIDTH_MAX : SEATS_MAX)) {
            line.date(line.first());
            seat(line.first());
        }
        if (!line.hasSeat() && line.first() != null && !polling.contains(line.first())) {
            line.date(line.first());
            polling.add(line.first());
            if (line.beganWith(line.first())) {
                newcomers.addFirst(line.first());
            }
            if (newcomers.size() > NEWCOMERS_MAX) {
                newcomers.removeLast();
            }
            lanes.want(line.first());
        }
    }

    void wantSpareSeat(Waiter waiter) {
        if (polling.contains(waiter)) {
            overdue.waiters.add(waiter);
            fillSpareSeat();
        }
    }

    private void fillSpareSeat() {
        if (!overdue.waiters.isEmpty() && inSpareSeats.size() < SPARE_SEATS) {
            Waiter first = overdue.pop();
            inSpareSeats.add(first);
            seat(first);
        }
    }

    private void seat(Waiter waiter) {
        unlist(waiter).seat(waiter);
        seated.add(waiter);
        waiter.onSeat();
    }

    private Line unlist(Waiter waiter) {
        Line line = byName.get(waiter.lineName());
        line.unlist(waiter);
        polling.remove(waiter);
        newcomers.remove(waiter);
        overdue.waiters.remove(waiter);
        lanes.leave(waiter);
        visits.leave(waiter);
        return line;
    }

    void noteRound(boolean isDecided, long now) {
        if (isDecided) {
            decidedAt = now;
        } else {
            failedAt = now;
        }
    }

    /** Whether the nodes are why a call has not had its turn. */
    boolean nodesFail(long begun, long now) {
        return now - failedAt < FAILURE_LASTS && decidedAt < failedAt && decidedAt < Math.max(begun, now - DECISION_LASTS);
    }
}
