package brigade;

/** The limit did not admit a call. */
public final class RefusedException extends RuntimeException {
    private static final long serialVersionUID = 1;
    private final transient Decision decision;

    RefusedException(String limit, Decision decision) {
        super("limit " + limit + (decision.decided() || decision.reason() != null ? ": refused" : ": no node decided"));
        this.decision = decision;
    }

    /** It says when to try again. */
    public Decision decision() {
        return decision;
    }
}
