package brigade;

/** A gate has refused a request. A filter answers 503 for it. It has no stack trace, since there may be hundreds a second. */
public final class PoolBusyException extends RuntimeException {
    private static final long serialVersionUID = 1;

    PoolBusyException(String gate) {
        super("brigade: no place at the gate " + gate, null, true, false);
    }
}
