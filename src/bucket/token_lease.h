// Token leases (protocol 5.1): a giver takes tokens out of its bucket and lends them for a short
// time. It counts a lease against the size of its own bucket until the lease is reported or has
// expired, so the holder needs no room for it.
//
// These tables move no tokens: the owner of the bucket does what they answer. Both sides name a
// lease by the giver's number.
//
// Threads: single-threaded (owner: node). Limits: kMost leases in each table.
#pragma once

#include <cstddef>
#include <cstdint>
#include <map>
#include <set>
#include <utility>
#include <vector>

#include "base/ids.h"
#include "base/time.h"
#include "base/tokens.h"
#include "bucket/limit_spec.h"

namespace brigade::bucket {

// A rule that is left out, for tests that must notice it.
enum class LeaseBug : std::uint8_t {
  kNone,
  kReportsAdded,    // L7: what a report says is added to what an earlier one said
  kRequestNamed,    // L8: a lease has the number of the request that it answers
  kReturnedTokens,  // L9: tokens that are returned can still be spent
};

// What became of a lease so far: totals, so that a report may come twice or late (L7).
struct LeaseReport {
  std::uint64_t lease = 0;  // the giver's number (L8)
  base::Tokens spent;
  base::Tokens returned;
  friend bool operator==(const LeaseReport&, const LeaseReport&) = default;
};

// The giver's table.
class GivenLeases {
 public:
  static constexpr std::size_t kMost = 4096;

  struct Lease {
    std::uint64_t number = 0;
    base::NodeId holder;
    std::uint64_t request = 0;  // the holder's number of the request that it answers
    base::Tokens amount;
    base::Tokens spent;
    base::Tokens returned;
    base::Duration lasts{0};  // as its holder is told, from the first send of its request on
    base::TimePoint ends;     // slow line: the holder's time is over for certain (L4)
    // What is still out.
    [[nodiscard]] base::Tokens rest() const { return amount - spent - returned; }
  };

  // Numbers count from `first`; no two tables may ever use the same.
  explicit GivenLeases(std::uint64_t first, LeaseBug bug = LeaseBug::kNone)
      : next_(first), bug_(bug) {}

  // The lease that answered this request, if it is still out: the answer is the same again (L6).
  [[nodiscard]] const Lease* answer_to(base::NodeId holder, std::uint64_t request) const;
  [[nodiscard]] bool full() const { return leases_.size() >= kMost; }
  // Enters a lease and numbers it. Requires: !full(), amount > 0, no lease for this request.
  const Lease& give(Lease lease);

  struct Freed {
    base::Tokens room;    // counts no more against the giver's size
    base::Tokens tokens;  // of it, what comes back; never above room
  };
  // Takes over what a holder says of its lease. Nothing is freed by a lease that is not out.
  Freed report(base::NodeId holder, const LeaseReport& report);
  // Forgets the leases that have expired. Returns the room that they took: their tokens are gone
  // (L10).
  base::Tokens expire(base::TimePoint now);
  // All of them are void: the session of the giver's bucket is over.
  void clear();

  [[nodiscard]] bool empty() const { return leases_.empty(); }
  // What all leases still take of the giver's size.
  [[nodiscard]] base::Tokens out() const { return out_; }
  // When the next lease expires; kNever without any.
  [[nodiscard]] base::TimePoint next_end() const {
    return ends_.empty() ? base::kNever : ends_.begin()->first;
  }
  void check_invariants() const;

 private:
  using Leases = std::map<std::uint64_t, Lease>;

  void erase(Leases::iterator lease);

  std::uint64_t next_;
  LeaseBug bug_;
  Leases leases_;                                                            // by number
  std::map<std::pair<base::NodeId, std::uint64_t>, std::uint64_t> answers_;  // by request
  std::set<std::pair<base::TimePoint, std::uint64_t>> ends_;
  base::Tokens out_;
};

// The holder's table.
class HeldLeases {
 public:
  static constexpr std::size_t kMost = 1024;

  struct Lease {
    base::NodeId giver;
    std::uint64_t number = 0;
    base::Tokens amount;
    base::Tokens left;
    base::TimePoint until;  // fast line: nothing of it is spent from then on (L3)
    // The part of a bucket that is kept from the class it was lent to: classes from which more is
    // kept may not use it (L17).
    Permille reserve = 0;
    bool urgent = false;  // the giver lacks the room that this lease takes
  };

  explicit HeldLeases(LeaseBug bug = LeaseBug::kNone) : bug_(bug) {}

  // Requires: amount == left > 0. A table that is full drops the lease: it expires unused.
  void add(const Lease& lease);
  // Forgets leases that are over. Goes before every use.
  void expire(base::TimePoint now) {
    if (now >= next_end_) {
      forget_ended(now);
    }
  }
  // What a class from which this part is kept may spend.
  [[nodiscard]] base::Tokens available(Permille reserve) const {
    return reserve == 0 ? left_ : available_to_class(reserve);
  }

  struct Payment {
    base::Tokens amount;
    base::TimePoint until = base::kNever;  // fast line: the earliest end of what was used
  };
  // Spends up to `cost`, the oldest lease first.
  Payment spend(base::Tokens cost, Permille reserve);
  // Gives up the leases that end by then, before anybody is told (L9).
  void give_up(base::TimePoint by = base::kNever);

  struct Reports {
    base::NodeId giver;
    std::vector<LeaseReport> reports;
  };
  // What this giver has not been told: of leases that are used up or given up.
  std::vector<LeaseReport> take_reports(base::NodeId giver);
  // The same of all givers that lack room, or to whom tokens go back.
  std::vector<Reports> take_urgent();
  [[nodiscard]] bool has_urgent() const { return !urgent_.empty(); }
  [[nodiscard]] bool has_unreported() const { return !finished_.empty(); }
  // From now on take_urgent() has all that givers have not been told.
  void make_urgent() {
    for (const auto& [giver, leases] : finished_) {
      urgent_.insert(giver);
    }
  }

  [[nodiscard]] bool empty() const { return leases_.empty(); }
  [[nodiscard]] const std::vector<Lease>& leases() const { return leases_; }
  void check_invariants() const;

 private:
  struct Finished {
    LeaseReport report;
    base::TimePoint until;  // fast line: the giver will have forgotten the lease soon after
  };

  [[nodiscard]] base::Tokens available_to_class(Permille reserve) const;
  void forget_ended(base::TimePoint now);
  void finish(const Lease& lease);

  LeaseBug bug_;
  base::TimePoint next_end_ = base::kNever;  // of a lease, or of a report's use
  std::vector<Lease> leases_;                // in order of arrival
  base::Tokens left_;                        // of all
  std::map<base::NodeId, std::vector<Finished>> finished_;
  std::set<base::NodeId> urgent_;  // givers that should hear soon
};

}  // namespace brigade::bucket
