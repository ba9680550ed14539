package brigade.servlet;

import jakarta.servlet.DispatcherType;
import jakarta.servlet.FilterChain;
import jakarta.servlet.ServletException;
import jakarta.servlet.ServletOutputStream;
import jakarta.servlet.WriteListener;
import jakarta.servlet.http.HttpServletRequest;
import jakarta.servlet.http.HttpServletResponse;
import java.io.IOException;
import java.io.OutputStream;
import java.io.OutputStreamWriter;
import java.io.PrintWriter;
import java.io.Writer;

/**
 * A response that its servlet cannot complete before the filter has settled. Closing it or a redirect would do that, with Content-Length
 * its last byte, and without a body its headers. A full buffer sends those, so the body of a HEAD is only counted.
 * To the servlet, each of these commits the response all the same.
 */
final class KeptOpen extends GuardedHead {
    private static final int CHARACTER_MAX = 8; // bytes, in any encoding

    private interface Sending {
        void run() throws IOException;
    }

    /** What the servlet takes for done. The response of {@code startAsync()} shares it. */
    private static final class Progress {
        private HttpServletRequest request;
        private long length = -1; // as declared
        private long written;
        private boolean isClosed;
        private volatile Sending held; // the call that has committed the response, or null
    }

    private final boolean isHead;
    private final Progress progress;
    private ServletOutputStream stream;
    private PrintWriter writer;

    KeptOpen(HttpServletRequest request, HttpServletResponse response) {
        this(response, request.getMethod().equals("HEAD"), new Progress());
        progress.request = new AnsweredBy(request, new KeptOpen(AnsweredBy.asyncResponse(request, response), isHead, progress));
    }

    private KeptOpen(HttpServletResponse response, boolean isHead, Progress progress) {
        super(response);
        this.isHead = isHead;
        this.progress = progress;
    }

    void run(FilterChain chain) throws IOException, ServletException {
        chain.doFilter(progress.request, this);
    }

    /** Lets the container do what was held back, so that neither an exception nor an earlier filter can change the answer. */
    void release() throws IOException {
        if (progress.length >= 0 && !getResponse().isCommitted()) {
            super.setContentLengthLong(progress.length);
        }
        if (progress.held != null) {
            progress.held.run();
        }
    }

    private boolean hasBody() {
        return !isHead && getStatus() != SC_NO_CONTENT && getStatus() != SC_NOT_MODIFIED;
    }

    /** An included servlet cannot change the head. Tomcat sees to that only beneath this wrapper. */
    private boolean isIncluded() {
        return progress.request.getDispatcherType() == DispatcherType.INCLUDE;
    }

    /** The bytes that the body still takes. */
    private long room() {
        if (progress.isClosed) {
            return 0;
        }
        return progress.length < 0 ? Long.MAX_VALUE : Math.max(0, progress.length - progress.written);
    }

    private boolean isFull() {
        return progress.length > 0 && progress.written >= progress.length;
    }

    private boolean isJetty() {
        return progress.request.getServletContext().getServerInfo().startsWith("jetty");
    }

    /** Jetty rejects more after a length that has followed the body. Tomcat drops it. */
    private void requireRoom(int wanted) {
        if (wanted > 0 && isFull() && !isCommitted()) {
            throw new IllegalStateException("the body is longer than its Content-Length");
        }
    }

    private void count(int bytes) {
        progress.written += bytes;
        if (isHead && progress.length < 0) {
            super.setContentLengthLong(progress.written);
        }
        if (isHead && progress.written > getBufferSize()) {
            progress.held = super::flushBuffer;
        }
    }

    private void forgetBody() {
        if (isHead && progress.written > 0) {
            super.setContentLengthLong(progress.length);
        }
        progress.written = 0;
    }

    private void flushBy(Sending flush) throws IOException {
        if (progress.isClosed) {
            return;
        }
        if (hasBody()) {
            flush.run();
        } else {
            progress.held = flush;
        }
    }

    private void closeBy(Sending close) {
        if (!progress.isClosed) {
            progress.isClosed = true;
            progress.held = close;
        }
    }

    @Override
    boolean isCommitHeld() {
        return progress.held != null || isFull() && !isJetty(); // there, a length that follows the body commits nothing
    }

