import brigade.Client;
import brigade.servlet.Limit;
import brigade.servlet.RateLimitFilter;
import jakarta.servlet.AsyncContext;
import jakarta.servlet.http.HttpServlet;
import jakarta.servlet.http.HttpServletRequest;
import jakarta.servlet.http.HttpServletResponse;
import java.io.IOException;
import java.util.Arrays;
import java.util.concurrent.locks.LockSupport;
import org.apache.catalina.Context;
import org.apache.catalina.startup.Tomcat;

/** The shop of tests/e2e/audit, on Spring Boot's Tomcat. Streams that end well are asynchronous requests. */
public final class Shop extends HttpServlet {
    private static int number(HttpServletRequest request, String name) {
        return Integer.parseInt(request.getParameter(name));
    }

    private static Limit limit(String part) {
        Limit limit = Limit.of(part.split("-")[0]).key(request -> request.getParameter("key")).reserve(part.endsWith("-reserved"));
        return part.contains("-") ? limit.cost(request -> number(request, "cost")) : limit;
    }

    private static void work(HttpServletRequest request, int step) {
        LockSupport.parkNanos(1_000_000L * number(request, "ms"));
        if (request.getParameter("used") == null) {
            return;
        }
        int used = step * number(request, "used");
        System.out.println(request.getParameter("call") + " " + used);
        for (String part : request.getRequestURI().split("/")) {
            if (part.endsWith("-reserved")) {
                RateLimitFilter.setUsed(request, part.split("-")[0], used);
            }
        }
    }

    private static void stream(HttpServletRequest request, HttpServletResponse response) throws IOException {
        for (int step = 1; step <= number(request, "words"); step++) {
            work(request, step);
            response.getOutputStream().println("word");
            response.flushBuffer();
        }
    }

    @Override
    protected void doGet(HttpServletRequest request, HttpServletResponse response) throws IOException {
        System.out.println(request.getParameter("call"));
        String end = request.getParameter("end");
        if (number(request, "words") == 0) {
            work(request, 1);
            response.setStatus(end.equals("reject") ? 422 : 200);
        } else if (end.equals("throw")) {
            stream(request, response);
        } else {
            AsyncContext later = request.startAsync();
            later.start(() -> {
                try {
                    stream(request, response);
                } catch (IOException e) {
                    System.err.println("the visitor has left");
                } finally {
                    later.complete();
                }
            });
        }
        if (end.equals("throw")) {
            throw new IllegalStateException("on purpose");
        }
    }

    public static void main(String[] arguments) throws Exception {
        Client client = new Client(arguments[1]);
        Tomcat tomcat = new Tomcat();
        tomcat.setPort(Integer.parseInt(arguments[0]));
        tomcat.getConnector().setProperty("address", "127.0.0.1");
        Context context = tomcat.addContext("", null);
        context.addServletContainerInitializer((classes, servlets) -> {
            var servlet = servlets.addServlet("shop", new Shop());
            servlet.setAsyncSupported(true);
            for (String route : Arrays.copyOfRange(arguments, 2, arguments.length)) {
                var limits = Arrays.stream(route.substring(1).split("/")).map(Shop::limit).toList();
                var filter = servlets.addFilter(route, new RateLimitFilter(client, limits));
                filter.setAsyncSupported(true);
                filter.addMappingForUrlPatterns(null, false, route);
                servlet.addMapping(route);
            }
        }, null);
        tomcat.start();
        tomcat.getServer().await();
    }
}
