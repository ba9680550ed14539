#include "adapt/ceiling.h"

#include <algorithm>
#include <utility>

#include "adapt/round.h"

namespace brigade::adapt {
namespace {

constexpr double kAdvanceEvery = 0.05;
constexpr double kSmoothing = 0.75;
constexpr double kWorkSpan = 2;
constexpr double kWorkMeasured = 0.1;
constexpr double kTrustedCapacity = 0.8;
constexpr double kCalmSpan = 10;
constexpr double kSampleLasts = 3;
constexpr double kIdleAfter = 10;

// Of the CPU or the network. A small server is often full for a second. With reports, a queue that
// requests cause is seen sooner, and cut more exactly, by their latency.
constexpr double kFull = 0.93;
constexpr double kAimedWork = 0.9;
constexpr double kHasRoom = 0.7;
constexpr double kFullFor = 1.5;
constexpr double kFullForWithReports = 2.5;
constexpr double kAsUsual = 0.75;  // of the capacity that the server had when it was calm
constexpr double kMemoryFull = 0.9;
constexpr double kMemoryFreed = 0.88;
constexpr double kMemoryRiseSpan = 20;
constexpr double kStalling = 0.1;

// What a server keeps of its demand when fewer requests may not cure its trouble.
constexpr double kRelieved = 0.45;
// Parts of the rate per second. Cuts get deeper while they have no effect.
constexpr double kFirstCut = 0.5;
constexpr double kDeepestCut = 2;
constexpr double kGrowth = 1.5;
constexpr double kCarefulGrowth = 0.3;
constexpr double kCarefulFall = 0.1;
constexpr double kLiftedAfter = 2;
constexpr double kNeedless = 3;  // times the demand
// So many seconds of the rate may pass at once, and at least two requests.
constexpr double kBurst = 0.5;

void smooth(double& value, double sample, double seconds, double span) {
  value += (sample - value) * seconds / (span + seconds);
}

double work_of(const ServiceLoad& load) {
  return std::max(load.cpu, load.network);
}

bool is_work(Reason reason) {
  return reason == Reason::kCpu || reason == Reason::kNetwork;
}

}  // namespace

void Ceiling::configure(double floor, base::Duration acceptable_latency) {
  floor_ = floor;
  flight_.accept_latency(acceptable_latency);
}

// ---- requests ----

double Ceiling::rate_wait(double cost, double part) const {
  return rate_ == 0 ? 0 : std::max(0.0, ahead_ - part * std::max(kBurst * rate_, 2 * cost)) / rate_;
}

base::Duration Ceiling::wait_for(double cost, double part, base::TimePoint now) {
  advance(now);
  const double passed = to_seconds(now - std::exchange(paced_at_, now));
  ahead_ = std::max(0.0, ahead_ - rate_ * passed);
  floor_ahead_ = std::max(-kBurst * floor_, floor_ahead_ - floor_ * passed);
  // The rate is never below the floor, but the bound on requests in flight may be.
  const bool has_room = floor_ahead_ <= 0 || flight_.has_room(part, now);
  const double for_flight =
      has_room ? 0 : 1 / std::clamp(flight_.throughput(), 1.0, 1 / kAdvanceEvery);
  return to_duration(std::max(rate_wait(cost, part), for_flight));
}

void Ceiling::refuse(double cost, double part) {
  refused_ += cost;
  if (rate_wait(cost, part) > 0) {
    since_refusal_ = 0;
  }
  if (!flight_.has_room(part, paced_at_)) {
    flight_.refuse();
  }
}

void Ceiling::enter(double cost, base::TimePoint now) {
  flight_.enter(now);
  ahead_ += rate_ > 0 ? cost : 0;
  floor_ahead_ = std::min(floor_ahead_ + cost, std::max(cost, kBurst * floor_));
}

void Ceiling::admitted(double cost) {
  flight_.expect_report();
  used_ += cost;
  mean_cost_ += (cost - mean_cost_) / 16;
}

void Ceiling::withdraw(double cost) {
  flight_.withdraw();
  ahead_ = std::max(0.0, ahead_ - cost);
}

void Ceiling::count(double admitted, double refused) {
  used_ += admitted;
  ahead_ = std::min(ahead_ + admitted, std::max(ahead_, rate_));
  if (rate_ > 0 && refused > 0) {
    refused_ += refused;
    since_refusal_ = 0;
  }
}

// ---- the rate ----

void Ceiling::sampled(const ServiceLoad& load, base::TimePoint now) {
  const double seconds = to_seconds(now - std::exchange(sampled_at_, now));
  if (!latest_) {
    load_ = load;
    foreign_ = work_of(load) >= kFull;
  }
  latest_ = load;
  smooth(load_.cpu, load.cpu, seconds, kSmoothing);
  smooth(load_.network, load.network, seconds, kSmoothing);
  smooth(load_.stalls, load.stalls, seconds, kSmoothing);
  load_.memory = load.memory;  // a level, and running out of it ends the server
  advance(now);
}

void Ceiling::advance(base::TimePoint now) {
  const double seconds = to_seconds(now - advanced_at_);
  if (seconds < kAdvanceEvery) {
    return;
  }
  advanced_at_ = now;
  if (latest_ && to_seconds(now - sampled_at_) > kSampleLasts) {
    latest_.reset();
    load_ = {};
  }
  if (to_seconds(now - paced_at_) > kIdleAfter) {
    flight_.forget_trouble();
  }
  flight_.advance(seconds, is_full(), now);
  follow_load(seconds);
  follow_use(seconds);
  trouble_ = find_trouble();
  move_rate(std::min(seconds, 0.3));
  throttled_for_ = rate() ? throttled_for_ + seconds : 0;
}

void Ceiling::follow_use(double seconds) {
  since_refusal_ += seconds;
  smooth(use_, std::exchange(used_, 0) / seconds, seconds, kSmoothing);
  smooth(refusing_, std::exchange(refused_, 0) / seconds, seconds, kSmoothing);
  if (full_for_ == 0 && !trouble_) {
    smooth(calm_use_, use_, seconds, kCalmSpan);
    smooth(calm_work_, work_of(load_), seconds, kCalmSpan);
  }
}

void Ceiling::follow_load(double seconds) {
  const ServiceLoad latest = latest_.value_or(ServiceLoad());
  full_for_ = is_full() ? full_for_ + seconds
                        : std::max(0.0, std::min(full_for_, kFullForWithReports) - 4 * seconds);
  // While the server is full, admitted work may still wait. So nothing fades until it is done.
  const double kept = is_full() ? 1 : kWorkSpan / (kWorkSpan + seconds);
  use_sum_ = kept * use_sum_ + used_;
  work_sum_ = kept * work_sum_ + work_of(latest) * seconds;
  stalling_for_ = std::min(latest.stalls, load_.stalls) >= kStalling ? stalling_for_ + seconds : 0;
  const bool idle = use_ + refusing_ < floor_ / 2;
  foreign_ = full_for_ > 0 && (foreign_ || (idle && full_for_ > kFullFor / 2));
  if (trouble_ == Reason::kMemory) {
    smooth(slow_memory_, load_.memory, seconds, kMemoryRiseSpan);
  } else {
    slow_memory_ = load_.memory;
  }
}

bool Ceiling::is_full() const {
  return latest_ && work_of(*latest_) >= kFull;
}

std::optional<Reason> Ceiling::find_trouble() const {
  // Requests that fail say more than any resource.
  if (const auto trouble = flight_.trouble(); trouble && trouble != Reason::kLatency) {
    return trouble;
  }
  const bool informed = flight_.informed();
  const bool full = full_for_ >= (informed ? kFullForWithReports : kFullFor) && is_full();
  // A server that is full of requests is kept so by the bound on those in flight.
  const bool by_requests = informed && !foreign_ && use_ * calm_work_ > kAsUsual * calm_use_;
  if (full && !by_requests && !flight_.throttles()) {
    return load_.cpu >= load_.network ? Reason::kCpu : Reason::kNetwork;
  }
  if (load_.memory >= (trouble_ == Reason::kMemory ? kMemoryFreed : kMemoryFull)) {
    return Reason::kMemory;
  }
  return stalling_for_ >= kFullFor ? Reason::kPressure : flight_.trouble();
}

std::optional<double> Ceiling::least_for(Reason trouble) const {
  if (is_work(trouble) && !foreign_ && !flight_.informed()) {
    // Requests may be the cause, and nothing tells how much harm they do.
    return all_troubled_ ? calm_use_ : 0;
  }
  if (trouble == Reason::kSilence && !all_troubled_) {
    return 0;
  }
  const double demand = use_ + refusing_;
  // Memory that still rises leaves as much of the demand as is left of the free memory.
  const double free = trouble == Reason::kMemory && slow_memory_ < 1
                          ? std::min(1.0, (1 - load_.memory) / (1 - slow_memory_))
                          : 1;
  if (!all_troubled_) {
    return kRelieved * free * demand;
  }
  return free < kMemoryFull ? std::optional(free * demand) : std::nullopt;
}

void Ceiling::move_rate(double seconds) {
  const std::optional<double> least = trouble_ ? least_for(*trouble_) : std::nullopt;
  const bool was_cut = cut_for_ > 0;
  cut_for_ = least ? cut_for_ + seconds : 0;
  if (was_cut && !least && work_sum_ > 0) {
    // Requests that a full server has dropped made its capacity look larger. It is at least the
    // rate that has ended the trouble, and is measured anew from between the two.
    const double calm = calm_work_ > kWorkMeasured ? calm_use_ / calm_work_ : use_sum_ / work_sum_;
    const double most = std::min(use_sum_ / work_sum_, calm);
    use_sum_ = std::max(std::min(rate_ / kAimedWork, most), kTrustedCapacity * most);
    work_sum_ = 1;
  }
  const double at_aim = kAimedWork * use_sum_ / std::max(work_sum_, 0.001);
  if (least) {
    const double from =
        rate_ > 0 && cut_for_ > seconds ? rate_ : std::min(use_, rate_ > 0 ? rate_ : use_);
    const double cut = std::min(kFirstCut + cut_for_, kDeepestCut);
    rate_ = std::max({from * (1 - cut * seconds), *least, floor_});
    cause_ = *trouble_;
  } else if (trouble_ || since_refusal_ > kLiftedAfter || rate_ > kNeedless * (use_ + refusing_)) {
    rate_ = ahead_ = 0;
  } else if (rate_ > 0 && is_work(cause_) && !flight_.informed()) {
    // A large cost would hold up all requests long after the server has done its work.
    ahead_ -= work_of(load_) < kHasRoom ? std::max(0.0, ahead_ - rate_) * kGrowth * seconds : 0;
    // The last sample lags behind admissions, so a raise would seem to call for another.
    const double growth = work_of(load_) < kAimedWork / 2 ? kGrowth : kCarefulGrowth;
    const double most =
        was_cut ? at_aim : rate_ * (1 + (is_full() ? -kCarefulFall : growth) * seconds);
    rate_ = std::max(std::min(at_aim, most), floor_);
  } else if (rate_ > 0) {
    rate_ += (kGrowth * rate_ + refusing_ / 10) * seconds;
    cause_ = Reason::kGrowth;
  }
}

// ---- state ----

std::optional<double> Ceiling::rate() const {
  if (!flight_.throttles()) {
    return rate_ > 0 ? std::optional(rate_) : std::nullopt;
  }
  const double passed = std::max({floor_, use_, flight_.throughput() * mean_cost_});
  return rate_ > 0 ? std::min(rate_, passed) : passed;
}

CeilingStatus Ceiling::status() const {
  CeilingStatus status{.rate = rate(),
                       .cause = rate_ > 0 ? cause_ : Reason::kStart,
                       .since = to_duration(throttled_for_),
                       .load = load_};
  flight_.describe(status);
  status.cause = trouble_.value_or(status.cause);
  return status;
}

}  // namespace brigade::adapt
