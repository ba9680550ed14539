package brigade.spring;

import brigade.Options;
import brigade.Running;
import brigade.Visitors;
import brigade.servlet.Limit;
import jakarta.servlet.http.HttpServletRequest;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.function.Function;
import org.springframework.boot.context.properties.ConfigurationProperties;
import org.springframework.boot.context.properties.bind.DefaultValue;

/** The properties that begin with {@code brigade}. A misspelt one stops the application, since it might turn a limit off. */
@ConfigurationProperties(prefix = "brigade", ignoreUnknownFields = false)
record BrigadeProperties(List<String> nodes, Long timeoutMs, Options.Undecided undecided, String token,
        String sslBundle, String fallbackSslBundle, @DefaultValue("true") boolean routeKeys, boolean reasons, Set<Integer> overloadStatuses,
        @DefaultValue List<String> fallback, @DefaultValue Map<String, String> localRates, @DefaultValue Filter filter) {
    record Filter(@DefaultValue List<OneLimit> limits, @DefaultValue List<String> skip, @DefaultValue("true") boolean headers,
            @DefaultValue("0") List<String> proxies, @DefaultValue("32") int ipv4Prefix, @DefaultValue("64") int ipv6Prefix, int order,
            boolean serverless, @DefaultValue List<String> pools, String customer, boolean xRatelimit, boolean xRatelimitUnix) {
        Filter {
            if (!pools.isEmpty() && limits.isEmpty()) {
                throw new IllegalArgumentException("brigade.filter.pools needs brigade.filter.limits");
            }
        }

        boolean countsProxies() {
            return String.join(",", proxies).strip().matches("0*[1-9]\\d*");
        }

        boolean needsAddress() {
            return "address".equals(customer) || limits.stream().anyMatch(one -> "address".equals(one.key()));
        }

        List<Limit> asLimits() {
            return limits.stream().map(one -> one.asLimit(visitors())).toList();
        }

        Function<HttpServletRequest, String> asCustomer() {
            return customer == null ? request -> null : OneLimit.reader(customer, visitors(), "brigade.filter.customer");
        }

        private Visitors visitors() {
            return Visitors.DIRECT.proxies(String.join(",", proxies)).ipv4Prefix(ipv4Prefix).ipv6Prefix(ipv6Prefix);
        }
    }

    record OneLimit(String name, String key, @DefaultValue("1") double cost, String priority, boolean reserve,
            @DefaultValue List<String> skip, String suffix, @DefaultValue("true") boolean headers) {
        private static final String HEADER = "header:";
        private static final String SECRET_HEADERS = "(?i).*(api-?key|token|secret|password)|(proxy-)?authorization|cookie";

        OneLimit {
            if (name == null || !Running.isCost(cost)) {
                throw new IllegalArgumentException("expected a limit's name, and a cost from 0 to 1e12");
            }
        }

        Limit asLimit(Visitors visitors) {
            Limit limit = Limit.of(name).cost(request -> cost).reserve(reserve).skip(skip).suffix(suffix).headers(headers)
                    .priority(request -> isHeader(priority) ? request.getHeader(headerOf(priority)) : priority);
            return key == null ? limit : limit.key(reader(key, visitors, "limit " + name))
                    .secret(isHeader(key) && headerOf(key).matches(SECRET_HEADERS));
        }

        static Function<HttpServletRequest, String> reader(String key, Visitors visitors, String owner) {
            if (isHeader(key)) {
                return request -> request.getHeader(headerOf(key));
            }
            return switch (key) {
                case "address" -> Limit.of(owner).key(visitors).key();
                case "user" -> request -> request.getRemoteUser();
                default -> throw new IllegalArgumentException(owner + ": expected address, user or header:NAME as key, not " + key);
            };
        }

        private static boolean isHeader(String source) {
            return source != null && source.startsWith(HEADER) && !headerOf(source).isEmpty();
        }

        private static String headerOf(String source) {
            return source.substring(HEADER.length()).strip();
        }
    }

    Options options() {
        Options usual = Options.DEFAULT;
        return new Options(timeoutMs != null ? timeoutMs : usual.timeoutMs(), undecided != null ? undecided : usual.undecided(), token, null,
                routeKeys, reasons, overloadStatuses != null ? overloadStatuses : usual.overloadStatuses(), String.join(",", fallback));
    }

    /** Leaves out the token, and the addresses, which may hold one. */
    @Override
    public String toString() {
        return "BrigadeProperties[filter=" + filter + "]";
    }
}
