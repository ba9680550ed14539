package site;

import brigade.Client;
import brigade.servlet.Limit;
import brigade.servlet.RateLimitFilter;
import com.zaxxer.hikari.HikariDataSource;
import jakarta.servlet.http.HttpServletRequest;
import java.util.List;
import javax.sql.DataSource;
import org.springframework.context.annotation.Bean;
import org.springframework.context.annotation.Configuration;
import org.springframework.context.annotation.Primary;
import org.springframework.context.annotation.Profile;
import org.springframework.jdbc.core.JdbcTemplate;

/** Gives App.java a guard and a limiter that are made in code. X-Customer says whether `customer` reads the database, or fails. */
@Configuration
@Profile("own-beans")
class OwnBeans {
    @Bean
    HikariDataSource pool() {
        HikariDataSource pool = new HikariDataSource();
        pool.setJdbcUrl("jdbc:postgresql://127.0.0.1:" + System.getenv("DATABASE") + "/postgres?user=shop");
        pool.setMaximumPoolSize(1);
        return pool;
    }

    @Bean
    @Primary
    DataSource guarded(Client client, HikariDataSource pool) {
        return client.guard(System.getenv("LIMIT"), pool);
    }

    @Bean
    RateLimitFilter limiter(Client client, JdbcTemplate jdbc) {
        return new RateLimitFilter(client, List.of(Limit.of(System.getenv("LIMIT")))).skip(List.of("/cope"))
                .customer(request -> customerOf(request, jdbc));
    }

    private static String customerOf(HttpServletRequest request, JdbcTemplate jdbc) {
        return switch (String.valueOf(request.getHeader("X-Customer"))) {
            case "reads" -> jdbc.queryForObject("select 'acme'", String.class);
            case "fails" -> throw new IllegalArgumentException("unknown: " + request.getHeader("X-User"));
            default -> null;
        };
    }
}
