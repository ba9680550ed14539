package brigade.servlet;

import jakarta.servlet.http.HttpServletRequest;
import java.util.ArrayList;
import java.util.List;
import java.util.Objects;
import java.util.function.Predicate;

/** Reads the rules for what a filter, or one of its limits, does not count. */
final class Skips {
    private Skips() {
    }

    static Predicate<HttpServletRequest> of(List<String> rules) {
        List<String> own = new ArrayList<>();
        for (String rule : rules) {
            own.add(rule.replaceFirst("\\*+$", "*"));
            if (rule.matches("/.+/\\*\\*")) { // as in Spring, it includes the folder itself
                own.add(rule.substring(0, rule.lastIndexOf('/')));
            }
        }
        for (String rule : own) {
            if (!rule.matches("/[^*]*\\*?|(?i:GET|HEAD|POST|PUT|PATCH|DELETE|OPTIONS|TRACE|CONNECT)|[A-Z-]+")) {
                throw new IllegalArgumentException("expected a method, or a path that begins with / and may end in *: " + rule);
            }
        }
        Predicate<HttpServletRequest> any = request -> false;
        for (String rule : own) {
            any = any.or(request -> matches(rule, request));
        }
        return any;
    }

    /** Containers route by the normalised path and Spring by the path as it was sent, so both must match. */
    private static boolean matches(String rule, HttpServletRequest request) {
        if (!rule.startsWith("/")) {
            return rule.equalsIgnoreCase(request.getMethod());
        }
        String sent = request.getRequestURI().substring(request.getContextPath().length());
        String normalised = request.getServletPath() + Objects.toString(request.getPathInfo(), "");
        String start = rule.substring(0, rule.length() - 1);
        return rule.endsWith("*") ? sent.startsWith(start) && normalised.startsWith(start) : sent.equals(rule) && normalised.equals(rule);
    }
}
