package brigade.servlet;

import brigade.Request;
import brigade.Visitors;
import jakarta.servlet.ServletRequestWrapper;
import jakarta.servlet.http.HttpServletRequest;
import java.util.Collections;
import java.util.function.Function;
import java.util.function.ToDoubleFunction;

/**
 * One limit of a filter. Start from {@link #of}; each method with an argument returns a changed copy.
 *
 * @param name of the limit
 * @param key who is limited, for a limit with {@code per: key}; otherwise null
 * @param cost of a request
 * @param priority of a request; it may return null
 * @param reserve whether the handler may tell the real cost with {@link RateLimitFilter#setUsed}; a 3xx or 4xx without one is free
 */
public record Limit(String name, Function<HttpServletRequest, String> key, ToDoubleFunction<HttpServletRequest> cost,
        Function<HttpServletRequest, String> priority, boolean reserve) {
    static final String NO_KEY = "-"; // shared by all without a key, since the limit could not count them otherwise

    public static Limit of(String name) {
        return new Limit(name, null, request -> 1, request -> null, false);
    }

    public Limit key(Function<HttpServletRequest, String> value) {
        return new Limit(name, value, cost, priority, reserve);
    }

    /** The key is the visitor's address. Wrappers of the request are ignored, since Spring's believes what the visitor wrote. */
    public Limit key(Visitors visitors) {
        return key(wrapped -> {
            HttpServletRequest request = wrapped;
            while (request instanceof ServletRequestWrapper wrapper && wrapper.getRequest() instanceof HttpServletRequest inner) {
                request = inner;
            }
            return visitors.key(request.getRemoteAddr(), Collections.list(request.getHeaders("X-Forwarded-For")));
        });
    }

    public Limit cost(ToDoubleFunction<HttpServletRequest> value) {
        return new Limit(name, key, value, priority, reserve);
    }

    public Limit priority(Function<HttpServletRequest, String> value) {
        return new Limit(name, key, cost, value, reserve);
    }

    public Limit reserve(boolean value) {
        return new Limit(name, key, cost, priority, value);
    }

    String keyOf(HttpServletRequest request) {
        String who = key == null ? null : key.apply(request);
        return key != null && (who == null || who.isEmpty()) ? NO_KEY : who;
    }

    Request requestFor(HttpServletRequest request, String who) {
        return Request.of(name).key(who).cost(cost.applyAsDouble(request)).priority(priority.apply(request)).reserve(reserve);
    }
}
