import brigade.AsyncClient;
import brigade.Client;
import brigade.Decision;
import brigade.Decisions;
import brigade.Options;
import brigade.Outcome;
import brigade.Request;
import brigade.RequestException;
import brigade.Running;
import brigade.Visitors;
import com.google.gson.FieldNamingPolicy;
import com.google.gson.Gson;
import com.google.gson.GsonBuilder;
import com.google.gson.JsonElement;
import com.google.gson.JsonObject;
import com.google.gson.JsonParser;
import java.io.BufferedReader;
import java.io.FileInputStream;
import java.io.InputStreamReader;
import java.io.InterruptedIOException;
import java.nio.charset.StandardCharsets;
import java.security.KeyStore;
import java.security.cert.CertificateFactory;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.Queue;
import java.util.concurrent.CancellationException;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.ConcurrentLinkedQueue;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.TimeoutException;
import java.util.concurrent.atomic.AtomicBoolean;
import java.util.concurrent.locks.LockSupport;
import java.util.function.IntConsumer;
import java.util.stream.IntStream;
import javax.net.ssl.SSLContext;
import javax.net.ssl.TrustManagerFactory;

/** Does with the Java client what a test says: one JSON object a line, and one as the answer. */
final class Driver {
    private static final Gson JSON = new GsonBuilder().serializeNulls()
            .setFieldNamingPolicy(FieldNamingPolicy.LOWER_CASE_WITH_UNDERSCORES).create();
    private static final Map<String, Exception> FAILURES = Map.of("own type", new TimeoutException() { },
            "wrapped", new RuntimeException(new InterruptedIOException("timeout")), "other", new InterruptedIOException());

    /** A line's fields. */
    private record Told(JsonObject fields) {
        boolean has(String name) {
            return fields.has(name) && !fields.get(name).isJsonNull();
        }

        String text(String name) {
            return has(name) ? fields.get(name).getAsString() : null;
        }

        double number(String name, double usual) {
            return has(name) ? fields.get(name).getAsDouble() : usual;
        }

        int whole(String name, int usual) {
            return (int) number(name, usual);
        }

        boolean flag(String name) {
            return has(name) && fields.get(name).getAsBoolean();
        }

        List<String> texts(String name) {
            JsonElement value = fields.get(name);
            return value.isJsonArray() ? value.getAsJsonArray().asList().stream().map(JsonElement::getAsString).toList() : List.of(text(name));
        }

        Request request() {
            return new Request(text("limit"), text("key"), number("cost", 1), whole("wait_ms", 0), text("priority"), flag("reserve"),
                    text("id"), flag("charge"));
        }

        Options.Undecided undecided() {
            return has("undecided") ? Options.Undecided.valueOf(text("undecided").toUpperCase(Locale.ROOT)) : null;
        }
    }

    private final Queue<Integer> order = new ConcurrentLinkedQueue<>(); // in which the jobs of a batch were admitted
    private Client client;
    private List<Decision> reserved;
    private List<CompletableFuture<Decision>> waiting;

    public static void main(String[] arguments) throws Exception {
        Driver driver = new Driver();
        BufferedReader in = new BufferedReader(new InputStreamReader(System.in, StandardCharsets.UTF_8));
        for (String line = in.readLine(); line != null; line = in.readLine()) {
            long begun = System.nanoTime();
            Object answer;
            try {
                answer = driver.obey(new Told(JsonParser.parseString(line).getAsJsonObject()));
            } catch (RequestException e) {
                answer = Map.of("request_error", e.code(), "message", e.getMessage());
            }
            JsonObject fields = JSON.toJsonTree(answer).getAsJsonObject();
            fields.addProperty("ms", (System.nanoTime() - begun) / 1e6);
            System.out.println(JSON.toJson(fields));
        }
    }

