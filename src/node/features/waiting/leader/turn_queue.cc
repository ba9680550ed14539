#include "node/features/waiting/leader/turn_queue.h"

#include <algorithm>

namespace brigade::node {
namespace {

template <class Value>
void add_or_erase(std::set<Value>& set, const Value& value, bool adds) {
  if (adds) {
    set.insert(value);
  } else {
    set.erase(value);
  }
}

}  // namespace

Tokens TurnQueue::Sum::cost() const {
  return Tokens::micro(static_cast<std::int64_t>(std::min<base::Wide>(micro, Tokens::kMaxMicro)));
}

TurnQueue::Sum& TurnQueue::Sum::operator+=(const Sum& other) {
  count += other.count;
  micro += other.micro;
  paced_micro += other.paced_micro;
  return *this;
}

TurnQueue::Sum& TurnQueue::Sum::operator-=(const Sum& other) {
  count -= other.count;
  micro -= other.micro;
  paced_micro -= other.paced_micro;
  return *this;
}

void TurnQueue::Line::change(const Entry& entry, bool adds) {
  const Sum one{.count = 1,
                .micro = entry.cost.micro(),
                .paced_micro = entry.state == State::kHasTurn ? 0 : entry.paced.micro()};
  if (adds) {
    all_ += one;
    costs_.emplace(entry.arrival, one);
  } else {
    all_ -= one;
    costs_.erase(entry.arrival);
  }
}

// Counts from both ends, and stops at the nearer one.
TurnQueue::Sum TurnQueue::Line::before(QueueArrival arrival) const {
  Sum earlier;
  Sum not_later = all();
  auto back = costs_.rbegin();
  for (const auto& [front, cost] : costs_) {
    if (front >= arrival) {
      break;
    }
    if (back->first < arrival) {
      return not_later;
    }
    earlier += cost;
    not_later -= back++->second;
  }
  return earlier;
}

// ---- changes ----

void TurnQueue::index_in_group(const Entry& entry, bool adds) {
  const GroupId id = group_of(entry);
  auto& [waiting, elsewhere] = groups_[id];
  if (stalled_.erase(id) == 0 && !waiting.empty()) {
    firsts_.erase({entry.reserved, waiting.first()});
  }
  (entry.state == State::kWaiting ? waiting : elsewhere).change(entry, adds);
  if (waiting.empty()) {
    if (elsewhere.empty()) {
      groups_.erase(id);
    }
  } else if (!elsewhere.empty() && elsewhere.first() < waiting.first()) {
    stalled_.insert(id);
  } else {
    firsts_.emplace(entry.reserved, waiting.first());
  }
}

void TurnQueue::index(const Entry& entry, bool adds) {
  add_or_erase(ends_.at(entry.state == State::kWaiting ? 0 : 1),
               std::pair(entry.until, entry.arrival), adds);
  if (entry.has_taken) {
    Sum& taken = entry.state == State::kElsewhere ? taken_elsewhere_ : taken_;
    taken.micro += adds ? entry.cost.micro() : -entry.cost.micro();
  }
  if (entry.state == State::kElsewhere) {
    return index_in_group(entry, adds);
  }
  Class& own = classes_[entry.reserved];
  own.all.change(entry, adds);
  if (entry.state == State::kHasTurn) {
    own.turns.change(entry, adds);
    add_or_erase(turns_, entry.arrival, adds);
    if (adds) {
      tenants_turns_.insert(entry.tenant);
    } else {
      tenants_turns_.erase(tenants_turns_.find(entry.tenant));
    }
  } else {
    index_in_group(entry, adds);
  }
  if (own.all.empty()) {
    classes_.erase(entry.reserved);
  }
}

void TurnQueue::put(const Entry& entry) {
  erase(entry.arrival);
  index(entries_[entry.arrival] = entry, true);
}

void TurnQueue::erase(QueueArrival arrival) {
  if (const auto gone = entries_.extract(arrival)) {
    index(gone.mapped(), false);
  }
}

void TurnQueue::give_turn(QueueArrival arrival, base::TimePoint now) {
  Entry& entry = entries_.at(arrival);
  index(entry, false);
  entry.state = State::kHasTurn;
  entry.turn_from = now;
  index(entry, true);
}

void TurnQueue::note_taken(QueueArrival arrival) {
  const auto found = entries_.find(arrival);
  if (found != entries_.end() && found->second.state != State::kWaiting &&
      !std::exchange(found->second.has_taken, true)) {
    Sum& taken = found->second.state == State::kElsewhere ? taken_elsewhere_ : taken_;
    taken.micro += found->second.cost.micro();
  }
}

// ---- questions ----

const TurnQueue::Entry* TurnQueue::find(QueueArrival arrival) const {
  const auto found = entries_.find(arrival);
  return found == entries_.end() ? nullptr : &found->second;
}

const TurnQueue::Entry* TurnQueue::next(const Standing& standing) const {
  const Entry* best = nullptr;
  std::uint32_t fewest = 0;
  for (const auto& [reserved, arrival] : firsts_) {
    const Entry& entry = entries_.at(arrival);
    if (best != nullptr && (fewest == 0 || reserved > best->reserved)) {
      break;
    }
    const auto slots = standing(entry);
    if (slots && (best == nullptr || *slots < fewest)) {
      best = &entry;
      fewest = *slots;
    } else if (!slots && standing({.arrival = arrival, .reserved = reserved}) == std::nullopt) {
      break;  // not even a tenant without slots gets one
    }
  }
  return best;
}

TurnQueue::Sum TurnQueue::turns_ahead_of(const Entry& entry, bool tenants) const {
  Sum ahead;
  for (auto one = classes_.begin(); one != classes_.end() && one->first <= entry.reserved; ++one) {
    const Line& turns = one->second.turns;
    ahead += tenants || one->first < entry.reserved ? turns.all() : turns.before(entry.arrival);
  }
  return ahead;
}

TurnQueue::Sum TurnQueue::ahead_of(const Entry& entry, bool tenants) const {
  if (tenants) {
    Sum ahead = turns_ahead_of(entry, true);
    const auto end = groups_.upper_bound({entry.reserved, entry.tenant, UINT64_MAX});
    for (auto one = groups_.lower_bound({entry.reserved, entry.tenant, 0}); one != end; ++one) {
      if (one->first == group_of(entry) || !stalled_.contains(one->first)) {
        ahead += one->second.waiting.before(entry.arrival);
      }
    }
    return ahead;
  }
  Sum ahead;
  for (auto one = classes_.begin(); one != classes_.end() && one->first <= entry.reserved; ++one) {
    const Line& all = one->second.all;
    ahead += one->first < entry.reserved ? all.all() : all.before(entry.arrival);
  }
  return ahead -= stalled_before(entry);
}

TurnQueue::Sum TurnQueue::elsewhere_before(const Entry& entry) const {
  const auto group = groups_.find(group_of(entry));
  return group == groups_.end() ? Sum() : group->second.elsewhere.before(entry.arrival);
}

TurnQueue::Sum TurnQueue::stalled_before(const Entry& entry) const {
  Sum sum;
  for (const GroupId& id : stalled_) {
    if (const bucket::Permille reserved = std::get<0>(id);
        reserved <= entry.reserved && id != group_of(entry)) {
      const Line& waiting = groups_.at(id).waiting;
      sum += reserved < entry.reserved ? waiting.all() : waiting.before(entry.arrival);
    }
  }
  return sum;
}

std::vector<const TurnQueue::Entry*> TurnQueue::stalled() const {
  std::vector<const Entry*> firsts;
  firsts.reserve(stalled_.size());
  for (const GroupId& id : stalled_) {
    firsts.push_back(&entries_.at(groups_.at(id).waiting.first()));
  }
  return firsts;
}

const TurnQueue::Entry* TurnQueue::first_to_end(State state) const {
  const auto& ends = ends_.at(state == State::kWaiting ? 0 : 1);
  return ends.empty() ? nullptr : &entries_.at(ends.begin()->second);
}

void TurnQueue::visit_classes(
    const std::function<bool(const Entry&, const Sum&, std::size_t)>& goes_on) const {
  for (const auto& [reserved, one] : classes_) {
    Sum all = one.all.all();
    for (const GroupId& id : stalled_) {
      all -= std::get<0>(id) == reserved ? groups_.at(id).waiting.all() : Sum();
    }
    const std::size_t without_turn = all.count - one.turns.all().count;
    QueueArrival first = one.turns.empty() ? QueueArrival{.micros = INT64_MAX} : one.turns.first();
    if (without_turn > 0) {
      first = std::min(first, firsts_.lower_bound({reserved, {.micros = INT64_MIN}})->second);
    }
    if (all.count > 0 && !goes_on(entries_.at(first), all, without_turn)) {
      return;
    }
  }
}

}  // namespace brigade::node
