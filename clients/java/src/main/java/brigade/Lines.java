package brigade;

import java.util.HashMap;
import java.util.HashSet;
import java.util.LinkedHashSet;
import java.util.List;
import java.util.Map;
import java.util.Set;

/** Lets a bounded number of calls wait at the nodes, and holds the others in order. Only the timer's thread uses it. */
final class Lines {
    /** The seats of a line whose bucket has nothing to spare. */
    static final int WIDTH_MIN = 4;
    /** Once so many seats are taken, the rest are for lines that have none. */
    static final int WIDTH_MAX = 32;

    private static final int SEATS_MAX = 64; // calls that wait at the nodes, each on its own connection
    private static final int SPARE_SEATS = 16; // more, for polling calls whose tokens others have taken
    private static final int LANES_MAX = 16; // calls that poll at one time
    // For so long, a round without a decision speaks for the calls that were never sent, unless a decision is recent.
    private static final long FAILURE_LASTS = 5 * Background.SECOND;
    private static final long DECISION_LASTS = Background.SECOND;

    private final Map<List<String>, Line> byName = new HashMap<>();
    private final Set<Waiter> seated = new HashSet<>();
    private final Set<Waiter> inSpareSeats = new HashSet<>(); // among those
    private final Set<Waiter> polling = new LinkedHashSet<>(); // the first of each line that has no seat
    private final Set<Waiter> newcomers = new LinkedHashSet<>(); // the polling calls that have begun their lines
    private final Set<Waiter> overdue = new LinkedHashSet<>(); // the polling calls that want a spare seat
    private final Set<Waiter> inLanes = new HashSet<>();
    private final Set<Waiter> beforeLanes = new LinkedHashSet<>();
    private long failedAt = -FAILURE_LASTS;
    private long decidedAt = -DECISION_LASTS;

    Line join(Waiter waiter) {
        Line line = byName.computeIfAbsent(waiter.lineName(), name -> new Line(waiter));
        line.hold(waiter);
        advance(line);
        return line;
    }

    /** Takes the line's new width, or 0 after no decision. */
    void leave(Waiter waiter, int width) {
        Line line = unlist(waiter);
        if (width > 0) {
            line.setWidth(width);
        }
        if (seated.remove(waiter)) {
            line.unseat(waiter);
            if (inSpareSeats.remove(waiter)) {
                fillSpareSeat();
            } else if (!polling.isEmpty()) { // newcomers pass the backlogs, but at most at every other turn of a seat
                seat((newcomers.isEmpty() || line.beganWith(waiter) ? polling : newcomers).iterator().next());
            }
        }
        advance(line);
        if (!line.hasSeat() && line.first() == null) {
            byName.remove(waiter.lineName());
        }
    }

    void advance(Line line) {
        while (line.wantsSeat() && seated.size() - inSpareSeats.size() < (line.hasSeat() ? WIDTH_MAX : SEATS_MAX)) {
            seat(line.first());
        }
        if (!line.hasSeat() && line.first() != null && polling.add(line.first())) {
            if (line.beganWith(line.first())) {
                newcomers.add(line.first());
            }
            awaitLane(line.first());
        }
    }

    void wantSpareSeat(Waiter waiter) {
        if (polling.contains(waiter)) {
            overdue.add(waiter);
            fillSpareSeat();
        }
    }

    private void fillSpareSeat() {
        if (!overdue.isEmpty() && inSpareSeats.size() < SPARE_SEATS) {
            Waiter first = overdue.iterator().next();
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
        overdue.remove(waiter);
        beforeLanes.remove(waiter);
        freeLane(waiter);
        return line;
    }

    /** Does nothing once the call has a seat or a lane. */
    void awaitLane(Waiter waiter) {
        if (!seated.contains(waiter) && !inLanes.contains(waiter)) {
            beforeLanes.add(waiter);
            fillLane();
        }
    }

    void freeLane(Waiter waiter) {
        inLanes.remove(waiter);
        fillLane();
    }

    private void fillLane() {
        if (inLanes.size() < LANES_MAX && !beforeLanes.isEmpty()) {
            Waiter first = beforeLanes.iterator().next();
            beforeLanes.remove(first);
            inLanes.add(first);
            first.onLane();
        }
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