    private Object obey(Told told) throws Exception {
        return switch (told.text("do")) {
            case "open" -> open(told);
            case "acquire" -> {
                Decision decision = client.withUndecided(told.undecided()).acquire(told.request());
                reserved = told.flag("reserve") || !decision.decided() ? List.of(decision) : reserved;
                yield decision;
            }
            case "acquire_all" -> {
                Decisions decisions = client.withUndecided(told.undecided()).acquireAll(parts(told));
                reserved = decisions.results();
                yield decisions;
            }
            case "peek" -> client.peek(told.request());
            case "throttle" -> client.throttle(told.text("key"), told.whole("max_burst", 0), told.whole("count", 0),
                    told.whole("period", 0), told.whole("quantity", 1));
            case "cancel" -> Map.of("cancelled", cancel(told));
            case "renew" -> Map.of("hold_ms", client.renew(reserved.get(0)));
            case "pause" -> Map.of("paused_ms", client.pause(told.text("limit"), told.whole("for_ms", 0), told.text("key")));
            case "call" -> call(told);
            case "failing_call" -> client.async().call(told.request(), running -> CompletableFuture.failedFuture(FAILURES.get(told.text("error"))))
                    .exceptionally(error -> Map.of()).join();
            case "addresses" -> Map.of("keys", told.texts("keys").stream().map(Visitors.DIRECT::key).toList());
            case "visitor" -> Map.of("key", Visitors.DIRECT.proxies(told.text("proxies")).ipv4Prefix(told.whole("ipv4_prefix", 32))
                    .ipv6Prefix(told.whole("ipv6_prefix", 64)).key(told.text("peer"), told.texts("forwarded_for")));
            case "close" -> {
                client.close();
                yield Map.of();
            }
            case "settle" -> reserved.stream().map(one -> client.settle(one, told.number("cost", one.cost()),
                    told.has("outcome") ? Outcome.valueOf(told.text("outcome").toUpperCase(Locale.ROOT)) : null)).toList().get(0);
            case "settle_at_exit" -> { // as a graceful shutdown does
                Runtime.getRuntime().addShutdownHook(new Thread(() -> {
                    LockSupport.parkNanos(TimeUnit.MILLISECONDS.toNanos(told.whole("after_ms", 0)));
                    client.settle(reserved.get(0), told.number("cost", 0));
                    client.close();
                }));
                yield Map.of();
            }
            case "counts" -> client.counts();
            case "burst" -> Map.of("decided", IntStream.range(0, told.whole("requests", 0))
                    .mapToObj(i -> client.async().acquire(told.request())).toList().stream().filter(one -> one.join().decided()).count());
            case "begin_waiting" -> {
                waiting = IntStream.range(0, told.whole("requests", 0)).mapToObj(i -> client.async().acquire(told.request())).toList();
                yield Map.of();
            }
            case "end_waiting" -> Map.of("decisions", waiting.stream().map(CompletableFuture::join).toList());
            case "begin_batch" -> beginBatch(told);
            case "begin_all" -> {
                client.async().acquireAll(parts(told));
                yield Map.of();
            }
            case "end_batch" -> Map.of("decisions", waiting.stream().map(CompletableFuture::join).toList(), "order", order);
            case "reset" -> Map.of("reset", client.reset(told.text("limit"), told.text("key")));
            case "each" -> each(told);
            case "load" -> load(told);
            default -> throw new IllegalArgumentException(told.text("do"));
        };
    }

    private Object open(Told told) throws Exception {
        Options options = Options.DEFAULT.timeoutMs(told.whole("timeout_ms", 80)).token(told.text("token")).reasons(told.flag("reasons"))
                .fallback(told.text("fallback"))
                .routeKeys(!told.has("route_keys") || told.flag("route_keys"));
        if (told.has("undecided")) {
            options = options.undecided(told.undecided());
        }
        Map<String, String> rates = new HashMap<>();
        if (told.has("local_rates")) {
            told.fields().getAsJsonObject("local_rates").asMap().forEach((limit, rate) -> rates.put(limit, rate.getAsString()));
        }
        options = options.tls(told.has("tls_ca") ? trusting(told.text("tls_ca")) : null);
        SSLContext fallbackTls = told.has("fallback_ca") ? trusting(told.text("fallback_ca")) : null;
        try {
            client = new Client(String.join(",", told.texts("nodes")), options, fallbackTls);
            rates.forEach(client::setLocalRate);
        } catch (IllegalArgumentException e) {
            if (rates.isEmpty()) {
                throw e;
            }
            return Map.of("invalid", e.getMessage());
        }
        return Map.of();
    }

    private static List<Request> parts(Told told) {
        return told.fields().getAsJsonArray("parts").asList().stream()
                .map(part -> new Told(part.getAsJsonObject()).request().waitMs(told.whole("wait_ms", 0))).toList();
    }

    private Object beginBatch(Told told) {
        AsyncClient asked = client.async();
        List<String> keys = told.texts("keys");
        order.clear();
        waiting = IntStream.range(0, keys.size()).mapToObj(i -> asked.acquire(told.request().key(keys.get(i))
                .cost(told.has("costs") ? Double.parseDouble(told.texts("costs").get(i)) : 1)).thenCompose(decision -> {
            if (decision.admitted()) {
                order.add(i);
            }
            return asked.settle(decision).thenApply(settled -> decision);
        })).toList();
        return Map.of();
    }

