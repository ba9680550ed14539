package brigade.spring;

import brigade.Arrival;
import jakarta.servlet.http.HttpServletRequest;
import java.util.Comparator;
import java.util.List;
import java.util.function.Function;
import java.util.function.Supplier;
import org.springframework.beans.factory.ListableBeanFactory;
import org.springframework.http.server.PathContainer;
import org.springframework.http.server.RequestPath;
import org.springframework.util.function.SingletonSupplier;
import org.springframework.web.servlet.function.RouterFunction;
import org.springframework.web.servlet.mvc.condition.RequestMethodsRequestCondition;
import org.springframework.web.servlet.mvc.method.RequestMappingInfo;
import org.springframework.web.servlet.mvc.method.RequestMappingInfoHandlerMapping;
import org.springframework.web.util.ServletRequestPathUtils;
import org.springframework.web.util.pattern.PathPattern;

/** The routes of Spring MVC's controllers, for {@code RateLimitFilter.route}. Spring itself finds them only after all filters. */
public final class MvcRoutes implements Function<HttpServletRequest, String> {
    private record Route(PathPattern pattern, RequestMethodsRequestCondition methods) {
    }

    /** The most specific route is first. It is not complete if there are router functions or Ant patterns. */
    private record Table(List<Route> routes, boolean isComplete) {
    }

    private final Supplier<Table> table;

    public MvcRoutes(ListableBeanFactory beans) {
        table = SingletonSupplier.of(() -> read(beans)); // filters are made before controllers
    }

    private static Table read(ListableBeanFactory beans) {
        List<RequestMappingInfo> all = beans.getBeansOfType(RequestMappingInfoHandlerMapping.class).values().stream()
                .flatMap(mapping -> mapping.getHandlerMethods().keySet().stream()).toList();
        List<RequestMappingInfo> parsed = all.stream().filter(one -> one.getPathPatternsCondition() != null).toList();
        List<Route> routes = parsed.stream()
                .flatMap(one -> one.getPathPatternsCondition().getPatterns().stream().map(path -> new Route(path, one.getMethodsCondition())))
                .sorted(Comparator.comparing(Route::pattern)).toList();
        return new Table(routes, parsed.size() == all.size() && beans.getBeanNamesForType(RouterFunction.class).length == 0);
    }

    /** Returns null for a request that something else may route. */
    @Override
    public String apply(HttpServletRequest request) {
        if (!"dispatcherServlet".equals(request.getHttpServletMapping().getServletName())) {
            return null;
        }
        RequestPath cached = (RequestPath) request.getAttribute(ServletRequestPathUtils.PATH_ATTRIBUTE);
        try {
            PathContainer path = ServletRequestPathUtils.parseAndCache(request).pathWithinApplication();
            for (Route route : table.get().routes()) {
                if (route.pattern().matches(path) && route.methods().getMatchingCondition(request) != null) {
                    return request.getMethod() + " " + route.pattern().getPatternString();
                }
            }
            return table.get().isComplete() ? Arrival.UNMATCHED : null;
        } catch (IllegalArgumentException malformed) {
            return Arrival.UNMATCHED;
        } finally {
            ServletRequestPathUtils.setParsedRequestPath(cached, request);
        }
    }
}
