package brigade;

import java.util.List;

/** One command on a {@link Wire}. Only the timer's thread uses it. */
abstract class Errand {
    private Wire wire; // null until it is sent
    private long tag;

    abstract List<String> words();

    /** A queue has let it in. */
    abstract void onQueued();

    abstract void hear(Object answer);

    void onSent(Wire on, long number) {
        wire = on;
        tag = number;
    }

    Wire wire() {
        return wire;
    }

    void withdraw() {
        if (wire != null) {
            wire.cancel(tag);
        }
    }
}
