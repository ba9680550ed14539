// A shard's log with each entry's answer and the records that it must change, as a release wrote
// them.
//
// Its file is compressed with gzip, and holds pairs (base/packed_pairs.h): "entry" with a command,
// followed by "+KEY" with each changed record, "-KEY" for each erased one, and "outcome" and
// "calls" with its Answer.
#pragma once

#include <cstddef>
#include <cstdint>
#include <map>
#include <optional>
#include <string>
#include <vector>

#include "base/result.h"
#include "node/store/token_store.h"

namespace brigade::compat {

// Every log is that of the first of two shards, so that some limits are copies.
constexpr node::ShardId kShard{0};
constexpr std::uint32_t kShards = 2;

// Encoded records by their keys. Without a value a record is erased.
using Records = std::map<std::string, std::optional<std::string>>;

// What the store answered to a command. Logs before that of cluster version 11 have none.
struct Answer {
  // A ProposeReply. Of a refusal's text it keeps only what programs read.
  std::string outcome = {};
  std::string calls = {};  // the fields of each StrictAnswer that a ProposeReply lacks
};

struct Entry {
  std::string command = {};  // empty: the first entry of a term
  Records changes = {};
  Answer answer = {};
};
using Log = std::vector<Entry>;  // from index 1 on

[[nodiscard]] base::Result<Log> read_log(const std::string& path);
[[nodiscard]] bool write_log(const Log& log, const std::string& path);

// Applies an entry as a replica does, and returns what it writes and answers. Nothing: it cannot be
// decoded. Each replica arranges its pages of counters in its own way, so those go to `pages`, and
// the result has a page of its own for each counter in them.
std::optional<Entry> apply_entry(node::TokenStore& store, std::uint64_t index,
                                 const std::string& command, Records& pages);

struct Replay {
  std::size_t restart_every = 0;  // entries between restarts from the recorded records; 0: none
  node::Bug bug = node::Bug::kNone;
};
// Names the first entry at which this program's records or answer differ; empty if none does. Both
// are compared by their values, so a new field makes no difference while it has its default.
[[nodiscard]] std::string first_difference(const Log& log, const Replay& replay = {});

}  // namespace brigade::compat
