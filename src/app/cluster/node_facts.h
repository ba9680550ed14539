// What a data directory says of its node, as facts of storage: who it is, how often it was started,
// how it voted while its cluster was founded, which cluster it belongs to, and where the others
// are.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "base/bytes.h"
#include "base/ids.h"
#include "base/result.h"
#include "gossip/bootstrap.h"
#include "node/types/messages.h"
#include "secure/key_ring.h"
#include "storage/commit_batch.h"

namespace brigade::app {

// What a cluster was founded with, in InitialCluster::settings.
struct ClusterSettings {
  std::uint32_t shards = 16;   // 1..1024
  std::uint32_t replicas = 3;  // 1..9 voters per shard; fewer when there are fewer founders
  bool one_owner = false;      // as in node::KeySeed
};
base::Bytes encode(const ClusterSettings& settings);
base::Result<ClusterSettings> decode_settings(std::string_view bytes);

// Each name once, with its latest holder. Those that were learnt last come last.
using MemberNames = std::vector<std::pair<std::string, base::NodeId>>;

struct NodeFacts {
  base::NodeId id;           // zero: the directory is new
  std::uint32_t starts = 0;  // of processes, the present one not included
  gossip::BootstrapRecord bootstrap;
  std::optional<gossip::InitialCluster> initial_cluster;  // of the cluster it is a member of
  bool left = false;                                      // that cluster, for good
  bool rejoins = false;  // it left because it was stopped: the next start joins as a new node
  std::vector<std::string> addresses;  // where other members were last: a hint, may be outdated
  std::uint64_t members_expected = 0;  // as in NodeConfig
  std::optional<node::SlotsReport> held_slots;  // of the last process, if it stopped cleanly
  std::optional<std::string> limits_file;       // the text of --limits that was last applied
  MemberNames names;                            // of other members
  std::vector<secure::KeyId> exposed_keys;      // cluster keys that guests have had
};

// An error names the fact that makes no sense: the directory is damaged or of another version.
base::Result<NodeFacts> read_facts(const storage::StoredState& contents);

// This process is the `starts`-th of node `id`. It takes the held slots out of the directory.
std::vector<storage::IdentityWrite> started(base::NodeId id, std::uint32_t starts);
std::vector<storage::IdentityWrite> stopped(const node::SlotsReport& held_slots);
std::vector<storage::IdentityWrite> voted(const gossip::BootstrapRecord& record);
std::vector<storage::IdentityWrite> became_member(const gossip::InitialCluster& initial_cluster);
std::vector<storage::IdentityWrite> left_for_good();
std::vector<storage::IdentityWrite> left_to_rejoin();
// Makes a directory whose node left that of a new member of the same cluster. Removes the replicas,
// their tombstones and the bootstrap votes from `contents`; the same on disk is what is returned.
storage::CommitBatch forget_former_node(storage::StoredState& contents, base::NodeId new_id,
                                        base::ClusterId cluster);
std::vector<storage::IdentityWrite> applied_limits(std::string text);
std::vector<storage::IdentityWrite> expects(std::uint64_t members);
std::vector<storage::IdentityWrite> met(const std::vector<std::string>& addresses);
std::vector<storage::IdentityWrite> met(const MemberNames& names);
std::vector<storage::IdentityWrite> exposed(const std::vector<secure::KeyId>& keys);
// Adds the keys of a guest, and drops those that `own` no longer has. Returns whether any is news.
bool learn_exposed(std::vector<secure::KeyId>& known, const std::vector<secure::KeyId>& keys,
                   const secure::KeyRing& own);
bool has_any(const secure::KeyRing& own, const std::vector<secure::KeyId>& keys);
// Returns whether that is news. Beyond a bound, the oldest name goes.
bool learn_name(MemberNames& names, const std::string& name, base::NodeId id);

// Shard s of a cluster with founders f0..fn-1 (by ascending id) is voted on by f[s], f[s+1], ...
std::vector<base::NodeId> first_voters(const gossip::InitialCluster& initial_cluster,
                                       const ClusterSettings& settings, std::uint32_t shard);
// What a founder holds of every shard that it votes in before the first entry.
std::vector<storage::GroupBatch> first_groups(const gossip::InitialCluster& initial_cluster,
                                              const ClusterSettings& settings, base::NodeId self);

}  // namespace brigade::app
