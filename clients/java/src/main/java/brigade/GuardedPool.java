package brigade;

import java.io.PrintWriter;
import java.lang.ref.WeakReference;
import java.lang.reflect.InvocationTargetException;
import java.sql.Connection;
import java.sql.SQLException;
import java.sql.SQLFeatureNotSupportedException;
import java.sql.SQLTransientConnectionException;
import java.util.Collections;
import java.util.List;
import java.util.Map;
import java.util.OptionalInt;
import java.util.Set;
import java.util.WeakHashMap;
import java.util.concurrent.CancellationException;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.atomic.AtomicBoolean;
import java.util.function.UnaryOperator;
import java.util.logging.Logger;
import javax.sql.DataSource;

/** A pool whose connections each hold a place at its gate. */
final class GuardedPool implements DataSource, AutoCloseable {
    private static final String REJECTED = "08004"; // an SQL state
    private static final String ROUTING = "org.springframework.jdbc.datasource.lookup.AbstractRoutingDataSource";
    private static final String LAZY = "org.springframework.jdbc.datasource.LazyConnectionDataSourceProxy";
    private static final long SWEPT_AFTER = 250 * Background.MILLISECOND;
    private static final Map<DataSource, Gate> GATES = Collections.synchronizedMap(new WeakHashMap<>());

    private interface Checkout {
        Connection run() throws SQLException;
    }

    private final DataSource pool;
    private final Gate gate;
    private final boolean hasStatedSize;
    private final Set<Loan> loans = ConcurrentHashMap.newKeySet();
    private final AtomicBoolean isSweepDue = new AtomicBoolean();
    private volatile long timeout;

    private GuardedPool(DataSource pool, Gate gate, boolean hasStatedSize, long timeout) {
        this.pool = pool;
        this.gate = gate;
        this.hasStatedSize = hasStatedSize;
        this.timeout = timeout;
    }

    /** A pool has one gate, however often it is guarded. */
    static DataSource of(Cluster cluster, List<String> limits, DataSource pool, OptionalInt stated) {
        if (PoolBounds.within(pool, LAZY) == pool) {
            return guardTarget(pool, target -> of(cluster, limits, target, stated));
        }
        if (stated.isEmpty() && PoolBounds.within(pool, ROUTING) != null) {
            throw new IllegalArgumentException("brigade: " + pool.getClass().getName() + " routes among several pools, and each needs its own "
                    + "gate: name their beans in brigade.filter.pools, or give each to Client.guard");
        }
        if (isGuarded(pool)) {
            return pool;
        }
        PoolBounds bounds = PoolBounds.of(pool);
        if (stated.isEmpty() && bounds.size() < 1) {
            throw new IllegalArgumentException("brigade: " + pool.getClass().getName() + " is no pool with a known bound: give Client.guard a "
                    + "size, or use a bare gate, from Client.gate");
        }
        Gate gate = GATES.computeIfAbsent(pool, unguarded -> new Gate(cluster, limits, stated.orElse(bounds.size()), cluster.nextPoolName()));
        return new GuardedPool(pool, gate, stated.isPresent(), bounds.timeout());
    }

    /** A lazy connection may never be checked out, or come from another pool if it only reads. So the gate belongs inside. */
    private static DataSource guardTarget(DataSource lazy, UnaryOperator<DataSource> guard) {
        try {
            DataSource target = (DataSource) lazy.getClass().getMethod("getTargetDataSource").invoke(lazy);
            lazy.getClass().getMethod("setTargetDataSource", DataSource.class).invoke(lazy, guard.apply(target));
            return lazy;
        } catch (ReflectiveOperationException e) {
            throw new IllegalArgumentException("brigade: cannot reach the pool of " + lazy.getClass().getName() + ": give that to Client.guard", e);
        }
    }

    private static boolean isGuarded(DataSource pool) {
        try {
            return pool.isWrapperFor(GuardedPool.class);
        } catch (SQLException cannotTell) {
            return false;
        }
    }

    @Override
    public Connection getConnection() throws SQLException {
        return lend(pool::getConnection);
    }

