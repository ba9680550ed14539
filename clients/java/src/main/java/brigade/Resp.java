package brigade;

import static java.nio.charset.StandardCharsets.ISO_8859_1;
import static java.nio.charset.StandardCharsets.UTF_8;

import java.io.ByteArrayOutputStream;
import java.io.EOFException;
import java.io.IOException;
import java.io.InputStream;
import java.util.ArrayList;
import java.util.List;
import java.util.regex.Pattern;

/** The Redis protocol (RESP2), as far as Brigade's answers need it. */
final class Resp {
    private static final String FULL = "ERR max number of clients reached";
    private static final Pattern BY_USERS_OR_LIMITS =
            Pattern.compile("WRONGPASS|NOAUTH|NOPERM|ERR (no such limit|expected KEY|expected no |the PRIORITY)");
    private static final Failure FOREIGN =
            new Failure("ERR this is not the Redis protocol: expected the address that the node has for --redis");

    /** An answer that begins with a minus. */
    record Failure(String text) {
        /** Whether its node is drained, cut off or full. Another connection to the same address may reach one that is not. */
        boolean moves() {
            return text.equals(FULL) || lacksRights() || text.startsWith("UNAVAILABLE") && text.contains("is drained");
        }

        boolean lacksRights() {
            return text.startsWith("UNAVAILABLE no rights");
        }

        /** Whether it depends on its node's copy of the users or the limits. */
        boolean mayBeOutdated() {
            return BY_USERS_OR_LIMITS.matcher(text).lookingAt();
        }

        /** Whether the same command may succeed if it is sent again. */
        boolean isTransient() {
            return List.of("UNAVAILABLE", "UNCERTAIN", "TRYAGAIN").contains(code());
        }

        String code() {
            return text.equals(FULL) ? "UNAVAILABLE" : text.split(" ", 2)[0];
        }

        RequestException exception() {
            return new RequestException(code(), text.startsWith("ERR ") ? text.substring("ERR ".length()) : text);
        }
    }

    private Resp() {
    }

    static byte[] encode(List<String> words) {
        StringBuilder text = new StringBuilder("*").append(words.size()).append("\r\n");
        for (String word : words) {
            text.append('$').append(word.length()).append("\r\n").append(word).append("\r\n");
        }
        return text.toString().getBytes(ISO_8859_1);
    }

    /** Reads one answer: a Long, a String, null, a Failure, or a list of these. */
    static Object decode(InputStream in) throws IOException {
        int kind = in.read();
        String line = line(in);
        try {
            return switch (kind) {
                case '*' -> items(in, Integer.parseInt(line));
                case '$' -> bulk(in, Integer.parseInt(line));
                case ':' -> Long.valueOf(line);
                case '+' -> line;
                case '-' -> new Failure(line);
                default -> FOREIGN;
            };
        } catch (NumberFormatException e) {
            throw new IOException(e);
        }
    }

    private static List<Object> items(InputStream in, int count) throws IOException {
        List<Object> items = new ArrayList<>();
        while (items.size() < count) {
            items.add(decode(in));
        }
        return items;
    }

    private static String bulk(InputStream in, int length) throws IOException {
        if (length < 0) {
            return null;
        }
        byte[] bytes = in.readNBytes(length);
        line(in);
        return new String(bytes, UTF_8);
    }

    private static String line(InputStream in) throws IOException {
        ByteArrayOutputStream line = new ByteArrayOutputStream();
        for (int next = in.read(); next != '\n'; next = in.read()) {
            if (next < 0) {
                throw new EOFException();
            }
            if (next != '\r') {
                line.write(next);
            }
        }
        return line.toString(UTF_8);
    }
}
