package brigade.servlet;

import brigade.Decisions;
import brigade.Request;
import java.util.List;
import java.util.Set;
import java.util.concurrent.ConcurrentHashMap;
import java.util.regex.Matcher;
import java.util.regex.Pattern;

/** Warns once of each limit that is asked without a key. */
final class MissingKeys {
    private static final int QUOTA_SECONDS = 3590; // a limit that takes about an hour or more to refill is a quota

    private final Set<String> warned = ConcurrentHashMap.newKeySet();

    void note(List<Request> requests, Decisions decisions) {
        for (Request one : requests) {
            if (one.key().equals(Limit.NO_KEY) && warned.add(one.limit())) {
                Matcher terms = Pattern.compile(Pattern.quote('"' + one.limit() + '"') + ";q=\\d+;w=(\\d+)")
                        .matcher(decisions.headers().getOrDefault("RateLimit-Policy", ""));
                System.getLogger("brigade").log(System.Logger.Level.WARNING, "limit " + one.limit() + ": requests without a key share one "
                        + (terms.find() && Double.parseDouble(terms.group(1)) >= QUOTA_SECONDS ? "quota" : "bucket")
                        + ", and are all refused once it is used up: authenticate before the limiter, or skip them");
            }
        }
    }
}
