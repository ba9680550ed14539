import brigade.Client;
import brigade.Options;
import brigade.servlet.Limit;
import brigade.servlet.RateLimitFilter;
import brigade.servlet.Refusal;
import jakarta.servlet.AsyncContext;
import jakarta.servlet.AsyncEvent;
import jakarta.servlet.AsyncListener;
import jakarta.servlet.DispatcherType;
import jakarta.servlet.RequestDispatcher;
import jakarta.servlet.ServletException;
import jakarta.servlet.http.Cookie;
import jakarta.servlet.http.HttpServlet;
import jakarta.servlet.http.HttpServletRequest;
import jakarta.servlet.http.HttpServletResponse;
import jakarta.servlet.http.HttpServletResponseWrapper;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.net.InetSocketAddress;
import java.util.EnumSet;
import java.util.List;
import java.util.Objects;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.locks.LockSupport;
import java.util.function.Function;
import org.apache.catalina.Context;
import org.apache.catalina.Wrapper;
import org.apache.catalina.connector.Request;
import org.apache.catalina.connector.Response;
import org.apache.catalina.startup.Tomcat;
import org.apache.catalina.valves.RemoteIpValve;
import org.apache.catalina.valves.ValveBase;
import org.apache.coyote.http2.Http2Protocol;
import org.apache.tomcat.util.descriptor.web.FilterDef;
import org.apache.tomcat.util.descriptor.web.FilterMap;
import org.eclipse.jetty.ee11.servlet.ServletContextHandler;
import org.eclipse.jetty.server.Server;

/** The shop of test_billing_shops.py in Java: Shop.java tomcat|jetty PORT NODES TIMEOUT_MS. It writes below its working directory. */
public final class Shop extends HttpServlet {
    private static final long serialVersionUID = 1;
    private static final int TIMEOUT_MS = 500; // Jetty loses a timeout that is due while it is being scheduled

    public static void main(String[] arguments) throws Exception {
        Client client = new Client(arguments[2], Options.DEFAULT.timeoutMs(Long.parseLong(arguments[3])).fallback(System.getenv("FALLBACK")));
        Function<HttpServletRequest, String> key = request -> request.getHeader("X-Api-Key");
        List<Limit> limits = List.of(
                Limit.of("shop-used").key(key).cost(request -> 100).reserve(true).skip(request -> request.getHeader("X-Guest") != null),
                Limit.of("shop-fixed").key(key).skip(List.of("/unpriced/*")),
                Limit.of("shop-busy").key(request -> Objects.toString(request.getHeader("X-Visitor"), key.apply(request))).skip(List.of("HEAD")));
        String only = System.getenv("ONLY");
        RateLimitFilter limiter = new RateLimitFilter(client, only.isEmpty() ? limits : List.of(Limit.of(only)))
                .skip(List.of("/health", "/static/**"))
                .route(request -> request.getHeader("X-Route"))
                .refusal((request, response, told) -> {
                    if (request.getHeader("X-Own-Refusal") == null) {
                        Refusal.PLAIN.write(request, response, told);
                    } else {
                        response.getWriter().write("own " + told.reason());
                    }
                });
        if (arguments[0].equals("jetty")) {
            withJetty(Integer.parseInt(arguments[1]), limiter);
        } else {
            withTomcat(Integer.parseInt(arguments[1]), limiter);
        }
    }

    private static void withJetty(int port, RateLimitFilter limiter) throws Exception {
        ServletContextHandler context = new ServletContextHandler();
        context.addFilter(limiter, "/*", EnumSet.of(DispatcherType.REQUEST, DispatcherType.ASYNC)).setAsyncSupported(true);
        context.addServlet(new Shop(), "/").setAsyncSupported(true);
        Server jetty = new Server(new InetSocketAddress("127.0.0.1", port));
        jetty.setHandler(context);
        jetty.start();
        jetty.join();
    }

    private static void withTomcat(int port, RateLimitFilter limiter) throws Exception {
        FilterDef filter = new FilterDef();
        filter.setFilterName("brigade");
        filter.setFilter(limiter);
        filter.setAsyncSupported("true");
        FilterMap everywhere = new FilterMap();
        everywhere.setFilterName("brigade");
        everywhere.addURLPattern("/*");
        everywhere.setDispatcher("REQUEST");
        everywhere.setDispatcher("ASYNC");

        Tomcat tomcat = new Tomcat();
        tomcat.setPort(port);
        tomcat.getConnector().setProperty("address", "127.0.0.1");
        tomcat.getConnector().addUpgradeProtocol(new Http2Protocol());
        Context context = tomcat.addContext("", null);
        if (System.getenv().getOrDefault("SERVER", "").isEmpty()) {
            context.addApplicationListener("brigade.servlet.Arrivals");
        }
        if (!"alone".equals(System.getenv("SERVER"))) {
            addEarlierFilter(context);
        }
        if ("valve".equals(System.getenv("SERVER"))) {
            context.getPipeline().addValve(new RemoteIpValve());
        }
        context.addFilterDef(filter);
        context.addFilterMap(everywhere);
        Wrapper servlet = Tomcat.addServlet(context, "shop", new Shop());
        servlet.setAsyncSupported(true);
        servlet.addMapping("/");
        tomcat.getEngine().getPipeline().addValve(new LateStream());
        tomcat.start();
        tomcat.getServer().await();
    }

