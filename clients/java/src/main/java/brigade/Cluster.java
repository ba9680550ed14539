package brigade;

import static brigade.Background.now;
import static java.util.concurrent.CompletableFuture.completedFuture;

import brigade.Command.Effect;
import java.util.ArrayList;
import java.util.Collections;
import java.util.Comparator;
import java.util.List;
import java.util.Set;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.Executor;
import java.util.concurrent.atomic.AtomicLong;
import java.util.concurrent.locks.LockSupport;
import java.util.function.Predicate;
import java.util.function.Supplier;
import java.util.stream.Stream;
import javax.net.ssl.SSLContext;

/** A client's nodes: in which order they are asked, and what must reach them before the client is closed. */
final class Cluster {
    private final Options options;
    private final List<Node> nodes = new ArrayList<>();
    private final Routes routes; // null: every request goes to the first node that works
    private final Limits limits = new Limits();
    private final Set<CompletableFuture<?>> underWay = ConcurrentHashMap.newKeySet();
    private final OwnAnswers own;
    private final Lines lines;
    private final AtomicLong failovers = new AtomicLong();
    private final AtomicLong unsettled = new AtomicLong();
    private final AtomicLong closings = new AtomicLong();
    private final AtomicLong pools = new AtomicLong();
    private final Courier courier;
    private final Reports reports = new Reports(this);
    private final Settlements settlements = new Settlements(this);
    private final Renewals renewals = new Renewals();
    private final RareWarning warning = new RareWarning();
    private final RareWarning shortage = new RareWarning();

    Cluster(String addresses, Options options, SSLContext fallbackTls) {
        Link.prepare();
        this.options = options;
        own = new OwnAnswers(options);
        Endpoint.parseAll(addresses, "address", options).forEach(one -> nodes.add(new Node(one, false)));
        Collections.shuffle(nodes);
        routes = options.routeKeys() && nodes.size() > 1 ? new Routes(List.copyOf(nodes)) : null;
        if (options.fallback() != null) {
            Options remote = fallbackTls != null ? options.tls(fallbackTls) : options;
            Endpoint.parseAll(options.fallback(), "fallback address", remote).forEach(one -> nodes.add(new Node(one, true)));
        }
        lines = new Lines(nodes);
        courier = new Courier(nodes, new Backlog(limits), unsettled);
    }

    Options options() {
        return options;
    }

    Limits limits() {
        return limits;
    }

    Courier courier() {
        return courier;
    }

    Reports reports() {
        return reports;
    }

    Settlements settlements() {
        return settlements;
    }

    Renewals renewals() {
        return renewals;
    }

    Counts counts() {
        return new Counts(own.count(), failovers.get(), unsettled.get());
    }

    Lines lines() {
        return lines;
    }

    OwnAnswers own() {
        return own;
    }

    void warnOfUndecided(Decision given) {
        List<String> causes = nodes.stream().filter(node -> node.trouble() != null).map(node -> node.address() + ": " + node.trouble()).toList();
        String fate = given.source().equals(LocalRate.SOURCE) ? "held to their local rates" : given.admitted() ? "admitted" : "refused";
        warning.say("no node decided, so calls are " + fate + ": " + (causes.isEmpty() ? "no answer in time" : String.join("; ", causes)), false);
    }

    /** Whether each node stays silent, or has failed for so long. It keeps all probes going. */
    boolean isCutOff(long time) {
        return nodes.stream().filter(node -> !node.outage().skips()).toList().stream().allMatch(node -> node.hasFailedFor(time));
    }

    void warnOfShortage() {
        shortage.say("this program cannot open a socket, so calls may be undecided, or refused if they wait: raise its limit of open files", false);
    }

    void countFailover() {
        failovers.incrementAndGet();
    }

    int size() {
        return nodes.size();
    }

    /** Changes whenever closing ends the calls that wait. */
    long closings() {
        return closings.get();
    }

    <T> CompletableFuture<T> decide(Command<T> command, Executor executor) {
        List<Node> order = command.effect().waiting() > 0 ? List.of() : ownerFirst(command.target(), true);
        return Asking.start(this, Outage.concerns(command) ? awake(order) : order, command, executor);
    }

    /** Leaves out the nodes that stay silent, unless the client has a long timeout, and so wants all asked. */
    List<Node> awake(List<Node> order) {
        boolean isPatient = options.timeoutMs() * Background.MILLISECOND >= Outage.PROBING;
        return order.stream().filter(node -> isPatient || !node.outage().skips()).toList();
    }

    List<Node> ownerFirst(Command.Target target, boolean probes) {
        Node owner = routes == null ? null : routes.owner(target.limit(), target.key(), now());
        return inOrder(node -> node == owner, probes);
    }

