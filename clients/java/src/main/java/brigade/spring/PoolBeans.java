package brigade.spring;

import brigade.Client;
import java.lang.reflect.InvocationTargetException;
import java.sql.Connection;
import java.sql.SQLException;
import java.util.List;
import java.util.Set;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.atomic.AtomicBoolean;
import javax.sql.DataSource;
import org.aopalliance.intercept.MethodInterceptor;
import org.springframework.aop.ProxyMethodInvocation;
import org.springframework.aop.framework.ProxyFactory;
import org.springframework.beans.factory.BeanFactory;
import org.springframework.beans.factory.SmartInitializingSingleton;
import org.springframework.beans.factory.config.BeanPostProcessor;
import org.springframework.core.Ordered;
import org.springframework.util.ReflectionUtils;

/** Guards the beans that {@code brigade.filter.pools} names. Each keeps its class, by which it may be injected. */
final class PoolBeans implements BeanPostProcessor, SmartInitializingSingleton, Ordered {
    private static final Set<String> GUARDED_METHODS = Set.of("getConnection", "isWrapperFor", "unwrap");

    private final List<String> names;
    private final BeanFactory beans;
    private final Set<String> done = ConcurrentHashMap.newKeySet();

    PoolBeans(List<String> names, BeanFactory beans) {
        this.names = names;
        this.beans = beans;
    }

    /** The gate belongs inside the wrappers that others add, which may put off a checkout. */
    @Override
    public int getOrder() {
        return HIGHEST_PRECEDENCE;
    }

    @Override
    public Object postProcessAfterInitialization(Object bean, String name) {
        if (!(bean instanceof DataSource pool) || !names.contains(name)) {
            return bean;
        }
        List<String> limits = beans.getBean(BrigadeProperties.class).filter().limits().stream().map(BrigadeProperties.OneLimit::name).toList();
        DataSource guarded = beans.getBean(Client.class).guard(limits, pool);
        done.add(name);
        return guarded == pool ? pool : withClassOf(pool, guarded);
    }

    private static Object withClassOf(DataSource pool, DataSource guarded) {
        ProxyFactory factory = new ProxyFactory(pool);
        factory.setProxyTargetClass(true);
        AtomicBoolean hasStarted = new AtomicBoolean();
        factory.addAdvice((MethodInterceptor) call -> {
            if (call.getMethod().getName().equals("evictConnection") && call.getArguments()[0] instanceof Connection lent) {
                call.getArguments()[0] = asHikaris(lent, pool);
            }
            if (!GUARDED_METHODS.contains(call.getMethod().getName())) {
                return call.proceed();
            }
            Object bean = ((ProxyMethodInvocation) call).getProxy();
            try {
                Object result = DataSource.class.getMethod(call.getMethod().getName(), call.getMethod().getParameterTypes())
                        .invoke(guarded, call.getArguments());
                // Spring Boot's metrics read a field of the bean, which Hikari sets at its first checkout.
                if (result instanceof Connection && !hasStarted.getAndSet(true)) {
                    ReflectionUtils.shallowCopyFieldState(pool, bean);
                }
                return result == pool ? bean : result;
            } catch (InvocationTargetException e) {
                throw e.getCause();
            }
        });
        return factory.getProxy(pool.getClass().getClassLoader());
    }

    /** Hikari ignores the eviction of a connection that is not of its own class. */
    private static Object asHikaris(Connection lent, DataSource pool) {
        try {
            return lent.unwrap(Class.forName("com.zaxxer.hikari.pool.ProxyConnection", false, pool.getClass().getClassLoader()));
        } catch (ClassNotFoundException | SQLException ofAnotherPool) {
            return lent;
        }
    }

    /** A misspelt name would leave its pool without a gate. */
    @Override
    public void afterSingletonsInstantiated() {
        for (String name : names) {
            if (beans.containsBean(name)) {
                beans.getBean(name); // it may be lazy
            }
            if (!done.contains(name)) {
                throw new IllegalStateException("brigade.filter.pools: no DataSource bean is called " + name
                        + "; for anything else, use a bare gate, from Client.gate");
            }
        }
    }
}
