#include "app/envoy/envoy_port.h"

#include <algorithm>
#include <utility>
#include <variant>

#include <spdlog/spdlog.h>

namespace brigade::app {
namespace {

constexpr std::chrono::seconds kLookEvery(1);
constexpr std::chrono::milliseconds kLookSoon(100);  // until the first rules hold
// After so long without rules the log says what that means.
constexpr std::chrono::seconds kFirstWithin(3);
// Nodes that have not read the new files yet still use what these have no more.
constexpr std::chrono::minutes kKeepOld(5);
// Who has other rules from the start, perhaps older ones, does not know whether they are in use.
constexpr std::chrono::hours kKeepFound(24);
// What somebody deleted is declared again at this pace at most.
constexpr std::chrono::seconds kDeclareAgain(10);
constexpr std::chrono::seconds kCompareEvery(10);
// What could not be deleted is tried again.
constexpr std::chrono::seconds kDeleteAgain(30);

// Whether the cluster needs a limit of this name for these rules.
bool keeps(const envoy::Rules& rules, std::string_view name) {
  const envoy::RuleLimit* const limit = rules.find_limit(name);
  return limit != nullptr && limit->spec;
}

envoy::RulesOptions rules_options_of(const EnvoyOptions& options) {
  return {.merge_domains = options.merge_domains,
          .shadow = options.shadow,
          .charge_after = options.charge_after,
          .quota = options.quota,
          .keep_metadata = options.dynamic_metadata};
}

envoy::RateLimitOptions answer_options_of(const EnvoyOptions& options) {
  return {.shadow = options.shadow,
          .headers = options.headers,
          .quota = options.quota,
          .dynamic_metadata = options.dynamic_metadata,
          .healthy_without_rules = options.healthy_without_rules,
          .healthy_needs_domain = options.healthy_needs_domain,
          .near_limit_ratio = options.near_limit_ratio,
          .metrics_path = options.metrics_path,
          .counts_refused = options.counts_refused,
          .spares_others = options.spares_others};
}

}  // namespace

EnvoyPort::EnvoyPort(asio::io_context& io, api::DecisionService& decisions,
                     api::AdminService& admin, EnvoyOptions options)
    : decisions_(decisions),
      admin_(admin),
      is_guest_(admin.refusal_of_guest().has_value()),
      options_(std::move(options)),
      service_(decisions, answer_options_of(options_),
               [this] {
                 if (std::chrono::steady_clock::now() - declared_at_ >= kDeclareAgain) {
                   declares_all_ = true;
                 }
               }),
      timer_(io),
      warn_at_(std::chrono::steady_clock::now() + kFirstWithin),
      loader_(io, rules_options_of(options_), options_.xds.node,
              [this](const LoadedRules& loaded) { take(loaded); }) {
  // Also with LOG_LEVEL=error: the node does not do what it was told.
  const auto level =
      spdlog::should_log(spdlog::level::warn) ? spdlog::level::warn : spdlog::level::err;
  for (const std::string& warning : options_.warnings) {
    spdlog::log(level, "{}", warning);
  }
  if (!options_.xds.server.empty()) {
    xds_.emplace(io, options_.xds, loader_);
  }
  look();
}

const char* EnvoyPort::source() const {
  return xds_ ? "--envoy-xds" : "--envoy-config";
}

void EnvoyPort::listen(asio::ip::tcp::acceptor acceptor, const EnvoyLimits& limits) {
  servers_.push_back(
      std::make_unique<EnvoyServer>(std::move(acceptor), decisions_, service_, limits));
}

std::size_t EnvoyPort::connections() const {
  std::size_t all = 0;
  for (const auto& server : servers_) {
    all += server->connections();
  }
  return all;
}

void EnvoyPort::stop_accepting() {
  for (const auto& server : servers_) {
    server->stop_accepting();
  }
}

std::vector<std::string> EnvoyPort::open_levels(std::string_view limit) const {
  const envoy::RuleLimit* const found = in_force_ ? in_force_->find_limit(limit) : nullptr;
  return found != nullptr ? found->open_keys : std::vector<std::string>();
}

// ---- rules ----

void EnvoyPort::look() {
  const TimePoint now = std::chrono::steady_clock::now();
  if (!xds_) {
    loader_.read({.path = options_.config, .siblings = options_.config_siblings});
  }
  if (!wanted_ && now >= warn_at_) {
    warn_at_ = TimePoint::max();
    spdlog::warn("{}: no rules yet: calls get errors, and Envoy's failure_mode_deny decides",
                 source());
  }
  // A restore brings the limits of the backup's rules.
  if (!declaring_ && restore_ != decisions_.last_restore()) {
    restore_ = decisions_.last_restore();
    declares_all_ = true;
    knows_old_ = false;
  }
  declare();
  compare_limits(now);
  drop_old(now);
  look_again(in_force_ ? kLookEvery : kLookSoon);
}

void EnvoyPort::look_again(std::chrono::milliseconds after) {
  timer_.expires_after(after);
  timer_.async_wait([this, alive = std::weak_ptr<int>(alive_)](std::error_code stopped) {
    if (!stopped && !alive.expired()) {
      look();
    }
  });
}

// Once for each problem: it is looked at every second.
void EnvoyPort::complain(const std::string& problem) {
  if (problem != complaint_) {
    complaint_ = problem;
    ++errors_;
    spdlog::error("{}: {}{}", source(), problem,
                  in_force_ ? "; the rules from before still hold" : "; no rules hold yet");
  }
}

void EnvoyPort::take(const LoadedRules& loaded) {
  if (!loaded.rules) {
    complain(loaded.problem);
    for (const envoy::RulesFile& file : loaded.refused) {  // nobody else has the text
      spdlog::debug("{}:\n{}", file.name, file.text);
    }
    return;
  }
  complaint_.clear();
  ++loads_;
  loader_.discard(std::exchange(wanted_, loaded.rules));
  for (const std::string& names : options_.charge_after) {
    const auto limits = wanted_->limits();
    if (std::none_of(limits.begin(), limits.end(),
                     [&](const auto& one) { return envoy::fits(names, one->full_name()); })) {
      spdlog::warn("--envoy-charge-after {}: no limit has such a name; GET /rlconfig lists them",
                   names);
    }
  }
  spdlog::info("{}: {} limits in {} {}", source(), wanted_->limits().size(), loaded.files,
               xds_ ? "resources" : "files");
  if (!loaded.problem.empty() || !wanted_->has_domains()) {
    spdlog::warn("{}: {}", source(),
                 loaded.problem.empty() ? "no rules: nothing is limited" : loaded.problem);
  }
  declare();
}

// Those that differ from the rules in force, or that somebody has changed in the cluster.
std::vector<bucket::LimitSpec> EnvoyPort::limits_to_declare() const {
  if (declares_all_ || !in_force_) {
    return wanted_->specs();
  }
  std::vector<bucket::LimitSpec> specs;
  for (const auto& limit : wanted_->limits()) {
    const std::optional<bucket::LimitSpec>& spec = limit->spec;
    const envoy::RuleLimit* const before = in_force_->find_limit(limit->name);
    const bucket::LimitSpec* const known = decisions_.declared_limit(limit->name);
    if (spec &&
        (before == nullptr || before->spec != spec || known == nullptr || *known != *spec)) {
      specs.push_back(*spec);
    }
  }
  return specs;
}

// The cluster has the limits before requests ask for them.
void EnvoyPort::declare() {
  if (!wanted_ || (wanted_ == in_force_ && !declares_all_) || declaring_ || !decisions_.ready()) {
    return;
  }
  declared_at_ = std::chrono::steady_clock::now();
  std::vector<bucket::LimitSpec> specs = limits_to_declare();
  if (specs.empty()) {
    declared(wanted_, node::Done{});
    return;
  }
  if (is_guest_) {
    const auto missing = std::ranges::find_if(specs, [&](const bucket::LimitSpec& spec) {
      return decisions_.declared_limit(spec.name) == nullptr;
    });
    return missing == specs.end()
               ? declared(wanted_, node::Done{})
               : complain("a guest declares no limits, and the cluster lacks " + missing->name +
                          ": give the storage nodes these rules too");
  }
  declaring_ = true;
  admin_.admin(
      node::PutLimits{.limits = std::move(specs), .skips_refused = true}, source(),
      [this, alive = std::weak_ptr<int>(alive_), rules = wanted_](const node::AdminReply& reply) {
        if (!alive.expired()) {
          declaring_ = false;
          declared(rules, reply);
          if (in_force_ == rules && wanted_ != rules) {
            declare();  // what came meanwhile
          }
        }
      });
}

void EnvoyPort::declared(const SharedRules& rules, const node::AdminReply& reply) {
  if (const auto* refusal = std::get_if<node::Refusal>(&reply)) {
    complain("the cluster does not take the limits: " + refusal->message);
    return;
  }
  complaint_.clear();
  declares_all_ = false;
  std::erase_if(old_, [&](const auto& old) { return keeps(*rules, old.first); });
  if (in_force_ && !is_guest_) {
    for (const auto& limit : in_force_->limits()) {
      if (limit->spec && !keeps(*rules, limit->name)) {
        old_.emplace(limit->name, std::chrono::steady_clock::now() + kKeepOld);
      }
    }
  }
  if (rules != in_force_) {
    differing_ = {};
  }
  service_.use(rules);
  loader_.discard(std::exchange(in_force_, rules));
  if (!is_guest_ && !rules->limits().empty() && !std::exchange(knows_old_, true)) {
    find_old();
  }
}

void EnvoyPort::compare_limits(TimePoint now) {
  if (!in_force_ || wanted_ != in_force_ || declares_all_ || now < compare_at_) {
    return;
  }
  compare_at_ = now + kCompareEvery;
  const auto found =
      differing_.compare(*in_force_, decisions_, base::TimePoint(now.time_since_epoch()));
  if (!found.to_warn_of.empty()) {
    spdlog::warn(
        "{}: {} differs from this node's rule ({} in all): it was changed by hand, or another node "
        "has other rules",
        source(), found.to_warn_of.front(), found.to_warn_of.size());
  }
  if (!is_guest_ && !found.to_declare.empty()) {
    spdlog::warn("{}: {} still differs from its rule and is declared again ({} in all)", source(),
                 found.to_declare.front().name, found.to_declare.size());
    admin_.admin(node::PutLimits{.limits = found.to_declare, .skips_refused = true}, source(),
                 [this, alive = std::weak_ptr<int>(alive_)](const node::AdminReply& reply) {
                   if (!alive.expired() && std::holds_alternative<node::Refusal>(reply)) {
                     declares_all_ = true;
                   }
                 });
  }
}

// Limits of rules that went while no process had both: a new pod comes with new files.
void EnvoyPort::find_old() {
  admin_.admin(node::GetStatus{.buckets = false}, source(),
               [this, alive = std::weak_ptr<int>(alive_)](const node::AdminReply& reply) {
                 const auto* status = std::get_if<node::StatusView>(&reply);
                 if (alive.expired() || status == nullptr) {
                   return;
                 }
                 for (const node::LimitView& limit : status->limits) {
                   const std::string& name = limit.spec.name;
                   if (name.starts_with(envoy::kLimitNames) && !keeps(*wanted_, name)) {
                     old_.emplace(name, std::chrono::steady_clock::now() + kKeepFound);
                   }
                 }
               });
}

void EnvoyPort::drop_old(TimePoint now) {
  node::PutLimits request{.limits = {}, .skips_refused = true};
  for (auto& [name, due] : old_) {
    if (now >= due) {
      spdlog::info("{}: {} is in no rule any more", source(), name);
      due = now + kDeleteAgain;
      request.dropped.push_back(name);
    }
  }
  if (request.dropped.empty()) {
    return;
  }
  admin_.admin(request, source(),
               [this, names = request.dropped,
                alive = std::weak_ptr<int>(alive_)](const node::AdminReply& reply) {
                 if (!alive.expired() && std::holds_alternative<node::Done>(reply)) {
                   for (const std::string& name : names) {
                     old_.erase(name);
                   }
                 }
               });
}

std::vector<api::SampledFamily> EnvoyPort::metrics() const {
  std::vector<api::SampledFamily> families = service_.metrics();
  const auto add = [&](const char* name, const char* help, std::size_t count) {
    families.push_back({.name = name,
                        .help = help,
                        .counter = true,
                        .samples = {{.labels = {}, .value = static_cast<double>(count)}}});
  };
  add("ratelimit_service_config_load_success", "Successful loads of the rules.", loads_);
  add("ratelimit_service_config_load_error", "Failed loads of the rules.", errors_);
  return families;
}

}  // namespace brigade::app
