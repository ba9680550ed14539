package brigade;

import java.util.Map;
import java.util.Set;
import java.util.concurrent.ConcurrentHashMap;
import java.util.regex.Pattern;

/** What a client has learned about its limits from their decisions. */
final class Limits {
    /** CL.THROTTLE makes a limit of every set of numbers. Beyond this many, all are forgotten. */
    static final int KNOWN_MAX = 4096;

    private static final int QUOTA_SECONDS = 3590;
    private static final Pattern POLICY = Pattern.compile("\"([^\"]+)\";q=\\d+;w=(\\d+)");

    // The answer to a slot's first renewal tells the limit's `hold`. For a while, that lets other slots wait longer.
    static final long FIRST_RENEWAL = 250 * Background.MILLISECOND;
    private static final long TRUSTED = 10 * Background.SECOND;

    private record Told(long firstRenewal, long at) {
    }

    private record Facts(String source, boolean lacksSlots) {
    }

    private static final Facts UNKNOWN = new Facts("", false);
    private final Map<String, Facts> known = new ConcurrentHashMap<>();
    private final Set<String> adapting = ConcurrentHashMap.newKeySet(); // only declared limits can, so they are few
    private final Map<String, Boolean> isSlow = new ConcurrentHashMap<>(); // it takes about an hour or more to refill, for any key so far
    private final Map<String, Boolean> hasWindow = new ConcurrentHashMap<>(); // only the answer to a report tells
    private final Map<String, Told> holds = new ConcurrentHashMap<>();

    /** Takes the largest number for a limit without slots. */
    void noteHold(String limit, long hold) {
        holds.put(limit, new Told(Math.min(hold / 3, TRUSTED), Background.now()));
    }

    long firstRenewal(String limit) {
        Told told = holds.get(limit);
        return told != null && Background.now() - told.at() < TRUSTED ? told.firstRenewal() : FIRST_RENEWAL;
    }

    /** Whether a refund needs that, and is worth a settlement for each request. A ceiling may show no policy. */
    boolean needsReservation(String limit) {
        return mayBeSlow(limit) && !adapts(limit) && !(isStrict(limit) && hasWindow.getOrDefault(limit, false));
    }

    boolean mayBeSlow(String limit) {
        return isSlow.getOrDefault(limit, true);
    }

    /** Takes the header RateLimit-Policy. */
    void notePolicy(String policy) {
        POLICY.matcher(policy).results()
                .forEach(item -> isSlow.merge(item.group(1), Double.parseDouble(item.group(2)) >= QUOTA_SECONDS, Boolean::logicalOr));
    }

    /** Returns whether that was unknown. */
    boolean assumeNoWindow(String limit) {
        return hasWindow.putIfAbsent(limit, false) == null;
    }

    void noteWindow(String limit, boolean has) {
        hasWindow.put(limit, has);
    }

    /** Whether it has asked for a report, or a ceiling has refused. */
    boolean adapts(String limit) {
        return adapting.contains(limit);
    }

    void noteIfAdapts(String limit, Decision decision) {
        if (decision.wantsReport() || "server_busy".equals(decision.reason())) {
            adapting.add(limit);
        }
    }

    boolean isSpread(String limit) {
        return known.getOrDefault(limit, UNKNOWN).source().equals("local");
    }

    boolean isStrict(String limit) {
        return known.getOrDefault(limit, UNKNOWN).source().equals("strict");
    }

    boolean mayHaveSlots(String limit) {
        Facts facts = known.getOrDefault(limit, UNKNOWN);
        return !facts.source().equals("local") && !facts.lacksSlots();
    }

    /** {@code showsSlot}: an admission of this request has a reservation only if it took a slot. */
    void note(String limit, Decision decision, boolean showsSlot) {
        Facts before = known.getOrDefault(limit, UNKNOWN);
        String source = switch (decision.source()) {
            case "borrowed", "shadow" -> before.source(); // these do not tell the limit's kind
            default -> decision.source();
        };
        boolean lacksSlots = showsSlot && decision.admitted() ? decision.reservation() == null : before.lacksSlots();
        if (!source.equals(before.source()) || lacksSlots != before.lacksSlots()) {
            if (known.size() >= KNOWN_MAX) {
                known.clear();
            }
            known.put(limit, new Facts(source, lacksSlots));
        }
    }
}
