// The notices that a key gets when a counter replaces its stored one (protocol 6.22).
#pragma once

#include <cstdint>
#include <vector>

#include "node/types/counters.h"
#include "node/types/notices.h"

namespace brigade::node {

class NewNotices {
 public:
  // `table` and `next` must outlive this.
  NewNotices(const CounterTableRecord& table, const bucket::Counter& stored,
             const bucket::Counter& next);

  // What to store as `noticed`. If a threshold was removed or the use voided since the count, a
  // later count gives the notice.
  [[nodiscard]] std::uint16_t noticed() const;
  // `stored` is the new counter as the table has it. The notices lack their time and their key.
  [[nodiscard]] std::vector<Notice> of(const bucket::Counter& stored) const;

 private:
  const CounterTableRecord& table_;
  const bucket::Counter& next_;
  std::uint16_t before_;
  std::uint16_t credit_before_;
};

}  // namespace brigade::node
