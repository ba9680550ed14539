package brigade.servlet;

import static java.nio.charset.StandardCharsets.UTF_8;

import brigade.Arrival;
import brigade.Client;
import brigade.Decision;
import brigade.Decisions;
import brigade.Outcome;
import brigade.Request;
import brigade.RequestException;
import brigade.Running;
import brigade.Visit;
import jakarta.servlet.DispatcherType;
import jakarta.servlet.Filter;
import jakarta.servlet.FilterChain;
import jakarta.servlet.ServletException;
import jakarta.servlet.ServletRequest;
import jakarta.servlet.ServletResponse;
import jakarta.servlet.http.HttpServletRequest;
import jakarta.servlet.http.HttpServletResponse;
import java.io.IOException;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicBoolean;
import java.util.concurrent.atomic.AtomicLong;
import java.util.function.Function;
import java.util.function.IntSupplier;
import java.util.function.Predicate;

/** Asks all its limits together before each request. Either all admit it, or none is charged. Each setting returns a changed copy. */
public final class RateLimitFilter implements Filter {
    /** The reason of a refusal by the node's ceiling: this server is full, not the visitor's quota. */
    static final String SERVER_BUSY = "server_busy";

    private static final String POOL_BUSY = "pool_busy";
    private static final String VISIT = Visit.class.getName(); // of a request's attribute
    private static final int TOO_MANY_REQUESTS = 429;
    private static final int HASHED_FROM = 64 << 10; // a longer key is sent as its hash
    private static final int KEYS_MAX = 200 << 10; // bytes of all keys, so that they fit into one command
    private static final int PRIORITY_MAX = 128;
    private static final int ASKS_MAX = 4; // for a request whose key keeps getting slots or tokens back
    private static final int NAME_SHOWN = 64; // characters of a limit's name in a node's NOPERM
    private static final long SAID_AGAIN_AFTER = Duration.ofMinutes(1).toNanos();
    private static final Decisions NEVER = new Decisions(true, false, -2, null, null, List.of(), Map.of());
    private static final Decisions UNCOUNTED = new Decisions(true, true, -1, null, null, List.of(), Map.of());
    // For the whole program, because a route's limit may have another client than the filter before it.
    private static volatile boolean hasRouteLimits;

    /** Each is logged once a minute at most. */
    private enum Trouble { LIMIT, CUSTOMER, REFUSAL }

    private final Client client;
    private final List<Limit> limits;
    private final Predicate<HttpServletRequest> skips;
    private final LimitHeaders headers;
    private final Refusal refusal;
    private final boolean serverless;
    private final Function<HttpServletRequest, String> route;
    private final boolean isForRoute;
    private final Function<HttpServletRequest, String> customer;
    private final String heldName = Held.class.getName() + System.identityHashCode(this); // of a request's attribute
    private final Preflights preflights = new Preflights();
    private final MissingKeys missingKeys = new MissingKeys();
    private final AtomicBoolean toldOfSockets = new AtomicBoolean();
    private final Map<Trouble, AtomicLong> saidAt = new ConcurrentHashMap<>();
    private volatile IntSupplier threadless;

    public RateLimitFilter(Client client, List<Limit> limits) {
        this(client, List.copyOf(limits), request -> false, LimitHeaders.DEFAULT, Refusal.PLAIN, false, request -> null, false, request -> null);
        if (limits.isEmpty()) {
            throw new IllegalArgumentException("expected at least one limit");
        }
    }

    private RateLimitFilter(Client client, List<Limit> limits, Predicate<HttpServletRequest> skips, LimitHeaders headers, Refusal refusal,
            boolean serverless, Function<HttpServletRequest, String> route, boolean isForRoute, Function<HttpServletRequest, String> customer) {
        this.client = client;
        this.limits = limits;
        this.skips = skips;
        this.headers = headers;
        this.refusal = refusal;
        this.serverless = serverless || System.getenv("AWS_LAMBDA_FUNCTION_NAME") != null;
        this.route = route;
        this.isForRoute = isForRoute;
        this.customer = customer;
    }

