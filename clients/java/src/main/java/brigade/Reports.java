package brigade;

import java.util.ArrayList;
import java.util.Collections;
import java.util.HashMap;
import java.util.List;
import java.util.Map;

/** Collects the outcomes of requests for BRIGADE.REPORT, which a limit with an adaptive rate needs. */
final class Reports {
    private static final long COLLECTING = 100 * Background.MILLISECOND;
    // In one command: 1,000 outcomes with their times.
    private static final int WORDS_MAX = 2000;

    private final Cluster cluster;
    private Map<String, List<String>> batches = new HashMap<>();

    Reports(Cluster cluster) {
        this.cluster = cluster;
    }

    synchronized void add(String limit, Outcome outcome, long took) {
        if (batches.isEmpty()) {
            Background.after(COLLECTING, this::send);
        }
        Collections.addAll(batches.computeIfAbsent(limit, name -> new ArrayList<>()), outcome.word(), Long.toString(took / 1000));
    }

    /** Asks one node only, so that no outcome counts twice. An error means that the limit has changed, which decisions will tell. */
    void send() {
        Map<String, List<String>> due;
        synchronized (this) {
            due = batches;
            batches = new HashMap<>();
        }
        due.forEach((limit, batch) -> {
            for (int from = 0; from < batch.size(); from += WORDS_MAX) {
                List<String> words = new ArrayList<>(List.of("BRIGADE.REPORT", Words.of(limit)));
                words.addAll(batch.subList(from, Math.min(batch.size(), from + WORDS_MAX)));
                cluster.deliver(cluster.inOrder(node -> false).subList(0, 1), words, Command.Effect.ONCE);
            }
        });
    }
}
