#include "node/cluster/outbox.h"

#include <iterator>

#include "node/shard/replica.h"

namespace brigade::node {

Outbox::Outbox(const Members& members, const Replicas& replicas, base::Prng& rng)
    : members_(members),
      replicas_(replicas),
      rng_(rng),
      leaders_(members.self().shards),
      terms_(members.self().shards) {
  // An answer to an earlier process of this node must not meet a question of ours.
  next_ticket_ += members.self().boot.low >> 4U;
}

void Outbox::send(NodeId to, PeerMessage message, base::TimePoint expires) {
  sends_.push_back({.to = to, .message = std::move(message), .expires = expires});
}

void Outbox::send(NodeId to, DecisionRequest request) {
  send_in_batch(sends_, to, std::move(request));
}

void Outbox::send(NodeId to, DecisionReply reply) {
  send_in_batch(sends_, to, std::move(reply));
}

void Outbox::send(NodeId to, DeputyRequest request) {
  send_in_batch(sends_, to, std::move(request));
}

void Outbox::send(NodeId to, DeputyReply reply, base::TimePoint expires) {
  send_in_batch(sends_, to, reply, expires);
}

void Outbox::send(RaftSend message) {
  raft_.push_back(std::move(message));
}

void Outbox::answer(AdminAnswer answer) {
  admin_.push_back(std::move(answer));
}

void Outbox::propose(ShardId shard, Ticket& ticket, Command command) {
  // A late return changes nothing, and a node that stops has no time for another round trip.
  const std::uint64_t term = std::holds_alternative<ReturnSession>(command) ? 0 : term_of(shard);
  if (ticket < terms_.at(shard.value()).first || refused_.erase(ticket) != 0) {
    ticket = new_ticket();
  }
  send_to_leader(shard, ProposeRequest{.shard = shard,
                                       .ticket = ticket,
                                       .command = std::move(command),
                                       .sender = members_.self().boot.low,
                                       .term = term});
}

void Outbox::on(const ProposeReply& reply) {
  if (!reply.elsewhere && !reply.unknown && reply.outcome.applied == Applied::kRefused) {
    refused_.insert(reply.ticket);
  }
  if (refused_.size() > kRefusedMax) {
    refused_.erase(refused_.begin());
  }
}

std::uint64_t Outbox::term_of(ShardId shard) {
  note_term(shard, leaders_.term(shard));
  if (const auto here = replicas_.find(shard); here != replicas_.end() && here->second->leader()) {
    note_term(shard, here->second->core().term().value());
  }
  return terms_.at(shard.value()).term;
}

void Outbox::note_term(ShardId shard, std::uint64_t term) {
  if (KnownTerm& known = terms_.at(shard.value()); term > known.term) {
    known = {.term = term, .first = next_ticket_};
  }
}

void Outbox::defer_to_leader(ShardId shard, PeerMessage message) {
  deferred_[leader_or_any(shard)].push_back(std::move(message));
}

void Outbox::send_all(NodeId to, std::vector<PeerMessage>& messages) {
  for (PeerMessage& message : messages) {
    send(to, std::move(message));
  }
}

void Outbox::send_deferred() {
  for (auto& [to, messages] : deferred_) {
    send_all(to, messages);
  }
  deferred_.clear();
}

std::vector<Send> Outbox::take_sends() {
  for (std::size_t i = 0, count = sends_.size(); i < count && !deferred_.empty(); ++i) {
    if (auto along = deferred_.extract(sends_[i].to)) {
      send_all(along.key(), along.mapped());
    }
  }
  return std::exchange(sends_, {});
}

NodeId Outbox::leader_or_any(ShardId shard) const {
  const NodeId self = members_.self().id;
  NodeId leader = leaders_.leader(shard);
  if (const auto here = replicas_.find(shard); !leader && here != replicas_.end()) {
    leader = here->second->serves() ? self : here->second->leader();
  }
  if (!leader) {
    std::vector<NodeId> live;
    std::vector<NodeId> gone;  // as gossip has it, which may be late when a network is back
    for (const auto& [id, peer] : members_.peers()) {
      if (!peer.guest) {
        (peer.live ? live : gone).push_back(id);
      }
    }
    const std::vector<NodeId>& some = live.empty() ? gone : live;
    leader = some.empty() ? self : some[rng_.below(some.size())];
  }
  return leader;
}

void Outbox::flush(Actions& out) {
  const auto move_all = [](auto& from, auto& to) {
    std::move(from.begin(), from.end(), std::back_inserter(to));
    from.clear();
  };
  move_all(raft_, out.raft);
  move_all(answers_, out.answers);
  move_all(settled_, out.settled);
  move_all(admin_, out.admin);
}

void Outbox::flush_queued(Actions& out) {
  out.queued.insert(out.queued.end(), queued_.begin(), queued_.end());
  queued_.clear();
}

}  // namespace brigade::node
