package brigade.servlet;

import jakarta.servlet.http.HttpServletRequest;
import java.lang.reflect.Field;
import java.util.concurrent.Executor;
import java.util.function.IntSupplier;

/** Asks Tomcat or Jetty how many requests wait for a thread. The servlet API does not tell. */
final class ServerThreads {
    private ServerThreads() {
    }

    /** It always tells 0 for another server, and for virtual threads, which do not run out. */
    static IntSupplier queueOf(HttpServletRequest request) {
        try {
            Object executor = request.getServletContext().getAttribute("org.eclipse.jetty.server.Executor") instanceof Executor ofJetty
                    ? ofJetty : ofTomcat(Arrivals.unwrapped(request));
            return () -> lengthOf(executor);
        } catch (ReflectiveOperationException | RuntimeException otherServer) {
            return () -> 0;
        }
    }

    private static Object ofTomcat(HttpServletRequest facade) throws ReflectiveOperationException {
        Field request = facade.getClass().getDeclaredField("request");
        request.setAccessible(true);
        return get(get(get(request.get(facade), "getConnector"), "getProtocolHandler"), "getExecutor");
    }

    private static int lengthOf(Object executor) {
        try {
            boolean isOfConnector = executor.getClass().getSimpleName().equals("ThreadPoolExecutor");
            return (Integer) (isOfConnector ? get(get(executor, "getQueue"), "size") : get(executor, "getQueueSize"));
        } catch (ReflectiveOperationException | RuntimeException hasNoQueue) {
            return 0;
        }
    }

    private static Object get(Object from, String getter) throws ReflectiveOperationException {
        return from.getClass().getMethod(getter).invoke(from);
    }
}
