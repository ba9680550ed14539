// The first words on every connection between nodes: who is there, and whether both may go on.
//
//   hello   := magic oldest newest purpose flags cluster node boot name-size address-size name
//              address connection rest
//   magic   := "BRGD"          oldest, newest, name-size, address-size := u16
//   purpose := u8, Purpose     flags := u8: 1 when a cluster id is given
//   cluster := u64 u64, zero without one     node := u64     boot := u64 u64
//   connection := u64, or nothing where it is zero
//   rest    := whatever later versions add; ignored
//   refusal := code reason     code := u8, Refusal     reason := text to the end
//   All integers are little-endian.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

#include "base/ids.h"
#include "node/types/versions.h"

namespace brigade::net {

// The `oldest` of a node that stores no shard, or only new ones.
constexpr std::uint16_t kAnyProtocol = 1;
constexpr std::uint16_t kNewestProtocol = node::kNewestVersion;

// What a connection is for: a lane of a link, or one question and its answer.
enum class Purpose : std::uint8_t { kUrgent = 1, kBulk = 2, kExchange = 3, kControl = 4 };

struct Handshake {
  std::uint16_t oldest = kAnyProtocol;  // the highest cluster version of its shards
  std::uint16_t newest = kNewestProtocol;
  Purpose purpose = Purpose::kUrgent;
  std::optional<base::ClusterId> cluster;  // none: not a member of one yet
  base::NodeId node;                       // never zero
  base::Boot boot;
  std::string name;        // at most kMaxName bytes
  std::string advertised;  // "host:port" for others, at most kMaxAddress bytes
  // A number that only the two ends of this connection know. Anybody may greet as any node; the
  // node itself is asked whether it opened the connection with this number. Zero: none.
  std::uint64_t connection = 0;
  bool guest = false;

  static constexpr std::size_t kMaxName = 256;
  static constexpr std::size_t kMaxAddress = 320;
  friend bool operator==(const Handshake&, const Handshake&) = default;
};

enum class Refusal : std::uint8_t {
  kMalformed = 1,
  kProtocol = 2,    // no version that both speak
  kCluster = 3,     // of another cluster
  kSameNode = 4,    // the node id is this node's own: a copied data directory
  kOtherNode = 5,   // somebody else answers at this address now
  kTurnedAway = 6,  // by the layers above; the reason says why
  kBusy = 7,        // at a bound on connections; try again later
  kDoubled = 8,     // another process with this node id speaks here: a copied data directory
  kItself = 9,      // this very process
  // About the keys file. These are said in the clear, so anybody may have said them.
  kNoKeys = 10,      // this node has none
  kOtherKeys = 11,   // it does not have the one that was offered
  kInTheClear = 12,  // they have none, and this node does not speak in the clear
};

struct Refused {
  Refusal code = Refusal::kMalformed;
  std::string reason;  // for the person who reads the log, at most kMaxReason bytes
  static constexpr std::size_t kMaxReason = 1024;
};

std::string encode(const Handshake& hello);
std::string encode(const Refused& refused);
// Malformed bytes yield nothing.
std::optional<Handshake> decode_hello(std::string_view bytes);
std::optional<Refused> decode_refused(std::string_view bytes);

// Whether a refusal's reason, or an error that ends with one, says that the peer's cluster cannot
// be upgraded node by node.
bool needs_full_restart(std::string_view reason);
// Whether a refusal's reason says that the program of this node is too old for its cluster.
bool calls_too_old(std::string_view reason, const std::string& name);

// What is said of two processes with one node id.
std::string duplicate_id(const Handshake& one, const Handshake& other);

// Whether `mine` goes on with `theirs`. `expected`: the node that was dialled, zero: anyone.
std::optional<Refused> judge(const Handshake& mine, const Handshake& theirs, base::NodeId expected);

}  // namespace brigade::net
