#include "app/cluster/node_facts.h"

#include <algorithm>
#include <sstream>
#include <utility>
#include <variant>

#include "base/endian.h"
#include "node/types/replica_id.h"
#include "wire/bootstrap_codec.h"
#include "wire/peer_codec.h"

namespace brigade::app {
namespace {

constexpr const char* kNode = "node";
constexpr const char* kStarts = "starts";
constexpr const char* kPromised = "founding.promised";
constexpr const char* kAccepted = "founding.accepted";
constexpr const char* kFounded = "founding.founded";
constexpr const char* kJoined = "founding.joined";
constexpr const char* kInitialClusterRecord = "charter";
constexpr const char* kNames = "members.names";  // an id and a name a line
constexpr const char* kLeft = "left";
constexpr const char* kRejoins = "left.rejoins";
constexpr const char* kAddresses = "members.addresses";  // one a line
constexpr const char* kExpected = "members.expected";
constexpr const char* kHeldSlots = "slots.held";
constexpr const char* kExposedKeys = "keys.exposed";  // an id a line
constexpr const char* kLimitsFile = "limits.file";
constexpr std::uint64_t kOneOwnerBit = std::uint64_t{1} << 63U;  // of the settings

std::string pack(std::uint64_t value) {
  std::string bytes;
  base::append_le(bytes, value);
  return bytes;
}

// The bootstrap counts as a shard's first entry: whoever comes later never finds a log from its
// very beginning, which would lack the founders, but is sent a snapshot.
constexpr raft::EntryId kFirst{.term = raft::Term(1), .index = raft::Index(1)};

class Reading {
 public:
  explicit Reading(const storage::StoredState& contents) : contents_(contents) {}

  [[nodiscard]] const base::Bytes* find(const char* name) const {
    const auto found = contents_.identity.find(name);
    return found == contents_.identity.end() ? nullptr : &found->second;
  }
  void number(const char* name, std::uint64_t& out) {
    if (const base::Bytes* bytes = find(name)) {
      if (bytes->size() == sizeof out) {
        out = base::load_le<std::uint64_t>(bytes->view());
      } else {
        wrong = name;
      }
    }
  }
  template <class T>
  void value(const char* name, base::Result<T> (*decode)(std::string_view), std::optional<T>& out) {
    if (const base::Bytes* bytes = find(name)) {
      if (auto decoded = decode(bytes->view())) {
        out = std::move(decoded).value();
      } else {
        wrong = name;
      }
    }
  }

  std::string wrong;

