package brigade;

import static brigade.Background.now;

import java.util.List;

/** Finds out whether a node still answers. All calls that wait there share its PINGs. */
final class Watch {
    /** The time between the PINGs, and for their answers. */
    static final long WATCHING = Background.SECOND;

    // A node must miss so many in a row.
    private static final int PINGS = 2;

    private final Node node;
    private volatile long due;
    private volatile long lostAt;

    Watch(Node node) {
        this.node = node;
    }

    /** Gives up the request if the node stops answering before it has its answer. */
    void follow(Connection.Sent sent, long since) {
        Background.after(WATCHING, () -> {
            if (sent.isEnded()) {
                return;
            }
            if (lostAt > since) {
                sent.abandon();
                return;
            }
            if (now() >= due) { // only the timer's thread gets here
                due = Long.MAX_VALUE;
                check(now(), PINGS);
            }
            follow(sent, since);
        });
    }

    private void check(long begun, int pings) {
        node.connection(WATCHING, false).send(List.of("PING"), null).within(WATCHING).thenAccept(pong -> {
            if (pong instanceof Connection.Silence && pong != Connection.SHORTAGE) {
                if (pings > 1) {
                    check(begun, pings - 1);
                    return;
                }
                node.setFailed(true);
                lostAt = now();
            }
            due = begun + WATCHING;
        });
    }
}
