package brigade.servlet;

import jakarta.servlet.AsyncContext;
import jakarta.servlet.http.HttpServletRequest;
import jakarta.servlet.http.HttpServletRequestWrapper;
import jakarta.servlet.http.HttpServletResponse;

/** A request whose {@code startAsync()} gives the handler this response. Otherwise it would get the container's own. */
final class AnsweredBy extends HttpServletRequestWrapper {
    private final HttpServletResponse response;

    AnsweredBy(HttpServletRequest request, HttpServletResponse response) {
        super(request);
        this.response = response;
    }

    @Override
    public AsyncContext startAsync() {
        return startAsync(this, response);
    }
}
