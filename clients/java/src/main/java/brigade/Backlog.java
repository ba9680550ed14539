package brigade;

import static brigade.Background.SECOND;

import brigade.Connection.Silence;
import brigade.Resp.Failure;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.HashMap;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.stream.IntStream;

/** What the nodes must still be told: the final cost of undecided calls, and settlements that failed. It does no I/O. */
final class Backlog {
    // After so long, a bill is final.
    private static final long KEPT = 600 * SECOND;
    // After so long, a command that failed is sent again.
    private static final long REPEATED = SECOND;
    // For so long, the answer `no_quota` stands for later calls, too.
    private static final long NO_QUOTA = SECOND;
    // A running call goes on as a new one after so many renewals, which are five minutes.
    private static final int PACES_MAX = 10;
    private static final int BYTES_MAX = 32 << 20;

    private final Map<String, Job> jobs = new LinkedHashMap<>();
    private final Map<String, Long> noQuota = new HashMap<>(); // when each limit last said so
    private final List<String> dropped = new ArrayList<>();
    private final Limits limits;
    private int bytes;

    Backlog(Limits limits) {
        this.limits = limits;
    }

    boolean isEmpty() {
        return jobs.isEmpty();
    }

    /** Why jobs were given up since the last call. */
    List<String> takeDropped() {
        List<String> reasons = List.copyOf(dropped);
        dropped.clear();
        return reasons;
    }

    /** {@code isRepeat}: an earlier settlement may have arrived. */
    void settle(List<String> words, boolean isRepeat, long now) {
        add(new Job(words, isRepeat, now), now);
    }

    /** A second call for an attempt replaces the first. */
    void giveUp(Attempt attempt, long now) {
        attempt.setCalls(IntStream.range(0, attempt.parts().size()).mapToObj(index -> new Job(attempt, index, now)).toList());
        attempt.calls().forEach(call -> add(call, now));
    }

    /** For a refundable part that a strict quota has admitted without a reservation. */
    void takeBack(Attempt attempt, int index, long now) {
        Job call = new Job(attempt.served(true), index, now);
        call.end(0.0, Outcome.IGNORE, now);
        add(call, now);
    }

    /** Takes an answer that nobody waits for, or a silence if it is lost. */
    void hear(Attempt attempt, Object answer, long now) {
        attempt.answered(answer);
        if (answer instanceof Silence && attempt.namesSlot()) {
            for (Request part : attempt.parts()) {
                List<String> words = List.of("BRIGADE.SETTLE", "SLOT", attempt.name(), Words.of(part.limit()), Words.key(part.key()), "SECRET");
                settle(part.secret() ? words : words.subList(0, words.size() - 1), false, now);
            }
        }
        // A second report would add to a plain quota's error.
        attempt.calls().stream().filter(call -> !call.mayHaveArrived() || call.words(now).indexOf("BRIGADE.SETTLE") == 0)
                .forEach(call -> add(call, now));
    }

    /** Another attempt serves its call, and must not wait for a slot that this one holds. */
    void replace(Attempt attempt, long now) {
        giveUp(attempt.served(false), now);
        if (attempt.answer() == null) {
            hear(attempt, new Silence(true, false), now);
        }
    }

    /** The call runs until {@link #end}. */
    void hold(Job call, long now) {
        if (has(call)) {
            call.hold(now);
        }
    }

    /**
     * Notes a running call's cost so far, unless that is null, and returns the job that now stands for the call. A report must arrive
     * within ten minutes of its acquire, so a long call is taken back, and goes on as a new one.
     */
    Job renew(Job call, Double cost, long now) {
        if (!has(call) || !call.isHeld()) {
            return call;
        }
        call.setCost(cost);
        if (now - call.since() < PACES_MAX * Renewals.pace()) {
            return call;
        }
        Job next = call.successor(call.cost(), now);
        call.end(0.0, Outcome.IGNORE, now);
        add(next, now);
        return next;
    }

    /** If the call was reported meanwhile, what it has cost beyond that is a new one. */
    void end(Job call, double cost, Outcome outcome, long now) {
        if (has(call) && call.end(cost, outcome, now)) {
            return;
        }
        if (call.reserves() && cost > call.cost()) {
            Job rest = call.successor(cost - call.cost(), now);
            rest.end(null, outcome, now);
            add(rest, now);
        }
    }

    private boolean has(Job job) {
        return jobs.get(job.name()) == job;
    }

    void endAll(long now) {
        jobs.values().forEach(job -> job.end(null, Outcome.IGNORE, now));
    }

    /** Those that a response should wait for. */
    List<Job> urgent() {
        return jobs.values().stream().filter(Job::holdsUpResponse).toList();
    }

