// The core's inside, shared by core.cc (inputs and timers), member_update.cc (what is heard),
// verifying.cc (whether it is true), probing.cc, dissemination.cc (gossip
// and piggyback) and push_pull.cc (exchanges, seeds).
#pragma once

#include <cstdint>
#include <map>
#include <string>
#include <vector>

#include "gossip/broadcast_queue.h"
#include "gossip/core.h"
#include "gossip/digest_table.h"
#include "gossip/guest_trust.h"
#include "gossip/member_table.h"
#include "gossip/merge_rules.h"
#include "gossip/probe_order.h"
#include "gossip/verification.h"

namespace brigade::gossip {

// One protocol period: is `target` there?
struct ProbeRound {
  NodeId target;
  Incarnation incarnation;  // the target's, when the round began
  ProbeSeq seq;
  TimePoint started;
  TimePoint widens;  // when others are asked; kNever once they were
  TimePoint ends;
  bool excused = false;         // its deadlines were moved once for time that this process lost
  std::vector<NodeId> helpers;  // asked; each leaves the list with its Nack
  bool helped = false;          // anybody was asked
  ExchangeId stream;            // the probe by TCP
};

// A probe that this node makes for another.
struct Relay {
  std::string requester;
  NodeId requester_id;
  ProbeSeq requester_seq;
  NodeId target;
  TimePoint nack_at;  // kNever once sent
  TimePoint ends;
};

enum class Purpose : std::uint8_t {
  kProbe,
  kVerify,
  kSync,  // pull, and push what they lack
  kPush,
  kSeed,  // as kSync, from a seed
};
struct Exchange {
  Purpose purpose = Purpose::kSync;
  std::string address;
  TimePoint ends;
};

struct Seed {
  std::string address;
  NodeId answered_by;  // zero: nobody yet
};

enum class Stage : std::uint8_t { kStaying, kLeaving, kGone };

// What an update says, whatever its kind.
struct MemberUpdate {
  NodeId id;
  MemberState state = MemberState::kAlive;
  Incarnation incarnation;
  NodeId accuser;
  const Alive* alive = nullptr;
};

inline Alive alive_of(const Member& m) {
  return Alive{m.id, m.name, m.address, m.meta, m.incarnation};
}

// Between two push/pull exchanges, among so many live members.
[[nodiscard]] Duration sync_interval(const Config& config, std::size_t live);

struct Core::State {
  static constexpr std::size_t kRelaysMax = 256;
  static constexpr std::size_t kExchangesMax = 256;
  static constexpr std::size_t kVerificationsMax = 1024;
  // A node goes above a higher incarnation of its own that it hears of this often at most: whoever
  // makes them up does not reach the last one.
  static constexpr Duration kCatchUpEvery = seconds(10);

  State(const Config& c, Identity who, base::Prng d, TimePoint t);

  // core.cc
  void on(const DatagramReceived& input);
  void hear(const Digest& digest, NodeId from);
  void on(const StreamRequested& input);
  void on(const StreamAnswered& input);
  void on(const StreamFailed& input);
  void on(const Timeout&) {}
  void on(const SetMeta& input);
  void on(const SetDigest& input);
  void on(const Join& input);
  void on(const Leave&);
  void on(const Remove& input);
  void on(const Reached& input);
  void on(const Unreached& input);
  void run_timers();
  void forget_old();
  void forget(NodeId id);
  void finish_leaving();
  void excuse(Duration lost);
  void worsen(std::uint32_t by);
  [[nodiscard]] TimePoint deadline() const;
  [[nodiscard]] bool is_member() const { return identity.cluster != ClusterId{}; }
  [[nodiscard]] std::size_t live_count() const { return members.live().size() + 1; }
  [[nodiscard]] const Member* find(NodeId id) const;
  void drop(const char* why, NodeId who);

  // member_update.cc
  // What others say of members; `by_stream`: not by a datagram, whose sender may be anybody.
  void hear(const Update& update, bool by_stream = false);
  void hear_of_self(const MemberUpdate& news);
  // What is known to be true.
  void hear_of_peer(const MemberUpdate& news);
  void adopt(Peer* peer, const MemberUpdate& news, MemberState next);
  void succeed_at_address(const Member& member);
  void meet(Peer& peer);
  void confirm(Peer& peer, NodeId accuser);
  void expire_suspicions();
  // `asked`: these members were asked for; else they are what `from` says unasked.
  void merge(const std::vector<Member>& told, NodeId from, bool asked);
  void forget_usurper(const Alive& alive);
  void learn_gone(const Member& member);
  [[nodiscard]] Update news_of(NodeId id) const;

