#include "bucket/token_lease.h"

#include <algorithm>

#include "base/check.h"

namespace brigade::bucket {

using base::NodeId;
using base::TimePoint;
using base::Tokens;

// ---- the giver ----

const GivenLeases::Lease* GivenLeases::answer_to(NodeId holder, std::uint64_t request) const {
  const auto found = answers_.find({holder, request});
  return found == answers_.end() ? nullptr : &leases_.at(found->second);
}

const GivenLeases::Lease& GivenLeases::give(Lease lease) {
  BRIGADE_CHECK(!full() && lease.amount > Tokens{});
  lease.number = bug_ == LeaseBug::kRequestNamed ? lease.request : next_++;
  const auto [made, fresh] = leases_.emplace(lease.number, lease);
  BRIGADE_CHECK(fresh &&
                answers_.emplace(std::pair(lease.holder, lease.request), lease.number).second);
  ends_.emplace(lease.ends, lease.number);
  out_ += lease.amount;
  return made->second;
}

void GivenLeases::erase(Leases::iterator lease) {
  const Lease& one = lease->second;
  out_ -= one.rest();
  answers_.erase({one.holder, one.request});
  ends_.erase({one.ends, one.number});
  leases_.erase(lease);
}

GivenLeases::Freed GivenLeases::report(NodeId holder, const LeaseReport& report) {
  const auto found = leases_.find(report.lease);
  if (found == leases_.end() || found->second.holder != holder) {
    return {};
  }
  Lease& lease = found->second;
  const bool added = bug_ == LeaseBug::kReportsAdded;
  const Tokens returned = report.returned - (added ? Tokens{} : lease.returned);
  const Tokens spent = report.spent - (added ? Tokens{} : lease.spent);
  const Tokens back = std::clamp(returned, Tokens{}, lease.rest());
  const Tokens used = std::clamp(spent, Tokens{}, lease.rest() - back);
  lease.returned += back;
  lease.spent += used;
  out_ -= back + used;
  if (lease.rest() == Tokens{}) {
    erase(found);
  }
  return {.room = back + used, .tokens = back};
}

Tokens GivenLeases::expire(TimePoint now) {
  const Tokens before = out_;
  while (!ends_.empty() && ends_.begin()->first <= now) {
    erase(leases_.find(ends_.begin()->second));
  }
  return before - out_;
}

void GivenLeases::clear() {
  leases_.clear();
  answers_.clear();
  ends_.clear();
  out_ = Tokens{};
}

void GivenLeases::check_invariants() const {
  Tokens sum;
  for (const auto& [number, lease] : leases_) {
    BRIGADE_CHECK(lease.rest() > Tokens{} && lease.spent >= Tokens{} && lease.returned >= Tokens{});
    sum += lease.rest();
  }
  BRIGADE_CHECK(sum == out_);
  BRIGADE_CHECK(answers_.size() == leases_.size() && ends_.size() == leases_.size());
}

// ---- the holder ----

void HeldLeases::add(const Lease& lease) {
  BRIGADE_CHECK(lease.left == lease.amount && lease.amount > Tokens{});
  if (leases_.size() < kMost) {
    leases_.push_back(lease);
    left_ += lease.left;
    next_end_ = std::min(next_end_, lease.until);
  }
}

void HeldLeases::forget_ended(TimePoint now) {
  next_end_ = base::kNever;
  const auto over = [&](TimePoint until) {
    next_end_ = std::min(next_end_, now >= until ? base::kNever : until);
    return now >= until;
  };
  std::erase_if(leases_, [&](const Lease& lease) {
    const bool ended = over(lease.until);
    left_ -= ended ? lease.left : Tokens{};
    return ended;
  });
  for (auto one = finished_.begin(); one != finished_.end();) {
    std::erase_if(one->second, [&](const Finished& lease) { return over(lease.until); });
    one = one->second.empty() ? finished_.erase(one) : std::next(one);
  }
}

Tokens HeldLeases::available_to_class(Permille reserve) const {
  Tokens sum;
  for (const Lease& lease : leases_) {
    sum += lease.reserve >= reserve ? lease.left : Tokens{};
  }
  return sum;
}

HeldLeases::Payment HeldLeases::spend(Tokens cost, Permille reserve) {
  Payment paid;
  for (Lease& lease : leases_) {
    const Tokens part =
        lease.reserve >= reserve ? std::min(lease.left, cost - paid.amount) : Tokens{};
    if (part > Tokens{}) {
      lease.left -= part;
      paid.amount += part;
      paid.until = std::min(paid.until, lease.until);
    }
  }
  left_ -= paid.amount;
  std::erase_if(leases_, [&](const Lease& lease) {
    if (lease.left == Tokens{}) {
      finish(lease);
    }
    return lease.left == Tokens{};
  });
  return paid;
}

void HeldLeases::finish(const Lease& lease) {
  const LeaseReport report{
      .lease = lease.number, .spent = lease.amount - lease.left, .returned = lease.left};
  finished_[lease.giver].push_back({.report = report, .until = lease.until});
  if (lease.urgent || lease.left > Tokens{}) {
    urgent_.insert(lease.giver);
  }
}

void HeldLeases::give_up(TimePoint by) {
  for (const Lease& lease : leases_) {
    if (lease.until <= by) {
      finish(lease);
    }
  }
  if (bug_ != LeaseBug::kReturnedTokens) {
    std::erase_if(leases_, [&](const Lease& lease) {
      left_ -= lease.until <= by ? lease.left : Tokens{};
      return lease.until <= by;
    });
  }
}

std::vector<LeaseReport> HeldLeases::take_reports(NodeId giver) {
  std::vector<LeaseReport> reports;
  if (const auto found = finished_.find(giver); found != finished_.end()) {
    for (const Finished& lease : found->second) {
      reports.push_back(lease.report);
    }
    finished_.erase(found);
  }
  urgent_.erase(giver);
  return reports;
}

std::vector<HeldLeases::Reports> HeldLeases::take_urgent() {
  std::vector<Reports> all;
  while (!urgent_.empty()) {
    const NodeId giver = *urgent_.begin();
    all.push_back({.giver = giver, .reports = take_reports(giver)});
  }
  return all;
}

void HeldLeases::check_invariants() const {
  Tokens sum;
  for (const Lease& lease : leases_) {
    BRIGADE_CHECK(lease.left > Tokens{} && lease.left <= lease.amount);
    sum += lease.left;
  }
  BRIGADE_CHECK(sum == left_);
}

}  // namespace brigade::bucket
