package brigade.spring;

import brigade.Visit;
import java.util.List;
import java.util.concurrent.Callable;
import org.springframework.web.context.request.NativeWebRequest;
import org.springframework.web.context.request.RequestAttributes;
import org.springframework.web.context.request.async.CallableProcessingInterceptor;
import org.springframework.web.servlet.HandlerExceptionResolver;
import org.springframework.web.servlet.config.annotation.AsyncSupportConfigurer;
import org.springframework.web.servlet.config.annotation.WebMvcConfigurer;

/** Tells a request's visit what a filter cannot see: the thread of a controller's Callable, and an error that the application handles. */
final class MvcVisits implements WebMvcConfigurer, CallableProcessingInterceptor {
    @Override
    public void configureAsyncSupport(AsyncSupportConfigurer configurer) {
        configurer.registerCallableInterceptors(this);
    }

    @Override
    public void extendHandlerExceptionResolvers(List<HandlerExceptionResolver> resolvers) {
        resolvers.add(0, (request, response, handler, error) -> {
            if (request.getAttribute(Visit.class.getName()) instanceof Visit visit) {
                visit.failsWith(error);
            }
            return null;
        });
    }

    @Override
    public <T> void preProcess(NativeWebRequest request, Callable<T> task) {
        if (Visit.isWanted()) {
            Visit.bind((Visit) request.getAttribute(Visit.class.getName(), RequestAttributes.SCOPE_REQUEST));
        }
    }

    @Override
    public <T> void postProcess(NativeWebRequest request, Callable<T> task, Object result) {
        if (Visit.isWanted()) {
            Visit.bind(null);
        }
    }
}
