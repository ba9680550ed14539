#include "node/admin/admin_operations.h"

#include <algorithm>
#include <utility>

#include "base/coverage.h"
#include "node/admin/override_checks.h"

namespace brigade::node {
namespace {

constexpr Duration kCommitPatience = base::seconds(10);
constexpr Duration kSurveyPatience = base::milliseconds(500);
constexpr Duration kRecoverPatience = base::seconds(10);
constexpr Duration kPullPatience = base::seconds(2);
// Within this a leave is answered; it goes on if it takes longer.
constexpr Duration kLeavePatience = base::seconds(30);
// What only leaders know is asked for again until all have told it, or so long.
constexpr Duration kLeadersPatience = base::seconds(2);
constexpr Duration kSoon = base::milliseconds(30);

}  // namespace

// ---- requests ----

const bucket::LimitSpec* AdminOperations::declared(const std::string& limit) const {
  const auto& limits = limits_.configs();
  const auto found = limits.find(limit);
  return found == limits.end() ? nullptr : &found->second.spec;
}

void AdminOperations::begin(const AdminRequest& request, Ticket ticket, Instant now) {
  const auto change_limits = [&](PutLimits put) {
    limit_operations_.try_emplace(ticket, node_, sessions_, limits_.configs(), std::move(put), now);
  };
  std::optional<Refusal> refused;
  if (operations_.size() + limit_operations_.size() >= kMost) {
    refused = Refusal::unavailable("too many requests at once; try again");
  } else if (const auto* put = std::get_if<PutLimits>(&request)) {
    change_limits(*put);
  } else if (const auto* erase = std::get_if<DeleteLimit>(&request)) {
    refused = mistake_in(*erase, declared(erase->name));
    if (!refused) {
      change_limits({.dropped = {erase->name}});
    }
  } else {
    Operation operation{
        .request = request, .deadline = now.slow + kCommitPatience, .retry_at = now.slow};
    refused = start(operation, ticket, now);
    if (!refused) {
      operations_.emplace(ticket, std::move(operation));
    }
  }
  if (refused) {
    node_.outbox.answer(AdminAnswer{.ticket = ticket, .reply = *std::move(refused)});
  }
}

std::optional<Refusal> AdminOperations::start(Operation& operation, Ticket ticket, Instant now) {
  if (const auto* status = std::get_if<GetStatus>(&operation.request)) {
    operation.chosen = matching_limits(*status, limits_.configs());
    operation.ranks = operation.chosen && operation.chosen->names.size() > status->most;
    start_survey(operation, ticket, now);
  } else if (const auto* move = std::get_if<Transfer>(&operation.request)) {
    return start_transfer(operation, *move, ticket, now);
  } else if (const auto* drain = std::get_if<Drain>(&operation.request)) {
    if (drain->undo) {
      return lifecycle_.end_drain(now);
    }
    lifecycle_.drain(false);
  } else if (std::holds_alternative<Leave>(operation.request)) {
    operation.deadline = now.slow + kLeavePatience;
    return lifecycle_.leave(now);
  } else if (const auto* remove = std::get_if<Remove>(&operation.request)) {
    return start_remove(operation, *remove);
  } else if (std::holds_alternative<PutOverride>(operation.request) ||
             std::holds_alternative<DeleteOverride>(operation.request)) {
    return start_override(operation);
  } else if (const auto* reset = std::get_if<ResetBucket>(&operation.request)) {
    auto [shard, command] = keys().reset(*reset, {node_.rng.next(), node_.rng.next()});
    operation.waiting[shard] = std::move(command);
    return mistake_in(*reset, declared(reset->limit));
  } else {
    start_survey(operation, ticket, now);
  }
  const auto* refused = std::get_if<ListRefused>(&operation.request);
  return refused != nullptr ? mistake_in_key(refused->limit, declared(refused->limit))
                            : std::nullopt;
}

std::optional<Refusal> AdminOperations::start_override(Operation& operation) {
  const auto* clear = std::get_if<DeleteOverride>(&operation.request);
  const Override wanted =
      clear == nullptr ? std::get<PutOverride>(operation.request).override_
                       : Override{.limit = clear->limit, .node = clear->node, .key = clear->key};
  if (!wanted.key.empty()) {
    auto [shard, command] = keys().set(wanted);
    operation.waiting[shard] = std::move(command);
    return mistake_in_key(wanted.limit, declared(wanted.limit));
  }
  const NodeId node = node_.members.named(wanted.node);
  Command& command = operation.waiting[home_of(wanted.limit)];
  if (clear != nullptr) {
    command = ClearOverride{.limit = wanted.limit, .node = node};
    return mistake_in(*clear, declared(wanted.limit), node);
  }
  command = SetOverride{.limit = wanted.limit, .node = node, .rule = wanted.rule};
  return mistake_in(wanted, declared(wanted.limit), node);
}

std::optional<Refusal> AdminOperations::start_transfer(Operation& operation, const Transfer& move,
                                                       Ticket ticket, Instant now) {
  const NodeId from = node_.members.named(move.from);
  const NodeId to = node_.members.named(move.to);
  if (auto mistake = mistake_in(move, declared(move.limit), from, to)) {
    return mistake;
  }
  operation.deadline = now.slow + kPullPatience + kSurveyPatience;
  node_.outbox.send(
      to,
      TransferRequest{.ticket = ticket, .limit = move.limit, .from = from, .amount = move.amount});
  return std::nullopt;
}

std::optional<Refusal> AdminOperations::start_remove(Operation& operation,
                                                     const Remove& remove) const {
  const NodeId id = node_.members.gone(remove.node);
  if (!id) {
    const NodeId living = node_.members.named(remove.node);
    if (living == node_.members.self().id) {
      return Refusal::conflict(remove.node + " is the node that you ask: use `brigade leave`");
    }
    if (living) {
      return Refusal::conflict(
          remove.node +
          " is alive: have it leave (`brigade leave --node` its HTTP address), or "
          "stop it and wait until `brigade members` says that it is dead or left");
    }
    return Refusal::not_found("no member is named " + remove.node +
                              "; a voter without a name in `brigade shards` is removed by its id");
  }
  operation.removes = id;
  for (std::uint32_t i = 0; i < node_.members.self().shards; ++i) {
    operation.waiting[ShardId(i)] = RemoveNode{.node = id};
  }
  return std::nullopt;
}

void AdminOperations::start_survey(Operation& operation, Ticket ticket, Instant now) {
  operation.deadline = now.slow + kSurveyPatience;
  operation.surveys_until = std::min(operation.surveys_until, now.slow + kLeadersPatience);
  operation.silent.clear();
  operation.surveys.clear();
  SurveyRequest request{.ticket = ticket, .partial = true};
  if (const auto* list = std::get_if<ListOverrides>(&operation.request)) {
    request.keys = true;
    request.only = keys().only(*list);
  } else if (const auto* status = std::get_if<GetStatus>(&operation.request)) {
    request.keys = status->keys;
    request.only.limit = status->limit;
    request.partial = operation.chosen || !status->buckets;
    if (operation.ranks) {
      request.busiest = static_cast<std::uint32_t>(status->most);
    } else if (operation.chosen && status->buckets) {
      request.limits = operation.chosen->names;
    }
  } else if (const auto* refused = std::get_if<ListRefused>(&operation.request)) {
    request.refused = refused->limit;
  }
  for (const auto& [id, peer] : node_.members.peers()) {
    if (peer.live) {
      operation.silent.insert(id);
      node_.outbox.send(id, survey_for(peer, request));
    }
  }
  operation.surveys[node_.members.self().id] = own_survey(request, now);
}

void AdminOperations::recover(Operation& operation, Instant now) {
  const auto* shard = std::get_if<RecoverShard>(&operation.request);
  const bool told = operation.silent.empty() || now.slow >= operation.deadline;
  if (shard != nullptr && told && !std::exchange(operation.recovers, true)) {
    operation.deadline = now.slow + kRecoverPatience;
    operation.refused = recovery_.begin(*shard, operation.surveys, operation.silent, now);
  }
}

// ---- commands on their way to shards ----

void AdminOperations::submit(Operation& operation) {
  for (const auto& [shard, command] : operation.waiting) {
    Ticket& asked = operation.asked[shard];
    operation.repeated = operation.repeated || asked != 0;
    node_.outbox.propose(shard, asked, command);
  }
}

void AdminOperations::on(NodeId from, const ProposeReply& reply, Instant now) {
  for (auto& [ticket, operation] : limit_operations_) {
    operation.on(from, reply, now);
  }
  for (auto& [ticket, operation] : operations_) {
    const auto asked = std::find_if(operation.asked.begin(), operation.asked.end(),
                                    [&](const auto& one) { return one.second == reply.ticket; });
    if (asked == operation.asked.end()) {
      continue;
    }
    const ShardId shard = asked->first;
    operation.asked.erase(asked);
    if (reply.elsewhere || reply.unknown) {
      operation.repeated = operation.repeated || reply.unknown;
      node_.outbox.leaders().redirected(shard, from, reply.leader);
      operation.retry_at = std::min(operation.retry_at, now.slow + kSoon);
      return;
    }
    operation.waiting.erase(shard);
    if (reply.outcome.applied == Applied::kRefused) {
      operation.refused = Refusal::conflict(
          reply.outcome.reason.empty() ? "refused by the token store" : reply.outcome.reason);
    } else if (const auto* clear = std::get_if<DeleteOverride>(&operation.request);
               clear != nullptr && reply.outcome.applied == Applied::kDuplicate &&
               !operation.repeated) {
      operation.refused = not_there(*clear);
    }
    operation.versions[shard] = reply.outcome.version;
    if (operation.waiting.empty()) {
      committed(operation, now);
    }
    if (operation.waiting.empty() || operation.refused) {
      operation.retry_at = now.slow;
    }
    return;
  }
}

void AdminOperations::committed(const Operation& operation, Instant now) {
  sessions_.hurry(now);
  for (const auto& [id, peer] : node_.members.peers()) {
    for (const auto& [shard, version] : operation.versions) {
      if (peer.live) {
        node_.outbox.send(id, ConfigHint{.shard = shard, .version = version});
      }
    }
  }
}

void AdminOperations::serves(NodeId member, const ConfigHint& hint) {
  for (auto& [ticket, operation] : limit_operations_) {
    operation.serves(member, hint);
  }
}

void AdminOperations::new_leader(Instant now) {
  for (auto& [ticket, operation] : limit_operations_) {
    operation.new_leader(now);
  }
  for (auto& [ticket, operation] : operations_) {
    operation.retry_at = std::min(operation.retry_at, now.slow);
  }
}

// ---- transfers by hand ----

void AdminOperations::on(NodeId from, const TransferRequest& request, Instant now) {
  if (limits_.bucket({.limit = request.limit, .key = {}}) == nullptr) {
    node_.outbox.send(
        from, TransferReply{.ticket = request.ticket, .reason = "this limit holds no tokens here"});
    return;
  }
  transfers_.push_back(
      {.requester = from, .request = request, .deadline = now.slow + kPullPatience});
}

void AdminOperations::on(const TransferReply& answer) {
  if (operations_.erase(answer.ticket) == 0) {
    return;
  }
  AdminReply reply = Transferred{.amount = answer.amount};
  if (answer.amount <= Tokens{}) {
    reply = Refusal::conflict(answer.reason.empty() ? "nothing could be moved" : answer.reason);
  }
  node_.outbox.answer(AdminAnswer{.ticket = answer.ticket, .reply = std::move(reply)});
}

void AdminOperations::run_pulls(Instant now) {
  for (auto it = transfers_.begin(); it != transfers_.end();) {
    SharedLimit* const limit = limits_.bucket({.limit = it->request.limit, .key = {}});
    const auto done = [&](Tokens amount, std::string reason) {
      node_.outbox.send(it->requester, TransferReply{.ticket = it->request.ticket,
                                                     .amount = amount,
                                                     .reason = std::move(reason)});
      it = transfers_.erase(it);
    };
    if (limit == nullptr) {
      done(Tokens{}, "this limit was deleted");
      continue;
    }
    if (!it->begun) {
      Actions asked;
      it->borrowed_before = limit->share().totals().borrowed;
      it->begun = limit->pull(it->request.from, it->request.amount, now, asked);
      for (Send& send : asked.sends) {
        node_.outbox.send(send.to, std::move(send.message), send.expires);
      }
      if (!it->begun && now.slow >= it->deadline) {
        done(Tokens{}, "the receiving bucket has no room or no rights");
        continue;
      }
    } else if (!limit->borrower().asking()) {
      const Tokens got = limit->share().totals().borrowed - it->borrowed_before;
      done(got, got > Tokens{} ? "" : "the lender had nothing to spare or did not answer");
      continue;
    }
    ++it;
  }
}

}  // namespace brigade::node
