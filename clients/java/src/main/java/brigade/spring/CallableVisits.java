package brigade.spring;

import brigade.Visit;
import java.util.concurrent.Callable;
import org.springframework.web.context.request.NativeWebRequest;
import org.springframework.web.context.request.RequestAttributes;
import org.springframework.web.context.request.async.CallableProcessingInterceptor;
import org.springframework.web.servlet.config.annotation.AsyncSupportConfigurer;
import org.springframework.web.servlet.config.annotation.WebMvcConfigurer;

/** Makes a controller's Callable count as its request at gates, although another thread runs it. */
final class CallableVisits implements WebMvcConfigurer, CallableProcessingInterceptor {
    @Override
    public void configureAsyncSupport(AsyncSupportConfigurer configurer) {
        configurer.registerCallableInterceptors(this);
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
