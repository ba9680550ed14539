package brigade;

import java.util.concurrent.CancellationException;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionException;
import java.util.concurrent.ExecutionException;

/** Turns futures into blocking calls. */
final class Futures {
    private Futures() {
    }

    /** An interrupt cancels the future, and stays set. */
    static <T> T await(CompletableFuture<T> future) {
        try {
            return future.get();
        } catch (InterruptedException e) {
            Thread.currentThread().interrupt();
            if (future.cancel(false)) {
                throw new CancellationException("interrupted");
            }
            return join(future);
        } catch (ExecutionException e) {
            return join(future);
        }
    }

    /** Waits also if the thread is interrupted. */
    static <T> T join(CompletableFuture<T> future) {
        try {
            return future.join();
        } catch (CompletionException e) {
            RuntimeException cause = unchecked(e);
            if (cause instanceof RequestException) {
                cause.fillInStackTrace(); // the caller's, not that of the connection's thread
            }
            throw cause;
        }
    }

    /** The error without the wrapper that a chain of futures adds. */
    static RuntimeException unchecked(Throwable error) {
        Throwable cause = error instanceof CompletionException && error.getCause() != null ? error.getCause() : error;
        return cause instanceof RuntimeException known ? known : new CompletionException(cause);
    }
}
