package brigade;

import java.util.List;
import java.util.concurrent.CancellationException;
import java.util.concurrent.locks.Condition;
import java.util.concurrent.locks.Lock;
import java.util.concurrent.locks.ReentrantLock;
import java.util.function.IntSupplier;

/**
 * A number of places before something scarce (protocol 16.8). Checkouts take turns. New requests share theirs, which go to the higher
 * class, then to the customer with least. It works while no node does. All threads may share it.
 */
public final class Gate {
    static final long NO_TIMEOUT = Background.ofMillis(Long.MAX_VALUE);

    private static final int NAME_MAX = 64;
    private static final long LOOKS_AFTER = 25 * Background.MILLISECOND;
    private static final Lock LOCK = new ReentrantLock(); // for all gates, since a place at one begins a request at the others

    /** Closing gives it back, in any thread. A second time does nothing. */
    public interface Place extends AutoCloseable {
        @Override
        void close();
    }

    private final String name;
    private final PoolQueue queue;
    private final GateReports reports;
    private final ThreadShortage shortage = new ThreadShortage();
    private int size;
    private boolean watchesThreads;

    Gate(Cluster cluster, List<String> limits, int size, String name) {
        if (limits.isEmpty() || limits.contains("") || size < 1 || name.isEmpty() || Words.of(name).length() > NAME_MAX) {
            throw new IllegalArgumentException("expected a limit, at least one place, and a name of 1 to 64 bytes");
        }
        this.name = name;
        this.size = size;
        queue = new PoolQueue(size, PoolQueue.WAIT, PoolQueue.WAITERS_MAX);
        reports = new GateReports(cluster, name, limits);
        Visit.setWanted();
    }

    /**
     * Waits for a place. Work that has begun waits without a bound. An interrupt ends the wait, stays set, and throws a
     * CancellationException.
     *
     * @throws PoolBusyException if this thread's request is refused
     */
    public Place enter() {
        return enter(NO_TIMEOUT);
    }

    /** Returns null if work that cannot be refused has no place within the timeout. */
    Place enter(long timeout) {
        Visit visit = Visit.current();
        if (visit != null) {
            visit.introduce();
        }
        LOCK.lock();
        try {
            long joined = Background.now();
            boolean isFirst = visit != null && !visit.hasBegun();
            Condition woken = LOCK.newCondition();
            GateReports.Terms terms = reports.terms();
            queue.setWait(terms.patience());
            PoolQueue.Ticket ticket = queue.join(visit == null ? new PoolQueue.Visit("", 0, true) : visit.under(terms), woken::signal, joined);
            boolean isCounted = false;
            if (ticket.state() == PoolQueue.State.WAITING) {
                reports.add(0, 0);
                if (isFirst && !watchesThreads) {
                    watchThreads(visit.threadless());
                }
                // Shadow mode counts it as refused when it would be.
                if (isFirst && terms.shadow() && !await(ticket, woken, joined + Math.min(terms.patience(), timeout))) {
                    reports.addRefusal(ticket.visit().customer(), Background.now() - joined);
                    isCounted = true;
                }
                if (!await(ticket, woken, joined + timeout)) {
                    ticket.leave();
                    return null;
                }
            }
            if (isFirst && ticket.state() == PoolQueue.State.ADMITTED) {
                shortage.noteBegun(ticket.visit().rank());
            }
            return conclude(ticket, visit, isCounted, Background.now() - joined);
        } finally {
            LOCK.unlock();
        }
    }

    void resize(int places) {
        locked(() -> {
            queue.grow(places - size);
            size = places;
        });
    }

    /** Returns whether the ticket was admitted or refused. Otherwise it still waits. */
    private boolean await(PoolQueue.Ticket ticket, Condition woken, long ends) {
        long due = Math.min(ticket.until(), ends);
        try {
            for (long now = Background.now(); ticket.state() == PoolQueue.State.WAITING; now = Background.now()) {
                if (reports.terms().shadow()) {
                    ticket.visit().begin();
                } else if (now >= due) {
                    ticket.refuse();
                }
                if (ticket.state() != PoolQueue.State.WAITING) {
                    break;
                }
                if (now >= ends) {
                    return false;
                }
                woken.awaitNanos((now < due ? due : ends) - now);
            }
            return true;
        } catch (InterruptedException e) {
            ticket.leave();
            Thread.currentThread().interrupt();
            throw new CancellationException("brigade: interrupted at the gate " + name);
        }
    }

    private Place conclude(PoolQueue.Ticket ticket, Visit visit, boolean isCounted, long waited) {
        GateReports.Terms terms = reports.terms();
        boolean isAdmitted = ticket.state() == PoolQueue.State.ADMITTED;
        if (isAdmitted && !isCounted) {
            reports.add(1, waited);
        } else if (!isCounted) {
            reports.addRefusal(ticket.visit().customer(), waited);
        }
        if (visit != null) {
            visit.setRefusedBy(isAdmitted ? null : terms.limit());
        }
        if (!isAdmitted) {
            throw new PoolBusyException(name, terms.limit());
        }
        return () -> locked(ticket::leave);
    }

    /** Waiters hold threads. In a shortage, the last in line gives one up for each request that needs one. */
    private void watchThreads(IntSupplier threadless) {
        watchesThreads = queue.newcomers() > 0;
        if (watchesThreads) {
            Background.after(LOOKS_AFTER, () -> {
                int needed = threadless.getAsInt();
                long now = Background.now();
                locked(() -> {
                    GateReports.Terms terms = reports.terms();
                    shortage.relieve(terms.shadow() ? 0 : needed, queue, size, terms.patience(), now);
                    watchThreads(threadless);
                });
            });
        }
    }

    static void locked(Runnable work) {
        LOCK.lock();
        try {
            work.run();
        } finally {
            LOCK.unlock();
        }
    }
}
