package brigade;

import java.lang.reflect.InvocationHandler;
import java.lang.reflect.InvocationTargetException;
import java.lang.reflect.Method;
import java.lang.reflect.Modifier;
import java.lang.reflect.Proxy;
import java.sql.Connection;
import java.sql.DatabaseMetaData;
import java.sql.ResultSet;
import java.sql.Statement;
import java.util.Arrays;
import java.util.stream.Stream;

/**
 * Stands for a pool's connection, or for a statement, a result set or metadata that came from it. These lead back to the lent connection,
 * never to the pool's: Spring closes one that it does not know from its transaction.
 */
final class Lent implements InvocationHandler {
    private static final ClassValue<Class<?>[]> INTERFACES = new ClassValue<>() {
        @Override
        protected Class<?>[] computeValue(Class<?> type) {
            return interfacesOf(type).filter(Lent::canBeProxied).distinct().toArray(Class<?>[]::new);
        }
    };

    private final Object real;
    private final Lent origin; // null for the connection
    private final Runnable onClose;
    private final Object proxy;

    private Lent(Object real, Lent origin, Runnable onClose) {
        this.real = real;
        this.origin = origin;
        this.onClose = onClose;
        proxy = Proxy.newProxyInstance(real.getClass().getClassLoader(), INTERFACES.get(real.getClass()), this);
    }

    /** The result can be cast to the same interfaces as {@code real}. */
    static Connection of(Connection real, Runnable onClose) {
        return (Connection) new Lent(real, null, onClose).proxy;
    }

    private static Stream<Class<?>> interfacesOf(Class<?> type) {
        return Stream.concat(Arrays.stream(type.getInterfaces()), Stream.ofNullable(type.getSuperclass()))
                .flatMap(above -> Stream.concat(Stream.of(above), interfacesOf(above))).filter(Class::isInterface);
    }

    private static boolean canBeProxied(Class<?> type) {
        return Modifier.isPublic(type.getModifiers()) && !type.isSealed() && type.getModule().isExported(type.getPackageName());
    }

    @Override
    public Object invoke(Object self, Method method, Object[] arguments) throws Throwable {
        String name = method.getName();
        if (name.equals("equals")) {
            return proxy == arguments[0];
        }
        // Hikari evicts only a connection of its own class, and its `unwrap` knows only the driver's.
        if ((name.equals("unwrap") || name.equals("isWrapperFor")) && arguments[0] instanceof Class<?> type
                && type.isInstance(real) && !type.isInstance(proxy)) {
            return name.equals("unwrap") ? real : Boolean.TRUE;
        }
        try {
            Object result = method.invoke(real, arguments);
            return method.getReturnType().isInterface() ? inPlaceOf(result) : result;
        } catch (InvocationTargetException e) {
            throw e.getCause();
        } finally {
            if (origin == null && (name.equals("close") || name.equals("abort"))) {
                onClose.run();
            }
        }
    }

    private Object inPlaceOf(Object result) {
        for (Lent earlier = origin; earlier != null; earlier = earlier.origin) {
            if (result == earlier.real || earlier.origin == null && result instanceof Connection) {
                return earlier.proxy;
            }
        }
        boolean leadsBack = result instanceof Statement || result instanceof ResultSet || result instanceof DatabaseMetaData;
        return leadsBack ? new Lent(result, this, onClose).proxy : result;
    }
}
