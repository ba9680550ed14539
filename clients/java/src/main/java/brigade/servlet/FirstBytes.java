package brigade.servlet;

import java.util.Set;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.Executor;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicBoolean;

/**
 * Looks for responses whose head is sent before their request ends. The servlet API has no event for that, and a wrapper of the
 * response would cost an application sendfile, and change what {@code startAsync()} gives it.
 */
final class FirstBytes {
    private static final Executor SOON = CompletableFuture.delayedExecutor(10, TimeUnit.MILLISECONDS, Runnable::run);
    private static final Set<Ending> AWAITED = ConcurrentHashMap.newKeySet();
    private static final AtomicBoolean IS_DUE = new AtomicBoolean();

    private FirstBytes() {
    }

    static void await(Ending ending) {
        AWAITED.add(ending);
        lookSoon();
    }

    private static void lookSoon() {
        if (!AWAITED.isEmpty() && IS_DUE.compareAndSet(false, true)) {
            SOON.execute(() -> {
                AWAITED.removeIf(Ending::reportIfCommitted);
                IS_DUE.set(false);
                lookSoon();
            });
        }
    }
}
