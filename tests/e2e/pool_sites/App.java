package site;

import brigade.Client;
import brigade.Gate;
import brigade.servlet.Refusal;
import com.zaxxer.hikari.HikariDataSource;
import io.micrometer.core.instrument.MeterRegistry;
import jakarta.servlet.http.HttpServletRequest;
import jakarta.servlet.http.HttpServletResponse;
import java.io.IOException;
import java.io.PrintWriter;
import java.nio.file.Files;
import java.nio.file.Path;
import java.sql.Connection;
import java.sql.SQLException;
import java.util.List;
import java.util.Map;
import java.util.concurrent.Callable;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.locks.LockSupport;
import java.util.stream.IntStream;
import java.util.stream.Stream;
import org.springframework.boot.SpringApplication;
import org.springframework.boot.autoconfigure.SpringBootApplication;
import org.springframework.context.annotation.Bean;
import org.springframework.context.annotation.Configuration;
import org.springframework.http.ResponseEntity;
import org.springframework.jdbc.core.ConnectionCallback;
import org.springframework.jdbc.core.JdbcTemplate;
import org.springframework.security.authentication.ProviderManager;
import org.springframework.security.authentication.UsernamePasswordAuthenticationToken;
import org.springframework.security.authentication.dao.DaoAuthenticationProvider;
import org.springframework.security.config.annotation.web.builders.HttpSecurity;
import org.springframework.security.core.Authentication;
import org.springframework.security.core.userdetails.User;
import org.springframework.security.core.userdetails.UserDetailsService;
import org.springframework.security.web.SecurityFilterChain;
import org.springframework.security.web.authentication.AnonymousAuthenticationFilter;
import org.springframework.security.web.authentication.www.BasicAuthenticationFilter;
import org.springframework.stereotype.Service;
import org.springframework.transaction.annotation.Transactional;
import org.springframework.web.bind.annotation.ExceptionHandler;
import org.springframework.web.bind.annotation.GetMapping;
import org.springframework.web.bind.annotation.RequestParam;
import org.springframework.web.bind.annotation.RestController;
import org.springframework.web.socket.TextMessage;
import org.springframework.web.socket.WebSocketSession;
import org.springframework.web.socket.config.annotation.EnableWebSocket;
import org.springframework.web.socket.config.annotation.WebSocketConfigurer;
import org.springframework.web.socket.config.annotation.WebSocketHandlerRegistry;
import org.springframework.web.socket.handler.TextWebSocketHandler;
import org.springframework.web.util.UriComponentsBuilder;

/** The Java site of test_pools.py, which application.yaml configures. The paths from /send-error on are for test_java_pools.py. */
@SpringBootApplication
@RestController
@EnableWebSocket
public class App implements WebSocketConfigurer {
    private static final int LOOPS = 8;

    private final Map<String, CompletableFuture<Void>> shared = new ConcurrentHashMap<>();
    private final HikariDataSource pool;
    private final JdbcTemplate jdbc;
    private final Transactions transactions;
    private final Client client;
    private final Gate gate;
    private final MeterRegistry meters;

    App(HikariDataSource pool, JdbcTemplate jdbc, Transactions transactions, Client client, MeterRegistry meters) {
        this.pool = pool;
        this.jdbc = jdbc;
        this.transactions = transactions;
        this.client = client;
        this.gate = client.gate(System.getenv("LIMIT"), 1);
        this.meters = meters;
        jdbc.execute("select 1"); // Spring Boot has jdbc.connections.active only for a pool that has started
    }

    public static void main(String[] arguments) {
        SpringApplication.run(App.class, arguments);
    }

    @Service
    static class Transactions {
        @Transactional
        public void run(Runnable work) {
            work.run();
        }
    }

    @Configuration
    static class Access {
        @Bean
        UserDetailsService users(JdbcTemplate jdbc) {
            return name -> jdbc.queryForObject("select '{noop}yes'", (row, i) -> {
                System.out.println("finds " + name);
                return User.withUsername(name).password(row.getString(1)).build();
            });
        }

