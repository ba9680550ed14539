package brigade.servlet;

import brigade.Decisions;
import brigade.Request;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.concurrent.ConcurrentHashMap;
import java.util.function.Predicate;
import java.util.regex.Pattern;

/** Learns from RateLimit-Policy which limits of a filter are quotas. */
final class Quotas {
    private static final int QUOTA_SECONDS = 3590; // a limit that takes about an hour or more to refill is a quota
    private static final Pattern POLICY = Pattern.compile("\"([^\"]+)\";q=\\d+;w=(\\d+)");
    // For the whole program, because a route's limit may have another client than the filter before it.
    private static volatile boolean hasRouteLimits;

    private final Map<String, Boolean> isQuota = new ConcurrentHashMap<>(); // true once any key had the terms of one
    private final Set<String> warned = ConcurrentHashMap.newKeySet(); // limits that were asked without a key

    static void expectRouteLimits() {
        hasRouteLimits = true;
    }

    /** Reserves what may be a quota, so that a route's refusal can take it back. A short rate is not worth a settlement. */
    List<Request> refundable(List<Request> requests, Predicate<String> adapts) {
        Predicate<String> mayBeQuota = name -> isQuota.getOrDefault(name, true) && !adapts.test(name); // a ceiling may show no policy
        return hasRouteLimits ? requests.stream().map(one -> one.reserve(one.reserve() || mayBeQuota.test(one.limit()))).toList() : requests;
    }

    void note(List<Request> requests, Decisions decisions) {
        List<String> keyless = new ArrayList<>();
        for (Request one : requests) {
            if (one.key().equals(Limit.NO_KEY)) {
                keyless.add(one.limit());
            }
        }
        if (hasRouteLimits || !keyless.isEmpty()) {
            POLICY.matcher(decisions.headers().getOrDefault("RateLimit-Policy", "")).results()
                    .forEach(item -> isQuota.merge(item.group(1), Double.parseDouble(item.group(2)) >= QUOTA_SECONDS, Boolean::logicalOr));
        }
        for (String name : keyless) {
            if (warned.add(name)) {
                System.getLogger("brigade").log(System.Logger.Level.WARNING, "limit " + name + ": requests without a key share one "
                        + (isQuota.getOrDefault(name, false) ? "quota" : "bucket")
                        + ", and are all refused once it is used up: authenticate before the limiter, or skip them");
            }
        }
    }
}
