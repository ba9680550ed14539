package brigade.servlet;

import static java.nio.charset.StandardCharsets.UTF_8;

import brigade.Arrival;
import jakarta.servlet.ServletContext;
import jakarta.servlet.ServletRequestEvent;
import jakarta.servlet.ServletRequestListener;
import jakarta.servlet.ServletRequestWrapper;
import jakarta.servlet.http.HttpServletRequest;
import jakarta.servlet.http.MappingMatch;
import java.time.Duration;
import java.util.Enumeration;
import java.util.List;
import java.util.Objects;
import java.util.OptionalLong;
import java.util.function.Function;
import java.util.regex.Matcher;
import java.util.regex.Pattern;

/** Finds a request's route, visitor and wait, for a ceiling. Register it as a listener, if there are other filters. */
public final class Arrivals implements ServletRequestListener {
    private static final String ENTERED = Arrivals.class.getName();
    private static final String IS_ALONE = ENTERED + ".isAlone";
    private static final String BEHIND_VALVE = "org.apache.tomcat.request.forwarded";
    private static final String HEADER = "X-Request-Start";
    private static final Pattern STAMP = Pattern.compile("(?:t=)?(\\d{1,20}(?:\\.\\d{1,9})?)");
    private static final double[] UNITS = {1e-3, 1, 1e3, 1e6}; // of a stamp, in a millisecond
    private static final long YEAR_MS = Duration.ofDays(365).toMillis();
    private static final int SEGMENTS_MAX = 3; // of a path, in a guessed route
    private static final int SEGMENT_MAX = 24; // bytes of one that is not taken for an id

    @Override
    public void requestInitialized(ServletRequestEvent event) {
        if (event.getServletRequest() instanceof HttpServletRequest request && request.getHeader(HEADER) != null) {
            request.setAttribute(ENTERED, System.currentTimeMillis());
        }
    }

    static Arrival of(HttpServletRequest request, Function<HttpServletRequest, String> route, boolean serverless) {
        // Neither a cold start nor the time in earlier filters is a queue.
        boolean showsQueue = !serverless && request.getHeader(HEADER) != null && (request.getAttribute(ENTERED) != null || isFirst(request));
        OptionalLong stampedMs = showsQueue ? sinceStamp(request) : OptionalLong.empty();
        String own = route.apply(request);
        return new Arrival(own == null || own.isEmpty() ? request.getMethod() + " " + patternOf(request) : own, visitorOf(request), stampedMs);
    }

    static HttpServletRequest unwrapped(HttpServletRequest request) {
        return request instanceof ServletRequestWrapper wrapper && wrapper.getRequest() instanceof HttpServletRequest inner
                ? unwrapped(inner) : request;
    }

    /**
     * Only the last address counts, because a visitor can forge the others. Tomcat's RemoteIpValve takes that out of the header, and
     * Spring's wrapper believes the first.
     */
    static String visitorOf(HttpServletRequest wrapped) {
        HttpServletRequest request = unwrapped(wrapped);
        String visitor = request.getRemoteAddr();
        Enumeration<String> forwarded = request.getAttribute(BEHIND_VALVE) == null ? request.getHeaders("X-Forwarded-For") : null;
        while (forwarded != null && forwarded.hasMoreElements()) {
            visitor = forwarded.nextElement();
        }
        return Objects.toString(visitor, "");
    }

    private static boolean isFirst(HttpServletRequest request) {
        ServletContext context = request.getServletContext();
        if (context.getAttribute(IS_ALONE) == null) { // no filter can be added once requests are served
            context.setAttribute(IS_ALONE, isAlone(context));
        }
        return request.getAuthType() == null && Boolean.TRUE.equals(context.getAttribute(IS_ALONE));
    }

    /** Containers do not tell the order of filters, and add one for WebSockets. Tomcat may not know a filter's class. */
    private static boolean isAlone(ServletContext context) {
        String own = RateLimitFilter.class.getName();
        return context.getFilterRegistrations().values().stream().map(filter -> Objects.toString(filter.getClassName(), own))
                .filter(name -> !name.contains(".websocket.")).toList().equals(List.of(own));
    }

    /** At most one unit gives a date within a year. */
    private static OptionalLong sinceStamp(HttpServletRequest request) {
        long entered = request.getAttribute(ENTERED) instanceof Long noted ? noted : System.currentTimeMillis();
        Enumeration<String> headers = request.getHeaders(HEADER);
        Matcher stamp = STAMP.matcher(headers.nextElement());
        if (headers.hasMoreElements() || !stamp.matches()) {
            return OptionalLong.empty();
        }
        double number = Double.parseDouble(stamp.group(1));
        for (double unit : UNITS) {
            double ms = entered - number / unit;
            if (Math.abs(ms) <= YEAR_MS) {
                return OptionalLong.of(Math.round(ms));
            }
        }
        return OptionalLong.empty();
    }

    /** A servlet with more than one path may be a router. */
    private static String patternOf(HttpServletRequest request) {
        String path = request.getServletPath() + Objects.toString(request.getPathInfo(), "");
        if (request.getHttpServletMapping().getMappingMatch() == MappingMatch.EXACT) {
            return path;
        }
        String[] segments = path.split("/", SEGMENTS_MAX + 2);
        StringBuilder pattern = new StringBuilder();
        for (int i = 0; i < Math.min(segments.length, SEGMENTS_MAX + 1); i++) {
            pattern.append(i == 0 ? "" : "/").append(isId(segments[i]) ? "*" : segments[i]);
        }
        return pattern.toString();
    }

    private static boolean isId(String segment) {
        byte[] bytes = segment.getBytes(UTF_8);
        boolean hasDigit = false;
        for (byte one : bytes) {
            hasDigit |= one >= '0' && one <= '9';
        }
        return hasDigit || bytes.length > SEGMENT_MAX;
    }
}
