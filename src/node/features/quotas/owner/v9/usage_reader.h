// Frozen: only for quotas before cluster version 10 (protocol 6.19).
//
// Reads the use of a limit's keys at a shard's leader, which knows what the log has wrong about
// them (protocol 6.16). It changes nothing and keeps no state between pages.
//
// Threads: single-threaded. Valid until the store applies a command.
#pragma once

#include <cstddef>
#include <optional>
#include <string>
#include <vector>

#include "node/owner/prepaid_buckets.h"
#include "node/store/token_store.h"

namespace brigade::node {

class UsageReader {
 public:
  // So many bytes of text count as one more key, and so do so many tables that are searched.
  static constexpr std::size_t kBytesPerKey = 64;
  static constexpr std::size_t kTablesPerKey = 8;

  UsageReader(const TokenStore& store, const PrepaidBuckets& owner, const UsageTables::Table& usage,
              Instant now, Bug bug = Bug::kNone);

  // Looks at the keys from `from` on, until `room` is used up, and adds those that have any use and
  // `at_least` in the present window. Returns the next key, if there is one.
  std::optional<KeyHash> read(const KeyHash& from, std::size_t& room, Tokens at_least,
                              std::vector<UsageRow>& rows) const;
  // Adds a page of a listing to the reply.
  void list(const UsageRequest& request, std::size_t room, UsageReply& reply) const;
  // The row of one key, also if it has no use.
  [[nodiscard]] UsageRow row_of(const KeyHash& key) const;

 private:
  // The first keys from there on: more than `most`, unless there are no more.
  [[nodiscard]] std::vector<KeyHash> keys_from(const KeyHash& from, std::size_t most) const;
  // Null if the limit has patterns, and neither a text nor a bucket tells which one the key has.
  [[nodiscard]] const ConfigRecord* policy_of(const KeyHash& key, std::string_view text) const;
  // What the key has left under `policy`, without credit and unlogged spends.
  [[nodiscard]] Tokens logged_level(const bucket::LimitSpec& policy, const KeyHash& key) const;
  [[nodiscard]] std::string_view text_of(const KeyHash& key, const UsageTables::Entry* entry) const;

  const TokenStore& store_;
  const PrepaidBuckets& owner_;
  const UsageTables::Table& usage_;
  Instant now_;
  Bug bug_;
  std::vector<std::string> groups_;  // the limit's tables, if it has patterns
};

}  // namespace brigade::node