    @Override
    public void setContentLengthLong(long length) {
        if (!isCommitted() && !isIncluded()) {
            progress.length = length;
            if (isHead) {
                super.setContentLengthLong(length);
            }
        }
    }

    @Override
    public boolean containsHeader(String name) {
        return LENGTH.equalsIgnoreCase(name) && progress.length >= 0 || super.containsHeader(name);
    }

    @Override
    public String getHeader(String name) {
        return LENGTH.equalsIgnoreCase(name) && progress.length >= 0 ? Long.toString(progress.length) : super.getHeader(name);
    }

    @Override
    public void flushBuffer() throws IOException {
        flushBy(super::flushBuffer);
    }

    @Override
    public void sendError(int status) throws IOException {
        beginError();
        super.sendError(status);
    }

    @Override
    public void sendError(int status, String message) throws IOException {
        beginError();
        super.sendError(status, message);
    }

    /** The container commits an error itself, and sends it only after the filters. */
    private void beginError() {
        if (!isIncluded()) {
            requireUncommitted();
            progress.length = -1;
            forgetBody();
        }
    }

    @Override
    public void sendRedirect(String location) {
        redirect(location, SC_FOUND, true, () -> super.sendRedirect(location));
    }

    @Override
    public void sendRedirect(String location, int status) {
        redirect(location, status, true, () -> super.sendRedirect(location, status));
    }

    @Override
    public void sendRedirect(String location, boolean clears) {
        redirect(location, SC_FOUND, clears, () -> super.sendRedirect(location, clears));
    }

    @Override
    public void sendRedirect(String location, int status, boolean clears) {
        redirect(location, status, clears, () -> super.sendRedirect(location, status, clears));
    }

    /** Jetty's own would complete the response. An asynchronous one may end without {@link #release}, so the head is set here. */
    private void redirect(String location, int status, boolean clears, Sending own) {
        if (isIncluded()) {
            return;
        }
        requireUncommitted();
        if (clears) {
            setContentLengthLong(-1);
            resetBuffer();
        }
        setStatus(status);
        setHeader("Location", location);
        closeBy(own);
    }

    @Override
    public void resetBuffer() {
        requireUncommitted();
        super.resetBuffer();
        forgetBody();
    }

    @Override
    public void reset() {
        if (!isIncluded()) {
            requireUncommitted();
            super.reset();
            progress.length = -1;
            forgetBody();
            stream = null;
            writer = null;
        }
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
            writer = new PrintWriter(new OpenWriter(super.getWriter()));
        }
        return writer;
    }

    private final class OpenWriter extends Writer {
        private final PrintWriter real;
        private final Writer counter;

        OpenWriter(PrintWriter real) throws IOException {
            this.real = real;
            this.counter = new OutputStreamWriter(new OutputStream() {
                @Override
                public void write(int value) {
                    count(1);
                }

                @Override
                public void write(byte[] bytes, int offset, int length) {
                    count(length);
                }
            }, getCharacterEncoding());
        }

        /** The pieces get smaller towards a declared length, since only the encoder knows their bytes. */
        @Override
        public void write(char[] text, int offset, int length) throws IOException {
            requireRoom(length);
            for (int done = 0; done < length && room() > 0;) {
                int piece = (int) Math.min(length - done, Math.max(1, room() / CHARACTER_MAX));
                if (!isHead) {
                    real.write(text, offset + done, piece);
                }
                counter.write(text, offset + done, piece);
                counter.flush();
                done += piece;
            }
            if (isFull()) {
                closeBy(real::close);
            }
        }

        @Override
        public void flush() throws IOException {
            flushBy(() -> {
                if (real.checkError()) { // it flushes
                    throw new IOException("the response cannot be written");
                }
            });
        }

        @Override
        public void close() throws IOException {
            flush();
            closeBy(real::close);
        }
    }

    private final class OpenStream extends ServletOutputStream {
        private final ServletOutputStream real;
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
            requireRoom(length);
            int taken = (int) Math.min(length, room());
            if (taken != 0) {
                if (!isHead) {
                    real.write(bytes, offset, taken);
                }
                count(taken);
            }
            if (isFull()) {
                closeBy(real::close);
            }
        }

        @Override
        public void flush() throws IOException {
            flushBy(real::flush);
        }

        @Override
        public void close() throws IOException {
            if (!hasListener) { // otherwise it may not be ready
                flush();
            }
            closeBy(real::close);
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
