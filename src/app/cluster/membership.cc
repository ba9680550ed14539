#include "app/cluster/membership.h"

#include <algorithm>
#include <optional>
#include <utility>
#include <variant>

#include <spdlog/spdlog.h>

#include "base/hex.h"
#include "wire/gossip_codec.h"
#include "wire/publish_codec.h"

namespace brigade::app {
namespace {

constexpr base::Duration kBlockedToldEvery = base::seconds(60);
// By then a member that has just joined is connected, even on a busy machine.
constexpr int kUnreachedChecks = 4;

bool describes_guest(const base::Bytes& bytes) {
  const auto meta = wire::decode_meta(bytes.view());
  return meta && meta->guest;
}

std::vector<secure::KeyId> keys_of(const node::MemberMeta& meta) {
  std::vector<secure::KeyId> keys;
  keys.reserve(meta.keys.size());
  for (const std::uint32_t id : meta.keys) {
    keys.emplace_back(id);
  }
  return keys;
}

bool is_live(gossip::MemberState state) {
  return state == gossip::MemberState::kAlive || state == gossip::MemberState::kSuspect;
}

}  // namespace

const char* to_text(gossip::MemberState state) {
  switch (state) {
    case gossip::MemberState::kAlive:
      return "alive";
    case gossip::MemberState::kSuspect:
      return "suspect";
    case gossip::MemberState::kDead:
      return "dead";
    case gossip::MemberState::kLeft:
      return "left";
  }
  return "dead";
}

Membership::Membership(Dependencies deps, gossip::Identity self, base::Prng rng)
    : deps_(std::move(deps)),
      core_({.is_guest = describes_guest}, std::move(self), rng, deps_.clock.now().slow) {}

void Membership::step(const gossip::Input& input) {
  core_.step(input, deps_.clock.now().slow, actions_);

  for (const gossip::Action& action : actions_) {
    perform(action);
  }
  actions_.clear();
  deps_.touch();
}

void Membership::join(std::vector<std::string> seeds) {
  step(gossip::Join{std::move(seeds)});
}

void Membership::received(gossip::DatagramReceived datagram) {
  step(std::move(datagram));
}

void Membership::requested(gossip::StreamRequested request, net::Answer answer) {
  answer_ = std::move(answer);
  step(std::move(request));
  answer_ = nullptr;
}

void Membership::publish(const node::NodeDigest& digest) {
  step(gossip::SetDigest{.content = wire::encode(digest), .urgent = digest.stopping});
}

// Guests leave each other to the hosts: a hundred would ask a hundred.
void Membership::check_connections() {
  auto before = std::exchange(unreached_, {});
  for (const auto& [id, peer] : deps_.node.peers()) {
    if (peer.live && !(peer.guest && deps_.node.config().guest) && !deps_.peers.is_connected(id)) {
      unreached_[id] = before[id] + 1;
    }
  }
  for (const auto& [id, checks] : unreached_) {
    step(gossip::Unreached{.id = id, .lasts = checks >= kUnreachedChecks});
  }
}

void Membership::describe(base::Bytes meta) {
  step(gossip::SetMeta{std::move(meta)});
}

std::vector<api::KeyHolder> Membership::key_holders(std::optional<secure::KeyId> coming) const {
  // A guest key goes by the id of its cluster key.
  const auto name_of = [&](secure::KeyId id) {
    const secure::Key* const key = deps_.peers.keys().find(id);
    return secure::text(key != nullptr && key->of ? key->of : id);
  };
  std::vector<api::KeyHolder> all;
  for (const gossip::Member& member : core_.members()) {
    api::KeyHolder holder{.name = member.name, .state = to_text(member.state)};
    if (coming && member.id == core_.self().id) {
      holder.keys.push_back(secure::text(*coming));
    }
    if (const auto meta = wire::decode_meta(member.meta.view())) {
      for (const secure::KeyId key : keys_of(*meta)) {
        holder.keys.push_back(name_of(key));
      }
      holder.accepts_plain = meta->accepts_plain;
    }
    if (const auto key = deps_.peers.key_of(member.id)) {
      holder.connection = *key ? name_of(*key) : "plain";
    }
    all.push_back(std::move(holder));
  }
  return all;
}

void Membership::reached(base::NodeId member) {
  step(gossip::Reached{member});
}

void Membership::removed(base::NodeId member) {
  step(gossip::Remove{member});
}

void Membership::leave() {
  step(gossip::Leave{});
}

bool Membership::knows_live_host() const {
  return std::ranges::any_of(deps_.node.peers(),
                             [](const auto& one) { return one.second.live && !one.second.guest; });
}

void Membership::wake() {
  if (deps_.clock.now().slow >= core_.next_deadline()) {
    step(gossip::Timeout{});
  }
}

void Membership::ask(const gossip::SendStream& send) {
  deps_.peers.ask(
      send, gossip::Config().stream_timeout,
      [this, alive = std::weak_ptr<int>(alive_),
       exchange = send.exchange](std::optional<gossip::StreamMessage> answer) {
        if (alive.expired()) {
          return;
        }
        if (answer) {
          step(gossip::StreamAnswered{.exchange = exchange, .message = std::move(*answer)});
        } else {
          step(gossip::StreamFailed{exchange});
        }
      });
}

void Membership::changed(const gossip::Member& member) {
  const bool live = is_live(member.state);
  node::MemberInfo view{.id = member.id,
                        .name = member.name,
                        .state = to_text(member.state),
                        .addresses = {.peer = member.address, .redis = {}, .http = {}, .envoy = {}},
                        .home = {},
                        .live = live,
                        .starts = member.incarnation.starts()};
  std::vector<secure::KeyId> keys;
  if (auto meta = wire::decode_meta(member.meta.view())) {
    view.addresses.redis = std::move(meta->redis);
    view.addresses.http = std::move(meta->http);
    view.addresses.envoy = std::move(meta->envoy);
    view.home = {.region = std::move(meta->region), .zone = std::move(meta->zone)};
    view.version = meta->cluster_version;
    view.program = std::move(meta->version);
    view.guest = meta->guest;
    keys = keys_of(*meta);
  }
  view.has_cluster_key =
      view.guest && std::ranges::any_of(keys, [&](secure::KeyId id) {
        return deps_.peers.keys().find(id) != nullptr && !deps_.peers.keys().is_guest_key(id);
      });
  if (view.has_cluster_key) {
    deps_.exposed(keys);
  }
  // The dead stay known: whoever is only unreachable by UDP is dead to gossip, not to Raft.
  if (member.state == gossip::MemberState::kLeft) {
    deps_.peers.forget(member.id);
  } else {
    deps_.peers.know(member.id, member.address, std::move(keys), view.guest);
  }
  deps_.node.seen(view, deps_.clock.now());
  forget_replaced(view);
}

// A node that lost its disk comes back under a new id, with its name or its address. The former id
// is dialled again only if gossip finds it alive.
void Membership::forget_replaced(const node::MemberInfo& member) {
  const auto same_machine = [&](const std::string& name, const std::string& address) {
    return name == member.name || address == member.addresses.peer;
  };
  if (!member.live && same_machine(core_.self().name, core_.self().address)) {
    deps_.peers.forget(member.id);
  }
  for (const auto& [id, other] : deps_.node.peers()) {
    if (other.live != member.live && same_machine(other.name, other.addresses.peer)) {
      deps_.peers.forget(member.live ? id : member.id);
    }
  }
}

void Membership::forget(base::NodeId member) {
  const auto& peers = deps_.node.peers();
  const std::string address = peers.contains(member) ? peers.at(member).addresses.peer : "";
  deps_.peers.forget(member);
  deps_.node.forgotten(member);
  if (std::ranges::none_of(peers,
                           [&](const auto& one) { return one.second.addresses.peer == address; })) {
    deps_.peers.forget_keys_at(address);
  }
}

// Others may still pass on what a member said before it restarted.
void Membership::heard(base::NodeId from) {
  const auto view = core_.digest(from);
  const gossip::Member* const member = core_.find(from);
  if (!view || member == nullptr || from == core_.self().id ||
      view->incarnation.starts() != member->incarnation.starts()) {
    return;
  }
  if (const auto digest = wire::decode_digest(view->content.view())) {
    deps_.node.heard(from, *digest, deps_.clock.now());
  }
}

// One datagram may be lost. Of whom none ever came, what he says of himself is missed, too.
void Membership::answers_by_stream(base::NodeId member) {
  const base::TimePoint now = deps_.clock.now().slow;
  const gossip::Member* const known = core_.find(member);
  if (core_.digest(member) || known == nullptr || now < blocked_told_at_) {
    return;
  }
  blocked_told_at_ = now + kBlockedToldEvery;
  spdlog::warn(
      "{} answers by TCP and not by UDP: open UDP between the nodes at their --peer ports, or no "
      "shard gets a copy there",
      known->name);
}

void Membership::on(const gossip::Conflict& conflict) {
  const base::NodeId self = core_.self().id;
  if (conflict.holder == self || conflict.other == self) {
    const gossip::Member* const other =
        core_.find(conflict.holder == self ? conflict.other : conflict.holder);
    deps_.refused("the name " + core_.self().name + " is taken by the live member at " +
                  (other == nullptr ? "another address" : other->address) +
                  ": choose another --name");
    return;
  }
  spdlog::warn(
      "two members, {} and {}, have the same name: unless one of them is gone, restart one with "
      "another --name",
      base::text(conflict.holder), base::text(conflict.other));
}

void Membership::on(const gossip::JoinRefused& refusal) {
  // A node that waits tells of a taken name, and of seeds that are starting or stopping.
  if (refusal.reason != gossip::RefusalReason::kNameTaken &&
      refusal.reason != gossip::RefusalReason::kNotReady) {
    spdlog::warn("{} refuses to synchronise: it belongs to another cluster", refusal.address);
  }
}

void Membership::perform(const gossip::Action& action) {
  if (const auto* send = std::get_if<gossip::SendDatagram>(&action)) {
    deps_.peers.send(*send);
  } else if (const auto* stream = std::get_if<gossip::SendStream>(&action)) {
    ask(*stream);
  } else if (const auto* answer = std::get_if<gossip::AnswerStream>(&action)) {
    if (answer_) {
      std::exchange(answer_, nullptr)(wire::encode(answer->message));
    }
  } else if (const auto* change = std::get_if<gossip::MemberChanged>(&action)) {
    if (!change->before || *change->before != change->member.state) {
      const bool gone = change->member.state == gossip::MemberState::kLeft;
      const bool among_guests = deps_.node.config().guest && describes_guest(change->member.meta);
      spdlog::log(among_guests ? spdlog::level::debug : spdlog::level::info, "member {} {} {}",
                  change->member.name, gone ? "has" : "is", to_text(change->member.state));
    }
    changed(change->member);
    if (!describes_guest(change->member.meta)) {
      deps_.members_changed();
    }
  } else if (const auto* forgotten = std::get_if<gossip::MemberForgotten>(&action)) {
    forget(forgotten->id);
  } else if (const auto* digest = std::get_if<gossip::DigestChanged>(&action)) {
    heard(digest->id);
  } else if (const auto* conflict = std::get_if<gossip::Conflict>(&action)) {
    on(*conflict);
  } else if (const auto* refused = std::get_if<gossip::JoinRefused>(&action)) {
    on(*refused);
  } else if (std::holds_alternative<gossip::LeaveDone>(action)) {
    left_ = true;
  } else if (const auto* note = std::get_if<base::TraceEvent>(&action)) {
    if (std::string_view(note->event) == "gossip-datagrams-blocked") {
      answers_by_stream(base::NodeId(note->a));
    }
    spdlog::debug("gossip: {} {} {} {}", note->event, note->a, note->b, note->c);
  }
}

}  // namespace brigade::app
