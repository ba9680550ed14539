package brigade.spring;

import brigade.Client;
import brigade.Options;
import brigade.servlet.Arrivals;
import brigade.servlet.RateLimitFilter;
import brigade.servlet.Refusal;
import jakarta.servlet.DispatcherType;
import jakarta.servlet.ServletContext;
import java.util.List;
import org.springframework.beans.factory.ListableBeanFactory;
import org.springframework.beans.factory.ObjectProvider;
import org.springframework.boot.autoconfigure.AutoConfiguration;
import org.springframework.boot.autoconfigure.condition.ConditionalOnClass;
import org.springframework.boot.autoconfigure.condition.ConditionalOnMissingBean;
import org.springframework.boot.autoconfigure.condition.ConditionalOnWebApplication;
import org.springframework.boot.cloud.CloudPlatform;
import org.springframework.boot.context.properties.EnableConfigurationProperties;
import org.springframework.boot.context.properties.bind.Bindable;
import org.springframework.boot.context.properties.bind.Binder;
import org.springframework.boot.ssl.SslBundles;
import org.springframework.boot.web.servlet.FilterRegistrationBean;
import org.springframework.context.annotation.Bean;
import org.springframework.context.annotation.Condition;
import org.springframework.context.annotation.ConditionContext;
import org.springframework.context.annotation.Conditional;
import org.springframework.context.annotation.Configuration;
import org.springframework.core.env.Environment;
import org.springframework.core.type.AnnotatedTypeMetadata;
import org.springframework.util.ClassUtils;

/** Makes a {@link Client} from {@code brigade.nodes}, and a filter from {@code brigade.filter.limits}. */
@AutoConfiguration
@EnableConfigurationProperties(BrigadeProperties.class)
public class BrigadeAutoConfiguration {
    @Bean
    @ConditionalOnMissingBean
    @Conditional(HasNodes.class)
    Client brigadeClient(BrigadeProperties properties, ObjectProvider<SslBundles> bundles) {
        Options options = properties.options();
        if (properties.sslBundle() != null) {
            options = options.tls(bundles.getObject().getBundle(properties.sslBundle()).createSslContext());
        }
        String fallbackBundle = properties.fallbackSslBundle();
        Client client = new Client(String.join(",", properties.nodes()), options,
                fallbackBundle == null ? null : bundles.getObject().getBundle(fallbackBundle).createSslContext());
        properties.localRates().forEach(client::setLocalRate);
        return client;
    }

    /** Unlike ConditionalOnProperty, this also sees a YAML list. */
    static final class HasNodes implements Condition {
        @Override
        public boolean matches(ConditionContext context, AnnotatedTypeMetadata metadata) {
            return Binder.get(context.getEnvironment()).bind("brigade.nodes", Bindable.listOf(String.class)).isBound();
        }
    }

    @Configuration(proxyBeanMethods = false)
    @ConditionalOnWebApplication(type = ConditionalOnWebApplication.Type.SERVLET)
    static class Servlets {
        @Bean
        Arrivals brigadeArrivals() {
            return new Arrivals();
        }

        /** It is made before any properties' bean can be. */
        @Bean
        static PoolBeans brigadePools(Environment environment, ListableBeanFactory beans) {
            return new PoolBeans(Binder.get(environment).bind("brigade.filter.pools", Bindable.listOf(String.class)).orElse(List.of()), beans);
        }

