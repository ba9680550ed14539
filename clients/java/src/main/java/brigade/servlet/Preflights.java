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
import java.util.Objects;
import java.util.Set;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.atomic.AtomicBoolean;

/** Recognises CORS preflights, and learns which paths have a handler for them and no CORS layer. There they count as any request. */
final class Preflights {
    private static final int PATHS_MAX = 4096; // that are known to have a handler for preflights
    private static final int PATH_KEPT = 256; // characters
    private static final int CORS_BODY_MAX = 2; // some CORS layers say "OK"
    private static final int DISCARDED_MAX = 64 << 10; // bytes of a withheld stream, before it is stopped

    private final Set<String> served = ConcurrentHashMap.newKeySet();
    private final AtomicBoolean warned = new AtomicBoolean();

    boolean exempts(HttpServletRequest request) {
        return isOne(request) && !served.contains(pathOf(request));
    }

    /** Runs the chain for one that was exempt, and then {@code charge}, unless a CORS layer has approved it. */
    void watch(HttpServletRequest request, HttpServletResponse response, FilterChain chain, Runnable charge)
            throws IOException, ServletException {
        String path = pathOf(request);
        EmptyResponse empty = new EmptyResponse(response, () -> noteServed(path));
        boolean isApproved = false;
        try {
            chain.doFilter(answeredBy(request, empty), empty);
            isApproved = !request.isAsyncStarted() && empty.isApproval(); // no CORS layer is asynchronous
        } finally {
            if (!isApproved) {
                charge.run();
            }
        }
    }

    private void noteServed(String path) {
        if (!warned.getAndSet(true)) {
            System.getLogger("brigade").log(System.Logger.Level.WARNING, "a handler has served a preflight for "
                    + path.replaceAll("\\p{Cntrl}", "?") + ": answer preflights before the limiter");
        }
        if (served.size() >= PATHS_MAX) {
            served.clear();
        }
        served.add(path);
    }

    private static String pathOf(HttpServletRequest request) {
        String path = request.getServletPath() + Objects.toString(request.getPathInfo(), ""); // it has only one spelling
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

        boolean isApproval() {
            return getStatus() < SC_MULTIPLE_CHOICES && size == 0
                    && (containsHeader("Access-Control-Allow-Methods") || containsHeader("Access-Control-Allow-Headers"));
        }

        /** False for all that a CORS layer may answer to an origin that it does not allow, or anybody could have browsers counted. */
        private boolean provesHandler() {
            boolean hasCors = getHeaderNames().stream().anyMatch(name -> name.toLowerCase(Locale.ROOT).startsWith("access-control-"))
                    || String.join(",", getHeaders("Vary")).toLowerCase(Locale.ROOT).contains("origin");
            return getStatus() < SC_BAD_REQUEST && size > CORS_BODY_MAX && !hasCors;
        }

        /** Fails once the visitor has the answer, because a stream stops for nothing else. */
        private void discard(int length) throws IOException {
            size += length;
            if (provesHandler()) {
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
