package brigade;

import java.util.HashMap;
import java.util.List;
import java.util.Map;

/**
 * Finds the configured node that owns a key, from the replies to CLIENT ROUTE. It does no I/O. A wrong route is harmless, because
 * every node forwards a request to its owner.
 */
final class Routes {
    private static final long LEADERS_LAST = 250 * Background.MILLISECOND;
    // For a node's id, and a limit's seed and kind.
    private static final long FACTS_LAST = 10 * Background.SECOND;
    private static final String NO_LEADER = "-";

    private static final class Identity {
        private String id; // null if unknown, or if the node tells no routes
        private long expires;
    }

    private static final class Route {
        private long expires;
        private boolean hasOwner;
        private long seed;
        private long placement;
    }

    private static final class Owners {
        private String[] ids;
        private long expires;
    }

    private final List<Node> nodes;
    private final Map<Node, Identity> identities = new HashMap<>();
    private final Map<String, Route> routes = new HashMap<>();
    private final Owners leaders = new Owners(); // by shard
    private final Owners deputies = new Owners(); // of the region, for regional limits

    Routes(List<Node> nodes) {
        this.nodes = nodes;
        nodes.forEach(node -> identities.put(node, new Identity()));
    }

    /** The node to ask first, or null for any. For a leader that matches no node, it is one that may be the leader. */
    synchronized Node owner(String limit, String key, long now) {
        Route route = routes.get(limit);
        if (route == null || !route.hasOwner || key.length() > Xxh3.BYTES_MAX) {
            return null;
        }
        long place = route.placement ^ (key.isEmpty() ? 0 : Xxh3.high(key, route.seed));
        String[] ids = owners(route).ids;
        String leader = ids[(int) Long.remainderUnsigned(place, ids.length)];
        Node unknown = null;
        for (Node node : nodes) {
            Identity identity = identities.get(node);
            if (leader.equals(identity.id)) {
                return node;
            }
            if (unknown == null && identity.expires <= now && node.failedUntil() <= now) {
                unknown = node;
            }
        }
        return leader.equals(NO_LEADER) ? null : unknown;
    }

    private Owners owners(Route route) {
        return route.placement == 0 ? deputies : leaders;
    }

    /** Routes are fetched only after a decision, so that a mistaken name or address fails as it does without them. */
    synchronized void decided(String limit) {
        if (!routes.containsKey(limit)) {
            if (routes.size() >= Limits.KNOWN_MAX) {
                routes.clear();
            }
            routes.put(limit, new Route());
        }
    }

    /** Whether CLIENT ROUTE should precede this request. If so, it is not due again for a while. */
    synchronized boolean beginQuery(String limit, Node node, long now) {
        Route route = routes.get(limit);
        if (route == null) {
            return false;
        }
        Identity asked = identities.get(node);
        boolean isStale = route.expires <= now || route.hasOwner && owners(route).expires <= now;
        if (asked.expires > now && !(isStale && asked.id != null)) {
            return false;
        }
        asked.expires = now + FACTS_LAST;
        route.expires = now + FACTS_LAST;
        if (route.hasOwner) {
            owners(route).expires = now + LEADERS_LAST;
        }
        return true;
    }

    /** Takes the reply to CLIENT ROUTE. An error means a user who is not told routes. */
    synchronized void learn(String limit, Node node, Object reply) {
        Route route = routes.get(limit);
        if (route == null) {
            return;
        }
        if (reply instanceof List<?> fields && fields.size() > 3 && fields.get(3) instanceof String shards) {
            identities.get(node).id = (String) fields.get(0);
            route.seed = Long.parseUnsignedLong((String) fields.get(1), 16);
            route.placement = Long.parseUnsignedLong((String) fields.get(2), 16);
            route.hasOwner = !shards.isEmpty();
            if (route.hasOwner) {
                owners(route).ids = shards.split(",");
            }
        } else {
            identities.get(node).id = null;
            route.expires = 0;
        }
    }
}