    /** Makes them due, and returns whether any is left. Unless it awaits late answers, they count as lost. */
    boolean hurry(List<Job> urgent, long now, boolean awaits) {
        List<Job> left = urgent.stream().filter(job -> has(job) && !words(job, now).isEmpty()).toList();
        for (Job job : left) {
            if (job.unanswered() != null) {
                if (!awaits) {
                    hear(job.unanswered(), new Silence(true, false), now);
                }
            } else if (!job.isUnderWay()) {
                job.schedule(now);
            }
        }
        return !left.isEmpty();
    }

    /** Also forgets those that are needless or too old. */
    List<Job> due(long now, int most) {
        List<Job> found = new ArrayList<>();
        List<Job> over = new ArrayList<>();
        for (Job job : jobs.values()) {
            if (found.size() == most) {
                break;
            } else if (job.isDue(now)) {
                (now - job.since() < KEPT && !words(job, now).isEmpty() ? found : over).add(job);
            }
        }
        over.forEach(job -> drop(job, "no node took it in ten minutes", now));
        return found;
    }

    /** The command to send, which may be empty. Any other needs a call of {@link #answered}. */
    List<String> take(Job job, long now) {
        List<String> words = job.isDue(now) && has(job) ? words(job, now) : List.of();
        if (!words.isEmpty()) {
            job.leave();
        }
        return words;
    }

    /** Returns false if the job must be repeated. */
    boolean answered(Job job, Object answer, long now, Node node, boolean hasOthers) {
        String code = answer instanceof Failure failure ? failure.code() : "";
        String text = answer instanceof Failure failure ? failure.text() : "";
        boolean isDoubted = hasOthers && answer instanceof Failure failure && failure.mayBeOutdated() && job.noteRejected(node);
        if (code.equals("UNAVAILABLE") || isDoubted) {
            job.noteNotArrived();
        } else if ("no_quota".equals(answer)) {
            noQuota.put(job.limit(), now);
        } else if (answer instanceof String) {
            noQuota.remove(job.limit());
        }
        boolean isFinal = !(isDoubted || answer instanceof Silence || answer == Connection.UNSENT
                || answer instanceof Failure failed && failed.isTransient());
        if (!job.isUnderWay() || !has(job)) { // its late answer has come meanwhile, or it was dropped
            return isFinal;
        }
        if (!isFinal) {
            if (!isDoubted && answer != Connection.UNSENT) {
                job.noteUnconfirmed();
            }
            add(job, isDoubted ? now : now + REPEATED);
        } else if (code.isEmpty() || Settlements.hasEnded(code, text) && job.isRepeat()) {
            remove(job);
        } else {
            drop(job, text, now);
        }
        return isFinal;
    }

    void dropAll(long now) {
        List.copyOf(jobs.values()).forEach(job -> drop(job, "the client was closed", now));
    }

    private List<String> words(Job job, long now) {
        List<String> words = job.words(now);
        return isOfNoQuota(job, words) && job.since() < noQuota.get(job.limit()) + NO_QUOTA ? List.of() : words;
    }

    private boolean isOfNoQuota(Job job, List<String> words) {
        return !words.isEmpty() && words.get(0).equals(Job.REPORT) && noQuota.containsKey(job.limit());
    }

    private void add(Job job, long earliest) {
        remove(job);
        jobs.put(job.name(), job);
        job.schedule(earliest);
        bytes += job.size();
        if (bytes > BYTES_MAX) {
            makeRoom(earliest);
        }
    }

    /** Drops a tenth: first the calls of limits without a quota, last of strict ones and settlements, else of the limit that has most. */
    private void makeRoom(long now) {
        Map<String, Integer> ranks = new HashMap<>();
        jobs.values().forEach(job -> ranks.merge(job.limit(), job.size(), Integer::sum));
        ranks.replaceAll((limit, size) -> limit.isEmpty() || limits.isStrict(limit) ? size - 2 * BYTES_MAX : size);
        noQuota.keySet().forEach(limit -> ranks.put(limit, Integer.MAX_VALUE));
        for (Job job : jobs.values().stream().sorted(Comparator.comparingInt((Job one) -> -ranks.get(one.limit()))).toList()) {
            if (bytes > BYTES_MAX / 10 * 9) {
                drop(job, "the backlog is full", now);
            }
        }
    }

    private void drop(Job job, String why, long now) {
        remove(job);
        job.end(null, Outcome.IGNORE, now); // end() will not find it, and its late answer may bring it back
        List<String> words = job.words(now);
        if (!words.isEmpty() && !job.isGuess() && !isOfNoQuota(job, words)) {
            dropped.add(why);
        }
    }

    private void remove(Job job) {
        if (jobs.remove(job.name()) != null) {
            bytes -= job.size();
        }
    }
}
