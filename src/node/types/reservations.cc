#include "node/types/reservations.h"

#include <algorithm>
#include <ranges>

#include "base/check.h"
#include "base/coverage.h"
#include "bucket/advance.h"
#include "node/types/injected_bugs.h"
#include "node/types/table_id.h"

namespace brigade::node {
namespace {

// Whether its settlement matters even if it can refund nothing.
bool is_call(const Reservation& one) {
  return one.call.number != 0 || one.renewed != Reservation::Renewed();
}

}  // namespace

bool consistent(const Reservation& one) {
  return one.refundable >= Tokens{} && one.refundable <= one.reserved &&
         (!one.settled || one.refundable == Tokens{});
}

Reservation Reservation::regained(const KeyHash& id, const LedgerId& bucket, const CallName& call,
                                  Tokens taken, ShardTime now) {
  COVERED("a lost reservation is taken up again from its id");
  return {.id = id,
          .bucket = bucket,
          .since = now,
          .call = call,
          .renewed = {.counted = taken, .is_regained = true}};
}

Settled Reservation::settled_again(Tokens cost, std::uint64_t by) const {
  COVERED("a settlement is repeated");
  return {.conflict = cost != actual || (by != settler && !repeated),
          .refunded = refunded,
          .excess = Excess::kTaken,
          .overdraft = overdraft};
}

std::optional<Tokens> Reservation::due(std::optional<Tokens> cost_so_far,
                                       const CounterTableRecord* table) const {
  const bool has_ended = table != nullptr && counted.period != 0 &&
                         table->logged(counted.calendar).age.period != counted.period;
  const Tokens cost = std::max(renewed.counted, cost_so_far.value_or(Tokens{}));
  return has_ended || cost > held() ? std::optional(cost) : std::nullopt;
}

Reservations::Reservations(std::size_t most, bool recorded, Bug bug)
    : most_(most), recorded_(recorded), bug_(bug) {}

const Reservation* Reservations::find(const KeyHash& id) const {
  const auto found = by_id_.find(id);
  return found == by_id_.end() ? nullptr : &found->second;
}

Tokens Reservations::refundable(std::string_view limit, const KeyHash& key) const {
  const auto found = open_.find(View(limit, key));
  return found == open_.end() ? Tokens{} : found->second.refundable;
}

Tokens Reservations::refundable_before(std::string_view limit, const KeyHash& key,
                                       std::uint32_t period) const {
  const auto found = open_.find(View(limit, key));
  if (found == open_.end()) {
    return {};
  }
  const Open& open = found->second;
  if (std::exchange(open.period, period) != period) {
    open.before_period = {};
    for (const Age& age : open.oldest_first) {
      const Reservation& one = by_id_.at(age.second);
      open.before_period += one.counted.period < period ? one.refundable : Tokens{};
    }
  }
  return open.before_period;
}

bool Reservations::hold_up(const bucket::LimitSpec& policy, const KeyHash& key,
                           std::string_view priority, Tokens lack) const {
  const auto found =
      open_.find(View(policy.has_windows() ? TableId(policy).limit() : policy.name, key));
  const Tokens open =
      found == open_.end() ? Tokens{} : found->second.refundable - found->second.of_holds;
  return open > Tokens{} && open >= lack + policy.kept_from(priority, policy.burst);
}

std::vector<KeyHash> Reservations::keys_of(std::string_view limit) const {
  std::vector<KeyHash> keys;
  for (auto it = open_.lower_bound(View(limit, KeyHash{}));
       it != open_.end() && it->first.limit == limit; ++it) {
    keys.push_back(it->first.key);
  }
  for (const auto& [key, id] : costless_) {
    if (by_id_.at(id).bucket.limit == limit) {
      keys.push_back(key);
    }
  }
  return keys;
}

std::vector<Reservation> Reservations::newest_open(std::size_t most) const {
  constexpr std::size_t kSettledMax = 512;
  std::vector<Reservation> open;
  const auto add_where = [&](std::size_t until, const auto& wanted) {
    for (auto age = ages_.rbegin(); age != ages_.rend() && open.size() < until; ++age) {
      if (const Reservation& one = by_id_.at(age->second); wanted(one)) {
        open.push_back(one);
      }
    }
  };
  add_where(most, [](const Reservation& one) { return is_call(one) && !one.settled; });
  add_where(most,
            [](const Reservation& one) { return !is_call(one) && one.refundable > Tokens{}; });
  add_where(std::min(most, open.size() + kSettledMax),
            [](const Reservation& one) { return one.settler != 0; });
  return open;
}

void Reservations::note(const Reservation& reservation, bool dropped) {
  ++revision_;
  if (recorded_) {
    changes_.push_back({.reservation = reservation, .dropped = dropped});
  }
}

bool Reservations::add(Reservation reservation) {
  if (by_id_.contains(reservation.id)) {
    return false;
  }
  while (ages_.size() >= most_ && !ages_.empty()) {
    COVERED("the oldest reservation is spent: there are too many");
    forget(KeyHash(ages_.begin()->second));
  }
  const Age age(reservation.since, reservation.id);
  ages_.insert(age);
  if (reservation.settled) {
    settled_.insert(age);
  } else if (reservation.renewed.final_cost) {
    lapsing_.insert(age);
  }
  if (reservation.refundable > Tokens{}) {
    Open& open = open_[reservation.bucket];
    open.oldest_first.insert(age);
    open.add(reservation, reservation.refundable);
  } else if (!reservation.settled && reservation.counted.period != 0) {
    costless_.emplace(reservation.bucket.key, reservation.id);
  }
  note(reservation);
  by_id_.emplace(reservation.id, std::move(reservation));
  return true;
}

void Reservations::call_off(const KeyHash& id, LedgerId bucket, Tokens actual, ShardTime now,
                            std::uint64_t holder) {
  add({.id = id,
       .bucket = std::move(bucket),
       .since = now,
       .holder = holder,
       .settled = true,
       .actual = actual});
}

bool Reservations::repeat(const KeyHash& id, std::uint64_t holder) {
  Reservation& one = by_id_.at(id);
  const bool own = one.holder == holder;
  if (!own && !one.repeated) {
    one.repeated = true;
    note(one);
  }
  return own;
}

// Advances come last, because a holder cannot spend what has melted, and gets that refunded. But
// one that had ended before the other reservation was made has probably lost its holder.
std::set<Reservations::Age>::const_iterator Reservations::next_to_cut(const Open& open) const {
  const auto oldest = open.oldest_first.begin();
  if (!has_pinned()) {
    return oldest;
  }
  const auto other =
      std::ranges::find_if(open.oldest_first, [&](const Age& age) { return ages_.contains(age); });
  return other != open.oldest_first.end() && other->first <= oldest->first + bucket::kAdvanceLasts
             ? other
             : oldest;
}

void Reservations::cut(std::string_view limit, const KeyHash& key, Tokens room) {
  const auto found = open_.find(View(limit, key));
  if (found == open_.end() || bug_ == Bug::kRefundUncapped) {
    return;
  }
  Open& open = found->second;
  room = std::max(Tokens{}, room);
  while (open.refundable > room) {
    COVERED("minting eats into a reservation");
    const auto age = next_to_cut(open);
    Reservation& oldest = by_id_.at(age->second);
    const Tokens part = std::min(oldest.refundable, open.refundable - room);
    oldest.refundable -= part;
    open.add(oldest, -part);
    note(oldest);
    if (oldest.refundable == Tokens{}) {
      open.oldest_first.erase(age);
    }
  }
  if (open.oldest_first.empty()) {
    open_.erase(found);
  }
}

// Nothing of it is refundable any more.
void Reservations::close(Reservation& reservation) {
  if (reservation.refundable == Tokens{}) {
    costless_.erase({reservation.bucket.key, reservation.id});
    return;
  }
  const auto open = open_.find(reservation.bucket);
  open->second.add(reservation, -reservation.refundable);
  open->second.oldest_first.erase({reservation.since, reservation.id});
  if (open->second.oldest_first.empty()) {
    open_.erase(open);
  }
  reservation.refundable = Tokens{};
}

Reservations::Settlement Reservations::settle(const KeyHash& id, Tokens actual, Tokens most) {
  Reservation& one = by_id_.at(id);
  if (one.settled) {
    COVERED("a settlement is repeated");
    const Settled told{.conflict = actual != one.actual, .refunded = one.refunded};
    return {.told = told, .back = bug_ == Bug::kRefundTwice ? one.refunded : Tokens{}};
  }
  const Tokens unused = bug_ == Bug::kRefundUsed
                            ? one.reserved
                            : std::max(Tokens{}, one.reserved - one.uncounted(actual));
  mark_settled(one, actual, std::min({unused, one.refundable, most}));
  return {.told = {.refunded = one.refunded}, .back = one.refunded};
}

void Reservations::mark_settled(Reservation& reservation, Tokens actual, Tokens refunded) {
  reservation.settled = true;
  reservation.actual = actual;
  reservation.refunded = refunded;
  if (!is_pinned(reservation)) {
    settled_.emplace(reservation.since, reservation.id);
  }
  lapsing_.erase({reservation.since, reservation.id});
  close(reservation);
  note(reservation);
}

void Reservations::set_told(const KeyHash& id, ToldRequests told) {
  Reservation& one = by_id_.at(id);
  one.told = std::move(told);
  note(one);
}

void Reservations::renew(Reservation before, std::optional<Tokens> cost_so_far,
                         std::optional<Tokens> due, ShardTime now) {
  forget(before.id);
  for (Change& change : changes_ | std::views::reverse) {
    if (change.dropped && change.reservation.id == before.id) {
      change.goes_on = true;
      break;
    }
  }
  Reservation::Renewed& renewed = before.renewed;
  renewed.age += now - std::exchange(before.since, now);
  renewed.final_cost = cost_so_far ? cost_so_far : renewed.final_cost;
  if (due) {
    renewed.final_cost = renewed.final_cost.value_or(before.held());
    renewed.counted = *due;
    before.reserved = before.refundable = {};
    before.counted = {.only_use = before.counted.only_use};
  }
  add(std::move(before));
}

std::vector<Reservation> Reservations::lapsed(ShardTime now, std::size_t most) const {
  std::vector<Reservation> all;
  for (auto age = lapsing_.begin();
       age != lapsing_.end() && age->first + kRenewedFor <= now && all.size() < most; ++age) {
    all.push_back(by_id_.at(age->second));
  }
  return all;
}

void Reservations::end(const KeyHash& id, Tokens actual, const Settled& told,
                       std::uint64_t settler) {
  Reservation& one = by_id_.at(id);
  one.settler = settler;
  one.overdraft = told.overdraft;
  one.key_text.clear();
  mark_settled(one, actual, told.refunded);
}

Settled Reservations::settle(const KeyHash& id, Tokens actual, const bucket::LimitSpec& limit,
                             bucket::Counter& counter) {
  Reservation& one = by_id_.at(id);
  const bool again = one.settled;
  const bucket::CounterMark made = one.counted;
  const bool refunds = counter.refunds(made) || bug_ == Bug::kCounterRefundedLate ||
                       (made.only_use && bug_ == Bug::kFreeUseRefunded);
  if (!again && !made.only_use && actual > one.held() &&
      (limit.takes_excess() || one.reserved == Tokens{})) {
    one.counted = {};
    if (const auto open = open_.find(one.bucket); open != open_.end()) {
      open->second.period = 0;
    }
  }
  auto [told, back] = settle(id, actual, counter.refundable(made, refunds));
  const bool billed = one.counted.period != 0;
  counter.settle(made, again || !billed ? Tokens{} : one.uncounted(actual) - one.reserved, back);
  if (actual > one.held() && billed && made.period == counter.period) {
    counter.notice_use(limit);
  }
  told.excess = one.reserved == Tokens{} ? Excess::kUnreserved
                : billed                 ? Excess::kBilled
                                         : Excess::kUnbilled;
  return told;
}

void Reservations::adopt(
    const std::function<std::optional<bucket::Counter>(const LedgerId&)>& counter_of) {
  std::vector<Reservation> adopted;
  for (const auto& [bucket, open] : open_) {
    const LedgerId id{.limit = std::string(TableId(bucket).limit()), .key = bucket.key};
    std::optional<bucket::Counter> counter;
    for (auto age = open.oldest_first.rbegin(); age != open.oldest_first.rend(); ++age) {
      const Reservation& one = by_id_.at(age->second);
      counter = counter || one.counted.period != 0 ? counter : counter_of(id);
      if (!counter) {
        break;
      }
      Reservation& next = adopted.emplace_back(one);
      next.bucket = id;
      next.refundable = std::min(one.refundable, counter->spent);
      next.counted = next.refundable > Tokens{} ? counter->mark() : bucket::CounterMark();
      counter->spent -= next.refundable;
    }
  }
  for (Reservation& one : adopted) {
    forget(one.id);
    add(std::move(one));
  }
}

void Reservations::follow_calendar(const CounterTableRecord& table, const KeyHash& key,
                                   std::uint16_t calendar, ClusterVersion version) {
  const auto follow = [&](const KeyHash& id) {
    Reservation& one = by_id_.at(id);
    if (bucket::CounterMark& mark = one.counted;
        mark.period != 0 && mark.calendar != calendar && one.bucket.limit == table.limit) {
      mark = moved(mark, table.logged(mark.calendar), table.logged(calendar), calendar);
      note(one);
    }
  };
  if (const auto open = open_.find(View(table.limit, key)); open != open_.end()) {
    open->second.period = 0;
    std::ranges::for_each(open->second.oldest_first, follow, &Age::second);
  }
  for (auto one = costless_.lower_bound({key, {}});
       version >= kRealCostVersion && one != costless_.end() && one->first == key; ++one) {
    follow(one->second);
  }
}

// What is not refundable any more keeps the old name: nothing comes of it.
void Reservations::move(const LedgerId& from, const LedgerId& to) {
  auto open = open_.extract(from);
  if (!open) {
    return;
  }
  // Those from an earlier stay there must not refund what the key brings.
  for (auto earlier = open_.find(to); earlier != open_.end(); earlier = open_.find(to)) {
    Reservation& one = by_id_.at(earlier->second.oldest_first.begin()->second);
    close(one);
    note(one);
  }
  for (const Age& age : open.mapped().oldest_first) {
    Reservation& one = by_id_.at(age.second);
    one.bucket = to;
    note(one);
  }
  open.key() = to;
  open_.insert(std::move(open));
}

void Reservations::forget(const KeyHash& id) {
  const auto found = by_id_.find(id);
  if (found == by_id_.end()) {
    return;
  }
  close(found->second);
  ages_.erase({found->second.since, id});
  settled_.erase({found->second.since, id});
  lapsing_.erase({found->second.since, id});
  note(found->second, true);
  by_id_.erase(found);
}

void Reservations::forget_limits(const std::function<bool(const std::string&)>& gone) {
  std::vector<KeyHash> ids;
  for (const auto& [id, one] : by_id_) {
    if (gone(one.bucket.limit)) {
      ids.push_back(id);
    }
  }
  for (const KeyHash& id : ids) {
    forget(id);
  }
}

void Reservations::expire(ShardTime now) {
  while (!ages_.empty() && ages_.begin()->first + kWindow < now) {
    forget(KeyHash(ages_.begin()->second));
  }
}

void Reservations::trim(std::size_t kept, ShardTime now) {
  if (kept == 0 || count() <= kept) {
    return;
  }
  const std::size_t least = std::max(kept, count() - std::min(count(), kTrimmedMax));
  std::vector<KeyHash> open;
  auto age = ages_.begin();
  while (count() > least && age != ages_.end() && age->first + kLeastWindow < now) {
    const KeyHash id = (age++)->second;
    const Reservation& one = by_id_.at(id);
    const bool is_open = is_call(one) ? !one.settled : one.refundable > Tokens{};
    is_open ? open.push_back(id) : forget(id);
  }
  // A few long calls keep their refunds, however many short ones have come since.
  for (std::size_t i = 0; count() > least && open.size() - i > kept / 2; ++i) {
    forget(open[i]);
  }
}

void Reservations::check_invariants() const {
  BRIGADE_CHECK(ages_.size() <= most_ && by_id_.size() >= ages_.size());
  Tokens sum;
  for (const auto& [id, one] : by_id_) {
    BRIGADE_CHECK(one.refundable >= Tokens{} && one.refundable <= one.reserved);
    sum += one.refundable;
  }
  for (const auto& [bucket, open] : open_) {
    BRIGADE_CHECK(!open.oldest_first.empty() && open.refundable > Tokens{});
    sum -= open.refundable;
    Tokens before;
    for (const Age& age : open.oldest_first) {
      const Reservation& one = by_id_.at(age.second);
      before += one.counted.period < open.period ? one.refundable : Tokens{};
    }
    BRIGADE_CHECK(open.period == 0 || before == open.before_period);
  }
  BRIGADE_CHECK(sum == Tokens{});
}

}  // namespace brigade::node
