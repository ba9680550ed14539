package site;

import brigade.Client;
import brigade.Gate;
import com.zaxxer.hikari.HikariDataSource;
import io.micrometer.core.instrument.MeterRegistry;
import jakarta.servlet.http.HttpServletResponse;
import java.io.IOException;
import java.io.PrintWriter;
import java.nio.file.Files;
import java.nio.file.Path;
import java.sql.SQLException;
import java.util.List;
import java.util.concurrent.Callable;
import java.util.concurrent.locks.LockSupport;
import org.springframework.boot.SpringApplication;
import org.springframework.boot.autoconfigure.SpringBootApplication;
import org.springframework.http.ResponseEntity;
import org.springframework.jdbc.core.ConnectionCallback;
import org.springframework.jdbc.core.JdbcTemplate;
import org.springframework.stereotype.Service;
import org.springframework.transaction.annotation.Transactional;
import org.springframework.web.bind.annotation.GetMapping;
import org.springframework.web.bind.annotation.RequestParam;
import org.springframework.web.bind.annotation.RestController;

/** The Java site of test_pools.py, which application.yaml configures. The paths from /send-error on are for test_java_pools.py. */
@SpringBootApplication
@RestController
public class App {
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
    void stream(@RequestParam String tag, HttpServletResponse response) throws IOException {
        response.flushBuffer();
        take("q", tag);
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
            default -> {
                try (var place = gate.enter()) {
                    System.out.println("got " + tag);
                    await(tag);
                }
            }
        }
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
