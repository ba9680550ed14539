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
    private static final int LANES_MAX = 16; // calls that poll at one time
    // For so long, a round without a decision speaks for the calls that were never sent, unless a decision is recent.
    private static final long FAILURE_LASTS = 5 * Background.SECOND;
    private static final long DECISION_LASTS = Background.SECOND;

    /** The calls for the same limits, keys and priorities. */
    private static final class Line {
        private final Set<Waiter> held = new LinkedHashSet<>();
        private int seats;
        private int width = WIDTH_MIN;
    }

    private final Map<List<String>, Line> byName = new HashMap<>();
    private final Set<Waiter> seated = new HashSet<>();
    private final Set<Waiter> polling = new LinkedHashSet<>(); // the first of each line that has no seat
    private final Set<Waiter> inLanes = new HashSet<>();
    private final Set<Waiter> beforeLanes = new LinkedHashSet<>();
    private long failedAt = -FAILURE_LASTS;
    private long decidedAt = -DECISION_LASTS;

    void join(Waiter waiter) {
        Line line = byName.computeIfAbsent(waiter.line(), name -> new Line());
        line.held.add(waiter);
        advance(line);
    }

    /** Takes the line's new width, or 0 after no decision. */
    void leave(Waiter waiter, int width) {
        Line line = unlist(waiter);
        line.width = width > 0 ? width : line.width;
        if (seated.remove(waiter)) {
            line.seats--;
            if (!polling.isEmpty()) {
                seat(polling.iterator().next());
            }
        }
        advance(line);
        if (line.seats == 0 && line.held.isEmpty()) {
            byName.remove(waiter.line());
        }
    }

    private void advance(Line line) {
        while (!line.held.isEmpty() && (line.seats == 0 ? seated.size() < SEATS_MAX : line.seats < line.width && seated.size() < WIDTH_MAX)) {
            seat(line.held.iterator().next());
        }
        if (line.seats == 0 && !line.held.isEmpty() && polling.add(line.held.iterator().next())) {
            awaitLane(line.held.iterator().next());
        }
    }

    private void seat(Waiter waiter) {
        unlist(waiter).seats++;
        seated.add(waiter);
        waiter.onSeat();
    }

    private Line unlist(Waiter waiter) {
        Line line = byName.get(waiter.line());
        line.held.remove(waiter);
        polling.remove(waiter);
        beforeLanes.remove(waiter);
        freeLane(waiter);
        return line;
    }

    /** Does nothing once the call has a seat, or has left. */
    void awaitLane(Waiter waiter) {
        if (polling.contains(waiter)) {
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
    boolean nodesFail(long now) {
        return now - failedAt < FAILURE_LASTS && decidedAt < failedAt && now - decidedAt > DECISION_LASTS;
    }
}
