#include "node/leader/queues/turn_queue.h"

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

void TurnQueue::index_waiting(const Entry& entry, bool adds) {
  const Tenant tenant(entry.reserved, entry.tenant);
  Line& line = waiting_[tenant];
  if (!line.empty()) {
    firsts_.erase({entry.reserved, line.first()});
  }
  line.change(entry, adds);
  if (line.empty()) {
    waiting_.erase(tenant);
  } else {
    firsts_.emplace(entry.reserved, line.first());
  }
}

void TurnQueue::index(const Entry& entry, bool adds) {
  add_or_erase(ends_.at(entry.state == State::kWaiting ? 0 : 1),
               std::pair(entry.until, entry.arrival), adds);
  if (entry.state == State::kElsewhere) {
    Line& group = elsewhere_[entry.group];
    group.change(entry, adds);
    if (group.empty()) {
      elsewhere_.erase(entry.group);
    }
    return;
  }
  Class& own = classes_[entry.reserved];
  own.all.change(entry, adds);
  if (entry.state == State::kHasTurn) {
    own.turns.change(entry, adds);
    taken_.micro += !entry.has_taken ? 0 : adds ? entry.cost.micro() : -entry.cost.micro();
    add_or_erase(turns_, entry.arrival, adds);
    if (adds) {
      tenants_turns_.insert(entry.tenant);
    } else {
      tenants_turns_.erase(tenants_turns_.find(entry.tenant));
    }
  } else {
    index_waiting(entry, adds);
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
  if (turns_.contains(arrival) && !std::exchange(entries_.at(arrival).has_taken, true)) {
    taken_.micro += entries_.at(arrival).cost.micro();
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
    const auto own = waiting_.find({entry.reserved, entry.tenant});
    return ahead += own != waiting_.end() ? own->second.before(entry.arrival) : Sum();
  }
  Sum ahead;
  for (auto one = classes_.begin(); one != classes_.end() && one->first <= entry.reserved; ++one) {
    const Line& all = one->second.all;
    ahead += one->first < entry.reserved ? all.all() : all.before(entry.arrival);
  }
  return ahead;
}

Tokens TurnQueue::elsewhere_before(const Entry& entry) const {
  const auto group = elsewhere_.find(entry.group);
  return group == elsewhere_.end() ? Tokens{} : group->second.before(entry.arrival).cost();
}

const TurnQueue::Entry* TurnQueue::first_to_end(State state) const {
  const auto& ends = ends_.at(state == State::kWaiting ? 0 : 1);
  return ends.empty() ? nullptr : &entries_.at(ends.begin()->second);
}

void TurnQueue::visit_classes(
    const std::function<bool(const Entry&, const Sum&, std::size_t)>& goes_on) const {
  for (const auto& [reserved, one] : classes_) {
    const Sum all = one.all.all();
    if (!goes_on(entries_.at(one.all.first()), all, all.count - one.turns.all().count)) {
      return;
    }
  }
}

}  // namespace brigade::node
