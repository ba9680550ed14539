// When the slots of one key may be open.
#include <algorithm>

#include "sim/model/key.h"

namespace brigade::sim::model {
namespace {

// A node repeats a renewal for so long.
constexpr double kRenewalLasts = 3.5;

}  // namespace

std::string Key::take_slot(RequestId id, const Open& open) {
  const double now = conditions_->now;
  const bool sure = open.outlook.slots.least > 0 && !open.slot_may_end &&
                    (branches_.command() != nullptr || changed_at_ < open.asked);
  slots_.take(id, {sure ? open.asked + hold_.least : 0,
                   std::max(now, conditions_->calm_from) + hold_.most * 1.01 + kSlotsEndLate});
  const double taken = slots_.in_flight(now).least;
  return sure && now < open.asked + hold_.least && taken > open.outlook.slots.most
             ? "with it, " + to_text(taken) + " of " + to_text(open.outlook.slots) +
                   " slots are open"
             : "";
}

void Key::renew(RequestId id) {
  update();
  marked_at_ = conditions_->now;
  slots_.extend(id, {0, conditions_->now + hold_.most * 1.01 + kSlotsEndLate});
}

std::string Key::renewed(RequestId id, double asked, std::optional<bool> confirmed) {
  update();
  const double now = conditions_->now;
  const auto open = reservations_.find(id);
  const bool is_kept = branches_.command() == nullptr && changed_at_ < asked &&
                       open != reservations_.end() && !open->second.actual && !open->second.free;
  const bool is_calm = is_kept && conditions_->calm_from < asked;
  const double last = std::max(confirmed ? now : asked + kRenewalLasts, conditions_->calm_from);
  slots_.extend(id, {is_kept && confirmed == true ? asked + hold_.least : 0,
                     confirmed == false && is_calm ? 0 : last + hold_.most * 1.01 + kSlotsEndLate});
  return confirmed == false && is_calm && lost_at_ < asked - hold_.most &&
                 slots_.is_surely_open(id, now)
             ? "it is open"
             : "";
}

}  // namespace brigade::sim::model
