package brigade;

import java.util.ArrayList;
import java.util.Collections;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Set;

/** Tells the client's own node what happens at a gate, with BRIGADE.GATE, and keeps the terms that it answers. */
final class GateReports {
    static final int CUSTOMER_MAX = 1024; // bytes

    private static final int UNKNOWN_RANK = 1000;
    private static final int REPORTED_MAX = 64; // customers
    private static final int COUNTED_MAX = 1024; // customers; then all but the most refused are forgotten

    /** They hold until the next answer. A class's rank is its reserve, and its name is a word. */
    record Terms(String limit, boolean shadow, long patience, Map<String, Integer> ranks) {
        int rankOf(String priority) {
            return priority.isEmpty() ? 0 : ranks.getOrDefault(Words.of(priority), UNKNOWN_RANK);
        }
    }

    private final Cluster cluster;
    private final String name;
    private final List<String> limits;
    private final Map<String, Long> refusals = new HashMap<>(); // by customer
    private volatile Terms terms;
    private long entered;
    private long refused;
    private long waited;
    private boolean hasNews;
    private boolean isUnderWay; // a report is due, or waits for its answer

    GateReports(Cluster cluster, String name, List<String> limits) {
        this.cluster = cluster;
        this.name = name;
        this.limits = List.copyOf(limits);
        terms = new Terms(limits.get(0), false, PoolQueue.WAIT, Map.of());
    }

    Terms terms() {
        return terms;
    }

    /** A checkout that has only begun adds nothing, but fetches the terms. */
    synchronized void add(int moreEntered, long wait) {
        entered += moreEntered;
        waited += wait;
        hasNews = true;
        if (!isUnderWay) {
            isUnderWay = true;
            Background.after(Reports.COLLECTING, this::send);
        }
    }

    /** The customer is a word. */
    synchronized void addRefusal(String customer, long wait) {
        if (refusals.size() >= COUNTED_MAX) {
            refusals.keySet().retainAll(Set.copyOf(mostRefused()));
        }
        if (!customer.isEmpty()) {
            refusals.merge(customer.substring(0, Math.min(customer.length(), CUSTOMER_MAX)), 1L, Long::sum);
        }
        refused++;
        add(0, wait);
    }

    private List<String> mostRefused() {
        return refusals.entrySet().stream().sorted(Map.Entry.<String, Long>comparingByValue().reversed()).limit(REPORTED_MAX)
                .map(Map.Entry::getKey).toList();
    }

    /** An error means that no limit is declared. */
    private void send() {
        cluster.deliver(cluster.ownFirst(), take(), Command.Effect.ONCE).thenAccept(this::learn)
                .whenComplete((nothing, error) -> goOn(error == null ? Reports.COLLECTING : Background.SECOND));
    }

    private synchronized List<String> take() {
        List<String> words = new ArrayList<>(List.of("BRIGADE.GATE", Words.of(name), Long.toString(entered), Long.toString(refused),
                Long.toString(waited / 1000)));
        limits.forEach(limit -> words.add(Words.of(limit)));
        if (!refusals.isEmpty()) {
            words.add("@REFUSED");
            mostRefused().forEach(customer -> Collections.addAll(words, customer, refusals.get(customer).toString()));
        }
        refusals.clear();
        entered = 0;
        refused = 0;
        waited = 0;
        hasNews = false;
        return words;
    }

    private void learn(Object answer) {
        if (answer instanceof List<?> fields) {
            List<?> classes = (List<?>) fields.get(3);
            Map<String, Integer> ranks = new HashMap<>();
            for (int i = 0; i < classes.size(); i += 2) {
                ranks.put((String) classes.get(i), ((Long) classes.get(i + 1)).intValue());
            }
            terms = new Terms((String) fields.get(0), (Long) fields.get(1) == 1, Background.ofMillis((Long) fields.get(2)), ranks);
        }
    }

    private void goOn(long pause) {
        Background.after(pause, () -> {
            if (staysUnderWay()) {
                send();
            }
        });
    }

    private synchronized boolean staysUnderWay() {
        isUnderWay = hasNews;
        return isUnderWay;
    }
}
