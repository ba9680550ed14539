#include "node/features/slots/owner/slot_pool.h"

#include <algorithm>

#include "base/check.h"
#include "base/coverage.h"

namespace brigade::node {
namespace {

// What a refused request is told while no slot has been settled yet.
constexpr Duration kFirstSlotRetry = base::milliseconds(500);
constexpr std::int64_t kLatencySamples = 8;
// Unknown slots have their end logged this soon, unless their holder reports them.
constexpr Duration kReviewUnknownEvery = base::seconds(1);

}  // namespace

void SlotPool::follow(const bucket::LimitSpec* spec, SlotController* controller, TimePoint now) {
  if (std::exchange(controller_, controller) == nullptr && controller != nullptr) {
    for (const auto& [ends, id] : by_end_) {
      controller->opened(slots_.at(id).since);
    }
  }
  ceiling_ = spec != nullptr ? spec->in_flight : 0;
  has_tenants_ = spec != nullptr && spec->has_tenants();
  const Duration before = std::exchange(hold_, spec != nullptr ? spec->hold : Duration::zero());
  if (hold_ < before) {
    shorten_to_hold(now);
  }
}

void SlotPool::shorten_to_hold(TimePoint now) {
  const TimePoint latest = end_after(hold_, now);
  while (!by_end_.empty() && by_end_.rbegin()->first > latest) {
    auto last = by_end_.extract(std::prev(by_end_.end()));
    Slot& slot = slots_.at(last.value().second);
    slot.ends = last.value().first = latest;
    slot.place = by_end_.insert(std::move(last)).position;
  }
  for (auto& [holder, held] : holders_) {
    held.unknown_ends = held.unknown > 0 ? std::min(held.unknown_ends, latest) : base::kNever;
  }
}

TimePoint SlotPool::end_after(Duration left, TimePoint now) const {
  const Duration lasts = drift_.outlast(std::min(left, hold_));
  return now + (bug_ == Bug::kSlotEndsEarly ? lasts / 2 : lasts);
}

// ---- capacity ----

std::uint32_t SlotPool::slots_of(std::uint64_t tenant) const {
  const auto found = by_tenant_.find(tenant);
  return found == by_tenant_.end() ? 0 : found->second;
}

std::uint32_t SlotPool::hard_cap() const {
  const bool pinned = controller_ != nullptr && controller_->controller().pinned();
  return pinned && bug_ != Bug::kSlotAbovePin ? allowed() : ceiling_;
}

std::uint32_t SlotPool::free() const {
  const auto rest = [](std::uint32_t of, std::uint32_t used) { return of - std::min(of, used); };
  const std::uint32_t under_ceiling = rest(hard_cap(), in_use());
  if (controller_ == nullptr) {
    return under_ceiling;
  }
  const auto unmarked = static_cast<std::uint32_t>(slots_.size() - by_end_.size());
  const std::uint32_t adapted = rest(allowed(), controller_->counted() + unmarked);
  return std::min(under_ceiling, std::max(adapted, wants_scout() ? 1U : 0U));
}

void SlotPool::count_request(bool admitted, TimePoint now) {
  if (controller_ != nullptr) {
    controller_->asked(admitted, now);
  }
}

bool SlotPool::admits(bucket::Permille reserved, std::uint64_t tenant, std::size_t ahead) const {
  const std::int64_t kept = kept_from(reserved);
  // A scout, the one extra request that tests a stalled service, may be of any class. It still
  // leaves the slots that are reserved for higher classes.
  const std::int64_t left = wants_scout() && ahead == 0 ? std::int64_t{hard_cap()} - in_use()
                                                        : free() - static_cast<std::int64_t>(ahead);
  const std::int64_t usable =
      left - kept + (bug_ == Bug::kSlotAboveLimit && in_use() == allowed() ? 1 : 0);
  return usable > 0 &&
         (!has_tenants_ || slots_of(tenant) < kTenantFactor * static_cast<std::uint64_t>(usable));
}

TimePoint SlotPool::unknown_below(std::int64_t count) const {
  TimePoint time{};
  for (std::int64_t left = unknown_; left >= count && left > 0;) {
    TimePoint next = base::kNever;
    for (const auto& [holder, held] : holders_) {
      next = held.unknown_ends > time ? std::min(next, held.unknown_ends) : next;
    }
    time = next;
    left = 0;
    for (const auto& [holder, held] : holders_) {
      left += held.unknown_ends > time ? held.unknown : 0;
    }
  }
  return time;
}

Duration SlotPool::retry_after(bucket::Permille reserved, TimePoint now) const {
  Duration wait = latency_ > Duration::zero() ? latency_ : kFirstSlotRetry;
  if (!by_end_.empty()) {
    wait = std::min(wait, by_end_.begin()->first - now);
  }
  // No settlement helps while the unknown slots alone are too many.
  const TimePoint known = unknown_below(hard_cap() - kept_from(reserved));
  const TimePoint free_at = now < reports_due_ ? std::min(known, reports_due_) : known;
  return std::max({wait, free_at - now, base::milliseconds(1)});
}

// ---- slots ----

Slot& SlotPool::add(Slot slot) {
  ++room_.slots;
  ++by_tenant_[slot.tenant];
  return slots_.emplace(slot.id, slot).first->second;
}

void SlotPool::start(Slot& slot, TimePoint since, TimePoint ends) {
  slot.since = since;
  slot.ends = ends;
  slot.place = by_end_.emplace_hint(by_end_.end(), ends, slot.id);
  ++holders_[slot.holder].granted;
  if (controller_ != nullptr) {
    controller_->opened(since);
  }
}

const Slot& SlotPool::take(Slot slot, TimePoint now) {
  Slot& taken = add(slot);
  HolderSlots& held = holders_[taken.holder];
  if (held.covers() > held.unmarked.size() || bug_ == Bug::kSlotBeforeMark) {
    start(taken, now, end_after(hold_, now));
  } else {
    held.unmarked.push_back(taken.id);
  }
  held.peak = std::max(held.peak, held.count());
  return taken;
}

std::vector<const Slot*> SlotPool::grant(TimePoint now) {
  std::vector<const Slot*> granted;
  for (auto& [holder, held] : holders_) {
    auto next = held.unmarked.begin();
    for (; next != held.unmarked.end() && held.covers() > 0; ++next) {
      Slot& slot = slots_.at(*next);
      start(slot, now, end_after(hold_, now));
      granted.push_back(&slot);
    }
    held.unmarked.erase(held.unmarked.begin(), next);
  }
  return granted;
}

Duration SlotPool::renew(const KeyHash& id, TimePoint now) {
  Slot& slot = slots_.at(id);
  by_end_.erase(slot.place);
  slot.ends = std::max(slot.ends, end_after(hold_, now));
  slot.place = by_end_.emplace_hint(by_end_.end(), slot.ends, id);
  return hold_;
}

bool SlotPool::disown(const KeyHash& id) {
  SlotHolder& holder = slots_.at(id).holder;
  HolderSlots& heir = holders_[{.node = holder.node, .boot = SlotHolder::kNobody}];
  heir.inherits = heir.covers() == 0;
  if (heir.inherits) {
    return false;
  }
  --holders_.at(holder).granted;
  holder.boot = SlotHolder::kNobody;
  ++heir.granted;
  return true;
}

Slot SlotPool::remove(KeyHash id) {
  const Slot slot = slots_.extract(id).mapped();
  --room_.slots;
  HolderSlots& held = holders_.at(slot.holder);
  if (slot.granted()) {
    by_end_.erase(slot.place);
    --held.granted;
    if (controller_ != nullptr) {
      controller_->closed(slot.since);
    }
  } else {
    std::erase(held.unmarked, id);
  }
  if (const auto tenant = by_tenant_.find(slot.tenant); --tenant->second == 0) {
    by_tenant_.erase(tenant);
  }
  return slot;
}

Slot SlotPool::settle(const KeyHash& id, bucket::Outcome outcome, TimePoint now) {
  const Slot slot = remove(id);
  if (slot.granted() && outcome == bucket::Outcome::kOk) {
    const Duration took = now - slot.since;
    latency_ += (took - latency_) / (latency_ > Duration::zero() ? kLatencySamples : 1);
  }
  if (slot.granted() && controller_ != nullptr) {
    controller_->measure(slot.since, outcome, now);
  }
  return slot;
}

std::optional<Slot> SlotPool::pop_expired(TimePoint now) {
  if (controller_ != nullptr) {
    controller_->advance(now);
  }
  if (!by_end_.empty() && by_end_.begin()->first <= now) {
    const Slot slot = remove(by_end_.begin()->second);
    if (controller_ != nullptr) {
      controller_->expired(slot.since, hold_, now);
    }
    return slot;
  }
  for (auto& [holder, held] : holders_) {
    if (held.unknown_ends <= now) {
      COVERED("slots of a holder that did not answer end after hold");
      clear_unknown(holder);
    }
  }
  return std::nullopt;
}

// ---- marks ----

bool SlotPool::begin_review(TimePoint now, Duration every) {
  if (now < review_at_) {
    return false;
  }
  reviews_ = review_at_ != TimePoint{};  // the first call only plans
  review_at_ = now + (unknown_ > 0 ? std::min(every, kReviewUnknownEvery) : every);
  return reviews_;
}

bool SlotPool::trim_mark(const SlotHolder& holder) {
  const auto found = holders_.find(holder);
  if (found == holders_.end()) {
    return true;
  }
  HolderSlots& held = found->second;
  held.trims = held.logged > held.count();
  return !held.trims && held.unknown == 0;
}

void SlotPool::add_marks(MarkSlots& command, TimePoint now) {
  const bool review = std::exchange(reviews_, false);
  bool any = false;
  for (auto& [holder, held] : holders_) {
    const auto most = held.next_mark(ceiling_, review);
    if (!most) {
      continue;
    }
    any = true;
    SlotMark& mark =
        command.marks.emplace_back(SlotMark{.ledger = ledger_, .holder = holder, .most = *most});
    if (held.only_unknown()) {
      mark.ends = command.stamp + std::max(Duration(1), held.unknown_ends - now);
    }
    if (bug_ != Bug::kLowerMarkIgnored) {
      held.usable = held.only_unknown() ? 0 : std::min(held.usable, *most);
    }
    held.inherits = false;
  }
  if (review && !any) {
    drop_idle_holders();
  }
}

void SlotPool::marked(const SlotMark& mark) {
  HolderSlots& held = holders_[mark.holder];
  held.logged = mark.most;
  held.end_logged = mark.ends != ShardTime{0};
  const std::uint32_t usable = held.end_logged ? 0 : mark.most;
  held.usable = bug_ == Bug::kLowerMarkIgnored ? std::max(held.usable, usable) : usable;
  if (mark.most == 0 && held.count() == 0 && held.usable == 0) {
    holders_.erase(mark.holder);
  }
}

void SlotPool::drop_idle_holders() {
  std::erase_if(holders_, [](const auto& one) {
    return one.second.count() == 0 && one.second.logged == 0 && one.second.usable == 0;
  });
}

// ---- from one leader to the next ----

HandedSlots SlotPool::hand_over(TimePoint now) const {
  std::map<SlotHolder, HandedSlots::Held> all;
  for (const auto& [holder, held] : holders_) {
    if (held.unknown > 0) {
      all[holder].unknown = held.unknown;
      all[holder].unknown_left = std::max(Duration::zero(), held.unknown_ends - now);
    }
  }
  for (const auto& [ends, id] : by_end_) {
    const Slot& slot = slots_.at(id);
    all[slot.holder].open.push_back({.id = id,
                                     .name = slot.name,
                                     .tenant = slot.tenant,
                                     .cost = slot.cost,
                                     .age = now - slot.since,
                                     .left = std::max(Duration::zero(), ends - now)});
  }
  HandedSlots handed{.ledger = ledger_};
  for (auto& [holder, held] : all) {
    held.holder = holder;
    if (bug_ != Bug::kSlotsNotHandedOver) {
      handed.holders.push_back(std::move(held));
    }
  }
  return handed;
}

void SlotPool::inherit(const SlotHolder& holder, const OpenSlot& open, TimePoint now) {
  Slot& slot = add({.id = open.id,
                    .name = open.name,
                    .holder = holder,
                    .tenant = open.tenant,
                    .cost = open.cost});
  start(slot, now - open.age, end_after(open.left, now));
  // The last leader's count of leaked slots is lost, so old slots stand in for it: if slots leak
  // steadily, half of the leaked ones are older than half of `hold`.
  if (controller_ != nullptr && open.age > hold_ / 2 && open.left < hold_ / 2) {
    controller_->expired(slot.since, hold_, now);
  }
}

void SlotPool::inherit_unknown(const SlotHolder& holder, std::uint32_t count, Duration left,
                               TimePoint now) {
  clear_unknown(holder);
  if (count > 0) {
    HolderSlots& held = holders_[holder];
    held.unknown = count;
    held.unknown_ends = end_after(left, now);
    unknown_ += count;
  }
}

void SlotPool::await_reports(TimePoint now) {
  reports_due_ = now + kReviewUnknownEvery;
}

void SlotPool::clear_unknown(const SlotHolder& holder) {
  if (const auto found = holders_.find(holder); found != holders_.end()) {
    unknown_ -= std::exchange(found->second.unknown, 0);
    found->second.unknown_ends = base::kNever;
  }
}

bool SlotPool::has_unknown(const SlotHolder& holder) const {
  const auto found = holders_.find(holder);
  return found != holders_.end() && found->second.unknown > 0;
}

// ---- state ----

TimePoint SlotPool::next_deadline() const {
  const bool reviews = std::ranges::any_of(
      holders_, [&](const auto& one) { return one.second.needs_review(ceiling_); });
  TimePoint next = reviews ? review_at_ : base::kNever;
  if (controller_ != nullptr) {
    next = std::min(next, controller_->next_release());
  }
  if (!by_end_.empty()) {
    next = std::min(next, by_end_.begin()->first);
  }
  for (auto held = holders_.begin(); unknown_ > 0 && held != holders_.end(); ++held) {
    next = std::min(next, held->second.unknown_ends);
  }
  return next;
}

SlotsStatus SlotPool::status() const {
  return {.limit = ledger_.limit,
          .allowed = allowed(),
          .in_use = in_use(),
          .unknown = unknown_,
          .keys = 1,
          .latency = latency_};
}

void SlotPool::check_invariants() const {
  std::size_t counted = 0;
  std::size_t granted = 0;
  for (const auto& [holder, held] : holders_) {
    counted += held.count();
    granted += held.granted;
  }
  BRIGADE_CHECK(counted == in_use() && granted == by_end_.size() && allowed() <= ceiling_);
}

}  // namespace brigade::node
