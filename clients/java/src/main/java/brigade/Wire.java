package brigade;

import static brigade.Background.now;

import brigade.Connection.Silence;
import brigade.Resp.Failure;
import java.io.IOException;
import java.io.InputStream;
import java.net.InetSocketAddress;
import java.net.SocketTimeoutException;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.HashSet;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Set;

/** One connection of a {@link Channel}. It reads in a thread of its own, and does all else in the timer's. */
final class Wire {
    private static final int DECIDING_MAX = 256; // calls that the node has neither answered nor queued
    private static final List<String> GREETING = List.of("CLIENT", "TAGS");

    private final Node node;
    private final Channel channel;
    private final Link link = new Link();
    private final Map<Long, Errand> calls = new LinkedHashMap<>();
    private final Map<Long, Errand> held = new HashMap<>();
    private final Set<Errand> deciding = new HashSet<>();
    private boolean leaves; // it takes no further calls
    private int greetings; // whose answers are due
    private long tags;
    private long heardAt;

    Wire(Channel channel, Node node) {
        this.channel = channel;
        this.node = node;
        if (node.endpoint().token() != null) {
            greet(List.of("AUTH", Words.of(node.endpoint().token())));
        }
        if (node.isFallback()) {
            greet(List.of("CLIENT", "REMOTE"));
        }
        greet(GREETING);
        Background.after(Connection.OPENING, () -> {
            if (heardAt == 0) {
                end(new Silence(false, false));
            }
        });
        node.lookUp().thenAcceptAsync(this::read, Background.THREADS);
    }

    private void read(List<InetSocketAddress> addresses) {
        try {
            InputStream in = link.open(addresses, node.endpoint().tls(), Connection.OPENING);
            link.flush(false);
            while (true) {
                Object answer = Resp.decode(in);
                node.setHeard();
                Background.after(0, () -> receive(answer));
            }
        } catch (IOException e) {
            Silence why = e instanceof Link.Shortage ? Connection.SHORTAGE : new Silence(false, !(e instanceof SocketTimeoutException), e.toString());
            Background.after(0, () -> end(why));
        }
    }

    private void write(List<String> words) {
        link.queue(Resp.encode(words));
        link.flush(false);
    }

    private void greet(List<String> words) {
        greetings++;
        write(words);
    }

    void ping() {
        if (greetings == 0) {
            greet(GREETING);
        }
    }

    Node node() {
        return node;
    }

    boolean hasCalls() {
        return !calls.isEmpty();
    }

    boolean isFree() {
        return !leaves;
    }

    boolean isIdle() {
        return heardAt != 0 && calls.isEmpty();
    }

    /** Whether it takes a call now. A node must show that it answers first. */
    boolean prepare() {
        boolean isTrusted = heardAt != 0 && now() - heardAt <= Connection.TRUSTED;
        if (!isTrusted) {
            ping();
        }
        return isTrusted && deciding.size() < DECIDING_MAX;
    }

    void send(Errand errand, boolean isHeld) {
        (isHeld ? held : calls).put(++tags, errand);
        if (!isHeld) {
            deciding.add(errand);
        }
        List<String> words = new ArrayList<>(List.of(isHeld ? "BRIGADE.HOLD" : "BRIGADE.TAG", Long.toString(tags)));
        words.addAll(errand.words());
        write(words);
        errand.onSent(this, tags);
    }

    void cancel(long tag) {
        if (held.remove(tag) != null || calls.containsKey(tag)) {
            write(List.of("BRIGADE.CANCEL", Long.toString(tag)));
        }
    }

    private void receive(Object answer) {
        if (answer instanceof List<?> fields && fields.size() == 3 && "TAG".equals(fields.get(0))) {
            answer((Long) fields.get(1), fields.get(2));
        } else if (greetings > 1 && (!(answer instanceof Failure wrong) || wrong.text().startsWith("ERR no password"))) {
            greetings--;
            return;
        } else if (greetings == 1 && answer instanceof Long) {
            greetings = 0;
        } else { // such as a wrong token, or a server that is no node
            end(answer instanceof Failure ? answer : new Silence(false, true, "an answer to nothing"));
        }
        heardAt = now();
        if (leaves && calls.isEmpty()) {
            end(null);
        }
        channel.onAnswer();
    }

    private void answer(long tag, Object answer) {
        Errand errand = calls.getOrDefault(tag, held.get(tag));
        deciding.remove(errand);
        if (errand != null && "QUEUED".equals(answer)) {
            errand.onQueued();
        } else if (errand != null) {
            calls.remove(tag);
            held.remove(tag);
            // Another connection to the same address may lead to a node that decides.
            leaves |= answer instanceof Failure wrong && wrong.moves() && channel.hasSpareWires();
            errand.hear(answer instanceof Failure wrong && wrong.code().equals("CANCELLED") ? new Silence(true, false) : answer);
        }
    }

    /** Unless {@code why} is null, it also ends the calls that were not sent. */
    void end(Object why) {
        link.close();
        leaves = true;
        Silence lost = switch (why) {
            case Silence silence -> new Silence(true, silence.closed(), silence.cause());
            case Failure failure -> new Silence(true, true, failure.text());
            case null, default -> new Silence(true, true);
        };
        calls.values().forEach(errand -> errand.hear(lost));
        calls.clear();
        held.clear();
        channel.onEnd(this, why);
    }
}
