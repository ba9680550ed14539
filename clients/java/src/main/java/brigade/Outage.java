package brigade;

import static brigade.Background.SECOND;
import static brigade.Background.now;

import brigade.Connection.Silence;
import java.util.List;

/** Spares calls their timeout at a node that stays silent. Probes in the background find out when that is over. */
final class Outage {
    // Of silence before a probe, between two probes, and for their answers.
    static final long PROBING = SECOND;
    // After a probe that found silence.
    private static final long SKIPPING = 2 * SECOND;

    private final Node node;
    private volatile long silentSince; // it counts only until the next reply
    private long probeAt;
    private long skipUntil;

    Outage(Node node) {
        this.node = node;
    }

    /** Whoever waits, or has a long timeout, wants all nodes asked. */
    static boolean concerns(Command<?> command) {
        return command.isDecision() && command.effect().waiting() <= 0 && command.timeout() < PROBING;
    }

    private boolean isSilentSince(long time) {
        return time != 0 && node.heardAt() < time;
    }

    synchronized void noteTimeout(long begun) {
        if (isSilentSince(begun) && !isSilentSince(silentSince)) {
            silentSince = now();
            probeAt = Math.max(probeAt, silentSince + PROBING);
            skipUntil = 0;
        }
    }

    /** Probes the node without waiting for a request that it misses. */
    synchronized void doubt() {
        if (!isSilentSince(silentSince)) {
            silentSince = now();
            skipUntil = 0;
        }
        skips();
    }

    /** Begins a probe if one is due. */
    boolean skips() {
        if (!isSilentSince(silentSince)) {
            return false;
        }
        synchronized (this) {
            if (now() >= probeAt) {
                probeAt = Long.MAX_VALUE;
                Background.THREADS.execute(this::probe);
            }
            return now() < skipUntil;
        }
    }

    private void probe() {
        long begun = now();
        Object pong = node.connection(PROBING).send(List.of("PING"), null).within(PROBING).join();
        boolean timedOut = pong instanceof Silence silence && !silence.closed() && silence != Connection.SHORTAGE;
        synchronized (this) {
            probeAt = begun + PROBING;
            if (timedOut && isSilentSince(begun)) {
                skipUntil = now() + SKIPPING;
            }
        }
    }
}
