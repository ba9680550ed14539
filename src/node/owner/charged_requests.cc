#include "node/owner/charged_requests.h"

#include <algorithm>

namespace brigade::node {

void ChargedRequests::forget(const Attempt& attempt, base::TimePoint now, BySender& forgotten) {
  if (attempt.number != 0) {
    Highest& highest = forgotten[attempt.sender];
    highest = {.number = std::max(highest.number, attempt.number), .at = now};
  }
}

void ChargedRequests::make_room(base::TimePoint now) {
  recent_.expire(now, [&](const ChargedRequest& old) { forget(old.attempt, now, forgotten_); });
}

void ChargedRequests::add(const ChargedRequest& charge, base::TimePoint now) {
  make_room(now);
  recent_.add(charge, now);
}

void ChargedRequests::expire(base::TimePoint now) {
  make_room(now);
  std::erase_if(forgotten_, [&](const auto& one) { return one.second.at + kForgottenFor < now; });
}

bool ChargedRequests::may_have_forgotten(const Attempt& attempt) const {
  const auto found = forgotten_.find(attempt.sender);
  return found != forgotten_.end() && attempt.number <= found->second.number;
}

void ChargedRequests::hand_over(Handover& handover, base::TimePoint now) const {
  BySender forgotten = forgotten_;
  std::size_t newer = recent_.size();
  recent_.for_each([&](const ChargedRequest& one, base::TimePoint at) {
    --newer;
    if (newer < kHandedMax && now - at <= kHandedFor) {
      handover.charges.push_back({.request = one, .age = now - at});
    } else {
      forget(one.attempt, now, forgotten);
    }
  });
  for (const auto& [sender, highest] : forgotten) {
    if (now - highest.at <= kForgottenFor) {
      handover.forgotten.push_back(
          {.highest = {.sender = sender, .number = highest.number}, .age = now - highest.at});
    }
  }
}

void ChargedRequests::inherit(const Handover& handover, base::TimePoint now) {
  for (const ForgottenCharges& one : handover.forgotten) {
    forget(one.highest, now - one.age, forgotten_);
  }
  for (const HandedCharge& one : handover.charges) {
    add(one.request, now - one.age);
  }
}

}  // namespace brigade::node
