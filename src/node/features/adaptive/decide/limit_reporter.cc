#include "node/features/adaptive/decide/limit_reporter.h"

#include <algorithm>
#include <utility>

#include "node/features/slots/cluster/local_slots.h"

namespace brigade::node {
namespace {

constexpr Duration kReportEvery = base::milliseconds(100);
constexpr Duration kIdleReportEvery = base::seconds(1);
// A node goes on reporting for so long after its last request, outcome or sample.
constexpr Duration kBusyFor = base::seconds(1);
constexpr std::size_t kReportsInMessage = 512;

void add_outcome(adapt::Tally& tally, const Completion& ended, Duration allowed_latency) {
  switch (ended.outcome) {
    case bucket::Outcome::kOk:
      return tally.add_ok(std::max<Duration>(ended.latency, std::chrono::microseconds(1)));
    case bucket::Outcome::kOverload:
      ++tally.overload;
      return;
    case bucket::Outcome::kLeft:
      // A visitor who left counts as overload only after a long wait. Otherwise visitors could
      // throttle a site by hanging up.
      if (allowed_latency > Duration::zero() && ended.latency > 2 * allowed_latency) {
        ++tally.overload;
        return;
      }
      [[fallthrough]];
    case bucket::Outcome::kIgnore:
      ++tally.ignored;
      return;
  }
}

}  // namespace

// ---- limits that come and go ----

void LimitReporter::follow(const RenewReply& reply, Instant now) {
  if (reply.limits.empty() && !reply.all_limits) {
    return;
  }
  const ConfigsByName& configs = limits_.configs();
  std::erase_if(locals_, [&](const auto& one) {
    const auto config = configs.find(one.first);
    if (config != configs.end() && is_reported(config->second.spec)) {
      return false;
    }
    quotas_.set_factor(one.first, 1);
    return true;
  });
  for (const ConfigRecord& told : reply.limits) {
    const auto config = configs.find(told.spec.name);
    if (config != configs.end() && is_reported(config->second.spec)) {
      follow(config->second.spec, now);
    }
  }
}

void LimitReporter::follow(const bucket::LimitSpec& spec, Instant now) {
  const adapt::Settings settings = reported_settings(spec);
  const auto [place, is_new] = locals_.try_emplace(spec.name);
  Local& local = place->second;
  if (is_new || local.settings.unit != settings.unit) {
    local.notice = {.limit = spec.name, .present = first_limit(settings)};
    local.reported_at = now.slow;
  }
  local.settings = settings;
  local.watch = spec.adapt.watch;
  apply_notice(spec.name, local, now);
  due_ = idle_due_ = now.slow;  // the leader may have another limit than the first one
}

LimitReporter::Local* LimitReporter::find(std::string_view limit) {
  const auto found = locals_.find(limit);
  return found == locals_.end() ? nullptr : &found->second;
}

const LimitReporter::Local* LimitReporter::find(std::string_view limit) const {
  const auto found = locals_.find(limit);
  return found == locals_.end() ? nullptr : &found->second;
}

// ---- what goes into the next report ----

void LimitReporter::keep_busy(Local& local, Instant now) {
  if (now.slow >= local.busy_until) {
    local.reported_at = std::max(local.reported_at, base::grid_before(now.slow, kReportEvery));
    due_ = std::min(due_, base::grid_before(now.slow, kReportEvery) + kReportEvery);
  }
  local.busy_until = now.slow + kBusyFor;
}

void LimitReporter::count(Local& local, bool admitted, Tokens cost, Instant now) {
  keep_busy(local, now);
  ++(admitted ? local.report.tally.admitted : local.report.tally.refused);
  local.report.admitted_cost += admitted ? cost.as_double() : 0;
}

bool LimitReporter::report(std::string_view limit, std::span<const Completion> ended, Instant now) {
  Local* const local = find(limit);
  if (local == nullptr || local->settings.unit != adapt::Unit::kRate) {
    // Requests that were admitted before a limit was blocked still end.
    const ServedLimit* const served = limits_.find(limit);
    return served != nullptr && !served->dropped && served->config.spec.adapts_rate();
  }
  keep_busy(*local, now);
  for (const Completion& one : ended) {
    add_outcome(local->report.tally, one, local->notice.allowed_latency);
  }
  brake(*local, now);
  return true;
}

void LimitReporter::brake(Local& local, Instant now) {
  const AdaptNotice& notice = local.notice;
  if (notice.reason == adapt::Reason::kOverride || local.settings.shadow) {
    return;
  }
  const auto action = local.brake.look(local.report.tally, notice.present, notice.allowed_latency,
                                       notice.memory.learned);
  if (action != adapt::Brake::Action::kNone) {
    apply_notice(notice.limit, local, now);
  }
  if (action == adapt::Brake::Action::kAlarm) {
    send(ShardMap::home_of(notice.limit, node_.config.shards), {{.limit = notice.limit,
                                                                 .tally = local.report.tally,
                                                                 .known = notice.memory,
                                                                 .alarm = local.brake.part()}});
  }
}

void LimitReporter::watched(std::string_view service, const WatchSample& sample, Instant now) {
  for (auto& [limit, local] : locals_) {
    if (local.watch == service) {
      keep_busy(local, now);
      local.report.samples = {sample};
    }
  }
}

// Proxies report only every few seconds. In between, their last demand is taken to go on.
void LimitReporter::count_proxies(const std::string& limit, Local& local, Instant now) {
  const QuotaShare* const share = quotas_.find(limit);
  if (share == nullptr || share->empty()) {
    return;
  }
  keep_busy(local, now);
  const ProxyUsage usage = share->usage_over(now.slow - local.reported_at);
  local.report.tally.admitted += usage.admitted.as_double();
  local.report.tally.refused += usage.refused.as_double();
  local.report.admitted_cost += usage.admitted.as_double();
}

void LimitReporter::count_slots(const std::string& limit, Local& local, Instant now) {
  const ServedLimit& served = *limits_.find(limit);
  const auto growth = [](Tokens& before, Tokens total) {
    return std::max(0.0, (total - std::exchange(before, total)).as_double());
  };
  AdaptReport& report = local.report;
  report.tally.admitted = growth(local.admitted_before, served.admitted);
  report.tally.refused = growth(local.refused_before, served.refused);
  report.slots = take_slots_peak(node_, limit);
  if (report.tally.admitted + report.tally.refused + report.slots > 0) {
    keep_busy(local, now);
  }
}

// ---- the leader ----

void LimitReporter::send(ShardId shard, std::vector<AdaptReport> reports) {
  node_.outbox.send_to_leader(shard, AdaptReports{.shard = shard,
                                                  .boot = node_.config.boot.low,
                                                  .sequence = ++sequence_,
                                                  .all = std::move(reports)});
}

void LimitReporter::run(Instant now) {
  if (now.slow < due_) {
    return;
  }
  const bool idle_too = now.slow >= idle_due_;
  if (idle_too) {
    idle_due_ = base::grid_before(now.slow, kIdleReportEvery) + kIdleReportEvery;
  }
  bool any_busy = false;
  std::map<ShardId, std::vector<AdaptReport>> reports;
  for (auto& [limit, local] : locals_) {
    if (local.settings.unit == adapt::Unit::kSlots) {
      count_slots(limit, local, now);
      apply_notice(limit, local, now);  // this node may have begun to lead a shard
    } else {
      count_proxies(limit, local, now);
    }
    const bool busy = local.reported_at < local.busy_until;
    any_busy = any_busy || busy;
    if (busy || idle_too) {
      const ShardId shard = ShardMap::home_of(limit, node_.config.shards);
      if (reports[shard].size() == kReportsInMessage) {
        send(shard, std::exchange(reports[shard], {}));
      }
      AdaptReport& report = reports[shard].emplace_back(std::exchange(local.report, {}));
      report.limit = limit;
      report.span = busy ? std::max(now.slow - local.reported_at, Duration(1)) : Duration::zero();
      report.known = local.notice.memory;
      local.reported_at = now.slow;
      if (local.brake.release()) {
        apply_notice(limit, local, now);
      }
    }
  }
  for (auto& [shard, all] : reports) {
    send(shard, std::move(all));
  }
  due_ = any_busy          ? base::grid_before(now.slow, kReportEvery) + kReportEvery
         : locals_.empty() ? base::kNever
                           : idle_due_;
}

void LimitReporter::on(const AdaptNotices& notices, Instant now) {
  for (const AdaptNotice& notice : notices.all) {
    Local* const local = find(notice.limit);
    if (local != nullptr && notice.memory.unit == local->settings.unit &&
        notice.memory.newer_than(local->notice.memory)) {
      local->notice = notice;
      apply_notice(notice.limit, *local, now);
    }
  }
}

// Whatever a notice says, the limit stays between this node's own ceiling and floor. Only an
// operator's pin may be below the floor.
void LimitReporter::apply_notice(const std::string& limit, Local& local, Instant now) {
  constexpr double kSmallestFactor = 1e-12;
  constexpr double kSmallestPortion = 0.001;
  const AdaptNotice& notice = local.notice;
  const adapt::Settings& settings = local.settings;
  if (settings.unit == adapt::Unit::kSlots) {
    local.factor = 1;
    return cap_slots(node_, limit, notice.present, notice.reason, now.slow);
  }
  const bool pinned = notice.reason == adapt::Reason::kOverride;
  const double rate = pinned
                          ? std::max(notice.present, kSmallestFactor * settings.ceiling)
                          : std::max(std::min(notice.present, local.brake.most()), settings.floor);
  local.factor = rate / settings.ceiling;
  if (node_.config.rules.bug != Bug::kFactorAboveOne) {
    local.factor = std::min(local.factor, 1.0);
  }
  local.pacer.set_rate(rate * std::clamp(notice.portion, kSmallestPortion, 1.0), now.slow);
  quotas_.set_factor(limit, std::min(local.factor, 1.0));
}

}  // namespace brigade::node
