// All slots that a shard's leader owns: a SlotPool for each limit or key that is in use, the
// indexes that find a slot by its id or name, and what is due of them (protocol 9).
//
// Threads: single-threaded (owner: SlotServer). Limits: kPoolsMax and kSlotsMax for
// one limit, and a quarter more for all; requests beyond them are refused. All times are on the
// slow line.
#pragma once

#include <cstddef>
#include <functional>
#include <map>
#include <optional>
#include <set>
#include <string>
#include <unordered_map>
#include <utility>
#include <vector>

#include "base/schedule.h"
#include "node/features/adaptive/owner/slot_controllers.h"
#include "node/features/slots/owner/slot_pool.h"
#include "node/store/token_store.h"
#include "node/types/key_space.h"

namespace brigade::node {

using SlotTotalsByLimit = std::map<std::string, SlotTotals, std::less<>>;

class SlotOwner {
 public:
  static constexpr std::size_t kPoolsMax = 32'768;
  static constexpr std::size_t kSlotsMax = 262'144;
  // Pools and slots in a Handover, about 60 bytes each. The holders are asked for the others.
  static constexpr std::size_t kHandoverMax = 16'384;
  static constexpr std::size_t kMarksPerEntry = 4096;

  // `store` and `totals` must outlive this.
  SlotOwner(const TokenStore& store, SlotTotalsByLimit& totals, Drift drift, Bug bug)
      : store_(store), totals_(totals), drift_(drift), bug_(bug), controllers_(store) {}
  SlotOwner(const SlotOwner&) = delete;
  SlotOwner& operator=(const SlotOwner&) = delete;
  ~SlotOwner() = default;

  [[nodiscard]] static bool has_slots(const ConfigRecord* policy, const KeyHash& key) {
    return policy != nullptr && policy->spec.has_slots() &&
           policy->spec.per_key != KeySpace::is_whole(key);
  }
  // The settings of this limit or key; null if it has no slots.
  [[nodiscard]] const bucket::LimitSpec* spec_of(const LedgerId& ledger,
                                                 std::string_view text = {}) const;
  // Is told the key of each pool that may have got a free slot.
  void on_change(std::function<void(const KeyHash&)> changed) { on_change_ = std::move(changed); }
  // Limits or pins were changed.
  void follow(TimePoint now);

  // ---- requests ----

  // Finds or makes the pool, which lasts until the next run(). Null: there is no room for another.
  // Requires: spec_of(ledger).
  SlotPool* pool_for(const LedgerId& ledger, TimePoint now, std::string_view key_text = {});
  // The pool that has this slot, or null.
  [[nodiscard]] SlotPool* pool_with(const KeyHash& id) const;
  [[nodiscard]] std::vector<KeyHash> named(const KeyHash& name) const;
  [[nodiscard]] bool has_room_for_slot(const SlotPool& pool) const;
  const Slot& take(SlotPool& pool, const Slot& slot, TimePoint now);
  // Requires: pool_with(id).
  Slot settle(const KeyHash& id, bucket::Outcome outcome, TimePoint now);
  // As SlotPool::disown(), and asks for that mark. Requires: the slot is granted.
  bool disown(const KeyHash& id);
  // Ends the request's slot, if it has one.
  void call_off(const KeyHash& id);

  // ---- turns ----

  // Ends slots that are too old.
  void run(TimePoint now);
  // Grants the slots that waited for their marks and have them now.
  void grant(TimePoint now, const std::function<void(const SlotPool&, const Slot&)>& granted);
  // Whether grant() may have something to do.
  [[nodiscard]] bool may_admit() const { return !to_grant_.empty(); }
  [[nodiscard]] TimePoint next_deadline() const { return due_.next(); }

  // ---- marks ----

  void want_marks(const SlotPool& pool) { to_mark_.insert(pool.ledger().key); }
  // Lowers the holder's marks to its open slots. Returns whether the log has no higher ones.
  bool trim_marks(const SlotHolder& holder);
  [[nodiscard]] bool has_marks_to_log() const { return !to_mark_.empty(); }
  // Requires: no earlier command is on its way to the log.
  MarkSlots next_marks(ShardTime stamp, TimePoint now);
  void applied(const MarkSlots& command, TimePoint now);
  // The command is in no log.
  void refused(const MarkSlots& command);
  // Whether a logged mark has an end that shard time has not reached.
  [[nodiscard]] bool awaits_end() const { return store_.meta().stamp < last_end_; }

  // ---- from one leader to the next ----

  void hand_over(Handover& handover, TimePoint now) const;
  // Begins a term from the logged marks and the Handover, if there is one.
  void take_over(const Handover* handover, TimePoint now);
  // Adds a slot that its holder reports, unless the pool knows all slots of that holder.
  void reported(const SlotHolder& holder, const SlotsReport::One& one, TimePoint now);
  // The holder has reported all its slots of this pool.
  void clear_unknown(const KeyHash& pool, const SlotHolder& holder);

  // ---- state ----

  // By the key of their ledger, which no other limit or key has.
  [[nodiscard]] const std::map<KeyHash, SlotPool>& pools() const { return pools_; }
  [[nodiscard]] std::size_t open_slots() const { return by_id_.size(); }
  [[nodiscard]] SlotControllers& controllers() { return controllers_; }
  [[nodiscard]] const SlotControllers& controllers() const { return controllers_; }
  void check_invariants() const;

 private:
  SlotPool& make_pool(const LedgerId& ledger, TimePoint now, std::string_view key_text = {});
  void follow(SlotPool& pool, TimePoint now);
  void inherit(SlotPool& pool, const SlotHolder& holder, const OpenSlot& open, TimePoint now);
  void index(SlotPool& pool, const KeyHash& id, const KeyHash& name);
  void unindex(const Slot& slot);
  // Notes what is due after a change of the pool.
  void changed(SlotPool& pool);
  void erase(const SlotPool& pool);

  const TokenStore& store_;
  SlotTotalsByLimit& totals_;
  Drift drift_;
  Bug bug_;
  SlotControllers controllers_;
  std::map<std::string, SlotRoom> rooms_;  // by limit
  std::map<KeyHash, SlotPool> pools_;
  std::unordered_map<KeyHash, SlotPool*, base::KeyHashed> by_id_;
  std::set<std::pair<KeyHash, KeyHash>> by_name_;  // name and id
  std::function<void(const KeyHash&)> on_change_ = [](const KeyHash&) {};
  ShardTime last_end_{0};  // of the logged marks
  // These name pools.
  base::Schedule<KeyHash, base::KeyHashed> due_;
  std::set<KeyHash> to_grant_;
  std::set<KeyHash> to_mark_;
};

}  // namespace brigade::node
