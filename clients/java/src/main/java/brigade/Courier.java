package brigade;

import static brigade.Background.SECOND;
import static brigade.Background.now;

import java.util.ArrayList;
import java.util.Comparator;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.atomic.AtomicLong;
import java.util.concurrent.locks.LockSupport;
import java.util.function.Consumer;
import java.util.function.Function;

/** Takes a client's backlog to the nodes, on connections of its own, so that no decision waits behind it. */
final class Courier {
    private static final int BATCH = 256; // commands that are sent together
    private static final long GREETING = SECOND; // for a node to answer a PING
    private static final long ANSWERING = 5 * SECOND; // for a batch
    private static final long PAUSE = SECOND / 10; // between batches; it doubles while none gets through
    private static final long PAUSE_MAX = 2 * SECOND;
    private static final long DRAINING = 3 * SECOND; // that closing may take
    private static final long POLLING = SECOND / 200; // between looks at what a flush waits for
    private static final int REFUSED = -1;

    private final List<Node> nodes;
    private final AtomicLong unsettled;
    private final Backlog backlog;
    private final RareWarning warning = new RareWarning();
    private boolean works;

    Courier(List<Node> nodes, Backlog backlog, AtomicLong unsettled) {
        this.backlog = backlog;
        this.nodes = nodes;
        this.unsettled = unsettled;
    }

    /** Lends the backlog out, and then sees to what has changed. */
    void change(Consumer<Backlog> change) {
        with(false, lent -> {
            change.accept(lent);
            return null;
        });
    }

    private <T> T with(boolean closing, Function<Backlog, T> change) {
        T result;
        List<String> dropped;
        synchronized (this) {
            result = change.apply(backlog);
            dropped = backlog.takeDropped();
            if (!works && !backlog.isEmpty()) {
                works = true;
                Background.THREADS.execute(this::run);
            }
        }
        if (!dropped.isEmpty()) {
            countUnsettled(dropped.size(), dropped.getLast(), closing);
        }
        return result;
    }

    void countUnsettled(int count, String why, boolean closing) {
        warning.say("a settlement or the report of an undecided call was dropped or had no effect, which a quota may miss: "
                + why + " (" + unsettled.addAndGet(count) + " so far)", closing);
    }

    /** Calls that still run count at their estimate. */
    void drain() {
        change(lent -> lent.endAll(now()));
        work(now() + DRAINING, PAUSE);
        with(true, lent -> {
            lent.dropAll(now());
            return null;
        });
    }

    /** For a process that may be frozen: offers what has ended to each node once. Late answers get half of the time. */
    void flush(long span) {
        long ends = now() + span;
        List<Node> untried = bestFirst();
        List<Job> urgent = with(false, Backlog::urgent);
        for (long left = span; !untried.isEmpty() && left > 0; left = ends - now()) {
            boolean awaits = left > span / 2;
            if (!with(false, lent -> lent.hurry(urgent, now(), awaits))) {
                return;
            }
            List<Job> jobs = with(false, lent -> lent.due(now(), BATCH));
            if (jobs.isEmpty()) {
                LockSupport.parkNanos(POLLING);
            } else if (deliver(untried.get(0), jobs, left / Math.min(2, untried.size()), ends) < jobs.size()) {
                untried.remove(0);
            }
        }
    }

    private List<Node> bestFirst() {
        List<Node> sorted = new ArrayList<>(nodes);
        sorted.sort(Comparator.comparingLong(Node::failedUntil));
        return sorted;
    }

    private void run() {
        Thread hook = new Thread(this::beforeExit);
        unlessEnding(() -> Runtime.getRuntime().addShutdownHook(hook));
        try {
            work(Long.MAX_VALUE, PAUSE_MAX);
        } finally {
            change(lent -> works = false); // it starts another thread for what has just come
            unlessEnding(() -> Runtime.getRuntime().removeShutdownHook(hook));
        }
    }

    /** Ends no call and drops nothing: another hook may let requests run on, and then close the client. */
    private void beforeExit() {
        work(now() + DRAINING, PAUSE);
        if (!with(false, Backlog::isEmpty)) {
            warning.say("the program is ending before all settlements and undecided calls are reported, which a quota may miss", true);
        }
    }

    private static void unlessEnding(Runnable step) {
        try {
            step.run();
        } catch (IllegalStateException e) {
            Background.LOG.log(System.Logger.Level.DEBUG, "the program is ending", e);
        }
    }

    private void work(long ends, long pauseMax) {
        Node node = bestFirst().get(0);
        long pause = PAUSE;
        long failures = 0;
        long refusals = 0;
        while (!with(false, Backlog::isEmpty) && now() < ends) {
            List<Job> jobs = with(false, lent -> lent.due(now(), BATCH));
            // A silent node must not hold up the others.
            long opening = failures + 1 >= nodes.size() ? Connection.OPENING : node.openingTook();
            int done = jobs.isEmpty() ? 0 : deliver(node, jobs, opening + GREETING, ends);
            refusals = done == REFUSED ? refusals + 1 : 0;
            if (refusals == nodes.size() && ends != Long.MAX_VALUE) {
                return;
            }
            if (done < jobs.size()) {
                failures++;
                node = nodes.get((nodes.indexOf(node) + 1) % nodes.size());
            }
            if (!jobs.isEmpty()) {
                pause = done > 0 ? PAUSE : Math.min(2 * pause, pauseMax);
            }
            if (done < BATCH && !with(false, Backlog::isEmpty)) {
                LockSupport.parkNanos(pause);
            }
        }
    }

    /** Returns how many are done, or REFUSED. A PING comes first, because only a report's first copy can say UNCHARGED. */
    private int deliver(Node node, List<Job> jobs, long greeted, long ends) {
        long greeting = Math.max(0, Math.min(greeted, ends - now()));
        boolean borrows = node.isShort();
        Connection connection = borrows ? node.connection(greeting) : Connection.open(node, greeting);
        Map<Job, CompletableFuture<Object>> answers = new LinkedHashMap<>();
        int done = 0;
        if ("PONG".equals(connection.send(List.of("PING"), null).within(greeting).join())) {
            for (Job job : jobs) {
                List<String> words = with(false, lent -> lent.take(job, now()));
                if (words.isEmpty()) { // another delivery has taken it, which is no fault of the node
                    done++;
                } else {
                    answers.put(job, connection.send(words, null).within(Math.min(ANSWERING, ends - now())));
                }
            }
        }
        for (Map.Entry<Job, CompletableFuture<Object>> sent : answers.entrySet()) {
            Object answer = sent.getValue().join();
            done += with(false, lent -> lent.answered(sent.getKey(), answer, now(), node, nodes.size() > 1)) ? 1 : 0;
        }
        if (!borrows) {
            connection.close(false);
        }
        return connection.isClosedByNode() && !connection.isOpen() ? REFUSED : done;
    }
}
