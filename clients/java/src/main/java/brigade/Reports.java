package brigade;

import java.util.ArrayList;
import java.util.Collections;
import java.util.HashMap;
import java.util.List;
import java.util.Map;

/** Collects the outcomes of requests for BRIGADE.REPORT, which a limit with {@code adapt} needs. */
final class Reports {
    private static final long COLLECTING = 100 * Background.MILLISECOND;
    // In one command: 1,000 outcomes with their times.
    private static final int WORDS_MAX = 2000;

    /** A limit, and the address of the node that has admitted the requests. */
    private record Target(String limit, String address) {
    }

    private final Cluster cluster;
    private Map<Target, List<String>> batches = new HashMap<>();

    Reports(Cluster cluster) {
        this.cluster = cluster;
    }

    synchronized void add(String limit, String address, Outcome outcome, long took) {
        if (batches.isEmpty()) {
            Background.after(COLLECTING, this::send);
        }
        List<String> batch = batches.computeIfAbsent(new Target(limit, address), target -> new ArrayList<>());
        Collections.addAll(batch, outcome.word(), Long.toString(took / 1000));
    }

    /** Ends the admissions in an answer that nobody waits for. A reservation's settlement has its outcome. */
    void addUnheard(Node node, List<Request> parts, Object answer) {
        if (answer instanceof List<?> fields && fields.size() > 4 && (Long) fields.get(0) == 1) {
            for (int i = 0; i < parts.size(); i++) {
                List<?> one = fields.get(4) instanceof List<?> each ? (List<?>) each.get(i) : fields;
                if (one.size() > 6 && "report".equals(one.get(6)) && one.get(4) == null) {
                    add(parts.get(i).limit(), node.address(), Outcome.IGNORE, 0);
                }
            }
        }
    }

    /** An error means that the limit has changed, which decisions will tell. */
    void send() {
        Map<Target, List<String>> due;
        synchronized (this) {
            due = batches;
            batches = new HashMap<>();
        }
        due.forEach((target, batch) -> {
            for (int from = 0; from < batch.size(); from += WORDS_MAX) {
                List<String> words = new ArrayList<>(List.of("BRIGADE.REPORT", Words.of(target.limit())));
                words.addAll(batch.subList(from, Math.min(batch.size(), from + WORDS_MAX)));
                cluster.deliver(cluster.forReports(target.address()), words, Command.Effect.ONCE);
            }
        });
    }
}
