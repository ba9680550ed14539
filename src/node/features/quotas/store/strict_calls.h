// The calls of strict quotas, from their admission to their end (protocol 6.27). An open one is a
// reservation, and a finished one is among the request ids.
//
// Threads: single-threaded. It lives for one step of QuotaLog.
#pragma once

#include <cstdint>
#include <optional>

#include "node/features/quotas/store/quota_log.h"
#include "node/types/quota_calls.h"

namespace brigade::node {

class StrictCalls {
 public:
  StrictCalls(StrictLimits& strict, const StrictLimits::Context& shard)
      : strict_(strict), shard_(shard) {}

  // Answers a take that has the id of a known call. Nullopt: there is no such call, or the take
  // must be counted as a new one.
  std::optional<StrictAnswer> repeat(const StrictTake& take);
  // Nullopt: it is about no call that is kept.
  std::optional<Settled> settle(const StrictSettle& settle);
  // `answer` has the key's terms. It is admitted if the bill has the call.
  void report(const StrictTake& take, const bucket::LimitSpec& policy, StrictAnswer& answer);
  // Call before a reservation is added. If another must be dropped for it, that one's id is still
  // remembered.
  void make_room();

 private:
  // Lets `change` work on the key's counter, and stores that.
  template <class Change>
  void change_counter(const LedgerId& id, std::string_view text, const Change& change);
  // The record of a call, also if that is open.
  [[nodiscard]] std::optional<StrictIdRecord> find(const KeyHash& id) const;
  void note_told(const StrictIdRecord& call);
  [[nodiscard]] bool is_of_other_try(const StrictIdRecord& call, std::uint64_t number) const;
  // Refunds an earlier try of the request with this number. False: the request's own try is over.
  bool follow_tries(const KeyHash& id, std::uint64_t number, const LedgerId& ledger,
                    std::string_view text);
  // The request with this number was not served. Refunds the call unless another one may have been.
  Settled withdraw(StrictIdRecord call, std::uint64_t number, const LedgerId& ledger,
                   std::string_view text, CallEnd::By by);
  Settled finish(const KeyHash& id, CallEnd end);
  Tokens correct(StrictIdRecord call, const LedgerId& ledger, std::string_view text, CallEnd end);
  bool report_known(const StrictTake& take, StrictAnswer& answer);

  StrictLimits& strict_;
  const StrictLimits::Context& shard_;
};

// Where the counter stood when a request without a reservation was counted. Nullopt: its bill is
// void, or its window is not known.
[[nodiscard]] std::optional<bucket::CounterMark> mark_at(const CounterTableRecord& table,
                                                         const bucket::Counter& counter,
                                                         ShardTime taken);
// Whether the take's key has a place among `max_keys`, or gets one.
[[nodiscard]] bool has_place(const StrictTake& take, const bucket::LimitSpec& policy,
                             const bucket::Counter& counter, const StrictLimits::View& shard);

}  // namespace brigade::node
