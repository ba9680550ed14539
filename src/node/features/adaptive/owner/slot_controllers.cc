#include "node/features/adaptive/owner/slot_controllers.h"

#include <algorithm>
#include <cmath>
#include <utility>

#include "base/coverage.h"
#include "node/types/key_space.h"

namespace brigade::node {
namespace {

constexpr Duration kLogLearnedEvery = base::seconds(10);

bool differs_much(const adapt::Learned& logged, const adapt::Learned& present) {
  const auto moved = [](double from, double to) { return std::abs(to - from) > 0.15 * from; };
  return moved(logged.limit, present.limit) ||
         moved(logged.unloaded_latency, present.unloaded_latency) ||
         std::abs(logged.usual_overload_part - present.usual_overload_part) > 0.01;
}

}  // namespace

const bucket::LimitSpec* SlotControllers::adapting_spec(const LedgerId& ledger,
                                                        std::string_view key_text) const {
  const ConfigRecord* config = store_.policy_of(ledger.limit, ledger.key, key_text);
  const bool adapts = config != nullptr && config->spec.adapts_slots() &&
                      config->spec.per_key != KeySpace::is_whole(ledger.key);
  return adapts ? &config->spec : nullptr;
}

std::optional<double> SlotControllers::pin_of(const std::string& limit) const {
  const auto found = store_.overrides().find({limit, NodeId()});
  if (found == store_.overrides().end() || !found->second.rule.pin) {
    return std::nullopt;
  }
  return found->second.rule.pin->as_double();
}

adapt::Controller SlotControllers::first_controller(const std::string& limit,
                                                    const bucket::LimitSpec& spec,
                                                    TimePoint now) const {
  const auto logged = store_.learned_limits().find(limit);
  if (logged == store_.learned_limits().end()) {
    return {slot_settings(spec), now};
  }
  COVERED("a controller of slots starts from what was logged");
  return {slot_settings(spec), logged->second.learned, now};
}

SlotControllers::Entry* SlotControllers::find(const LedgerId& ledger) {
  const auto limit = limits_.find(ledger.limit);
  if (limit == limits_.end()) {
    return nullptr;
  }
  const auto found = limit->second.entries.find(ledger.key);
  return found == limit->second.entries.end() ? nullptr : &found->second;
}

void SlotControllers::leave_idle_keys(Entry& entry) {
  if (const auto place = std::exchange(entry.in_idle_keys, std::nullopt)) {
    idle_keys_.erase(*place);
  }
}

void SlotControllers::erase(const LedgerId& ledger) {
  if (Entry* entry = find(ledger)) {
    leave_idle_keys(*entry);
    limits_.at(ledger.limit).entries.erase(ledger.key);
  }
}

SlotController* SlotControllers::attach(const LedgerId& ledger, TimePoint now,
                                        std::string_view key_text) {
  const bucket::LimitSpec* spec = adapting_spec(ledger, key_text);
  if (spec == nullptr) {
    erase(ledger);
    return nullptr;
  }
  Entry* entry = find(ledger);
  if (entry == nullptr) {
    Limit& limit = limits_[ledger.limit];
    // Slots from before this moment may have waited out an election before they are settled.
    const SlotController slots(first_controller(ledger.limit, *spec, now), limit.watch, now);
    entry = &limit.entries.emplace(ledger.key, Entry{.slots = slots}).first->second;
  }
  leave_idle_keys(*entry);
  entry->attached = true;
  entry->key_text = key_text;
  entry->slots.configure(slot_settings(*spec), pin_of(ledger.limit), now);
  return &entry->slots;
}

void SlotControllers::detach(const LedgerId& ledger) {
  Entry* entry = find(ledger);
  if (entry == nullptr) {
    return;
  }
  entry->attached = false;
  if (KeySpace::is_whole(ledger.key)) {
    return;
  }
  const adapt::Controller& controller = entry->slots.controller();
  if (!controller.has_outcomes()) {
    erase(ledger);
    return;
  }
  // A key that has not finished a round must not push out one that has.
  entry->in_idle_keys =
      idle_keys_.insert(controller.learned() ? idle_keys_.end() : idle_keys_.begin(), ledger);
  if (idle_keys_.size() > kIdleKeysMax) {
    const LedgerId oldest = idle_keys_.front();
    erase(oldest);
  }
}

void SlotControllers::follow(TimePoint now) {
  may_have_any_ = true;
  std::vector<LedgerId> gone;
  for (auto& [name, limit] : limits_) {
    const ConfigRecord* config = store_.limit(name);
    if (config == nullptr || config->spec.adapt.watch.empty()) {
      limit.watch.cap.reset();
    }
    for (auto& [key, entry] : limit.entries) {
      if (entry.attached) {
        continue;
      }
      const LedgerId ledger{.limit = name, .key = key};
      if (const bucket::LimitSpec* spec = adapting_spec(ledger, entry.key_text)) {
        entry.slots.configure(slot_settings(*spec), pin_of(name), now);
      } else {
        gone.push_back(ledger);
      }
    }
  }
  for (const LedgerId& ledger : gone) {
    erase(ledger);
  }
  std::erase_if(limits_, [](const auto& one) { return one.second.entries.empty(); });
}

// ---- `watch` ----

void SlotControllers::cap(std::string_view limit, double most, adapt::Reason why, TimePoint now) {
  const ConfigRecord* config = store_.limit(limit);
  if (config == nullptr || !config->spec.adapts_slots() || config->spec.adapt.watch.empty()) {
    return;
  }
  std::optional<SlotWatch::Cap>& cap = limits_[config->spec.name].watch.cap;
  if (!cap || cap->most != most) {
    cap = {.most = most, .reason = why, .since = now};
  }
}

std::uint32_t SlotControllers::take_peak(std::string_view limit) {
  const auto found = limits_.find(limit);
  if (found == limits_.end()) {
    return 0;
  }
  std::uint32_t in_use = 0;
  for (const auto& [key, entry] : found->second.entries) {
    in_use = std::max(in_use, entry.attached ? entry.slots.counted() : 0);
  }
  return std::exchange(found->second.watch.peak, in_use);
}

// ---- from one leader to the next ----

void SlotControllers::add_learned(const LedgerId& ledger, MarkSlots& command, TimePoint now) {
  Entry* entry = KeySpace::is_whole(ledger.key) ? find(ledger) : nullptr;
  if (entry == nullptr || now < entry->next_log) {
    return;
  }
  const auto learned = entry->slots.controller().learned();
  const auto logged = store_.learned_limits().find(ledger.limit);
  if (learned &&
      (logged == store_.learned_limits().end() || differs_much(logged->second.learned, *learned))) {
    command.learned.push_back({.limit = ledger.limit, .learned = *learned});
    entry->next_log = now + kLogLearnedEvery;
  }
}

void SlotControllers::hand_over(Handover& handover, std::size_t room, TimePoint now) const {
  std::map<KeyHash, std::size_t> listed;
  for (std::size_t i = 0; i < handover.slots.size(); ++i) {
    listed.emplace(handover.slots[i].ledger.key, i);
  }
  const auto add = [&](const std::string& limit, const KeyHash& key, const Entry& entry) {
    const auto pool = listed.find(key);
    // The next leader assumes that it has all slots of each limit or key in the Handover. So if a
    // pool was left out for lack of room, its controller must stay out too.
    const std::size_t size = kHandoverSize + entry.key_text.size() / HandedSlots::kBytesPerSlot;
    if (room <= size || (entry.attached && pool == listed.end())) {
      return;
    }
    room -= size + 1;
    HandedSlots& handed =
        entry.attached ? handover.slots[pool->second] : handover.slots.emplace_back();
    handed.ledger = {.limit = limit, .key = key};
    handed.key_text = entry.key_text;
    handed.controller = entry.slots.controller().state(now);
  };
  const auto rank = [](const KeyHash& key, const Entry& entry) {
    const int of_key = entry.attached ? 1 : 2;
    return KeySpace::is_whole(key) ? 0 : of_key;
  };
  for (const int wanted : {0, 1, 2}) {
    for (const auto& [name, limit] : limits_) {
      for (const auto& [key, entry] : limit.entries) {
        if (rank(key, entry) == wanted) {
          add(name, key, entry);
        }
      }
    }
  }
}

void SlotControllers::inherit(const HandedSlots& handed, TimePoint now) {
  const bucket::LimitSpec* spec = adapting_spec(handed.ledger, handed.key_text);
  if (spec != nullptr && handed.controller) {
    COVERED("a controller of slots is handed over");
    Limit& limit = limits_[handed.ledger.limit];
    const adapt::Controller controller(slot_settings(*spec), *handed.controller, now);
    const auto silent_for = controller.status(now).since_outcome;
    const SlotController slots(controller, limit.watch, TimePoint::min(),
                               silent_for ? now - *silent_for : TimePoint::min());
    limit.entries.emplace(handed.ledger.key, Entry{.slots = slots, .key_text = handed.key_text});
  }
}

// ---- state ----

std::vector<AdaptStatus> SlotControllers::statuses(TimePoint now, std::string_view only) const {
  std::vector<AdaptStatus> all;
  if (!std::exchange(may_have_any_, may_have_any_ && !only.empty())) {
    return all;
  }
  for (const auto& [name, config] : all_or_only(store_.limits(), only)) {
    const bucket::LimitSpec& spec = config.spec;
    if (!spec.adapts_slots()) {
      continue;
    }
    may_have_any_ = true;
    std::optional<AdaptStatus> status;
    const auto add = [&, &limit = name](const SlotController& slots) {
      const AdaptStatus one{
          .limit = limit, .lowest = slots.status(now), .at_floor = slots.at_floor() ? 1U : 0U};
      status ? status->merge(one) : void(status = one);
    };
    SlotWatch watch;
    if (const auto limit = limits_.find(name); limit != limits_.end()) {
      watch = limit->second.watch;
      for (const auto& [key, entry] : limit->second.entries) {
        if (entry.attached || !spec.per_key) {
          add(entry.slots);
        }
      }
    }
    if (!status && !spec.per_key && store_.is_home(name)) {
      // What the first request will find.
      SlotController unused(first_controller(name, spec, now), watch, now);
      unused.configure(slot_settings(spec), pin_of(name), now);
      add(unused);
    }
    if (status) {
      all.push_back(*std::move(status));
    }
  }
  return all;
}

std::size_t SlotControllers::size() const {
  std::size_t count = 0;
  for (const auto& [name, limit] : limits_) {
    count += limit.entries.size();
  }
  return count;
}

}  // namespace brigade::node
