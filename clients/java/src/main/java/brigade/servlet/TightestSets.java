package brigade.servlet;

import jakarta.servlet.FilterChain;
import jakarta.servlet.ServletRequest;
import jakarta.servlet.http.HttpServletRequest;
import jakarta.servlet.http.HttpServletResponse;
import jakarta.servlet.http.HttpServletResponseWrapper;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.TreeMap;
import java.util.regex.Pattern;

/**
 * A response's X-RateLimit-Limit, -Remaining and -Reset. For each suffix it keeps the one set with the fewest left, whoever has set it.
 * The servlet API has no event for a response's start, so each change writes the winner again. All filters of a request share one.
 */
final class TightestSets {
    private static final String ATTRIBUTE = TightestSets.class.getName();
    private static final String PREFIX = "X-RateLimit-";
    private static final List<String> NAMES = List.of(PREFIX + "Limit", PREFIX + "Remaining", PREFIX + "Reset");
    private static final Pattern NUMBER = Pattern.compile("\\s*\\d+(\\.\\d+)?\\s*");

    /** A set of another limiter may have nulls. */
    record Values(String limit, String remaining, String reset) {
        private double left() {
            return remaining != null && NUMBER.matcher(remaining).matches() ? Double.parseDouble(remaining) : Double.POSITIVE_INFINITY;
        }
    }

    /** The rivals for one suffix. */
    private static final class Contest {
        private final List<List<String>> foreign = List.of(new ArrayList<>(), new ArrayList<>(), new ArrayList<>()); // by NAMES
        private Values own;
        private boolean refuses;

        Values winner() {
            Values best = own;
            for (int i = 0; i < foreign.get(1).size() && !refuses; i++) {
                Values other = new Values(valueAt(0, i), valueAt(1, i), valueAt(2, i));
                best = other.left() < best.left() ? other : best;
            }
            return best;
        }

        private String valueAt(int name, int index) {
            return index < foreign.get(name).size() ? foreign.get(name).get(index) : null;
        }
    }

    private final HttpServletResponse response;
    private final Map<String, Contest> contests = new TreeMap<>(String.CASE_INSENSITIVE_ORDER);

    private TightestSets(HttpServletResponse response) {
        this.response = response;
    }

    static TightestSets of(HttpServletRequest request, HttpServletResponse response) {
        if (request.getAttribute(ATTRIBUTE) instanceof TightestSets earlier) {
            return earlier;
        }
        TightestSets sets = new TightestSets(response);
        request.setAttribute(ATTRIBUTE, sets);
        return sets;
    }

    /** The response through which the application must set its headers. */
    static HttpServletResponse watched(ServletRequest request, HttpServletResponse response) {
        boolean isWatched = response instanceof Watched
                || response instanceof HttpServletResponseWrapper wrapper && wrapper.isWrapperFor(Watched.class);
        return !isWatched && request.getAttribute(ATTRIBUTE) instanceof TightestSets sets ? sets.new Watched(response) : response;
    }

    /** Gives the chain such a response, also from {@code startAsync()}. */
    static FilterChain watching(FilterChain chain) {
        return (in, out) -> {
            HttpServletRequest request = (HttpServletRequest) in;
            HttpServletResponse response = watched(request, (HttpServletResponse) out);
            if (response != out) {
                request = new AnsweredBy(request, watched(request, AnsweredBy.asyncResponse(request, response)));
            }
            chain.doFilter(request, response);
        };
    }

    /** Takes a filter's own set. That of a refusal always wins. */
    synchronized void offer(String suffix, Values own, boolean refuses) {
        Contest contest = contests.get(suffix);
        if (contest == null) {
            contest = new Contest();
            contests.put(suffix, contest);
            for (int name = 0; name < NAMES.size(); name++) {
                contest.foreign.get(name).addAll(response.getHeaders(NAMES.get(name) + suffix));
            }
            contest.own = own;
            contest.own = contest.winner(); // an earlier limiter's set must outlast the handler's setHeader
            contest.foreign.forEach(List::clear);
        }
        contest.own = refuses || own.left() < contest.own.left() ? own : contest.own;
        contest.refuses = refuses;
        write(suffix, contest);
    }

    /** Returns false for a header that is in no contest. */
    private synchronized boolean takes(String header, String value, boolean adds) {
        for (int name = 0; name < NAMES.size() && header != null; name++) {
            int length = NAMES.get(name).length();
            if (header.regionMatches(true, 0, NAMES.get(name), 0, length) && contests.get(header.substring(length)) instanceof Contest contest) {
                if (!adds) {
                    contest.foreign.get(name).clear();
                }
                if (value != null) {
                    contest.foreign.get(name).add(value);
                }
                write(header.substring(length), contest);
                return true;
            }
        }
        return false;
    }

    private synchronized void forgetForeign() {
        contests.forEach((suffix, contest) -> {
            contest.foreign.forEach(List::clear);
            write(suffix, contest);
        });
    }

    /** A null removes its header. */
    private void write(String suffix, Contest contest) {
        Values best = contest.winner();
        response.setHeader(NAMES.get(0) + suffix, best.limit());
        response.setHeader(NAMES.get(1) + suffix, best.remaining());
        response.setHeader(NAMES.get(2) + suffix, best.reset());
    }

    private final class Watched extends HttpServletResponseWrapper {
        Watched(HttpServletResponse response) {
            super(response);
        }

        /** A wrapper beneath this one may count as committed before the container does. */
        private boolean passes(String name, String value, boolean adds) {
            return isCommitted() || !takes(name, value, adds);
        }

        @Override
        public void setHeader(String name, String value) {
            if (passes(name, value, false)) {
                super.setHeader(name, value);
            }
        }

        @Override
        public void addHeader(String name, String value) {
            if (passes(name, value, true)) {
                super.addHeader(name, value);
            }
        }

        @Override
        public void setIntHeader(String name, int value) {
            if (passes(name, Integer.toString(value), false)) {
                super.setIntHeader(name, value);
            }
        }

        @Override
        public void addIntHeader(String name, int value) {
            if (passes(name, Integer.toString(value), true)) {
                super.addIntHeader(name, value);
            }
        }

        @Override
        public void reset() {
            super.reset();
            forgetForeign();
        }
    }
}
