package brigade;

import brigade.servlet.Limit;
import brigade.servlet.RateLimitFilter;
import brigade.spring.BrigadeAutoConfiguration;
import jakarta.servlet.AsyncContext;
import jakarta.servlet.Filter;
import jakarta.servlet.FilterChain;
import jakarta.servlet.Servlet;
import jakarta.servlet.ServletException;
import jakarta.servlet.ServletRequest;
import jakarta.servlet.ServletResponse;
import jakarta.servlet.http.HttpServlet;
import jakarta.servlet.http.HttpServletRequest;
import jakarta.servlet.http.HttpServletResponse;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ConcurrentHashMap;
import java.util.function.DoubleConsumer;
import org.springframework.boot.SpringApplication;
import org.springframework.boot.autoconfigure.ImportAutoConfiguration;
import org.springframework.boot.web.servlet.FilterRegistrationBean;
import org.springframework.boot.web.servlet.ServletRegistrationBean;
import org.springframework.context.annotation.Bean;

/**
 * The site of test_java_real_cost.py: CostSite SERVER_CONFIGURATION [PROPERTIES]. A request's query names its limiters, and the steps of its
 * handler. It is in the client's package, so that it can set the pace of renewals.
 */
@ImportAutoConfiguration(BrigadeAutoConfiguration.class)
public class CostSite extends HttpServlet {
    private static final long serialVersionUID = 1;
    private static final Map<String, Client> CLIENTS = new ConcurrentHashMap<>();
    private static final Map<String, CompletableFuture<Void>> HOLDS = new ConcurrentHashMap<>();

    public static void main(String[] arguments) throws Exception {
        SpringApplication.run(new Class<?>[] {CostSite.class, Class.forName(arguments[0])}, arguments);
    }

    @Bean
    ServletRegistrationBean<Servlet> handler() {
        return new ServletRegistrationBean<>(new CostSite(), "/*");
    }

    @Bean
    FilterRegistrationBean<Filter> limiters() {
        return new FilterRegistrationBean<>(CostSite::limit);
    }

    /** Each test has a client of its own. */
    private static Client clientOf(ServletRequest request) {
        return CLIENTS.computeIfAbsent(request.getParameter("client"), _ -> {
            Client client = new Client(request.getParameter("nodes"), Options.DEFAULT.timeoutMs(60_000));
            if (request.getParameter("local") != null) {
                client.setLocalRate("*", request.getParameter("local"));
            }
            return client;
        });
    }

    private static void limit(ServletRequest request, ServletResponse response, FilterChain chain) throws IOException, ServletException {
        if (request.getParameter("earlier") != null) {
            setOthers((HttpServletResponse) response, "set", request.getParameter("earlier"), "");
        }
        if (request.getParameter("limits") == null) {
            chain.doFilter(request, response);
            return;
        }
        FilterChain rest = request.getParameter("route") == null ? chain : (in, out) -> filterOf(in, "route").forRoute().doFilter(in, out, chain);
        try {
            filterOf(request, "limits").doFilter(request, response, rest);
        } catch (IllegalArgumentException e) {
            response.getWriter().write(e.getMessage());
        }
    }

    /** A limit is its name, and any of :reserve, :hidden and :suffix=TEXT. */
    private static RateLimitFilter filterOf(ServletRequest request, String parameter) {
        List<Limit> limits = new ArrayList<>();
        for (String text : request.getParameter(parameter).split(",")) {
            limits.add(Limit.of(text.split(":")[0]).key(one -> one.getParameter("key")).cost(CostSite::costOf).reserve(text.contains(":reserve"))
                    .headers(!text.contains(":hidden")).suffix(text.contains(":suffix=") ? text.split(":suffix=")[1] : null));
        }
        String x = request.getParameter("x");
        RateLimitFilter filter = new RateLimitFilter(clientOf(request), limits).xRateLimit("on".equals(x)).xRateLimitUnix("unix".equals(x))
                .serverless(request.getParameter("serverless") != null);
        return request.getParameter("page") == null ? filter : filter.refusal((_, out, _) -> {
            setOthers(out, "set", "0", "");
            throw new IllegalStateException("no such template");
        });
    }

