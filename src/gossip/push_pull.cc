// Push/pull exchanges, seeds, and finding those again who were lost: what heals partitions.
#include <algorithm>
#include <bit>
#include <utility>

#include "base/coverage.h"
#include "gossip/core_state.h"

namespace brigade::gossip {

using StreamBody = decltype(StreamMessage::body);

namespace {

// A namesake at the newcomer's own address is its former life without its data.
bool is_name_taken(const Member& newcomer, const Member& self, const MemberTable& members) {
  if (newcomer.name == self.name) {
    return self.address != newcomer.address;
  }
  const Peer* const holder = members.find(members.namesake(newcomer.name, newcomer.id));
  return holder != nullptr && holder->member.address != newcomer.address;
}

}  // namespace

StreamMessage Core::State::message(StreamBody body) const {
  return StreamMessage{identity.cluster, identity.cluster_name, self.id, std::move(body)};
}

ExchangeId Core::State::exchange(Purpose purpose, const std::string& address, StreamBody body) {
  if (exchanges.size() >= kExchangesMax) {
    out->note("gossip-too-many-exchanges");
    return {};
  }
  const ExchangeId id(++last_exchange);
  exchanges[id] = Exchange{purpose, address, now + config.stream_timeout};
  const auto* const ping = std::get_if<StreamPing>(&body);
  const bool to_guest = ping != nullptr && trust.counts_as_guest(ping->target);
  out->add(SendStream{address, id, message(std::move(body)), to_guest});
  return id;
}

void Core::State::expire_exchanges() {
  std::erase_if(exchanges, [this](const auto& entry) { return entry.second.ends <= now; });
}

// ---- asking ----

// One multiple more per doubling above 32 members (memberlist).
Duration sync_interval(const Config& config, std::size_t live) {
  const int multiple = live <= 32 ? 1 : static_cast<int>(std::bit_width(live - 1)) - 4;
  return config.sync_interval * multiple;
}

SyncRequest Core::State::sync_request() const {
  return is_member() ? SyncRequest{members.view(self), {}} : SyncRequest{0, {self}};
}

void Core::State::sync_turn() {
  if (now < sync_at) {
    return;
  }
  sync_at = base::kNever;
  const std::vector<NodeId> partner = members.pick_alive(1, self.id, rng, trust.is_host());
  if (!partner.empty()) {
    ++stats.syncs;
    exchange(Purpose::kSync, members.find(partner.front())->member.address, sync_request());
  }
  if (!members.live().empty()) {
    sync_at = now + sync_interval(config, live_count());
  }
}

bool Core::State::unseen(const Seed& seed) const {
  if (seed.address == self.address || seed.answered_by == self.id) {
    return false;
  }
  return std::none_of(members.live().begin(), members.live().end(), [&](NodeId id) {
    return id == seed.answered_by || members.find(id)->member.address == seed.address;
  });
}

void Core::State::ask_seeds() {
  for (const Seed& seed : seeds) {
    const bool asking = std::any_of(exchanges.begin(), exchanges.end(), [&seed](const auto& entry) {
      return entry.second.purpose == Purpose::kSeed && entry.second.address == seed.address;
    });
    if (!unseen(seed)) {
      continue;
    }
    seek_at = std::min(seek_at, now + config.join_retry);
    if (!asking) {
      exchange(Purpose::kSeed, seed.address, sync_request());
    }
  }
}

// Until a host is found every seed is asked; later one lost address at a time.
void Core::State::seek_turn() {
  if (now < seek_at || stage != Stage::kStaying) {
    return;
  }
  seek_at = base::kNever;
  const bool knows_host = members.live().size() > members.live_guests();
  if (!knows_host && !seeds.empty()) {
    ask_seeds();
  }
  std::vector<std::pair<Purpose, std::string>> lost;
  for (const Seed& seed : seeds) {
    if (knows_host && unseen(seed)) {
      lost.emplace_back(Purpose::kSeed, seed.address);
    }
  }
  // Whoever has the name or the address of a dead member is the same machine without its data.
  const auto replaced = [this](const Member& dead) {
    const auto replaces = [&](const Member& live) {
      return live.name == dead.name || live.address == dead.address;
    };
    return replaces(self) || std::any_of(members.live().begin(), members.live().end(),
                                         [&](NodeId id) { return replaces(*find(id)); });
  };
  for (const auto& [id, peer] : members.peers()) {
    if (peer.member.state == MemberState::kDead && !replaced(peer.member)) {
      lost.emplace_back(Purpose::kSync, peer.member.address);
    }
  }
  if (!lost.empty()) {
    const auto& [purpose, address] = lost[static_cast<std::size_t>(rng.below(lost.size()))];
    exchange(purpose, address, sync_request());
  }
  if (!seeds.empty() || !members.peers().empty()) {
    seek_at = std::min(seek_at, now + config.reconnect_interval);
  }
}

// ---- answering ----

StreamBody Core::State::answer_to(const StreamMessage& asked) {
  const bool ours = asked.cluster == identity.cluster || config.bug == Bug::kAcceptsOtherClusters;
  const bool newcomer = asked.cluster == ClusterId{};
  if (newcomer && asked.cluster_name != identity.cluster_name) {
    return SyncRefusal{RefusalReason::kOtherClusterName};
  }
  if (!is_member()) {
    return SyncRefusal{RefusalReason::kNotReady};
  }
  if (!newcomer && !ours) {
    drop("gossip-other-cluster", asked.from);
    return SyncRefusal{RefusalReason::kOtherCluster};
  }
  if (const auto* ping = std::get_if<StreamPing>(&asked.body)) {
    if (ping->target == self.id && stage == Stage::kStaying) {
      return StreamAck{};
    }
    return SyncRefusal{RefusalReason::kNotReady};
  }
  if (const auto* sync = std::get_if<SyncRequest>(&asked.body)) {
    return answer_to_sync(asked.from, *sync);
  }
  return SyncRefusal{RefusalReason::kMalformed};
}

StreamBody Core::State::answer_to_sync(NodeId from, const SyncRequest& sync) {
  if (from == self.id) {
    return SyncReply{sync.view, {}};  // a seed's name is our own address
  }
  const bool joins = sync.view == 0;
  const auto own = std::ranges::find(sync.members, from, &Member::id);
  if (joins && own != sync.members.end() &&
      (is_name_taken(*own, self, members) || trust.usurps_host(alive_of(*own)))) {
    return SyncRefusal{RefusalReason::kNameTaken};
  }
  merge(sync.members, from, false);
  const bool pushed = !joins && !sync.members.empty();
  const std::uint64_t view = members.view(self);
  return pushed || view == sync.view ? SyncReply{view, {}} : SyncReply{view, everybody()};
}

// ---- answers ----

void Core::State::on_reply(const Exchange& asked, const StreamMessage& answer) {
  if (const auto* refusal = std::get_if<SyncRefusal>(&answer.body)) {
    out->note("gossip-sync-refused", answer.from.value(),
              static_cast<std::uint64_t>(refusal->reason));
    if (asked.purpose == Purpose::kSeed) {
      refused = JoinRefused{asked.address, refusal->reason};
      out->add(*refused);
    }
  } else if (const auto* reply = std::get_if<SyncReply>(&answer.body)) {
    take_reply(asked, answer, *reply);
  }
}

void Core::State::take_reply(const Exchange& asked, const StreamMessage& answer,
                             const SyncReply& reply) {
  if (!is_member()) {
    if (answer.cluster == ClusterId{} || answer.cluster_name != identity.cluster_name) {
      drop("gossip-other-cluster", answer.from);
      return;
    }
    identity.cluster = answer.cluster;
    out->add(Joined{identity.cluster});
  } else if (answer.cluster != identity.cluster && config.bug != Bug::kAcceptsOtherClusters) {
    drop("gossip-other-cluster", answer.from);
    return;
  }
  if (asked.purpose == Purpose::kSeed) {
    refused.reset();
    for (Seed& seed : seeds) {
      if (seed.address == asked.address) {
        seed.answered_by = answer.from;
      }
    }
  }
  if (reply.members.empty() || answer.from == self.id) {
    return;
  }
  ++stats.syncs_full;
  merge(reply.members, answer.from, true);
  if (asked.purpose != Purpose::kPush && members.view(self) != reply.view) {
    COVERED("a push follows a pull: both knew something new");
    exchange(Purpose::kPush, asked.address, SyncRequest{members.view(self), everybody()});
  }
}

}  // namespace brigade::gossip
