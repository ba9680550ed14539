// What a shard's token store is made of, record by record: the units that are persisted, shipped in
// snapshots and compared between replicas.
#pragma once

#include <cstdint>
#include <functional>
#include <optional>
#include <string>
#include <string_view>
#include <variant>

#include "base/result.h"
#include "node/types/commands.h"
#include "node/types/ledger.h"
#include "node/types/reservations.h"

namespace brigade::node {

// One per shard.
struct MetaRecord {
  ShardTime stamp{0};          // the largest shard time applied
  Version config_version;      // index of the last Configure that changed a limit of this shard
  LedgerId swept;              // where the next sweep of buckets goes on (logged_buckets.h)
  Version last_deletion;       // of a limit whose home is this shard
  ClusterVersion version = 1;  // a log begins with this one, whichever program has founded it
  RestoreState restore = {};
  KeySeed seed = {};
  ShardTime calls_forgotten{0};  // calls until then may be billed, and have no record
  friend bool operator==(const MetaRecord&, const MetaRecord&) = default;
};
struct ConfigRecord {
  bucket::LimitSpec spec;
  Version version;
  // Of a strict `per: key` limit from release b7c2029, whose keys shared one bucket in its home
  // shard. Each key starts with this much spent, in every shard (protocol 8.7).
  std::optional<Tokens> spent_by_all = {};
  friend bool operator==(const ConfigRecord&, const ConfigRecord&) = default;
};
using ConfigsByName = std::map<std::string, ConfigRecord, std::less<>>;
// The names of those that are not listed: a list that prunes deletes them.
std::vector<std::string> unlisted(const ConfigsByName& limits,
                                  const std::vector<bucket::LimitSpec>& listed);

struct SessionRecord {
  Account account;
  NodeId node;
  Boot boot;
  std::uint64_t start = 0;
  std::uint64_t attempt = 0;
  base::Duration linger{0};  // how long after its end what it gave may still be used
  friend bool operator==(const SessionRecord&, const SessionRecord&) = default;
};
struct LedgerRecord {
  LedgerId id;
  Ledger ledger;
  friend bool operator==(const LedgerRecord&, const LedgerRecord&) = default;
};
// What may still come back of the acquires without reservation that were charged from then on.
struct Refundable {
  ShardTime from{0};
  Tokens amount;
  friend bool operator==(const Refundable&, const Refundable&) = default;
};
// Of one bucket of a strict limit.
struct StrictRefundsRecord {
  LedgerId id;
  Refundable older;  // until the newer ones begin (strict_limits.cc)
  Refundable newer;
  friend bool operator==(const StrictRefundsRecord&, const StrictRefundsRecord&) = default;
};
// One admitted strict id, while it is remembered (request_ids.h).
struct StrictIdRecord {
  KeyHash id;
  ShardTime applied{0};
  Tokens remaining;
  // From cluster version 10 on.
  bool refused = false;  // a charge did not fit, although `remaining` is not below zero
  Tokens overdraft = {};
  bucket::Drawn drawn = {};
  // Of a quota's call, from kCallsVersion on. Otherwise `call` is 0, and any cost matches.
  std::uint64_t call = 0;  // CallName::number
  Tokens cost = {};        // that was asked for
  CallEnd end = {};
  ToldRequests told = {};
  friend bool operator==(const StrictIdRecord&, const StrictIdRecord&) = default;
};
// The buckets of a limit that the log knows, but for its keys (logged_buckets.h).
struct BucketsRecord {
  std::string limit;
  bool per_key = false;
  bool implicit = false;  // CL.THROTTLE: no configuration declares it
  bool ahead = false;     // its owner spends what was logged as spent before
  // What a key may owe of which an owner knows nothing after a crash.
  Tokens unseen_owed;
  std::int64_t window = 0;  // the latest that has begun
  bucket::KeyBuckets::Base base;
  Tokens allowance = {};         // what any key may have spent beyond its record (protocol 6.15)
  std::int64_t mixed_until = 0;  // see LoggedBuckets::Limit
  friend bool operator==(const BucketsRecord&, const BucketsRecord&) = default;
};
struct BucketRecord {
  LedgerId id;
  bucket::KeyBuckets::Balance balance;
  Tally tally = {};  // the key's, in the table of a declared limit with windows
  friend bool operator==(const BucketRecord&, const BucketRecord&) = default;
};

// A key with terms of its own (protocol 4.9).
struct KeyRecord {
  LedgerId id;
  std::string key;  // as clients write it
  std::optional<bucket::KeyTerms> declared;
  KeyLayers by_hand;
  Version version;  // index of the command that said so
  [[nodiscard]] bool is_empty() const { return !declared && by_hand.empty(); }
  // Those of the highest layer. Nullopt if the key has only a calendar.
  [[nodiscard]] const std::optional<bucket::KeyTerms>& in_force() const;
  // False: the key shares the policy of its plan, or else of its pattern or limit.
  [[nodiscard]] bool has_own_policy() const { return in_force() && in_force()->plan.empty(); }
  friend bool operator==(const KeyRecord&, const KeyRecord&) = default;
};

// What a shard remembers of a node: the newest id that a replica of it had here (ids are not
// used twice), and whether the node was removed from the cluster.
struct NodeRecord {
  NodeId node;
  std::uint16_t generation = 0;
  bool removed = false;
  std::uint32_t order =
      0;  // of its removal, or else of its last replica's end; from kGuestsVersion on
  friend bool operator==(const NodeRecord&, const NodeRecord&) = default;
};

// std::monostate: older builds wrote what nobody needs any more.
using StateRecord = std::variant<MetaRecord, ConfigRecord, std::monostate, SessionRecord,
                                 LedgerRecord, StrictRefundsRecord, StrictIdRecord, SetOverride,
                                 NodeRecord, Reservation, BucketsRecord, BucketRecord, KeyRecord,
                                 SlotMark, LearnedSlots, BanRecord, UsageTableRecord, UsageRecord,
                                 CounterTableRecord, CounterPage, Notice, WindowEntry>;

// The order-preserving name of a record inside its shard: kind byte, then its identity.
std::string record_key(const StateRecord& record);

using RecordVisit = std::function<void(const StateRecord&)>;

// A record as it is stored, under its record_key(). Without a value it is erased.
struct RecordWrite {
  std::string key;
  std::optional<std::string> value = {};
  std::string until = {};  // not empty: all keys from `key` to before this one are erased
};

struct BackupPage;

// Turns commands and records into bytes and back. Stateless; implemented by the wire room. Decoding
// is total: malformed bytes yield false.
class Codec {
 public:
  virtual ~Codec() = default;
  [[nodiscard]] virtual std::string encode(const Command& command) const = 0;
  [[nodiscard]] virtual bool decode(std::string_view bytes, Command& out) const = 0;
  [[nodiscard]] virtual std::string encode(const StateRecord& record) const = 0;
  [[nodiscard]] virtual bool decode(std::string_view bytes, StateRecord& out) const = 0;
  [[nodiscard]] virtual std::string encode_page(const BackupPage& page) const = 0;
  // Also validates the page.
  [[nodiscard]] virtual base::Result<BackupPage> decode_page(std::string_view bytes) const = 0;
};

RecordWrite write_of(const StateRecord& record, const Codec& codec);
// Adds a record to the bytes of a snapshot (base/packed_pairs.h).
void pack_record(const StateRecord& record, const Codec& codec, std::string& bytes);

}  // namespace brigade::node
