import brigade.Client;
import brigade.Decisions;
import brigade.Options;
import brigade.servlet.Limit;
import brigade.servlet.RateLimitFilter;
import brigade.servlet.Refusal;
import jakarta.servlet.AsyncContext;
import jakarta.servlet.Filter;
import jakarta.servlet.FilterChain;
import jakarta.servlet.FilterRegistration;
import jakarta.servlet.ServletContext;
import jakarta.servlet.ServletException;
import jakarta.servlet.ServletRequest;
import jakarta.servlet.ServletResponse;
import jakarta.servlet.http.HttpServlet;
import jakarta.servlet.http.HttpServletRequest;
import jakarta.servlet.http.HttpServletResponse;
import jakarta.servlet.http.HttpServletResponseWrapper;
import jakarta.websocket.Endpoint;
import jakarta.websocket.EndpointConfig;
import jakarta.websocket.Session;
import jakarta.websocket.server.ServerApplicationConfig;
import jakarta.websocket.server.ServerEndpointConfig;
import java.io.IOException;
import java.io.PrintWriter;
import java.io.StringWriter;
import java.util.List;
import java.util.Set;
import java.util.concurrent.locks.LockSupport;
import java.util.stream.Stream;
import org.apache.catalina.Context;
import org.apache.catalina.startup.Tomcat;
import org.apache.tomcat.util.descriptor.web.ErrorPage;
import org.apache.tomcat.websocket.server.WsSci;

/** The Java site of test_middleware_contract.py: App PORT. MODE says which limiters it has. It writes below its working directory. */
public final class App extends HttpServlet {
    private static final long serialVersionUID = 1;
    private static final long SIGN_IN_NANOS = 300_000_000;

    public static void main(String[] arguments) throws Exception {
        Tomcat tomcat = new Tomcat();
        tomcat.setPort(Integer.parseInt(arguments[0]));
        tomcat.getConnector().setProperty("address", "127.0.0.1");
        Context context = tomcat.addContext("", null);
        context.addServletContainerInitializer((none, site) -> build(site), null);
        context.addServletContainerInitializer(new WsSci(), Set.of(Talk.class));
        ErrorPage slowDown = new ErrorPage();
        slowDown.setErrorCode(429);
        slowDown.setLocation("/429");
        context.addErrorPage(slowDown);
        tomcat.start();
        tomcat.getServer().await();
    }

    private static void build(ServletContext site) {
        Client client = new Client(System.getenv("NODES"), Options.DEFAULT.timeoutMs(60_000));
        client.setLocalRate("outer", "2/d");
        var servlet = site.addServlet("app", new App());
        servlet.setAsyncSupported(true);
        servlet.addMapping("/");
        if (List.of("middleware", "both").contains(System.getenv("MODE"))) {
            add(site, "outer", limiter(client, limits("outer", "outer-quota", "outer-bill", "outer-slot")));
        }
        add(site, "layers", App::layers);
        if (List.of("route", "both").contains(System.getenv("MODE"))) {
            add(site, "inner", limiter(client, limits("inner", "inner-bill", "inner-slot")).forRoute());
        }
    }

    private static RateLimitFilter limiter(Client client, List<Limit> limits) {
        RateLimitFilter filter = new RateLimitFilter(client, limits).refusal(App::refuse);
        return System.getenv("MODE").equals("both") ? filter.xRateLimit(true) : filter;
    }

    private static void refuse(HttpServletRequest request, HttpServletResponse response, Decisions decisions) throws IOException {
        switch (String.valueOf(request.getHeader("X-Page"))) {
            case "html" -> page(response);
            case "late" -> response.sendError(response.getStatus());
            case "away" -> {
                response.setStatus(HttpServletResponse.SC_SEE_OTHER);
                response.setHeader("Location", "/plans");
            }
            default -> Refusal.PLAIN.write(request, response, decisions);
        }
    }

    private static void page(HttpServletResponse response) throws IOException {
        response.setContentType("text/html");
        response.getWriter().write("<h1>Slow down</h1>");
    }

    private static List<Limit> limits(String... names) {
        return Stream.of(names).map(name -> Limit.of(name).key(request -> {
            LockSupport.parkNanos(name.equals("inner") && request.getHeader("X-Slow") != null ? SIGN_IN_NANOS : 0);
            return request.getHeader("X-User");
        })).toList();
    }

    private static void add(ServletContext site, String name, Filter filter) {
        FilterRegistration.Dynamic registration = site.addFilter(name, filter);
        registration.setAsyncSupported(true);
        registration.addMappingForUrlPatterns(null, false, "/*");
    }

    private static void layers(ServletRequest request, ServletResponse anyResponse, FilterChain chain) throws IOException, ServletException {
        HttpServletResponse response = (HttpServletResponse) anyResponse;
        String path = ((HttpServletRequest) request).getRequestURI();
        if (path.equals("/serialised")) {
            StringWriter kept = new StringWriter();
            chain.doFilter(request, new HttpServletResponseWrapper(response) {
                @Override
                public PrintWriter getWriter() {
                    return new PrintWriter(kept);
                }
            });
            response.getWriter().write(kept.toString().replace(",\"password_hash\":\"secret\"", ""));
            return;
        }
        if (path.equals("/late")) {
            response.setStatus(HttpServletResponse.SC_SERVICE_UNAVAILABLE);
            response.getWriter().append("late").flush();
        }
        LockSupport.parkNanos(path.equals("/slow") ? SIGN_IN_NANOS : 0);
        try {
            chain.doFilter(request, response);
        } catch (RuntimeException error) {
            response.setStatus(HttpServletResponse.SC_INTERNAL_SERVER_ERROR);
            response.getWriter().write("sorry");
        }
    }

    @Override
    protected void service(HttpServletRequest request, HttpServletResponse response) throws IOException {
        PrintWriter body = response.getWriter();
        switch (request.getRequestURI()) {
            case "/serialised" -> body.write("{\"name\":\"ann\",\"password_hash\":\"secret\"}");
            case "/failing" -> throw new IllegalStateException("failed");
            case "/missing" -> response.sendError(HttpServletResponse.SC_NOT_FOUND);
            case "/429" -> page(response);
            case "/late" -> body.flush();
            case "/stream" -> body.append("one\n").flush();
            case "/async", "/endless" -> later(request.startAsync(), request, response, body);
            default -> hello(request, response, body);
        }
    }

    private static void later(AsyncContext context, HttpServletRequest request, HttpServletResponse response, PrintWriter body) {
        boolean isEndless = request.getRequestURI().equals("/endless");
        context.setTimeout(0);
        context.start(() -> {
            hello(request, response, body);
            while (isEndless && !body.append("tick\n").checkError()) {
                LockSupport.parkNanos(SIGN_IN_NANOS);
            }
            context.complete();
        });
    }

    private static void hello(HttpServletRequest request, HttpServletResponse response, PrintWriter body) {
        System.out.println("ran " + request.getHeader("X-User"));
        response.setStatus(HttpServletResponse.SC_CREATED);
        response.setHeader("X-Own", "yes");
        body.write("hello");
    }

    /** A WebSocket, and its path. */
    public static final class Talk extends Endpoint implements ServerApplicationConfig {
        @Override
        public void onOpen(Session session, EndpointConfig config) {
        }

        @Override
        public Set<ServerEndpointConfig> getEndpointConfigs(Set<Class<? extends Endpoint>> scanned) {
            return Set.of(ServerEndpointConfig.Builder.create(Talk.class, "/socket").build());
        }

        @Override
        public Set<Class<?>> getAnnotatedEndpointClasses(Set<Class<?>> scanned) {
            return Set.of();
        }
    }
}
