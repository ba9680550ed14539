#include "sim/model/branches.h"

#include <algorithm>
#include <utility>

namespace brigade::sim::model {

Branches::Branches(const Conditions& conditions, const std::string& key)
    : conditions_(&conditions), all_{{Balance(conditions, key)}}, at_(conditions.now) {}

void Branches::begin(Command command) {
  command_ = std::move(command);
}

void Branches::end(Effect effect) {
  command_.reset();
  for (const Branch& branch : std::exchange(all_, {})) {
    if (effect == Effect::kUnknown ||
        (branch.done == (effect == Effect::kDone) && !branch.half_done)) {
      add({branch.balance});
    }
  }
}

void Branches::widen(const Branches& other) {
  for (const Branch& branch : other.all_) {
    add(branch);
  }
}

void Branches::add(const Branch& branch) {
  const auto same = std::ranges::find_if(all_, [&](const Branch& one) {
    return one.done == branch.done && one.half_done == branch.half_done &&
           one.balance.joins(branch.balance);
  });
  if (same == all_.end()) {
    all_.push_back(branch);
  } else {
    same->balance.widen(branch.balance);
  }
}

void Branches::update(double in_flight) {
  const double now = conditions_->now;
  branch_out(in_flight);
  each([&](Balance& balance) { balance.pass(now - at_, in_flight); });
  at_ = now;
  branch_out(in_flight);
  if (conditions_->troubled() || now > settling_since_ + kExpiryLag) {
    settled_wall_ = conditions_->troubled() ? settled_wall_ : settling_wall_;
    settling_wall_ = conditions_->wall.least;
    settling_since_ = now;
  }
  std::erase_if(all_, [&](const Branch& branch) {
    return branch.balance.window_ends() <= conditions_->wall.least ||
           (branch.balance.settings().next_expiry() <= settled_wall_ &&
            !branch.balance.may_put_off_expiry());
  });
}

// Whatever may take effect now does so in a copy, which is then looked at in its turn.
void Branches::branch_out(double in_flight) {
  const Range wall = conditions_->wall;
  for (std::size_t i = 0; i < all_.size(); ++i) {
    const Branch from = all_[i];
    if (from.balance.window_ends() <= wall.most) {
      Branch next = from;
      next.balance.begin_window();
      add(next);
    }
    if (Settings settings = from.balance.settings(); settings.next_expiry() <= wall.most) {
      Branch next = from;
      settings.expire(settings.next_expiry());
      next.balance.change(settings, wall.most, in_flight);
      add(next);
    }
    if (!command_ || from.done || from.balance.window_ends() <= wall.least) {
      continue;
    }
    if (command_->half_edit && conditions_->troubled() && !from.half_done) {
      Branch next{.balance = from.balance, .half_done = true};
      Settings settings = from.balance.settings();
      command_->half_edit(settings);
      next.balance.change(settings, wall.most, in_flight);
      add(next);
    }
    for (const double leaders_clock : {wall.least, wall.most}) {
      Branch next{from.balance, true};
      if (command_->edit) {
        Settings settings = from.balance.settings();
        command_->edit(settings);
        next.balance.change(settings, leaders_clock, in_flight);
      }
      if (command_->resets) {
        next.balance.reset();
      }
      add(next);
    }
  }
}

}  // namespace brigade::sim::model
