package brigade.servlet;

import jakarta.servlet.AsyncContext;
import jakarta.servlet.RequestDispatcher;
import jakarta.servlet.ServletException;
import jakarta.servlet.ServletRequest;
import jakarta.servlet.ServletRequestWrapper;
import jakarta.servlet.ServletResponse;
import jakarta.servlet.ServletResponseWrapper;
import jakarta.servlet.http.HttpServletRequest;
import jakarta.servlet.http.HttpServletRequestWrapper;
import jakarta.servlet.http.HttpServletResponse;
import java.io.IOException;

/** A request whose {@code startAsync()} and forwards use the wrapped response. Otherwise they would use the container's own. */
final class AnsweredBy extends HttpServletRequestWrapper {
    private final HttpServletResponse response;

    AnsweredBy(HttpServletRequest request, HttpServletResponse response) {
        super(request);
        this.response = response;
    }

    /** What {@code startAsync()} would give. It bypasses the wrappers of earlier filters, except those that this class has been told. */
    static HttpServletResponse asyncResponse(ServletRequest request, HttpServletResponse response) {
        if (request instanceof ServletRequestWrapper wrapper) {
            return wrapper instanceof AnsweredBy earlier ? earlier.response : asyncResponse(wrapper.getRequest(), response);
        }
        return response instanceof ServletResponseWrapper wrapper && wrapper.getResponse() instanceof HttpServletResponse inner
                ? asyncResponse(request, inner) : response;
    }

    @Override
    public AsyncContext startAsync() {
        return startAsync(this, response);
    }

    /** Jetty 12 reads this attribute as it begins a forward. Nothing else shows one by a dispatcher that is not this request's. */
    @Override
    public Object getAttribute(String name) {
        if (name != null && name.endsWith(".servlet.ServletChannel") && StackWalker.getInstance().walk(frames -> frames
                .map(StackWalker.StackFrame::getMethodName).dropWhile(method -> method.startsWith("get")).limit(1).anyMatch("forward"::equals))) {
            response.resetBuffer();
        }
        return super.getAttribute(name);
    }

    @Override
    public RequestDispatcher getRequestDispatcher(String path) {
        RequestDispatcher real = super.getRequestDispatcher(path);
        return real == null ? null : new RequestDispatcher() {
            @Override
            public void forward(ServletRequest in, ServletResponse out) throws ServletException, IOException {
                out.resetBuffer(); // it throws if the response is committed; a container may ask only its own
                real.forward(in, out);
            }

            @Override
            public void include(ServletRequest in, ServletResponse out) throws ServletException, IOException {
                real.include(in, out);
            }
        };
    }
}
