package brigade;

import java.sql.SQLException;
import java.util.List;
import javax.sql.DataSource;

/** A pool's size, which is 0 or less if it has none, and how long a checkout may wait. JDBC has no words for these. */
record PoolBounds(int size, long timeout) {
    private static final PoolBounds UNKNOWN = new PoolBounds(0, 30 * Background.SECOND); // a timeout ends nested checkouts
    private static final int HIKARI_SIZE = 10; // older releases tell -1 for this default until they start
    private static final Kind HIKARI = new Kind("com.zaxxer.hikari.HikariDataSource", "getMaximumPoolSize", "getConnectionTimeout");
    private static final List<Kind> KINDS = List.of(HIKARI,
            new Kind("org.apache.tomcat.jdbc.pool.DataSource", "getMaxActive", "getMaxWait"),
            new Kind("org.apache.commons.dbcp2.BasicDataSource", "getMaxTotal", "getMaxWaitMillis"));

    /** A class of pools, and its getters. */
    private record Kind(String type, String size, String timeoutMs) {
        /** Returns null for a pool of another kind. */
        PoolBounds read(DataSource source) {
            Object pool = within(source, type);
            if (pool == null) {
                return null;
            }
            try {
                Class<?> known = Class.forName(type, false, source.getClass().getClassLoader());
                int most = ((Number) known.getMethod(size).invoke(pool)).intValue();
                long ms = ((Number) known.getMethod(timeoutMs).invoke(pool)).longValue();
                return new PoolBounds(most < 0 && equals(HIKARI) ? HIKARI_SIZE : most, ms > 0 ? Background.ofMillis(ms) : Gate.NO_TIMEOUT);
            } catch (ReflectiveOperationException otherKind) {
                return null;
            }
        }
    }

    /** The source or what it wraps, if that is of the named class. Otherwise null. */
    static Object within(DataSource source, String type) {
        try {
            Class<?> known = Class.forName(type, false, source.getClass().getClassLoader());
            return known.isInstance(source) ? source : source.isWrapperFor(known) ? source.unwrap(known) : null;
        } catch (ClassNotFoundException | SQLException | RuntimeException cannotTell) {
            return null;
        }
    }

    static PoolBounds of(DataSource source) {
        return KINDS.stream().map(kind -> kind.read(source)).filter(bounds -> bounds != null).findFirst().orElse(UNKNOWN);
    }
}
