package brigade;

import java.util.ArrayList;
import java.util.Collections;
import java.util.List;
import java.util.OptionalLong;
import java.util.Set;
import java.util.concurrent.ConcurrentHashMap;

/** What a middleware tells a ceiling about one request. Give the same object to {@code acquireArrived} and to {@code begin}. */
public final class Arrival {
    /** The route of all requests that the router does not know. */
    public static final String UNMATCHED = "*";

    private final String route;
    private final OptionalLong stampedMs;
    private final Set<String> timed = ConcurrentHashMap.newKeySet(); // the limits that have asked for the first byte

    /**
     * Describes a request.
     *
     * @param route the method and the router's pattern
     * @param stampedMs this server's clock as it took the request up, minus its X-Request-Start
     */
    public Arrival(String route, OptionalLong stampedMs) {
        this.route = route.isEmpty() ? UNMATCHED : Words.route(route);
        this.stampedMs = stampedMs;
    }

    /** It has no wait of the server's own: containers start a request's clock only once a thread has taken it. */
    List<String> words() {
        List<String> words = new ArrayList<>(List.of("ROUTE", route, "QUEUED", "0"));
        stampedMs.ifPresent(ms -> Collections.addAll(words, "STAMPED", Long.toString(ms)));
        return words;
    }

    String route() {
        return route;
    }

    void setWantsFirstByte(String limit) {
        timed.add(limit);
    }

    boolean wantsFirstByte(String limit) {
        return timed.contains(limit);
    }
}
