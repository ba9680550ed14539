// How operations of operators end, and what members tell each other of themselves for it.
#include <algorithm>
#include <set>
#include <tuple>
#include <utility>

#include "node/admin/admin_operations.h"

namespace brigade::node {
namespace {

constexpr Duration kAgain = base::milliseconds(300);
// What nobody tells an operation about is looked at this often.
constexpr Duration kLookEvery = base::milliseconds(10);

RefusedReport refused_by(const Surveys& surveys) {
  std::vector<RefusedReport> reports;
  for (const auto& [id, survey] : surveys) {
    reports.push_back(survey.refused);
  }
  return RefusedKeys::merged(reports);
}

}  // namespace

// ---- outcomes ----

std::optional<AdminReply> AdminOperations::status(Operation& operation, Instant now) {
  if (!operation.views->build(limits_.configs(), views_left_)) {
    return std::nullopt;
  }
  const Duration uptime = now.slow - node_.started;
  StatusView status = status_of(operation.views->surveys(), node_.members,
                                {.uptime_s = std::chrono::duration<double>(uptime).count(),
                                 .load = load_,
                                 .draining = lifecycle_.draining()});
  operation.views->move_to(status);
  status.changes.assign(changes_.begin(), changes_.end());
  return status;
}

// Of all shards, or of one: keys with terms of their own, and overrides.
bool AdminOperations::asks_leader(const Operation& operation, ShardId shard) const {
  if (const auto* status = std::get_if<GetStatus>(&operation.request)) {
    const auto& limits = limits_.configs();
    return status->keys && std::any_of(limits.begin(), limits.end(), [&](const auto& one) {
             return one.second.spec.per_key &&
                    (status->limit.empty() || status->limit == one.first);
           });
  }
  const auto* list = std::get_if<ListOverrides>(&operation.request);
  if (list == nullptr || list->limit.empty()) {
    return list != nullptr;
  }
  if (!list->key.empty()) {
    const KeySpace space(list->limit, node_.config.key_seed);
    return space.home(space.hash(list->key), node_.members.self().shards) == shard;
  }
  const bucket::LimitSpec* const spec = declared(list->limit);
  return (spec != nullptr && spec->per_key) || home_of(list->limit) == shard;
}

std::optional<ShardId> AdminOperations::missing_leader(const Operation& operation) const {
  std::set<ShardId> told;
  for (const auto& [id, survey] : operation.surveys) {
    for (const ReplicaReport& replica : survey.replicas) {
      if (replica.leads) {
        told.insert(replica.shard);
      }
    }
  }
  for (std::uint32_t i = 0; i < node_.members.self().shards; ++i) {
    if (asks_leader(operation, ShardId(i)) && !told.contains(ShardId(i))) {
      return ShardId(i);
    }
  }
  return std::nullopt;
}

std::optional<AdminReply> AdminOperations::outcome(Operation& operation, Ticket ticket,
                                                   Instant now) {
  if (operation.refused) {
    return *operation.refused;
  }
  if (operation.views) {
    return status(operation, now);
  }
  const bool over = now.slow >= operation.deadline;
  const auto when = [](bool so, AdminReply reply) {
    return so ? std::optional<AdminReply>(std::move(reply)) : std::nullopt;
  };
  const AdminRequest& request = operation.request;
  if (!operation.waiting.empty()) {
    return when(over, no_leader_commits(operation.waiting.begin()->first));
  }
  if (std::holds_alternative<PutOverride>(request) ||
      std::holds_alternative<DeleteOverride>(request) ||
      std::holds_alternative<ResetBucket>(request)) {
    return Done{};
  }
  if (std::holds_alternative<Transfer>(request)) {
    return when(over, Refusal::unavailable("the receiving node did not answer in time"));
  }
  if (std::holds_alternative<Drain>(request)) {
    const bool done = !lifecycle_.draining() || lifecycle_.drained();
    return when(done || over, done ? AdminReply(Done{}) : AdminReply(lifecycle_.not_drained_yet()));
  }
  if (std::holds_alternative<Leave>(request)) {
    const bool left = lifecycle_.left();
    return when(left || over, left ? AdminReply(Done{}) : AdminReply(lifecycle_.not_left_yet()));
  }
  if (const auto* recover = std::get_if<RecoverShard>(&request)) {
    const bool done = operation.recovers && recovery_.done(recover->shard);
    return when(done || (operation.recovers && over),
                done ? AdminReply(Done{})
                     : Refusal::unavailable("the shard has no leader yet: see `brigade shards`"));
  }
  if (std::holds_alternative<Remove>(request)) {
    removed_.push_back(operation.removes);
    return Done{};
  }
  return operation.silent.empty() || over ? surveyed(operation, ticket, now) : std::nullopt;
}

// All members have answered, or time is up.
std::optional<AdminReply> AdminOperations::surveyed(Operation& operation, Ticket ticket,
                                                    Instant now) {
  if (const auto shard = missing_leader(operation)) {
    return now.slow < operation.surveys_until
               ? std::nullopt
               : std::optional<AdminReply>(Refusal::unavailable(
                     "shard " + std::to_string(shard->value()) +
                     " has no leader that answers: what is set for its keys and limits is "
                     "not known now; look at `brigade shards`"));
  }
  if (const auto* asked = std::get_if<GetStatus>(&operation.request)) {
    if (std::exchange(operation.ranks, false)) {
      keep_busiest(*operation.chosen, operation.surveys, asked->most);
      start_survey(operation, ticket, now);
      return std::nullopt;
    }
    operation.views = std::make_unique<LimitViews>(
        node_.members, std::exchange(operation.surveys, {}), std::move(operation.chosen));
    return status(operation, now);
  }
  if (std::holds_alternative<ListRefused>(operation.request)) {
    return refused_by(operation.surveys);
  }
  std::vector<Override> all;
  for (const auto& [id, survey] : operation.surveys) {
    for (const SetOverride& o : survey.overrides) {
      all.push_back({.limit = o.limit, .node = node_.members.name_of(o.node), .rule = o.rule});
    }
    add_overrides(survey.keys, all);
  }
  std::sort(all.begin(), all.end(), [](const Override& a, const Override& b) {
    return std::tie(a.limit, a.node, a.key) < std::tie(b.limit, b.node, b.key);
  });
  return all;
}

void AdminOperations::run_limit_operations(Instant now) {
  for (auto it = limit_operations_.begin(); it != limit_operations_.end();) {
    if (auto reply = it->second.run(limit_operations_, now)) {
      node_.outbox.answer(AdminAnswer{.ticket = it->first, .reply = std::move(*reply)});
      it = limit_operations_.erase(it);
    } else {
      ++it;
    }
  }
}

void AdminOperations::run(Instant now) {
  run_limit_operations(now);
  views_left_ = LimitViews::kPerTurn;
  for (auto it = operations_.begin(); it != operations_.end();) {
    Operation& operation = it->second;
    if (now.slow < std::min(operation.retry_at, operation.deadline)) {
      ++it;
      continue;
    }
    recover(operation, now);
    if (auto reply = outcome(operation, it->first, now)) {
      node_.outbox.answer(AdminAnswer{.ticket = it->first, .reply = std::move(*reply)});
      it = operations_.erase(it);
    } else if (operation.views) {
      operation.retry_at = now.slow;
      ++it;
    } else {
      if (now.slow >= operation.deadline && !operation.surveys.empty()) {
        start_survey(operation, it->first, now);
      }
      submit(operation);
      operation.retry_at = now.slow + (operation.waiting.empty() ? kLookEvery : kAgain);
      ++it;
    }
  }
  recovery_.run(now);
  run_pulls(now);
}

TimePoint AdminOperations::next_deadline(Instant now) const {
  TimePoint next =
      transfers_.empty() ? recovery_.next_deadline() : now.slow + base::milliseconds(2);
  for (const auto& [ticket, operation] : operations_) {
    next = std::min({next, operation.deadline, operation.retry_at});
  }
  for (const auto& [ticket, operation] : limit_operations_) {
    next = std::min(next, operation.next_deadline());
  }
  return next;
}

// ---- surveys ----

void AdminOperations::report_limits(const SurveyRequest& request, Instant now,
                                    SurveyReply& answer) {
  if (!request.partial) {
    answer.buckets = limits_.buckets(now);
  } else if (request.busiest > 0) {
    answer.buckets = busiest_buckets(limits_.buckets(now), request.busiest);
  }
  if (request.partial && request.limits.empty()) {
    return;
  }
  const std::set<std::string_view> named(request.limits.begin(), request.limits.end());
  for (const std::string_view limit : named) {
    if (auto bucket = request.partial ? limits_.bucket_report(limit, now) : std::nullopt) {
      answer.buckets.push_back(*std::move(bucket));
    }
  }
  for (const auto& [shard, replica] : node_.replicas) {
    for (PoolReport& pool : replica->pools(now)) {
      if (!request.partial || named.contains(pool.ledger.limit)) {
        answer.pools.push_back(std::move(pool));
      }
    }
  }
}

SurveyReply AdminOperations::own_survey(const SurveyRequest& request, Instant now) {
  SurveyReply answer;
  report_limits(request, now, answer);
  answer.changes.assign(changes_.begin(), changes_.end());
  if (!request.refused.empty()) {
    answer.refused = limits_.refused_keys().report(request.refused, now.slow);
  }
  for (const auto& [shard, replica] : node_.replicas) {
    answer.replicas.push_back(replica->report(now));
    if (replica->serves()) {
      for (const auto& [name, value] : replica->store().overrides()) {
        answer.overrides.push_back(value);
      }
      if (request.keys) {
        for (KeyRecord& one : wanted_keys(replica->store().key_limits().records(), request.only)) {
          answer.keys.push_back(std::move(one));
        }
      }
    }
  }
  return answer;
}

void AdminOperations::on(NodeId from, const SurveyRequest& request, Instant now) {
  SurveyReply answer = own_survey(request, now);
  answer.ticket = request.ticket;
  node_.outbox.send(from, std::move(answer));
}

void AdminOperations::on(NodeId from, const SurveyReply& answer) {
  keep(answer.changes);
  for (auto& [ticket, operation] : limit_operations_) {
    operation.on(answer);
  }
  const auto found = operations_.find(answer.ticket);
  if (found != operations_.end() && !found->second.views && found->second.silent.erase(from) > 0) {
    found->second.surveys[from] = answer;
    found->second.retry_at = TimePoint{};
  }
}

// ---- changes, as operators are told of them ----

// A node that started again learns from surveys what it has forgotten.
void AdminOperations::keep(const std::vector<ChangeEvent>& changes) {
  changes_.insert(changes.begin(), changes.end());
  while (changes_.size() > kChangesKept) {
    changes_.erase(changes_.begin());
  }
}

void AdminOperations::changed(const std::vector<ChangeEvent>& changes) {
  keep(changes);
  for (const auto& [id, peer] : node_.members.peers()) {
    if (peer.live) {
      node_.outbox.send(id, SurveyReply{.changes = changes});
    }
  }
}

}  // namespace brigade::node