    /** Adds what is not limited: paths within the application, such as /health or one that ends in an asterisk, and methods. */
    public RateLimitFilter skip(List<String> rules) {
        return skip(Skips.of(rules));
    }

    public RateLimitFilter skip(Predicate<HttpServletRequest> rule) {
        return new RateLimitFilter(client, limits, skips.or(rule), headers, refusal, serverless, route, isForRoute, customer);
    }

    /** Whether responses have RateLimit and RateLimit-Policy. */
    public RateLimitFilter headers(boolean value) {
        return with(new LimitHeaders(value, headers.xRateLimit(), headers.unix()));
    }

    /** Whether responses have X-RateLimit-Limit, -Remaining and -Reset. */
    public RateLimitFilter xRateLimit(boolean value) {
        return with(new LimitHeaders(headers.standard(), value, headers.unix()));
    }

    /** Whether they have these, with a Unix time in seconds as Reset. */
    public RateLimitFilter xRateLimitUnix(boolean value) {
        return with(new LimitHeaders(headers.standard(), headers.xRateLimit(), value));
    }

    private RateLimitFilter with(LimitHeaders value) {
        return new RateLimitFilter(client, limits, skips, value, refusal, serverless, route, isForRoute, customer);
    }

    public RateLimitFilter refusal(Refusal value) {
        return new RateLimitFilter(client, limits, skips, headers, value, serverless, route, isForRoute, customer);
    }

    /** Whether the process may be frozen once it has answered, so that a request waits for its settlements. Always so in AWS Lambda. */
    public RateLimitFilter serverless(boolean value) {
        return new RateLimitFilter(client, limits, skips, headers, refusal, value, route, isForRoute, customer);
    }

    /** Names the kind of a request for a ceiling, such as {@code GET /users/{id}}. If it returns null, that is guessed from the path. */
    public RateLimitFilter route(Function<HttpServletRequest, String> value) {
        return new RateLimitFilter(client, limits, skips, headers, refusal, serverless, value, isForRoute, customer);
    }

    /** Names those among whom a gate shares its places. If it returns null, the customer is the visitor's address. */
    public RateLimitFilter customer(Function<HttpServletRequest, String> value) {
        return new RateLimitFilter(client, limits, skips, headers, refusal, serverless, route, isForRoute, value);
    }

    /** Makes it the limit of the routes for which it is registered: the quotas of earlier filters do not bill a request that it refuses. */
    public RateLimitFilter forRoute() {
        hasRouteLimits = true;
        return new RateLimitFilter(client, limits, skips, headers, refusal, serverless, route, true, customer);
    }

    /**
     * A filter to register before all that may read the database, such as a login or a store of sessions. Their checkouts then belong to the
     * request: gates order them, and may refuse it. Spring Boot registers it by itself.
     */
    public Filter entrance() {
        return (in, out, chain) -> {
            if (Visit.isWanted() && in instanceof HttpServletRequest request && out instanceof HttpServletResponse response
                    && request.getDispatcherType() == DispatcherType.REQUEST && !isSkippedEarly(request)) {
                enter(request, response, chain);
            } else {
                chain.doFilter(in, out);
            }
        };
    }

    private boolean isSkippedEarly(HttpServletRequest request) {
        try {
            return skips.test(request);
        } catch (RuntimeException needsLogin) {
            return false;
        }
    }

    /** Tells a request's total cost so far to a limit that reserves or has slots. The last one counts. One below 0 or above 1e12 is ignored. */
    public static void setUsed(HttpServletRequest request, String limit, double cost) {
        if (Running.isCost(cost)) {
            Ending.setUsed(request, limit, cost);
        }
    }