  // verifying.cc
  void verify(const Update& update, bool by_stream);
  bool ask_subject(NodeId id, Verification& asked);
  void heed_answer(const Datagram& datagram);
  void verified(NodeId id, Incarnation incarnation);
  void stream_refused(ExchangeId stream);
  void verify_turn();
  void conclude_silence(NodeId id);

  // probing.cc
  void probe_turn();
  void start_probe();
  [[nodiscard]] NodeId next_target();
  void widen_probe();
  void conclude_probe();
  void probe_succeeded();
  void answer(const DatagramReceived& input, const Ping& ping);
  void answer(const DatagramReceived& input, const PingRequest& request);
  void answer(const DatagramReceived& input, const Ack& ack);
  void answer(const DatagramReceived& input, const Nack& nack);
  void answer(const DatagramReceived&, const Gossip&) {}
  void relay_turn();
  void add_to_order(NodeId id);
  void tell_accused(const DatagramReceived& ping);

  // dissemination.cc
  // With as much news as fits in `most` bytes.
  void send(const std::string& address, NodeId to, decltype(Datagram::body) body,
            std::size_t most = SIZE_MAX);
  void emit(const std::string& address, NodeId to, Datagram datagram);
  void tell_hosts(const Digest& own);
  void fill(Datagram& datagram, NodeId to, std::size_t most);
  void add_updates(Datagram& datagram, BroadcastQueue::Room& room);
  void spread(NodeId id);
  void wake_gossip();
  void gossip_turn();

  // push_pull.cc
  void sync_turn();
  void seek_turn();
  void ask_seeds();
  [[nodiscard]] bool unseen(const Seed& seed) const;
  ExchangeId exchange(Purpose purpose, const std::string& address, decltype(StreamMessage::body) b);
  [[nodiscard]] StreamMessage message(decltype(StreamMessage::body) body) const;
  [[nodiscard]] decltype(StreamMessage::body) answer_to(const StreamMessage& asked);
  [[nodiscard]] decltype(StreamMessage::body) answer_to_sync(NodeId from, const SyncRequest& sync);
  void on_reply(const Exchange& asked, const StreamMessage& answer);
  void take_reply(const Exchange& asked, const StreamMessage& answer, const SyncReply& reply);
  void expire_exchanges();
  [[nodiscard]] std::vector<Member> everybody() const { return members.list(self, now); }
  [[nodiscard]] SyncRequest sync_request() const;

  const Config config;
  Identity identity;
  base::Prng rng;
  TimePoint now;
  Actions* out = nullptr;  // of the running step

  Member self;
  Stage stage = Stage::kStaying;
  std::uint32_t health = 0;
  Stats stats;
  MemberTable members;
  BroadcastQueue broadcasts;
  DigestTable digests;

  ProbeOrder order;
  std::optional<ProbeRound> round;
  TimePoint probe_at = base::kNever;
  std::uint64_t last_seq = 0;
  std::map<ProbeSeq, Relay> relays;
  std::map<NodeId, Verification> verifications;
  GuestTrust trust{config, self, members, verifications};
  TimePoint verify_at = base::kNever;  // the earliest that is due
  TimePoint catch_up_at;

  TimePoint gossip_at = base::kNever;
  TimePoint gossiped_at;
  bool digests_choose_first = false;

  std::uint64_t last_exchange = 0;
  std::map<ExchangeId, Exchange> exchanges;
  TimePoint sync_at = base::kNever;
  TimePoint seek_at = base::kNever;  // the next try of a seed or of a dead member
  std::vector<Seed> seeds;
  std::optional<JoinRefused> refused;
  bool met_anybody = false;
  bool has_merged = false;  // a list of members that it asked for

  TimePoint forget_at = base::kNever;
  TimePoint leave_ends = base::kNever;
};

}  // namespace brigade::gossip
