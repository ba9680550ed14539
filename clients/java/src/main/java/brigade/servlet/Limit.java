package brigade.servlet;

import brigade.Request;
import brigade.Visitors;
import jakarta.servlet.http.HttpServletRequest;
import java.util.Collections;
import java.util.List;
import java.util.function.Function;
import java.util.function.Predicate;
import java.util.function.ToDoubleFunction;

/**
 * One limit of a filter. Start from {@link #of}; each method with an argument returns a changed copy.
 *
 * @param name of the limit
 * @param key who is limited, for a limit with {@code per: key}; otherwise null
 * @param cost of a request
 * @param priority of a request; it may return null
 * @param reserve whether the handler may tell the real cost with {@link RateLimitFilter#setUsed}; a 3xx or 4xx without one is free
 * @param skip whether this limit does not count a request
 * @param secret whether the key is a secret, as for {@link Request#secret}
 * @param suffix such as {@code -tokens}, of this limit's own X-RateLimit-* headers; or null
 * @param headers whether RateLimit, RateLimit-Policy and X-RateLimit-* may show this limit
 */
public record Limit(String name, Function<HttpServletRequest, String> key, ToDoubleFunction<HttpServletRequest> cost,
        Function<HttpServletRequest, String> priority, boolean reserve, Predicate<HttpServletRequest> skip, boolean secret, String suffix,
        boolean headers) {
    static final String NO_KEY = "-"; // shared by all without a key, since the limit could not count them otherwise

    public Limit {
        if (suffix != null && !suffix.matches("-[A-Za-z0-9-]{1,32}")) {
            throw new IllegalArgumentException("limit " + name + ": expected a suffix such as -tokens: a hyphen, and then 1 to 32 letters, "
                    + "digits or hyphens, not \"" + suffix + "\"");
        }
    }

    public static Limit of(String name) {
        return new Limit(name, null, _ -> 1, _ -> null, false, _ -> false, false, null, true);
    }

    public Limit key(Function<HttpServletRequest, String> value) {
        return new Limit(name, value, cost, priority, reserve, skip, secret, suffix, headers);
    }

    /** The key is the visitor's address. Wrappers of the request are ignored, since Spring's believes what the visitor wrote. */
    public Limit key(Visitors visitors) {
        return key(wrapped -> {
            HttpServletRequest request = Arrivals.unwrapped(wrapped);
            return visitors.key(request.getRemoteAddr(), Collections.list(request.getHeaders("X-Forwarded-For")));
        });
    }

    public Limit cost(ToDoubleFunction<HttpServletRequest> value) {
        return new Limit(name, key, value, priority, reserve, skip, secret, suffix, headers);
    }

    public Limit priority(Function<HttpServletRequest, String> value) {
        return new Limit(name, key, cost, value, reserve, skip, secret, suffix, headers);
    }

    public Limit reserve(boolean value) {
        return new Limit(name, key, cost, priority, value, skip, secret, suffix, headers);
    }

    public Limit secret(boolean value) {
        return new Limit(name, key, cost, priority, reserve, skip, value, suffix, headers);
    }

    public Limit suffix(String value) {
        return new Limit(name, key, cost, priority, reserve, skip, secret, value, headers);
    }

    public Limit headers(boolean value) {
        return new Limit(name, key, cost, priority, reserve, skip, secret, suffix, value);
    }

    /** Adds what this limit does not count, as {@link RateLimitFilter#skip(List)} does for all. */
    public Limit skip(List<String> rules) {
        return skip(Skips.of(rules));
    }

    public Limit skip(Predicate<HttpServletRequest> rule) {
        return new Limit(name, key, cost, priority, reserve, skip.or(rule), secret, suffix, headers);
    }

    String keyOf(HttpServletRequest request) {
        String who = key == null ? null : key.apply(request);
        return key != null && (who == null || who.isEmpty()) ? NO_KEY : who;
    }

    Request requestFor(HttpServletRequest request, String who) {
        return Request.of(name).key(who).cost(cost.applyAsDouble(request)).priority(priority.apply(request)).reserve(reserve)
                .secret(secret && !NO_KEY.equals(who));
    }
}
