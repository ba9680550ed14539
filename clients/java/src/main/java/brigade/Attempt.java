package brigade;

import java.security.SecureRandom;
import java.util.HexFormat;
import java.util.List;
import java.util.concurrent.atomic.AtomicLong;

/** An acquire as it is sent to one node. Its name is its CALL, and may be its SLOT. */
final class Attempt {
    // A name is this program's random prefix, and a number.
    private static final String PREFIX = HexFormat.of().formatHex(randomBytes());
    private static final AtomicLong NAMES = new AtomicLong();

    private final String name = PREFIX + Long.toHexString(NAMES.incrementAndGet());
    private final List<Request> parts;
    private final boolean namesSlot;
    private final Arrival arrival;
    private volatile long sent;
    private volatile boolean isServed;
    private volatile boolean isRefundable;
    private volatile boolean wasLost;
    private volatile Object answer;
    private List<Job> calls = List.of();

    Attempt(List<Request> parts, long sent, boolean namesSlot, Arrival arrival) {
        this.parts = parts;
        this.sent = sent;
        this.namesSlot = namesSlot;
        this.arrival = arrival;
    }

    /** Stands for an acquire that no node has got. */
    static Attempt unsent(List<Request> parts, long begun) {
        return new Attempt(parts, begun, false, null).answered(new Resp.Failure("UNAVAILABLE"));
    }

    private static byte[] randomBytes() {
        byte[] bytes = new byte[12];
        new SecureRandom().nextBytes(bytes);
        return bytes;
    }

    String name() {
        return name;
    }

    List<Request> parts() {
        return parts;
    }

    /** Null if it tells none. */
    Arrival arrival() {
        return arrival;
    }

    long sent() {
        return sent;
    }

    void setSent(long value) {
        sent = value;
    }

    boolean namesSlot() {
        return namesSlot;
    }

    /** Whether the program goes on with the call if no node decides. A local refusal or a cancellation ends that. */
    boolean isServed() {
        return isServed;
    }

    Attempt served(boolean value) {
        isServed = value;
        return this;
    }

    /** Whether its parts may be taken back in full. */
    boolean isRefundable() {
        return isRefundable;
    }

    Attempt refundable(boolean value) {
        isRefundable = value;
        return this;
    }

    /** Null while it may still come. */
    Object answer() {
        return answer;
    }

    Attempt answered(Object value) {
        answer = value;
        wasLost |= value instanceof Connection.Silence;
        return this;
    }

    /** Whether its answer counted as lost, so that its slots were freed by their name. The answer may have come since. */
    boolean wasLost() {
        return wasLost;
    }

    /** One for each part, once nobody waits for the answer. */
    List<Job> calls() {
        return calls;
    }

    void setCalls(List<Job> value) {
        calls = value;
    }
}
