// Commands about many keys, or one key in many limits: the list of plans, their import, and
// forgetting a key (protocol 4.9).
#include <algorithm>
#include <cstddef>
#include <map>
#include <utility>
#include <vector>

#include "bucket/key_policy.h"
#include "node/admin/commands.h"
#include "node/admin/key_plan.h"
#include "node/admin/key_survey.h"
#include "node/admin/propose_step.h"
#include "node/types/key_layers.h"

namespace brigade::node {
namespace {

PlanEntry plan_entry_of(const KeyRecord& key, bucket::Window window) {
  PlanEntry entry{.limit = key.id.limit, .key = key.key};
  entry.plan = key.declared ? key.declared->plan : "";
  entry.declared = !entry.plan.empty();
  entry.start = start_in_effect(start_of(key), window);
  for (const OverrideRule& layer : converted(key.by_hand)) {
    const std::string& plan = layer.terms->plan;
    if (layer.layer == KeyLayer::kPlan) {
      entry.plan = plan;
      entry.declared = false;
      entry.ends_ms = layer.expires_ms;
    } else if (layer.layer == KeyLayer::kNext) {
      entry.next_plan = plan;
      entry.next_ms = layer.expires_ms;
    } else if (!plan.empty()) {
      entry.trial_plan = plan;
      entry.trial_ends_ms = layer.expires_ms;
    }
    entry.blocked = layer.layer == KeyLayer::kBlock;
    if (entry.blocked) {
      entry.block.set(layer);
    }
  }
  return entry;
}

class ListPlansCommand final : public KeyListingCommand {
 public:
  ListPlansCommand(AdminContext& context, ListPlans request)
      : KeyListingCommand(context),
        limit_(std::move(request.limit)),
        key_(std::move(request.key)),
        filter_(request.filter) {}

  std::optional<Refusal> start(Ticket ticket, Instant now) override {
    SurveyRequest survey{.ticket = ticket, .keys = true, .partial = true, .filter = filter_};
    survey.only = context_.keys().only({.limit = limit_, .key = key_});
    start_survey(std::move(survey), now);
    return std::nullopt;
  }

 private:
  [[nodiscard]] bool needs_leader(ShardId /*shard*/) const override {
    return limit_.empty() || context_.declared(limit_) != nullptr;
  }

  void take_keys(const std::vector<KeyRecord>& keys) override {
    for (const KeyRecord& key : keys) {
      const bucket::LimitSpec* const limit = context_.declared(key.id.limit);
      if (limit == nullptr) {
        continue;
      }
      PlanEntry one = plan_entry_of(key, limit->window);
      if (!one.plan.empty() || !one.next_plan.empty() || !one.trial_plan.empty() || one.blocked ||
          one.start != bucket::KeyStart()) {
        list_.entries.push_back(std::move(one));
      }
    }
  }

  std::optional<AdminReply> listed(Instant /*now*/) override { return std::move(list_); }

  std::string limit_;
  std::string key_;
  KeyFilter filter_;
  PlanList list_;
};

// Commits changes of keys in steps, each with at most one entry for a shard.
class KeyStepsCommand : public ProposingCommand {
 public:
  using ProposingCommand::ProposingCommand;

  std::optional<AdminReply> result(Instant now) override {
    std::optional<AdminReply> reply = entries_.result(now);
    if (reply && std::holds_alternative<Done>(*reply) && sent_ < changes_.size()) {
      propose_step(now);
      return entries_.result(now);
    }
    if (Refusal* const refusal = reply ? std::get_if<Refusal>(&*reply) : nullptr) {
      refusal->unconfirmed = true;
      refusal->message += "; a part may have changed: send the request again for the rest";
    }
    return reply;
  }

 protected:
  void add_change(KeyCommands::ForShard one) {
    changes_.emplace_back(one.shard, std::move(one.command.keys.front()));
  }

  void propose_step(Instant now) {
    std::map<ShardId, Configure> step;
    for (const std::size_t end = std::min(changes_.size(), sent_ + kKeysPerStep); sent_ < end;
         ++sent_) {
      step[changes_[sent_].first].keys.push_back(std::move(changes_[sent_].second));
    }
    for (auto& [shard, command] : step) {
      entries_.propose(shard, std::move(command), now);
    }
    timer_.wake_at = now.slow;
  }

 private:
  std::vector<std::pair<ShardId, KeyChange>> changes_;
  std::size_t sent_ = 0;
};

class SetPlansCommand final : public KeyStepsCommand {
 public:
  SetPlansCommand(AdminContext& context, SetPlans request)
      : KeyStepsCommand(context), request_(std::move(request)) {}

  std::optional<Refusal> start(Ticket /*ticket*/, Instant now) override {
    for (const Override& one : request_.keys) {
      const bucket::LimitSpec* const spec = context_.declared(one.limit);
      if (auto mistake = mistake_in_key(one.limit, spec)) {
        return mistake;
      }
      if (const auto status = bucket::check_terms(*one.rule.terms, *spec); !status) {
        return Refusal::bad_request(one.limit + ": " + status.error().message);
      }
      if (!request_.only_check) {
        add_change(context_.keys().set(one));
      }
    }
    propose_step(now);
    return std::nullopt;
  }

 private:
  SetPlans request_;
};

class ForgetKeyCommand final : public KeyStepsCommand {
 public:
  ForgetKeyCommand(AdminContext& context, ForgetKey request)
      : KeyStepsCommand(context), request_(std::move(request)) {}

  std::optional<Refusal> start(Ticket /*ticket*/, Instant now) override {
    for (const std::string& limit : request_.limits) {
      add_change(context_.keys().forget(limit, request_.key));
    }
    propose_step(now);
    return std::nullopt;
  }

 private:
  ForgetKey request_;
};

}  // namespace

CommandPtr make_command(AdminContext& context, const ListPlans& request) {
  return std::make_unique<ListPlansCommand>(context, request);
}

CommandPtr make_command(AdminContext& context, SetPlans request) {
  return std::make_unique<SetPlansCommand>(context, std::move(request));
}

CommandPtr make_command(AdminContext& context, ForgetKey request) {
  return std::make_unique<ForgetKeyCommand>(context, std::move(request));
}

}  // namespace brigade::node
