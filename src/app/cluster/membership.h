// Drives the membership core: its datagrams and exchanges over Peers, and what it learns of other
// members to the node.
//
// Threads: single-threaded (the loop's). Order: `touch` is called after anything that may have
// moved next_deadline() without the owner's doing.
#pragma once

#include <cstdint>
#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "api/admin_service.h"
#include "app/cluster/peers.h"
#include "gossip/core.h"
#include "host/clock.h"
#include "node/node.h"

namespace brigade::app {

// "alive", "suspect", "dead" or "left".
const char* to_text(gossip::MemberState state);

class Membership {
 public:
  // Everything outlives this.
  struct Dependencies {
    Peers& peers;
    node::Node& node;
    host::Clock& clock;
    std::function<void()> touch;
    std::function<void()> members_changed;
    // A guest has these cluster keys.
    std::function<void(const std::vector<secure::KeyId>&)> exposed;
    // The cluster will not have this node; a sentence for whoever started it.
    std::function<void(const std::string& problem)> refused;
  };

  Membership(Dependencies deps, gossip::Identity self, base::Prng rng);

  // Seeds to sync with now, and whenever no live member is known behind them.
  void join(std::vector<std::string> seeds);
  void received(gossip::DatagramReceived datagram);
  void requested(gossip::StreamRequested request, net::Answer answer);
  void publish(const node::NodeDigest& digest);
  // Tells gossip of the members to which no connection stands. Call about once a second.
  void check_connections();
  // What this node says of itself for good has changed.
  void describe(base::Bytes meta);
  // A connection to this member stands.
  void reached(base::NodeId member);
  // The cluster removed this member, or needs it no more: it counts as left.
  void removed(base::NodeId member);
  // Says goodbye, so that a stop on purpose is not taken for a failure.
  void leave();
  [[nodiscard]] bool left() const { return left_; }
  [[nodiscard]] bool knows_live_host() const;

  // Does what is due.
  void wake();
  [[nodiscard]] base::TimePoint next_deadline() const { return core_.next_deadline(); }
  // What members say of their keys.
  // `coming` counts as this node's, or a rotation would look finished before it has begun.
  [[nodiscard]] std::vector<api::KeyHolder> key_holders(std::optional<secure::KeyId> coming) const;
  [[nodiscard]] const gossip::Core& core() const { return core_; }

 private:
  void step(const gossip::Input& input);
  void perform(const gossip::Action& action);
  void changed(const gossip::Member& member);
  void forget_replaced(const node::MemberInfo& member);
  void forget(base::NodeId member);
  void heard(base::NodeId from);
  void ask(const gossip::SendStream& send);
  void answers_by_stream(base::NodeId member);
  void on(const gossip::Conflict& conflict);
  void on(const gossip::JoinRefused& refusal);

  Dependencies deps_;
  gossip::Core core_;
  gossip::Actions actions_;
  bool left_ = false;
  std::map<base::NodeId, int> unreached_;  // at so many checks in a row
  base::TimePoint blocked_told_at_{};      // not again before
  net::Answer answer_;                     // of the exchange that this step answers
  // Exchanges that end when this object is gone see that.
  std::shared_ptr<int> alive_ = std::make_shared<int>(0);
};

}  // namespace brigade::app
