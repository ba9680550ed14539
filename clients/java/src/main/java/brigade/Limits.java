package brigade;

import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.concurrent.ConcurrentHashMap;
import java.util.regex.Pattern;

/** What a client has learned about its limits from their decisions. */
final class Limits {
    /** CL.THROTTLE makes a limit of every set of numbers. Beyond this many, all are forgotten. */
    static final int KNOWN_MAX = 4096;

    private static final long TRUSTED = 10 * Background.SECOND; // after so long, traits are asked for again
    private static final Pattern POLICY = Pattern.compile("\"([^\"]+)\";q=\\d+;w=(\\d{4,})"); // an item whose window may be long

    private record Facts(String source, boolean lacksSlots) {
    }

    private static final Facts UNKNOWN = new Facts("", false);
    private final Map<String, Facts> known = new ConcurrentHashMap<>();
    private final Set<String> adapting = ConcurrentHashMap.newKeySet(); // only declared limits can, so they are few
    private final Set<String> tracked = ConcurrentHashMap.newKeySet(); // whose traits are needed
    private final Set<String> withSlowKeys = ConcurrentHashMap.newKeySet(); // the traits lack the windows of plans
    private final Map<String, Traits> traits = new ConcurrentHashMap<>();

    /** Makes the limit's acquires ask for its traits. */
    void track(String limit) {
        if (!tracked.contains(limit)) {
            if (tracked.size() >= KNOWN_MAX) {
                tracked.clear();
            }
            tracked.add(limit);
        }
    }

    boolean needsTraits(List<Request> parts) {
        for (Request part : parts) {
            if (tracked.contains(part.limit()) && !(traitsOf(part.limit()) instanceof Traits told && Background.now() - told.heardAt() < TRUSTED)) {
                return true;
            }
        }
        return false;
    }

    /** Takes the answer to an acquire. */
    void learn(List<Request> parts, Object answer) {
        List<?> each = !parts.isEmpty() && answer instanceof List<?> fields ? Commands.resultsOf(fields) : List.of();
        for (int i = 0; i < each.size(); i++) {
            if (Traits.of(each.get(i)) instanceof Traits told) {
                traits.put(parts.get(i).limit(), told);
            }
        }
        if (!each.isEmpty() && answer instanceof List<?> fields && fields.get(4) instanceof List && fields.get(5) instanceof String policy) {
            notePolicy(policy);
        }
    }

    /** Takes the header RateLimit-Policy. */
    private void notePolicy(String policy) {
        POLICY.matcher(policy).results().filter(item -> Double.parseDouble(item.group(2)) * Background.SECOND >= Traits.SLOW)
                .forEach(item -> withSlowKeys.add(item.group(1)));
    }

    /** The latest, however old. Null while they are unknown. */
    Traits traitsOf(String limit) {
        return traits.get(limit);
    }

    /** As {@link Traits#needsReservation}. A reservation is right for every kind of limit. */
    boolean needsReservation(String limit, boolean mayBeRefused) {
        return !(traitsOf(limit) instanceof Traits told) || told.needsReservation(mayBeRefused, withSlowKeys.contains(limit));
    }

    /** False if its traits say that it has no slots. */
    boolean mayHold(String limit) {
        return !(traitsOf(limit) instanceof Traits told) || told.hold() > 0;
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
