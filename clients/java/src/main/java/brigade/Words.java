package brigade;

import static java.nio.charset.StandardCharsets.ISO_8859_1;
import static java.nio.charset.StandardCharsets.UTF_8;

import java.math.BigDecimal;
import java.security.MessageDigest;
import java.security.NoSuchAlgorithmException;
import java.util.Collections;
import java.util.HexFormat;
import java.util.List;

/** Arguments as a node accepts them. A word is a string with one character for each byte. */
final class Words {
    private static final int KEY_MAX = 64 << 10;
    // Bytes of a longer key that stay readable, so that a user's `keys: ["eu:*"]` still matches.
    private static final int KEPT_PREFIX = 256;
    private static final int ROUTE_MAX = 200;
    private static final int DECIMALS = 6;
    private static final double MICRO = 1e6;
    private static final double MICRO_MAX = 0x1p60;

    private Words() {
    }

    static String of(String text) {
        return new String(text.getBytes(UTF_8), ISO_8859_1);
    }

    static void addKey(List<String> words, Request request) {
        if (!request.key().isEmpty()) {
            Collections.addAll(words, "KEY", key(request.key()));
        }
        if (request.secret()) {
            words.add("SECRET");
        }
    }

    /** A key that is too long for a node ends in its SHA-256. */
    static String key(String text) {
        String word = of(text);
        return word.length() <= KEY_MAX ? word : word.substring(0, KEPT_PREFIX) + "#" + hash(word);
    }

    static String hash(String word) {
        try {
            return HexFormat.of().formatHex(MessageDigest.getInstance("SHA-256").digest(word.getBytes(ISO_8859_1)));
        } catch (NoSuchAlgorithmException e) {
            throw new IllegalStateException(e);
        }
    }

    /** A route that is too long for a node is cut between two characters. */
    static String route(String text) {
        String word = of(text);
        int end = Math.min(word.length(), ROUTE_MAX);
        while (end < word.length() && (word.charAt(end) & 0xC0) == 0x80) {
            end--;
        }
        return word.substring(0, end);
    }

    /** Rounds up to a millionth. An invalid cost is passed on, for the node to reject. */
    static String cost(double cost) {
        double exact = cost * MICRO;
        if (!(exact >= 0 && exact <= MICRO_MAX)) {
            return Double.toString(cost);
        }
        if (cost == Math.rint(cost)) {
            return Long.toString((long) cost);
        }
        // 0.1 * 1e6 may come out a hair above 100000, which is not a finer amount.
        double rounded = Math.abs(exact - Math.rint(exact)) < 1e-3 ? Math.rint(exact) : Math.ceil(exact);
        return BigDecimal.valueOf((long) rounded, DECIMALS).toPlainString();
    }
}
