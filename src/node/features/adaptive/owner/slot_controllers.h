// The controllers of the adaptive slots that a leader owns (protocol 9.7). A controller outlives
// its SlotPool, so that a pause in the traffic does not erase what it has learned.
//
// Threads: single-threaded (owner: SlotOwner). Limits: one controller for each pool and for each
// limit without keys, and kIdleKeysMax more.
#pragma once

#include <cstddef>
#include <functional>
#include <list>
#include <map>
#include <optional>
#include <ranges>
#include <string>
#include <string_view>
#include <vector>

#include "node/features/adaptive/owner/slot_controller.h"
#include "node/store/token_store.h"
#include "node/types/adapt_status.h"

namespace brigade::node {

class SlotControllers {
 public:
  // Keys without a pool whose controllers are kept. The one that was idle longest goes first.
  static constexpr std::size_t kIdleKeysMax = 4096;
  // A controller takes as much room in a Handover as this many slots.
  static constexpr std::size_t kHandoverSize = 6;

  // `store` must outlive this.
  explicit SlotControllers(const TokenStore& store) : store_(store) {}

  // The controller for a pool, with the present settings and pin. It stays valid until the next
  // attach() or detach() of this ledger. Null if its slots do not adapt.
  SlotController* attach(const LedgerId& ledger, TimePoint now, std::string_view key_text = {});
  // The ledger's pool is gone.
  void detach(const LedgerId& ledger);
  // Limits or pins have changed. Requires: every pool was attached again since.
  void follow(TimePoint now);

  // ---- `watch` ----

  void cap(std::string_view limit, double most, adapt::Reason why, TimePoint now);
  // The most slots that one key of the limit had in use since the last call.
  std::uint32_t take_peak(std::string_view limit);

  // ---- from one leader to the next ----

  // Adds what this ledger's controller has learned, if the log's record is out of date.
  void add_learned(const LedgerId& ledger, MarkSlots& command, TimePoint now);
  // Adds as many controllers as fit into `room`, those of limits without keys first.
  void hand_over(Handover& handover, std::size_t room, TimePoint now) const;
  // Call it before attach().
  void inherit(const HandedSlots& handed, TimePoint now);

  // Covers the limits without keys whose home this is, and the keys that have a pool.
  [[nodiscard]] std::vector<AdaptStatus> statuses(TimePoint now, std::string_view only = {}) const;
  [[nodiscard]] std::size_t size() const;

 private:
  struct Entry {
    SlotController slots;
    bool attached = false;
    std::optional<std::list<LedgerId>::iterator> in_idle_keys = {};
    TimePoint next_log = {};
    std::string key_text = {};  // as its pool had it
  };
  struct Limit {
    SlotWatch watch;
    std::map<KeyHash, Entry> entries;
  };

  // Null unless the ledger's slots adapt.
  [[nodiscard]] const bucket::LimitSpec* adapting_spec(const LedgerId& ledger,
                                                       std::string_view key_text = {}) const;
  // From the log's record, if there is one.
  [[nodiscard]] adapt::Controller first_controller(const std::string& limit,
                                                   const bucket::LimitSpec& spec,
                                                   TimePoint now) const;
  [[nodiscard]] std::optional<double> pin_of(const std::string& limit) const;
  Entry* find(const LedgerId& ledger);
  void leave_idle_keys(Entry& entry);
  void erase(const LedgerId& ledger);

  const TokenStore& store_;
  std::map<std::string, Limit, std::less<>> limits_;
  std::list<LedgerId> idle_keys_;  // in the order in which they make room
  // False spares the walk through all limits, which an idle node would make every second.
  mutable bool may_have_any_ = true;
};

// The entries of a map by limit: all, or that of `only` if it is not empty.
[[nodiscard]] auto all_or_only(const auto& by_limit, std::string_view only) {
  return only.empty()
             ? std::ranges::subrange(by_limit.begin(), by_limit.end())
             : std::ranges::subrange(by_limit.lower_bound(only), by_limit.upper_bound(only));
}

}  // namespace brigade::node
