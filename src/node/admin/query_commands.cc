// Commands that only read: status, the list of overrides, and the most refused keys.
#include <algorithm>
#include <map>
#include <set>
#include <tuple>
#include <utility>

#include "base/hex.h"
#include "bucket/key_policy.h"
#include "bucket/limit_defaults.h"
#include "node/admin/change_log.h"
#include "node/admin/commands.h"
#include "node/admin/key_survey.h"
#include "node/admin/lifecycle.h"
#include "node/admin/limit_views.h"
#include "node/admin/limits_gate.h"
#include "node/cluster/version_check.h"
#include "node/decide/local_limits.h"

namespace brigade::node {
namespace {

// Surveys the members, then builds the limits' views over several turns. If more limits match than
// were asked for, an extra survey first finds the busiest.
class StatusCommand final : public KeyListingCommand {
 public:
  StatusCommand(AdminContext& context, GetStatus request)
      : KeyListingCommand(context), request_(std::move(request)) {}

  std::optional<Refusal> start(Ticket ticket, Instant now) override {
    ticket_ = ticket;
    incomplete_ = unknown_shard(context_, GetStatus{.buckets = false}).has_value();
    chosen_ = matching_limits(request_, context_.limits.configs());
    if (chosen_ && !request_.buckets && chosen_->names.size() > request_.most) {
      chosen_->names.resize(request_.most);
    }
    ranking_ = chosen_ && chosen_->names.size() > request_.most;
    ask_members(now);
    return std::nullopt;
  }

  std::optional<AdminReply> result(Instant now) override {
    return views_ ? build_status(now) : KeyListingCommand::result(now);
  }

 private:
  void ask_members(Instant now) {
    SurveyRequest survey{.ticket = ticket_};
    survey.keys = request_.keys;
    survey.filter = KeyFilter::kDeclared;
    survey.only.limit = request_.limit;
    survey.partial = chosen_ || !request_.buckets;
    if (ranking_) {
      survey.busiest = static_cast<std::uint32_t>(request_.most);
    } else if (chosen_ && request_.buckets) {
      survey.limits = chosen_->names;
    }
    start_survey(std::move(survey), now);
  }

  // Keys with their own terms may be in any shard.
  [[nodiscard]] bool needs_leader(ShardId /*shard*/) const override {
    const auto& limits = context_.limits.configs();
    return request_.keys && std::any_of(limits.begin(), limits.end(), [&](const auto& one) {
             return one.second.spec.per_key &&
                    (request_.limit.empty() || request_.limit == one.first);
           });
  }

  void take_keys(const std::vector<KeyRecord>& keys) override {
    for (const KeyRecord& key : keys) {
      if (key.declared) {
        keys_[key.id.limit].emplace(key.key, *key.declared);
      }
      for (const OverrideRule& layer : key.by_hand) {
        if (layer.terms && layer.terms->sets_rate()) {
          rates_by_hand_[key.id.limit].push_back(*layer.terms);
        }
      }
    }
  }

  void add_keys(bucket::LimitSpec& limit) {
    if (auto found = keys_.extract(limit.name)) {
      limit.keys.reserve(found.mapped().size());
      for (auto& [key, terms] : found.mapped()) {
        limit.keys.push_back({.key = key, .terms = std::move(terms)});
      }
    }
  }

  std::optional<AdminReply> listed(Instant now) override {
    if (std::exchange(ranking_, false)) {
      keep_busiest(*chosen_, survey_.replies(), request_.most);
      ask_members(now);
      timer_.poll(now);
      return std::nullopt;
    }
    views_.emplace(context_.node.members, survey_.take_replies(), std::move(chosen_));
    return build_status(now);
  }

  std::optional<AdminReply> build_status(Instant now) {
    if (!views_->build(context_.limits.configs(), context_.views_left)) {
      timer_.wake_at = now.slow;
      return std::nullopt;
    }
    const Duration uptime = now.slow - context_.node.started;
    StatusView status = status_of(views_->surveys(), context_.node.members,
                                  {.uptime_s = std::chrono::duration<double>(uptime).count(),
                                   .load = context_.load,
                                   .draining = context_.lifecycle.draining()});
    views_->move_to(status);
    status.limits_incomplete = incomplete_;
    const bool is_current = !refusal_below(kSafeDefaultsVersion, context_.node, {});
    for (LimitView& limit : status.limits) {
      add_keys(limit.spec);
      if (is_current) {
        bucket::show_former_defaults(limit.spec, rates_by_hand_[limit.spec.name]);
      }
    }
    status.changes = context_.changes.events();
    if (request_.matches && !request_.matches(std::string(bucket::kThrottleName))) {
      status.throttle.reset();
    }
    return status;
  }

  GetStatus request_;
  Ticket ticket_ = 0;
  std::optional<ChosenLimits> chosen_;  // nullopt: all limits
  bool incomplete_ = false;             // when they were chosen
  bool ranking_ = false;                // the survey in flight looks for the busiest limits
  std::optional<LimitViews> views_;     // set once the members have replied
  std::map<std::string, std::map<std::string, bucket::KeyTerms>> keys_;  // declared; by limit
  std::map<std::string, std::vector<bucket::KeyTerms>> rates_by_hand_;   // by limit
};

class ListOverridesCommand final : public KeyListingCommand {
 public:
  ListOverridesCommand(AdminContext& context, ListOverrides request)
      : KeyListingCommand(context), request_(std::move(request)) {}

