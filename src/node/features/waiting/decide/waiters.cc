#include "node/features/waiting/decide/waiters.h"

#include <algorithm>
#include <utility>

#include "base/coverage.h"
#include "node/decide/open_request.h"
#include "node/features/quotas/decide/quota_requests.h"
#include "node/features/waiting/decide/wait_plan.h"

namespace brigade::node {
namespace {

using PlaceState = QueuePlace::State;

// The first and the longest pause between tries that no queue paces.
constexpr Duration kTryPause = base::milliseconds(2);
constexpr Duration kTryPauseMost = base::milliseconds(200);
// What a turn and its try take, besides trips to another region.
constexpr Duration kTurnTakes = base::milliseconds(10);
constexpr Duration kRefundTakes = base::milliseconds(20);  // A try can overtake a refund.
// From the answer of a draining node until the request has a place again.
constexpr Duration kMoveTakes = base::milliseconds(50);
// A draining node's message may come so much later than its clients.
constexpr Duration kDatesTake = base::milliseconds(20);
// What a client says it has waited may differ by so much from what its first node saw.
constexpr Duration kWaitedDiffers = base::milliseconds(100);
constexpr Duration kTakesStayFresh = base::milliseconds(250);
// A request that passes its own limits within this time keeps its arrival in shared queues.
constexpr Duration kPassesAtOnce = base::milliseconds(250);
// After a crash it has up to this much longer, because the crash may have emptied those limits.
constexpr Duration kRefillsAfterCrash = base::seconds(2);
// Arrivals ascend unless the agreed clock goes back by more than this.
constexpr std::int64_t kClockWobblesMicros = 100'000;

Duration doubled(Duration time, std::uint8_t times) {
  return std::min<Duration>(time, std::chrono::hours(1)) * (1 << std::min<int>(times, 12));
}

void count_up(std::uint8_t& count) {
  count = static_cast<std::uint8_t>(std::min(count + 1, 255));
}

void add_cost(Tokens& sum, Tokens cost) {
  sum = std::min(sum + std::max(Tokens{}, cost), Tokens::micro(Tokens::kMaxMicro));
}

// `waited` counts towards `max_wait`, so a false value gains no more than waiting could.
Duration longest_wait(const ServedLimit* served, const AcquireRequest& request, Duration waited) {
  if (served == nullptr || served->config.spec.shadow || request.peek || request.charge) {
    return {};
  }
  return std::max(Duration::zero(),
                  std::min(request.wait, served->config.spec.queue.max_wait - waited));
}

// After two turns at which the try failed, every second try waits for a timer and not for a turn.
bool trusts_queue(const Waiter& waiter) {
  return waiter.misses < 3 || waiter.misses % 2 == 0;
}

// A try can reach the owner before the refund of the previous try, and then seems hopeless. It is
// worth another try, unless a further refusal would count towards a ban.
bool may_lack_refund(const OpenRequest& open, const RequestPart& part, LocalLimits& limits) {
  const ServedLimit* const served = limits.find(part.request.limit);
  return open.of_part(open.waiter->refusal, part).called_off && served != nullptr &&
         served->has_owner && !served->config.spec.ban.enabled();
}

bool is_tagged(const OpenRequest& open) {
  return open.parts.front().request.holding.line != 0;
}

bool shares_a_limit(const OpenRequest& open) {
  return std::ranges::any_of(open.parts,
                             [](const RequestPart& part) { return part.queue.is_shared; });
}

void refuse_as_full(const OpenRequest& open, const RequestPart& full, Decision& decision) {
  const Duration longest = decision.retry_after;
  set_refuser(open, full, decision);
  decision.verdict = Verdict::kRefused;
  decision.reason = Reason::kQueueFull;
  decision.retry_after = longest > Duration::zero() ? longest : Duration(base::seconds(1));
  if (!decision.each.empty()) {
    Decision& own = decision.each[decision.refused_by];
    own.verdict = decision.verdict;
    own.reason = decision.reason;
    own.retry_after = decision.retry_after;
  }
}

std::size_t bytes_of(const OpenRequest& open) {
  constexpr std::size_t kPlaceBytes = 1500;  // in the indexes of this node and of a leader
  std::size_t bytes =
      sizeof(OpenRequest) + open.text_bytes() + (open.parts.size() * sizeof(RequestPart));
  for (const WaiterPlace& place : open.waiter->places) {
    bytes += kPlaceBytes + 3 * place.told.key_text.size();
  }
  return bytes;
}

// Whether an earlier request of its group joined the shared queues later than this one would. Such
// a request has joined recently, so only the newest are searched.
bool would_pass_its_group(const OpenRequest& open, const auto& by_arrival) {
  constexpr std::size_t kNewest = 256;
  const Waiter& waiter = *open.waiter;
  auto entry = by_arrival.rbegin();
  for (std::size_t seen = 0;
       seen < kNewest && entry != by_arrival.rend() && waiter.shared_arrival < entry->first;
       ++seen, ++entry) {
    const OpenRequest& other = *entry->second;
    if (other.waiter->arrival < waiter.arrival &&
        other.parts.front().queue.queueing.group == open.parts.front().queue.queueing.group) {
      return true;
    }
  }
  return false;
}

// Whether the limit's turns come from its shard's leader. A node that cannot borrow has nothing to
// gain from the turns of other nodes.
bool is_queued(const ServedLimit& served) {
  return served.has_owner || served.shared->may_borrow();
}

}  // namespace

Waiters::Waiters(const NodeContext& node, Parts parts)
    : node_(node), parts_(parts), queues_(node), held_(node, parts_.limits, queues_) {}

QueueArrival Waiters::next_arrival(Instant now, Duration waited) {
  std::int64_t micros = parts_.clock.micros(now);
  if (micros <= last_arrival_ && micros + kClockWobblesMicros > last_arrival_) {
    micros = last_arrival_ + 1;
  }
  const QueueArrival arrival = unused_arrival(micros - (waited / std::chrono::microseconds(1)));
  last_arrival_ = std::max(micros, arrival.micros);
  return arrival;
}

QueueArrival Waiters::unused_arrival(std::int64_t micros) const {
  QueueArrival arrival{.micros = micros, .process = node_.config.boot.low};
  while (!by_arrival_.empty() && arrival <= by_arrival_.rbegin()->first &&
         by_arrival_.contains(arrival)) {
    ++arrival.micros;
  }
  return arrival;
}

// ---- tries ----

Flow Waiters::enter(OpenRequest& open, Instant now) {
  Duration waited{0};
  for (const RequestPart& part : open.parts) {
    waited = node_.config.rules.bug == Bug::kWaitedIgnored ? waited
                                                           : std::max(waited, part.request.waited);
  }
  bool may_wait = false;
  for (RequestPart& part : open.parts) {
    if (part.wait != Duration::zero()) {
      part.request.wait =
          longest_wait(parts_.limits.find(part.request.limit), part.request, waited);
      may_wait = may_wait || part.request.wait > Duration::zero();
    }
  }
  if (!may_wait) {
    return Flow::kGoOn;
  }
  const bool is_several = open.form == OpenRequest::Form::kSeveral;
  const AcquireRequest& first = open.parts.front().request;
  const QueueArrival arrival = next_arrival(now, waited);
  open.waiter = {
      .arrival = arrival,
      .shared_arrival = arrival,
      .awaits_own_limits = is_several && node_.config.rules.bug != Bug::kBacklogAhead &&
                           mark_shared_parts(open, parts_.limits),
      .begun = now.slow,
      .awaits_own_from = now.slow,
      .has_moved = waited > Duration::zero() && !node_.members.peers().empty(),
      .was_held = first.holding.was_held,
      .reserves_single_limit =
          !is_several && needs_reservation(parts_.limits.find(first.limit)->config.spec, first)};
  const std::uint64_t group = is_several ? group_of(open) : 0;
  for (RequestPart& part : open.parts) {
    part.queue.until = now.slow + part.request.wait;
    part.queue.queueing = {.group = group, .is_retry = waited > Duration::zero()};
    part.request.queueing = &part.queue.queueing;
  }
  if (Waiter& waiter = *open.waiter;
      waiter.has_moved && waiter.awaits_own_limits && !take_dates(open, now)) {
    waiter.awaits_dates = true;
    waiter.tries_at = now.slow + std::min(waited, kDatesTake);
    plan(open);
    return Flow::kLater;
  }
  prepare_try(open, now);
  return Flow::kGoOn;
}

void Waiters::track(OpenRequest& open) {
  if (open.waiter) {
    by_arrival_[open.waiter->arrival] = &open;
  }
}

void Waiters::prepare_try(OpenRequest& open, Instant now) {
  Waiter& waiter = *open.waiter;
  if (waiter.awaits_own_limits &&
      (now.slow > waiter.awaits_own_from + kPassesAtOnce + 4 * parts_.limits.peers().farthest() ||
       would_pass_its_group(open, by_arrival_))) {
    date_anew(open, now);
  }
  waiter.tried_at = now.slow;
  const Duration fresh_for = kTakesStayFresh + 4 * parts_.limits.peers().farthest();
  for (RequestPart& part : open.parts) {
    Queueing& queueing = part.queue.queueing;
    queueing.arrival = waiter.arrival_of(part.queue);
    queueing.is_retry = queueing.is_retry || waiter.tries > 1;
    queueing.tries = static_cast<std::uint16_t>(queueing.tries + (waiter.tries > 1));
    queueing.has_turn = !waiter.places.empty() && open.place_of(part).has_turn;
    queueing.turn_is_paced = queueing.has_turn && open.place_of(part).told.paced > Tokens{};
    queueing.fresh_for =
        node_.config.rules.bug == Bug::kStaleTakeAnswered ? Duration::max() : fresh_for;
    part.request.wait = std::max(Duration::zero(), part.queue.until - now.slow);
  }
}

OpenRequest* Waiters::prepare_retry(OpenRequest& open, Instant now) {
  due_.erase(open.ticket);
  if (std::exchange(open.waiter->awaits_dates, false)) {
    take_dates(open, now);
  } else {
    count_up(open.waiter->tries);
  }
  prepare_try(open, now);
  return &open;
}

void Waiters::date_anew(OpenRequest& open, Instant now) {
  Waiter& waiter = *open.waiter;
  if (waiter.shared_arrival != waiter.arrival) {
    by_arrival_.erase(waiter.shared_arrival);
  }
  waiter.shared_arrival = next_arrival(now);
  by_arrival_[waiter.shared_arrival] = &open;
  for (WaiterPlace& place : waiter.places) {
    if (place.is_shared) {
      tell(waiter, place, PlaceState::kGone, now);
      place.told.id.arrival = waiter.shared_arrival;
    }
  }
}

// ---- dates that move to another node ----

bool Waiters::take_dates(OpenRequest& open, Instant now) {
  Waiter& waiter = *open.waiter;
  const std::int64_t present = parts_.clock.micros(now);
  const std::int64_t waited = std::max<std::int64_t>(0, present - waiter.arrival.micros);
  const Duration differs = kWaitedDiffers + parts_.limits.peers().farthest();
  const auto former = moved_.take(group_of(open), waiter.arrival.micros,
                                  std::min(waited, differs / std::chrono::microseconds(1)));
  if (!former) {
    return false;
  }
  COVERED("a request gets the dates that it had at a draining node");
  by_arrival_.erase(waiter.arrival);
  waiter.arrival = waiter.shared_arrival = unused_arrival(former->arrival);
  by_arrival_[waiter.arrival] = &open;
  if (former->shared_arrival > former->arrival) {
    waiter.shared_arrival = unused_arrival(std::min(former->shared_arrival, present));
    by_arrival_[waiter.shared_arrival] = &open;
  }
  waiter.awaits_own_limits = former->shared_arrival == 0;
  waiter.awaits_own_from = now.slow - std::chrono::microseconds(waited);
  if (waiter.awaits_own_limits) {
    return true;
  }
  // Its first try may take longer than the queues await it, so it takes its places at once.
  locate(open, now);
  for (WaiterPlace& place : waiter.places) {
    const ServedLimit* const served = parts_.limits.find(place.told.limit);
    if (served != nullptr && is_queued(*served) && place.until > now.slow) {
      tell(waiter, place, place.is_shared ? PlaceState::kWaiting : PlaceState::kElsewhere, now);
    }
  }
  return true;
}

// Also of those that are being tried, or they might take the dates of their neighbours.
void Waiters::tell_dates() {
  std::vector<WaitersMoved> messages;
  for (const auto& [arrival, open] : by_arrival_) {
    const Waiter& waiter = *open->waiter;
    if (arrival != waiter.arrival || waiter.awaits_dates || !shares_a_limit(*open)) {
      continue;
    }
    if (messages.empty() || messages.back().all.size() == WaitersMoved::kMost) {
      messages.emplace_back();
    }
    messages.back().all.push_back(
        {.group = group_of(*open),
         .arrival = arrival.micros,
         .shared_arrival = waiter.awaits_own_limits ? 0 : waiter.shared_arrival.micros});
  }
  for (const auto& [peer, member] : node_.members.peers()) {
    for (std::size_t i = 0; member.live && i < messages.size(); ++i) {
      node_.outbox.send(peer, messages[i]);
    }
  }
}

// ---- after a try ----

Flow Waiters::leave(OpenRequest& open, Decision& decision, Instant now) {
  if (!open.waiter) {
    return Flow::kGoOn;
  }
  if (open.is_abandoned) {
    locate(open, now);
    remove(open, now);
    return Flow::kGoOn;
  }
  Waiter& waiter = *open.waiter;
  const bool is_far_off =
      waiter.tries == 1 && open.form == OpenRequest::Form::kOne &&
      (decision.verdict == Verdict::kNever ||
       (decision.reason != Reason::kNoSlot &&
        decision.retry_after / 2 > open.parts.front().queue.until - waiter.begun));
  if (!decision.admitted() && !is_far_off) {
    locate(open, now);
    if (!open.is_sent_away && goes_on(open, decision, now)) {
      waiter.refusal = std::move(decision);
      waiter.refused_at = waiter.tried_at;
      plan(open);
      return Flow::kLater;
    }
  }
  // If waiting could not have helped, the owner may have counted the refusal towards a ban. So no
  // other reason may replace it.
  open.refusal_is_final =
      decision.retry_after > open.parts.at(decision.refused_by).queue.until - now.slow;
  end(open, decision, now);
  return Flow::kGoOn;
}

// Names the buckets of its limits. They change with a restore, and with the limits' settings.
void Waiters::locate(OpenRequest& open, Instant now) {
  Waiter& waiter = *open.waiter;
  std::vector<WaiterPlace> places;
  for (RequestPart& part : open.parts) {
    const ServedLimit* const served = parts_.limits.find(part.request.limit);
    WaiterPlace place{.told = {.id = {.key = {}, .arrival = waiter.arrival_of(part.queue)},
                               .limit = std::string(part.request.limit)},
                      .shard = {},
                      .is_shared = part.queue.is_shared,
                      .until = part.queue.until};
    if (served != nullptr) {
      const bucket::LimitSpec& spec = served->config.spec;
      QueuePlace& told = place.told;
      told.id.key = served->keys.hash(spec.has_tenants() ? "" : part.request.key);
      told.tenant = spec.has_tenants() ? served->keys.hash(part.request.key).high : 0;
      told.key_text = spec.match.empty() ? "" : part.request.key.substr(0, bucket::kKeyMax);
      told.priority = part.request.priority;
      told.group = part.queue.queueing.group;
      place.shard = served->keys.home(told.id.key, node_.config.shards);
      place.may_exist = served->has_owner && part.queue.until > waiter.tried_at;
    }
    const auto is_same = [&](const WaiterPlace& one) { return one.ledger() == place.ledger(); };
    part.queue.place =
        static_cast<std::size_t>(std::ranges::find_if(places, is_same) - places.begin());
    if (part.queue.place == places.size()) {
      if (const auto old = std::ranges::find_if(waiter.places, is_same);
          old != waiter.places.end()) {
        old->may_exist = old->may_exist || place.may_exist;
        old->until = place.until;
        old->told.key_text = place.told.key_text;
        old->told.cost = old->told.paced = {};
        place = std::move(*old);
        waiter.places.erase(old);
      }
      places.push_back(std::move(place));
    }
    QueuePlace& told = places[part.queue.place].told;
    add_cost(told.cost, part.request.cost);
    if (part.quote && part.quote->is_capped && served != nullptr && is_queued(*served)) {
      add_cost(told.paced, part.cost);
    }
  }
  for (WaiterPlace& former : waiter.places) {
    tell(waiter, former, PlaceState::kGone, now);
  }
  waiter.places = std::move(places);
}

bool Waiters::goes_on(OpenRequest& open, Decision& decision, Instant now) {
  Waiter& waiter = *open.waiter;
  if (decision.verdict == Verdict::kTooManyWaiting) {
    refuse_as_full(open, open.parts[decision.refused_by], decision);
    return false;
  }
  for (RequestPart& part : open.parts) {
    // Unless its tries are numbered, the owner takes a call that comes again for a late copy.
    if (open.of_part(decision, part).called_off && !part.request.id.empty()) {
      part.request.call = {};
    }
  }
  const bool has_time = open.parts[decision.refused_by].queue.until > now.slow;
  // With a session, a spread limit gives no decision only while its first tokens come.
  const auto has_session = [&] {
    SharedLimit* const spread =
        parts_.limits.share_of(open.parts[decision.refused_by].request.limit);
    return spread != nullptr && spread->share().valid(now);
  };
  if (decision.verdict == Verdict::kNoRights && has_time && (waiter.counted || has_session())) {
    waiter.tries_at = now.slow + kTryPauseMost;
    return true;
  }
  if (decision.verdict != Verdict::kRefused) {
    return false;
  }
  drop_early_refusals(open, decision);
  for (const RequestPart& part : open.parts) {
    const Decision& own = open.of_part(decision, part);
    const Duration left = part.queue.until - now.slow;
    // Nobody knows when a slot will be free.
    const Duration needs = own.reason == Reason::kNoSlot ? Duration(1) : own.retry_after;
    // `left` lacks the time that the answer took, so a leader that has given a place knows better.
    // It also expects another try for a slot, and counts only the last one towards a ban.
    const bool has_place = (own.has_place || own.reason == Reason::kNoSlot) &&
                           part.queue.until > waiter.tried_at &&
                           node_.config.rules.bug != Bug::kPlaceGivenUp;
    const bool is_late = !has_place && (left <= Duration::zero() || needs > left);
    if (lacks(open, part, decision) &&
        (own.verdict != Verdict::kRefused || is_late || own.reason == Reason::kQueueFull)) {
      waiter.tries_at = now.slow + std::min(left, kRefundTakes + parts_.limits.peers().farthest());
      return left > Duration::zero() && own.why() == Reason::kEmpty &&
             may_lack_refund(open, part, parts_.limits);
    }
  }
  if (parts_.limits.draining()) {
    decision = {.verdict = Verdict::kDraining};
    return false;
  }
  if (!lacks(open, open.parts[decision.refused_by], decision)) {
    waiter.tries_at = now.slow + kTryPauseMost;  // it was taken for a late copy
    return std::ranges::any_of(open.parts, [&](const RequestPart& part) {
      return part.queue.until + kTryPauseMost > now.slow;
    });
  }
  const RequestPart& awaited = choose_awaited(open, decision, parts_.limits);
  if (!count_in(open, awaited, decision)) {
    return false;
  }
  wait_for(open, awaited, decision, now);
  return true;
}

bool Waiters::count_in(OpenRequest& open, const RequestPart& awaited, Decision& decision) {
  Waiter& waiter = *open.waiter;
  WaitingCounts& counts = parts_.limits.waiting();
  const WaiterPlace& place = open.place_of(awaited);
  const ServedLimit* const served = parts_.limits.find(place.told.limit);
  const Bug bug = node_.config.rules.bug;
  WaitingCounts::Stay stay{.ledger = place.ledger(),
                           .since = waiter.begun - awaited.request.holding.age,
                           .bytes = bytes_of(open)};
  stay.bytes *= bug == Bug::kWaiterOvercounted ? 10 : 1;
  // In a rolling restart each other node may send its requests here, and fill up again.
  stay.rooms += waiter.has_moved || waiter.was_held ? 2 * node_.members.peers().size() : 0;
  stay.rooms += waiter.was_held ? 1 : 0;
  if (waiter.counted) {
    counts.remove(*waiter.counted);
  } else if (served != nullptr && !counts.has_room(served->config.spec, stay, bug)) {
    COVERED("a request finds its queue full");
    if (is_tagged(open) && !counts.is_full(served->config.spec, stay)) {
      // Only this node lacks room, and the client can keep the call.
      decision = {.verdict = Verdict::kTooManyWaiting, .refused_by = open.index_of(awaited)};
    } else {
      refuse_as_full(open, awaited, decision);
    }
    return false;
  }
  if (is_tagged(open)) {
    held_.note_waiting(open, open.index_of(awaited), served != nullptr && is_queued(*served));
    if (!waiter.counted) {
      node_.outbox.tell_queued(open.ticket);
    }
  }
  counts.add(waiter.counted.emplace(std::move(stay)));
  return true;
}

void Waiters::wait_for(OpenRequest& open, const RequestPart& lacking, const Decision& refusal,
                       Instant now) {
  Waiter& waiter = *open.waiter;
  WaiterPlace& awaited = open.place_of(lacking);
  const ServedLimit* const served = parts_.limits.find(awaited.told.limit);
  const bool is_spread = served != nullptr && !served->has_owner;
  // A turn that a higher class has taken back was not in vain.
  const bool missed =
      awaited.has_turn && !(is_spread && served->shared->holds_back(lacking.request, now));
  for (const RequestPart& part : open.parts) {
    const Decision& own = open.of_part(refusal, part);
    WaiterPlace& place = open.place_of(part);
    if (!lacks(open, part, refusal)) {
      continue;
    }
    place.has_turn = false;
    place.told.state = PlaceState::kGone;  // the refused try may have changed it
    const Tokens cost = part.quote ? part.cost : place.told.cost;  // as `own.rate` counts it
    place.keeps_for = own.reason == Reason::kNoSlot ? own.retry_after
                      : own.rate > Rate{}           ? own.rate.time_for(cost)
                                                    : Duration::zero();
    // It comes from another node that has not sent its arrival times, so that node has crashed. The
    // crash may have emptied the tenant's own buckets, so they get time to refill.
    if (waiter.has_moved && waiter.tries == 1 && waiter.awaits_own_from >= waiter.begun &&
        !place.is_shared && own.reason != Reason::kNoSlot && own.rate > Rate{}) {
      waiter.awaits_own_from =
          now.slow + std::min(own.rate.time_for(own.burst), kRefillsAfterCrash);
    }
  }
  awaited.yields_at = base::kNever;
  for (WaiterPlace& place : waiter.places) {
    if (&place != &awaited) {
      keep_or_yield(waiter, place, refusal.retry_after, now);
    }
  }
  waiter.misses = missed ? waiter.misses : 0;
  count_up(waiter.misses);
  const Duration pause = std::clamp(
      std::min(doubled(kTryPause, waiter.misses), refusal.retry_after), kTryPause, kTryPauseMost);
  if (served != nullptr && is_queued(*served) && trusts_queue(waiter)) {
    tell(waiter, awaited, PlaceState::kWaiting, now);
    waiter.tries_at = awaited.until;
    return;
  }
  // It retries on a timer: there is no queue, or its tries have failed at their turns.
  awaited.has_turn = true;
  waiter.tries_at =
      std::min(awaited.until, now.slow + (is_spread && !missed ? Duration::zero() : pause));
}

// Keeping a turn holds up others. So it is kept only while the other limit takes less time than
// getting this one again would.
void Waiters::keep_or_yield(Waiter& waiter, WaiterPlace& place, Duration wait, Instant now) {
  const Duration turn = kTurnTakes + 2 * parts_.limits.peers().farthest();
  const Duration most = doubled(place.keeps_for + turn, place.yielded);
  if (place.has_turn && wait <= most && now.slow < place.yields_at &&
      node_.config.rules.bug != Bug::kTurnNotKept) {
    COVERED("a request keeps its turn while it waits for another limit");
    place.yields_at = std::min(place.yields_at, now.slow + most + turn);
    return;
  }
  if (std::exchange(place.has_turn, false)) {
    count_up(place.yielded);
  }
  place.yields_at = base::kNever;
  const ServedLimit* const served = parts_.limits.find(place.told.limit);
  // A group keeps its order at its own limits. With other dates in a shared queue, two of its
  // requests could wait for each other.
  if (served != nullptr && !place.is_shared && is_queued(*served) && place.until > now.slow) {
    tell(waiter, place, PlaceState::kElsewhere, now);  // also again: its try may have changed it
  } else {
    tell(waiter, place, PlaceState::kGone, now);
  }
}

void Waiters::tell(const Waiter& waiter, WaiterPlace& place, PlaceState state, Instant now) {
  place.told.state = state;
  // A leader that enforces `max_waiting` must not turn this request away because a newcomer took
  // its place while it moved or was held by its client.
  const ServedLimit* const served =
      waiter.has_moved || waiter.was_held ? parts_.limits.find(place.told.limit) : nullptr;
  place.told.is_accepted =
      waiter.tries > 1 || (served != nullptr && bounds_whole_queue(served->config.spec));
  if (state != PlaceState::kGone) {
    queues_.set(place.shard, place.told, place.until);
  } else if (place.may_exist) {
    queues_.set(place.shard, {.id = place.told.id}, now.slow);
  }
  place.may_exist = state != PlaceState::kGone;
}

void Waiters::plan(const OpenRequest& open) {
  const Waiter& waiter = *open.waiter;
  TimePoint due = waiter.tries_at;
  for (const WaiterPlace& place : waiter.places) {
    due = std::min(due, place.yields_at);
  }
  due_.set(open.ticket, due);
}

// ---- the end ----

void Waiters::remove(OpenRequest& open, Instant now) {
  Waiter& waiter = *open.waiter;
  for (WaiterPlace& place : waiter.places) {
    tell(waiter, place, PlaceState::kGone, now);
  }
  if (waiter.counted) {
    parts_.limits.waiting().remove(*waiter.counted);
    if (is_tagged(open)) {
      held_.note_end(open);
    }
  }
  due_.erase(open.ticket);
  by_arrival_.erase(waiter.arrival);
  by_arrival_.erase(waiter.shared_arrival);
  open.waiter.reset();
}

void Waiters::end(OpenRequest& open, Decision& decision, Instant now) {
  Waiter& waiter = *open.waiter;
  if (waiter.reserves_single_limit) {
    decision.each.clear();
  }
  decision.waited = waiter.counted ? now.slow - waiter.begun : Duration::zero();
  // Nobody has counted the refusal of a try that might have been followed by another.
  const RequestPart& part = open.parts[decision.refused_by];
  if (decision.verdict == Verdict::kRefused && part.queue.until > waiter.tried_at &&
      !open.is_sent_away) {
    parts_.limits.count_refusal(part.request, now);
  }
  if (decision.verdict == Verdict::kDraining) {
    tell_move(open, now);
  }
  remove(open, now);
}

void Waiters::tell_move(OpenRequest& open, Instant now) {
  const Bug bug = node_.config.rules.bug;
  if (!std::exchange(has_told_dates_, true) && bug != Bug::kDatesNotMoved) {
    tell_dates();
  }
  // Its tenant's next requests must not follow it into the shared queues while it is away.
  const bool has_joined =
      shares_a_limit(open) && !open.waiter->awaits_own_limits && bug != Bug::kBacklogFollows;
  for (WaiterPlace& place : open.waiter->places) {
    const PlaceState state = std::exchange(place.told.state, PlaceState::kGone);
    place.told.was_elsewhere = has_joined && state == PlaceState::kElsewhere;
    if ((state == PlaceState::kWaiting || place.told.was_elsewhere) &&
        bug != Bug::kMoversNotAwaited) {
      queues_.set(place.shard, place.told,
                  now.slow + kMoveTakes + parts_.limits.peers().farthest());
      place.may_exist = false;
    }
  }
}

void Waiters::answer(OpenRequest& open, Decision decision, Instant now) {
  end(open, decision, now);
  node_.outbox.answer(Answer{.ticket = open.ticket, .decision = std::move(decision)});
}

void Waiters::end_wait(OpenRequest& open, Instant now) {
  if (open.waiter) {
    answer(open, open.waiter->refusal, now);
  }
}

// ---- messages and turns ----

bool Waiters::on(NodeId from, const QueueNews& news, Instant now) {
  if (news.process != node_.config.boot.low) {
    return false;
  }
  queues_.on(from, news, now.slow);
  held_.on(news.held, now.slow);
  return true;
}

OpenRequest* Waiters::hear(ShardId shard, const QueueNews::One& told, Instant now) {
  const auto found = by_arrival_.find(told.id.arrival);
  if (found == by_arrival_.end()) {
    queues_.set(shard, {.id = told.id}, now.slow);  // a late copy of a try has made the place
    return nullptr;
  }
  OpenRequest& open = *found->second;
  if (open.stage != Stage::kQueue) {
    locate(open, now);  // its try may have made the place, which it must give up if it is admitted
    return nullptr;
  }
  Waiter& waiter = *open.waiter;
  const auto place = std::ranges::find_if(
      waiter.places, [&](const WaiterPlace& one) { return one.told.id == told.id; });
  if (place == waiter.places.end()) {
    queues_.set(shard, {.id = told.id}, now.slow);
  } else if (told.word == QueueNews::Word::kFull) {
    // Each place is that of some part.
    const auto full = std::ranges::find_if(
        open.parts, [&](const RequestPart& part) { return &open.place_of(part) == &*place; });
    refuse_as_full(open, *full, waiter.refusal);
    end_wait(open, now);
  } else if (told.word == QueueNews::Word::kHopeless) {
    // Its last try gets the refusal that counts, and the time to come back.
    for (RequestPart& part : open.parts) {
      part.queue.until = std::min(part.queue.until, now.slow);
    }
    return prepare_retry(open, now);
  } else if (!place->has_turn && place->told.state == PlaceState::kWaiting) {
    place->has_turn = true;
    return prepare_retry(open, now);
  } else if (!place->has_turn) {
    place->may_exist = true;
    tell(waiter, *place, place->told.state, now);
  }
  return nullptr;
}

OpenRequest* Waiters::next_due(Instant now) {
  const bool drained = std::exchange(draining_, parts_.limits.draining());
  has_told_dates_ = has_told_dates_ && draining_;
  moved_.expire(now.slow);
  if (draining_ && !drained) {
    for (const auto& [arrival, open] : std::map(by_arrival_)) {
      if (open->waiter && open->stage == Stage::kQueue) {
        answer(*open, {.verdict = Verdict::kDraining}, now);
      }
    }
  }
  while (const auto ticket = due_.pop(now.slow)) {
    OpenRequest& open = *parts_.requests.find(*ticket);
    Waiter& waiter = *open.waiter;
    if (now.slow >= waiter.tries_at) {
      return prepare_retry(open, now);
    }
    for (WaiterPlace& place : waiter.places) {
      if (now.slow >= place.yields_at) {
        keep_or_yield(waiter, place, Duration::max(), now);
      }
    }
    plan(open);
  }
  return nullptr;
}

}  // namespace brigade::node
