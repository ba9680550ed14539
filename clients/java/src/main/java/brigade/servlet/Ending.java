package brigade.servlet;

import brigade.Client;
import brigade.Outcome;
import brigade.Request;
import brigade.Running;
import brigade.Visit;
import jakarta.servlet.AsyncContext;
import jakarta.servlet.AsyncEvent;
import jakarta.servlet.AsyncListener;
import jakarta.servlet.RequestDispatcher;
import jakarta.servlet.http.HttpServletRequest;
import jakarta.servlet.http.HttpServletResponse;
import java.io.IOException;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Set;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.Executor;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicBoolean;
import java.util.function.BooleanSupplier;
import java.util.stream.Stream;

/** Tells an admitted request's limits how it has ended, also if it ends in another thread. */
final class Ending implements AsyncListener {
    private static final String ATTRIBUTE = Ending.class.getName();
    private static final int CAUSES_MAX = 20; // a chain of causes may be a cycle
    private static final Executor IN_A_SECOND = CompletableFuture.delayedExecutor(1, TimeUnit.SECONDS, Runnable::run);

    private final List<Map.Entry<Request, Running>> limits;
    private final Client client;
    private final boolean serverless;
    private final HttpServletResponse response;
    private final Ending outer; // of a filter before this one
    private final Visit visit; // null in a program without gates
    private final Set<String> told = ConcurrentHashMap.newKeySet(); // the limits that have their cost
    private final AtomicBoolean ended = new AtomicBoolean();
    private volatile Outcome failure;
    private volatile boolean isRefused; // by a route's limit, or a gate
    private volatile boolean awaitsErrorPage; // the response does not have its status yet
    private volatile AsyncContext context;
    private volatile BooleanSupplier endsAtTimeout = () -> false;

    private Ending(List<Map.Entry<Request, Running>> limits, Client client, boolean serverless, HttpServletResponse response,
            Ending outer, Visit visit) {
        this.limits = limits;
        this.client = client;
        this.serverless = serverless;
        this.response = response;
        this.outer = outer;
        this.visit = visit;
    }

    static Ending attach(HttpServletRequest request, HttpServletResponse response, List<Map.Entry<Request, Running>> limits,
            Client client, boolean serverless, Visit visit) {
        Ending ending = new Ending(limits, client, serverless, response, (Ending) request.getAttribute(ATTRIBUTE), visit);
        request.setAttribute(ATTRIBUTE, ending);
        for (Map.Entry<Request, Running> one : limits) {
            if (one.getValue().wantsFirstByte() || !one.getValue().decision().decided()) {
                FirstBytes.await(ending);
            }
        }
        return ending;
    }

    /** Returns false while the first byte is still to come. It runs in another thread, which must not read headers. */
    boolean reportIfCommitted() {
        if (ended.get()) {
            return true;
        }
        try {
            if (!response.isCommitted()) {
                return false;
            }
            int status = response.getStatus();
            if (!ended.get() && status != HttpServletResponse.SC_SERVICE_UNAVAILABLE) { // only a header tells a later limiter's 503
                limits.forEach(one -> one.getValue().firstByte(outcomeOf(status)));
            }
            if (!ended.get() && !isRefused && status < HttpServletResponse.SC_BAD_REQUEST) {
                limits.stream().filter(one -> !one.getKey().reserve()).forEach(one -> one.getValue().fixCost());
            }
            return true;
        } catch (RuntimeException recycled) {
            return true;
        }
    }

    private Outcome outcomeOf(int status) {
        return isRefusedByGate(status) ? Outcome.IGNORE : failure != null ? failure : client.options().outcomeOf(status);
    }

    /** A handler that copes with the refusal keeps its bill. */
    private boolean isRefusedByGate(int status) {
        return visit != null && visit.refusedBy() != null && status >= HttpServletResponse.SC_BAD_REQUEST;
    }

    static void setUsed(HttpServletRequest request, String limit, double cost) {
        for (Ending ending = (Ending) request.getAttribute(ATTRIBUTE); ending != null; ending = ending.outer) {
            ending.told.add(limit);
            ending.limits.stream().filter(one -> one.getKey().limit().equals(limit)).forEach(one -> one.getValue().used(cost));
        }
    }

    /** Makes a request that a route's limit refuses free for the filters before it. */
    static void refund(HttpServletRequest request) {
        for (Ending ending = (Ending) request.getAttribute(ATTRIBUTE); ending != null; ending = ending.outer) {
            ending.isRefused = true;
            ending.failure = Outcome.IGNORE;
        }
    }

    /** {@code seen} is the handler's response. The servlet API has no exception for a visitor who has left, so these are known by name. */
    void failed(Throwable error, HttpServletResponse seen) {
        awaitsErrorPage = !seen.isCommitted();
        boolean hasLeft = isCausedBy(error, List.of("ClientAbortException", "EofException", "AsyncRequestNotUsableException"));
        failure = hasLeft ? Outcome.LEFT : Outcome.IGNORE;
    }