    @Override
    public void doFilter(ServletRequest anyRequest, ServletResponse anyResponse, FilterChain chain) throws IOException, ServletException {
        if (anyRequest instanceof HttpServletRequest request && anyResponse instanceof HttpServletResponse response
                && request.getDispatcherType() == DispatcherType.REQUEST) {
            if (skips.test(request)) {
                if (Visit.isWanted() && GatedResponse.retireEarly(request)) {
                    request.removeAttribute(VISIT);
                }
                chain.doFilter(request, response);
            } else if (Visit.isWanted()) {
                enter(request, response, (in, out) -> limit(request, response, chain)); // a key may read the database
            } else {
                limit(request, response, chain);
            }
        } else if (anyRequest.getDispatcherType() == DispatcherType.ASYNC) {
            FilterChain rest = gated(chain, (Visit) anyRequest.getAttribute(VISIT));
            if (anyRequest.getAttribute(heldName) instanceof Held held) {
                held.resume(anyRequest, anyResponse, rest);
            } else {
                rest.doFilter(anyRequest, anyResponse);
            }
        } else {
            chain.doFilter(anyRequest, anyResponse);
        }
    }

    private void limit(HttpServletRequest request, HttpServletResponse response, FilterChain chain) throws IOException, ServletException {
        // Every request passes here, and a stream costs a JVM that is not warm yet many times a loop.
        boolean isWanted = false;
        for (Limit limit : limits) {
            isWanted |= client.wantsArrival(limit.name());
        }
        guard(limits, Preflights.isOne(request), isWanted ? Arrivals.of(request, route, serverless) : null, request, response, chain);
    }

    /** A request has one visit, however many filters it passes. */
    private void enter(HttpServletRequest request, HttpServletResponse response, FilterChain chain) throws IOException, ServletException {
        if (threadless == null) {
            threadless = ServerThreads.queueOf(request);
        }
        Visit earlier = (Visit) request.getAttribute(VISIT);
        Visit visit = earlier != null ? earlier : new Visit(Arrivals.visitorOf(request), threadless, () -> hasAnswered(response));
        visit.introduceBy(() -> introduce(visit, request));
        if (earlier == null) {
            request.setAttribute(VISIT, visit);
            gatedResponse(request, response, visit).runEarly(request, chain);
        } else {
            chain.doFilter(request, response);
        }
    }

    private static boolean hasAnswered(HttpServletResponse response) {
        try {
            return response.isCommitted();
        } catch (RuntimeException recycled) { // a Callable may outlive its request
            return true;
        }
    }

    /** Describes a request whose first checkout precedes the decision. The application's functions may need a login that is under way. */
    private void introduce(Visit visit, HttpServletRequest request) {
        List<Runnable> questions = new ArrayList<>();
        limits.forEach(limit -> questions.add(() ->
                visit.describe(null, limit.skip().test(request) ? "" : Objects.toString(limit.priority().apply(request), ""))));
        questions.add(() -> visit.describe(customer.apply(request), ""));
        for (Runnable question : questions) {
            try {
                question.run();
            } catch (RuntimeException e) {
                if (visit.failsWith(e)) {
                    throw e;
                }
            }
        }
    }

    /** Returns the request's visit, or null in a program without gates. */
    private Visit describe(HttpServletRequest request, List<Request> requests) {
        if (!Visit.isWanted() || !(request.getAttribute(VISIT) instanceof Visit visit)) {
            return null;
        }
        visit.introduceBy(null);
        requests.forEach(one -> visit.describe(null, one.priority()));
        try {
            visit.describe(customer.apply(request), "");
        } catch (RuntimeException e) {
            if (visit.failsWith(e)) {
                throw e;
            }
            // The message may name the customer.
            complain(Trouble.CUSTOMER, "`customer` has failed, so the address counts: " + e.getClass().getName(), null);
        }
        if (!requests.isEmpty()) {
            visit.renew(requests.stream().map(Request::priority).filter(name -> !name.isEmpty()).findFirst().orElse(""));
        }
        GatedResponse.retireEarly(request);
        return visit;
    }

