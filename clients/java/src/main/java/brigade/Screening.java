package brigade;

import static brigade.Background.MILLISECOND;
import static brigade.Background.now;
import static brigade.Background.ofMillis;

import java.util.Iterator;
import java.util.LinkedHashSet;
import java.util.List;
import java.util.Set;

/** Asks the nodes about the buckets for which calls are held, one at a time (protocol 16.4). Only the timer's thread uses it. */
final class Screening {
    private static final long GATHERING = 10 * MILLISECOND; // before each pass over the lines
    private static final long RESTING = 100 * MILLISECOND; // after no node has answered

    private final Cluster cluster;
    private final Set<Line> lines = new LinkedHashSet<>(); // not empty while it runs
    private Iterator<Line> pass;

    Screening(Cluster cluster) {
        this.cluster = cluster;
    }

    void add(Line line) {
        if (lines.add(line) && lines.size() == 1) {
            beginPass();
        }
    }

    private void beginPass() {
        lines.removeIf(line -> line.firstUnscreened() == null);
        pass = List.copyOf(lines).iterator();
        if (pass.hasNext()) {
            Background.after(GATHERING, this::next);
        }
    }

    private void next() {
        while (pass.hasNext()) {
            Line line = pass.next();
            if (line.firstUnscreened() != null) {
                screen(line, line.firstUnscreened(), 0);
                return;
            }
        }
        beginPass();
    }

    /** By the first part that lacks tokens. */
    private void screen(Line line, Waiter first, int part) {
        long asked = now();
        first.peek(part, "QUEUE", ofMillis(cluster.options().timeoutMs()), (told, isWrong) -> {
            boolean admits = told != null && told.get(0).equals(1L);
            if (admits && part + 1 < first.parts()) {
                screen(line, first, part + 1);
                return;
            }
            Background.after(told == null && !isWrong ? RESTING : 0, this::next);
            if (isWrong) { // an old node's error, or one that the calls will meet themselves
                line.screen(Line.Outlook.UNKNOWN);
            } else if (told != null && !admits) {
                line.screen(new Line.Outlook(part, first.cost(part), asked + ofMillis((Long) told.get(1)), (Long) told.get(2),
                        ofMillis((Long) told.get(3)), first.isShared(part) ? 0 : (Long) told.get(4)));
            }
        });
    }
}
