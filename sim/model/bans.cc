#include "sim/model/bans.h"

#include <algorithm>

namespace brigade::sim::model {
namespace {

constexpr double kDrift = 1.01;
constexpr double kHandovers = 0.2;  // the nodes' clocks may differ

}  // namespace

BanRule ban_rule_of(const Fields& limit) {
  return limit.has("ban") ? BanRule{.after = static_cast<double>(limit.number("ban")),
                                    .within = limit.seconds("ban.within", 60'000),
                                    .lasts = limit.seconds("ban.for", 2000),
                                    .grow = static_cast<double>(limit.number("ban.grow")),
                                    .longest = limit.seconds("ban.max", 0)}
                          : BanRule{};
}

double BanRule::length_after(double previous) const {
  return std::max(lasts, grow > 0 ? std::min(previous * grow, longest) : 0);
}

void Bans::may_count(const BanRule& rule, bool surely) {
  const double now = conditions_->now;
  possible_.push_back(now);
  unsure_at_ = surely ? unsure_at_ : now;
  if (may_hold(rule, now, 0)) {
    if (conditions_->wall.most >= measured_until_) {
      length_.most = rule.length_after(length_.most);
      kept_until_.most =
          std::max(kept_until_.most, conditions_->wall.most + length_.most + rule.longest);
      may_last(length_.most);
    }
    if (!surely) {
      clear_count();  // it may have begun a ban, which ends the count
    }
  }
}

void Bans::clear_count() {
  sure_.clear();
  cleared_at_ = conditions_->now;
}

void Bans::may_last(double seconds) {
  possible_until_ = std::max(possible_until_, conditions_->now + seconds * kDrift + kCached);
}

void Bans::may_pause(double seconds) {
  may_last(seconds);
  paused_until_ = conditions_->restoring ? possible_until_ : paused_until_;
}

void Bans::restore(const Bans& saved) {
  const double paused_until = paused_until_;
  *this = saved;
  possible_until_ = std::max(possible_until_, paused_until);
}

Range Bans::next_length(const BanRule& rule, double asked_wall) const {
  return {rule.length_after(length_.least),
          rule.length_after(asked_wall < kept_until_.most + kRounding ? length_.most : 0)};
}

void Bans::began(const BanRule& rule, Range length, double asked_wall) {
  if (rule.grow > 0) {
    length_ = length;
    measured_until_ = asked_wall + length.least - kRounding;
    kept_until_ = {measured_until_ + rule.longest,
                   std::max(kept_until_.most, conditions_->wall.most + length.most + rule.longest)};
  }
}

void Bans::follow_clocks() {
  const double wall = conditions_->wall.most;
  sure_until_ = wall < sure_until_ ? sure_until_ : 0;
  measured_until_ = wall < measured_until_ ? measured_until_ : 0;
  length_.least = wall < kept_until_.least ? length_.least : 0;
}

std::string Bans::counted(const BanRule& rule, double asked) {
  if (asked <= unsure_at_ && may_hold(rule, asked, 0)) {
    clear_count();  // that one may have come after this, and begun a ban
  }
  if (asked <= cleared_at_) {
    return {};  // it may have counted for the last ban
  }
  sure_.push_back(asked);
  std::erase_if(sure_, [&](double at) { return conditions_->now - at > rule.within / kDrift; });
  return static_cast<double>(sure_.size()) < rule.after
             ? ""
             : "refusal " + std::to_string(sure_.size()) + " began no ban";
}

void Bans::told(double until) {
  const double now = conditions_->now;
  if (conditions_->wall.most >= sure_until_) {
    told_at_ = now;
    committed_ = false;
  }
  committed_ = committed_ || (now > told_at_ + kCached && !conditions_->troubled());
  sure_until_ = std::max(sure_until_, until);
  clear_count();
}

void Bans::may_end() {
  clear_count();
  sure_until_ = measured_until_ = 0;
  length_ = {0, length_.most > 0 ? kEndless : 0};  // an older record may come back
}

void Bans::may_be_lifted() {
  may_end();
  lifting_since_ = conditions_->now;
}

// A refusal beside the command may have come after it, and begun a ban that stays.
void Bans::lifted(bool is_deleted) {
  if (is_deleted || possible_.empty() || possible_.back() < lifting_since_) {
    possible_until_ = std::min(possible_until_, conditions_->now + kCached);
  }
}

void Bans::lose_owner() {
  clear_count();
  if (!committed_) {
    may_end();
  }
}

bool Bans::may_hold(const BanRule& rule, double asked, double more) const {
  const auto count = std::ranges::count_if(
      possible_, [&](double at) { return asked - at < rule.within * kDrift + kHandovers; });
  return asked < possible_until_ || static_cast<double>(count) + more >= rule.after;
}

}  // namespace brigade::sim::model