    private GatedResponse gatedResponse(HttpServletRequest request, HttpServletResponse response, Visit visit) {
        return new GatedResponse(response, visit, (real, limit) ->
                answer(request, real, new Decisions(true, false, 1000, limit, POOL_BUSY, List.of(), Map.of())));
    }

    private FilterChain gated(FilterChain chain, Visit visit) {
        return visit == null ? chain : (in, out) -> gatedResponse((HttpServletRequest) in, (HttpServletResponse) out, visit).run(in, chain);
    }

    private void guard(List<Limit> asked, boolean exemptsKeyless, Arrival arrival, HttpServletRequest request, HttpServletResponse response,
            FilterChain chain) throws IOException, ServletException {
        List<Request> requests = new ArrayList<>();
        List<Limit> exempt = new ArrayList<>();
        for (Limit limit : asked) {
            if (limit.skip().test(request)) {
                continue;
            }
            String key = limit.keyOf(request);
            if (Limit.NO_KEY.equals(key) && exemptsKeyless) {
                exempt.add(limit);
            } else {
                requests.add(limit.requestFor(request, key));
            }
        }
        Visit visit = describe(request, requests);
        long begun = System.nanoTime();
        Decisions decisions = requests.isEmpty() ? UNCOUNTED : decide(requests, arrival);
        missingKeys.note(requests, decisions);
        if (serverless && (decisions.decided() || !decisions.admitted())) { // a request that is let in undecided does so when it ends
            client.flush();
        }
        if (!SERVER_BUSY.equals(decisions.reason())) {
            headers.show(asked, decisions, request, response);
        }
        if (!decisions.admitted()) {
            refuse(request, response, decisions);
            return;
        }
        List<Map.Entry<Request, Running>> running = new ArrayList<>();
        boolean isLocal = true;
        for (int i = 0; i < decisions.results().size(); i++) {
            isLocal &= "local".equals(decisions.results().get(i).source());
            running.add(Map.entry(requests.get(i), client.begin(requests.get(i).limit(), decisions.results().get(i), arrival)));
        }
        // A node admits from its share at once, so the answer has waited for this process. Other decisions take time of their own.
        if (isLocal) {
            running.forEach(one -> one.getValue().backdate(Duration.ofNanos(System.nanoTime() - begun)));
        }
        Ending ending = Ending.attach(request, response, running, client, serverless, visit);
        running.forEach(one -> one.getValue().keepSlot(one.getKey()));
        FilterChain rest = exempt.isEmpty() ? chain
                : (in, out) -> tryOut(exempt, arrival, (HttpServletRequest) in, (HttpServletResponse) out, chain);
        boolean holds = serverless && decisions.results().stream().anyMatch(one -> one.reservation() != null || one.call() != null || !one.decided());
        serve(request, response, TightestSets.watching(gated(rest, visit)), ending, holds);
    }

    private void serve(HttpServletRequest request, HttpServletResponse response, FilterChain rest, Ending ending, boolean holds)
            throws IOException, ServletException {
        KeptOpen kept = holds ? new KeptOpen(request, response) : null;
        boolean endsLater = false;
        try {
            if (holds) {
                kept.run(rest);
            } else {
                rest.doFilter(request, response);
            }
            if (!request.isAsyncStarted() && ending.missesSocket() && !toldOfSockets.getAndSet(true)) {
                log(System.Logger.Level.WARNING, "a filter sees only the handshake of a WebSocket, and frees any slot after it. "
                        + "To bound the open ones, hold a slot in the endpoint, with Client.begin and keepSlot", null);
            }
            if (request.isAsyncStarted()) {
                if (holds) {
                    request.setAttribute(heldName, new Held(kept, ending));
                }
                ending.follow(request);
                endsLater = true;
            }
        } catch (Throwable e) {
            ending.failed(e, holds ? kept : response);
            if (!(serverless && e instanceof Preflights.Stopped)) { // the container would spoil the answer that was kept open
                throw e;
            }
        } finally {
            if (!endsLater) {
                ending.end();
                if (holds) {
                    kept.release();
                }
            }
        }
    }

