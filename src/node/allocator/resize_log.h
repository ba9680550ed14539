// The last change that a shard's leader made to each share, and why, for `brigade explain`. No
// decision depends on it.
//
// Threads: single-threaded (owner: allocator, or the replica after its term). Limits: one entry for
// each share.
#pragma once

#include <map>
#include <optional>
#include <string>
#include <vector>

#include "node/allocator/share_division.h"
#include "node/store/token_store.h"
#include "node/types/history_reports.h"

namespace brigade::node {

// What the leader knew when it planned a step.
struct ResizeFacts {
  const bucket::SizingSpec& sizing;
  const Ledger& ledger;  // before the step
  const Target& target;
  const PlannedShare& planned;
};
// Requires: `step` grows or shrinks this account's share.
[[nodiscard]] ShareResize resize_of(const ShareChange& step, Account account,
                                    const ResizeFacts& facts);

class ResizeLog {
 public:
  // A share moves in steps. Those that follow each other so soon are told as one resize.
  static constexpr base::Duration kOneMove = base::seconds(1);

  void proposed(const std::string& limit, Account account, const ShareResize& resize);
  // The step that was proposed last has been applied to this ledger.
  void applied(const std::string& limit, Account account, const Ledger& ledger,
               base::TimePoint now);
  // Takes over the entries of a later term.
  void add(const ResizeLog& later);
  void forget(const std::string& limit) { limits_.erase(limit); }
  // Forgets the shares that are gone, or that another leader has changed since.
  void forget_outdated(const TokenStore& store);

  // Only of the shares that have not changed since. `ledger`: the limit's, as it is now.
  [[nodiscard]] std::vector<ShareResize> last(const std::string& limit, const Ledger& ledger,
                                              base::TimePoint now) const;

 private:
  struct Entry {
    std::optional<ShareResize> proposed;
    ShareResize last;
    Epoch epoch;  // of the share after `last`; zero: there is none yet
    base::TimePoint at;

    [[nodiscard]] bool is_current(const Ledger& ledger, Account account) const;
  };

  std::map<std::string, std::map<Account, Entry>> limits_;
};

}  // namespace brigade::node
