#include "node/features/adaptive/leader/reported_limits.h"

#include <algorithm>

#include "base/coverage.h"

namespace brigade::node {

void ReportedLimits::on(NodeId from, const AdaptReports& reports, base::TimePoint now,
                        std::vector<Send>& sends) {
  auto& [boot, sequence] = latest_[from.value()];
  if (boot == reports.boot && reports.sequence <= sequence) {
    COVERED("a report of outcomes arrives twice or late");
    return;
  }
  boot = reports.boot;
  sequence = reports.sequence;
  if (now >= forget_at_) {
    forget_at_ = now + base::seconds(1);
    forget_deleted();
  }
  std::map<NodeId, AdaptNotices> notices;
  for (const AdaptReport& report : reports.all) {
    const bucket::LimitSpec* const spec = spec_of(report.limit);
    if (spec == nullptr) {
      continue;
    }
    ReportedLimit& limit = limit_of(*spec, now);
    std::vector<NodeId> told =
        limit.add(from, report, now) ? limit.busy_nodes() : std::vector<NodeId>();
    std::erase(told, from);
    told.push_back(from);
    for (const NodeId node : told) {
      AdaptNotice& notice = notices[node].all.emplace_back(limit.notice_for(node, now));
      notice.limit = report.limit;
      notice.memory.round = ++rounds_;
    }
  }
  for (auto& [node, message] : notices) {
    sends.push_back({.to = node, .message = std::move(message)});
  }
}

const bucket::LimitSpec* ReportedLimits::spec_of(const std::string& limit) const {
  const auto found = store_.limits().find(limit);
  return found != store_.limits().end() && store_.is_home(limit) && is_reported(found->second.spec)
             ? &found->second.spec
             : nullptr;
}

ReportedLimit& ReportedLimits::limit_of(const bucket::LimitSpec& spec, base::TimePoint now) {
  ReportedLimit& limit = limits_.try_emplace(spec.name, spec, term_, now).first->second;
  if (limit.settings().unit != reported_settings(spec).unit) {
    limit = ReportedLimit(spec, term_, now);
  }
  std::optional<double> pin;
  const auto set = store_.overrides().find({spec.name, NodeId()});
  if (spec.adapts_rate() && set != store_.overrides().end() && set->second.rule.pin) {
    pin = set->second.rule.pin->as_double();
  }
  limit.configure(spec, pin, now);
  return limit;
}

void ReportedLimits::forget_deleted() {
  std::erase_if(limits_, [&](const auto& one) { return spec_of(one.first) == nullptr; });
}

// Until a new leader has the first report, the declared rate makes no request hopeless.
double ReportedLimits::present_rate(const bucket::LimitSpec& spec) const {
  constexpr double kSlowest = 1e-6;
  const auto found = limits_.find(spec.name);
  return std::max(found != limits_.end() ? found->second.present() : spec.rate.as_double(),
                  kSlowest);
}

std::vector<AdaptStatus> ReportedLimits::rates(base::TimePoint now) const {
  std::vector<AdaptStatus> all;
  for (const auto& [name, limit] : limits_) {
    if (const bucket::LimitSpec* const spec = spec_of(name);
        spec != nullptr && spec->adapts_rate()) {
      all.push_back(
          {.limit = name, .lowest = limit.status(now), .at_floor = limit.at_floor() ? 1U : 0U});
    }
  }
  return all;
}

std::vector<WatchStatus> ReportedLimits::watches(base::TimePoint now) const {
  std::vector<WatchStatus> all;
  for (const auto& [name, limit] : limits_) {
    if (spec_of(name) != nullptr && !limit.watchers().service().empty()) {
      all.emplace_back(limit.watchers().status(now)).limit = name;
    }
  }
  return all;
}

}  // namespace brigade::node
