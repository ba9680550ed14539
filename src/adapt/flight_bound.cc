#include "adapt/flight_bound.h"

#include <algorithm>
#include <cmath>
#include <utility>

#include "adapt/round.h"

namespace brigade::adapt {
namespace {

// A request is late above this multiple of the usual latency, plus kJitter.
constexpr double kLate = 1.5;
constexpr double kJitter = 0.02;
// Slow routes beside quick ones make only some requests late. A queue makes nearly all late.
constexpr double kMostly = 0.5;  // of those that are usually in time
constexpr double kMostlyWithoutOtherSign = 0.8;
constexpr double kDeviations = 3;
constexpr double kNearlyAllLate = 0.95;
// The allowed latency: its least, and multiples of the usual one, of the one without a queue, and
// of the timeout.
constexpr double kAlwaysTolerated = 0.15;
constexpr double kOfUsual = 4.5;
constexpr double kOfEarlyUsual = 1.7;
constexpr double kOfUnqueued = 1.5;
constexpr double kOfUnqueuedAtLeast = 1.2;
constexpr double kOfTimeout = 0.65;
constexpr double kOfTimeoutAtMost = 0.7;
// Clients report in batches, so a request seems to be in flight for up to this much longer.
constexpr double kBatchDelay = 0.1;
// A latency is clearly above another from this factor on.
constexpr double kClearly = 1.25;

constexpr double kAveraged = 8;  // outcomes
constexpr double kUsualSpan = 60;
// The mix of quick and slow routes is followed sooner: over so many seconds, plus outcomes.
constexpr double kMixSpan = 2;
constexpr double kMixLeast = 30;
constexpr double kCoverageSpan = 30;
constexpr double kTimeoutsLearnedFrom = 0.15;
constexpr double kTimeoutRemembered = 60;
constexpr double kLately = 2;

// Silence counts once so many requests have no report, at a node where as many, and nearly
// all, had one.
constexpr double kUnansweredLeast = 8;
constexpr double kReliable = 0.8;
constexpr double kUnreportedKept = 30;
// Then the clients are taken to report no more. Each recent report counts for a second.
constexpr double kSilenceLastsLeast = 5;
constexpr double kSilenceLasts = 600;

constexpr double kSlackGrowth = 0.5;  // per second
constexpr double kSlackLatency =
    0.25;  // a slower server shows the effect later, so it grows slower
constexpr double kSlackMost = 16;
// Requests per second. At a server with few workers, one more in flight can cause timeouts.
constexpr double kMarginFall = 2;
constexpr double kMarginGrowth = 0.1;

constexpr double kProbeEvery = 30;
// A usual latency that was measured for less than this may be that of a server in trouble.
constexpr double kUsualTrustedAfter = 10;
constexpr double kFirstProbeAfter = 3;
constexpr double kUsualFallsBy = 2;

void approach(double& value, double sample, double gain) {
  value += (sample - value) * std::min(gain, 1.0);
}

bool is_late_mostly(double late, double usually_late, double mostly) {
  const double noise = std::sqrt(usually_late * (1 - usually_late) / (2 * kAveraged + 1));
  const double margin = std::max(mostly * (1 - usually_late), kDeviations * noise);
  return late > std::min(usually_late + margin, kNearlyAllLate);
}

}  // namespace

void FlightBound::accept_latency(base::Duration latency) {
  acceptable_ = to_seconds(latency);
}

bool FlightBound::has_room(double part, base::TimePoint now) const {
  const double unreported = throughput_ * std::min(to_seconds(now - reported_at_), report_delay());
  return bound_ == 0 || open_.count() < std::max(1.0, std::round(bound_ * part + unreported));
}

// ---- outcomes ----

bool FlightBound::is_late(base::Duration latency) const {
  return usual_ > 0 && to_seconds(latency) > kLate * usual_ + kJitter;
}

void FlightBound::add(base::Duration latency) {
  open_.end_oldest();
  ++batch_.timed;
  batch_.latency += to_seconds(latency);
}

void FlightBound::served(base::Duration latency) {
  add(latency);
  batch_.late += is_late(latency) ? 1 : 0;
}

void FlightBound::failed(base::Duration latency) {
  add(latency);
  ++batch_.failed;
  ++batch_.late;
  if (is_late(latency) || to_seconds(latency) > std::max(usual_, kAlwaysTolerated)) {
    ++batch_.timeouts;
    batch_.timeout_latency += to_seconds(latency);
  }
}

// The usual latency may be unknown, or that of a queue, when a node starts beside a slow server.
void FlightBound::left(base::Duration latency) {
  to_seconds(latency) > std::max({usual_, acceptable_, kAlwaysTolerated}) ? failed(latency)
                                                                          : ignored();
}

void FlightBound::ignored() {
  open_.end_oldest();
  ++batch_.ignored;
}

// ---- estimates ----

void FlightBound::advance(double seconds, bool is_full, base::TimePoint now) {
  since_full_ = is_full ? 0 : since_full_ + seconds;
  const Batch batch = std::exchange(batch_, {});
  since_refusal_ += seconds;
  since_timeouts_ += seconds;
  reported_at_ = batch.timed + batch.ignored > 0 ? now : reported_at_;
  follow_reports(batch, seconds);
  follow_latency(batch);
  if (probe_) {
    run_probe(batch, seconds);
  } else {
    follow_throughput(batch, seconds);
    move_bound(seconds);
  }
  // Where reports are reliable, only an outcome shows that older requests are lost. If one were
  // forgotten that is still in flight, its report would end another, and the count would stay too
  // low.
  if (batch.timed > 0 || (usual_ > 0 && received_ < kReliable * expected_)) {
    const double longest =
        std::max({latency_, 2 * usual_, batch.latency / std::max(batch.timed, 1.0)});
    open_.forget_older(to_duration(kLate * longest + 2 * report_delay()), now);
  } else if (since_report_ > kUnreportedKept) {
    open_.forget_older(to_duration(std::max(kUnreportedKept, kLate * latency_)), now);
  }
}

void FlightBound::follow_reports(const Batch& batch, double seconds) {
  since_report_ += seconds;
  if (const double reports = batch.timed + batch.ignored; reports > 0) {
    const double kept = std::max(0.0, 1 - std::min(since_report_, seconds * 10) / kCoverageSpan);
    approach(usual_silence_, silent_for_, received_ > 0 ? 1 / kAveraged : 1);
    expected_ = expected_ * kept + std::exchange(unanswered_, 0);
    received_ = received_ * kept + reports;
    since_report_ = silent_for_ = 0;
  } else if (unanswered_ >= kUnansweredLeast) {
    silent_for_ += seconds;
  }
  if (silent_for_ > std::clamp(received_, kSilenceLastsLeast, kSilenceLasts) + tolerated()) {
    expected_ = received_ = unanswered_ = silent_for_ = 0;  // the clients do not report any more
    forget_latency();
  }
}

void FlightBound::forget_trouble() {
  if (trouble() == Reason::kSilence) {
    unanswered_ = silent_for_ = 0;
  } else if (is_slow() && open_.count() == 0) {
    forget_latency();
  }
}

void FlightBound::forget_latency() {
  late_ = failing_ = latency_ = bound_ = 0;
  probe_.reset();
}

void FlightBound::follow_latency(const Batch& batch) {
  if (batch.timed == 0) {
    return;
  }
  const double mean = batch.latency / batch.timed;
  const double gain = batch.timed / (batch.timed + kAveraged);
  approach(latency_, mean, latency_ == 0 ? 1 : gain);
  approach(late_, batch.late / batch.timed, gain);
  approach(failing_, batch.failed / batch.timed, gain);
  approach(timing_out_, batch.timeouts / batch.timed, gain);
  if (batch.timeouts > 0 && timing_out_ > kTimeoutsLearnedFrom) {
    approach(timeout_, batch.timeout_latency / batch.timeouts,
             since_timeouts_ > kTimeoutRemembered ? 1 : gain);
    since_timeouts_ = 0;
  }
  unqueued_ = std::min(unqueued_, kClearly * latency_);
  const double count = batch.timed - batch.failed;
  const double per_second = std::max(throughput_, 1.0);
  const bool may_queue = probe_ || (throttles() && is_bound_tight());
  const double mix = kMixSpan * per_second + kMixLeast;
  approach(recent_, mean, recent_ == 0 ? 1 : batch.timed / (batch.timed + mix));
  if (recent_ * kUsualFallsBy < usual_) {
    usual_weight_ = std::min(usual_weight_, mix);  // it was learned during some trouble
  }
  if (count > 0 && (usual_ == 0 || (!is_slow() && !may_queue))) {
    usual_weight_ = std::min(usual_weight_, kUsualSpan * per_second) + count;
    approach(usual_, (batch.latency - batch.timeout_latency) / (batch.timed - batch.timeouts),
             is_late_mostly(late_, usually_late_, kMostly) ? 0 : count / usual_weight_);
    approach(usually_late_, (batch.late - batch.failed) / count,
             count / std::min(usual_weight_, mix));
  } else if (count > 0 && !throttles()) {
    // A server that stays slower is taken as normal after some minutes. A queue never is.
    approach(usual_, std::min(mean, kClearly * usual_), count / (kUsualSpan * per_second));
  }
}

void FlightBound::follow_throughput(const Batch& batch, double seconds) {
  if (batch.timed + batch.ignored == 0 && open_.count() == 0) {
    return;  // an idle server shows nothing of what it can do
  }
  const double span = std::max(3 * report_delay(), tolerated() / 2);
  const double done = batch.timed - batch.failed + batch.ignored;
  approach(throughput_, done / seconds, seconds / (span + seconds));
  measured_for_ += usual_ > 0 && !is_slow() && !throttles() ? seconds : 0;
}

double FlightBound::report_delay() const {
  return std::max(kBatchDelay, usual_silence_ - usual_);
}

bool FlightBound::is_slow() const {
  const bool is_wary = is_queue_likely() || measured_for_ < kUsualTrustedAfter;
  return is_late_mostly(late_, usually_late_, is_wary ? kMostly : kMostlyWithoutOtherSign);
}

bool FlightBound::is_bound_tight() const {
  return since_timeouts_ < kTimeoutRemembered || measured_for_ < kUsualTrustedAfter;
}

bool FlightBound::is_queue_likely() const {
  return since_timeouts_ < kTimeoutRemembered || since_full_ < kLately;
}

double FlightBound::tolerated() const {
  return std::max({acceptable_, kOfUsual * usual_, kAlwaysTolerated});
}

double FlightBound::allowed_latency() const {
  const double of_usual = measured_for_ < kUsualTrustedAfter ? kOfEarlyUsual : kOfUsual;
  const double wanted =
      std::max({acceptable_, of_usual * usual_, kAlwaysTolerated, kOfUnqueued * unqueued_});
  const double least = std::max(kOfUnqueuedAtLeast * unqueued_, kLate * usual_ + kJitter);
  return since_timeouts_ < kTimeoutRemembered
             ? std::min(wanted,
                        std::clamp(least, kOfTimeout * timeout_, kOfTimeoutAtMost * timeout_))
             : wanted;
}

// ---- the bound ----

void FlightBound::move_bound(double seconds) {
  const double allowed = allowed_latency();
  const bool troubled = is_slow() && (latency_ > kClearly * tolerated() || failing_ > 0.5);
  troubled_for_ = troubled ? troubled_for_ + seconds : 0;
  if (since_report_ > 2 * std::max(allowed, latency_) + kLately ||
      !((is_slow() && latency_ > kAlwaysTolerated / 2) || throttles())) {
    bound_ = 0;
    slack_ = margin_ = 1;
  } else {
    // Requests that nobody reports seem to be in flight, and are missing from the throughput.
    const bool has_no_queue =
        (!is_slow() && latency_ < std::min(kClearly * usual_ + kJitter, allowed / kLate)) ||
        (throttles() && !is_queue_likely() && latency_ * kClearly < allowed &&
         (!has_probed_ || latency_ < kClearly * unqueued_));
    const double growth = kSlackGrowth * std::min(1.0, kSlackLatency / latency_);
    const double change = has_no_queue ? growth : latency_ > allowed ? -4 * kSlackGrowth : 0;
    slack_ = std::clamp(slack_ * (1 + change * std::min(seconds, 0.5)), 1.0, kSlackMost);
    const double unseen = received_ < kReliable * expected_ ? expected_ / received_ : 1;
    // While most requests are in time, a high latency is that of slow routes.
    const double needed =
        is_slow() || is_bound_tight() ? allowed : std::max(allowed, kLate * latency_);
    const bool overruns = since_timeouts_ < kTimeoutRemembered && latency_ > allowed;
    margin_ = std::clamp(margin_ + (overruns ? -kMarginFall : kMarginGrowth) * seconds, 0.0, 1.0);
    bound_ = std::max(1.0, throughput_ * unseen * slack_ * needed + margin_);
  }
  const bool binds = is_slow() && throttles();
  too_slow_for_ = binds && latency_ > kClearly * allowed ? too_slow_for_ + seconds : 0;
  // A queue would fill the allowed latency, unless the server is that slow by itself.
  const bool is_due = !has_probed_ && (measured_for_ < kUsualTrustedAfter || !is_queue_likely());
  unprobed_for_ += binds ? seconds * (is_due ? kProbeEvery / kFirstProbeAfter : 1) : 0;
  has_probed_ = has_probed_ && bound_ > 0;
  // A backlog has drained within two latencies.
  if (binds && failing_ < 0.5 && (unprobed_for_ > kProbeEvery || too_slow_for_ > 2 * latency_)) {
    probe_ = {.before = latency_, .restored = bound_};
    bound_ = std::max(1.0, bound_ / 2);
  }
}

void FlightBound::run_probe(const Batch& batch, double seconds) {
  Probe& probe = *probe_;
  probe.age += seconds;
  const double step = probe.before + kBatchDelay;
  if (probe.age > step) {  // earlier outcomes are of the longer queue
    probe.count += batch.timed;
    probe.latency += batch.latency;
  }
  if (probe.age < (probe.count >= kAveraged ? 1.5 : 3) * step) {
    return;
  }
  const double found = probe.count > 0 ? probe.latency / probe.count : probe.before;
  if (found * kClearly < probe.before && bound_ > 1) {
    probe = {.before = found, .restored = probe.restored};
    bound_ = std::max(1.0, bound_ / 2);
    return;
  }
  unqueued_ = std::min(found, probe.before);
  usual_ = std::min(usual_, kClearly * unqueued_);
  bound_ = probe.restored;
  has_probed_ = true;
  unprobed_for_ = too_slow_for_ = 0;
  probe_.reset();
}

// ---- state ----

bool FlightBound::informed() const {
  return received_ > 0 && 4 * received_ >= expected_;
}

bool FlightBound::throttles() const {
  return since_refusal_ < kLately;
}

std::optional<Reason> FlightBound::trouble() const {
  // Requests in flight are expected, but are not missing.
  const bool reliable = received_ >= kUnansweredLeast && received_ >= kReliable * expected_;
  if (reliable &&
      silent_for_ > std::max(tolerated(), 2 * latency_) + 3 * kBatchDelay + 2 * report_delay()) {
    return Reason::kSilence;
  }
  if (troubled_for_ > 1 && since_report_ < 2 * latency_ + kLately) {
    return failing_ > 0.5 ? Reason::kOverload : Reason::kLatency;
  }
  return std::nullopt;
}

void FlightBound::describe(CeilingStatus& status) const {
  if (throttles()) {
    status.cause = failing_ > 0.5 ? Reason::kOverload : Reason::kLatency;
    status.most_in_flight = static_cast<std::uint32_t>(std::min(std::round(bound_), 1e9));
  }
  if (received_ > 0) {
    status.in_flight = open_.count();
    status.latency = to_duration(latency_);
    status.usual_latency = to_duration(usual_);
    status.allowed_latency = to_duration(allowed_latency());
  }
}

}  // namespace brigade::adapt
