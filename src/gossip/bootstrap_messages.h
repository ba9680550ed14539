// What seeds say to each other before there is a cluster. One-way messages to an address; any may
// be lost, repeated or reordered. An initial cluster may exceed a datagram: send them on a stream.
#pragma once

#include <compare>
#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>
#include <variant>
#include <vector>

#include "base/bytes.h"
#include "base/ids.h"
#include "gossip/messages.h"

namespace brigade::gossip {

// Of a longer seed list the first ones by address vote, and the others join: a ballot of all would
// take messages in the square of their number, and wait for the slowest of a hundred machines.
constexpr std::size_t kFoundersMax = 16;
constexpr std::size_t kStoredFoundersMax = 64;  // earlier versions had so many
constexpr std::size_t kSettingsMax = 1024;

// Larger wins; a proposer never uses one twice, crashes included.
struct Ballot {
  std::uint64_t round = 0;
  NodeId proposer;
  friend constexpr auto operator<=>(const Ballot&, const Ballot&) = default;
};

struct Founder {
  NodeId id;
  std::string name;     // <= kNameMax
  std::string address;  // as advertised, <= kAddressMax
  friend bool operator==(const Founder&, const Founder&) = default;
};

// What the ballot is about: the cluster that will exist.
struct InitialCluster {
  ClusterId cluster;
  std::string cluster_name;
  std::vector<Founder> founders;  // ascending ids, not empty, <= kStoredFoundersMax
  Bytes settings;                 // the proposer's, opaque, <= kSettingsMax: shards, replicas
  friend bool operator==(const InitialCluster&, const InitialCluster&) = default;
};

struct Vote {
  Ballot ballot;
  InitialCluster initial_cluster;
  friend bool operator==(const Vote&, const Vote&) = default;
};

enum class BootstrapStage : std::uint8_t {
  kJoining,      // not in its own seed list: waits for a cluster to join
  kFounder,      // in its own seed list, nothing decided yet
  kInitialised,  // belongs to a cluster
};

// "Who are you?" The sender says the same of itself, so one answer serves both.
struct IdentityRequest {
  friend bool operator==(const IdentityRequest&, const IdentityRequest&) = default;
};
struct IdentityReply {
  BootstrapStage stage = BootstrapStage::kJoining;
  ClusterId cluster;                              // when kInitialised
  std::optional<InitialCluster> initial_cluster;  // when it was a founder of that cluster
  friend bool operator==(const IdentityReply&, const IdentityReply&) = default;
};
// Paxos phase 1.
struct Prepare {
  Ballot ballot;
  friend bool operator==(const Prepare&, const Prepare&) = default;
};
struct Promise {
  Ballot ballot;
  std::optional<Vote> accepted;
  friend bool operator==(const Promise&, const Promise&) = default;
};
// Paxos phase 2.
struct Accept {
  Vote vote;
  friend bool operator==(const Accept&, const Accept&) = default;
};
struct Accepted {
  Ballot ballot;
  friend bool operator==(const Accepted&, const Accepted&) = default;
};
// "I promised `promised` already."
struct BallotRejected {
  Ballot promised;
  friend bool operator==(const BallotRejected&, const BallotRejected&) = default;
};
enum class BootstrapObstacle : std::uint8_t {
  kOtherClusterName,   // a seed has another --cluster name
  kNameTaken,          // a seed has our node name
  kTooFewFounders,     // all seeds answered, but they are fewer nodes than expected
  kDifferentClusters,  // seeds belong to different clusters
  kVotedElsewhere,     // we voted for an initial cluster, and a seed belongs to another cluster
};
struct BootstrapRefusal {
  BootstrapObstacle reason = BootstrapObstacle::kOtherClusterName;
  friend bool operator==(const BootstrapRefusal&, const BootstrapRefusal&) = default;
};

struct BootstrapMessage {
  Founder from;
  std::string cluster_name;
  std::variant<IdentityRequest, IdentityReply, Prepare, Promise, Accept, Accepted, BallotRejected,
               BootstrapRefusal>
      body;
  friend bool operator==(const BootstrapMessage&, const BootstrapMessage&) = default;
};

[[nodiscard]] bool well_formed(const BootstrapMessage& message);
[[nodiscard]] bool well_formed(const InitialCluster& initial_cluster);

}  // namespace brigade::gossip
