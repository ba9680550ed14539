#include "node/admin/admin_operations.h"

#include <algorithm>
#include <iterator>
#include <optional>
#include <string>
#include <utility>
#include <variant>

#include "node/admin/commands.h"
#include "node/admin/lifecycle.h"
#include "node/admin/limit_views.h"
#include "node/admin/limits_gate.h"
#include "node/shard/replica.h"

namespace brigade::node {
namespace {

// Longer than an election takes.
constexpr Duration kHeldFor = base::seconds(4);

}  // namespace

AdminOperations::AdminOperations(const NodeContext& node, Sessions& sessions, LocalLimits& limits,
                                 Lifecycle& lifecycle, Traffic traffic)
    : recovery_(node, lifecycle.host(), limits, sessions),
      responder_(node.replicas, node.config.key_seed, limits, changes_, traffic.history),
      transfers_(node, limits),
      peeks_(node.outbox, std::move(traffic.acquire)),
      context_{.node = node,
               .sessions = sessions,
               .limits = limits,
               .lifecycle = lifecycle,
               .load = traffic.load,
               .recovery = recovery_,
               .changes = changes_,
               .responder = responder_,
               .peeks = peeks_} {}

void AdminOperations::refuse(Ticket ticket, Refusal refusal) const {
  context_.node.outbox.answer(AdminAnswer{.ticket = ticket, .reply = std::move(refusal)});
}

void AdminOperations::begin(AdminRequest request, Ticket ticket, Instant now) {
  // Those that are held leave room for the commands that mend the cluster.
  const bool is_held = unknown_shard(context_, request).has_value();
  // So do clients.
  const auto* const reset = std::get_if<ResetBucket>(&request);
  const std::size_t most = reset != nullptr && reset->by_client ? kMost / 2 : kMost;
  if ((is_held ? held_.size() : commands_.size()) >= most) {
    refuse(ticket, Refusal::unavailable("too many requests at once; try again"));
  } else if (is_held) {
    held_.push_back(
        {.request = std::move(request), .ticket = ticket, .until = now.slow + kHeldFor});
  } else {
    start(std::move(request), ticket, now);
  }
}

void AdminOperations::run_held(Instant now) {
  for (Held& one : std::exchange(held_, {})) {
    const std::optional<ShardId> shard = unknown_shard(context_, one.request);
    if (!shard) {
      start(std::move(one.request), one.ticket, now);
    } else if (now.slow < one.until) {
      held_.push_back(std::move(one));
    } else {
      refuse(one.ticket, Refusal::unavailable("this node does not know the present limits: shard " +
                                              std::to_string(shard->value()) +
                                              " has no leader that answers it"));
    }
  }
}

void AdminOperations::start(AdminRequest request, Ticket ticket, Instant now) {
  auto command =
      std::visit([this](auto& one) { return make_command(context_, std::move(one)); }, request);
  if (auto refusal = command->start(ticket, now)) {
    refuse(ticket, *std::move(refusal));
    return;
  }
  commands_.emplace(ticket, std::move(command));
}

void AdminOperations::on(NodeId from, const ProposeReply& reply, Instant now) {
  for (const auto& [ticket, command] : commands_) {
    command->on_propose_reply(from, reply, now);
  }
}

void AdminOperations::on(NodeId from, const SurveyRequest& request, Instant now) {
  SurveyReply answer = responder_.answer(request, now);
  answer.ticket = request.ticket;
  context_.node.outbox.send(from, std::move(answer));
}

void AdminOperations::on(NodeId from, const SurveyReply& reply) {
  changes_.add(reply.changes);
  for (const auto& [ticket, command] : commands_) {
    command->on_survey_reply(from, reply);
  }
}

void AdminOperations::on(const UsageReply& reply) {
  for (const auto& [ticket, command] : commands_) {
    command->on_usage_reply(reply);
  }
}

void AdminOperations::on(const BackupReply& reply) {
  for (const auto& [ticket, command] : commands_) {
    command->on_backup_reply(reply);
  }
}

void AdminOperations::on(NodeId from, const TransferRequest& request, Instant now) {
  transfers_.on(from, request, now);
}

void AdminOperations::on(const TransferReply& reply, Instant now) {
  if (const auto command = commands_.find(reply.ticket); command != commands_.end()) {
    command->second->on_transfer_reply(reply);
    advance(command, now);
  }
}

void AdminOperations::serves(NodeId member, const ConfigHint& hint) {
  for (const auto& [ticket, command] : commands_) {
    command->on_limits_served(member, hint);
  }
}

void AdminOperations::new_leader(Instant now) {
  for (const auto& [ticket, command] : commands_) {
    command->on_new_leader(now);
  }
}

AdminOperations::Commands::iterator AdminOperations::advance(Commands::iterator command,
                                                             Instant now) {
  if (now.slow < command->second->next_deadline()) {
    return std::next(command);
  }
  auto reply = command->second->result(now);
  if (!reply) {
    return std::next(command);
  }
  context_.node.outbox.answer(AdminAnswer{.ticket = command->first, .reply = *std::move(reply)});
  return commands_.erase(command);
}

void AdminOperations::run(Instant now) {
  run_held(now);
  context_.views_left = LimitViews::kPerTurn;
  for (const bool changes_limits : {true, false}) {
    for (auto it = commands_.begin(); it != commands_.end();) {
      it = it->second->changes_limits() == changes_limits ? advance(it, now) : std::next(it);
    }
  }
  recovery_.run(now);
  transfers_.run(now);
}

TimePoint AdminOperations::next_deadline(Instant now) const {
  TimePoint next = transfers_.idle() ? recovery_.next_deadline() : now.slow + base::milliseconds(2);
  next = held_.empty() ? next : std::min(next, now.slow + CommandTimer::kPollEvery);
  for (const auto& [ticket, command] : commands_) {
    next = std::min(next, command->next_deadline());
  }
  return next;
}

void AdminOperations::changed(const std::vector<ChangeEvent>& changes) {
  changes_.add(changes);
  for (const auto& [id, peer] : context_.node.members.peers()) {
    if (peer.live && !peer.guest) {  // events name customers
      context_.node.outbox.send(id, SurveyReply{.changes = changes});
    }
  }
}

}  // namespace brigade::node
