// The calls that the owner of a quota keeps: how they are counted and settled
// (protocol 6.27). The log does this for a strict quota, and the leader for another.
#pragma once

#include <algorithm>
#include <cstdint>
#include <optional>

#include "bucket/bill.h"
#include "node/types/decision.h"
#include "node/types/reservations.h"
#include "node/types/versions.h"

namespace brigade::node {

// One key of a quota, with a counter that the caller stores afterwards.
struct QuotaKey {
  const CounterTableRecord& table;
  const bucket::LimitSpec& policy;
  const KeyHash& key;
  bucket::Counter& counter;
  ClusterVersion version = kNewestVersion;
  Bug bug = {};
  std::int64_t wall_ms = 0;  // of a settlement

  [[nodiscard]] bucket::Bill bill(const Reservations& reservations) const;
  // Counts a request. With `keeps`, its cost stays open. Returns the part that nothing has taken.
  Tokens count(const Reservations& reservations, Tokens cost, bucket::Counting counting, bool keeps,
               bucket::CounterMark& made) const;
  // Counts a reported call that took nothing, and whose estimate was `cost`.
  void count_reported(const Reservations& reservations, Tokens cost, const UseReport& report,
                      bool only_counts) const;
  // The same for one that may be counted already: it adds to the error.
  void doubt_reported(const Reservations& reservations, Tokens cost,
                      const UseReport& report) const {
    bill(reservations).add_error(std::max(cost, report.used), has_ended(report));
  }
  [[nodiscard]] bool has_ended(const UseReport& report) const {
    return report.window < table.logged(counter.calendar).present.number;
  }
  // Settles the key's reservation with this id, once. `settler`: as in SettlementRequest.
  Settled settle(Reservations& reservations, const KeyHash& id, Tokens actual,
                 std::uint64_t settler) const;

 private:
  // Whether users may have billed the window of this mark, so that nothing may change it.
  [[nodiscard]] bool is_closed(const bucket::CounterMark& made) const;
};

}  // namespace brigade::node
