#include "sim/adaptive/quick_limiters.h"

#include <algorithm>
#include <utility>

namespace brigade::sim::adaptive {
namespace {

constexpr double kReportEvery = 0.1;
constexpr base::Tokens kCost = base::Tokens::whole(1);
constexpr base::Tokens kEarlyAtPacer = base::Tokens::whole(3);

}  // namespace

QuickSlots::QuickSlots(const Scenario& scenario)
    : spec_(limit_for(scenario, adapt::Unit::kSlots)),
      slots_(adapt::Controller(node::slot_settings(spec_), time()), watch_, time()) {}

bool QuickSlots::close(std::size_t number) {
  const auto taken = std::exchange(taken_[number], std::nullopt);
  if (taken) {
    --open_;
    slots_.closed(*taken);
  }
  return taken.has_value();
}

void QuickSlots::ask(const Server& /*server*/, Answer answer) {
  const base::TimePoint asked = time();
  slots_.advance(asked);
  for (; expired_ < taken_.size(); ++expired_) {
    if (const auto taken = taken_[expired_]) {
      if (asked < *taken + spec_.hold) {
        break;
      }
      close(expired_);
      slots_.expired(*taken, spec_.hold, asked);
    }
  }
  const bool admitted =
      open_ < spec_.in_flight && (slots_.counted() < slots_.allowed() || slots_.wants_scout());
  slots_.asked(admitted, asked);
  if (!admitted) {
    answer({});
    return;
  }
  ++open_;
  taken_.emplace_back(asked);
  slots_.opened(asked);
  answer([this, number = taken_.size() - 1, asked](bool ok, double) {
    if (close(number)) {
      slots_.measure(asked, ok ? bucket::Outcome::kOk : bucket::Outcome::kOverload, time());
    }
  });
}

QuickRate::QuickRate(const Scenario& scenario, std::uint64_t seed)
    : spec_(limit_for(scenario, adapt::Unit::kRate)),
      dice_(~seed),
      limit_(spec_, 1, time()),
      nodes_(scenario.nodes),
      notice_(limit_.notice_for(base::NodeId(1), time())) {
  for (std::size_t number = 0; number < nodes_.size(); ++number) {
    after(dice_.uniform(0, kReportEvery), [this, number] { report(number); });
  }
}

double QuickRate::rate_at(const Node& at) const {
  return limit_.settings().bounded(std::min(notice_.present, at.brake.most()));
}

bool QuickRate::admits(Node& at) {
  const base::Tokens half_a_share =
      spec_.burst.scaled(1, 2 * static_cast<std::int64_t>(nodes_.size()));
  const node::Price price =
      node::price_of(kCost, rate_at(at) / spec_.rate.as_double(), half_a_share);
  if ((price.capped && at.pacer.wait_for(kEarlyAtPacer, time()) > base::Duration::zero()) ||
      !bucket_.take(now(), spec_.rate.as_double(), spec_.burst.as_double(),
                    price.tokens.as_double())) {
    return false;
  }
  at.pacer.take(price.capped ? kCost : base::Tokens{});
  return true;
}

void QuickRate::ask(const Server& /*server*/, Answer answer) {
  const std::size_t number = dice_.index(nodes_.size());
  Node& at = nodes_[number];
  if (!admits(at)) {
    ++at.tally.refused;
    answer({});
    return;
  }
  ++at.tally.admitted;
  answer([this, number](bool ok, double latency) { ended(number, ok, latency); });
}

void QuickRate::ended(std::size_t number, bool ok, double latency) {
  Node& at = nodes_[number];
  if (ok) {
    at.tally.add_ok(adapt::to_duration(latency));
  } else {
    ++at.tally.overload;
  }
  const auto action =
      at.brake.look(at.tally, notice_.present, notice_.allowed_latency, notice_.memory.learned);
  if (action == adapt::Brake::Action::kAlarm) {
    send(number, {.limit = {}, .tally = at.tally, .alarm = at.brake.part()});
  } else if (action == adapt::Brake::Action::kSlowDown) {
    pace(at);
  }
}

void QuickRate::report(std::size_t number) {
  const adapt::Tally tally = std::exchange(nodes_[number].tally, {});
  nodes_[number].brake.release();
  send(number, {.limit = {},
                .span = adapt::to_duration(kReportEvery),
                .tally = tally,
                .admitted_cost = tally.admitted});
  after(kReportEvery, [this, number] { report(number); });
}

void QuickRate::send(std::size_t number, const node::AdaptReport& report) {
  const base::NodeId from(static_cast<std::uint32_t>(number + 1));
  limit_.add(from, report, time());
  notice_ = limit_.notice_for(from, time());
  for (Node& each : nodes_) {
    pace(each);
  }
}

void QuickRate::pace(Node& at) {
  at.pacer.set_rate(rate_at(at) / static_cast<double>(nodes_.size()), time());
}

}  // namespace brigade::sim::adaptive
