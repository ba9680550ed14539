#include "app/startup_limits.h"

#include <map>
#include <string_view>
#include <utility>
#include <variant>

#include <spdlog/spdlog.h>

#include "api/config/limits_file.h"
#include "api/limit_changes.h"
#include "bucket/erasure.h"
#include "envoy/rules.h"

namespace brigade::app {
namespace {

constexpr std::size_t kDifferencesLoggedMax = 100;
constexpr std::size_t kFieldsLoggedMax = 8;

using LimitsByName = std::map<std::string_view, const bucket::LimitSpec*>;

// Those of Envoy's rules do not count: every node declares them again.
LimitsByName declared_in(const node::StatusView& cluster) {
  LimitsByName limits;
  for (const node::LimitView& limit : cluster.limits) {
    if (!limit.spec.name.starts_with(envoy::kLimitNames)) {
      limits[limit.spec.name] = &limit.spec;
    }
  }
  return limits;
}

// Empty: `others` has the same limit.
std::string difference_of(const bucket::LimitSpec& limit, const LimitsByName& others) {
  const auto other = others.find(limit.name);
  if (other == others.end()) {
    return "the cluster lacks it";
  }
  if (*other->second == limit) {
    return {};
  }
  const auto shown = [](const std::string& value) { return value.empty() ? "unset" : value; };
  const auto fields = api::changed_fields(other->second, &limit);
  std::string text;
  for (std::size_t i = 0; i < fields.size() && i < kFieldsLoggedMax; ++i) {
    text += fmt::format("{}{} is {} in the file and {} in the cluster", i == 0 ? "" : ", ",
                        fields[i].field, shown(fields[i].to), shown(fields[i].from));
  }
  return fields.size() > kFieldsLoggedMax ? text + ", and more" : text;
}

}  // namespace

StartupLimits::StartupLimits(api::AdminService& admin, Limits limits,
                             const std::optional<std::string>& earlier_file,
                             std::function<void()> done)
    : admin_(admin), limits_(std::move(limits)), done_(std::move(done)) {
  if (earlier_file) {
    // If it cannot be read, no limit counts as changed: commands may have changed any since.
    auto earlier = api::read_limits(*earlier_file, "");
    earlier_ = earlier ? std::move(earlier).value() : limits_;
  }
  if (limits_.empty()) {
    step_ = Step::kNone;
    done_();
  }
}

void StartupLimits::follow() {
  if (step_ == Step::kNone || std::exchange(asks_, true)) {
    return;
  }
  if (step_ == Step::kApply) {
    admin_.admin(node::PutLimits{.limits = chosen_, .skips_refused = true}, "--limits",
                 [this](const node::AdminReply& reply) { applied(reply); });
    return;
  }
  const auto take = [this](const node::AdminReply& reply) {
    asks_ = false;
    const auto* cluster = std::get_if<node::StatusView>(&reply);
    if (cluster != nullptr && step_ == Step::kLook) {
      choose(*cluster);
    } else if (cluster != nullptr) {
      warn_of_differences(*cluster);
      step_ = Step::kNone;
      limits_ = Limits();
    }
  };
  admin_.admin(node::GetStatus{.keys = true, .limit = {}, .buckets = false}, "--limits", take);
}

// Differences are looked for in a later step: another node may be declaring the same file now.
void StartupLimits::choose(const node::StatusView& cluster) {
  const LimitsByName declared = declared_in(cluster);
  LimitsByName earlier;
  if (earlier_) {
    for (const bucket::LimitSpec& limit : *earlier_) {
      earlier[limit.name] = &limit;
    }
  }
  for (const bucket::LimitSpec& limit : limits_) {
    // The node skips such a change at every start, so `status` goes on naming it.
    const auto stored = declared.find(limit.name);
    const bool is_skipped = stored != declared.end() && bucket::erasure_of(*stored->second, &limit);
    if (declared.empty() || is_skipped ||
        (earlier_ && !difference_of(limit, earlier).empty() &&
         !difference_of(limit, declared).empty())) {
      chosen_.push_back(limit);
    }
  }
  if (chosen_.empty()) {
    step_ = Step::kCompare;
    done_();
  } else {
    step_ = Step::kApply;
    follow();
  }
}

// A change may need the cluster version that a rolling upgrade is about to reach.
void StartupLimits::applied(const node::AdminReply& reply) {
  asks_ = false;
  if (const auto* refusal = std::get_if<node::Refusal>(&reply)) {
    if (std::exchange(refusal_, refusal->message) != refusal->message) {
      spdlog::error("--limits: {}", refusal->message);
    }
    const bool tries_again = earlier_ || refusal->kind == node::Refusal::Kind::kUnavailable;
    step_ = tries_again ? Step::kApply : Step::kNone;
    return;
  }
  spdlog::info("--limits: declared");
  chosen_ = Limits();
  step_ = Step::kCompare;
  done_();
}

void StartupLimits::warn_of_differences(const node::StatusView& cluster) const {
  LimitsByName declared = declared_in(cluster);
  std::size_t count = 0;
  const auto warn = [&count](std::string_view limit, std::string_view difference) {
    if (++count <= kDifferencesLoggedMax) {
      spdlog::warn("--limits: {}: {}", limit, difference);
    }
  };
  for (const bucket::LimitSpec& limit : limits_) {
    const std::string difference = difference_of(limit, declared);
    if (!difference.empty() && !limit.name.starts_with(envoy::kLimitNames)) {
      warn(limit.name, difference);
    }
    declared.erase(limit.name);
  }
  for (const auto& [name, limit] : declared) {
    warn(name, "the file lacks it");
  }
  if (count > 0) {
    spdlog::warn(
        "--limits: the file differs from the cluster in {} of the limits, and the cluster's are in "
        "force: see `brigade limit apply FILE --diff`",
        count);
  }
}

}  // namespace brigade::app
