// Commands that change who takes part in the cluster: drain, leave, remove and recover.
#include <utility>
#include <variant>

#include "node/admin/commands.h"
#include "node/admin/lifecycle.h"
#include "node/admin/propose_step.h"
#include "node/admin/shard_recovery.h"
#include "node/admin/survey_step.h"

namespace brigade::node {
namespace {

// A timeout only answers the operator. The drain, leave or recovery goes on.
constexpr Duration kDrainTimeout = base::seconds(10);
constexpr Duration kLeaveTimeout = base::seconds(30);
constexpr Duration kRecoverTimeout = base::seconds(10);

class DrainCommand final : public AdminCommand {
 public:
  DrainCommand(AdminContext& context, Drain request) : AdminCommand(context), request_(request) {}

  std::optional<Refusal> start(Ticket /*ticket*/, Instant now) override {
    timer_.start(kDrainTimeout, now);
    if (request_.undo) {
      return context_.lifecycle.end_drain(now);
    }
    context_.lifecycle.drain(false);
    return std::nullopt;
  }

  std::optional<AdminReply> result(Instant now) override {
    const Lifecycle& lifecycle = context_.lifecycle;
    if (!lifecycle.draining() || lifecycle.drained()) {
      return Done{};
    }
    if (timer_.expired(now)) {
      return lifecycle.not_drained_yet();
    }
    timer_.poll(now);
    return std::nullopt;
  }

 private:
  Drain request_;
};

class LeaveCommand final : public AdminCommand {
 public:
  LeaveCommand(AdminContext& context, Leave /*request*/) : AdminCommand(context) {}

  std::optional<Refusal> start(Ticket /*ticket*/, Instant now) override {
    timer_.start(kLeaveTimeout, now);
    return context_.lifecycle.leave(now);
  }

  std::optional<AdminReply> result(Instant now) override {
    if (context_.lifecycle.left()) {
      return Done{};
    }
    if (timer_.expired(now)) {
      return context_.lifecycle.not_left_yet();
    }
    timer_.poll(now);
    return std::nullopt;
  }
};

// Records in every shard that a dead or departed member is gone for good.
class RemoveCommand final : public ProposingCommand {
 public:
  RemoveCommand(AdminContext& context, Remove request)
      : ProposingCommand(context), name_(std::move(request.node)) {}

  std::optional<Refusal> start(Ticket /*ticket*/, Instant now) override {
    id_ = context_.node.members.gone(name_);
    if (!id_) {
      return not_removable();
    }
    for (std::uint32_t i = 0; i < context_.shards(); ++i) {
      entries_.propose(ShardId(i), RemoveNode{.node = id_}, now);
    }
    return std::nullopt;
  }

  std::optional<AdminReply> result(Instant now) override {
    auto reply = entries_.result(now);
    if (reply && std::holds_alternative<Done>(*reply)) {
      context_.removed.push_back(id_);
    }
    return reply;
  }

 private:
  [[nodiscard]] Refusal not_removable() const {
    const NodeId living = context_.node.members.named(name_);
    if (living == context_.node.members.self().id) {
      return Refusal::conflict(name_ + " is the node that you ask: use `brigade leave`");
    }
    if (living) {
      return Refusal::conflict(name_ +
                               " is alive: run `brigade leave` with its name, or "
                               "stop it and wait until `brigade members` shows it as dead or left");
    }
    return Refusal::not_found("no member is named " + name_ +
                              "; a voter without a name in `brigade shards` is removed by its id");
  }

  std::string name_;
  NodeId id_;
};

// Surveys which copies of the shard are left, starts the recovery, and waits for a leader.
class RecoverShardCommand final : public SurveyingCommand {
 public:
  RecoverShardCommand(AdminContext& context, RecoverShard request)
      : SurveyingCommand(context), request_(request) {}

  std::optional<Refusal> start(Ticket ticket, Instant now) override {
    survey_.start({.ticket = ticket, .partial = true}, now);
    return std::nullopt;
  }

  std::optional<AdminReply> result(Instant now) override {
    return recovering_ ? await_leader(now) : SurveyingCommand::result(now);
  }

 private:
  std::optional<AdminReply> surveyed(Instant now) override {
    if (auto refusal =
            context_.recovery.begin(request_, survey_.replies(), survey_.silent(), now)) {
      return *std::move(refusal);
    }
    recovering_ = true;
    timer_.start(kRecoverTimeout, now);
    return await_leader(now);
  }

  std::optional<AdminReply> await_leader(Instant now) {
    if (context_.recovery.done(request_.shard)) {
      return Done{};
    }
    if (timer_.expired(now)) {
      Refusal timeout = Refusal::unavailable("the shard has no leader yet: see `brigade shards`");
      timeout.unconfirmed = true;
      return timeout;
    }
    timer_.poll(now);
    return std::nullopt;
  }

  RecoverShard request_;
  bool recovering_ = false;
};

}  // namespace

CommandPtr make_command(AdminContext& context, const Drain& request) {
  return std::make_unique<DrainCommand>(context, request);
}

CommandPtr make_command(AdminContext& context, const Leave& request) {
  return std::make_unique<LeaveCommand>(context, request);
}

CommandPtr make_command(AdminContext& context, const Remove& request) {
  return std::make_unique<RemoveCommand>(context, request);
}

CommandPtr make_command(AdminContext& context, const RecoverShard& request) {
  return std::make_unique<RecoverShardCommand>(context, request);
}

}  // namespace brigade::node
