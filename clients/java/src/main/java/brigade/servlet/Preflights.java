package brigade.servlet;

import jakarta.servlet.FilterChain;
import jakarta.servlet.ServletException;
import jakarta.servlet.ServletOutputStream;
import jakarta.servlet.WriteListener;
import jakarta.servlet.http.HttpServletRequest;
import jakarta.servlet.http.HttpServletResponse;
import jakarta.servlet.http.HttpServletResponseWrapper;
import java.io.IOException;
import java.io.PrintWriter;
import java.io.Writer;
import java.util.Collections;
import java.util.Set;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.Semaphore;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicBoolean;
import java.util.function.BooleanSupplier;
import java.util.function.Consumer;

/**
 * Recognises CORS preflights, and bounds how many reach a handler unpaid. One that a CORS layer has not approved before needs one of a
 * few trials, which ends when it is approved or paid, and otherwise after a minute.
 */
final class Preflights {
    private static final int TRIALS_MAX = 8;
    private static final long TRIAL_AWAITED = TimeUnit.SECONDS.toNanos(2); // after the latest has begun
    private static final int APPROVED_MAX = 4096; // the first ones stay, so that no flood displaces them
    private static final int QUESTION_MAX = 512; // characters of one that is remembered
    private static final int DISCARDED_MAX = 64 << 10; // bytes of a withheld stream, before it is stopped

    private final Semaphore trials = new Semaphore(TRIALS_MAX, true);
    private final Set<String> approved = ConcurrentHashMap.newKeySet();
    private final AtomicBoolean warned = new AtomicBoolean();
    private volatile long begunAt = System.nanoTime(); // of the latest trial

    /**
     * Runs the chain, and {@code charge} unless a CORS layer has approved the preflight. That tells whether it is paid.
     *
     * @return false if there is no trial to be had, so that nothing has run
     */
    boolean tryOut(HttpServletRequest request, HttpServletResponse response, FilterChain chain, BooleanSupplier charge)
            throws IOException, ServletException {
        String question = questionOf(request);
        CompletableFuture<Void> trial = new CompletableFuture<>();
        boolean wasApproved = approved.contains(question);
        if (!wasApproved && !begin(trial)) {
            return false;
        }
        AtomicBoolean isConcluded = new AtomicBoolean();
        Consumer<Boolean> conclude = isApproved -> {
            if (isConcluded.getAndSet(true)) {
                return;
            }
            note(question, isApproved);
            if (wasApproved && !isApproved) { // or approvals and free calls could alternate
                begin(trial);
            }
            if (isApproved || charge.getAsBoolean()) {
                trial.complete(null);
            } else if (!warned.getAndSet(true)) {
                System.getLogger("brigade").log(System.Logger.Level.WARNING,
                        "a preflight was neither approved nor paid: put CORS before the limiter");
            }
        };
        EmptyResponse empty = new EmptyResponse(response, () -> conclude.accept(false)); // a stream may never return
        try {
            chain.doFilter(new AnsweredBy(request, empty), empty);
            conclude.accept(!request.isAsyncStarted() && empty.isApproval()); // no CORS layer is asynchronous
        } finally {
            conclude.accept(false);
        }
        return true;
    }

    private boolean begin(CompletableFuture<Void> trial) {
        try {
            if (!trials.tryAcquire(begunAt + TRIAL_AWAITED - System.nanoTime(), TimeUnit.NANOSECONDS)) {
                return false;
            }
        } catch (InterruptedException e) {
            Thread.currentThread().interrupt();
            return false;
        }
        begunAt = System.nanoTime();
        trial.completeOnTimeout(null, 1, TimeUnit.MINUTES).thenRun(trials::release);
        return true;
    }

    private void note(String question, boolean isApproved) {
        if (!isApproved) {
            approved.remove(question);
        } else if (approved.size() < APPROVED_MAX && question.length() <= QUESTION_MAX) {
            approved.add(question);
        }
    }

    /** What a CORS layer decides by. */
    private static String questionOf(HttpServletRequest request) {
        StringBuilder question = new StringBuilder(request.getRequestURL());
        for (String name : new String[] {"Origin", "Access-Control-Request-Method", "Access-Control-Request-Headers"}) {
            question.append('\n').append(String.join(",", Collections.list(request.getHeaders(name))));
        }
        return question.toString();
    }

    /** Whether it looks like a browser's, which anybody can imitate. */
    static boolean isOne(HttpServletRequest request) {
        return "OPTIONS".equals(request.getMethod()) && request.getHeader("Origin") != null
                && request.getHeader("Access-Control-Request-Method") != null
                && request.getContentLengthLong() <= 0 && request.getHeader("Transfer-Encoding") == null
                && request.getHeader("Authorization") == null && request.getHeader("Cookie") == null;
    }

    /** Stops a handler that goes on writing. */
    static final class Stopped extends IOException {
        private static final long serialVersionUID = 1;

        Stopped() {
            super("brigade: the answer to a preflight has no body");
        }
    }

    /** Passes on only the status and the headers. */
    private static final class EmptyResponse extends HttpServletResponseWrapper {
        private final Runnable onBody;
        private long size; // of the body that it has discarded

        EmptyResponse(HttpServletResponse response, Runnable onBody) {
            super(response);
            this.onBody = onBody;
        }

        boolean isApproval() {
            return getStatus() < SC_MULTIPLE_CHOICES && size == 0
                    && (containsHeader("Access-Control-Allow-Methods") || containsHeader("Access-Control-Allow-Headers"));
        }

        /** Fails once the visitor has the answer, because a stream stops for nothing else. */
        private void discard(int length) throws IOException {
            size += length;
            if (size > 0) {
                onBody.run();
            }
            if (size > DISCARDED_MAX) {
                flushBuffer();
            }
            if (size > 0 && isCommitted()) {
                throw new Stopped();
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