    private static double costOf(ServletRequest request) {
        return Double.parseDouble(Objects.toString(request.getParameter("cost"), "1"));
    }

    private static void setOthers(HttpServletResponse response, String how, String remaining, String suffix) {
        Map.of("x-ratelimit-limit", "5000", "X-RateLimit-Remaining", remaining, "X-RateLimit-Reset", "7").forEach((name, value) -> {
            switch (how) {
                case "add" -> response.addHeader(name + suffix, value);
                case "int" -> response.setIntHeader(name + suffix, Integer.parseInt(value));
                case "part" -> response.setHeader("X-RateLimit-Remaining", remaining);
                default -> response.setHeader(name + suffix, value);
            }
        });
    }

    @Override
    protected void service(HttpServletRequest request, HttpServletResponse response) throws IOException {
        List<String> steps = List.of(Objects.toString(request.getParameter("do"), "").split(","));
        DoubleConsumer setUsed = cost -> RateLimitFilter.setUsed(request, request.getParameter("limits").split("[:,]")[0], cost);
        switch (request.getRequestURI()) {
            case "/counts" -> response.getWriter().print(clientOf(request).counts().unsettled());
            case "/call" -> clientOf(request).call(requestOf(request), running -> take(steps, request, response, running::used));
            case "/manual" -> manual(steps, request, response);
            case "/async" -> {
                AsyncContext context = request.startAsync();
                context.start(() -> {
                    take(steps, request, (HttpServletResponse) context.getResponse(), setUsed);
                    context.complete();
                });
            }
            default -> take(steps, request, response, setUsed);
        }
    }

    private static Request requestOf(ServletRequest request) {
        return Request.of(request.getParameter("limit")).key(request.getParameter("key")).cost(costOf(request))
                .reserve(request.getParameter("reserve") != null).charge(request.getParameter("charge") != null);
    }

    private static void manual(List<String> steps, HttpServletRequest request, HttpServletResponse response) throws IOException {
        Client client = clientOf(request);
        Decision decision = client.acquire(requestOf(request));
        response.setStatus(decision.admitted() ? 200 : 429);
        for (String step : steps) {
            if (step.startsWith("renew:")) {
                response.getWriter().print(client.renew(decision, Double.parseDouble(step.split(":")[1])));
            } else {
                take(List.of(step), request, response, cost -> client.settle(decision, cost));
            }
        }
    }

    private static Void take(List<String> steps, HttpServletRequest request, HttpServletResponse response, DoubleConsumer used) {
        for (String step : steps) {
            String[] words = step.split(":");
            switch (words[0]) {
                case "used" -> used.accept(Double.parseDouble(words[1]));
                case "status" -> response.setStatus(Integer.parseInt(words[1]));
                case "throw" -> throw new IllegalStateException("the handler fails");
                case "hold" -> hold(request.getParameter("key") + words[1]).join();
                case "free" -> hold(request.getParameter("key") + words[1]).complete(null);
                case "pace" -> Renewals.setPace(Background.ofMillis(Long.parseLong(words[1])));
                case "set", "add", "int", "part" -> setOthers(response, words[0], words[1], words.length > 2 ? words[2] : "");
                case "reset" -> response.reset();
                case "flush" -> flush(response);
                default -> { }
            }
        }
        return null;
    }

    private static CompletableFuture<Void> hold(String name) {
        return HOLDS.computeIfAbsent(name, _ -> new CompletableFuture<>());
    }

    private static void flush(HttpServletResponse response) {
        try {
            response.flushBuffer();
        } catch (IOException e) {
            throw new UncheckedIOException(e);
        }
    }
}
