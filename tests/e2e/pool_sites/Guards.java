import brigade.Client;
import brigade.Gate;
import brigade.PoolBusyException;
import brigade.Visit;
import com.zaxxer.hikari.HikariDataSource;
import java.sql.Connection;
import java.sql.PreparedStatement;
import java.sql.SQLException;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.concurrent.Callable;
import javax.sql.DataSource;
import org.apache.commons.dbcp2.BasicDataSource;
import org.postgresql.ds.PGSimpleDataSource;
import org.springframework.boot.jdbc.DataSourceBuilder;
import org.springframework.jdbc.datasource.LazyConnectionDataSourceProxy;
import org.springframework.jdbc.datasource.lookup.IsolationLevelDataSourceRouter;

/** The cases of test_java_pools.py that need no server: Guards CASE NODE DATABASE_PORT. It prints how each attempt has ended. */
final class Guards {
    private static final int TIMEOUT_MS = 2000;

    private final Client client;
    private final String url;

    private Guards(String node, String port) {
        client = new Client(node);
        url = "jdbc:postgresql://127.0.0.1:" + port + "/postgres?user=shop";
    }

    public static void main(String[] arguments) throws Exception {
        Guards.class.getDeclaredMethod(arguments[0]).invoke(new Guards(arguments[1], arguments[2]));
    }

    private static void attempt(Callable<AutoCloseable> checkout) {
        try (AutoCloseable got = checkout.call()) {
            System.out.println("ok");
        } catch (Exception e) {
            System.out.println(e.getCause() instanceof PoolBusyException ? "refused" : e.getClass().getSimpleName());
        }
    }

    /** It has no bound and no timeout. */
    private DataSource plain() {
        PGSimpleDataSource plain = new PGSimpleDataSource();
        plain.setUrl(url);
        return plain;
    }

    void mistakes() {
        BasicDataSource unbounded = new BasicDataSource();
        unbounded.setMaxTotal(-1);
        attempt(() -> client.guard("api", unbounded).getConnection());
        attempt(() -> client.guard("api", plain()).getConnection());
        attempt(() -> client.guard("api", plain(), 0).getConnection());
        attempt(() -> client.gate("", 1).enter());
        attempt(() -> client.gate("api", 1, "").enter());
        attempt(() -> client.gate("api", 1, "\u00e9".repeat(33)).enter());
        attempt(() -> client.gate("api", 1, "\u00e9".repeat(32)).enter());
    }

    private HikariDataSource hikari() {
        HikariDataSource hikari = new HikariDataSource();
        hikari.setJdbcUrl(url);
        hikari.setMaximumPoolSize(1);
        hikari.setConnectionTimeout(TIMEOUT_MS);
        return hikari;
    }

    private List<DataSource> pools() {
        var tomcat = new org.apache.tomcat.jdbc.pool.DataSource();
        tomcat.setUrl(url);
        tomcat.setDriverClassName("org.postgresql.Driver");
        tomcat.setMaxActive(1);
        tomcat.setMaxWait(TIMEOUT_MS);
        BasicDataSource dbcp = new BasicDataSource();
        dbcp.setUrl(url);
        dbcp.setMaxTotal(1);
        dbcp.setMaxWait(java.time.Duration.ofMillis(TIMEOUT_MS));
        return List.of(hikari(), tomcat, dbcp);
    }

    /** The gate has the pool's size and timeout, also after a connection was closed twice, and after guarding again. */
    void kinds() throws SQLException {
        for (DataSource pool : pools()) {
            DataSource guarded = client.guard("api", client.guard("api", pool));
            Connection first = guarded.getConnection();
            first.close();
            try (Connection held = guarded.getConnection()) {
                first.close();
                Visit.bind(new Visit("", () -> 0, () -> false));
                attempt(client.guard("api", pool)::getConnection);
                Visit.bind(null);
            }
        }
    }

    /** Whatever comes from a connection leads back to it, and keeps its interfaces. */
    void origins() throws SQLException {
        for (DataSource pool : pools()) {
            List<Class<?>> unguarded;
            try (Connection connection = pool.getConnection()) {
                unguarded = List.of(connection.prepareStatement("select 1").getClass().getInterfaces());
            }
            try (Connection lent = client.guard("api", pool).getConnection()) {
                PreparedStatement statement = lent.prepareStatement("select 1");
                System.out.println(statement.getConnection() == lent && statement.executeQuery().getStatement() == statement
                        && lent.prepareCall("select 1").getConnection() == lent && lent.getMetaData().getConnection() == lent
                        && unguarded.stream().allMatch(type -> type.isInstance(statement)));
            }
        }
    }

    /** One gate cannot guard several pools, Spring Boot can derive from a guard, and a lazy connection takes no place until it is used. */
    void wrappers() throws SQLException {
        var routing = new IsolationLevelDataSourceRouter();
        routing.setTargetDataSources(Map.of("ISOLATION_SERIALIZABLE", hikari()));
        routing.setDefaultTargetDataSource(hikari());
        routing.afterPropertiesSet();
        attempt(() -> client.guard("api", routing).getConnection());
        attempt(() -> client.guard("api", new LazyConnectionDataSourceProxy(routing)).getConnection());
        System.out.println(DataSourceBuilder.derivedFrom(client.guard("api", hikari())).build() instanceof HikariDataSource);
        DataSource lazy = client.guard("api", new LazyConnectionDataSourceProxy(hikari()));
        try (Connection held = lazy.getConnection()) {
            held.createStatement();
            Visit.bind(new Visit("", () -> 0, () -> false));
            attempt(lazy::getConnection);
            attempt(() -> lazy.getConnection().createStatement());
        }
    }

    void interrupts() throws SQLException {
        Gate gate = client.gate("api", 1);
        DataSource pool = client.guard("api", plain(), 1);
        try (Gate.Place place = gate.enter(); Connection held = pool.getConnection()) {
            Thread.currentThread().interrupt();
            attempt(gate::enter);
            attempt(pool::getConnection);
            System.out.println(Thread.interrupted());
        }
        attempt(gate::enter);
        attempt(pool::getConnection);
    }

    void losses() throws SQLException {
        DataSource pool = client.guard("api", plain(), 1);
        attempt(() -> pool.getConnection("unknown", ""));
        Connection kept = pool.getConnection();
        kept.unwrap(Connection.class).close();
        attempt(pool::getConnection);
        System.out.println(kept.isClosed());
        pool.getConnection();
        System.gc();
        attempt(pool::getConnection);
        forgetInRequest(pool);
        System.gc();
        attempt(pool::getConnection);
    }

    private static void forgetInRequest(DataSource pool) throws SQLException {
        List<Connection> attributes = new ArrayList<>();
        Visit.bind(new Visit("", () -> 0, () -> !attributes.isEmpty()));
        attributes.add(pool.getConnection());
        Visit.bind(null);
    }

    void errors() throws InterruptedException {
        Gate gate = client.gate("undeclared", 1);
        for (int i = 0; i < 300; i++) {
            gate.enter().close();
            Thread.sleep(10);
        }
        attempt(gate::enter);
    }
}
