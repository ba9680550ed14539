package brigade.servlet;

import jakarta.servlet.AsyncContext;
import jakarta.servlet.FilterChain;
import jakarta.servlet.ServletException;
import jakarta.servlet.ServletOutputStream;
import jakarta.servlet.WriteListener;
import jakarta.servlet.http.HttpServletRequest;
import jakarta.servlet.http.HttpServletRequestWrapper;
import jakarta.servlet.http.HttpServletResponse;
import jakarta.servlet.http.HttpServletResponseWrapper;
import java.io.IOException;
import java.io.PrintWriter;
import java.io.Writer;
import java.util.Locale;
import java.util.Set;
import java.util.concurrent.ConcurrentHashMap;

/** Recognises CORS preflights, and learns at which paths one reaches a handler. There it is counted as any request. */
final class Preflights {
    private static final int PATHS_MAX = 32; // once so many have served a preflight, all paths count theirs
    private static final int PATH_KEPT = 256; // characters
    private static final int CORS_BODY_MAX = 2; // some CORS layers say "OK"
    private static final int DISCARDED_MAX = 64 << 10; // bytes of a withheld stream, before it is stopped

    private final Set<String> served = ConcurrentHashMap.newKeySet();

    boolean exempts(HttpServletRequest request) {
        return isOne(request) && served.size() < PATHS_MAX && !served.contains(pathOf(request));
    }

    /** Runs the chain for one that was exempt. */
    void watch(HttpServletRequest request, HttpServletResponse response, FilterChain chain) throws IOException, ServletException {
        String path = pathOf(request);
        EmptyResponse empty = new EmptyResponse(response, () -> noteServed(path));
        chain.doFilter(answeredBy(request, empty), empty);
        if (request.isAsyncStarted() || empty.isServed()) { // no CORS layer is asynchronous
            noteServed(path);
        }
    }

    private void noteServed(String path) {
        if (served.size() < PATHS_MAX && served.add(path)) {
            System.getLogger("brigade").log(System.Logger.Level.WARNING, "a handler has served a preflight for " + path
                    + ", so the next ones are counted: answer them before the limiter");
        }
    }

    private static String pathOf(HttpServletRequest request) {
        String path = request.getRequestURI();
        return path.substring(0, Math.min(path.length(), PATH_KEPT));
    }

    /** Whether it looks like a browser's, which anybody can imitate. */
    private static boolean isOne(HttpServletRequest request) {
        return "OPTIONS".equals(request.getMethod()) && request.getHeader("Origin") != null
                && request.getHeader("Access-Control-Request-Method") != null
                && request.getContentLengthLong() <= 0 && request.getHeader("Transfer-Encoding") == null
                && request.getHeader("Authorization") == null && request.getHeader("Cookie") == null;
    }

    /** Otherwise an asynchronous handler would get the container's own response. */
    private static HttpServletRequest answeredBy(HttpServletRequest request, HttpServletResponse response) {
        return new HttpServletRequestWrapper(request) {
            @Override
            public AsyncContext startAsync() {
                return startAsync(this, response);
            }
        };
    }

    /** Passes on only the status and the headers. */
    private static final class EmptyResponse extends HttpServletResponseWrapper {
        private final Runnable onServed;
        private long size; // of the body that it has discarded

        EmptyResponse(HttpServletResponse response, Runnable onServed) {
            super(response);
            this.onServed = onServed;
        }

        boolean isServed() {
            boolean hasCors = containsHeader("Access-Control-Allow-Origin")
                    || String.join(",", getHeaders("Vary")).toLowerCase(Locale.ROOT).contains("origin");
            boolean isForOptions = getStatus() < SC_MULTIPLE_CHOICES && (hasCors && size <= CORS_BODY_MAX || containsHeader("Allow"));
            return getStatus() < SC_BAD_REQUEST && !isForOptions;
        }

        /** Fails once the visitor has the answer, because a stream stops for nothing else. */
        private void discard(int length) throws IOException {
            size += length;
            if (size > CORS_BODY_MAX && isServed()) {
                onServed.run();
            }
            if (size > DISCARDED_MAX) {
                flushBuffer();
            }
            if (size > CORS_BODY_MAX && isCommitted()) {
                throw new IOException("brigade: the answer to a preflight has no body");
            }
        }

        @Override
        public void flushBuffer() throws IOException {
            super.setContentLength(0);
            super.flushBuffer();
        }

        @Override
        public void setContentLength(int length) {
            super.setContentLength(0);
        }

        @Override
        public void setContentLengthLong(long length) {
            super.setContentLength(0);
        }

        @Override
        public void setHeader(String name, String value) {
            super.setHeader(name, "Content-Length".equalsIgnoreCase(name) ? "0" : value);
        }

        @Override
        public void addHeader(String name, String value) {
            super.addHeader(name, "Content-Length".equalsIgnoreCase(name) ? "0" : value);
        }

        @Override
        public PrintWriter getWriter() {
            return new PrintWriter(new Writer() {
                @Override
                public void write(char[] text, int offset, int length) throws IOException {
                    discard(length);
                }

                @Override
                public void flush() throws IOException {
                    flushBuffer();
                }

                @Override
                public void close() {
                }
            });
        }

        @Override
        public ServletOutputStream getOutputStream() throws IOException {
            ServletOutputStream real = super.getOutputStream();
            return new ServletOutputStream() {
                @Override
                public void write(int value) throws IOException {
                    discard(1);
                }

                @Override
                public void write(byte[] bytes, int offset, int length) throws IOException {
                    discard(length);
                }

                @Override
                public void flush() throws IOException {
                    flushBuffer();
                }

                @Override
                public boolean isReady() {
                    return real.isReady();
                }

                @Override
                public void setWriteListener(WriteListener listener) {
                    real.setWriteListener(listener);
                }
            };
        }
    }
}