    private static boolean isCausedBy(Throwable error, List<String> classNames) {
        return Stream.iterate(error, Objects::nonNull, Throwable::getCause).limit(CAUSES_MAX)
                .anyMatch(cause -> classNames.contains(cause.getClass().getSimpleName()));
    }

    /** Whether the connection goes on as a WebSocket, whose end the servlet API does not tell, and a limit may have given it a slot. */
    boolean missesSocket() {
        return response.getStatus() == HttpServletResponse.SC_SWITCHING_PROTOCOLS
                && limits.stream().anyMatch(one -> one.getValue().mayHoldSlot());
    }

    /** For a request that has become asynchronous. */
    void follow(HttpServletRequest request) {
        context = request.getAsyncContext();
        context.addListener(this);
        if (serverless && !JettyStream.beforeEnd(request, this::end)) {
            endsAtTimeout = request::isAsyncStarted; // unless a listener has answered, Tomcat sends its error page before onComplete
        }
        if (!limits.isEmpty()) {
            watch(request, false);
        }
    }

    /** After a failed write, Tomcat sometimes abandons a request and tells no listener. It gets a second to do so. */
    private void watch(HttpServletRequest request, boolean wasBroken) {
        IN_A_SECOND.execute(() -> {
            if (ended.get()) {
                return;
            }
            boolean isBroken = isBroken(request);
            if (wasBroken && isBroken) {
                failure = Outcome.LEFT;
                end(HttpServletResponse.SC_OK); // the response may belong to another request by now
            } else {
                watch(request, isBroken);
            }
        });
    }

    private boolean isBroken(HttpServletRequest request) {
        try {
            context.getTimeout();
            return request.getAttribute(RequestDispatcher.ERROR_EXCEPTION) instanceof IOException;
        } catch (RuntimeException recycled) {
            return true;
        }
    }

    void end() {
        int status = response.getStatus();
        if (status == HttpServletResponse.SC_SERVICE_UNAVAILABLE && RateLimitFilter.SERVER_BUSY.equals(response.getHeader("Brigade-Reason"))) {
            failure = Outcome.IGNORE; // the answer of a later limiter
        }
        end(status);
    }

    private void end(int status) {
        if (ended.getAndSet(true)) {
            return;
        }
        isRefused |= isRefusedByGate(status);
        Outcome outcome = outcomeOf(status);
        boolean hasFailed = awaitsErrorPage || status >= HttpServletResponse.SC_INTERNAL_SERVER_ERROR;
        boolean isFree = !hasFailed && status >= HttpServletResponse.SC_MULTIPLE_CHOICES;
        List<CompletableFuture<?>> settlements = new ArrayList<>();
        for (Map.Entry<Request, Running> one : limits) {
            if (isRefused || isFree && one.getKey().reserve() && !told.contains(one.getKey().limit())) { // the framework may have answered
                one.getValue().used(0);
            } else if (hasFailed) {
                one.getValue().failed();
            }
            settlements.add(settle(one.getKey(), one.getValue(), outcome, isRefused || hasFailed));
        }
        if (serverless) {
            settlements.forEach(CompletableFuture::join);
            if (isRefused || hasFailed || limits.stream().anyMatch(one -> !one.getValue().decision().decided())) {
                client.flush();
            }
        }
    }

    private CompletableFuture<?> settle(Request request, Running running, Outcome outcome, boolean mayBeRefunded) {
        CompletableFuture<?> settlement = running.end(outcome);
        if (!request.key().isEmpty() && running.mayHoldSlot()) {
            Freeing.note(request, Freeing.SLOT, settlement);
        }
        if (!request.key().isEmpty() && running.decision().reservation() != null && (request.reserve() || mayBeRefunded)) {
            Freeing.note(request, Freeing.TOKENS, settlement);
        } else if (!request.key().isEmpty() && mayBeRefunded && running.decision().decided() && running.decision().call() != null) {
            Freeing.noteQueued(request, client::flush);
        }
        return settlement;
    }

    @Override
    public void onComplete(AsyncEvent event) {
        end();
    }

    @Override
    public void onTimeout(AsyncEvent event) {
        failure = Outcome.OVERLOAD;
        if (endsAtTimeout.getAsBoolean()) {
            awaitsErrorPage = !response.isCommitted();
            end();
        }
    }

    @Override
    public void onError(AsyncEvent event) {
        failure = event.getThrowable() instanceof IOException ? Outcome.LEFT : Outcome.IGNORE;
    }

    @Override
    public void onStartAsync(AsyncEvent event) {
        context = event.getAsyncContext();
        context.addListener(this); // a new cycle forgets its listeners
    }
}
