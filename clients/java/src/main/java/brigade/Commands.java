package brigade;

import brigade.Command.Effect;
import brigade.Command.Target;
import java.util.ArrayList;
import java.util.Collections;
import java.util.List;
import java.util.Map;
import java.util.function.BiFunction;
import java.util.function.LongFunction;

/** Writes the commands that decide, and reads their answers. It does no I/O. */
final class Commands {
    private final Options options;
    private final Limits limits;
    private final long timeout;
    private final Options.Undecided undecided; // in place of the option, or null

    Commands(Options options, Limits limits, Options.Undecided undecided) {
        this.undecided = undecided;
        this.options = options;
        this.limits = limits;
        this.timeout = Background.ofMillis(options.timeoutMs());
    }

    Options.Undecided undecided() {
        return undecided;
    }

    Command<Decision> acquire(Request request) {
        List<String> words = new ArrayList<>(List.of("BRIGADE.ACQUIRE"));
        addTaking(words, request);
        if (request.charge()) {
            words.add("CHARGE");
        }
        return new Command<>(withReason(words), request.charge() ? Math.max(timeout, Command.SETTLING) : timeout, target(request),
                effect(List.of(request), null, false), reader(request, !request.reserve() && !request.charge()));
    }

    Command<Decision> peek(Request request) {
        List<String> words = new ArrayList<>(List.of("BRIGADE.PEEK"));
        addAsking(words, request);
        return new Command<>(withReason(words), timeout, target(request), Effect.NONE, reader(request, false));
    }

    Command<Decisions> acquireAll(List<Request> parts, Arrival arrival, boolean refundable) {
        List<String> words = new ArrayList<>(List.of("BRIGADE.ACQUIREALL"));
        Request routed = null; // the first with a key, or else the first
        boolean hasCharge = false;
        for (Request part : parts) {
            addTaking(words, part);
            words.add("AND");
            routed = routed == null || routed.key().isEmpty() && !part.key().isEmpty() ? part : routed;
            hasCharge |= part.charge();
        }
        if (routed == null || hasCharge) {
            throw new IllegalArgumentException("expected at least one request, and none with charge");
        }
        words.set(words.size() - 1, "EACH"); // for the options that each attempt adds
        return new Command<>(words, timeout, target(routed), effect(parts, arrival, refundable),
                (node, answer) -> readAll(parts, arrival, node, answer));
    }

    Command<Decision> throttle(String key, long maxBurst, long count, long period, long quantity) {
        Target target = new Target("cl.throttle/" + maxBurst + "/" + count + "/" + period, Words.key(key));
        List<String> words = List.of("CL.THROTTLE", target.key(), Long.toString(maxBurst), Long.toString(count), Long.toString(period),
                Long.toString(quantity));
        return new Command<>(words, timeout, target, quantity == 0 ? Effect.NONE : Effect.ONCE, (node, answer) -> {
            if (!(answer instanceof List<?> fields)) {
                return ((Decisions) answer).results().get(0);
            }
            boolean admitted = (Long) fields.get(0) == 0;
            long seconds = (Long) fields.get(3); // -1 means both: it was admitted, or it never can be
            long never = admitted ? -1 : -2;
            return new Decision(true, admitted, (Long) fields.get(2), seconds >= 0 ? 1000 * seconds : never,
                    1000 * (Long) fields.get(4), "home", null, null, node.address(), false, quantity, false, null);
        });
    }

    /** Retry-After may be 0, or a date that has passed. */
    Command<Long> pause(String limit, long forMs, String key) {
        return control(key, paused -> paused, "BRIGADE.PAUSE", Words.of(limit), Long.toString(Math.max(1, forMs)));
    }

    Command<Boolean> reset(String limit, String key) {
        return control(key, done -> done == 1, "BRIGADE.RESET", Words.of(limit));
    }

    /** Reads the number that a node answers, or 0 if none does. */
    private <T> Command<T> control(String key, LongFunction<T> read, String... first) {
        List<String> words = new ArrayList<>(List.of(first));
        if (key != null && !key.isEmpty()) {
            Collections.addAll(words, "KEY", Words.key(key));
        }
        return new Command<>(words, Math.max(timeout, Command.SETTLING), Target.NONE, Effect.NONE,
                (node, answer) -> read.apply(answer == null ? 0 : (Long) answer));
    }

