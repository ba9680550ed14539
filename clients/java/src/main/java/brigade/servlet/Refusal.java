package brigade.servlet;

import brigade.Decisions;
import jakarta.servlet.http.HttpServletRequest;
import jakarta.servlet.http.HttpServletResponse;
import java.io.IOException;

/**
 * Answers a refusal. Its status and headers are set already. It writes a body, or calls {@code sendError} for the site's error page.
 * If it throws, that is logged, and {@link #PLAIN} answers.
 */
@FunctionalInterface
public interface Refusal {
    Refusal PLAIN = (request, response, decisions) -> {
        response.setContentType("text/plain; charset=utf-8");
        String refused = RateLimitFilter.isBusy(decisions.reason()) ? "server busy\n" : "too many requests\n";
        response.getWriter().write(decisions.decided() || decisions.reason() != null ? refused : "no decision\n"); // a local rate gives a reason
    };

    void write(HttpServletRequest request, HttpServletResponse response, Decisions decisions) throws IOException;
}