        @Bean
        FilterRegistrationBean<jakarta.servlet.Filter> brigadeFilter(BrigadeProperties properties, ObjectProvider<Client> client,
                ObjectProvider<Refusal> refusal, ObjectProvider<ServletContext> server, Environment environment, ListableBeanFactory beans) {
            BrigadeProperties.Filter wanted = properties.filter();
            FilterRegistrationBean<jakarta.servlet.Filter> registration = new FilterRegistrationBean<>();
            registration.setOrder(wanted.order());
            registration.setDispatcherTypes(DispatcherType.REQUEST, DispatcherType.ASYNC);
            registration.setEnabled(!wanted.limits().isEmpty());
            if (wanted.limits().isEmpty()) {
                registration.setFilter((request, response, chain) -> chain.doFilter(request, response));
                return registration;
            }
            checkProxies(wanted, server.getIfAvailable(), environment);
            Client asked = client.getIfAvailable(() -> {
                throw new IllegalStateException("brigade.filter.limits needs brigade.nodes");
            });
            boolean hasMvc = ClassUtils.isPresent("org.springframework.web.servlet.DispatcherServlet", Servlets.class.getClassLoader());
            registration.setFilter(new RateLimitFilter(asked, wanted.asLimits()).skip(wanted.skip()).headers(wanted.headers())
                    .serverless(wanted.serverless()).customer(wanted.asCustomer()).refusal(refusal.getIfAvailable(() -> Refusal.PLAIN))
                    .xRateLimit(wanted.xRatelimit()).xRateLimitUnix(wanted.xRatelimitUnix()).route(hasMvc ? new MvcRoutes(beans) : request -> null));
            return registration;
        }

        @Bean
        FilterRegistrationBean<jakarta.servlet.Filter> brigadeEntrance(List<FilterRegistrationBean<?>> registered,
                ObjectProvider<RateLimitFilter> beans) {
            return Entrance.of(registered, beans.stream());
        }

        /** Tomcat removes your proxies from X-Forwarded-For. Jetty and Undertow keep the header, and believe its first address. */
        private static void checkProxies(BrigadeProperties.Filter wanted, ServletContext server, Environment environment) {
            if (server != null && server.getServerInfo().matches("(?i).*(jetty|undertow).*")) {
                if (wanted.needsAddress() && !wanted.countsProxies() && isNative(environment)) {
                    throw new IllegalStateException("this server would trust what visitors write in X-Forwarded-For: set "
                            + "brigade.filter.proxies to the number of your proxies, or server.forward-headers-strategy to none");
                }
            } else if (wanted.countsProxies() && (isNative(environment) || hasRemoteIpValve(Binder.get(environment)))) {
                throw new IllegalStateException("the server has already removed your proxies from X-Forwarded-For, so a number in "
                        + "brigade.filter.proxies would trust what visitors write: set server.forward-headers-strategy to none");
            }
        }

        /** Spring Boot turns that on by itself on Kubernetes and other platforms. */
        private static boolean isNative(Environment environment) {
            Binder binder = Binder.get(environment);
            CloudPlatform platform = CloudPlatform.getActive(environment);
            String usual = platform != null && platform.isUsingForwardHeaders() ? "native" : "none";
            return binder.bind("server.forward-headers-strategy", String.class).orElse(usual).equalsIgnoreCase("native");
        }

        private static boolean hasRemoteIpValve(Binder binder) {
            return !binder.bind("server.tomcat.remoteip.remote-ip-header", String.class).orElse("").isEmpty()
                    || !binder.bind("server.tomcat.remoteip.protocol-header", String.class).orElse("").isEmpty();
        }
    }

    @Configuration(proxyBeanMethods = false)
    @ConditionalOnWebApplication(type = ConditionalOnWebApplication.Type.SERVLET)
    @ConditionalOnClass(name = "org.springframework.web.servlet.DispatcherServlet")
    static class Mvc {
        @Bean
        MvcVisits brigadeMvcVisits() {
            return new MvcVisits();
        }
    }

    @Configuration(proxyBeanMethods = false)
    @ConditionalOnWebApplication(type = ConditionalOnWebApplication.Type.REACTIVE)
    static class Reactive {
        Reactive(BrigadeProperties properties) {
            if (!properties.filter().limits().isEmpty()) {
                throw new IllegalStateException("brigade.filter.limits needs servlets: with WebFlux, ask Client.async() in a WebFilter");
            }
        }
    }
}
