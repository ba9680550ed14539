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
import java.io.PrintWriter;

/**
 * A response that its servlet cannot complete before the filter has settled. Closing it would do that, with Content-Length its last
 * byte, and without a body its headers.
 */
final class KeptOpen extends HttpServletResponseWrapper {
    private static final String LENGTH = "Content-Length";

    private final boolean isHead;
    private ServletOutputStream stream;
    private PrintWriter writer;

    private KeptOpen(HttpServletResponse response, boolean isHead) {
        super(response);
        this.isHead = isHead;
    }

    /** Runs the chain with such a response. That of {@code startAsync()} is one too. */
    static void run(FilterChain chain, HttpServletRequest request, HttpServletResponse response) throws IOException, ServletException {
        boolean isHead = request.getMethod().equals("HEAD");
        chain.doFilter(new AnsweredBy(request, new KeptOpen(unwrapped(response), isHead)), new KeptOpen(response, isHead));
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
    public void reset() {
        super.reset();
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
            writer = new PrintWriter(new FilterWriter(real) {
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

    private final class OpenStream extends ServletOutputStream {
        private final ServletOutputStream real;
        private boolean isClosed;
        private boolean hasListener;

        OpenStream(ServletOutputStream real) {
            this.real = real;
        }

        @Override
        public void write(int value) throws IOException {
            if (!isClosed) {
                real.write(value);
            }
        }

        @Override
        public void write(byte[] bytes, int offset, int length) throws IOException {
            if (!isClosed) {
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