        /** A failed login gets 401, or with X-Form a redirect. */
        @Bean
        SecurityFilterChain logins(HttpSecurity http, UserDetailsService users) {
            var login = new BasicAuthenticationFilter(new ProviderManager(new DaoAuthenticationProvider(users)), (request, response, error) -> {
                if (request.getHeader("X-Form") == null) {
                    response.sendError(401);
                } else {
                    response.sendRedirect("/login");
                }
            });
            login.setAuthenticationConverter(Access::credentialsOf);
            return http.addFilterBefore(login, AnonymousAuthenticationFilter.class).build();
        }

        private static Authentication credentialsOf(HttpServletRequest request) {
            String password = request.getHeader("X-Login");
            if (password == null) {
                return null;
            }
            System.out.println("logs in " + request.getParameter("tag"));
            return UsernamePasswordAuthenticationToken.unauthenticated(request.getHeader("X-User"), password.replace("brief", "yes"));
        }

        @Bean
        Refusal refusal() {
            return (request, response, decisions) -> {
                if (request.getHeader("X-Broken-Page") != null) {
                    response.setStatus(200);
                    response.getOutputStream().print("half a page");
                    throw new IllegalStateException("no such template");
                }
                Refusal.PLAIN.write(request, response, decisions);
            };
        }
    }

    @Override
    public void registerWebSocketHandlers(WebSocketHandlerRegistry registry) {
        registry.addHandler(new TextWebSocketHandler() {
            @Override
            public void afterConnectionEstablished(WebSocketSession session) throws IOException {
                var query = UriComponentsBuilder.fromUri(session.getUri()).build().getQueryParams();
                session.sendMessage(new TextMessage(work(List.of(query.getFirst("do").split(",")), query.getFirst("tag"))));
            }
        }, "/socket");
    }

    @GetMapping("/work")
    String work(@RequestParam("do") List<String> steps, @RequestParam String tag) {
        try {
            steps.forEach(step -> take(step, tag));
            return "done";
        } catch (RuntimeException e) {
            System.out.println("failed " + tag + " " + e);
            throw e;
        }
    }

    @GetMapping("/catch")
    ResponseEntity<String> catchAll(@RequestParam("do") List<String> steps, @RequestParam String tag) {
        return ResponseEntity.status(succeeds(steps, tag) ? 200 : 500).header("X-Own", "one", "two").body("its own answer");
    }

    @GetMapping("/cope")
    String cope(@RequestParam("do") List<String> steps, @RequestParam String tag) {
        return "done: " + succeeds(steps, tag);
    }

    @GetMapping("/stream")
    void stream(@RequestParam("do") List<String> steps, @RequestParam String tag, HttpServletResponse response) throws IOException {
        response.flushBuffer();
        response.getWriter().write(work(steps, tag));
    }

    @GetMapping("/send-error")
    void sendError(@RequestParam("do") List<String> steps, @RequestParam String tag, HttpServletResponse response) throws IOException {
        response.addHeader("X-Own", "one");
        response.addHeader("X-Own", "two");
        if (!succeeds(steps, tag)) {
            response.sendError(tag.startsWith("conflict") ? 409 : 500);
        }
    }

    @GetMapping("/writer")
    void writer(@RequestParam("do") List<String> steps, @RequestParam String tag, HttpServletResponse response) throws IOException {
        response.addHeader("X-Own", "one");
        response.addHeader("X-Own", "two");
        try (PrintWriter body = response.getWriter()) {
            body.write("its own");
            response.setStatus(succeeds(steps, tag) ? 200 : 500);
            body.write(" answer");
        }
    }

    @GetMapping("/later/work")
    Callable<String> workLater(@RequestParam("do") List<String> steps, @RequestParam String tag) {
        return () -> work(steps, tag);
    }

    @GetMapping("/later/catch")
    Callable<ResponseEntity<String>> catchLater(@RequestParam("do") List<String> steps, @RequestParam String tag) {
        return () -> catchAll(steps, tag);
    }

    @GetMapping("/handled")
    String handled(@RequestParam("do") List<String> steps, @RequestParam String tag) {
        try {
            return work(steps, tag);
        } catch (RuntimeException e) {
            throw new Handled(e);
        }
    }