    @Override
    public Connection getConnection(String user, String password) throws SQLException {
        return lend(() -> pool.getConnection(user, password));
    }

    private Connection lend(Checkout checkout) throws SQLException {
        Gate.Place place = enter();
        try {
            Loan loan = new Loan(checkout.run(), place);
            Connection lent = Lent.of(loan.real, loan::end);
            loan.lent = new WeakReference<>(lent);
            loans.add(loan);
            sweepSoon();
            return lent;
        } catch (Throwable e) {
            place.close();
            throw e;
        }
    }

    private Gate.Place enter() throws SQLException {
        try {
            Gate.Place place = gate.enter(timeout);
            if (place == null) {
                throw new SQLTransientConnectionException("brigade: no connection within " + timeout / Background.MILLISECOND + " ms");
            }
            return place;
        } catch (PoolBusyException e) {
            throw new SQLTransientConnectionException(e.getMessage(), REJECTED, e);
        } catch (CancellationException e) {
            throw new SQLException(e.getMessage(), e);
        }
    }

    /** Finds the connections that were forgotten, taken back by the pool, or closed after `unwrap`. A driver may block. */
    private void sweepSoon() {
        if (!loans.isEmpty() && isSweepDue.compareAndSet(false, true)) {
            Background.after(SWEPT_AFTER, () -> Background.THREADS.execute(() -> {
                loans.stream().filter(Loan::isOver).forEach(Loan::end);
                followBounds();
                isSweepDue.set(false);
                sweepSoon();
            }));
        }
    }

    /** A pool can be resized while it runs, and tells nobody. */
    private void followBounds() {
        PoolBounds bounds = PoolBounds.of(pool);
        timeout = bounds.timeout();
        if (!hasStatedSize) {
            gate.resize(bounds.size() < 1 ? Integer.MAX_VALUE : bounds.size());
        }
    }

    private final class Loan {
        private final Connection real;
        private final Gate.Place place;
        private WeakReference<Connection> lent;

        Loan(Connection real, Gate.Place place) {
            this.real = real;
            this.place = place;
        }

        boolean isOver() {
            try {
                return lent.get() == null || real.isClosed() || isEvicted();
            } catch (SQLException | RuntimeException broken) {
                return true;
            }
        }

        /** Hikari then closes only the driver's connection. */
        private boolean isEvicted() throws SQLException {
            return real.getClass().getName().startsWith("com.zaxxer.hikari.") && real.unwrap(Connection.class).isClosed();
        }

        void end() {
            loans.remove(this);
            place.close();
        }
    }

    /** Spring closes a bean of this class at its end, as it would close the pool. */
    @Override
    public void close() throws SQLException {
        try {
            pool.getClass().getMethod("close").invoke(pool);
        } catch (InvocationTargetException e) {
            throw new SQLException(e.getCause());
        } catch (ReflectiveOperationException cannotBeClosed) {
            return;
        }
    }

    /** Spring Boot unwraps to a DataSource, and reads the URL by its class, so that is the pool. */
    @Override
    public <T> T unwrap(Class<T> type) throws SQLException {
        return type.isInstance(pool) ? type.cast(pool) : type.isInstance(this) ? type.cast(this) : pool.unwrap(type);
    }

    @Override
    public boolean isWrapperFor(Class<?> type) throws SQLException {
        return type.isInstance(this) || type.isInstance(pool) || pool.isWrapperFor(type);
    }

    @Override
    public PrintWriter getLogWriter() throws SQLException {
        return pool.getLogWriter();
    }

    @Override
    public void setLogWriter(PrintWriter writer) throws SQLException {
        pool.setLogWriter(writer);
    }

    @Override
    public int getLoginTimeout() throws SQLException {
        return pool.getLoginTimeout();
    }

    @Override
    public void setLoginTimeout(int seconds) throws SQLException {
        pool.setLoginTimeout(seconds);
    }

    @Override
    public Logger getParentLogger() throws SQLFeatureNotSupportedException {
        return pool.getParentLogger();
    }
}
