// Frozen: only for quotas before cluster version 10 (protocol 6.19).
//
// What a leader adds to its SpendAhead entries so that use can be listed (protocol 6.16): the text
// of each new key, and at the end of a window what the log has wrong about its active keys.
//
// Threads: single-threaded (owner: PrepaidBuckets). Limits: kWaitingBytesMax of texts wait for the
// log; a key beyond that shows its hash until it is used again.
#pragma once

#include <cstddef>
#include <string>
#include <string_view>
#include <unordered_map>

#include "node/owner/held_requests.h"
#include "node/store/token_store.h"

namespace brigade::node {

class PrepaidBuckets;

class UsageNotes {
 public:
  static constexpr std::size_t kWaitingBytesMax = std::size_t{16} << 20U;
  // Of one entry.
  static constexpr std::size_t kTextBytesMax = std::size_t{512} << 10U;
  static constexpr std::size_t kCorrectionsMax = 8192;

  explicit UsageNotes(const TokenStore& store) : store_(store) {}

  // The key spends. `table` is its limit's name, or that of its table of buckets.
  void spends(std::string_view table, const KeyHash& key, std::string_view text) {
    if (!text.empty() && store_.buckets().usage().lacks_text(table, key)) {
      keep(table, key, text);
    }
  }
  // Completes an entry of `owner` whose spends are final.
  void add_to(SpendAhead& command, const HeldRequests& waiting, const PrepaidBuckets& owner,
              Instant now);
  // A text that is not logged yet; empty if there is none.
  [[nodiscard]] std::string_view text_of(const KeyHash& key) const;
  [[nodiscard]] std::size_t waiting_bytes() const { return waiting_bytes_; }
  void applied(const SpendAhead& command);

 private:
  void keep(std::string_view table, const KeyHash& key, std::string_view text);
  void forget(const KeyHash& key);
  void add_texts(SpendAhead& command);
  void add_left_over(SpendAhead& command, const PrepaidBuckets& owner);
  void add_corrections(SpendAhead& command, const PrepaidBuckets& owner, Instant now) const;

  const TokenStore& store_;
  std::unordered_map<KeyHash, KeyText, base::KeyHashed> waiting_;
  std::size_t waiting_bytes_ = 0;
  std::size_t entry_bytes_ = 0;
  base::TimePoint next_review_{};
};

}  // namespace brigade::node
