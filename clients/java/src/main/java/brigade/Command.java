package brigade;

import java.util.List;
import java.util.function.BiFunction;

/**
 * One request, however many nodes are asked for it.
 *
 * @param words without the options that each attempt adds
 * @param timeout for all attempts
 * @param target what it decides about
 * @param effect what a copy that arrives does
 * @param read makes the result from a node and its answer, which are null if none answered; a decision then gets one of {@link OwnAnswers}
 * @param <T> the result
 */
record Command<T>(List<String> words, long timeout, Target target, Effect effect, BiFunction<Node, Object, T> read) {
    /** The time for what must reach one node: a settlement, a renewal, a report, or a cost that was used already. */
    static final long SETTLING = 2 * Background.SECOND;

    /** A limit, and the word of a key, whose owner is asked first. */
    record Target(String limit, String key) {
        static final Target NONE = new Target("", "");
    }

    /**
     * What a command takes.
     *
     * @param once each copy that arrives has its effect, so it must not be repeated
     * @param holds its answer is likely to call for a settlement
     * @param waiting for tokens, beyond the timeout
     * @param parts of an acquire; otherwise empty
     * @param arrival of a middleware's acquire; otherwise null
     * @param undecided of an acquire that has its own; otherwise null
     * @param refundable its parts may be taken back in full
     */
    record Effect(boolean once, boolean holds, long waiting, List<Request> parts, Arrival arrival, Options.Undecided undecided,
            boolean refundable) {
        static final Effect NONE = new Effect(false, false, 0, List.of(), null, null, false);
        static final Effect ONCE = new Effect(true, false, 0, List.of(), null, null, false);
    }

    boolean isDecision() {
        return target != Target.NONE;
    }

    /** A command that is no decision. Its result is the answer, or null. */
    static Command<Object> plain(List<String> words, Effect effect) {
        return new Command<>(words, SETTLING, Target.NONE, effect, (node, answer) -> answer);
    }
}
