package brigade.servlet;

import jakarta.servlet.http.HttpServletResponse;
import jakarta.servlet.http.HttpServletResponseWrapper;

/** Drops Content-Length. With it, the last byte would complete the response before the filter has settled. */
final class Unsized extends HttpServletResponseWrapper {
    private static final String LENGTH = "Content-Length";

    Unsized(HttpServletResponse response) {
        super(response);
    }

    @Override
    public void setContentLength(int length) {
        // dropped
    }

    @Override
    public void setContentLengthLong(long length) {
        // dropped
    }

    @Override
    public void setHeader(String name, String value) {
        if (!LENGTH.equalsIgnoreCase(name)) {
            super.setHeader(name, value);
        }
    }

    @Override
    public void addHeader(String name, String value) {
        if (!LENGTH.equalsIgnoreCase(name)) {
            super.addHeader(name, value);
        }
    }

    @Override
    public void setIntHeader(String name, int value) {
        setHeader(name, Integer.toString(value));
    }

    @Override
    public void addIntHeader(String name, int value) {
        addHeader(name, Integer.toString(value));
    }
}