    /** Puts nodes that failed last, but for one request after a while, which finds out how they are. One that waits would tell that too late. */
    List<Node> inOrder(Predicate<Node> comesFirst, boolean probes) {
        record Ranked(Node node, long failedUntil, boolean comesLater) {
        }

        long now = now();
        List<Ranked> ranks = new ArrayList<>();
        for (Node node : nodes) {
            long failedUntil = node.failedUntil();
            ranks.add(new Ranked(node, failedUntil > now ? failedUntil : 0, !comesFirst.test(node)));
        }
        ranks.sort(Comparator.comparingLong(Ranked::failedUntil).thenComparing(Ranked::comesLater));
        if (probes && ranks.get(0).node().failedUntil() != 0) {
            ranks.get(0).node().setFailed(true);
        }
        List<Node> order = new ArrayList<>();
        ranks.forEach(one -> order.add(one.node()));
        return order;
    }

    /** The node that has admitted the requests. What has not reached it goes to another, which must not take it as its own. */
    List<Node> forReports(String address) {
        Comparator<Node> giverFirst = Comparator.comparing(node -> !node.address().equals(address));
        List<Node> order = nodes.stream().sorted(giverFirst.thenComparing(node -> node.failedUntil() > now())).toList();
        return order.size() == 1 ? order : List.of(order.get(0), order.get(1).remote());
    }

    /** For what this server reports of itself. */
    List<Node> ownFirst() {
        return forReports(nodes.get(0).address());
    }

    String nextPoolName() {
        long number = pools.incrementAndGet();
        return number == 1 ? "pool" : "pool" + number;
    }

    void noteArrival(Node node) {
        if (!node.isFallback() && nodes.size() > 1 && nodes.get(1).isFallback()) {
            node.setOwn();
        }
    }

    void decided(String limit) {
        if (routes != null && !limit.isEmpty()) {
            routes.decided(limit);
        }
    }

    void fetchRoute(Supplier<Connection> connection, Node node, String limit, long patience) {
        if (routes != null && !node.isFallback() && routes.beginQuery(limit, node, now())) {
            connection.get().send(List.of("CLIENT", "ROUTE", Words.of(limit)), null).within(patience).thenAccept(reply -> {
                if (reply != Connection.UNSENT && !(reply instanceof Connection.Silence)) {
                    routes.learn(limit, node, reply);
                }
            });
        }
    }

    /** Whether the node refuses connections, and the limit is still spread. Then the node has forwarded nothing. */
    CompletableFuture<Boolean> shareHasCrashed(String limit, Node node, Node other, long patience) {
        if (patience <= 0 || !limits.isSpread(limit)) {
            return completedFuture(false);
        }
        Connection probe = Connection.open(node, patience);
        return probe.send(List.of("PING"), null).within(patience).thenCompose(pong -> {
            probe.close(false);
            if (!probe.isClosedByNode()) {
                return completedFuture(false);
            }
            return other.connection(patience).send(List.of("BRIGADE.PEEK", Words.of(limit), "COST", "0"), null).within(patience)
                    .thenApply(peeked -> peeked instanceof List<?> fields && fields.size() > 3 && "local".equals(fields.get(3)));
        });
    }

    List<Node> issuerFirst(Decision decision) {
        return nodes.stream().sorted(Comparator.comparing(node -> !node.address().equals(decision.node()))).toList();
    }

    /** Leaves an attempt to the backlog. Its call is not served. */
    void giveUp(Attempt attempt) {
        courier.change(backlog -> backlog.giveUp(attempt.served(false), now()));
    }

    void hear(Node node, Attempt attempt, Object answer) {
        limits.learn(attempt.parts(), answer); // a reservation at a distant owner may always be late
        reports.addUnheard(node, attempt, answer);
        courier.change(backlog -> backlog.hear(attempt, answer, now()));
    }

    /** Sends a command that closing waits for. */
    CompletableFuture<Object> deliver(List<Node> order, List<String> words, Effect effect) {
        return awaitedAtClose(Asking.start(this, order, Command.plain(words, effect), Runnable::run));
    }

    <T> CompletableFuture<T> awaitedAtClose(CompletableFuture<T> answer) {
        underWay.add(answer);
        answer.whenComplete((value, error) -> underWay.remove(answer));
        return answer;
    }

    /** Returns when the calls that were sent have joined the backlog. */
    private void endWaits() {
        CompletableFuture<Void> ended = new CompletableFuture<>();
        closings.incrementAndGet();
        Background.after(0, () -> {
            lines.close();
            Background.after(0, () -> ended.complete(null));
        });
        ended.join();
    }

    void close() {
        endWaits();
        reports.send();
        long ends = now() + Command.SETTLING;
        while (connections().stream().anyMatch(Connection::expectsHolding) && now() < ends) {
            LockSupport.parkNanos(Connection.LATE);
        }
        CompletableFuture.allOf(underWay.toArray(CompletableFuture<?>[]::new)).exceptionally(error -> null).join();
        endWaits(); // for those that have begun to wait meanwhile
        connections().forEach(connection -> connection.close(false));
        courier.drain();
    }

    /** A gateway that has forgotten one idle connection has forgotten the others, also those to other nodes. */
    void closeIdle() {
        connections().stream().filter(connection -> connection.isIdle() && connection.load() == 0).forEach(idle -> idle.close(false));
    }

    private List<Connection> connections() {
        return nodes.stream().flatMap(node -> Stream.of(node, node.remote())).distinct().flatMap(node -> node.connections().stream()).toList();
    }
}
