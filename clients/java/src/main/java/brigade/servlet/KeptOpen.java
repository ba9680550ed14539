package brigade.servlet;

import jakarta.servlet.FilterChain;
import jakarta.servlet.ServletException;
import jakarta.servlet.ServletOutputStream;
import jakarta.servlet.WriteListener;
import jakarta.servlet.http.HttpServletRequest;
import jakarta.servlet.http.HttpServletResponse;
import jakarta.servlet.http.HttpServletResponseWrapper;
import java.io.FilterWriter;
import java.io.IOException;
import java.io.OutputStreamWriter;
import java.io.PrintWriter;
import java.io.Writer;
import java.util.concurrent.atomic.AtomicLong;

/**
 * A response that its servlet cannot complete before the filter has settled. Closing it would do that, with Content-Length its last
 * byte, and without a body its headers. A full buffer sends those, so the body of a HEAD is only counted.
 */
final class KeptOpen extends HttpServletResponseWrapper {
    private static final String LENGTH = "Content-Length";

    private final boolean isHead;
    private final AtomicLong counted; // bytes of a HEAD's body
    private ServletOutputStream stream;
    private PrintWriter writer;

    private KeptOpen(HttpServletResponse response, boolean isHead, AtomicLong counted) {
        super(response);
        this.isHead = isHead;
        this.counted = counted;
    }

    /** Runs the chain with such a response. That of {@code startAsync()} is one too. */
    static void run(FilterChain chain, HttpServletRequest request, HttpServletResponse response) throws IOException, ServletException {
        boolean isHead = request.getMethod().equals("HEAD");
        AtomicLong counted = new AtomicLong();
        chain.doFilter(new AnsweredBy(request, new KeptOpen(unwrapped(response), isHead, counted)), new KeptOpen(response, isHead, counted));
    }

    /** {@code startAsync()} bypasses the wrappers of earlier filters, but for the one that withholds the answer to a preflight. */
    private static HttpServletResponse unwrapped(HttpServletResponse response) {
        if (response instanceof HttpServletResponseWrapper wrapper && !(response instanceof Preflights.EmptyResponse)
                && wrapper.getResponse() instanceof HttpServletResponse inner) {
            return unwrapped(inner);
        }
        return response;
    }

    private boolean hasBody() {
        return !isHead && getStatus() != SC_NO_CONTENT && getStatus() != SC_NOT_MODIFIED;
    }

    private void count(int bytes) {
        setContentLengthLong(counted.addAndGet(bytes));
    }

    private void forgetCount() {
        if (counted.getAndSet(0) > 0) {
            setContentLengthLong(-1);
        }
    }

    @Override
    public void setContentLength(int length) {
        setContentLengthLong(length);
    }

    @Override
    public void setContentLengthLong(long length) {
        if (isHead) {
            super.setContentLengthLong(length);
        }
    }

    @Override
    public void setHeader(String name, String value) {
        if (isHead || !LENGTH.equalsIgnoreCase(name)) {
            super.setHeader(name, value);
        }
    }

    @Override
    public void addHeader(String name, String value) {
        if (isHead || !LENGTH.equalsIgnoreCase(name)) {
            super.addHeader(name, value);
        }
    }

    @Override
    public void setIntHeader(String name, int value) {
        setHeader(name, Integer.toString(value));
    }

    @Override
    public void addIntHeader(String name, int value) {
        addHeader(name, Integer.toString(value));
    }

    @Override
    public void flushBuffer() throws IOException {
        if (hasBody()) {
            super.flushBuffer();
        }
    }

    @Override
    public void sendError(int status) throws IOException {
        forgetCount();
        super.sendError(status);
    }

    @Override
    public void sendError(int status, String message) throws IOException {
        forgetCount();
        super.sendError(status, message);
    }

    @Override
    public void sendRedirect(String location) {
        sendRedirect(location, SC_FOUND, true);
    }

    @Override
    public void sendRedirect(String location, int status) {
        sendRedirect(location, status, true);
    }

    @Override
    public void sendRedirect(String location, boolean clears) {
        sendRedirect(location, SC_FOUND, clears);
    }

    /** Jetty's own would complete the response. */
    @Override
    public void sendRedirect(String location, int status, boolean clears) {
        if (clears) {
            resetBuffer();
        }
        setStatus(status);
        setHeader("Location", location);
    }

    @Override
    public void resetBuffer() {
        super.resetBuffer();
        forgetCount();
    }

    @Override
    public void reset() {
        super.reset();
        forgetCount();
        stream = null;
        writer = null;
    }

    @Override
    public ServletOutputStream getOutputStream() throws IOException {
        if (stream == null) {
            stream = new OpenStream(super.getOutputStream());
        }
        return stream;
    }

    @Override
    public PrintWriter getWriter() throws IOException {
        if (writer == null) {
            PrintWriter real = super.getWriter();
            writer = new PrintWriter(new FilterWriter(isHead ? counter() : real) {
                @Override
                public void flush() throws IOException {
                    if (hasBody() && real.checkError()) { // it flushes
                        throw new IOException("the response cannot be written");
                    }
                }

                @Override
                public void close() throws IOException {
                    flush();
                }
            });
        }
        return writer;
    }

    /** It flushes each write, because an encoder has a buffer. */
    private Writer counter() throws IOException {
        Writer encoder = new OutputStreamWriter(new OpenStream(null), getCharacterEncoding());
        return new Writer() {
            @Override
            public void write(char[] text, int offset, int length) throws IOException {
                encoder.write(text, offset, length);
                encoder.flush();
            }

            @Override
            public void flush() {
            }

            @Override
            public void close() {
            }
        };
    }

    private final class OpenStream extends ServletOutputStream {
        private final ServletOutputStream real;
        private boolean isClosed;
        private boolean hasListener;

        OpenStream(ServletOutputStream real) {
            this.real = real;
        }

        @Override
        public void write(int value) throws IOException {
            write(new byte[] {(byte) value}, 0, 1);
        }

        @Override
        public void write(byte[] bytes, int offset, int length) throws IOException {
            if (!isClosed && isHead) {
                count(length);
            } else if (!isClosed) {
                real.write(bytes, offset, length);
            }
        }

        @Override
        public void flush() throws IOException {
            if (hasBody()) {
                real.flush();
            }
        }

        @Override
        public void close() throws IOException {
            if (!hasListener) { // otherwise it may not be ready
                flush();
            }
            isClosed = true;
        }

        @Override
        public boolean isReady() {
            return real.isReady();
        }

        @Override
        public void setWriteListener(WriteListener listener) {
            hasListener = true;
            real.setWriteListener(listener);
        }
    }
}
