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

    private static final int VISITOR_MAX = 55; // bytes, as of an IPv6 address with its port

    private final String route;
    private final OptionalLong stampedMs;
    private final Set<String> timed = ConcurrentHashMap.newKeySet(); // the limits that have asked for the first byte

    /**
     * Describes a request.
     *
     * @param route the method and the router's pattern
     * @param visitor an address, or a list of which the last counts; empty if it is not known
     * @param stampedMs this server's clock as it took the request up, minus its X-Request-Start
     */
    public Arrival(String route, String visitor, OptionalLong stampedMs) {
        this.route = (route.isEmpty() ? UNMATCHED : Words.route(route)) + "@" + lastAddress(visitor);
        this.stampedMs = ThreadShortage.excusesWaits(Background.now()) ? OptionalLong.empty() : stampedMs;
    }

    static String lastAddress(String list) {
        int start = list.length();
        while (start > Math.max(0, list.length() - VISITOR_MAX) && isOfAddress(list.charAt(start - 1))) {
            start--;
        }
        return list.substring(start);
    }

    private static boolean isOfAddress(char one) {
        return one > ',' && one <= 'z' && one != '@';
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
