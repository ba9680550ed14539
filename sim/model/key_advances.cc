// What advances change for a key of a regional limit (protocol 6.24).
#include <algorithm>

#include "sim/model/key.h"

namespace brigade::sim::model {
namespace {

// A node renews a key's advance for so long after its last request.
constexpr double kKeyStaysWarm = 60;
// A fault that lasts may lose the next advances too, after so long.
constexpr double kAdvancesRenew = 5;

}  // namespace

void Key::expect_advances() {
  branches_.each([&](const Balance& balance) {
    const auto& limit = balance.settings().limit;
    if (conditions_->has_regions && limit && limit->has("regional")) {
      advances_from_ = may_have_advances() ? advances_from_ : conditions_->now;
      advances_until_ = conditions_->now + kKeyStaysWarm + kAdvanceLasts;
    }
  });
}

void Key::follow_advances(Era before) {
  const double now = conditions_->now;
  const bool is_new = before != branches_.latest_era();
  window_began_ = before.window != branches_.latest_era().window ? now : window_began_;
  advanced_in_ = now < window_began_ + kAdvanceLasts ? advanced_in_ : branches_.latest_era();
  // The owner counts what was spent of an advance from when it is settled (D5).
  for (; !advanced_.empty() && advanced_.front().at + kAdvanceLasts < now; advanced_.pop_front()) {
    const Moved& oldest = advanced_.front();
    branches_.each([&](Balance& balance) {
      const double refilled = changed_at_ > oldest.at && !balance.terms().quota
                                  ? kEndless
                                  : kAdvanceLasts * balance.fastest_rate();
      balance.may_lose(std::min(oldest.spent, refilled));
    });
  }
  if (!may_have_advances()) {
    return;
  }
  for (auto& [id, one] : reservations_) {
    one.due = false;  // refill cuts the oldest reservation first
  }
  if (conditions_->may_lack_holders() &&
      (is_new || !branches_.is_certain() || now > advances_lost_at_ + kAdvancesRenew)) {
    lose_advances();
  }
  // A late settlement gives no notice.
  if (conditions_->troubled() || is_new) {
    notices_.forget(conditions_->calm_until() - kAdvanceLasts);
  }
}

void Key::lose_advances() {
  if (may_have_advances()) {
    advances_lost_at_ = conditions_->now;
    branches_.each([](Balance& balance) { balance.lose_advances(); });
  }
}

// A request that overlaps a restore may have counted in any window of the restored key, and may
// have brought an advance of it.
void Key::restore_requests() {
  bool may_lack_holder = false;
  for (auto& [id, open] : open_) {
    open.outlook.first.window = -1;
    open.outlook.keeps_calls = false;
    may_lack_holder =
        may_lack_holder || (!open.ask.peek && open.asked < conditions_->holders_lost_until);
  }
  if (may_lack_holder) {
    expect_advances();
    lose_advances();
  }
}

double Key::unsettled() {
  double sum = 0;
  for (const Moved& one : advanced_) {
    sum += one.spent;
  }
  double rate = 0;
  branches_.each([&](const Balance& balance) { rate = std::max(rate, balance.fastest_rate()); });
  return std::min(sum, kAdvanceLasts * rate);
}

// A clock that jumps ends a window early. A block or a lower rate does not wait for a holder that
// is cut off, or that only a crashed leader knew of.
bool Key::may_have_outdated_advances() const {
  const double since = conditions_->now - kAdvanceLasts;
  return may_have_advances() &&
         ((window_began_ > since &&
           conditions_->wall_jumped_at >= std::max(since, advances_from_)) ||
          excused("advance", changed_at_ > since && conditions_->calm_from > std::max(0.0, since)));
}

}  // namespace brigade::sim::model
