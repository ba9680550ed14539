package brigade;

import java.util.concurrent.Executor;
import java.util.concurrent.Executors;
import java.util.concurrent.Future;
import java.util.concurrent.ScheduledThreadPoolExecutor;
import java.util.concurrent.TimeUnit;

/** The clock and the threads of all clients. Idle threads end, and none keeps a program alive. Times are in nanoseconds. */
final class Background {
    static final long MILLISECOND = 1_000_000;
    static final long SECOND = 1000 * MILLISECOND;
    static final System.Logger LOG = System.getLogger("brigade");
    /** For work that may block. */
    static final Executor THREADS = Executors.newCachedThreadPool(Background::daemon);

    private static final long ORIGIN = System.nanoTime() - 1;
    private static final ScheduledThreadPoolExecutor TIMER = new ScheduledThreadPoolExecutor(1, Background::daemon);

    static {
        TIMER.setRemoveOnCancelPolicy(true);
        TIMER.setKeepAliveTime(1, TimeUnit.MINUTES);
        TIMER.allowCoreThreadTimeOut(true);
    }

    private Background() {
    }

    /** Always above 0, which stands for never. */
    static long now() {
        return System.nanoTime() - ORIGIN;
    }

    /** Caps a time at about 70 years, so that sums do not overflow. */
    static long ofMillis(long millis) {
        return Math.min(TimeUnit.MILLISECONDS.toNanos(millis), Long.MAX_VALUE / 4);
    }

    /** The task must not block. */
    static Future<?> after(long delay, Runnable task) {
        return TIMER.schedule(task, delay, TimeUnit.NANOSECONDS);
    }

    private static Thread daemon(Runnable work) {
        Thread thread = new Thread(work, "brigade");
        thread.setDaemon(true);
        return thread;
    }
}
