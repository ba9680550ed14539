// Frozen: only for quotas before cluster version 10 (protocol 6.19).
//
// What a leader does for quotas that are still buckets. Other folders reach this one only through
// this class. Today's quotas are in ../quota_owner.h.
//
// Threads: single-threaded (owner: PrepaidBuckets).
#pragma once

#include <cstddef>
#include <optional>
#include <vector>

#include "node/features/quotas/owner/v9/calendar_windows.h"
#include "node/features/quotas/owner/v9/usage_notes.h"
#include "node/owner/key_moves.h"

namespace brigade::node {

class BucketQuotas {
 public:
  // `store` and `owner` must outlive this.
  BucketQuotas(const TokenStore& store, const PrepaidBuckets& owner, Bug bug, Instant now)
      : store_(store), owner_(owner), bug_(bug), windows_(store, bug, now), notes_(store) {}

  [[nodiscard]] CalendarWindows& windows() { return windows_; }
  [[nodiscard]] const CalendarWindows& windows() const { return windows_; }
  [[nodiscard]] UsageNotes& notes() { return notes_; }
  [[nodiscard]] const UsageNotes& notes() const { return notes_; }

  // A move brings its new table up to the window of its old one (G4). This adds that window to the
  // entry, so that use is corrected and the allowance refilled as for any other window (U3).
  // Requires: `spends` has only windows so far.
  void add_windows_of_moves(const KeyMoves& moves, std::vector<AheadSpend>& spends) const;
  // Adds a page of a listing to the reply.
  void list(const UsageTables::Table& usage, const UsageRequest& request, std::size_t room,
            Instant now, UsageReply& reply) const;
  // Adds the rows for a backup, until `room` is used up. Returns the next key, if there is one.
  std::optional<KeyHash> save(const UsageTables::Table& usage, const KeyHash& from,
                              std::size_t& room, Instant now, std::vector<UsageRow>& rows) const;

 private:
  const TokenStore& store_;
  const PrepaidBuckets& owner_;
  Bug bug_;
  CalendarWindows windows_;
  UsageNotes notes_;
};

}  // namespace brigade::node
