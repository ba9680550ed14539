package brigade;

import java.util.ArrayList;
import java.util.Collections;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Queue;
import java.util.concurrent.ConcurrentLinkedQueue;
import java.util.concurrent.atomic.AtomicBoolean;

/** Collects the outcomes of requests for BRIGADE.REPORT, which a limit with {@code adapt} needs. */
final class Reports {
    static final long COLLECTING = 100 * Background.MILLISECOND;
    // In one command: 1,000 outcomes, or 500 with routes.
    private static final int WORDS_MAX = 2000;

    /** A limit, and the address of the node that has admitted the requests. */
    private record Target(String limit, String address, boolean hasRoutes) {
    }

    /** It is of the first byte, or of the request's end if {@code route} is null. */
    record Report(Outcome outcome, long begun, long took, String route) {
        private void addTo(List<String> words) {
            Collections.addAll(words, outcome.word(), Long.toString(took / 1000));
            if (route != null) {
                Collections.addAll(words, Long.toString((Background.now() - begun) / 1000), route);
            }
        }
    }

    private final Cluster cluster;
    private final Queue<Map.Entry<Target, Report>> unsent = new ConcurrentLinkedQueue<>();
    private final AtomicBoolean isDue = new AtomicBoolean();

    Reports(Cluster cluster) {
        this.cluster = cluster;
    }

    void add(String limit, String address, Report report) {
        unsent.add(Map.entry(new Target(limit, address, report.route() != null), report));
        if (isDue.compareAndSet(false, true)) {
            Background.after(COLLECTING, this::send);
        }
    }

    /** Ends the admissions in an answer that nobody waits for. A reservation's settlement has its outcome, but not its first byte. */
    void addUnheard(Node node, Attempt attempt, Object answer) {
        List<Request> parts = attempt.parts();
        if (answer instanceof List<?> fields && fields.size() > 4 && (Long) fields.get(0) == 1) {
            for (int i = 0; i < parts.size(); i++) {
                List<?> one = fields.get(4) instanceof List<?> each ? (List<?>) each.get(i) : fields;
                String route = Commands.asksFor("first_byte", one) ? attempt.arrival().route() : null;
                if (route != null || Commands.asksFor("report", one) && one.get(4) == null) {
                    add(parts.get(i).limit(), node.address(), new Report(Outcome.IGNORE, attempt.sent(), 0, route));
                }
            }
        }
    }

    /** An error means that the limit has changed, which decisions will tell. */
    void send() {
        isDue.set(false);
        Map<Target, List<Report>> due = new HashMap<>();
        for (Map.Entry<Target, Report> one = unsent.poll(); one != null; one = unsent.poll()) {
            due.computeIfAbsent(one.getKey(), target -> new ArrayList<>()).add(one.getValue());
        }
        due.forEach((target, batch) -> {
            for (int next = 0; next < batch.size();) {
                List<String> words = new ArrayList<>(List.of("BRIGADE.REPORT", Words.of(target.limit())));
                if (target.hasRoutes()) {
                    words.add("ROUTES");
                }
                for (int most = words.size() + WORDS_MAX; next < batch.size() && words.size() < most; next++) {
                    batch.get(next).addTo(words);
                }
                cluster.deliver(cluster.forReports(target.address()), words, Command.Effect.ONCE);
            }
        });
    }
}
