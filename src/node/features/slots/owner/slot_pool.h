// The slots of one limit, or of one key: how many there are, and who has them (protocol 9).
//
// Threads: single-threaded (owner: SlotOwner). All times are on the slow line.
#pragma once

#include <cstddef>
#include <cstdint>
#include <map>
#include <optional>
#include <set>
#include <string>
#include <string_view>
#include <unordered_map>
#include <utility>
#include <vector>

#include "bucket/outcome.h"
#include "node/features/adaptive/owner/slot_controller.h"
#include "node/features/slots/owner/holder_slots.h"
#include "node/types/injected_bugs.h"
#include "node/types/messages.h"

namespace brigade::node {

struct Slot {
  using ByEnd = std::set<std::pair<TimePoint, KeyHash>>;

  KeyHash id;
  KeyHash name;
  SlotHolder holder;
  std::uint64_t tenant = 0;
  Tokens cost;
  Ticket ticket = 0;                 // of its request; 0: an earlier leader granted it
  Tokens remaining;                  // of the rate, as its request is told
  TimePoint since;                   // when it was granted
  TimePoint ends = base::kNever;     // kNever: it waits for its mark
  ByEnd::const_iterator place = {};  // of a granted one, in its pool

  [[nodiscard]] bool granted() const { return ends != base::kNever; }
};

// What all pools of one limit take of their shard's room.
struct SlotRoom {
  std::size_t pools = 0;
  std::size_t slots = 0;
};

class SlotPool {
 public:
  using Slots = std::unordered_map<KeyHash, Slot, base::KeyHashed>;
  // A tenant may have this many times the free slots.
  static constexpr std::uint64_t kTenantFactor = 8;

  // `room` must outlive this.
  SlotPool(LedgerId ledger, SlotRoom& room, Drift drift, Bug bug)
      : ledger_(std::move(ledger)), room_(room), drift_(drift), bug_(bug) {}

  // Takes on the limit's or key's settings. Null: it has no slots any more, and the caller ends
  // those that are open. `controller` is null unless the slots adapt, and is used until the next
  // call.
  void follow(const bucket::LimitSpec* spec, SlotController* controller, TimePoint now);

  // ---- capacity ----

  // How many slots there are now: at most `in_flight`.
  [[nodiscard]] std::uint32_t allowed() const {
    return controller_ != nullptr ? controller_->allowed() : ceiling_;
  }
  [[nodiscard]] std::uint32_t in_use() const {
    return static_cast<std::uint32_t>(slots_.size()) + unknown_;
  }
  [[nodiscard]] std::uint32_t free() const;
  // Whether a request of this class and tenant gets a slot now, after so many others.
  [[nodiscard]] bool admits(bucket::Permille reserved, std::uint64_t tenant,
                            std::size_t ahead = 0) const;
  [[nodiscard]] std::uint32_t slots_of(std::uint64_t tenant) const;
  // Tells the controller of a request. One that begins to wait is not admitted at once.
  void count_request(bool admitted, TimePoint now);
  // When a refused request of this class should come back.
  [[nodiscard]] Duration retry_after(bucket::Permille reserved, TimePoint now) const;
  // Whether a request might have had a slot but for the unknown ones.
  [[nodiscard]] bool is_short_by_unknown() const {
    return unknown_ > 0 && slots_.size() < allowed();
  }

  // ---- slots ----

  // Counts a new slot. It is granted at once if its holder's mark covers it.
  const Slot& take(Slot slot, TimePoint now);
  // Grants the slots that marks cover by now.
  std::vector<const Slot*> grant(TimePoint now);
  // Starts the `hold` of a granted slot again, and returns that.
  Duration renew(const KeyHash& id, TimePoint now);
  // Passes a granted slot to SlotHolder::kNobody. Returns false until a mark covers it there.
  bool disown(const KeyHash& id);
  // These three end an open slot and return it.
  Slot settle(const KeyHash& id, bucket::Outcome outcome, TimePoint now);
  Slot call_off(const KeyHash& id) { return remove(id); }
  std::optional<Slot> pop_expired(TimePoint now);
  [[nodiscard]] const Slots& slots() const { return slots_; }

