package brigade.servlet;

import brigade.Visit;
import jakarta.servlet.FilterChain;
import jakarta.servlet.ServletException;
import jakarta.servlet.ServletOutputStream;
import jakarta.servlet.ServletRequest;
import jakarta.servlet.WriteListener;
import jakarta.servlet.http.HttpServletResponse;
import java.io.IOException;
import java.io.PrintWriter;
import java.io.Writer;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.regex.Pattern;

/**
 * The response to a request that a gate may refuse. An exception, or a status of 500 or above, then becomes the refusal. That cannot
 * wait for the handler to return, because Spring flushes each body.
 * Before the limiter, so does a status of 300 or above: a login takes a failed query for wrong credentials, and answers 401 or redirects.
 */
final class GatedResponse extends GuardedHead {
    private static final Pattern OF_BODY = Pattern.compile("(?i)content-(?!security-).*|transfer-encoding|etag|last-modified");
    private static final String EARLY = GatedResponse.class.getName(); // of a request's attribute

    /** Writes the refusal. */
    interface Refusing {
        void write(HttpServletResponse response, String limit) throws IOException;
    }

    private final Visit visit;
    private final Refusing refusing;
    private volatile int failsFrom = SC_INTERNAL_SERVER_ERROR; // a status
    private volatile boolean isRetired;
    private volatile boolean isReplaced;
    private ServletOutputStream stream;
    private PrintWriter writer;

    GatedResponse(HttpServletResponse response, Visit visit, Refusing refusing) {
        super(response);
        this.visit = visit;
        this.refusing = refusing;
    }

    /** Runs what comes before the limiter's decision, and the rest too, but only until {@link #retireEarly}. */
    void runEarly(ServletRequest request, FilterChain chain) throws IOException, ServletException {
        failsFrom = SC_MULTIPLE_CHOICES;
        request.setAttribute(EARLY, this);
        run(request, chain);
    }

    /**
     * Leaves the answer to the limiter, and returns false if that has happened before. What earlier filters do on the way back, such as
     * storing a session, is never refused: the handler has run by then.
     */
    static boolean retireEarly(ServletRequest request) {
        if (!(request.getAttribute(EARLY) instanceof GatedResponse early) || early.isRetired) {
            return false;
        }
        early.isRetired = true;
        Visit.bind(null);
        return true;
    }

    /** Runs one dispatch, as the visit's work. */
    void run(ServletRequest request, FilterChain chain) throws IOException, ServletException {
        Visit outer = Visit.bind(visit);
        try {
            chain.doFilter(request, this);
            if (!request.isAsyncStarted()) {
                passes();
            }
        } catch (IOException | ServletException | RuntimeException e) {
            boolean isRefusal = visit.failsWith(e);
            if (!isReplaced && (request.isAsyncStarted() || !replace())) {
                throw e;
            }
            if (!isRefusal) {
                System.getLogger("brigade").log(System.Logger.Level.ERROR, "a handler failed after a gate had refused its request", e);
            }
        } finally {
            Visit.bind(outer);
        }
    }

    /** Whether the handler's body is still wanted. If that has just changed, it writes the refusal. */
    private boolean passes() throws IOException {
        return !isReplaced && (visit.refusedBy() == null || getStatus() < failsFrom || !replace());
    }

    private boolean replace() throws IOException {
        String limit = visit.refusedBy();
        if (limit == null || isRetired || isCommitted()) {
            return false;
        }
        HttpServletResponse real = (HttpServletResponse) getResponse();
        dropBody(real);
        isReplaced = true;
        refusing.write(real, limit);
        return true;
    }

    /** Only a reset lets the next body choose between stream and writer, so the other headers are set again. */
    static void dropBody(HttpServletResponse response) {
        Map<String, List<String>> kept = new LinkedHashMap<>();
        response.getHeaderNames().stream().filter(OF_BODY.asMatchPredicate().negate())
                .forEach(name -> kept.put(name, List.copyOf(response.getHeaders(name))));
        response.reset();
        kept.forEach((name, values) -> {
            values.stream().limit(1).forEach(value -> response.setHeader(name, value));
            values.stream().skip(1).forEach(value -> response.addHeader(name, value));
        });
    }

    @Override
    boolean isCommitHeld() {
        return isReplaced;
    }

    @Override
    public void setContentLengthLong(long length) {
        if (!isReplaced) {
            super.setContentLengthLong(length);
        }
    }

    /** The error page would come after all filters. */
    @Override
    public void sendError(int status) throws IOException {
        if (!isReplaced && (status < failsFrom || !replace())) {
            super.sendError(status);
        }
    }

    @Override
    public void sendError(int status, String message) throws IOException {
        if (!isReplaced && (status < failsFrom || !replace())) {
            super.sendError(status, message);
        }
    }

    @Override
    public void sendRedirect(String location) throws IOException {
        if (!isReplaced && (SC_FOUND < failsFrom || !replace())) {
            super.sendRedirect(location);
        }
    }

    @Override
    public void flushBuffer() throws IOException {
        if (passes()) {
            super.flushBuffer();
        }
    }

    @Override
    public void resetBuffer() {
        if (!isReplaced) {
            super.resetBuffer();
        }
    }

    @Override
    public void reset() {
        if (!isReplaced) {
            super.reset();
            stream = null;
            writer = null;
        }
    }

    @Override
    public ServletOutputStream getOutputStream() throws IOException {
        if (stream == null) {
            stream = new GatedStream(isReplaced ? null : super.getOutputStream());
        }
        return stream;
    }

    @Override
    public PrintWriter getWriter() throws IOException {
        if (writer == null) {
            PrintWriter real = isReplaced ? null : super.getWriter();
            writer = new PrintWriter(new GatedWriter(real)) {
                @Override
                public boolean checkError() { // it tells a stream that its visitor has left
                    return super.checkError() || !isReplaced && real.checkError();
                }
            };
        }
        return writer;
    }

    private final class GatedWriter extends Writer {
        private final PrintWriter real; // null if it came too late to be used

        GatedWriter(PrintWriter real) {
            this.real = real;
        }

        @Override
        public void write(char[] text, int offset, int length) throws IOException {
            if (passes()) {
                real.write(text, offset, length);
            }
        }

        @Override
        public void flush() throws IOException {
            if (passes()) {
                real.flush();
            }
        }

        @Override
        public void close() throws IOException {
            if (passes()) {
                real.close();
            }
        }
    }

    private final class GatedStream extends ServletOutputStream {
        private final ServletOutputStream real; // null if it came too late to be used

        GatedStream(ServletOutputStream real) {
            this.real = real;
        }

        @Override
        public void write(int value) throws IOException {
            if (passes()) {
                real.write(value);
            }
        }

        @Override
        public void write(byte[] bytes, int offset, int length) throws IOException {
            if (passes()) {
                real.write(bytes, offset, length);
            }
        }

        @Override
        public void flush() throws IOException {
            if (passes()) {
                real.flush();
            }
        }

        @Override
        public void close() throws IOException {
            if (passes()) {
                real.close();
            }
        }

        /** Jetty's own takes any character. */
        @Override
        public void print(String text) throws IOException {
            if (passes()) {
                real.print(text);
            }
        }

        @Override
        public boolean isReady() {
            return real == null || real.isReady();
        }

        @Override
        public void setWriteListener(WriteListener listener) {
            if (real != null) {
                real.setWriteListener(listener);
            }
        }
    }
}
