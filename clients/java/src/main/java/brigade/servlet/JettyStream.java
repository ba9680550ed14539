package brigade.servlet;

import jakarta.servlet.ServletRequest;
import jakarta.servlet.ServletRequestWrapper;
import java.lang.reflect.InvocationTargetException;
import java.lang.reflect.Proxy;
import java.util.function.Function;

/** Jetty completes an asynchronous response before it tells any listener, and the servlet API has no earlier event. */
final class JettyStream {
    private JettyStream() {
    }

    /** Runs {@code action} before the last part of the response is sent. Returns false unless the container is Jetty 12. */
    static boolean beforeEnd(ServletRequest request, Runnable action) {
        if (request instanceof ServletRequestWrapper wrapper) {
            return beforeEnd(wrapper.getRequest(), action);
        }
        try {
            Object own = request.getClass().getMethod("getRequest").invoke(request);
            Class<?> type = Class.forName("org.eclipse.jetty.server.HttpStream", false, own.getClass().getClassLoader());
            Function<Object, Object> wrap = stream -> watched(type, stream, action);
            own.getClass().getMethod("addHttpStreamWrapper", Function.class).invoke(own, wrap);
            return true;
        } catch (ReflectiveOperationException another) {
            return false;
        }
    }

    private static Object watched(Class<?> type, Object stream, Runnable action) {
        return Proxy.newProxyInstance(type.getClassLoader(), new Class<?>[] {type}, (proxy, method, arguments) -> {
            if (method.getName().equals("send") && Boolean.TRUE.equals(arguments[2])) { // send(request, response, last, ...)
                action.run();
            }
            try {
                return method.invoke(stream, arguments);
            } catch (InvocationTargetException e) {
                throw e.getCause();
            }
        });
    }
}
