#include "adapt/ceiling.h"

#include <algorithm>
#include <utility>

#include "adapt/round.h"
#include "adapt/server_queues.h"

namespace brigade::adapt {
namespace {

constexpr double kAdvanceEvery = 0.05;
constexpr double kSmoothing = 0.75;
constexpr double kWorkSpan = 2;
constexpr double kWorkMeasured = 0.1;
constexpr double kTrustedCapacity = 0.8;
constexpr double kCalmSpan = 10;
constexpr double kSampleLasts = 3;
constexpr double kQueueRetry = 0.1;
// A middleware learns from its first answers that it must report.
constexpr double kFirstReportWithin = 2;

// Of the CPU or the network. A small server is often full for a second.
constexpr double kFull = 0.93;
constexpr double kAimedWork = 0.9;
constexpr double kHasRoom = 0.7;
constexpr double kFullFor = 1.5;
constexpr double kFullRemembered = 2.5;
constexpr double kMemoryFull = 0.9;
constexpr double kMemoryFreed = 0.88;
constexpr double kMemoryRiseSpan = 20;
// Memory rises if it passes its peak at a pace that fills it so soon. A collector's cycles do not.
constexpr double kMemoryGoneIn = 30;
constexpr double kMemoryCheckEvery = 2;
constexpr double kMemoryPeakSpan = 600;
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
constexpr double kFloorKept = 1;  // seconds of the floor that lower classes leave to the highest

void smooth(double& value, double sample, double seconds, double span) {
  value += (sample - value) * seconds / (span + seconds);
}

double work_of(const ServiceLoad& load) {
  return std::max(load.cpu, load.network);
}

bool is_work(Reason reason) {
  return reason == Reason::kCpu || reason == Reason::kNetwork;
}

double second_of(base::TimePoint time) {
  return to_seconds(time - base::TimePoint());
}

}  // namespace

Ceiling::Ceiling(base::TimePoint now)
    : queues_(std::make_unique<ServerQueues>()),
      advanced_at_(now),
      sampled_at_(now),
      paced_at_(now) {}
Ceiling::Ceiling(Ceiling&& other) noexcept = default;
Ceiling& Ceiling::operator=(Ceiling&& other) noexcept = default;
Ceiling::~Ceiling() = default;

void Ceiling::configure(double floor, base::Duration acceptable_latency) {
  floor_ = floor;
  gate_wait_ = gate_wait(to_seconds(acceptable_latency));
  queues_->accept_latency(to_seconds(acceptable_latency));
}

// ---- requests ----

double Ceiling::rate_wait(double cost, double part) const {
  return rate_ == 0 ? 0 : std::max(0.0, ahead_ - part * std::max(kBurst * rate_, 2 * cost)) / rate_;
}

base::Duration Ceiling::wait_for(const Visit& visit, base::TimePoint now) {
  advance(now);
  const double passed = to_seconds(now - std::exchange(paced_at_, now));
  ahead_ = std::max(0.0, ahead_ - rate_ * passed);
  floor_ahead_ = std::max(-(kBurst + kFloorKept) * floor_, floor_ahead_ - floor_ * passed);
  // The rate is never below the floor, but what a queue admits may be.
  const double kept = visit.part < 1 ? kFloorKept * floor_ : 0;
  const bool has_room = queues_->has_room(visit, second_of(now)) || floor_ahead_ <= -kept;
  if (rate_ > 0 && queues_->informed() && !find_trouble()) {
    rate_ = ahead_ = 0;  // this request may be a middleware's first
  }
  return to_duration(std::max(rate_wait(visit.cost, visit.part), has_room ? 0 : kQueueRetry));
}

Shed Ceiling::refuse(const Visit& visit) {
  refused_ += visit.cost;
  const Shed by_queue = queues_->refuse(visit, second_of(paced_at_));
  const bool by_rate = rate_wait(visit.cost, visit.part) > 0;
  since_refusal_ = by_rate ? 0 : since_refusal_;
  return by_rate ? Shed::kAll : by_queue;
}

void Ceiling::enter(double cost) {
  ahead_ += rate_ > 0 && used_for_ >= kFirstReportWithin ? cost : 0;
  floor_ahead_ = std::min(floor_ahead_ + cost, std::max(cost, kBurst * floor_));
}

void Ceiling::admitted(double cost, std::uint32_t route, base::TimePoint now) {
  queues_->enter(route, second_of(now));
  used_ += cost;
}

void Ceiling::withdraw(double cost) {
  ahead_ = std::max(0.0, ahead_ - cost);
}

void Ceiling::report(const VisitEnd& end, base::TimePoint now) {
  queues_->report(end, second_of(now));
}

void Ceiling::report(const GateReport& gate, base::TimePoint now) {
  gates_.report(gate, second_of(now));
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
  has_full_gate_ = gates_.any_is_full(gate_wait_, second_of(now));
  queues_->set_gated(gates_.exist(second_of(now)));
  queues_->advance(second_of(now), full_for_ > kFullFor / 2 && load_.cpu > load_.network);
  follow_load(seconds);
  follow_memory(seconds);
  follow_use(seconds);
  trouble_ = find_trouble();
  move_rate(std::min(seconds, 0.3));
  throttled_for_ = rate() ? throttled_for_ + seconds : 0;
}

void Ceiling::follow_use(double seconds) {
  since_refusal_ += seconds;
  used_for_ += used_for_ > 0 || used_ > 0 ? seconds : 0;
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
                        : std::max(0.0, std::min(full_for_, kFullRemembered) - 4 * seconds);
  // While the server is full, admitted work may still wait. So nothing fades until it is done.
  const double kept = is_full() ? 1 : kWorkSpan / (kWorkSpan + seconds);
  use_sum_ = kept * use_sum_ + used_;
  work_sum_ = kept * work_sum_ + work_of(latest) * seconds;
  stalling_for_ = std::min(latest.stalls, load_.stalls) >= kStalling ? stalling_for_ + seconds : 0;
  const bool idle = use_ + refusing_ < floor_ / 2;
  foreign_ = full_for_ > 0 && (foreign_ || (idle && full_for_ > kFullFor / 2));
}

void Ceiling::follow_memory(double seconds) {
  since_memory_check_ += seconds;
  if (since_memory_check_ >= kMemoryCheckEvery) {
    const double span = std::exchange(since_memory_check_, 0);
    const bool rises = (load_.memory - memory_peak_) / span * kMemoryGoneIn > 1 - load_.memory;
    memory_rises_ = rises && load_.memory >= kMemoryFreed ? memory_rises_ + 1 : 0;
    smooth(memory_peak_, load_.memory, span, kMemoryPeakSpan);
    memory_peak_ = std::max(memory_peak_, load_.memory);
  }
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
  const bool lacks_memory =
      load_.memory >= (trouble_ == Reason::kMemory ? kMemoryFreed : kMemoryFull);
  if (queues_->informed()) {  // if any other shortage does harm, a queue will show it
    return lacks_memory && memory_rises_ >= 2 ? std::optional(Reason::kMemory) : std::nullopt;
  }
  if (full_for_ >= kFullFor && is_full()) {
    return load_.cpu >= load_.network ? Reason::kCpu : Reason::kNetwork;
  }
  if (lacks_memory) {
    return Reason::kMemory;
  }
  return stalling_for_ >= kFullFor ? std::optional(Reason::kPressure) : std::nullopt;
}

std::optional<double> Ceiling::least_for(Reason trouble) const {
  if (is_work(trouble) && !foreign_) {
    // Requests may be the cause, and nothing tells how much harm they do.
    return all_troubled_ ? calm_use_ : 0;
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
  } else if (trouble_ || queues_->informed() || since_refusal_ > kLiftedAfter ||
             rate_ > kNeedless * (use_ + refusing_)) {
    rate_ = ahead_ = 0;
  } else if (rate_ > 0 && is_work(cause_)) {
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
  if (!queues_->throttles(second_of(advanced_at_))) {
    return rate_ > 0 ? std::optional(rate_) : std::nullopt;
  }
  const double passed = std::max(floor_, use_);
  return rate_ > 0 ? std::min(rate_, passed) : passed;
}

CeilingStatus Ceiling::status() const {
  CeilingStatus status{.rate = rate(),
                       .cause = rate_ > 0        ? cause_
                                : has_full_gate_ ? Reason::kLatency
                                                 : Reason::kStart,
                       .since = to_duration(throttled_for_),
                       .load = load_,
                       .gates = gates_.status(gate_wait_, second_of(advanced_at_))};
  queues_->describe(status, second_of(advanced_at_));
  status.cause = trouble_.value_or(status.cause);
  return status;
}

}  // namespace brigade::adapt
