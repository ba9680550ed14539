package brigade;

import java.util.List;

/**
 * What the nodes have told of a limit, in element 11 of a decision.
 *
 * @param kind rate, sliding, quota or none
 * @param mode strict, regional or shared
 * @param window in which the limit's own burst refills
 * @param hold of a slot; 0 if it has none
 * @param charges whether a cost above the estimate is taken
 * @param isBlocked whether only keys with a plan or an override pass
 * @param heardAt when they came
 */
record Traits(String kind, String mode, long window, long hold, boolean charges, boolean isBlocked, long heardAt) {
    static final long SLOW = 3590 * Background.SECOND; // an hour, less what a rounded rate may lose

    private static final int ELEMENT = 10;

    /** Takes one limit's part of an answer, and returns null if that has none. */
    static Traits of(Object result) {
        if (!(result instanceof List<?> fields && fields.size() > ELEMENT && fields.get(ELEMENT) instanceof List<?> told)) {
            return null;
        }
        return new Traits((String) told.get(0), (String) told.get(1), Background.ofMillis((Long) told.get(2)),
                Background.ofMillis((Long) told.get(3)), (Long) told.get(4) == 1, (Long) told.get(5) == 1, Background.now());
    }

    boolean isQuota() {
        return kind.equals("quota");
    }

    boolean slides() {
        return kind.equals("sliding");
    }

    /** Whether a report can take a call back, so that it needs no reservation. */
    boolean isStrictQuota() {
        return isQuota() && mode.equals("strict");
    }

    /**
     * Whether a refund needs a reservation, and is worth a settlement for each request. That of a regional quota goes to a distant owner.
     *
     * @param mayBeRefused by a route limit or a gate; otherwise only a failure is refunded
     * @param hasSlowKeys whether some key's own window is long
     */
    boolean needsReservation(boolean mayBeRefused, boolean hasSlowKeys) {
        if (isQuota()) {
            return mode.equals("shared") || mayBeRefused && !isStrictQuota();
        }
        return mayBeRefused && (slides() || window >= SLOW || isBlocked || hasSlowKeys);
    }
}
