package brigade.servlet;

import jakarta.servlet.http.Cookie;
import jakarta.servlet.http.HttpServletResponse;
import jakarta.servlet.http.HttpServletResponseWrapper;
import java.nio.charset.Charset;
import java.util.Locale;

/**
 * A response whose status and headers are fixed once it is committed, which may be before the container knows.
 * Every way to declare a length leads to {@code setContentLengthLong}.
 */
abstract class GuardedHead extends HttpServletResponseWrapper {
    static final String LENGTH = "Content-Length";

    GuardedHead(HttpServletResponse response) {
        super(response);
    }

    abstract boolean isCommitHeld();

    @Override
    public boolean isCommitted() {
        return isCommitHeld() || super.isCommitted();
    }

    final void requireUncommitted() {
        if (isCommitted()) {
            throw new IllegalStateException("the response has been committed");
        }
    }

    private void change(Runnable setter) {
        if (!isCommitHeld()) {
            setter.run();
        }
    }

    private void changeHeader(String name, String value, Runnable setter) {
        if (LENGTH.equalsIgnoreCase(name)) {
            setContentLengthLong(value != null && value.matches("\\d{1,18}") ? Long.parseLong(value) : -1);
        } else {
            change(setter);
        }
    }

    @Override
    public void setContentLength(int length) {
        setContentLengthLong(length);
    }

    @Override
    public void setHeader(String name, String value) {
        changeHeader(name, value, () -> super.setHeader(name, value));
    }

    @Override
    public void setIntHeader(String name, int value) {
        setHeader(name, Integer.toString(value));
    }

    @Override
    public void addHeader(String name, String value) {
        changeHeader(name, value, () -> super.addHeader(name, value));
    }

    @Override
    public void addIntHeader(String name, int value) {
        addHeader(name, Integer.toString(value));
    }

    @Override
    public void setDateHeader(String name, long date) {
        change(() -> super.setDateHeader(name, date));
    }

    @Override
    public void addDateHeader(String name, long date) {
        change(() -> super.addDateHeader(name, date));
    }

    @Override
    public void addCookie(Cookie cookie) {
        change(() -> super.addCookie(cookie));
    }

    @Override
    public void setStatus(int status) {
        change(() -> super.setStatus(status));
    }

    @Override
    public void setContentType(String type) {
        change(() -> super.setContentType(type));
    }

    @Override
    public void setCharacterEncoding(String encoding) {
        change(() -> super.setCharacterEncoding(encoding));
    }

    @Override
    public void setCharacterEncoding(Charset encoding) {
        change(() -> super.setCharacterEncoding(encoding));
    }

    @Override
    public void setLocale(Locale locale) {
        change(() -> super.setLocale(locale));
    }

    @Override
    public void setBufferSize(int size) {
        requireUncommitted();
        super.setBufferSize(size);
    }
}