  std::optional<Refusal> start(Ticket ticket, Instant now) override {
    SurveyRequest survey{.ticket = ticket, .keys = true, .partial = true};
    survey.only = context_.keys().only(request_);
    survey.only_overrides = true;
    start_survey(std::move(survey), now);
    return std::nullopt;
  }

  std::optional<AdminReply> result(Instant now) override {
    return list_.empty() ? KeyListingCommand::result(now) : move_to_list(now);
  }

 private:
  struct ByName {
    bool operator()(const Override& a, const Override& b) const {
      return std::tie(a.limit, a.node, a.key) < std::tie(b.limit, b.node, b.key);
    }
  };

  [[nodiscard]] bool needs_leader(ShardId shard) const override {
    if (request_.limit.empty()) {
      return true;
    }
    if (!request_.key.empty()) {
      const KeySpace space(request_.limit, context_.node.config.key_seed);
      return space.home(space.hash(request_.key), context_.shards()) == shard;
    }
    const bucket::LimitSpec* const spec = context_.declared(request_.limit);
    return (spec != nullptr && spec->per_key) || context_.home_of(request_.limit) == shard;
  }

  void add(Override one) {
    // Every shard has the pin of a limit with `per: key`. A key may come from two leaders.
    if ((!request_.limit.empty() && one.limit != request_.limit) ||
        (one.node.empty() && sorted_.contains(one))) {
      return;
    }
    const bucket::LimitSpec* const limit = context_.declared(one.limit);
    one.window = limit != nullptr ? limit->window : bucket::Window::kNone;
    for (const OverrideRule& layer : one.layers) {
      if (limit != nullptr && bucket::resolve(*layer.terms, *limit) == nullptr) {
        one.missing_plans.push_back(layer.terms->plan);
      }
    }
    sorted_.insert(std::move(one));
  }

  void take_keys(const std::vector<KeyRecord>& keys) override {
    std::vector<Override> page;
    add_overrides(keys, page);
    for (Override& one : page) {
      add(std::move(one));
    }
  }

  std::optional<AdminReply> listed(Instant now) override {
    const Members& members = context_.node.members;
    for (const auto& [id, survey] : survey_.replies()) {
      for (const SetOverride& o : survey.overrides) {
        std::string name = o.node ? members.name_of(o.node) : "";
        // A name that has passed to another node would clear that one's override.
        if (const NodeId holder = members.named(name); o.node && holder && holder != o.node) {
          name = base::text(o.node);
        }
        add({.limit = o.limit, .node = name, .rule = o.rule});
      }
    }
    list_.reserve(sorted_.size());
    return move_to_list(now);
  }

  // Each customer with a plan has an entry, and those of 100,000 are too many for one turn.
  std::optional<AdminReply> move_to_list(Instant now) {
    constexpr int kPerTurn = 4096;
    for (int i = 0; i < kPerTurn && !sorted_.empty(); ++i) {
      list_.push_back(std::move(sorted_.extract(sorted_.begin()).value()));
    }
    timer_.wake_at = now.slow + base::milliseconds(1);
    return sorted_.empty() ? std::optional<AdminReply>(std::move(list_)) : std::nullopt;
  }

  ListOverrides request_;
  std::multiset<Override, ByName> sorted_;
  std::vector<Override> list_;
};

class ListRefusedCommand final : public SurveyingCommand {
 public:
  ListRefusedCommand(AdminContext& context, ListRefused request)
      : SurveyingCommand(context), request_(std::move(request)) {}

  std::optional<Refusal> start(Ticket ticket, Instant now) override {
    const bucket::LimitSpec* const spec = context_.declared(request_.limit);
    const bool has_gates = spec != nullptr && spec->has_ceilings();
    if (auto mistake = mistake_in_key(request_.limit, spec);
        mistake && !has_gates && request_.limit != bucket::kThrottleName) {
      return mistake;
    }
    SurveyRequest survey{.ticket = ticket, .partial = true};
    survey.refused = request_.limit;
    survey_.start(std::move(survey), now);
    return std::nullopt;
  }

 private:
  std::optional<AdminReply> surveyed(Instant /*now*/) override {
    std::vector<RefusedReport> reports;
    for (const auto& [id, survey] : survey_.replies()) {
      reports.push_back(survey.refused);
    }
    return RefusedKeys::merged(reports);
  }

  ListRefused request_;
};

}  // namespace

CommandPtr make_command(AdminContext& context, const GetStatus& request) {
  return std::make_unique<StatusCommand>(context, request);
}

CommandPtr make_command(AdminContext& context, const ListOverrides& request) {
  return std::make_unique<ListOverridesCommand>(context, request);
}

CommandPtr make_command(AdminContext& context, const ListRefused& request) {
  return std::make_unique<ListRefusedCommand>(context, request);
}

}  // namespace brigade::node
