package brigade;

import java.util.Objects;
import java.util.stream.Stream;

/**
 * A gate has refused a request. A filter answers 503 to each request that fails with it, also if they share a query. It has no stack trace,
 * since there may be hundreds a second.
 */
public final class PoolBusyException extends RuntimeException {
    private static final long serialVersionUID = 1;
    private static final int CAUSES_MAX = 20; // a chain of causes may be a cycle

    private final String limit;

    PoolBusyException(String gate, String limit) {
        super("brigade: no place at the gate " + gate, null, true, false);
        this.limit = limit;
    }

    /** Returns null unless the error or one of its causes is a refusal. */
    static PoolBusyException within(Throwable error) {
        return Stream.iterate(error, Objects::nonNull, Throwable::getCause).limit(CAUSES_MAX).filter(PoolBusyException.class::isInstance)
                .map(PoolBusyException.class::cast).findFirst().orElse(null);
    }

    String limit() {
        return limit;
    }
}
