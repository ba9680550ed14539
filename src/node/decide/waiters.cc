#include "node/decide/waiters.h"

#include <algorithm>
#include <utility>

#include "base/coverage.h"
#include "node/decide/waiter.h"

namespace brigade::node {
namespace {

using PlaceState = QueuePlace::State;

// The first and the longest pause between tries that no queue paces.
constexpr Duration kTryPause = base::milliseconds(2);
constexpr Duration kTryPauseMost = base::milliseconds(200);
// What a turn and its try take, besides trips to another region.
constexpr Duration kTurnTakes = base::milliseconds(10);
constexpr Duration kTakesStayFresh = base::milliseconds(250);
// Arrivals ascend unless the agreed clock goes back by more than this.
constexpr std::int64_t kClockWobblesMicros = 100'000;

Duration doubled(Duration time, std::uint8_t times) {
  return std::min<Duration>(time, std::chrono::hours(1)) * (1 << std::min<int>(times, 12));
}

void count_up(std::uint8_t& count) {
  count = static_cast<std::uint8_t>(std::min(count + 1, 255));
}

Duration longest_wait(const ServedLimit* served, const AcquireRequest& request) {
  return served == nullptr || served->config.spec.shadow || request.peek || request.charge
             ? Duration::zero()
             : std::clamp(request.wait, Duration::zero(), served->config.spec.queue.max_wait);
}

const Decision& part_of(const Decision& decision, std::size_t index) {
  return decision.each.empty() ? decision : decision.each[index];
}

// Of a refusal.
bool lacks(const Decision& decision, std::size_t index) {
  return decision.each.empty()
             ? index == decision.refused_by
             : decision.each[index].refused() && !decision.each[index].had_enough();
}

void refuse_as_full(Decision& decision) {
  decision.verdict = Verdict::kRefused;
  decision.reason = Reason::kQueueFull;
  decision.retry_after =
      decision.retry_after > Duration::zero() ? decision.retry_after : Duration(base::seconds(1));
  if (!decision.each.empty()) {
    Decision& own = decision.each[decision.refused_by];
    own.verdict = decision.verdict;
    own.reason = decision.reason;
    own.retry_after = decision.retry_after;
  }
}

// A spread limit's tokens are collected only while no other limit refuses. So a turn there has not
// failed if the request lacks another turn, and it must wait for that one.
void pass_over_uncollected(const Waiter& waiter, Decision& decision, LocalLimits& limits) {
  const auto has_turn = [&](std::size_t i) {
    return waiter.places[waiter.parts[i].place].has_turn;
  };
  std::optional<std::size_t> longest;
  for (std::size_t i = 0; i < decision.each.size(); ++i) {
    if (lacks(decision, i) && !has_turn(i) &&
        (!longest || decision.each[i].retry_after > decision.each[*longest].retry_after)) {
      longest = i;
    }
  }
  for (std::size_t i = 0; longest && i < decision.each.size(); ++i) {
    const ServedLimit* const served = limits.find(waiter.parts[i].limit);
    if (served != nullptr && !served->has_owner && has_turn(i)) {
      decision.each[i].retry_after = {};
    }
  }
  if (longest && !lacks(decision, decision.refused_by)) {
    decision.refused_by = static_cast<std::uint32_t>(*longest);
    decision.retry_after = decision.each[*longest].retry_after;
  }
}

std::uint64_t group_of(std::span<const AcquireRequest> requests) {
  std::uint64_t group = 0;
  for (const AcquireRequest& one : requests) {
    const std::uint64_t limit = base::hash_key(one.limit, 0).low;
    group += base::hash_key(one.key, base::hash_key(one.priority, limit).low).low;
  }
  return group | 1U;
}

}  // namespace

Waiters::Waiters(const NodeContext& node, Parts parts)
    : node_(node), parts_(std::move(parts)), queues_(node) {}

Waiters::~Waiters() = default;

bool Waiters::has_queues() {
  return has_queues_ = has_queues_ || parts_.has_queues();
}

// A node that cannot borrow has nothing to gain from the turns of other nodes.
bool Waiters::is_queued(const ServedLimit& served) {
  return has_queues() && (served.has_owner || served.shared->may_borrow());
}

QueueArrival Waiters::next_arrival(Instant now) {
  std::int64_t micros = parts_.clock.micros(now);
  if (micros <= last_arrival_ && micros + kClockWobblesMicros > last_arrival_) {
    micros = last_arrival_ + 1;
  }
  QueueArrival arrival{.micros = micros, .process = node_.config.boot.low};
  while (!by_arrival_.empty() && arrival <= by_arrival_.rbegin()->first &&
         by_arrival_.contains(arrival)) {
    ++arrival.micros;
  }
  last_arrival_ = arrival.micros;
  return arrival;
}

// ---- tries ----

[[gnu::noinline]] bool Waiters::acquire(ServedLimit& served, const AcquireRequest& request,
                                        Ticket ticket, Instant now, Decision& out) {
  AcquireRequest first = request;
  first.wait = longest_wait(&served, request);
  if (first.wait == Duration::zero()) {
    return parts_.take(served, first, ticket, now, out);
  }
  const QueueArrival arrival = next_arrival(now);
  if (needs_reservation(served.config.spec, request) && has_queues()) {
    Waiter& waiter = add({&first, 1}, arrival, ticket, now);
    waiter.is_held = true;
    auto decision = try_all(waiter, now);
    const bool is_final = decision && conclude(waiter, *decision, now);
    out = is_final ? *std::move(decision) : Decision();
    return is_final;
  }
  const Queueing queueing{.arrival = has_queues() ? arrival : QueueArrival()};
  first.queueing = &queueing;
  const bool decided = parts_.take(served, first, ticket, now, out);
  if (decided && out.admitted()) {
    return true;
  }
  Waiter& waiter = add({&first, 1}, arrival, ticket, now);
  if (decided && conclude(waiter, out, now)) {
    return true;
  }
  out = {};
  return false;
}

std::optional<Decision> Waiters::acquire_all(Requests requests, Ticket ticket, Instant now) {
  const auto waits = [](const AcquireRequest& one) { return one.wait != Duration::zero(); };
  if (std::ranges::none_of(requests, waits) || requests.size() > kRequestLimitsMax) {
    return parts_.multi_acquires.acquire(requests, ticket, now);
  }
  std::vector<AcquireRequest> capped(requests.begin(), requests.end());
  for (AcquireRequest& one : capped) {
    one.wait = longest_wait(parts_.limits.find(one.limit), one);
  }
  if (std::ranges::none_of(capped, waits)) {
    return parts_.multi_acquires.acquire(capped, ticket, now);
  }
  Waiter& waiter = add(capped, next_arrival(now), ticket, now);
  waiter.is_several = true;
  for (Waiter::Part& part : waiter.parts) {
    part.queueing.group = group_of(requests);
  }
  auto decision = try_all(waiter, now);
  return decision && conclude(waiter, *decision, now) ? decision : std::nullopt;
}

Waiter& Waiters::add(Requests requests, QueueArrival arrival, Ticket ticket, Instant now) {
  auto waiter = std::make_unique<Waiter>(
      Waiter{.ticket = ticket, .arrival = arrival, .begun = now.slow, .tried_at = now.slow});
  for (const AcquireRequest& one : requests) {
    waiter->parts.push_back({.request = one,
                             .limit = std::string(one.limit),
                             .key = std::string(one.key),
                             .priority = std::string(one.priority),
                             .id = std::string(one.id),
                             .slot_name = std::string(one.slot_name),
                             .call = std::string(one.call),
                             .until = now.slow + one.wait});
  }
  by_arrival_[arrival] = waiter.get();
  return *(waiters_[ticket] = std::move(waiter));
}

std::optional<Decision> Waiters::try_all(Waiter& waiter, Instant now) {
  std::vector<AcquireRequest> requests;
  const Duration fresh_for = kTakesStayFresh + 4 * parts_.limits.peers().farthest();
  for (Waiter::Part& part : waiter.parts) {
    part.queueing.arrival = has_queues() ? waiter.arrival : QueueArrival();
    part.queueing.is_retry = waiter.tries > 1;
    part.queueing.tries = static_cast<std::uint16_t>(part.queueing.tries + (waiter.tries > 1));
    part.queueing.has_turn = !waiter.places.empty() && waiter.places[part.place].has_turn;
    part.queueing.fresh_for =
        node_.config.rules.bug == Bug::kStaleTakeAnswered ? Duration::max() : fresh_for;
    requests.push_back(part.request_at(now.slow));
  }
  if (waiter.is_several || waiter.is_held) {
    return parts_.multi_acquires.acquire(requests, waiter.ticket, now);
  }
  ServedLimit* const served = parts_.limits.find(requests.front().limit);
  if (const auto refusal = parts_.limits.refusal(served, requests.front())) {
    return Decision{.verdict = *refusal};
  }
  Decision decision;
  return parts_.take(*served, requests.front(), waiter.ticket, now, decision)
             ? std::optional(std::move(decision))
             : std::nullopt;
}

void Waiters::try_again(Waiter& waiter, Instant now) {
  due_.erase(waiter.ticket);
  waiter.is_trying = true;
  waiter.tried_at = now.slow;
  count_up(waiter.tries);
  const Ticket ticket = waiter.ticket;
  if (auto decision = try_all(waiter, now); decision && conclude(waiter, *decision, now)) {
    node_.outbox.answer(Answer{.ticket = ticket, .decision = *std::move(decision)});
  }
}

void Waiters::finish(std::vector<Answer>& answers, Instant now) {
  if (waiters_.empty()) {
    return;
  }
  std::vector<Answer> final;
  for (Answer& answer : answers) {
    const auto waiter = waiters_.find(answer.ticket);
    if (waiter == waiters_.end() || conclude(*waiter->second, answer.decision, now)) {
      final.push_back(std::move(answer));
    }
  }
  answers = std::move(final);
}

// ---- after a try ----

bool Waiters::conclude(Waiter& waiter, Decision& decision, Instant now) {
  waiter.is_trying = false;
  const bool is_far_off = waiter.tries == 1 && !waiter.is_several &&
                          (decision.verdict == Verdict::kNever ||
                           (decision.reason != Reason::kNoSlot &&
                            decision.retry_after / 2 > waiter.parts.front().until - waiter.begun));
  if (!decision.admitted() && !is_far_off) {
    locate(waiter, now);
    if (!waiter.is_sent_away && goes_on(waiter, decision, now)) {
      waiter.refusal = std::move(decision);
      plan(waiter);
      return false;
    }
  }
  // Its owner may have counted a refusal that no wait could help towards a ban, so it stands.
  if (waiter.is_sent_away && decision.why() == Reason::kEmpty &&
      decision.retry_after > waiter.parts.at(decision.refused_by).until - now.slow) {
    decision.reason = Reason::kEmpty;
  }
  end(waiter, decision, now);
  return true;
}

// Names the buckets of its limits. They change with a restore, and with the limits' settings.
void Waiters::locate(Waiter& waiter, Instant now) {
  std::vector<WaiterPlace> places;
  for (Waiter::Part& part : waiter.parts) {
    const ServedLimit* const served = parts_.limits.find(part.limit);
    WaiterPlace place{.told = {.id = {.key = {}, .arrival = waiter.arrival}, .limit = part.limit},
                      .shard = {},
                      .until = part.until};
    if (served != nullptr) {
      const bucket::LimitSpec& spec = served->config.spec;
      QueuePlace& told = place.told;
      told.id.key = served->keys.hash(spec.has_tenants() ? "" : part.key);
      told.tenant = spec.has_tenants() ? served->keys.hash(part.key).high : 0;
      told.key_text = spec.match.empty() ? "" : part.key.substr(0, bucket::kKeyMax);
      told.priority = part.priority;
      told.group = part.queueing.group;
      place.shard = served->keys.home(told.id.key, node_.config.shards);
      place.may_exist = served->has_owner && part.until > waiter.tried_at && has_queues();
    }
    const auto is_same = [&](const WaiterPlace& one) { return one.ledger() == place.ledger(); };
    part.place = static_cast<std::size_t>(std::ranges::find_if(places, is_same) - places.begin());
    if (part.place == places.size()) {
      if (const auto old = std::ranges::find_if(waiter.places, is_same);
          old != waiter.places.end()) {
        old->may_exist = old->may_exist || place.may_exist;
        old->until = place.until;
        old->told.key_text = place.told.key_text;
        old->told.cost = {};
        place = std::move(*old);
        waiter.places.erase(old);
      }
      places.push_back(std::move(place));
    }
    Tokens& cost = places[part.place].told.cost;
    cost = std::min(cost + std::max(Tokens{}, part.request.cost), Tokens::micro(Tokens::kMaxMicro));
  }
  for (WaiterPlace& former : waiter.places) {
    tell(waiter, former, PlaceState::kGone, now);
  }
  waiter.places = std::move(places);
}

bool Waiters::goes_on(Waiter& waiter, Decision& decision, Instant now) {
  if (decision.verdict == Verdict::kTooManyWaiting) {
    refuse_as_full(decision);
    return false;
  }
  for (std::size_t i = 0; i < waiter.parts.size(); ++i) {
    // Unless its tries are numbered, the owner takes a call that comes again for a late copy.
    if (part_of(decision, i).called_off && !(has_queues() && waiter.parts[i].id.empty())) {
      waiter.parts[i].call.clear();
    }
  }
  const bool has_time = waiter.parts[decision.refused_by].until > now.slow;
  if (decision.verdict == Verdict::kNoRights && waiter.counted && has_time) {
    waiter.tries_at = now.slow + kTryPauseMost;
    return true;
  }
  if (decision.verdict != Verdict::kRefused) {
    return false;
  }
  for (std::size_t i = 0; i < waiter.parts.size(); ++i) {
    const Decision& own = part_of(decision, i);
    const Duration left = waiter.parts[i].until - now.slow;
    // Nobody knows when a slot will be free.
    const Duration needs = own.reason == Reason::kNoSlot ? Duration(1) : own.retry_after;
    if (lacks(decision, i) && (own.verdict != Verdict::kRefused || left <= Duration::zero() ||
                               needs > left || own.reason == Reason::kQueueFull)) {
      return false;
    }
  }
  if (parts_.limits.draining()) {
    decision = {.verdict = Verdict::kDraining};
    return false;
  }
  if (!lacks(decision, decision.refused_by)) {
    waiter.tries_at = now.slow + kTryPauseMost;  // it was taken for a late copy
    return std::ranges::any_of(waiter.parts, [&](const Waiter::Part& part) {
      return part.until + kTryPauseMost > now.slow;
    });
  }
  pass_over_uncollected(waiter, decision, parts_.limits);
  if (!count_in(waiter, waiter.places[waiter.parts[decision.refused_by].place])) {
    COVERED("a request finds its queue full");
    refuse_as_full(decision);
    return false;
  }
  wait_for(waiter, decision.refused_by, decision, now);
  return true;
}

bool Waiters::count_in(Waiter& waiter, const WaiterPlace& place) {
  WaitingCounts& counts = parts_.limits.waiting();
  const ServedLimit* const served = parts_.limits.find(place.told.limit);
  if (waiter.counted) {
    counts.remove(*waiter.counted, waiter.begun);
  } else if (served != nullptr &&
             !counts.has_room(served->config.spec, place.told.id.key, node_.config.rules.bug)) {
    return false;
  }
  counts.add(waiter.counted.emplace(place.ledger()), waiter.begun);
  return true;
}

void Waiters::wait_for(Waiter& waiter, std::size_t lacking, const Decision& refusal, Instant now) {
  waiter.awaited = waiter.parts[lacking].place;
  WaiterPlace& awaited = waiter.places[waiter.awaited];
  const ServedLimit* const served = parts_.limits.find(awaited.told.limit);
  const bool is_spread = served != nullptr && !served->has_owner;
  // A turn that a higher class has taken back was not in vain.
  const bool missed =
      awaited.has_turn &&
      !(is_spread && served->shared->holds_back(waiter.parts[lacking].request_at(now.slow), now));
  for (std::size_t i = 0; i < waiter.parts.size(); ++i) {
    const Decision& own = part_of(refusal, i);
    WaiterPlace& place = waiter.places[waiter.parts[i].place];
    if (!lacks(refusal, i)) {
      continue;
    }
    place.has_turn = false;
    place.told.state = PlaceState::kGone;  // the refused try may have changed it
    place.keeps_for = own.reason == Reason::kNoSlot ? own.retry_after
                      : own.rate > Rate{}           ? own.rate.time_for(place.told.cost)
                                                    : Duration::zero();
  }
  for (WaiterPlace& place : waiter.places) {
    place.yields_at = base::kNever;
    if (&place != &awaited) {
      keep_or_yield(waiter, place, refusal.retry_after, now);
    }
  }
  waiter.misses = missed ? waiter.misses : 0;
  count_up(waiter.misses);
  const Duration pause = std::clamp(
      std::min(doubled(kTryPause, waiter.misses), refusal.retry_after), kTryPause, kTryPauseMost);
  if (served != nullptr && is_queued(*served) && (waiter.misses < 3 || waiter.misses % 2 == 0)) {
    tell(waiter, awaited, PlaceState::kWaiting, now);
    waiter.tries_at = awaited.until;
    return;
  }
  // It goes by its own clock: there is no queue, or the queue's turns have been in vain.
  const bool knows_time = !is_spread && !has_queues() && refusal.reason != Reason::kNoSlot;
  awaited.has_turn = true;
  waiter.tries_at = std::min(awaited.until, now.slow + (knows_time             ? refusal.retry_after
                                                        : is_spread && !missed ? Duration::zero()
                                                                               : pause));
}

// Keeping a turn holds up others. So it is kept only while the other limit takes less time than
// getting this one again would.
void Waiters::keep_or_yield(Waiter& waiter, WaiterPlace& place, Duration wait, Instant now) {
  const Duration turn = kTurnTakes + 2 * parts_.limits.peers().farthest();
  const Duration most = doubled(place.keeps_for + turn, place.yielded);
  if (place.has_turn && wait <= most && node_.config.rules.bug != Bug::kTurnNotKept) {
    COVERED("a request keeps its turn while it waits for another limit");
    place.yields_at = now.slow + most + turn;
    return;
  }
  if (std::exchange(place.has_turn, false)) {
    count_up(place.yielded);
  }
  place.yields_at = base::kNever;
  const ServedLimit* const served = parts_.limits.find(place.told.limit);
  if (served != nullptr && is_queued(*served) && place.until > now.slow) {
    if (place.told.state != PlaceState::kElsewhere) {
      tell(waiter, place, PlaceState::kElsewhere, now);
    }
  } else {
    tell(waiter, place, PlaceState::kGone, now);
  }
}

void Waiters::tell(const Waiter& waiter, WaiterPlace& place, PlaceState state, Instant now) {
  place.told.state = state;
  place.told.is_accepted = waiter.tries > 1;
  if (state != PlaceState::kGone) {
    queues_.set(place.shard, place.told, place.until);
  } else if (place.may_exist) {
    queues_.set(place.shard, {.id = place.told.id}, now.slow);
  }
  place.may_exist = state != PlaceState::kGone;
}

void Waiters::plan(const Waiter& waiter) {
  TimePoint due = waiter.tries_at;
  for (const WaiterPlace& place : waiter.places) {
    due = std::min(due, place.yields_at);
  }
  due_.set(waiter.ticket, due);
}

// ---- the end ----

void Waiters::remove(Waiter& waiter, Instant now) {
  for (WaiterPlace& place : waiter.places) {
    tell(waiter, place, PlaceState::kGone, now);
  }
  if (waiter.counted) {
    parts_.limits.waiting().remove(*waiter.counted, waiter.begun);
  }
  const Ticket ticket = waiter.ticket;
  due_.erase(ticket);
  by_arrival_.erase(waiter.arrival);
  waiters_.erase(ticket);
}

void Waiters::end(Waiter& waiter, Decision& decision, Instant now) {
  if (waiter.is_held) {
    decision.each.clear();
  }
  decision.waited = waiter.counted ? now.slow - waiter.begun : Duration::zero();
  // Nobody has counted the refusal of a try that might have been followed by another.
  const Waiter::Part& part = waiter.parts[decision.refused_by];
  if (decision.verdict == Verdict::kRefused && part.until > waiter.tried_at &&
      !waiter.is_sent_away) {
    parts_.limits.count_refusal(part.request_at(now.slow), now);
  }
  remove(waiter, now);
}

void Waiters::answer(Waiter& waiter, Decision decision, Instant now) {
  const Ticket ticket = waiter.ticket;
  end(waiter, decision, now);
  node_.outbox.answer(Answer{.ticket = ticket, .decision = std::move(decision)});
}

void Waiters::abandon(Ticket ticket, Instant now) {
  if (const auto found = waiters_.find(ticket); found != waiters_.end()) {
    locate(*found->second, now);
    remove(*found->second, now);
  }
}

bool Waiters::end_wait(Ticket ticket, Instant now) {
  const auto found = waiters_.find(ticket);
  if (found == waiters_.end()) {
    return false;
  }
  Waiter& waiter = *found->second;
  waiter.is_sent_away = true;
  if (waiter.is_trying) {
    return false;
  }
  answer(waiter, waiter.refusal, now);
  return true;
}

// ---- messages and turns ----

void Waiters::on(NodeId from, const QueueNews& news, Instant now) {
  if (news.process != node_.config.boot.low) {
    return;
  }
  queues_.on(from, news, now.slow);
  for (const QueueNews::One& told : news.words) {
    const PlaceId& id = told.id;
    const auto found = by_arrival_.find(id.arrival);
    if (found == by_arrival_.end()) {
      queues_.set(news.shard, {.id = id}, now.slow);  // a late copy of a try has made the place
      continue;
    }
    Waiter& waiter = *found->second;
    if (waiter.is_trying) {
      continue;
    }
    const auto place = std::ranges::find_if(
        waiter.places, [&](const WaiterPlace& one) { return one.told.id == id; });
    if (place == waiter.places.end()) {
      queues_.set(news.shard, {.id = id}, now.slow);
    } else if (told.word == QueueNews::Word::kFull) {
      refuse_as_full(waiter.refusal);
      answer(waiter, waiter.refusal, now);
    } else if (told.word == QueueNews::Word::kHopeless) {
      // Its last try gets the refusal that counts, and the time to come back.
      for (Waiter::Part& part : waiter.parts) {
        part.until = std::min(part.until, now.slow);
      }
      try_again(waiter, now);
    } else if (place->has_turn) {
      continue;
    } else if (place->told.state == PlaceState::kWaiting) {
      place->has_turn = true;
      try_again(waiter, now);
    } else {
      place->may_exist = true;
      tell(waiter, *place, place->told.state, now);
    }
  }
}

void Waiters::run(Instant now) {
  const bool drained = std::exchange(draining_, parts_.limits.draining());
  if (draining_ && !drained) {
    for (const auto& [arrival, waiter] : std::map(by_arrival_)) {
      if (!waiter->is_trying) {
        answer(*waiter, {.verdict = Verdict::kDraining}, now);
      }
    }
  }
  while (const auto ticket = due_.pop(now.slow)) {
    Waiter& waiter = *waiters_.at(*ticket);
    if (now.slow >= waiter.tries_at) {
      try_again(waiter, now);
      continue;
    }
    for (WaiterPlace& place : waiter.places) {
      if (now.slow >= place.yields_at) {
        keep_or_yield(waiter, place, Duration::max(), now);
      }
    }
    plan(waiter);
  }
}

}  // namespace brigade::node