    /** A response that is kept open beyond its first dispatch. */
    private record Held(KeptOpen kept, Ending ending) {
        /** After an exception, the container would put its error page in place of an answer that it has not seen committed. */
        void resume(ServletRequest request, ServletResponse response, FilterChain chain) throws IOException, ServletException {
            try {
                chain.doFilter(request, response);
            } catch (Throwable e) {
                ending.failed(e, kept);
                throw e;
            } finally {
                if (!request.isAsyncStarted()) {
                    ending.end();
                    kept.release();
                }
            }
        }
    }

    private void tryOut(List<Limit> exempt, Arrival arrival, HttpServletRequest request, HttpServletResponse response, FilterChain chain)
            throws IOException, ServletException {
        if (!preflights.tryOut(request, response, chain, () -> charge(exempt, request))) {
            guard(exempt, false, arrival, request, response, chain);
        }
    }

    /** Returns whether all have admitted a served preflight. Each is asked by itself, so that one that refuses spares no other. */
    private boolean charge(List<Limit> exempt, HttpServletRequest request) {
        boolean isPaid = true;
        for (Limit limit : exempt) {
            double cost = limit.cost().applyAsDouble(request);
            Request wanted = Request.of(limit.name()).key(Limit.NO_KEY).cost(Running.isCost(cost) ? cost : 1);
            try {
                Decisions decisions = client.acquireAll(List.of(wanted));
                if (decisions.admitted()) {
                    decisions.results().forEach(one -> client.begin(limit.name(), one).end(Outcome.IGNORE));
                }
                isPaid &= decisions.admitted();
            } catch (RequestException e) {
                complain(e.getMessage());
                isPaid = false;
            }
        }
        return isPaid;
    }

    /** A deleted limit must not take the site down. But what a visitor may have chosen must not get that visitor in. */
    private Decisions decide(List<Request> requests, Arrival arrival) throws ServletException {
        int keyBytes = 0;
        int longestPriority = 0;
        for (Request one : requests) {
            if (!Running.isCost(one.cost())) {
                throw new ServletException("brigade: expected a cost from 0 to 1e12");
            }
            int size = one.key().getBytes(UTF_8).length;
            keyBytes += size <= HASHED_FROM ? size : 0;
            longestPriority = Math.max(longestPriority, one.priority().length());
        }
        if (keyBytes > KEYS_MAX || longestPriority > PRIORITY_MAX) {
            return NEVER;
        }
        try {
            return acquire(requests, arrival);
        } catch (RequestException e) {
            complain(e.getMessage());
            boolean isForbiddenKey = e.code().equals("NOPERM") && e.getMessage().contains(" may not use the key ");
            if (isForbiddenKey || e.getMessage().startsWith("the PRIORITY is none")) {
                return NEVER;
            }
            for (int at = 0; at < requests.size() && requests.size() > 1; at++) {
                if (isAbout(e.getMessage(), requests.get(at).limit())) {
                    return decideWithout(at, requests, arrival);
                }
            }
            return undecided(requests);
        }
    }

    /** Whether a node's error is about this one of several limits. */
    private static boolean isAbout(String error, String limit) {
        String shown = limit.length() <= NAME_SHOWN ? limit : limit.substring(0, NAME_SHOWN) + "...";
        return error.endsWith(" (limit " + limit + ")") || error.contains(" may not use the limit '" + shown + "'");
    }

    /**
     * A limit that the nodes reject is undecided, and the others are asked without it. The client answers for the rejected one first,
     * because the others could not take back their charge if it refused.
     */
    private Decisions decideWithout(int at, List<Request> requests, Arrival arrival) throws ServletException {
        List<Request> usable = new ArrayList<>(requests);
        Decisions own = undecided(List.of(usable.remove(at)));
        if (!own.admitted()) {
            return own;
        }
        Decisions others = decide(usable, arrival);
        if (!others.admitted()) {
            client.settle(own.results().get(0), 0, Outcome.IGNORE);
        }
        List<Decision> results = new ArrayList<>(others.results());
        if (results.size() == usable.size()) { // a refusal may have none
            results.addAll(at, own.results());
        }
        return new Decisions(others.decided(), others.admitted(), others.retryAfterMs(), others.refusedBy(), others.reason(), results,
                others.headers());
    }

