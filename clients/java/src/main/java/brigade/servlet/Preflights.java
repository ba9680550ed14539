package brigade.servlet;

import jakarta.servlet.AsyncContext;
import jakarta.servlet.ServletOutputStream;
import jakarta.servlet.WriteListener;
import jakarta.servlet.http.HttpServletRequest;
import jakarta.servlet.http.HttpServletRequestWrapper;
import jakarta.servlet.http.HttpServletResponse;
import jakarta.servlet.http.HttpServletResponseWrapper;
import java.io.IOException;
import java.io.PrintWriter;
import java.io.Writer;

/** Recognises CORS preflights, and keeps one that is not counted from being a free call. */
final class Preflights {
    private Preflights() {
    }

    /** Whether it looks like a browser's, which anybody can imitate. */
    static boolean isOne(HttpServletRequest request) {
        return "OPTIONS".equals(request.getMethod()) && request.getHeader("Origin") != null
                && request.getHeader("Access-Control-Request-Method") != null
                && request.getContentLengthLong() <= 0 && request.getHeader("Transfer-Encoding") == null
                && request.getHeader("Authorization") == null && request.getHeader("Cookie") == null;
    }

    /** Otherwise an asynchronous handler would get the container's own response. */
    static HttpServletRequest answeredBy(HttpServletRequest request, HttpServletResponse response) {
        return new HttpServletRequestWrapper(request) {
            @Override
            public AsyncContext startAsync() {
                return startAsync(this, response);
            }
        };
    }

    /** Passes on only the status and the headers. */
    static final class EmptyResponse extends HttpServletResponseWrapper {
        EmptyResponse(HttpServletResponse response) {
            super(response);
        }

        @Override
        public void setContentLength(int length) {
            super.setContentLength(0);
        }

        @Override
        public void setContentLengthLong(long length) {
            super.setContentLength(0);
        }

        @Override
        public void setHeader(String name, String value) {
            super.setHeader(name, "Content-Length".equalsIgnoreCase(name) ? "0" : value);
        }

        @Override
        public void addHeader(String name, String value) {
            super.addHeader(name, "Content-Length".equalsIgnoreCase(name) ? "0" : value);
        }

        @Override
        public PrintWriter getWriter() {
            return new PrintWriter(Writer.nullWriter());
        }

        @Override
        public ServletOutputStream getOutputStream() throws IOException {
            ServletOutputStream real = super.getOutputStream();
            return new ServletOutputStream() {
                @Override
                public void write(int value) {
                }

                @Override
                public boolean isReady() {
                    return real.isReady();
                }

                @Override
                public void setWriteListener(WriteListener listener) {
                    real.setWriteListener(listener);
                }
            };
        }
    }
}
