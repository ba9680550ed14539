package brigade;

import java.util.ArrayList;
import java.util.Arrays;
import java.util.HashMap;
import java.util.HashSet;
import java.util.LinkedHashSet;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.stream.IntStream;

/** The calls for the same limits, keys and priorities: their order, and which of them may stay (protocol 16.4). It does no I/O. */
final class Line {
    /**
     * What a node says of a bucket that lacks tokens.
     *
     * @param due when it has the cost, at the earliest
     * @param pace the time for each further token
     * @param maxWaiting 0 for any number
     */
    record Outlook(int part, double cost, long due, long pace, long maxWait, long maxWaiting) {
        static final Outlook UNKNOWN = new Outlook(0, 0, 0, 0, Long.MAX_VALUE / 4, 0);
    }

    /** Why a call has not had its turn. */
    record Obstacle(String limit, String reason) {
    }

    /** From so long after its arrival, a call tells the node of it. */
    static final long LATE = 50 * Background.MILLISECOND;

    private final Waiter newcomer; // the call that has begun it
    private final Set<Waiter> held = new LinkedHashSet<>();
    private final Set<Waiter> unscreened = new LinkedHashSet<>();
    private final Map<Waiter, Double> staying = new HashMap<>(); // with the cost that later calls surely wait for
    private double stayingCost;
    private final List<Waiter> order = new ArrayList<>(); // the seated calls that nobody has passed
    private final Set<Waiter> unsent = new HashSet<>(); // those that are still connecting
    private Obstacle obstacle;
    private volatile int seats;
    private volatile int width;
    private volatile Node node; // that was asked last
    private long leftAt; // when its first call has last ended

    Line(Waiter newcomer) {
        this.newcomer = newcomer;
        width = newcomer.isTenant() ? 1 : Lines.WIDTH_MIN;
    }

    boolean beganWith(Waiter waiter) {
        return waiter == newcomer;
    }

    /** Where the calls before the next one wait, or null. Only one node keeps their order exactly. Any thread may ask. */
    Node node() {
        return seats > 1 && width < Lines.WIDTH_MAX ? node : null;
    }

    void noteNode(Node asked) {
        node = asked.isFallback() ? null : asked;
    }

    /** Null if none is held. */
    Waiter first() {
        return held.isEmpty() ? null : held.iterator().next();
    }

    Waiter firstUnscreened() {
        return unscreened.isEmpty() ? null : unscreened.iterator().next();
    }

    boolean hasSeat() {
        return seats > 0;
    }

    /** A call must not take the last token before an earlier one is sent. */
    boolean wantsSeat() {
        return !held.isEmpty() && seats < width && (unsent.isEmpty() || width >= Lines.WIDTH_MAX);
    }

    /**
     * Takes how many more calls like this one each limit would admit now. A tenant that lacks only shared tokens gets one seat, so that
     * tenants take turns.
     */
    void noteSpare(Waiter waiter, double[] spare) {
        int[] lacking = IntStream.range(0, spare.length).filter(i -> spare[i] < 1).toArray();
        boolean takesTurns = lacking.length > 0 && Arrays.stream(lacking).allMatch(waiter::isShared);
        width = takesTurns ? 1 : (int) Math.max(Lines.WIDTH_MIN, Arrays.stream(spare).reduce(Lines.WIDTH_MAX, Math::min));
    }

    void noteDeparture(long now) {
        leftAt = now;
    }

    /** For the first held call. A backlog arrives call by call, or it would pass other tenants (W11). */
    void date(Waiter waiter) {
        if (seats == 0) {
            waiter.arriveAfter(leftAt);
        }
    }

    /** From the latest refusal. Null if none is known. */
    Obstacle obstacle() {
        return obstacle;
    }

    void noteRefusal(String limit, Object reason) {
        if (reason instanceof String word && !"too_costly".equals(word)) { // that says nothing of other calls
            obstacle = new Obstacle(limit, word);
        }
    }

    void hold(Waiter waiter) {
        held.add(waiter);
        unscreened.add(waiter);
    }

    void unlist(Waiter waiter) {
        held.remove(waiter);
        unscreened.remove(waiter);
        stayingCost -= staying.getOrDefault(waiter, 0.0);
        staying.remove(waiter);
    }

    /** Judges the new calls as the node's queue would, up to one that needs its own peek. */
    void screen(Outlook told) {
        for (Waiter waiter = firstUnscreened(); waiter != null; waiter = firstUnscreened()) {
            double cost = waiter.cost(told.part());
            // Only a pace shows that a cost fits the burst. A refusal without one says nothing of smaller costs.
            if (told.pace() > 0 ? cost > told.cost() : cost < told.cost()) {
                return;
            }
            unscreened.remove(waiter);
            boolean hasOneLimit = waiter.parts() == 1; // otherwise another limit may set the pace
            long due = (long) (told.due() + (stayingCost + cost - told.cost()) * told.pace());
            long cutoff = waiter.shortenWait(hasOneLimit ? told.maxWait() : Long.MAX_VALUE);
            if (due > cutoff) {
                waiter.onHopeless(due);
            } else if (told.maxWaiting() > 0 && seats + staying.size() >= told.maxWaiting()) {
                waiter.onSurplus(told.part());
            } else {
                staying.put(waiter, hasOneLimit && told.pace() > 0 ? cost : 0);
                stayingCost += staying.get(waiter);
            }
        }
    }

    void seat(Waiter waiter) {
        seats++;
        order.add(waiter);
        unsent.add(waiter);
    }

    void noteSent(Waiter waiter) {
        unsent.remove(waiter);
    }

    void unseat(Waiter waiter) {
        seats--;
        unsent.remove(waiter);
        order.remove(waiter);
        wakeFirst();
    }

    boolean mayReturn(Waiter waiter) {
        return order.indexOf(waiter) <= 0;
    }

    /** Nobody waits any longer for the calls before this one that have no answer. */
    void pass(Waiter waiter) {
        order.subList(0, Math.max(0, order.indexOf(waiter))).removeIf(one -> !one.isAdmitted());
        wakeFirst();
    }

    private void wakeFirst() {
        if (!order.isEmpty() && order.get(0).isAdmitted()) {
            order.get(0).onFirst();
        }
    }
}