    /** The reports wait for the request's end, since it may fail or be refused. */
    private Decisions undecided(List<Request> requests) {
        return client.undecidedAll(requests.stream().map(one -> one.reserve(true)).toList());
    }

    /** Whether this server is full, not the visitor's quota. */
    static boolean isBusy(String reason) {
        return SERVER_BUSY.equals(reason) || POOL_BUSY.equals(reason);
    }

    /** Asks again after `no_slot` or `empty` if a settlement for that key was under way. */
    private Decisions acquire(List<Request> requests, Arrival arrival) {
        long ends = System.nanoTime() + TimeUnit.MILLISECONDS.toNanos(client.options().timeoutMs());
        for (int asks = 1;; asks++) {
            long asked = System.nanoTime();
            Decisions decisions = client.acquireRefundable(requests, arrival, hasRouteLimits || Visit.isWanted());
            if (asks == ASKS_MAX || decisions.admitted() || !decisions.decided() || requests.stream()
                    .noneMatch(one -> one.limit().equals(decisions.refusedBy()) && Freeing.hasFreed(one, decisions.reason(), asked, ends))) {
                return decisions;
            }
        }
    }

    private void refuse(HttpServletRequest request, HttpServletResponse response, Decisions decisions) throws IOException {
        if (isForRoute) {
            Ending.refund(request);
        }
        if (!response.isCommitted()) { // or a filter before this one has answered
            answer(request, TightestSets.watched(request, response), decisions);
        }
    }

    private void answer(HttpServletRequest request, HttpServletResponse response, Decisions decisions) throws IOException {
        setHead(response, decisions);
        try {
            refusal.write(request, response, decisions);
        } catch (IOException | RuntimeException e) {
            if (response.isCommitted()) {
                throw e;
            }
            complain(Trouble.REFUSAL, "`refusal` has failed, so the default is sent", e);
            GatedResponse.dropBody(response);
            setHead(response, decisions);
            Refusal.PLAIN.write(request, response, decisions);
        }
    }

    private static void setHead(HttpServletResponse response, Decisions decisions) {
        boolean isLimited = (decisions.decided() || decisions.reason() != null) && !isBusy(decisions.reason());
        response.setStatus(isLimited ? TOO_MANY_REQUESTS : HttpServletResponse.SC_SERVICE_UNAVAILABLE);
        if (decisions.retryAfterMs() >= 0) {
            response.setHeader("Retry-After", Long.toString(LimitHeaders.retryAfter(decisions)));
        }
        if (decisions.refusedBy() != null) {
            response.setHeader("Brigade-Limit", decisions.refusedBy());
        }
        if (decisions.reason() != null) {
            response.setHeader("Brigade-Reason", decisions.reason());
        }
        response.setHeader("X-Content-Type-Options", "nosniff");
    }

    private void complain(String what) {
        complain(Trouble.LIMIT, what, null);
    }

    private void complain(Trouble trouble, String what, Throwable cause) {
        long now = System.nanoTime();
        AtomicLong said = saidAt.computeIfAbsent(trouble, first -> new AtomicLong(now - SAID_AGAIN_AFTER));
        long last = said.get();
        if (now - last >= SAID_AGAIN_AFTER && said.compareAndSet(last, now)) {
            log(System.Logger.Level.ERROR, what, cause);
        }
    }

    private void log(System.Logger.Level level, String what, Throwable cause) {
        System.getLogger("brigade").log(level, "limit " + String.join(", ", limits.stream().map(Limit::name).toList()) + ": " + what, cause);
    }
}
