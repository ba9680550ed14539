package brigade.spring;

import brigade.servlet.RateLimitFilter;
import jakarta.servlet.Filter;
import java.util.Comparator;
import java.util.List;
import java.util.stream.Stream;
import org.springframework.boot.web.servlet.FilterRegistrationBean;
import org.springframework.core.Ordered;

/** Registers the {@link RateLimitFilter#entrance} of the application's main limiter, whether that comes from properties or from a bean. */
final class Entrance {
    // After the filters that set the encoding and observe the request, and before Spring Session and Spring Security.
    private static final int ORDER = Ordered.HIGHEST_PRECEDENCE + 2;

    private Entrance() {
    }

    static FilterRegistrationBean<Filter> of(List<FilterRegistrationBean<?>> registered, Stream<RateLimitFilter> beans) {
        Stream<FilterRegistrationBean<?>> unregistered = beans.filter(bean -> registered.stream().noneMatch(one -> one.getFilter() == bean))
                .map(FilterRegistrationBean::new);
        FilterRegistrationBean<Filter> entrance = new FilterRegistrationBean<>((request, response, chain) -> chain.doFilter(request, response));
        entrance.setOrder(ORDER);
        entrance.setEnabled(false);
        Stream.concat(registered.stream(), unregistered).filter(one -> one.isEnabled() && one.getFilter() instanceof RateLimitFilter)
                .min(Comparator.<FilterRegistrationBean<?>, Boolean>comparing(one -> !one.getUrlPatterns().isEmpty())
                        .thenComparingInt(FilterRegistrationBean::getOrder))
                .ifPresent(main -> {
                    entrance.setFilter(((RateLimitFilter) main.getFilter()).entrance());
                    entrance.setUrlPatterns(main.getUrlPatterns());
                    entrance.setServletNames(main.getServletNames());
                    entrance.setServletRegistrationBeans(main.getServletRegistrationBeans());
                    entrance.setEnabled(true);
                });
        return entrance;
    }
}
