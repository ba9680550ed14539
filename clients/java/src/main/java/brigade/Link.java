package brigade;

import java.io.BufferedInputStream;
import java.io.ByteArrayOutputStream;
import java.io.IOException;
import java.io.InputStream;
import java.net.InetAddress;
import java.net.InetSocketAddress;
import java.net.Socket;
import java.util.List;
import javax.net.ssl.SSLContext;
import javax.net.ssl.SSLParameters;
import javax.net.ssl.SSLSocket;
import jdk.net.ExtendedSocketOptions;

/** A connection's socket. Only {@link #open} and reading block. */
final class Link {
    // Seconds after which TCP probes an idle connection, so that gateways remember it.
    private static final int KEEPALIVE = 30;
    // Milliseconds after which the next address of a name is tried.
    private static final int NEXT_ADDRESS = 250;

    /** This program cannot make a socket. */
    static final class Shortage extends IOException {
        private static final long serialVersionUID = 1;
    }

    private final ByteArrayOutputStream queued = new ByteArrayOutputStream();
    private volatile Socket plain = new Socket();
    private volatile boolean isClosed;
    private Socket socket; // null until it is open
    private boolean isWriting;
    private boolean endsSending;

    /** The first socket loads native libraries, which fails for good if no file can be opened then. */
    static void prepare() {
        try (Socket first = new Socket()) {
            first.supportedOptions();
            InetAddress.getLoopbackAddress();
        } catch (IOException e) {
            Background.LOG.log(System.Logger.Level.DEBUG, "a socket did not close", e);
        }
    }

    InputStream open(List<InetSocketAddress> addresses, SSLContext tls, long patience) throws IOException {
        int millis = (int) Math.min(Integer.MAX_VALUE, patience / Background.MILLISECOND + 1);
        InetSocketAddress address = connect(addresses, millis);
        plain.setKeepAlive(true);
        if (plain.supportedOptions().contains(ExtendedSocketOptions.TCP_KEEPIDLE)) {
            plain.setOption(ExtendedSocketOptions.TCP_KEEPIDLE, KEEPALIVE);
        }
        Socket opened = plain;
        if (tls != null) {
            SSLSocket sealed = (SSLSocket) tls.getSocketFactory().createSocket(plain, address.getHostString(), address.getPort(), true);
            SSLParameters parameters = sealed.getSSLParameters();
            parameters.setEndpointIdentificationAlgorithm("HTTPS");
            sealed.setSSLParameters(parameters);
            sealed.startHandshake(); // if the node stalls, the connection's timer closes the socket
            opened = sealed;
        }
        synchronized (this) {
            socket = opened;
        }
        return new BufferedInputStream(opened.getInputStream());
    }

    /** Returns the first address that takes the connection. */
    private InetSocketAddress connect(List<InetSocketAddress> addresses, int millis) throws IOException {
        for (int i = 0;; i++) {
            boolean isLast = i + 1 == addresses.size();
            try {
                plain.setTcpNoDelay(true); // this makes the socket; later, only a translated message would tell why that has failed
            } catch (IOException e) {
                throw isClosed ? e : new Shortage();
            }
            try {
                plain.connect(addresses.get(i), isLast ? millis : NEXT_ADDRESS);
                return addresses.get(i);
            } catch (IOException e) {
                if (isLast) {
                    throw e;
                }
                plain.close();
                plain = new Socket();
                if (isClosed) {
                    throw e;
                }
            }
        }
    }

    synchronized void queue(byte[] bytes) {
        queued.writeBytes(bytes);
    }

    /** Ends the sending side after what is queued. */
    void endSending() {
        synchronized (this) {
            endsSending = true;
        }
        flush(false);
    }

    /** Sends what is queued: in this thread if the caller knows that it fits the socket's buffer. */
    void flush(boolean fits) {
        byte[] bytes;
        boolean ends;
        synchronized (this) {
            if (socket == null || isWriting || queued.size() == 0 && !endsSending) {
                return;
            }
            bytes = queued.toByteArray();
            ends = endsSending;
            queued.reset();
            endsSending = false;
            isWriting = true;
        }
        if (fits && !ends && bytes.length <= Connection.BUFFERED) {
            write(bytes, false);
        } else {
            Background.THREADS.execute(() -> write(bytes, ends));
        }
    }

    private void write(byte[] bytes, boolean ends) {
        try {
            socket.getOutputStream().write(bytes);
            if (ends) {
                socket.shutdownOutput();
            }
        } catch (IOException e) {
            close(); // the reader then ends what is pending
        }
        synchronized (this) {
            isWriting = false;
        }
        flush(false);
    }

    /** Closes the socket below TLS, because a TLS socket would wait for its writer. */
    void close() {
        isClosed = true;
        try {
            plain.close();
        } catch (IOException e) {
            Background.LOG.log(System.Logger.Level.DEBUG, "a socket did not close", e);
        }
    }
}
