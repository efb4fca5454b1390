package tenure;

import java.io.BufferedInputStream;
import java.io.Closeable;
import java.io.EOFException;
import java.io.IOException;
import java.io.InputStream;
import java.net.InetSocketAddress;
import java.net.Proxy;
import java.net.Socket;
import java.net.SocketException;
import java.net.SocketTimeoutException;
import java.nio.charset.StandardCharsets;
import tenure.internal.Clock;

/**
 * One persistent HTTP connection, whose closure signals to the sidecar that its client is gone. The JDK's HTTP client
 * is unsuitable because it pools connections, and can close them only by shutting down the whole client.
 */
final class HttpConnection implements AutoCloseable {
    /** How long a response may take, in addition to the wait of a long poll. */
    static final long RESPONSE_TIMEOUT = 3 * Clock.SECOND;

    private static final int MAX_RESPONSE_BYTES = 1 << 20;

    private final Address address;
    private volatile Socket socket;
    private boolean isClosed;

    HttpConnection(Address address) {
        this.address = address;
    }

    /** Sends a request whose path and body are ASCII. The timeout covers the whole exchange. */
    HttpResponse send(String method, String path, String body, long wait) throws IOException {
        long deadline = Clock.now() + wait + RESPONSE_TIMEOUT;
        String request = requestHead(address, method, path) + "Content-Type: application/json\r\nContent-Length: "
                + body.length() + "\r\n\r\n" + body;
        boolean isReused = socket != null;
        try {
            return exchange(request, deadline);
        } catch (SocketException | EOFException e) {
            // The sidecar may have closed the idle connection just as the request was sent.
            if (!isReused) throw e;
            return exchange(request, deadline);
        }
    }

    /** Also aborts a request that another thread has in progress. */
    @Override
    public synchronized void close() {
        isClosed = true;
        disconnect();
    }

    static String requestHead(Address address, String method, String path) {
        return method + " " + path + " HTTP/1.1\r\nHost: " + address.host() + ":" + address.port() + "\r\n";
    }

    static void connect(Socket socket, Address address, long deadline) throws IOException {
        socket.setTcpNoDelay(true);
        socket.connect(new InetSocketAddress(address.host(), address.port()), millisUntil(deadline));
    }

    /** Returns an unbuffered stream for one response, which waits only until the deadline and has a size limit. */
    static InputStream limitedInput(Socket socket, long deadline) throws IOException {
        InputStream input = socket.getInputStream();
        return new InputStream() {
            private int total;

            @Override
            public int read() throws IOException {
                byte[] single = new byte[1];
                return read(single, 0, 1) < 0 ? -1 : single[0] & 0xff;
            }

            @Override
            public int read(byte[] buffer, int offset, int length) throws IOException {
                // A response that arrived during a pause is not a timeout, and disconnecting would give up the lock.
                if (input.available() == 0) socket.setSoTimeout(millisUntil(deadline));
                int count = input.read(buffer, offset, length);
                total += count;
                if (total > MAX_RESPONSE_BYTES) throw new IOException("the response is too long");
                return count;
            }
        };
    }

    static void closeQuietly(Closeable resource) {
        try {
            if (resource != null) resource.close();
        } catch (IOException e) {
            // The resource is unusable either way.
        }
    }

    private HttpResponse exchange(String request, long deadline) throws IOException {
        try {
            Socket current = currentSocket();
            if (!current.isConnected()) connect(current, address, deadline);
            current.getOutputStream().write(request.getBytes(StandardCharsets.US_ASCII));
            return HttpResponse.read(new BufferedInputStream(limitedInput(current, deadline)));
        } catch (IOException e) {
            disconnect();
            throw e;
        }
    }

    private synchronized Socket currentSocket() throws SocketException {
        if (isClosed) throw new SocketException("the connection was closed");
        if (socket == null) socket = new Socket(Proxy.NO_PROXY);
        return socket;
    }

    private synchronized void disconnect() {
        closeQuietly(socket);
        socket = null;
    }

    private static int millisUntil(long deadline) throws SocketTimeoutException {
        long remainingMs = (deadline - Clock.now()) / Clock.MS;
        if (remainingMs <= 0) throw new SocketTimeoutException("the request timed out");
        return (int) remainingMs;
    }
}
