package brigade;

import java.util.Objects;

/**
 * What is asked of a limit. Start from {@link #of}; each method with an argument returns a changed copy.
 *
 * @param limit its name
 * @param key who is limited, for a limit with {@code per: key}
 * @param cost in tokens; a fraction is rounded up to a millionth
 * @param waitMs how long to wait for tokens
 * @param priority one of the limit's, or null
 * @param reserve whether the unused part can be given back by a settlement
 * @param id a strict limit charges an id once, however often it comes
 * @param charge the tokens were used already, and are taken below zero too
 * @param secret whether nodes store and list only the key's last four characters and a hash
 */
public record Request(String limit, String key, double cost, long waitMs, String priority, boolean reserve, String id,
        boolean charge, boolean secret) {
    public Request {
        Objects.requireNonNull(limit, "limit");
        key = key == null ? "" : key;
        priority = priority == null ? "" : priority;
        id = id == null ? "" : id;
    }

    public Request(String limit, String key, double cost, long waitMs, String priority, boolean reserve, String id, boolean charge) {
        this(limit, key, cost, waitMs, priority, reserve, id, charge, false);
    }

    /** One token, without waiting. */
    public static Request of(String limit) {
        return new Request(limit, null, 1, 0, null, false, null, false);
    }

    public Request key(String value) {
        return new Request(limit, value, cost, waitMs, priority, reserve, id, charge, secret);
    }

    public Request cost(double value) {
        return new Request(limit, key, value, waitMs, priority, reserve, id, charge, secret);
    }

    public Request waitMs(long value) {
        return new Request(limit, key, cost, value, priority, reserve, id, charge, secret);
    }

    public Request priority(String value) {
        return new Request(limit, key, cost, waitMs, value, reserve, id, charge, secret);
    }

    public Request reserve(boolean value) {
        return new Request(limit, key, cost, waitMs, priority, value, id, charge, secret);
    }

    public Request id(String value) {
        return new Request(limit, key, cost, waitMs, priority, reserve, value, charge, secret);
    }

    public Request charge(boolean value) {
        return new Request(limit, key, cost, waitMs, priority, reserve, id, value, secret);
    }

    public Request secret(boolean value) {
        return new Request(limit, key, cost, waitMs, priority, reserve, id, charge, value);
    }
}