    /** Its wrapper loses the status. The response of startAsync() must bypass it, as it does without a limiter. */
    private static void addEarlierFilter(Context context) {
        FilterDef filter = new FilterDef();
        filter.setFilterName("earlier");
        filter.setFilter((request, response, chain) -> chain.doFilter(request, new HttpServletResponseWrapper((HttpServletResponse) response) {
            @Override
            public void setStatus(int status) {
            }
        }));
        filter.setAsyncSupported("true");
        FilterMap map = new FilterMap();
        map.setFilterName("earlier");
        map.addURLPattern("/async/early");
        map.addURLPattern("/dispatched/early");
        context.addFilterDef(filter);
        context.addFilterMap(map);
    }

    @Override
    protected void service(HttpServletRequest request, HttpServletResponse response) throws IOException, ServletException {
        if (request.getRequestURI().equals("/async/stream")) {
            request.startAsync().setTimeout(0);
        } else if (request.getRequestURI().endsWith("stream")) {
            stream(request, response);
        } else if (request.getRequestURI().equals("/answer")) {
            if (request.getParameter("used") != null) {
                RateLimitFilter.setUsed(request, "shop-used", Double.parseDouble(request.getParameter("used")));
            }
            response.setStatus(Integer.parseInt(request.getParameter("status")));
            response.setContentLength(4);
            response.getWriter().write("paid");
        } else if (request.getRequestURI().equals("/sized")) {
            response.setContentLength(4);
            response.getWriter().write("paid");
            response.flushBuffer();
        } else if (request.getRequestURI().equals("/early")) {
            early(request, response);
        } else if (request.getRequestURI().equals("/async/early")) {
            earlyInAnotherThread(request.startAsync());
        } else if (request.getRequestURI().equals("/dispatched/early")) {
            request.startAsync().dispatch("/early");
        } else if (request.getRequestURI().equals("/async/forgotten")) {
            request.startAsync().setTimeout(TIMEOUT_MS);
        } else if (request.getRequestURI().equals("/async/rescued")) {
            request.startAsync().setTimeout(TIMEOUT_MS);
            request.getAsyncContext().addListener(new Rescue());
        } else if (request.getRequestURI().equals("/steps")) {
            steps(request, response);
        } else if (request.getRequestURI().equals("/dispatched/steps")) {
            request.startAsync().dispatch("/steps");
        } else if (request.getRequestURI().equals("/page")) {
            page(request, response);
        } else if (request.getRequestURI().equals("/dispatched/page")) {
            response.getOutputStream().write('x');
            request.startAsync().dispatch("/page");
        } else if (request.getRequestURI().startsWith("/chosen/")) {
            System.err.println("ran " + request.getRequestURI());
            String body = Objects.toString(request.getParameter("body"), "");
            RateLimitFilter.setUsed(request, "shop-used", 0);
            response.setStatus(Integer.parseInt(request.getParameter("status")));
            response.setHeader(request.getParameter("header"), Objects.toString(request.getParameter("value"), "Origin"));
            response.setContentLength(body.length());
            response.getWriter().write(body);
        } else if (request.getRequestURI().equals("/cors/paid")) { // a CORS layer that passes other origins on to its handler
            response.setHeader("Vary", "Origin");
            if ("https://app.example".equals(request.getHeader("Origin"))) {
                response.setHeader("Access-Control-Allow-Origin", "https://app.example");
                response.setHeader("Access-Control-Allow-Methods", "GET");
            } else {
                response.getWriter().write("paid");
            }
        } else if (request.getServletPath().matches("/health|/static(/.*)?")) {
            response.getWriter().write("free");
        } else {
            response.sendError(HttpServletResponse.SC_NOT_FOUND);
        }
    }

    private static void early(HttpServletRequest request, HttpServletResponse response) throws IOException {
        response.setStatus(Integer.parseInt(request.getParameter("status")));
        if (request.getParameter("text") == null) {
            response.getOutputStream().print("paid");
            response.flushBuffer();
            response.getOutputStream().close();
        } else {
            response.getWriter().append("paid").flush();
            response.getWriter().close();
        }
    }

