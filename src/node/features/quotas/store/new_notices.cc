#include "node/features/quotas/store/new_notices.h"

#include <algorithm>

namespace brigade::node {

NewNotices::NewNotices(const CounterTableRecord& table, const bucket::Counter& stored,
                       const bucket::Counter& next)
    : table_(table),
      next_(next),
      before_(stored.noticed),
      credit_before_(stored.purse->credit_notices) {
  if (next.rearmed > stored.rearmed) {
    const Tokens settled = stored.used - stored.purse->calls.open;
    before_ = std::min(before_, bucket::threshold_reached(table.notify_at, settled, next.quota));
  }
}

std::uint16_t NewNotices::noticed() const {
  if (next_.noticed <= before_) {
    return next_.noticed;
  }
  const auto& at = table_.notify_at;
  const bool is_void = !table_.counting || next_.noticed_quota() == Tokens{};
  const auto above = std::ranges::upper_bound(at, is_void ? 0 : next_.noticed);
  return above == at.begin() ? before_ : std::max(before_, *(above - 1));
}

std::vector<Notice> NewNotices::of(const bucket::Counter& stored) const {
  const LoggedCalendar& calendar = table_.logged(next_.calendar);
  const std::uint16_t of_credit = stored.purse->credit_notices;
  std::vector<Notice> notices;
  for (const std::uint16_t percent : table_.notify_at) {
    const bool is_credit = percent == bucket::kCreditThreshold;
    if (is_credit ? of_credit > credit_before_ && table_.counting
                  : percent > before_ && percent <= stored.noticed) {
      notices.push_back(
          {.id = {.limit = table_.limit},
           .percent = percent,
           .used = next_.used,
           .quota = next_.noticed_quota(),
           .window = table_.window,
           .start = calendar.start,
           .window_number = calendar.present.number,
           .round = static_cast<std::uint16_t>(is_credit ? of_credit - 1 : next_.rearmed)});
    }
  }
  // Credit is drawn when the quota is used up.
  if (!notices.empty() && notices.front().percent == bucket::kCreditThreshold) {
    std::ranges::rotate(notices, notices.begin() + 1);
  }
  return notices;
}

}  // namespace brigade::node
