package brigade;

import java.util.Locale;

/** How a request ended. A limit with {@code adapt} follows the outcomes of its requests. */
public enum Outcome {
    OK,
    /** The service had too much to do. */
    OVERLOAD,
    /** It failed in a way that says nothing about load. */
    IGNORE,
    /** Its caller gave up. That counts as overload only if it took long. */
    LEFT;

    String word() {
        return name().toLowerCase(Locale.ROOT);
    }
}