    /** Writes `size` bytes, with `text` as half as many characters. It may `then` take them back. */
    private static void page(HttpServletRequest request, HttpServletResponse response) throws IOException {
        int size = Integer.parseInt(request.getParameter("size"));
        response.setContentType("text/plain;charset=UTF-8");
        if (request.getParameter("text") == null) {
            response.getOutputStream().write(new byte[size]);
        } else {
            response.getWriter().write("\u00e9".repeat(size / 2));
        }
        RateLimitFilter.setUsed(request, "shop-used", 30);
        switch (Objects.toString(request.getParameter("then"), "")) {
            case "reset" -> response.reset();
            case "resetBuffer" -> response.resetBuffer();
            case "error" -> response.sendError(HttpServletResponse.SC_NOT_FOUND);
            case "redirect" -> response.sendRedirect("/health");
            case "throw" -> throw new IOException("on purpose");
            default -> { }
        }
    }

    /** Does the steps in `do`, and logs what each has shown it. */
    private static void steps(HttpServletRequest request, HttpServletResponse response) throws IOException, ServletException {
        StringBuilder seen = new StringBuilder();
        try {
            for (String step : request.getParameter("do").split(",")) {
                try {
                    step(step, request, response);
                } catch (IllegalStateException e) {
                    seen.append(" illegal");
                }
                seen.append(" " + step + ":" + response.isCommitted());
            }
        } finally {
            System.err.println("saw " + request.getParameter("name") + seen + ".");
        }
    }

    private static void step(String step, HttpServletRequest request, HttpServletResponse response) throws IOException, ServletException {
        switch (step) {
            case "length" -> response.setHeader("Content-Length", "4");
            case "write" -> response.getOutputStream().print("paid");
            case "utf8" -> response.setContentType("text/plain;charset=UTF-8");
            case "print" -> response.getWriter().print("paid");
            case "accents" -> response.getWriter().print("\u00e9\u00e9");
            case "flush" -> response.flushBuffer();
            case "close" -> response.getOutputStream().close();
            case "closeWriter" -> response.getWriter().close();
            case "redirect" -> response.sendRedirect("/health");
            case "error" -> response.sendError(HttpServletResponse.SC_FORBIDDEN);
            case "forward" -> request.getRequestDispatcher("/steps?name=inner&do=print").forward(request, response);
            case "contextForward" ->
                request.getServletContext().getRequestDispatcher("/steps?name=inner&do=length,print").forward(request, response);
            case "include" -> request.getRequestDispatcher("/steps?name=inner&do=length,write").include(request, response);
            case "reset" -> response.reset();
            case "resetBuffer" -> response.resetBuffer();
            case "header" -> {
                response.setHeader("X-Late", "yes");
                response.addCookie(new Cookie("late", "yes"));
            }
            case "throw" -> throw new IOException("on purpose");
            default -> response.setStatus(Integer.parseInt(step));
        }
    }

    private static void earlyInAnotherThread(AsyncContext later) {
        later.start(() -> {
            try {
                early((HttpServletRequest) later.getRequest(), (HttpServletResponse) later.getResponse());
            } catch (IOException e) {
                throw new UncheckedIOException(e);
            } finally {
                later.complete();
            }
        });
    }

    /** Answers a timeout by a dispatch, as Spring does. */
    private static final class Rescue implements AsyncListener {
        @Override
        public void onTimeout(AsyncEvent event) {
            event.getAsyncContext().dispatch("/page?size=4");
        }

        @Override
        public void onComplete(AsyncEvent event) {
        }

        @Override
        public void onError(AsyncEvent event) {
        }

        @Override
        public void onStartAsync(AsyncEvent event) {
        }
    }

    /** Loses Tomcat's race every time: an asynchronous write fails just after the request's thread has looked for errors. */
    private static final class LateStream extends ValveBase {
        LateStream() {
            super(true);
        }

        @Override
        public void invoke(Request request, Response response) throws IOException, ServletException {
            getNext().invoke(request, response);
            if (request.isAsync() && request.getRequestURI().endsWith("stream")) {
                CompletableFuture.runAsync(() -> {
                    try {
                        stream(request, response);
                    } catch (IOException | ServletException e) {
                        request.getCoyoteRequest().getAttributes().remove(RequestDispatcher.ERROR_EXCEPTION);
                    }
                }).join();
            }
        }
    }

    private static void stream(HttpServletRequest request, HttpServletResponse response) throws IOException, ServletException {
        if (request.getParameter("status") != null) {
            response.setStatus(Integer.parseInt(request.getParameter("status")));
        }
        try {
            do {
                response.getOutputStream().print("word");
                response.flushBuffer();
                LockSupport.parkNanos(20_000_000);
            } while (request.getRequestURI().endsWith("/stream"));
            throw new ServletException("on purpose");
        } finally {
            RateLimitFilter.setUsed(request, "shop-used", 30);
        }
    }
}
