#include "node/features/slots/owner/slot_owner.h"

#include <algorithm>

#include "base/check.h"
#include "base/coverage.h"
#include "node/types/key_space.h"

namespace brigade::node {
namespace {

constexpr Duration kReviewEvery = base::seconds(5);
// When half of the pools are in use, idle keys must make room sooner.
constexpr Duration kCrowdedReviewEvery = base::milliseconds(250);

// A limit may take four times what is still free in its shard. So one limit alone gets `most`, and
// a flood of one limit leaves room for the others.
bool limit_has_room(std::size_t of_limit, std::size_t of_shard, std::size_t most) {
  return of_limit + 4 * of_shard < 5 * most;
}

}  // namespace

const bucket::LimitSpec* SlotOwner::spec_of(const LedgerId& ledger, std::string_view text) const {
  const ConfigRecord* config = store_.policy_of(ledger.limit, ledger.key, text);
  return has_slots(config, ledger.key) ? &config->spec : nullptr;
}

void SlotOwner::follow(TimePoint now) {
  for (auto& [key, pool] : pools_) {
    follow(pool, now);
  }
  controllers_.follow(now);
  std::erase_if(totals_, [&](const auto& one) { return store_.limit(one.first) == nullptr; });
}

void SlotOwner::follow(SlotPool& pool, TimePoint now) {
  const bucket::LimitSpec* spec = spec_of(pool.ledger(), pool.key_text());
  pool.follow(spec, controllers_.attach(pool.ledger(), now, pool.key_text()), now);
  while (spec == nullptr && !pool.slots().empty()) {
    COVERED("a limit loses its slots while some are open");
    unindex(pool.call_off(pool.slots().begin()->first));
  }
  changed(pool);
}

// ---- pools and indexes ----

SlotPool& SlotOwner::make_pool(const LedgerId& ledger, TimePoint now, std::string_view key_text) {
  auto found = pools_.find(ledger.key);
  if (found == pools_.end()) {
    SlotRoom& room = rooms_[ledger.limit];
    ++room.pools;
    found = pools_.try_emplace(ledger.key, ledger, room, drift_, bug_).first;
    found->second.set_key_text(key_text);
    follow(found->second, now);
  }
  return found->second;
}

SlotPool* SlotOwner::pool_for(const LedgerId& ledger, TimePoint now, std::string_view key_text) {
  if (!key_text.empty() && store_.limit(ledger.limit)->spec.match.empty()) {
    key_text = {};
  }
  if (const auto found = pools_.find(ledger.key); found != pools_.end()) {
    if (!key_text.empty() && found->second.key_text().empty()) {
      found->second.set_key_text(key_text);
      follow(found->second, now);
    }
    return &found->second;
  }
  const auto others = rooms_.find(ledger.limit);
  // A limit's first pool always has room: the keys of other limits must not shut it out.
  if (others != rooms_.end() && (!limit_has_room(others->second.pools, pools_.size(), kPoolsMax) ||
                                 others->second.pools >= store_.max_keys(ledger.limit))) {
    return nullptr;
  }
  return &make_pool(ledger, now, key_text);
}

bool SlotOwner::has_room_for_slot(const SlotPool& pool) const {
  return limit_has_room(pool.room().slots, by_id_.size(), kSlotsMax);
}

void SlotOwner::erase(const SlotPool& pool) {
  const KeyHash key = pool.ledger().key;
  if (--pool.room().pools == 0) {
    rooms_.erase(pool.ledger().limit);
  }
  controllers_.detach(pool.ledger());
  due_.erase(key);
  to_grant_.erase(key);
  to_mark_.erase(key);
  pools_.erase(key);
}

void SlotOwner::changed(SlotPool& pool) {
  const KeyHash& key = pool.ledger().key;
  due_.set(key, pool.unused() ? TimePoint{} : pool.next_deadline());
  on_change_(key);
  if (pool.has_unmarked()) {
    to_grant_.insert(key);
    to_mark_.insert(key);
  }
}

void SlotOwner::index(SlotPool& pool, const KeyHash& id, const KeyHash& name) {
  by_id_.emplace(id, &pool);
  if (name != KeyHash{}) {
    by_name_.emplace(name, id);
  }
}

void SlotOwner::unindex(const Slot& slot) {
  by_id_.erase(slot.id);
  by_name_.erase({slot.name, slot.id});
}

SlotPool* SlotOwner::pool_with(const KeyHash& id) const {
  const auto found = by_id_.find(id);
  return found == by_id_.end() ? nullptr : found->second;
}

std::vector<KeyHash> SlotOwner::named(const KeyHash& name) const {
  std::vector<KeyHash> ids;
  for (auto one = by_name_.lower_bound({name, {}}); one != by_name_.end() && one->first == name;
       ++one) {
    ids.push_back(one->second);
  }
  return ids;
}

// ---- requests ----

const Slot& SlotOwner::take(SlotPool& pool, const Slot& slot, TimePoint now) {
  const Slot& taken = pool.take(slot, now);
  index(pool, slot.id, slot.name);
  ++totals_[pool.ledger().limit].taken;
  changed(pool);
  return taken;
}

Slot SlotOwner::settle(const KeyHash& id, bucket::Outcome outcome, TimePoint now) {
  SlotPool& pool = *by_id_.at(id);
  const Slot slot = pool.settle(id, outcome, now);
  unindex(slot);
  SlotTotals& totals = totals_[pool.ledger().limit];
  ++totals.settled;
  totals.overloaded += outcome == bucket::Outcome::kOverload ? 1 : 0;
  changed(pool);
  return slot;
}

bool SlotOwner::disown(const KeyHash& id) {
  SlotPool& pool = *by_id_.at(id);
  const bool is_done = pool.disown(id);
  if (!is_done) {
    want_marks(pool);
  }
  changed(pool);
  return is_done;
}

void SlotOwner::call_off(const KeyHash& id) {
  if (SlotPool* pool = pool_with(id)) {
    COVERED("a slot whose request came to nothing is called off");
    unindex(pool->call_off(id));
    changed(*pool);
  }
}

// ---- turns ----

void SlotOwner::run(TimePoint now) {
  while (const auto key = due_.pop(now)) {
    SlotPool& pool = pools_.at(*key);
    while (const auto slot = pool.pop_expired(now)) {
      COVERED("a slot that nobody settled ends after hold");
      unindex(*slot);
      ++totals_[pool.ledger().limit].expired;
      on_change_(*key);
    }
    if (pool.unused()) {
      erase(pool);
      continue;
    }
    if (pool.begin_review(now,
                          pools_.size() > kPoolsMax / 2 ? kCrowdedReviewEvery : kReviewEvery)) {
      to_mark_.insert(*key);
    }
    changed(pool);
  }
}

void SlotOwner::grant(TimePoint now,
                      const std::function<void(const SlotPool&, const Slot&)>& granted) {
  for (const KeyHash& key : std::exchange(to_grant_, {})) {
    SlotPool& pool = pools_.at(key);
    for (const Slot* slot : pool.grant(now)) {
      granted(pool, *slot);
    }
    due_.set(key, pool.next_deadline());
  }
}

// ---- marks ----

bool SlotOwner::trim_marks(const SlotHolder& holder) {
  bool is_logged = true;
  for (auto& [key, pool] : pools_) {
    if (!pool.trim_mark(holder)) {
      to_mark_.insert(key);
      is_logged = false;
    }
  }
  return is_logged;
}

MarkSlots SlotOwner::next_marks(ShardTime stamp, TimePoint now) {
  MarkSlots command{.stamp = stamp};
  while (!to_mark_.empty() && command.marks.size() < kMarksPerEntry) {
    SlotPool& pool = pools_.at(to_mark_.extract(to_mark_.begin()).value());
    pool.add_marks(command, now);
    controllers_.add_learned(pool.ledger(), command, now);
  }
  return command;
}

void SlotOwner::applied(const MarkSlots& command, TimePoint now) {
  for (const SlotMark& mark : command.marks) {
    SlotPool& pool = make_pool(mark.ledger, now);
    pool.marked(mark);
    last_end_ = std::max(last_end_, mark.ends);
    changed(pool);
  }
}

void SlotOwner::refused(const MarkSlots& command) {
  for (const SlotMark& mark : command.marks) {
    if (pools_.contains(mark.ledger.key)) {
      to_mark_.insert(mark.ledger.key);
    }
  }
}

// ---- from one leader to the next ----

void SlotOwner::hand_over(Handover& handover, TimePoint now) const {
  std::size_t room = kHandoverMax;
  for (const auto& [key, pool] : pools_) {
    const std::size_t size =
        1 + pool.slots().size() + pool.key_text().size() / HandedSlots::kBytesPerSlot;
    if (size <= room) {
      room -= size;
      handover.slots.push_back(pool.hand_over(now));
      handover.slots.back().key_text = pool.key_text();
    }
  }
  controllers_.hand_over(handover, room, now);
}

void SlotOwner::inherit(SlotPool& pool, const SlotHolder& holder, const OpenSlot& open,
                        TimePoint now) {
  if (!by_id_.contains(open.id)) {
    pool.inherit(holder, open, now);
    index(pool, open.id, open.name);
  }
}

void SlotOwner::take_over(const Handover* handover, TimePoint now) {
  std::set<KeyHash> listed;
  for (std::size_t i = 0; handover != nullptr && i < handover->slots.size(); ++i) {
    const HandedSlots& handed = handover->slots[i];
    controllers_.inherit(handed, now);
    SlotPool& pool = make_pool(handed.ledger, now, handed.key_text);
    listed.insert(handed.ledger.key);
    for (const HandedSlots::Held& held : handed.holders) {
      pool.inherit_unknown(held.holder, held.unknown, held.unknown_left, now);
      for (const OpenSlot& open : held.open) {
        inherit(pool, held.holder, open, now);
      }
    }
  }
  for (const auto& [name, mark] : store_.slot_marks()) {
    SlotPool& pool = make_pool(mark.ledger, now);
    pool.marked(mark);
    last_end_ = std::max(last_end_, mark.ends);
    if (!listed.contains(mark.ledger.key) && bug_ != Bug::kSlotsForgotten) {
      COVERED("a new leader counts a mark as unknown slots");
      const Duration left = mark.ends == ShardTime{0}
                                ? bucket::kHoldMax
                                : std::max(Duration::zero(), mark.ends - store_.meta().stamp);
      pool.inherit_unknown(mark.holder, mark.most, left, now);
      pool.await_reports(now);
    }
  }
  follow(now);
}

void SlotOwner::reported(const SlotHolder& holder, const SlotsReport::One& one, TimePoint now) {
  const auto found = pools_.find(one.ledger.key);
  if (found == pools_.end() || !found->second.has_unknown(holder)) {
    return;
  }
  SlotPool& pool = found->second;
  // Its request was repeated here before the earlier leader's grant arrived.
  const auto again = pool.slots().find(one.slot.id);
  if (again != pool.slots().end() && !again->second.granted()) {
    unindex(pool.call_off(one.slot.id));
  }
  inherit(pool, holder, one.slot, now);
  changed(pool);
}

void SlotOwner::clear_unknown(const KeyHash& pool, const SlotHolder& holder) {
  if (const auto found = pools_.find(pool); found != pools_.end()) {
    found->second.clear_unknown(holder);
    changed(found->second);
  }
}

void SlotOwner::check_invariants() const {
  std::size_t slots = 0;
  for (const auto& [key, pool] : pools_) {
    pool.check_invariants();
    slots += pool.slots().size();
  }
  BRIGADE_CHECK(slots == by_id_.size() && due_.size() == pools_.size());
  for (const auto& [limit, room] : rooms_) {
    slots -= room.slots;
  }
  BRIGADE_CHECK(slots == 0);
}

}  // namespace brigade::node
