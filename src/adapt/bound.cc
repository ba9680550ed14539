#include "adapt/bound.h"

#include <algorithm>
#include <cmath>
#include <utility>

namespace brigade::adapt {
namespace {

// The allowed wait: its least, and a multiple of the work. A timeout shortens it.
constexpr double kInnerWait = 0.6;
constexpr double kWaitOfHighest = 1.7;
constexpr double kWaitOfWork = 0.75;
constexpr double kWaitOfWorkAtLeast = 0.15;
constexpr double kOfPatience = 0.6;
constexpr double kManyCutShort = 0.2;
constexpr double kLeastBound = 2;

// If rounds do not differ by themselves, a probe lowers the bound to this part for one round: at
// once while on trial, and after a proof every so many seconds plus four latencies.
constexpr double kProbedPart = 0.6;
constexpr double kProbedEvery = 5;
constexpr double kRoundsDiffer = 0.3;  // in the logarithm of the requests ahead
constexpr double kProvenSlope = 0.6;
constexpr double kNoQueueSlope = 0.3;

// Seconds, and as many timeouts, in which a hidden backlog must have drained.
constexpr double kBlindFor = 8;

}  // namespace

Bound::Bound(const Start& start, const Typical& newest, Workers& workers, double now)
    : is_older_(start.is_older),
      began_(now),
      pace_(start.pace),
      round_began_(now),
      before_(newest),
      tested_at_(now) {
  workers.found_work = start.work;
  workers.lower_usual_latency(start.usual_at_most);
  workers.patience = start.patience > 0 ? start.patience : workers.patience;
}

// ---- how many requests it admits ----

double Bound::allowed_latency(const Bound* bound, double part, const Sight& sight,
                              const Workers& workers) {
  const double work = workers.work();
  const bool is_proven = bound != nullptr && bound->state_ == State::kProven;
  double least = is_proven ? std::clamp(3 * work, kInnerWait / 2, kInnerWait) : kInnerWait;
  if (part == 1 && bound != nullptr && sight.has_lower) {
    least *= kWaitOfHighest;  // shedding the lower class may be enough
  }
  double wait = std::max({least, kWaitOfWork * work, sight.acceptable - work});
  if (workers.patience > 0) {
    wait = std::clamp(kOfPatience * workers.patience - work, kWaitOfWorkAtLeast * work, wait);
  }
  return work + part * wait;
}

bool Bound::is_blind(const Sight& sight, const Workers& workers) {
  return sight.answers->are_all_cut_short() && sight.newest->ends_at(workers.patience);
}

double Bound::most_in_flight(double part, const Sight& sight, const Workers& workers) const {
  double most = pace_ * allowed_latency(this, part, sight, workers) + 0.5;
  const bool is_probed = round_ == Round::kProbe || (round_ == Round::kFirstProbe && part < 1);
  if (is_blind(sight, workers)) {
    most /= 4;  // all requests time out, which hides the backlog
  } else if (is_probed && kProbedPart * most < 1.5 * round_size_) {  // it spares roomy classes
    most = std::min(most, round_size_);
  } else if (round_ == Round::kWidened) {
    most = std::max(most, round_size_);
  }
  return std::max(kLeastBound, most);
}

// ---- whether it helps ----

void Bound::follow(const Sight& sight, Workers& workers) {
  const Typical& newest = *sight.newest;
  const double now = sight.reported_at;
  if (newest.cut_short >= kManyCutShort && sight.answers->cut_short() != CutShort::kFew) {
    workers.patience = workers.patience > 0 ? std::min(workers.patience, newest.quickest_cut)
                                            : newest.quickest_cut;
  }
  if (now - std::max(refused_at_, began_) > 2 * (kLately + newest.latency)) {
    return end(kProbedPart * newest.latency, workers);
  }
  if (is_blind(sight, workers)) {
    round_began_ = now;
    before_ = {};
    const double unserved = now - std::max(began_, sight.answers->last_served().began);
    if (unserved > kBlindFor * (1 + newest.latency)) {
      end(newest.latency, workers);
    }
    return;
  }
  is_in_flood_ = is_in_flood_ || sight.is_flooded;
  pace_ += newest.times_out() ? 0 : 0.3 * (newest.pace() - pace_);
  if (is_older_ && newest.began < began_) {
    before_ = newest;  // the first answers had uncounted requests ahead
  }
  const Typical round = sight.answers->since(round_began_);
  // The quickest of a round are answered first, so wait for the others.
  const double spread = std::min(0.2 + 3 * (round.scatter + round.overtook), 1.0);
  if (static_cast<double>(round.count) >= std::clamp(round.ahead, 4.0, 16.0) &&
      newest.began > round_began_ + spread * newest.latency) {
    judge_round(round, sight, workers);
  }
}

void Bound::judge_round(const Typical& round, const Sight& sight, Workers& workers) {
  const Typical before = before_;
  const Round was = std::exchange(round_, Round::kPlain);
  const bool spares_highest = sight.has_lower && was != Round::kProbe && was != Round::kFirstProbe;
  const double now = round_began_ = sight.reported_at;
  const bool differs =
      before.count > 0 && std::abs(std::log(round.ahead / before.ahead)) > kRoundsDiffer;
  before_ = differs || before.count == 0 ? round : before;
  const double quicker = differs ? std::min(round.latency, before.latency) : round.latency;
  const double slope = differs ? round.slope_to(before) : 1;
  const bool is_at_least = round.ahead <= kLeastBound + (differs ? 0 : 1);  // no probe can differ
  const bool shows_no_queue = slope < kNoQueueSlope || is_at_least;
  const bool is_doubted = state_ != State::kProven && workers.patience == 0;
  const bool loses_many = round.cut_short > kManyCutShort;

  if (shows_no_queue && !is_doubted) {  // workers were idle
    if (!loses_many) {
      workers.found_work = round.ahead < before.ahead ? round.latency : quicker;
    }
    round_ = Round::kWidened;
    round_size_ = 1.5 * round.ahead + 1;
    tested_at_ = now;
  } else if (shows_no_queue && is_in_flood_ && state_ == State::kOnTrial) {
    // A balancer keeps a flood's queue level, so a bound that ends by chance would not return.
    state_ = State::kContradicted;
    before_ = round;
    probe(round, spares_highest);
  } else if (shows_no_queue) {
    workers.proven_at = kLongAgo;
    end(round.latency, workers);
  } else if (differs && slope > kProvenSlope &&
             (!is_doubted || (round.ahead < before.ahead && refused_at_ >= began_))) {
    prove(quicker, now, workers);
  } else if (throttles(now) && (is_doubted || loses_many ||
                                now - tested_at_ > kProbedEvery + 4 * sight.newest->latency)) {
    before_ = loses_many ? before_ : round;
    probe(round, spares_highest);
  }
}

// `quicker`: the latency of the quicker of two rounds.
void Bound::prove(double quicker, double now, Workers& workers) {
  workers.found_work = 0.8 * std::min(workers.found_work, quicker);
  workers.lower_usual_latency(quicker);
  if (quicker > 2 * kInnerWait) {  // the work may have been measured in the queue
    workers.found_work = std::min(workers.work(), quicker / 8);
    workers.lower_usual_latency(workers.found_work);
  }
  state_ = State::kProven;
  workers.proven_at = tested_at_ = now;
}

void Bound::probe(const Typical& round, bool spares_highest) {
  round_ = spares_highest ? Round::kFirstProbe : Round::kProbe;
  round_size_ = kProbedPart * round.ahead;
}

void Bound::end(double work, Workers& workers) {
  workers.found_work = work;
  state_ = State::kEnded;
}

}  // namespace brigade::adapt
