// What a shard's leader has lent of the keys that it decides: token leases to nodes that are asked
// for a key all the time (protocol 5).
//
// Each key has its own table of leases. Its bucket never has more than its size less what is out
// (L2): it is cut to that whenever it is touched, which may lose tokens and never adds one. Leases
// end within the leader's authority (L5) and are forgotten with it.
//
// Threads: single-threaded (owner: InMemoryBuckets). Limits: kKeysMax keys with leases, kStoppedMax
// keys that lend nothing for a while; beyond, nothing is lent.
#pragma once

#include <cstddef>
#include <cstdint>
#include <string>
#include <string_view>
#include <unordered_map>
#include <vector>

#include "base/time.h"
#include "bucket/key_buckets.h"
#include "bucket/token_lease.h"
#include "node/types/injected_bugs.h"
#include "node/types/messages.h"

namespace brigade::node {

class KeyLender {
 public:
  static constexpr std::size_t kKeysMax = 4096;
  static constexpr std::size_t kStoppedMax = 65'536;
  // At most this part of a key's level goes out at a time, and at most this part of its size is
  // out. The rest stays for nodes that ask too rarely to hold a lease.
  static constexpr bucket::Permille kMostAtOnce = 500;
  static constexpr bucket::Permille kMostOut = 500;

  // What a key's limit permits now.
  struct Offer {
    Tokens reserve;               // stays in the bucket
    Duration lasts{0};            // within the authority, on any clock; zero: nothing is lent
    std::string_view table = {};  // that has the key's bucket; empty: its limit's
  };

  // `term`: never the same for two terms of one shard.
  KeyLender(std::uint64_t term, Drift drift, Bug bug);

  // Goes before whatever is done with a key's bucket. Null: its limit is gone.
  void touch(bucket::KeyBuckets* keys, const KeyHash& key, TimePoint now) {
    if (!keys_.empty()) {
      settle(keys, key, now);
    }
  }
  // The same request has the same lease while that is out (L6).
  LeaseReply lend(NodeId holder, const LeaseRequest& request, const Offer& offer,
                  bucket::KeyBuckets& keys, TimePoint now);
  // What a holder says of its leases: spent ones free their room, returned ones bring tokens.
  void hear(NodeId holder, const KeyHash& key, const std::vector<bucket::LeaseReport>& reports,
            bucket::KeyBuckets& keys, TimePoint now);

  // What is out of this key, leases that have ended since the last touch included.
  [[nodiscard]] Tokens out(const KeyHash& key) const;
  // The bucket that the key's leases came from. `ledger` if it has none.
  [[nodiscard]] LedgerId bucket_of(const LedgerId& ledger) const;
  // The most that the key's bucket may have beside that. May be below zero.
  [[nodiscard]] Tokens ceiling(const KeyHash& key, Tokens size) const {
    return bug_ == Bug::kLeaseNotCounted ? size : size - out(key);
  }
  // Keys of which a lease has ended: to be touched.
  [[nodiscard]] std::vector<LedgerId> ended(TimePoint now) const;

  // Lends nothing of this key, or of any, until then (slow line).
  void stop(const KeyHash& key, TimePoint until);
  void stop_all(TimePoint until) { all_stopped_until_ = until; }
  void sweep(TimePoint now);

  [[nodiscard]] bool empty() const { return keys_.empty(); }
  void check_invariants() const;

 private:
  struct Lent {
    std::string limit;
    bucket::GivenLeases leases;
  };
  using Keys = std::unordered_map<KeyHash, Lent, base::KeyHashed>;

  void settle(bucket::KeyBuckets* keys, const KeyHash& key, TimePoint now);
  [[nodiscard]] bool stopped(const KeyHash& key, TimePoint now) const;
  [[nodiscard]] bool has_room(const KeyHash& key) const;
  bucket::GivenLeases& leases_of(const LedgerId& id);
  const bucket::GivenLeases::Lease* give(NodeId holder, const LeaseRequest& request,
                                         const Offer& offer, bucket::KeyBuckets& keys,
                                         TimePoint now);

  Drift drift_;
  Bug bug_;
  std::uint64_t next_table_;  // numbers its leases from here
  TimePoint all_stopped_until_ = TimePoint::min();
  Keys keys_;  // none without a lease
  std::unordered_map<KeyHash, TimePoint, base::KeyHashed> stopped_;
};

}  // namespace brigade::node
