#include "node/owner/owned_buckets.h"

#include <algorithm>
#include <utility>

#include "base/coverage.h"
#include "base/flatten.h"
#include "base/int128.h"
#include "bucket/lease_policy.h"
#include "bucket/limit_kind.h"
#include "node/types/key_space.h"

namespace brigade::node {
namespace {

// d * (1 - rho) / (1 + rho), rounded down: when another clock has counted that, this one has not
// counted d yet.
base::Duration nested(base::Duration d, Drift drift) {
  const auto n = static_cast<base::Wide>(d.count()) * (1'000'000 - drift.ppm);
  return base::Duration(static_cast<std::int64_t>(n / (1'000'000 + drift.ppm)));
}

base::Duration unbroken_before(const OwnerTerm& term) {
  if (term.handover != nullptr) {
    return term.handover->unbroken;
  }
  return term.is_first() ? base::Duration::max() : base::Duration::zero();
}

ChargedRequest charge_of(const DecisionReply& reply, const Attempt& attempt) {
  return {.ticket = reply.ticket,
          .remaining = reply.remaining,
          .details = {.overdraft = reply.overdraft,
                      .retry_after = reply.retry_after,
                      .own = reply.own,
                      .refused = reply.verdict == Verdict::kRefused,
                      .exempt = reply.exempt},
          .attempt = attempt};
}

DecisionReply reply_again(const ChargedRequest& charge) {
  DecisionReply reply{.ticket = charge.ticket};
  reply.verdict = charge.details.refused ? Verdict::kRefused : Verdict::kAdmitted;
  reply.remaining = charge.remaining;
  reply.retry_after = charge.details.retry_after;
  reply.again = true;
  reply.exempt = charge.details.exempt;
  reply.own = charge.details.own;
  reply.overdraft = charge.details.overdraft;
  return reply;
}

}  // namespace

OwnedBuckets::OwnedBuckets(const TokenStore& store, const OwnerTerm& term, Instant now)
    : store_(store),
      drift_(term.drift),
      bug_(term.bug),
      memory_(term.memory),
      authority_(term.bug),
      reservations_(kReservations, false, term.bug),
      unbroken_(unbroken_before(term)),
      in_memory_(store, term, reservations_, awaiting_shares_, now),
      ahead_(store, term.drift, term.bug, now, term.memory),
      quotas_(store, reservations_, term.bug, term.memory),
      grouped_(store, in_memory_) {
  if (term.handover != nullptr) {
    COVERED("a leader goes on where the last one handed over");
    inherit(*term.handover, now);
    want(now);
  }
  // What a Handover does not list is unspent, or has nodes' shares still, or the log had the last
  // of them since.
  follow_limits(term.is_first() || term.handover != nullptr || bug_ == Bug::kTakeoverFull, now);
}

void OwnedBuckets::inherit(const Handover& handover, Instant now) {
  for (const Reservation& one : handover.reservations) {
    if (consistent(one)) {
      Reservation ours = one;
      ours.since = clock_of(now) - one.since;
      reservations_.add(std::move(ours));
    }
  }
  charged_.inherit(handover, now.slow);
  ahead_.allowances().inherit(handover);
}

// ---- handovers and upkeep ----

void OwnedBuckets::hand_over(Handover& handover, Instant now) {
  authority_.hand_over();
  std::size_t room = kHandoverKeys;
  in_memory_.hand_over(handover, room, now);
  for (const std::string& name : ahead_.limits()) {
    for (const KeyHash& key : reservations_.keys_of(name)) {
      cut_ahead(name, key, now);
    }
  }
  reservations_.expire(clock_of(now));
  handover.reservations = reservations_.newest_open(kReservations);
  for (Reservation& one : handover.reservations) {
    one.since = clock_of(now) - one.since;
  }
  handover.credits = ahead_.give_up(ahead_.limits(), room, now);
  ahead_.allowances().hand_over(handover);
  if (bug_ != Bug::kChargesNotHandedOver) {
    charged_.hand_over(handover, now.slow);
  }
}

void OwnedBuckets::resume(Instant now) {
  authority_.resume(now);
  ahead_.resume();
  quotas_.resume();
}

void OwnedBuckets::sweep(Instant now) {
  in_memory_.sweep(now);
  grouped_.sweep();
  charged_.expire(now.slow);
  reservations_.expire(clock_of(now));
}

void OwnedBuckets::add_memory_use(MemoryUse& use) const {
  // A key with unlogged spends will soon have a record. An unlogged counter takes about twice what
  // it will take in the store.
  use.bytes += in_memory_.bytes() + ahead_.allowances().keys() * MemoryUse::kBucketBytes +
               quotas_.log().keys() * 3 * MemoryUse::kCounterBytes;
  use.reservations += reservations_.count();
}

void OwnedBuckets::free_memory(Instant now) {
  if (memory_->is_short()) {
    sweep(now);
  }
  reservations_.trim(memory_->reservations_kept(reservations_.count()), clock_of(now));
}

// ---- decisions ----

std::optional<DecisionReply> OwnedBuckets::decide(const KeyRequest& take, Instant now,
                                                  Ticket ticket) {
  want(now);
  std::optional<DecisionReply> reply(std::in_place);  // written once, as Node::acquire's decision
  const ConfigRecord* own = store_.key_limits().find(take.key);
  const GroupedLimits::Limit* const grouped = own == nullptr ? grouped_.find(take.limit) : nullptr;
  bool decided = !changing(take.limit, take.key);
  const bool plain = own == nullptr && grouped == nullptr;
  InMemoryBuckets::Table* const table = plain ? in_memory_.find(take.limit) : nullptr;
  const auto by_quota =
      decided && table == nullptr ? quotas_.decide(take, ticket, now, *reply) : std::nullopt;
  if (by_quota) {
    decided = *by_quota;
  } else if (decided && plain) [[likely]] {
    decided = decide_here(take, {.table = table}, now, *reply);
  } else if (decided) {
    KeyRequest renamed = copy_by_fields(take);
    decided = decide_by_policy(own, grouped, renamed, now, *reply);
  }
  if (!decided) {
    reply.reset();
  } else if (reply->verdict == Verdict::kRefused && !reservations_.empty()) {
    reply->is_held_up = is_held_up(take, *reply);
  }
  return reply;
}

// Not inlined, so that the path of other keys stays short.
[[gnu::noinline]] BRIGADE_FLATTEN bool OwnedBuckets::decide_by_policy(
    const ConfigRecord* own, const GroupedLimits::Limit* grouped, KeyRequest& take, Instant now,
    DecisionReply& reply) {
  const GroupedLimits::Group* const group =
      own == nullptr ? grouped_.group_of(*grouped, take.key, take.text) : nullptr;
  Found found{.policy = group != nullptr ? group->policy : own};
  const bool mixed = own == nullptr ? grouped->mixed : !store_.buckets().mixed().empty();
  if (mixed && must_move(found.policy != nullptr ? found.policy : store_.limit(take.limit.text),
                         take.key, now)) {
    return false;
  }
  if (found.policy != nullptr) {
    const bucket::LimitSpec& spec = found.policy->spec;
    if (is_answered_by_terms(spec, take, reply)) {
      return true;
    }
    take.limit = group != nullptr ? base::HashedName(group->name, group->name_hash)
                                  : base::HashedName(spec.name);
  }
  found.table = group != nullptr ? group->table : in_memory_.find(take.limit);
  return decide_here(take, found, now, reply);
}

[[gnu::noinline]] bool OwnedBuckets::must_move(const ConfigRecord* policy, const KeyHash& key,
                                               Instant now) const {
  return policy != nullptr && spends_tokens(policy->spec) &&
         !store_.buckets().left_behind(policy->spec.name, key, ahead_.stamp(now)).empty();
}

bool OwnedBuckets::decide_here(const KeyRequest& take, Found found, Instant now,
                               DecisionReply& reply) {
  const auto answer = [&](Verdict verdict) {
    reply.verdict = verdict;
    return true;
  };
  InMemoryBuckets::Table* table = found.table;
  const ConfigRecord* config = table != nullptr ? table->config : found.policy;
  if (table == nullptr && config == nullptr) {
    config = store_.limit(std::string_view(take.limit));
  }
  const bucket::LimitSpec* spec = config != nullptr ? &config->spec : take.implicit;
  if (spec == nullptr) {
    return answer(Verdict::kUnknownLimit);
  }
  const bucket::LimitKind kind = bucket::kind_of(*spec);
  // A bucket without a key in a table of keys would be stored over the limit's former one.
  const bool fits = spec->per_key ? config == nullptr || !KeySpace::is_whole(take.key)
                                  : config != nullptr && take.key == KeySpace::whole(take.limit);
  if (!bucket::is_owned(kind) || !fits) {
    // Whoever asks for another kind of limit than this one is now will soon know better.
    reply.exempt = fits && kind == bucket::LimitKind::kOnlyCeilings;
    return answer(reply.exempt ? Verdict::kAdmitted : Verdict::kNoRights);
  }
  if (config != nullptr && spec->blocked()) {
    reply.retry_after = base::Duration::max();
    return answer(Verdict::kRefused);
  }
  if (awaiting_shares_.contains(take.limit.text)) {
    COVERED("a limit of few tokens waits until its parts are back");
    return answer(Verdict::kNoRights);
  }
  if (kind == bucket::LimitKind::kInMemory && table == nullptr) {
    table = in_memory_.table_for(take.limit, *spec, now);
    if (table == nullptr) {
      reply.remaining = spec->burst - in_memory_.implicit_spent(*spec, now).spent;
      return answer(Verdict::kTooManyKeys);
    }
  }
  if (const Reservation* made = take.reserve ? reservations_.find(take.id) : nullptr) {
    reply.remaining = made->remaining;
    reply.is_late = made->is_called_off();  // called off, so it is not charged any more
    return answer(reply.is_late ? Verdict::kRefused : Verdict::kAdmitted);
  }
  std::optional<KeyRequest> look;
  if (spec->charges && take.cost <= Tokens{}) {
    look = take;
    look->cost = spec->needed({});
    look->peek = true;
    look->reserve = look->charge = false;
  }
  const KeyRequest& one = look ? *look : take;
  switch (kind) {
    case bucket::LimitKind::kInMemory:
      in_memory_.decide(*table, *spec, one, now, reply);
      break;
    case bucket::LimitKind::kPrepaid:
      cut_ahead(one.limit, one.key, now);
      if (spec->has_windows() || !ahead_.decide(one, *spec, now, reply)) {
        return false;  // a quota that gets here waits for its counters (protocol 6.18)
      }
      break;
    case bucket::LimitKind::kOnlySlots:
    case bucket::LimitKind::kOnlyCeilings:
    case bucket::LimitKind::kSpread:
    case bucket::LimitKind::kStrict:
      return answer(Verdict::kNoRights);
  }
  note_reservation(reservations_, one, reply, now);
  return true;
}

std::uint64_t OwnedBuckets::call_of(const KeyHash& id) const {
  const Reservation* const made = reservations_.find(id);
  return made != nullptr ? made->call.number : store_.strict().call_of(id);
}

void OwnedBuckets::note_charge(const DecisionReply& reply, const Attempt& attempt, Instant now) {
  charged_.add(charge_of(reply, attempt), now.slow);
}

bool OwnedBuckets::is_in_doubt(const OwnerRequest& request, bool strict) const {
  const DecisionRequest& asked = request.asked;
  if (request.peeks() || asked.attempt.number == 0) {
    return false;
  }
  // After a crash, an owner does not know what the log has charged.
  const bool unknown = asked.strict != strict || charged_.may_have_forgotten(asked.attempt);
  return unknown && !has_charged(asked.ticket);
}

// The copy was sent after this term began. Twice its age allows for any drift. A lost reservation
// is in the key's error anyway, and a report says itself whether it is a repeat.
base::Duration OwnedBuckets::in_doubt_for(const OwnerRequest& request) const {
  constexpr base::Duration kUnderWay = base::seconds(1);
  const base::Duration age =
      std::min<base::Duration>(request.asked.attempt_age, Reservations::kWindow);
  if (2 * age <= unbroken_ || bug_ == Bug::kCrashCopyUnstated) {
    return base::Duration::zero();
  }
  const bool takes = !request.peeks() || request.screening.is_banned() ||
                     (request.screening.held_back && request.counts_towards_ban());
  const bool is_kept = request.reserves() && request.asked.call.number != 0;
  return takes && !is_kept && !request.asked.report ? age + kUnderWay : base::Duration::zero();
}

std::optional<DecisionReply> OwnedBuckets::decide(const OwnerRequest& request, Instant now,
                                                  Pass pass) {
  const DecisionRequest& asked = request.asked;
  if (const ChargedRequest* before = charged_.find(asked.ticket)) {
    COVERED("a request that is repeated is charged once");
    DecisionReply reply = reply_again(*before);
    reply.window_left = quotas_.window_left(asked.ledger, now);
    // A report is remembered here only if it has corrected no call.
    reply.call = asked.call.number != 0 && !asked.report ? call_of(asked.id) : 0;
    return reply;
  }
  const std::optional<UseReport>& report = *asked.report;
  auto reply = decide(KeyRequest{.limit = base::HashedName(asked.ledger.limit),
                                 .key = asked.ledger.key,
                                 .cost = asked.cost,
                                 .priority = asked.priority,
                                 .peek = request.peeks(),
                                 .implicit = asked.implicit.get(),
                                 .reserve = request.reserves() && !asked.peek,
                                 .id = asked.id,
                                 .charge = asked.charge,
                                 .text = asked.key_text,
                                 .only_counts = asked.only_counts,
                                 .call = asked.call,
                                 .report = report ? &*report : nullptr,
                                 .in_doubt_for = pass == Pass::kAfterTrial ? base::Duration::zero()
                                                                           : in_doubt_for(request),
                                 .waits = bool(asked.queue),
                                 .repeatable = asked.repeatable,
                                 .pass = pass,
                                 .is_hold = asked.is_hold},
                      now, asked.ticket);
  if (reply) {
    reply->ticket = asked.ticket;
    const bool charged = (reply->verdict == Verdict::kAdmitted && pass != Pass::kTrial) ||
                         (asked.charge && reply->verdict == Verdict::kRefused);
    // The record of a waiting call answers the copies of its report.
    if (charged && (report ? reply->call == 0 : asked.cost > Tokens{}) && !request.peeks()) {
      charged_.add(charge_of(*reply, asked.attempt), now.slow);
    }
  }
  return reply;
}

// ---- token leases ----

LeaseReply OwnedBuckets::lend(NodeId holder, const LeaseRequest& request, Instant now) {
  want(now);
  const LedgerId id = store_.bucket_of(request.ledger, request.key_text);
  const ConfigRecord* config = store_.limit(id.limit);
  const bucket::LimitSpec* spec = config != nullptr ? &config->spec : request.implicit.get();
  // A lease that ends unused is lost, and the tokens of a slow key are too few for that.
  if (spec == nullptr || bucket::kind_of(*spec) != bucket::LimitKind::kInMemory ||
      spec->has_slots() || spec->exempt || !spec->per_key || lacks_text(config, request.key_text)) {
    return {.ledger = request.ledger, .number = request.number};
  }
  // Any change may block a key that has a pattern, and a lease would outlast that.
  const bool waits = changing(spec->name, id.key) || must_move(config, id.key, now) ||
                     (change_under_way() && guarded_.contains(request.ledger.limit));
  const base::Duration lasts = std::min(bucket::kLeaseLasts, nested(until() - now.fast, drift_));
  // A short lease may be over when it arrives, and its holder would at once ask for the next.
  const bool lends = !waits && lasts >= bucket::kLeaseLasts / 2;
  return in_memory_.lend(holder, request, id, *spec, lends ? lasts : base::Duration::zero(), now);
}

// ---- state ----

Tokens OwnedBuckets::level(const LedgerId& of, Instant now, std::string_view text) const {
  if (const auto left = quotas_.left(of, text, now)) {
    return *left;
  }
  const LedgerId id = store_.bucket_of(of, text);
  const auto in_memory = in_memory_.level(id, now);
  Tokens level = in_memory ? *in_memory : ahead_.spendable(id, now);
  const LoggedBuckets& logged = store_.buckets();
  const LoggedBuckets::Limit* const here = logged.find(id.limit, id.key);
  for (const std::string& name : logged.left_behind(id.limit, id.key, ahead_.stamp(now))) {
    const LoggedBuckets::Limit& there = *logged.find(name, id.key);
    if (here != nullptr && there.window >= here->window) {
      const bucket::Spent spent = there.keys.spent(id.key, base::TimePoint(ahead_.stamp(now)));
      level =
          std::min(level, std::max(Tokens{}, here->keys.terms().size - spent.spent - spent.owed));
    }
  }
  return level;
}

bool OwnedBuckets::has_bucket(const std::string& table, const KeyHash& key) const {
  if (const auto has = quotas_.has_counter(TableId(table).limit(), key)) {
    return *has;
  }
  const auto held = in_memory_.tables().find(table);
  if (held != in_memory_.tables().end()) {
    return held->second.keys.contains(key);
  }
  const LoggedBuckets::Limit* logged = store_.buckets().find(table, key);
  const Allowance* allowance = ahead_.allowances().find(table);
  return (logged != nullptr && logged->keys.contains(key)) ||
         (allowance != nullptr && allowance->levels().contains(key));
}

void OwnedBuckets::check_invariants() const {
  in_memory_.check_invariants();
  reservations_.check_invariants();
}

}  // namespace brigade::node
