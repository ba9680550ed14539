package brigade;

import brigade.Connection.Silence;
import brigade.Resp.Failure;
import java.util.Comparator;
import java.util.HashMap;
import java.util.HashSet;
import java.util.Map;
import java.util.Optional;
import java.util.Set;

/** Those that one request has met. Tells the caller's mistake from a node whose users or limits are out of date. */
final class Rejections {
    private final Map<Node, Failure> answers = new HashMap<>();
    private final Set<Node> rejectingOrDead = new HashSet<>();

    /** Returns whether it is a rejection that another node may overrule. */
    boolean note(Node node, Object told) {
        if (told instanceof Silence silence && silence.closed() && !silence.sent()) {
            rejectingOrDead.add(node);
        }
        if (!(told instanceof Failure failure && failure.mayBeOutdated())) {
            return false;
        }
        answers.put(node, failure);
        rejectingOrDead.add(node);
        node.setTrouble(failure.text());
        return true;
    }

    /** A node has answered, so those that rejected the request are asked last for a while. */
    void overrule(Cluster cluster) {
        for (Node node : answers.keySet()) {
            node.setFailed(true);
            cluster.countFailover();
        }
    }

    /**
     * It takes two of the listed nodes, or the only one that lives. Sorted by text, a wrong token comes last: any other error shows
     * that the token is right.
     */
    Optional<Failure> mistake(int listed) {
        boolean isSure = answers.size() > 1 || rejectingOrDead.size() >= listed;
        return answers.values().stream().filter(failure -> isSure).min(Comparator.comparing(Failure::text));
    }
}