    /** Each limit's part of an acquire's answer. */
    static List<?> resultsOf(List<?> answer) {
        return answer.size() > 4 && answer.get(4) instanceof List<?> each ? each : List.of(answer);
    }

    private static void addAsking(List<String> words, Request request) {
        Collections.addAll(words, Words.of(request.limit()), "COST", Words.cost(request.cost()));
        Words.addKey(words, request);
        if (!request.priority().isEmpty()) {
            Collections.addAll(words, "PRIORITY", Words.of(request.priority()));
        }
    }

    private static void addTaking(List<String> words, Request request) {
        addAsking(words, request);
        if (!request.id().isEmpty()) {
            Collections.addAll(words, "ID", Words.key(request.id()));
        }
        if (request.reserve()) {
            words.add("RESERVE");
        }
    }

    private List<String> withReason(List<String> words) {
        if (options.reasons()) {
            words.add("REASON");
        }
        return words;
    }

    static Target target(Request request) {
        return new Target(request.limit(), Words.key(request.key()));
    }

    private Effect effect(List<Request> parts, Arrival arrival, boolean refundable) {
        boolean once = false;
        boolean reserves = false;
        boolean mayHaveSlots = false;
        long waitMs = 0;
        for (Request part : parts) {
            once |= part.id().isEmpty();
            reserves |= part.reserve();
            mayHaveSlots |= limits.mayHaveSlots(part.limit());
            waitMs = Math.max(waitMs, part.waitMs());
        }
        boolean holds = reserves || once && !parts.get(0).charge() && mayHaveSlots;
        return new Effect(once, holds, Background.ofMillis(waitMs), parts, arrival, undecided, refundable);
    }

    private BiFunction<Node, Object, Decision> reader(Request request, boolean showsSlot) {
        return (node, answer) -> {
            if (!(answer instanceof List<?> fields)) {
                return ((Decisions) answer).results().get(0);
            }
            Decision decision = decision(request, node, fields);
            limits.note(request.limit(), decision, showsSlot);
            return decision;
        };
    }

    private Decisions readAll(List<Request> parts, Arrival arrival, Node node, Object answer) {
        if (!(answer instanceof List<?> fields)) {
            Decisions own = (Decisions) answer;
            return own.decided() || own.admitted() ? own : Decisions.of(own.refusedBy(), own.results().get(0));
        }
        boolean admitted = (Long) fields.get(0) == 1;
        List<Decision> results = new ArrayList<>();
        for (Object each : (List<?>) fields.get(4)) {
            Request part = parts.get(results.size());
            Decision decision = decision(part, node, (List<?>) each);
            if (admitted) {
                limits.note(part.limit(), decision, !part.reserve());
            }
            if (admitted && arrival != null && asksFor("first_byte", (List<?>) each)) {
                arrival.setWantsFirstByte(part.limit());
            }
            limits.noteIfAdapts(part.limit(), decision);
            results.add(decision);
        }
        Map<String, String> headers = fields.get(5) instanceof String policy
                ? Map.of("RateLimit-Policy", policy, "RateLimit", (String) fields.get(6)) : Map.of();
        return new Decisions(true, admitted, (Long) fields.get(1), (String) fields.get(2), (String) fields.get(3),
                List.copyOf(results), headers);
    }

    /** Whether one limit's answer asks for that kind of report. */
    static boolean asksFor(String report, List<?> fields) {
        return fields.size() > 6 && report.equals(fields.get(6));
    }

    private static Decision decision(Request request, Node node, List<?> fields) {
        return new Decision(true, (Long) fields.get(0) == 1, (Long) fields.get(1), (Long) fields.get(2), -1, (String) fields.get(3),
                (String) fields.get(4), fields.size() > 7 ? (String) fields.get(7) : null, node.address(),
                asksFor("report", fields) || asksFor("first_byte", fields), request.cost(),
                fields.size() > 8 && (Long) fields.get(8) == 1, null);
    }
}
