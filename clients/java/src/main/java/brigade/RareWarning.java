package brigade;

import java.time.ZoneId;
import java.util.concurrent.atomic.AtomicLong;

/** Logs a trouble that may come with every request. */
final class RareWarning {
    private static final long SAID_AGAIN_AFTER = 60 * Background.SECOND;

    static {
        ZoneId.systemDefault(); // a log's first line would load the time zones, which fails for good if no file can be opened then
    }

    private final AtomicLong saidAt = new AtomicLong(-SAID_AGAIN_AFTER);

    void say(String text, boolean always) {
        long now = Background.now();
        long last = saidAt.get();
        if ((always || now - last >= SAID_AGAIN_AFTER) && saidAt.compareAndSet(last, now)) {
            Background.LOG.log(System.Logger.Level.WARNING, "brigade: " + text);
        }
    }
}