  // ---- marks ----

  // Whether marks are due to be lowered. The next review is planned for `every` from now.
  bool begin_review(TimePoint now, Duration every);
  // Returns whether the holder's mark is no more than its open slots. Otherwise the next one is.
  bool trim_mark(const SlotHolder& holder);
  // Adds the marks that must be logged. They bind this pool from now on if they are lower.
  void add_marks(MarkSlots& command, TimePoint now);
  void marked(const SlotMark& mark);
  [[nodiscard]] bool has_unmarked() const { return slots_.size() > by_end_.size(); }

  // ---- from one leader to the next ----

  [[nodiscard]] HandedSlots hand_over(TimePoint now) const;
  // Adds a slot that an earlier leader granted. Requires: its id is not in use.
  void inherit(const SlotHolder& holder, const OpenSlot& open, TimePoint now);
  // Counts slots that the holder may have, for `left` but no longer than `hold`.
  void inherit_unknown(const SlotHolder& holder, std::uint32_t count, Duration left, TimePoint now);
  // The holders of unknown slots are being asked, and most of them answer at once.
  void await_reports(TimePoint now);
  void clear_unknown(const SlotHolder& holder);
  [[nodiscard]] bool has_unknown(const SlotHolder& holder) const;
  [[nodiscard]] const std::map<SlotHolder, HolderSlots>& holders() const { return holders_; }

  // ---- state ----

  [[nodiscard]] const LedgerId& ledger() const { return ledger_; }
  [[nodiscard]] SlotRoom& room() const { return room_; }
  // Only with patterns. After a crash it is empty until the next request.
  [[nodiscard]] const std::string& key_text() const { return key_text_; }
  void set_key_text(std::string_view text) { key_text_ = text; }
  [[nodiscard]] TimePoint next_deadline() const;
  // Whether the pool can be dropped without losing anything.
  [[nodiscard]] bool unused() const { return holders_.empty(); }
  // Without totals.
  [[nodiscard]] SlotsStatus status() const;
  void check_invariants() const;

 private:
  // The most slots that may be open or unknown: `in_flight`, or the pin.
  [[nodiscard]] std::uint32_t hard_cap() const;
  [[nodiscard]] std::int64_t kept_from(bucket::Permille reserved) const {
    return std::int64_t{allowed()} * reserved / bucket::kOne;
  }
  // When fewer than `count` slots are unknown, if no holder reports.
  [[nodiscard]] TimePoint unknown_below(std::int64_t count) const;
  [[nodiscard]] bool wants_scout() const {
    return controller_ != nullptr && controller_->wants_scout() && !has_unmarked();
  }
  [[nodiscard]] TimePoint end_after(Duration left, TimePoint now) const;
  Slot& add(Slot slot);
  void start(Slot& slot, TimePoint since, TimePoint ends);
  Slot remove(KeyHash id);
  void shorten_to_hold(TimePoint now);
  void drop_idle_holders();

  LedgerId ledger_;
  SlotRoom& room_;
  std::string key_text_;
  Drift drift_;
  Bug bug_;
  std::uint32_t ceiling_ = 0;  // `in_flight`
  Duration hold_{0};
  bool has_tenants_ = false;
  SlotController* controller_ = nullptr;

  Slots slots_;
  Slot::ByEnd by_end_;  // the granted ones: the oldest comes first
  std::map<std::uint64_t, std::uint32_t> by_tenant_;
  std::map<SlotHolder, HolderSlots> holders_;
  std::uint32_t unknown_ = 0;  // of all holders
  TimePoint reports_due_{};    // a holder that is silent until then is taken to be gone

  Duration latency_{0};  // smoothed; zero before the first settlement
  TimePoint review_at_{};
  bool reviews_ = false;  // with the next add_marks()
};

}  // namespace brigade::node