    private static SSLContext trusting(String path) throws Exception {
        KeyStore store = KeyStore.getInstance(KeyStore.getDefaultType());
        store.load(null, null);
        try (FileInputStream file = new FileInputStream(path)) {
            store.setCertificateEntry("nodes", CertificateFactory.getInstance("X.509").generateCertificate(file));
        }
        TrustManagerFactory trust = TrustManagerFactory.getInstance(TrustManagerFactory.getDefaultAlgorithm());
        trust.init(store);
        SSLContext context = SSLContext.getInstance("TLS");
        context.init(null, trust.getTrustManagers(), null);
        return context;
    }

    /** A request that waits is interrupted, and the future of another times out. */
    private boolean cancel(Told told) throws InterruptedException {
        if (!told.has("wait_ms")) {
            return client.async().acquire(told.request()).orTimeout(told.whole("after_ms", 0), TimeUnit.MILLISECONDS)
                    .handle((decision, error) -> error != null).join();
        }
        AtomicBoolean cancelled = new AtomicBoolean();
        Thread caller = new Thread(() -> {
            try {
                client.acquire(told.request());
            } catch (CancellationException e) {
                cancelled.set(Thread.currentThread().isInterrupted());
            }
        });
        caller.start();
        caller.join(told.whole("after_ms", 0));
        caller.interrupt();
        caller.join();
        return cancelled.get();
    }

    /** A long call blocks, and a short one uses futures. */
    private Object call(Told told) throws InterruptedException {
        if (told.has("seconds")) {
            return client.withUndecided(told.undecided()).call(told.request(), running -> {
                Thread.sleep((long) (1000 * told.number("seconds", 0)));
                return used(running, told);
            });
        }
        return client.async().call(told.request(), running -> CompletableFuture.supplyAsync(() -> used(running, told))).join();
    }

    private static Object used(Running running, Told told) {
        running.used(told.number("used", running.decision().cost()));
        return Map.of();
    }

    private Object each(Told told) throws InterruptedException {
        Queue<String> keys = new ConcurrentLinkedQueue<>(told.texts("keys"));
        Map<String, Integer> nodes = new ConcurrentHashMap<>();
        Request request = told.has("limit") ? told.request() : null;
        boolean peeks = told.flag("peek");
        double begun = cpuSeconds();
        inThreads(told.whole("workers", 1), worker -> {
            for (String key = keys.poll(); key != null; key = keys.poll()) {
                Decision decision = request == null ? client.throttle(key, 999, 1000, 1, 1)
                        : peeks ? client.peek(request.key(key)) : client.acquire(request.key(key));
                nodes.merge(decision.decided() ? decision.node() : "none", 1, Integer::sum);
            }
        });
        return Map.of("cpu_s", cpuSeconds() - begun, "nodes", nodes);
    }

    private static double cpuSeconds() {
        return ProcessHandle.current().info().totalCpuDuration().orElseThrow().toNanos() / 1e9;
    }

    private Object load(Told told) throws InterruptedException {
        long ends = System.nanoTime() + (long) (1e9 * told.number("seconds", 0));
        Queue<Double> waits = new ConcurrentLinkedQueue<>();
        Queue<String> errors = new ConcurrentLinkedQueue<>();
        inThreads(told.whole("workers", 1), worker -> {
            while (System.nanoTime() < ends) {
                for (String limit : told.texts("limits")) {
                    long begun = System.nanoTime();
                    try {
                        client.acquire(Request.of(limit).key(limit.startsWith("key") ? String.valueOf(worker) : null));
                    } catch (RuntimeException e) {
                        errors.add(e.toString());
                    }
                    waits.add((System.nanoTime() - begun) / 1e6);
                    LockSupport.parkNanos(5_000_000);
                }
            }
        });
        return Map.of("asked", waits.size(), "errors", errors.stream().limit(3).toList(),
                "longest_ms", waits.stream().mapToDouble(wait -> wait).max().orElse(0));
    }

    private static void inThreads(int count, IntConsumer work) throws InterruptedException {
        List<Thread> threads = new ArrayList<>();
        IntStream.range(0, count).forEach(worker -> threads.add(new Thread(() -> work.accept(worker))));
        threads.forEach(Thread::start);
        for (Thread thread : threads) {
            thread.join();
        }
    }
}