 private:
  const storage::StoredState& contents_;
};

base::Bytes bytes_of(std::string text) {
  return base::Bytes(std::move(text));
}

// If they cannot be read, the node starts as after a crash.
std::optional<node::SlotsReport> decode_held_slots(const base::Bytes& bytes) {
  const auto frame = wire::decode_frame(bytes.view());
  const auto* message = frame ? std::get_if<node::PeerMessage>(&*frame) : nullptr;
  const auto* report = std::get_if<node::SlotsReport>(message);
  return report != nullptr ? std::optional(*report) : std::nullopt;
}

}  // namespace

base::Bytes encode(const ClusterSettings& settings) {
  return bytes_of(pack((settings.one_owner ? kOneOwnerBit : 0) |
                       std::uint64_t{settings.replicas} << 32U | settings.shards));
}

base::Result<ClusterSettings> decode_settings(std::string_view bytes) {
  ClusterSettings settings;
  if (bytes.size() == sizeof(std::uint64_t)) {
    const auto packed = base::load_le<std::uint64_t>(bytes);
    settings.shards = static_cast<std::uint32_t>(packed);
    settings.replicas = static_cast<std::uint32_t>((packed & ~kOneOwnerBit) >> 32U);
    settings.one_owner = (packed & kOneOwnerBit) != 0;
    if (settings.shards >= 1 && settings.shards <= 1024 && settings.replicas >= 1 &&
        settings.replicas <= 9) {
      return settings;
    }
  }
  return base::Error{"the cluster's settings are malformed"};
}

base::Result<NodeFacts> read_facts(const storage::StoredState& contents) {
  NodeFacts facts;
  Reading reading(contents);
  std::uint64_t id = 0;
  std::uint64_t starts = 0;
  std::optional<gossip::Ballot> promised;
  reading.number(kNode, id);
  reading.number(kStarts, starts);
  reading.number(kExpected, facts.members_expected);
  reading.value(kPromised, wire::decode_ballot, promised);
  reading.value(kAccepted, wire::decode_vote, facts.bootstrap.accepted);
  reading.value(kFounded, wire::decode_initial_cluster, facts.bootstrap.founded);
  reading.value(kInitialClusterRecord, wire::decode_initial_cluster, facts.initial_cluster);
  facts.left = reading.find(kLeft) != nullptr;
  facts.rejoins = reading.find(kRejoins) != nullptr;
  if (const base::Bytes* addresses = reading.find(kAddresses)) {
    std::istringstream lines{std::string(addresses->view())};
    for (std::string line; std::getline(lines, line);) {
      facts.addresses.push_back(line);
    }
  }
  if (const base::Bytes* names = reading.find(kNames)) {
    std::istringstream lines{std::string(names->view())};
    std::uint64_t member = 0;
    for (std::string name; lines >> member && lines.ignore() && std::getline(lines, name);) {
      facts.names.emplace_back(name, base::NodeId(member));
    }
  }
  if (const base::Bytes* keys = reading.find(kExposedKeys)) {
    std::istringstream lines{std::string(keys->view())};
    for (std::uint32_t key = 0; lines >> key;) {
      facts.exposed_keys.emplace_back(key);
    }
  }
  if (const base::Bytes* held = reading.find(kHeldSlots)) {
    facts.held_slots = decode_held_slots(*held);
  }
  if (const base::Bytes* text = reading.find(kLimitsFile)) {
    facts.limits_file = text->view();
  }
  if (const base::Bytes* joined = reading.find(kJoined)) {
    if (joined->size() == 2 * sizeof(std::uint64_t)) {
      facts.bootstrap.joined =
          base::ClusterId{base::load_le<std::uint64_t>(joined->view()),
                          base::load_le<std::uint64_t>(joined->view().substr(8))};
    } else {
      reading.wrong = kJoined;
    }
  }
  if (!reading.wrong.empty() || (id == 0 && !contents.identity.empty())) {
    return base::Error{"the data directory's fact \"" +
                       (reading.wrong.empty() ? std::string(kNode) : reading.wrong) +
                       "\" is malformed: it is damaged, or of another version of brigade"};
  }
  facts.id = base::NodeId(id);
  facts.starts = static_cast<std::uint32_t>(starts);
  facts.bootstrap.promised = promised.value_or(gossip::Ballot{});
  return facts;
}

std::vector<storage::IdentityWrite> started(base::NodeId id, std::uint32_t starts) {
  return {{.name = kNode, .value = bytes_of(pack(id.value()))},
          {.name = kStarts, .value = bytes_of(pack(starts))},
          {.name = kHeldSlots, .value = {}}};
}

std::vector<storage::IdentityWrite> stopped(const node::SlotsReport& held_slots) {
  return {{.name = kHeldSlots, .value = bytes_of(wire::encode(node::PeerMessage(held_slots)))}};
}

std::vector<storage::IdentityWrite> voted(const gossip::BootstrapRecord& record) {
  std::vector<storage::IdentityWrite> writes;
  writes.push_back({.name = kPromised, .value = bytes_of(wire::encode(record.promised))});
  if (record.accepted) {
    writes.push_back({.name = kAccepted, .value = bytes_of(wire::encode(*record.accepted))});
  }
  if (record.founded) {
    writes.push_back({.name = kFounded, .value = bytes_of(wire::encode(*record.founded))});
  }
  if (record.joined != base::ClusterId()) {
    writes.push_back(
        {.name = kJoined, .value = bytes_of(pack(record.joined.high) + pack(record.joined.low))});
  }
  return writes;
}

std::vector<storage::IdentityWrite> became_member(const gossip::InitialCluster& initial_cluster) {
  return {{.name = kInitialClusterRecord, .value = bytes_of(wire::encode(initial_cluster))}};
}

std::vector<storage::IdentityWrite> exposed(const std::vector<secure::KeyId>& keys) {
  std::string lines;
  for (const secure::KeyId key : keys) {
    lines += std::to_string(key.value()) + '\n';
  }
  return {{.name = kExposedKeys, .value = bytes_of(lines)}};
}

bool learn_exposed(std::vector<secure::KeyId>& known, const std::vector<secure::KeyId>& keys,
                   const secure::KeyRing& own) {
  if (std::ranges::all_of(keys,
                          [&](secure::KeyId id) { return std::ranges::contains(known, id); })) {
    return false;
  }
  std::erase_if(known, [&](secure::KeyId id) {
    return own.find(id) == nullptr || std::ranges::contains(keys, id);
  });
  known.append_range(keys);
  return true;
}

bool has_any(const secure::KeyRing& own, const std::vector<secure::KeyId>& keys) {
  return std::ranges::any_of(keys, [&](secure::KeyId id) { return own.find(id) != nullptr; });
}

std::vector<storage::IdentityWrite> left_for_good() {
  return {{.name = kLeft, .value = bytes_of(pack(1))}};
}

std::vector<storage::IdentityWrite> left_to_rejoin() {
  std::vector<storage::IdentityWrite> writes = left_for_good();
  writes.push_back({.name = kRejoins, .value = bytes_of(pack(1))});
  return writes;
}

storage::CommitBatch forget_former_node(storage::StoredState& contents, base::NodeId new_id,
                                        base::ClusterId cluster) {
  storage::CommitBatch turn;
  for (const auto& [shard, group] : std::exchange(contents.groups, {})) {
    turn.groups.push_back({.group = shard, .drop = true});
  }
  for (const auto& [name, value] : contents.identity) {
    if (name != kInitialClusterRecord && name != kAddresses) {
      turn.identity.push_back({.name = name, .value = {}});
    }
  }
  for (const auto& writes : {started(new_id, 0), voted({.joined = cluster})}) {
    turn.identity.insert(turn.identity.end(), writes.begin(), writes.end());
  }
  for (const storage::IdentityWrite& write : turn.identity) {
    contents.identity.erase(write.name);
    if (!write.value.empty()) {
      contents.identity.emplace(write.name, write.value);
    }
  }
  return turn;
}

std::vector<storage::IdentityWrite> applied_limits(std::string text) {
  return {{.name = kLimitsFile, .value = bytes_of(std::move(text))}};
}

std::vector<storage::IdentityWrite> expects(std::uint64_t members) {
  return {{.name = kExpected, .value = bytes_of(pack(members))}};
}

std::vector<storage::IdentityWrite> met(const std::vector<std::string>& addresses) {
  std::string lines;
  for (const std::string& address : addresses) {
    lines += address + '\n';
  }
  return {{.name = kAddresses, .value = bytes_of(std::move(lines))}};
}

std::vector<storage::IdentityWrite> met(const MemberNames& names) {
  std::string lines;
  for (const auto& [name, id] : names) {
    lines += std::to_string(id.value()) + ' ' + name + '\n';
  }
  return {{.name = kNames, .value = bytes_of(std::move(lines))}};
}

bool learn_name(MemberNames& names, const std::string& name, base::NodeId id) {
  constexpr std::size_t kNamesMax = 1024;
  if (std::ranges::find(names, std::pair(name, id)) != names.end()) {
    return false;
  }
  std::erase_if(names, [&](const auto& one) { return one.first == name || one.second == id; });
  if (names.size() >= kNamesMax) {
    names.erase(names.begin());
  }
  names.emplace_back(name, id);
  return true;
}

std::vector<base::NodeId> first_voters(const gossip::InitialCluster& initial_cluster,
                                       const ClusterSettings& settings, std::uint32_t shard) {
  const std::size_t founders = initial_cluster.founders.size();
  std::vector<base::NodeId> voters;
  for (std::size_t i = 0; i < std::min<std::size_t>(settings.replicas, founders); ++i) {
    voters.push_back(initial_cluster.founders[(shard + i) % founders].id);
  }
  return voters;
}

std::vector<storage::GroupBatch> first_groups(const gossip::InitialCluster& initial_cluster,
                                              const ClusterSettings& settings, base::NodeId self) {
  std::vector<storage::GroupBatch> groups;
  for (std::uint32_t shard = 0; shard < settings.shards; ++shard) {
    const auto voters = first_voters(initial_cluster, settings, shard);
    if (std::find(voters.begin(), voters.end(), self) == voters.end()) {
      continue;
    }
    raft::ConfState conf;
    for (const base::NodeId voter : voters) {
      conf.voters.insert(node::replica_id(voter, 0));
    }
    groups.push_back(
        {.group = base::ShardId(shard),
         .hard = raft::HardState{.term = kFirst.term, .vote = {}, .commit = kFirst.index},
         .install = storage::Install{.mark = {.last = kFirst, .conf = conf}, .records = {}}});
  }
  return groups;
}

}  // namespace brigade::app
