package brigade;

/** The caller's mistake, which every node would answer alike: an unknown limit, a missing key, a wrong access token. */
public final class RequestException extends RuntimeException {
    private static final long serialVersionUID = 1;
    private final String code;

    RequestException(String code, String message) {
        super(message);
        this.code = code;
    }

    /** The first word of the node's answer, such as ERR, NOPERM or GONE. */
    public String code() {
        return code;
    }
}
