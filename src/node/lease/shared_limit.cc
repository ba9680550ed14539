#include "node/lease/shared_limit.h"

#include <algorithm>
#include <utility>

#include "base/coverage.h"
#include "node/types/capped_totals.h"

namespace brigade::node {
namespace {

// Leases are looked at this often: what is not needed any more goes back before it expires.
constexpr base::Duration kLeasesEvery = base::milliseconds(5);
// What is not spent goes back so long before it expires.
constexpr base::Duration kBackBefore = base::milliseconds(25);
// The shard's leader hears of moved load at most this often, since load may switch on and off.
constexpr base::Duration kLoadEvery = base::milliseconds(10);
// A request whose tokens take longer than this to refill is refused, even just after a crash.
constexpr base::Duration kFirstTokensWithin = base::seconds(1);
// A node reports no ceiling for this long after a request from another server, as those bypass it.
constexpr base::Duration kFallbackLasts = base::seconds(5);
// A bucket that is fuller than this is spent from first: when it is full it mints nothing.
constexpr bucket::Permille kNearlyFull = 800;

bucket::WaitingQueue queue_of(const bucket::LimitSpec& spec) {
  return {spec.priorities.size() + 1,
          std::max<std::size_t>(SharedLimit::kParkedMost, spec.queue.max_waiting)};
}

}  // namespace

SharedLimit::SharedLimit(const ConfigRecord& config, NodeId self, const Rules& rules,
                         base::Prng rng, Instant now)
    : config_(config),
      ledger_{.limit = config.spec.name, .key = {}},
      self_(self),
      rules_(rules),
      // Numbers that no other bucket of any process has used: half of all, drawn at random.
      share_(rng.next() >> 1U, rules.drift, rules.bug),
      held_(lease_bug(rules.bug)),
      borrower_(ledger_, rng.next() >> 1U, rules.bug),
      demand_(config.spec, now.slow),
      estimate_(config.spec, now.slow),
      queue_(queue_of(config.spec)) {
  divide_by_classes();
}

void SharedLimit::divide_by_classes() {
  const bool injected = rules_.bug == Bug::kShrinkKeepsTokens;
  share_.divide_evenly(!injected && bucket::reserves(config_.spec));
}

Tokens SharedLimit::floor_of(std::size_t index) const {
  return index == 0 ? Tokens{} : share_.bucket().size().scaled(reserve_of(index), 1000);
}

Tokens SharedLimit::available(std::size_t index, Instant now) const {
  const Tokens own = share_.valid(now) ? share_.bucket().level() - floor_of(index) : Tokens{};
  return std::max(Tokens{}, own) + held_.available(lease_reserve_of(index));
}

bool SharedLimit::covers(Tokens cost, std::size_t index, Instant now) const {
  return (share_.valid(now) || !held_.empty()) && available(index, now) >= cost;
}

// After a crash the new shares begin empty. That says nothing against a request, if the limit is in
// light use and will have its tokens in a moment (protocol 3.3).
bool SharedLimit::awaits_first_tokens(Tokens cost, std::size_t index, Instant now) const {
  if (now.slow >= refills_until_ || no_borrow_ || gate_.is_closed(now.slow)) {
    return false;
  }
  // While the old shares are held, it may get a crumb that is full.
  const Tokens equal_part =
      config_.spec.burst.scaled(1, static_cast<std::int64_t>(peer_count_) + 1);
  const Tokens due = std::max(share_.bucket().size(), borrows() ? equal_part : Tokens{});
  if (share_.granted_seen() > due.scaled(1, 2) || cost > std::max(due, Tokens::whole(1))) {
    return false;
  }
  const Rate demand = capped_sum(demand_.average().surge(now.slow), estimate_.others_demand());
  return demand < config_.spec.rate.scaled(3, 4) &&
         refill_time(cost, index, now) <= kFirstTokensWithin;
}

// A silent lender's share is held until its session ends, and may have the tokens. That they cannot
// be fetched says nothing against a request, unless the demand would use them up (protocol 3.3).
bool SharedLimit::lacks_only_answers(Instant now) const {
  if (!borrower_.could_not_ask(rules_.tau + rules_.tau / 3, now.slow) || !may_borrow() ||
      gate_.is_closed(now.slow) || rules_.bug == Bug::kUnansweredRefuses) {
    return false;
  }
  const bucket::LimitSpec& spec = config_.spec;
  // The others' demand may have moved here. It counts if the leader saw it drain the limit.
  const Rate others = now.slow < drained_until_ ? drained_by_ : Rate{};
  // One pipelined batch has no rate.
  const Rate most_at_once = std::max(spec.rate, Rate::of(spec.burst, bucket::DemandMeter::kWindow));
  return capped_sum(demand_.rate(now.slow), others) < spec.rate &&
         demand_.average().surge(now.slow) <= most_at_once;
}

// The shares of crashed processes are held for up to tau. A new session that has got nothing
// meanwhile knows nothing against the request (protocol 3.3).
[[gnu::noinline]] Verdict SharedLimit::verdict_if_short(Tokens cost, std::size_t index,
                                                        bool may_wait, Instant now) const {
  const bool is_due_a_share = !share_.epoch() && is_half_full_ && !no_borrow_ &&
                              admitted_at_ < share_.opened_at() &&
                              now.slow < share_.opened_at() + rules_.tau + rules_.tau / 3;
  const bool is_too_early =
      now.slow >= used_up_until_ &&
      (is_due_a_share || (!may_wait && awaits_first_tokens(cost, index, now)) ||
       lacks_only_answers(now));
  return share_.valid(now) && !is_too_early ? Verdict::kRefused : Verdict::kNoRights;
}

void SharedLimit::fill(Decision& out, Tokens cost, std::size_t index, Instant now) const {
  out.remaining = available(0, now);
  out.burst = config_.spec.burst;
  out.rate = config_.spec.rate;
  Tokens most = config_.spec.burst;
  if (out.verdict == Verdict::kRefused) {
    out.retry_after = retry_after(cost, index, now);
    most = std::min(most, cost + most.scaled(reserve_of(index), 1000) - Tokens::micro(1));
  }
  if (borrows()) {
    out.remaining =
        std::max(out.remaining, std::min(most, estimate_.level(share_.totals().admitted)));
  }
  out.own_burst = borrows() ? Tokens{} : share_.bucket().size();
}

Tokens SharedLimit::comes_first(std::size_t index, Instant now) const {
  const Tokens level = share_.valid(now) ? share_.bucket().level() : Tokens{};
  const Tokens size = std::max(share_.bucket().size(), Tokens::micro(1));
  const Tokens below = std::max(Tokens{}, floor_of(index) - level);
  return waiting_within(reserve_of(index)) + config_.spec.burst.scaled(below.micro(), size.micro());
}

base::Duration SharedLimit::refill_time(Tokens cost, std::size_t index, Instant now) const {
  return config_.spec.rate.time_for(cost + comes_first(index, now) - available(index, now));
}

[[gnu::noinline]] base::Duration SharedLimit::retry_after(Tokens cost, std::size_t index,
                                                          Instant now) const {
  const bucket::LimitSpec& spec = config_.spec;
  if (!borrows()) {
    base::Duration minting = refill_time(cost, index, now);
    if (!may_borrow()) {
      // Nothing comes from other nodes. A share that is too small for the cost must grow first.
      const base::Duration here = share_.bucket().wait_for(cost, floor_of(index));
      minting = here > base::Duration::max() / 2 ? minting : std::max(minting, here);
    }
    return wait_to_tell(minting, rules_.drift);
  }
  Tokens before = comes_first(index, now);
  if (reserve_of(index) > 0 || spec.lend.reserve > Tokens{}) {
    const Tokens here = std::max(Tokens{}, floor_of(index) - share_.bucket().level());
    Tokens elsewhere = borrower_.below_reserves(reserve_of(index), spec.lend.reserve);
    const Tokens theirs = spec.burst.scaled(reserve_of(index), 1000) - floor_of(index);
    if (floor_of(index) > Tokens{} ? here > floor_of(index).scaled(1, 8)
                                   : elsewhere > theirs.scaled(1, 8)) {
      // A higher class is spending the reserve. It may have emptied peers since they were heard.
      elsewhere = std::max(elsewhere, theirs);
    }
    before = std::max(before,
                      waiting_within(reserve_of(index)) + std::min(spec.burst, here + elsewhere));
  }
  const base::Duration wait =
      bucket::collectable_after({.cost = cost,
                                 .has = available(index, now),
                                 .before = before,
                                 .usable = spec.burst - spec.burst.scaled(reserve_of(index), 1000),
                                 .rate = spec.rate,
                                 .peers = peer_count_});
  return wait_to_tell(borrower_.collection().round_up(wait, now.slow), rules_.drift);
}

TokenCollection::Shortage SharedLimit::shortage(Tokens cost, std::size_t index, Instant now) const {
  return {.cost = cost,
          .has = available(index, now),
          .reserve = reserve_of(index),
          .rate = config_.spec.rate,
          .quiet = bucket::quiet_time(peer_count_),
          .admitted_at = admitted_at_};
}

// ---- requests ----

void SharedLimit::wanted(Tokens cost, std::size_t index, Instant now) {
  wake();
  asked_at_ = now.slow;
  demand_.offer(cost, index, now.slow);
  unit_ += Tokens::micro((cost - unit_).micro() / 8);
}

SharedLimit::Status SharedLimit::acquire(const AcquireRequest& request, Instant now, Decision& out,
                                         bool again) {
  const Status status = decide(request, now, out, again);
  if (!config_.spec.shadow || !cast_shadow(out)) {
    return status;
  }
  if (!request.peek && !again) {
    add_to_total(share_.totals().refused, request.cost);
    add_to_total(shadowed_, request.cost);
  }
  return Status::kDecided;
}

bool SharedLimit::take(Tokens cost, std::size_t index, Instant now, Decision& out) {
  if (!held_.empty()) {
    if (!take_with_leases(cost, index, now, out)) {
      return false;
    }
  } else {
    if (!share_.valid(now) || !share_.take(cost, floor_of(index))) {
      return false;
    }
    out.source = Source::kLocal;
    out.valid_until = share_.valid_until();
  }
  admitted_at_ = now.slow;
  share_.totals().admitted += cost;
  out.verdict = Verdict::kAdmitted;
  return true;
}

bool SharedLimit::take_with_leases(Tokens cost, std::size_t index, Instant now, Decision& out) {
  if (!covers(cost, index, now)) {
    return false;
  }
  out.source = Source::kLocal;
  out.valid_until = share_.valid_until();
  const bucket::TokenBucket& own = share_.bucket();
  const bool full = own.level() > (own.size() - own.held()).scaled(kNearlyFull, 1000);
  if (full && share_.valid(now) && share_.take(cost, floor_of(index))) {
    return true;
  }
  const auto paid = held_.spend(cost, lease_reserve_of(index));
  if (paid.amount == Tokens{}) {
    return share_.take(cost, floor_of(index));
  }
  out.source = Source::kBorrowed;
  const Tokens rest = cost - paid.amount;
  out.valid_until = rest > Tokens{} ? std::min(paid.until, share_.valid_until()) : paid.until;
  return rest == Tokens{} || share_.take(rest, floor_of(index));
}

SharedLimit::Status SharedLimit::decide(const AcquireRequest& request, Instant now, Decision& out,
                                        bool again) {
  const std::size_t index = config_.spec.class_of(request.priority);
  // No demand either: one client with a wrong number would draw the whole limit to its node.
  const bool never = request.cost > config_.spec.largest_cost(request.priority);
  if (part_.exists()) {
    note_for_own_part(request, now);
  }
  if (holds_back(request, now) && !never) [[unlikely]] {
    share_.mint(now);
    refuse_behind_queue(request, now, out, again);
    return Status::kShort;
  }
  if (!request.peek && !never && !again) {
    wanted(request.cost, index, now);
    fallback_until_ = request.remote ? now.slow + kFallbackLasts : fallback_until_;
  }
  share_.mint(now);
  held_.expire(now.fast);
  if (never) {
    out.verdict = Verdict::kNever;
    fill(out, request.cost, index, now);
    return Status::kDecided;
  }
  const bool may_wait = request.wait > base::Duration::zero();
  if (request.peek) {
    out.verdict = covers(request.cost, index, now)
                      ? Verdict::kAdmitted
                      : verdict_if_short(request.cost, index, may_wait, now);
    fill(out, request.cost, index, now);
    invite(request, now, out);
    // It finds out as a request would, if that seems likely to succeed.
    const bool asks = !out.admitted() && share_.valid(now) && has_plenty(request.cost, index);
    return asks ? Status::kShort : Status::kDecided;
  }
  if (may_pass(index) && take(request.cost, index, now, out)) {
    fill(out, request.cost, index, now);
    return Status::kDecided;
  }
  out.verdict = verdict_if_short(request.cost, index, may_wait, now);
  fill(out, request.cost, index, now);
  if (!again) {
    borrower_.collection().note_short(admitted_at_, now.slow);
  }
  borrower_.collection().told(out.retry_after, now.slow);
  invite(request, now, out);
  return Status::kShort;
}

bool SharedLimit::hopeful(const AcquireRequest& request, const PeerTable& peers,
                          Instant now) const {
  if (awaits_share(now)) {
    return true;
  }
  if (!may_borrow() || peers.empty() || stopped_) {
    return false;
  }
  const std::size_t index = config_.spec.class_of(request.priority);
  const auto lacking = shortage(request.cost, index, now);
  return has_plenty(request.cost + waiting_within(lacking.reserve), index) ||
         borrower_.outranks_last(lacking.reserve) ||
         borrower_.hopeful(request.cost - lacking.has, demand_.rate(now.slow), now.slow) ||
         now.slow >= borrower_.collection().due(lacking);
}

base::Duration SharedLimit::loan_wait(const AcquireRequest& request, const PeerTable& peers) const {
  const std::size_t index = config_.spec.class_of(request.priority);
  const bool plenty = has_plenty(request.cost + waiting_within(reserve_of(index)), index);
  return peers.loan_wait() + (plenty ? kPatientWait - kBorrowTimeout : base::Duration::zero());
}

void SharedLimit::count_refused(const AcquireRequest& request, const Decision& refusal) {
  const bool may_wait = request.wait > base::Duration::zero() && refusal.refused();
  add_to_total(share_.totals().refused,
               request.peek || may_wait || refusal.is_undecided() ? Tokens{} : request.cost);
}

[[gnu::noinline]] bool SharedLimit::park(const AcquireRequest& request, Ticket ticket,
                                         const PeerTable& peers, Instant now, Decision& out) {
  if (holds_back(request, now)) {
    count_refused(request, out);
    return false;
  }
  const std::size_t index = config_.spec.class_of(request.priority);
  if (std::exchange(peer_count_, peers.size()) != peers.size()) {
    fill(out, request.cost, index, now);  // peers came or left while the limit was asleep
    invite(request, now, out);
  }
  const bool has_turn = request.queueing != nullptr && request.queueing->has_turn;
  const base::Duration wait = has_turn ? request.wait : base::Duration::zero();
  // A first share takes two entries of the log, longer than a loan where the disk is slow.
  if (share_.valid(now) && !share_.epoch() && first_share_by_ == base::kNever) {
    first_share_by_ = now.slow + 4 * (kBorrowTimeout + peers.farthest());
  }
  const bool first = awaits_share(now);
  const bool minted_in_time =
      !first && wait > base::Duration::zero() && least_wait(request, now) <= wait;
  const bool lent = hopeful(request, peers, now);
  if (!minted_in_time && !lent) {
    count_refused(request, out);
    return false;
  }
  TimePoint deadline = now.slow + std::max(wait, loan_wait(request, peers));
  if (first && share_.valid(now)) {
    deadline = std::max(deadline, first_share_by_);
  }
  const bucket::Waiting waiting{
      .ticket = bucket::Ticket(ticket),
      .cost = request.cost,
      .priority = index,
      .deadline = deadline,
      .for_loan = !first && !minted_in_time,
      .waits_until = request.wait > base::Duration::zero() ? now.slow + request.wait : TimePoint{}};
  if (queue_.full() && request.peek) {
    return false;
  }
  if (queue_.full()) {
    displace_below(index);
  }
  if (!queue_.push(waiting)) {
    out.reason = out.refused() ? Reason::kQueueFull : Reason::kNone;
    count_refused(request, out);
    return false;
  }
  if (request.peek) {
    peeks_.insert(ticket);
  }
  wake();
  return true;
}

void SharedLimit::displace_below(std::size_t index) {
  std::size_t lowest = index;
  for (const bucket::Waiting* one : queue_.firsts()) {
    lowest = reserve_of(one->priority) > reserve_of(lowest) ? one->priority : lowest;
  }
  if (const auto newest = lowest == index ? std::nullopt : queue_.pop_newest(lowest)) {
    COVERED("a request takes the place of a lower class in a full queue");
    displaced_.push_back(*newest);
  }
}

Tokens SharedLimit::waiting_within(bucket::Permille reserve) const {
  Tokens waiting;
  for (std::size_t i = 0; i <= config_.spec.priorities.size(); ++i) {
    const Tokens cost = reserve_of(i) <= reserve ? queue_.cost_of(i) : Tokens{};
    waiting = std::min(Tokens::micro(Tokens::kMaxMicro), waiting + cost);
  }
  return waiting;
}

bool SharedLimit::outranks_waiting(std::size_t index) const {
  return waiting_within(reserve_of(index)) == Tokens{} && queue_.cost() > Tokens{};
}

void SharedLimit::wish(const AcquireRequest& request, TimePoint until, std::uint64_t round) {
  const Tokens others = std::exchange(wish_round_, round) == round ? all_wished_ : Tokens{};
  all_wished_ = std::min(others + request.cost, Tokens::micro(Tokens::kMaxMicro));
  wished_ = request.cost;
  wished_class_ = config_.spec.class_of(request.priority);
  wished_until_ = until;
  wake();
}

bool SharedLimit::is_short(const AcquireRequest& request, Instant now) {
  if (part_.exists()) {
    note_for_own_part(request, now);
  }
  share_.mint(now);
  held_.expire(now.fast);
  const std::size_t index = config_.spec.class_of(request.priority);
  return !config_.spec.shadow && (holds_back(request, now) || (!may_pass(index) && !request.peek) ||
                                  !covers(request.cost, index, now));
}

bool SharedLimit::can_undo(const AcquireRequest& request) const {
  return held_.empty() || request.peek ||
         std::min(request.cost, held_.available(0)) <= share_.room_for_refunds();
}

void SharedLimit::undo(const Decision& decision, Account account, Tokens cost) {
  if (decision.source == Source::kShadow) {
    return;
  }
  share_.undo(account, cost);
  share_.totals().admitted -= cost;
}

bool SharedLimit::cancel(Ticket ticket) {
  peeks_.erase(ticket);
  const auto is_it = [&](const bucket::Waiting& one) { return one.ticket.value() == ticket; };
  return queue_.cancel(bucket::Ticket(ticket)) || std::erase_if(displaced_, is_it) > 0;
}

// ---- turns ----

void SharedLimit::report_to(std::vector<std::size_t>& awake, std::size_t number) {
  waking_ = &awake;
  number_ = number;
  awake_ = false;
  wake();
}

void SharedLimit::wake() {
  if (!awake_ && waking_ != nullptr) {
    awake_ = true;
    waking_->push_back(number_);
  }
}

bool SharedLimit::stays_awake(Instant now) {
  awake_ = busy() || demand_.reported() != Rate{} || demand_.average().surge(now.slow) != Rate{} ||
           now.slow < wished_until_ || !held_.empty() || held_.has_urgent() || owes_reports() ||
           !share_.given().empty();
  return awake_;
}

// As the queue sees it, all tokens are one level, of which each class leaves what it cannot use.
void SharedLimit::refresh_floors(Instant now) {
  if (config_.spec.priorities.empty()) {
    return;
  }
  std::vector<Tokens> floors;
  for (std::size_t i = 0; i <= config_.spec.priorities.size(); ++i) {
    floors.push_back(available(0, now) - available(i, now));
  }
  queue_.set_floors(floors);
}

void SharedLimit::serve(Instant now, Actions& out) {
  share_.mint(now);
  held_.expire(now.fast);
  refresh_floors(now);
  // Who waits for a loan only is not served by what is minted meanwhile: a limit that is used up
  // would slow clients down in place of refusing.
  if (queue_.for_loan() == queue_.size() && !std::exchange(heard_, false)) {
    return;
  }
  while (const auto next = queue_.pop_ready(available(0, now))) {
    Answer answer{.ticket = next->ticket.value(), .decision = {}};
    if (peeks_.erase(answer.ticket) > 0) {
      answer.decision.verdict = Verdict::kAdmitted;
    } else if (!take(next->cost, next->priority, now, answer.decision)) {
      answer.decision.verdict = Verdict::kNoRights;  // it costs nothing, and there is no session
    }
    fill(answer.decision, next->cost, next->priority, now);
    out.answers.push_back(std::move(answer));
    refresh_floors(now);
  }
}

void SharedLimit::refuse(const std::vector<bucket::Waiting>& parked, Instant now, Actions& out) {
  for (const bucket::Waiting& one : parked) {
    Answer answer{.ticket = one.ticket.value(), .decision = {}};
    answer.decision.verdict =
        stopped_ ? Verdict::kDraining
                 : verdict_if_short(one.cost, one.priority, one.waits_until != TimePoint{}, now);
    const bool may_wait = one.waits_until != TimePoint{} && answer.decision.refused();
    const Tokens counted =
        peeks_.erase(answer.ticket) > 0 || may_wait || answer.decision.is_undecided() ? Tokens{}
                                                                                      : one.cost;
    add_to_total(share_.totals().refused, counted);
    fill(answer.decision, one.cost, one.priority, now);
    borrower_.collection().told(answer.decision.retry_after, now.slow);
    if (may_wait) {
      const auto& classes = config_.spec.priorities;
      invite({.cost = one.cost,
              .wait = one.waits_until - now.slow,
              .priority = one.priority == 0 ? std::string_view() : classes[one.priority - 1].name},
             now, answer.decision);
    }
    if (config_.spec.shadow && cast_shadow(answer.decision)) {
      add_to_total(shadowed_, counted);
    }
    out.answers.push_back(std::move(answer));
  }
}

// The highest class that this node's share cannot serve. If there is none, the lowest, whose
// leases all others may use.
std::size_t SharedLimit::class_ahead(Instant now) const {
  const auto rank = [&](std::size_t index) {
    const bool unserved = demand_.rate_within(reserve_of(index), now.slow) > share_.rate();
    return std::pair(unserved, unserved ? -reserve_of(index) : reserve_of(index));
  };
  std::size_t best = 0;
  for (std::size_t i = 1; i <= config_.spec.priorities.size(); ++i) {
    best = rank(i) > rank(best) ? i : best;
  }
  return best;
}

TokenBorrower::Needs SharedLimit::needs(NodeId leader, Instant now) const {
  std::size_t index = 0;
  Tokens first;
  Tokens waiting;
  bool spares_own = false;
  if (!queue_.empty()) {
    // Borrows for the request with the smallest reserve among those that lack tokens. One that
    // lacks none waits for its turn.
    const auto next = next_served();
    const auto lacks = std::find_if(next.rbegin(), next.rend(), [&](const bucket::Waiting* one) {
      return one->cost > available(one->priority, now);
    });
    const bucket::Waiting& one = lacks == next.rend() ? *next.front() : **lacks;
    index = one.priority;
    first = one.cost;
    waiting = waiting_within(reserve_of(index));
  } else if (now.slow < wished_until_) {
    index = wished_class_;
    first = waiting = wished_;
    if (has_plenty(first, index)) {
      waiting = std::max(first, std::min(all_wished_, estimate_.level(share_.totals().admitted)));
    }
  } else if (const auto passing = class_to_relieve_peer(now)) {
    index = *passing;
    spares_own = true;
  } else {
    index = class_ahead(now);
  }
  const Tokens has = available(index, now);
  const bucket::BucketState own = state(now);
  return {.own = own,
          .has = has,
          .waiting = waiting,
          .first = std::max(Tokens{}, first - has),
          .unit = unit_,
          .priority = static_cast<std::uint8_t>(index),
          .reserve = reserve_of(index),
          .largest_reserve = bucket::reserves_of(config_.spec, index).largest,
          .lower_demand = own.demand - demand_.rate_within(reserve_of(index), now.slow),
          .leader = leader,
          .account = share_.account(),
          .version = config_.version,
          .ahead = bucket::borrow_ahead(config_.spec.rate, config_.spec.burst),
          .idle = idle(now),
          .shortage = shortage(first, index, now),
          .plenty = has_plenty(first, index),
          .served = served(now),
          .spares_own = spares_own};
}

std::vector<const bucket::Waiting*> SharedLimit::next_served() const {
  std::vector<const bucket::Waiting*> next;
  for (const bucket::Waiting* one : queue_.firsts()) {
    if (next.empty() || reserve_of(one->priority) < reserve_of(next.back()->priority)) {
      next.push_back(one);
    }
  }
  return next;
}

void SharedLimit::give_up_loans(Instant now, Actions& out) {
  COVERED("nobody has enough to lend: who waits for that is refused early");
  bucket::WaitingQueue::Classes higher;
  for (std::size_t i = 0; i <= config_.spec.priorities.size(); ++i) {
    higher[i] = reserve_of(i) < borrower_.given_up_reserve();
  }
  expired_.clear();
  queue_.give_up_loans(available(0, now), expired_, higher);
  heard_ = true;
  serve(now, out);
  queue_.give_up_loans(Tokens{}, expired_, higher);
  refuse(expired_, now, out);
  serve(now, out);
}

void SharedLimit::turn(PeerTable& peers, NodeId leader, Instant now, Actions& out) {
  follow_admissions(now);
  turned_at_ = now.slow;
  borrower_.expire(peers, now);
  peer_count_ = peers.size();
  follow_own_part(now);
  excess_.pay(*this, now);
  heard_ = heard_ || borrower_.collection().active() || queue_.next_deadline() <= now.slow;
  // A higher class has come to wait since these got their turns (protocol 15.5).
  for (std::size_t i = 1; gate_.is_closed(now.slow) && i <= config_.spec.priorities.size(); ++i) {
    while (const auto lower = may_borrow() && reserve_of(i) > gate_.reserved()
                                  ? queue_.pop_newest(i)
                                  : std::nullopt) {
      displaced_.push_back(*lower);
    }
  }
  serve(now, out);
  expired_.assign(displaced_.begin(), displaced_.end());
  displaced_.clear();
  queue_.expire(stopped_ ? base::kNever : now.slow, expired_);
  refuse(expired_, now, out);
  if (!expired_.empty()) {
    failed_at_ = now.slow;  // a flood that lives on loans never empties its queue
    if (queue_.empty()) {
      note_failure(expired_.back().cost, expired_.back().priority, now);
    }
    heard_ = true;
    serve(now, out);  // those who waited behind them
  }
  TokenBorrower::Needs needed;
  if (borrows() && !stopped_) {
    needed = needs(leader, now);
    // While others queue behind a request, it looks again when the rest can have been refilled, or
    // tokens that were in transit have arrived. Otherwise its first leases expire before the last.
    TokenCollection& collection = borrower_.collection();
    const auto refill =
        std::min<base::Duration>(config_.spec.rate.time_for(needed.first), kBorrowTimeout);
    if (gate_.is_closed(now.slow) && needed.first > Tokens{} && !collection.active() &&
        now.slow >= collection.resumes_at() + refill + needed.shortage.quiet) {
      collection.begin_patiently(now.slow);
      needed.plenty = true;  // for one round, which no back-off delays
    }
    borrower_.consider(needed, held_, peers, now, out.sends);
  } else {
    borrower_.stop_collecting();
  }
  const bool gave_up = borrower_.take_gave_up();
  if (gave_up && needed.first > Tokens{} && needed.reserve >= borrower_.given_up_reserve()) {
    note_failure(needed.shortage.cost, needed.priority, now);
  }
  if (gave_up && queue_.for_loan() > 0) {
    give_up_loans(now, out);
  }
  if (now.slow >= next_look_) {
    give_back(now, out);
    tell_load(leader, now, out);
    next_look_ = base::kNever;
  }
  if (next_look_ == base::kNever) {
    const bool leases = !held_.empty() || held_.has_urgent();
    const bool news = demand_.reported() != Rate{} || load_moved(now) || owes_reports();
    next_look_ = leases ? now.slow + kLeasesEvery : news ? now.slow + kLoadEvery : base::kNever;
  }
}

// A lease keeps a share with classes from shrinking (L19), and a quick bucket from filling up.
bool SharedLimit::owes_reports() const {
  return held_.has_unreported() &&
         (bucket::reserves(config_.spec) ||
          config_.spec.burst < config_.spec.rate.over(2 * bucket::kLeaseLasts));
}

// What its load does not need any more goes home before it expires.
void SharedLimit::give_back(Instant now, Actions& out) {
  const Rate demand = demand_.rate(now.slow);
  const base::Duration ahead = bucket::borrow_ahead(config_.spec.rate, config_.spec.burst);
  const Tokens soon = demand.over(ahead) + unit_;
  const Tokens left = held_.available(0);
  const bool suffices = share_.valid(now) && share_.bucket().level() > soon;
  const bool needless =
      idle(now) || demand == Rate{} || suffices || left > demand.over(5 * ahead) + unit_;
  const bool wanted = !queue_.empty() || now.slow < wished_until_ || now.slow < pulled_until_ ||
                      class_to_relieve_peer(now);
  if (left > Tokens{} && (stopped_ || (needless && !wanted && !borrower_.asking()))) {
    held_.give_up();
  } else {
    // What expires is lost until it is minted again, which takes a slow limit hours.
    held_.give_up(now.fast + kBackBefore);
  }
  share_.totals().borrowed -= left - held_.available(0);
  if (idle(now) && owes_reports()) {
    held_.make_urgent();
  }
  for (auto& [giver, reports] : held_.take_urgent()) {
    out.sends.push_back(
        {.to = giver, .message = LeaseReturn{.ledger = ledger_, .reports = std::move(reports)}});
  }
}

void SharedLimit::tell_load(NodeId leader, Instant now, Actions& out) {
  if (leader && share_.account() && load_moved(now) && now.slow >= reported_at() + kLoadEvery) {
    out.sends.push_back(
        {.to = leader, .message = LoadNotice{.account = share_.account(), .report = report(now)}});
  }
}

TimePoint SharedLimit::next_deadline() const {
  TimePoint next = std::min({queue_.next_deadline(), borrower_.next_deadline(), next_look_});
  if (queue_.empty()) {
    return next;
  }
  if (share_.valid_until() > TimePoint{} && queue_.for_loan() < queue_.size()) {
    for (const bucket::Waiting* one : next_served()) {
      const Tokens leased = held_.available(lease_reserve_of(one->priority));
      const base::Duration mint =
          share_.bucket().wait_for(std::max(Tokens{}, one->cost - leased), floor_of(one->priority));
      // A request that lacks no tokens waits for its turn, not for a time.
      if (mint > base::Duration::zero() && mint < base::Duration::max() / 2) {
        next = std::min(next, share_.bucket().minted_until() + mint);
      }
    }
  }
  // A round that could have begun in the last turn was not worth it then.
  const bool later = !borrower_.asking() && borrower_.next_round() > turned_at_;
  return later ? std::min(next, borrower_.next_round()) : next;
}

void SharedLimit::configure(const ConfigRecord& config, Instant now, Actions& out) {
  const bool classes_change =
      config.spec.priorities != config_.spec.priorities || config.spec.queue != config_.spec.queue;
  if (classes_change || config.spec.has_only_ceilings()) {
    expired_ = std::exchange(displaced_, {});
    queue_.expire(base::kNever, expired_);
    if (config.spec.has_only_ceilings() && !stopped_) {
      for (const bucket::Waiting& one : std::exchange(expired_, {})) {
        peeks_.erase(one.ticket.value());
        out.answers.push_back({.ticket = one.ticket.value(),
                               .decision = {.verdict = Verdict::kAdmitted, .exempt = true}});
      }
    }
    // Those who wait, wait under classes that are gone: they are told to come again.
    refuse(expired_, now, out);
    queue_ = queue_of(config.spec);
    wished_class_ = 0;
    wished_until_ = TimePoint{};
  }
  config_ = config;
  demand_.configure(config.spec);
  estimate_.configure(config.spec);
  divide_by_classes();
}

// ---- reports ----

bucket::BucketState SharedLimit::state(Instant now) const {
  const bucket::TokenBucket& bucket = share_.bucket();
  const bool valid = share_.valid(now);
  // Without loans, only a larger share serves the requests that wait here.
  const Rate queued =
      Rate::of(std::min(queue_.cost(), config_.spec.rate.over(base::seconds(1))), base::seconds(1));
  return {
      .level = valid ? bucket.level() : Tokens{},
      .most = valid ? bucket.size() - bucket.held() : Tokens{},
      .rate = valid ? share_.rate() : Rate{},
      .demand = may_borrow() ? demand_.rate(now.slow) : capped_sum(demand_.rate(now.slow), queued)};
}

DemandReport SharedLimit::report(Instant now) {
  share_.mint(now);
  DemandReport report{.ledger = ledger_, .own = state(now), .totals = share_.totals()};
  // A burst is soon over. The shares that it set moving must not stay in the pool while it waits.
  if (queue_.for_loan() > 0 && has_plenty(queue_.cost(), 0)) {
    report.own.demand = std::max(report.own.demand, demand_.reported());
  }
  report.claims_part = claims_part(now);
  demand_.complete(report, now.slow);
  return report;
}

FreeReport SharedLimit::free_report(Instant now) {
  if (!awake_) {
    share_.mint(now);  // as its turns would have
  }
  const bool lends = config_.spec.lend.enabled && !no_lend_ && !stopped_;
  return {.limit = PeerTable::hash_of(ledger_), .own = lends ? state(now) : bucket::BucketState{}};
}

BucketReport SharedLimit::bucket_report(Instant now) {
  share_.mint(now);
  return {.ledger = ledger(),
          .rate = share_.rate(),
          .size = share_.bucket().size(),
          .level = share_.bucket().level(),
          .totals = share_.totals(),
          .offered = offered(now),
          .shadowed = shadowed_};
}

void SharedLimit::check_invariants() const {
  share_.check_invariants();
  held_.check_invariants();
  queue_.check_invariants();
}

}  // namespace brigade::node