    static final class Handled extends RuntimeException {
        Handled(Throwable cause) {
            super(cause);
        }
    }

    @ExceptionHandler(Handled.class)
    ResponseEntity<String> apologise() {
        return ResponseEntity.internalServerError().body("sorry");
    }

    /** Evicts the pool's connection without closing it, and tells whether the next one is another. */
    @GetMapping("/evict")
    boolean evict() throws SQLException {
        Integer before = jdbc.queryForObject("select pg_backend_pid()", Integer.class);
        Connection bad = pool.getConnection();
        pool.unwrap(HikariDataSource.class).evictConnection(bad);
        return !before.equals(jdbc.queryForObject("select pg_backend_pid()", Integer.class)) && bad.unwrap(Connection.class).isClosed();
    }

    @GetMapping("/facts")
    String facts() throws SQLException {
        return List.of(meters.get("jdbc.connections.active").gauge().value(), meters.get("hikaricp.connections.active").gauge().value(),
                pool.unwrap(HikariDataSource.class).getMaximumPoolSize(), client.guard("again", pool) == pool).toString();
    }

    private boolean succeeds(List<String> steps, String tag) {
        try {
            return work(steps, tag) != null;
        } catch (RuntimeException e) {
            return false;
        }
    }

    private void take(String step, String tag) {
        if ("qhnb".contains(step)) {
            System.out.println("asks " + tag);
        }
        switch (step) {
            case "q" -> query(tag, () -> { });
            case "h" -> transactions.run(() -> query(tag, () -> await(tag)));
            case "n" -> query(tag, () -> jdbc.execute("select 1"));
            case "w" -> await(tag);
            case "j" -> new Thread(() -> work(List.of("w", "q"), tag)).start();
            case "s" -> jdbc.execute("select pg_sleep(0.05)");
            case "l" -> loop(tag);
            case "p" -> loops(tag).forEach(CompletableFuture::join);
            case "k" -> loops(tag);
            case "t" -> transactions.run(() -> note(tag));
            case "u" -> share(tag);
            case "r" -> pool.getHikariConfigMXBean().setMaximumPoolSize(2 * pool.getMaximumPoolSize());
            default -> {
                try (var place = gate.enter()) {
                    System.out.println("got " + tag);
                    await(tag);
                }
            }
        }
    }

    private void loop(String tag) {
        System.out.println("loops " + tag);
        while (!Files.exists(Path.of(tag))) {
            take("s", tag);
        }
    }

    private List<CompletableFuture<Void>> loops(String tag) {
        return IntStream.range(0, LOOPS).mapToObj(i -> CompletableFuture.runAsync(() -> work(List.of("l"), tag), job -> new Thread(job).start()))
                .toList();
    }

    private void note(String tag) {
        String own = "select tag from notes where tag = ?";
        jdbc.update("insert into notes values (?)", tag);
        try (Stream<String> rows = jdbc.queryForStream(own, (row, i) -> row.getString(1), tag)) {
            rows.forEach(row -> jdbc.update("insert into notes values (?)", row));
        }
        if (jdbc.queryForList(own, tag).size() != 2) {
            throw new IllegalStateException("expected two notes");
        }
    }

    /** The first request runs the query, as with a cache that loads each key once. */
    private void share(String tag) {
        CompletableFuture<Void> own = new CompletableFuture<>();
        CompletableFuture<Void> earlier = shared.putIfAbsent(tag, own);
        System.out.println("shares " + tag);
        if (earlier == null) {
            own.completeAsync(() -> {
                take("q", tag);
                return null;
            }, Runnable::run);
        }
        shared.get(tag).join();
    }

    private void query(String tag, Runnable meanwhile) {
        jdbc.execute((ConnectionCallback<Void>) connection -> {
            System.out.println("got " + tag);
            connection.createStatement().execute("select 1");
            meanwhile.run();
            return null;
        });
    }

    private static void await(String tag) {
        while (!Files.exists(Path.of(tag))) {
            LockSupport.parkNanos(10_000_000);
        }
    }
}
