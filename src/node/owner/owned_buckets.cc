#include "node/owner/owned_buckets.h"

#include <algorithm>
#include <utility>

#include "base/check.h"
#include "base/coverage.h"
#include "base/int128.h"
#include "bucket/lease_policy.h"
#include "node/types/key_space.h"

namespace brigade::node {
namespace {

// Longer than any bucket takes to fill; as long as a time may be that is told on.
constexpr base::Duration kAlways = base::seconds(std::int64_t{100} * 366 * 86'400);
constexpr std::size_t kSweptKeys = 1024;  // of each limit at a time,
constexpr std::size_t kSweptLimits = 64;  // and of so many
constexpr std::size_t kSweptWhenFull = 256;

bucket::BucketTerms terms_of(const bucket::LimitSpec& spec, Drift drift) {
  return {.rate = spec.rate.derated(drift).whole_nano(), .size = spec.burst};
}

// The clock of reservations: it need not mean anything to others.
ShardTime clock_of(Instant now) {
  return now.slow.time_since_epoch();
}

// d * (1 - rho) / (1 + rho), rounded down: when another clock has counted that, this one has not
// counted d yet.
base::Duration nested(base::Duration d, Drift drift) {
  const auto n = static_cast<base::Wide>(d.count()) * (1'000'000 - drift.ppm);
  return base::Duration(static_cast<std::int64_t>(n / (1'000'000 + drift.ppm)));
}

}  // namespace

OwnedBuckets::OwnedBuckets(const TokenStore& store, const OwnerTerm& term, Instant now)
    : store_(store),
      drift_(term.drift),
      bug_(term.bug),
      unbroken_since_(now.slow),
      reservations_(kReservations, false, term.bug),
      lender_(term.begins, term.drift, term.bug),
      ahead_(store, term.drift, term.bug, now) {
  const bool first = term.begins <= kFirstTermBegins;
  if (term.handover != nullptr) {
    COVERED("a leader goes on where the last one handed over");
    inherit(*term.handover, now);
    want(now);
  } else if (first) {
    unbroken_since_ = now.slow - kAlways;
  }
  // What a Handover does not list is unspent, or has nodes' shares still, or the log had the last
  // of them since.
  follow_limits(first || term.handover != nullptr || bug_ == Bug::kTakeoverFull, now);
}

void OwnedBuckets::inherit(const Handover& handover, Instant now) {
  unbroken_since_ = now.slow - std::min(handover.unbroken, kAlways);
  for (const LimitBuckets& one : handover.limits) {
    const ConfigRecord* config = store_.limit(one.limit);
    const bool declared = config != nullptr && at_home(config->spec) && !one.implicit;
    if (!declared && (config != nullptr || !one.implicit)) {
      continue;
    }
    const bucket::LimitSpec unlisted;
    const bucket::LimitSpec& spec = declared ? config->spec : unlisted;
    owned_.edit().emplace(
        one.limit,
        Owned{.keys = bucket::KeyBuckets(declared ? terms_of(spec, drift_) : one.terms, one.buckets,
                                         static_cast<std::size_t>(spec.max_keys), now.slow),
              .implicit = !declared,
              .spec = spec});
  }
  for (const Reservation& one : handover.reservations) {
    if (consistent(one)) {
      Reservation ours = one;
      ours.since = clock_of(now) - one.since;
      reservations_.add(std::move(ours));
    }
  }
}

// ---- authority ----

void OwnedBuckets::confirmed(Instant started, Instant now) {
  const Instant dated = bug_ == Bug::kHomeFromReceipt ? now : started;
  if (!handed_over_ && started.fast >= resumed_at_) {
    until_ = std::max(until_, dated.fast + kTauHome);
  }
}

LimitBuckets OwnedBuckets::in_memory(const std::string& name, const Owned& owned, std::size_t most,
                                     Instant now) const {
  return {.limit = name,
          .per_key = owned.implicit || owned.spec.per_key,
          .implicit = owned.implicit,
          .terms = owned.keys.terms(),
          .buckets = owned.keys.listing(most, now.slow)};
}

// Those with the fewest keys first: what they leave of the room is for the others.
void OwnedBuckets::say_all(const Names& names, std::vector<LimitBuckets>& out, std::size_t& room,
                           Instant now) const {
  std::vector<std::pair<std::size_t, std::string>> by_size;
  for (const std::string& name : names) {
    by_size.emplace_back(owned_.find(name)->second.keys.size(), name);
  }
  std::sort(by_size.begin(), by_size.end());
  std::size_t left = by_size.size() + 1;  // a part stays for what follows
  for (const auto& [size, name] : by_size) {
    out.push_back(in_memory(name, owned_.find(name)->second, room / left, now));
    room -= out.back().buckets.keys.size();
    --left;
  }
}

bool OwnedBuckets::is_unspent(const std::string& name, const Owned& owned, Instant now) const {
  if (owned.implicit || !owned.keys.as_new(now.slow)) {
    return false;
  }
  const KeyHash any{.high = owned.spec.per_key ? 1U : 0U, .low = 0};
  const LoggedBuckets::Limit* buckets = store_.buckets().find(name, any);
  return buckets != nullptr && buckets->keys.as_new(base::TimePoint(store_.meta().stamp));
}

// Unspent limits are left out, of which there may be thousands: the log has them as they are.
void OwnedBuckets::hand_over(Handover& handover, Instant now) {
  BRIGADE_CHECK(lender_.empty() || bug_ == Bug::kHandoverAroundLeases);
  handed_over_ = true;
  handover.unbroken = unbroken(now);
  std::size_t room = kHandoverKeys;
  Names many;
  for (auto& [name, owned] : owned_) {
    // Nobody spends of a bucket whose parts are out; they may come back before the handover does.
    if (KeyLimits::is_one(name)) {
      handover.limits.push_back(in_memory(name, owned, 1, now));
    } else if (!awaiting_shares_.contains(name) && !is_unspent(name, owned, now)) {
      many.insert(name);
    }
  }
  say_all(many, handover.limits, room, now);
  for (auto& [name, owned] : owned_) {
    cut(owned, name, now);
  }
  for (const std::string& name : ahead_.limits()) {
    for (const KeyHash& key : reservations_.keys_of(name)) {
      cut_ahead(name, key, now);
    }
  }
  reservations_.expire(clock_of(now));
  handover.reservations = reservations_.newest_open(kHandoverReservations);
  for (Reservation& one : handover.reservations) {
    one.since = clock_of(now) - one.since;
  }
  handover.credits = ahead_.give_up(ahead_.limits(), room, now);
}

void OwnedBuckets::resume(Instant now) {
  handed_over_ = false;
  resumed_at_ = now.fast;
  ahead_.resume();
}

base::Duration OwnedBuckets::unbroken(Instant now) const {
  return std::min(kAlways, now.slow - unbroken_since_);
}

// ---- tables ----

bucket::Spent OwnedBuckets::implicit_spent(const bucket::LimitSpec& spec, Instant now) const {
  const Tokens minted = spec.rate.derated(drift_).over(unbroken(now));
  return {.spent = std::max(Tokens{}, spec.burst - minted), .owed = {}};
}

[[gnu::noinline]] OwnedBuckets::Owned* OwnedBuckets::owned_of(std::string_view limit,
                                                              const bucket::LimitSpec& spec,
                                                              Instant now) {
  const auto known = owned_.find(limit);
  if (known != owned_.end()) {
    return &known->second;
  }
  if (owned_.size() >= kMaxImplicit + TokenStore::kMaxLimits + store_.key_limits().size()) {
    return nullptr;
  }
  bucket::KeyBuckets keys(terms_of(spec, drift_), implicit_spent(spec, now), now.slow);
  keys.allow(static_cast<std::size_t>(spec.max_keys));
  return &owned_.edit()
              .emplace(std::string(limit), Owned{.keys = std::move(keys), .implicit = true})
              .first->second;
}

bucket::KeyBuckets OwnedBuckets::logged(const bucket::LimitSpec& spec, bool known,
                                        Instant now) const {
  const bucket::BucketTerms terms = terms_of(spec, drift_);
  const KeyHash any{.high = spec.per_key ? 1U : 0U, .low = 0};
  const LoggedBuckets::Limit* buckets = store_.buckets().find(spec.name, any);
  const Tokens owed = buckets == nullptr ? Tokens{} : buckets->unseen_owed;
  if (!known || buckets == nullptr) {
    const Tokens debt = bug_ == Bug::kDebtForgotten ? Tokens{} : spec.debt();
    return {terms, bucket::Spent{.spent = terms.size + debt, .owed = owed}, now.slow};
  }
  const base::TimePoint shards_now(ahead_.stamp(now));
  return {terms, buckets->keys.listing(SIZE_MAX, shards_now), SIZE_MAX, now.slow};
}

void OwnedBuckets::sweep(Instant now) {
  settle_leases(now);
  lender_.sweep(now.slow);
  charged_.expire(now.slow);
  auto it = owned_.find(swept_limit_);
  for (std::size_t left = std::min(owned_.size(), kSweptLimits); left > 0; --left) {
    it = it == owned_.end() ? owned_.begin() : it;
    Owned& owned = it->second;
    std::size_t most = kSweptKeys * (owned_.size() / kSweptLimits + 1);
    owned.keys.sweep(owned.swept, most, now.slow);
    const bool over = owned.implicit && owned.keys.as_new(now.slow);
    it = over ? owned_.erase(it) : std::next(it);
  }
  swept_limit_ = it == owned_.end() ? std::string() : it->first;
  reservations_.expire(clock_of(now));
}

void OwnedBuckets::make_room(std::size_t more_keys) {
  ahead_.allow(more_keys);
  for (auto& [name, owned] : owned_) {
    // Nobody makes its key up.
    const bool few = owned.config != nullptr && (!owned.spec.per_key || KeyLimits::is_one(name));
    owned.keys.allow(
        std::min(std::max<std::size_t>(static_cast<std::size_t>(owned.spec.max_keys), 1),
                 owned.keys.size() + more_keys + (few ? 1 : 0)));
  }
}

// ---- decisions ----

std::optional<DecisionReply> OwnedBuckets::decide(const KeyRequest& take, Instant now) {
  want(now);
  std::optional<DecisionReply> reply(std::in_place);  // written once, as Node::acquire's decision
  const ConfigRecord* own = store_.key_limits().find(take.key);
  bool decided = !changing(take.limit, take.key);
  if (decided && own == nullptr) {
    decided = decide_here(take, now, *reply);
  } else if (decided) {
    KeyRequest renamed = take;
    renamed.limit = base::HashedName(own->spec.name);
    reply->own = {.rate = own->spec.rate, .size = own->spec.burst};
    decided = decide_here(renamed, now, *reply);
  }
  if (!decided) {
    reply.reset();
  }
  return reply;
}

bool OwnedBuckets::decide_here(const KeyRequest& take, Instant now, DecisionReply& reply) {
  const auto answer = [&](Verdict verdict) {
    reply.verdict = verdict;
    return true;
  };
  const auto known = owned_.find(take.limit);
  Owned* owned = known == owned_.end() ? nullptr : &known->second;
  const ConfigRecord* config =
      owned != nullptr ? owned->config : store_.limit(std::string_view(take.limit));
  const bucket::LimitSpec* spec = config != nullptr ? &config->spec : take.implicit;
  const bool ours =
      spec != nullptr && spec->is_owned() &&
      (spec->per_key || (config != nullptr && take.key == KeySpace::whole(take.limit)));
  if (!ours) {
    // Whoever asks for another kind of limit than this one is now will soon know better.
    return answer(spec == nullptr ? Verdict::kUnknownLimit : Verdict::kNoRights);
  }
  if (config != nullptr && spec->blocked()) {
    reply.retry_after = base::Duration::max();
    return answer(Verdict::kRefused);
  }
  if (awaiting_shares_.contains(take.limit.text)) {
    COVERED("a limit of few tokens waits until its parts are back");
    return answer(Verdict::kNoRights);
  }
  const bool slow = spec->fills_slowly();
  if (!slow && owned == nullptr) {
    owned = owned_of(take.limit, *spec, now);
    if (owned == nullptr) {
      return answer(Verdict::kTooManyKeys);
    }
  }
  if (const Reservation* made = take.reserve ? reservations_.find(take.id) : nullptr) {
    // One that was called off is not charged any more.
    reply.remaining = made->remaining;
    return answer(made->reserved > Tokens{} ? Verdict::kAdmitted : Verdict::kRefused);
  }
  std::optional<KeyRequest> look;
  if (spec->charges && take.cost <= Tokens{}) {
    look = take;
    look->cost = spec->needed({});
    look->peek = true;
    look->reserve = false;
  }
  const KeyRequest& one = look ? *look : take;
  if (slow) {
    cut_ahead(one.limit, one.key, now);
    if (!ahead_.decide(one, *spec, now, reply)) {
      return false;
    }
  } else {
    this->take(*owned, *spec, one, now, reply);
  }
  note_reservation(one, reply, now);
  return true;
}

void OwnedBuckets::take(Owned& owned, const bucket::LimitSpec& spec, const KeyRequest& take,
                        Instant now, DecisionReply& reply) {
  bucket::KeyBuckets& keys = owned.keys;
  cut(owned, take.limit, take.key, now);
  const Tokens floor = spec.kept_from(take.priority, spec.burst);
  const auto attempt = [&] {
    return take.peek || take.cost == Tokens{} ? keys.peek(take.key, take.cost, floor, now.slow)
                                              : keys.take(take.key, take.cost, floor, now.slow);
  };
  auto outcome = attempt();
  if (outcome.verdict == bucket::KeyBuckets::Verdict::kTooManyKeys) {
    std::size_t most = kSweptWhenFull;
    keys.sweep(owned.swept, most, now.slow);
    outcome = attempt();
  }
  const bool below = take.charge || (bug_ == Bug::kAdmittedInDebt && spec.charges && !take.peek);
  if (below && outcome.verdict == bucket::KeyBuckets::Verdict::kShort) {
    COVERED("a cost that is known afterwards is taken below zero");
    const Tokens most = std::max(Tokens{}, keys.level(take.key, now.slow) + spec.debt());
    const Tokens charged = bug_ == Bug::kDebtUnbounded ? take.cost : std::min(take.cost, most);
    reply.overdraft = take.cost - charged;
    if (!keys.spend(take.key, charged, now.slow)) {
      outcome.verdict = bucket::KeyBuckets::Verdict::kTooManyKeys;
    } else if (!take.charge) {
      outcome.verdict = bucket::KeyBuckets::Verdict::kTaken;
    }
    outcome.wait = keys.peek(take.key, spec.needed({}), floor, now.slow).wait;
  }
  reply.remaining = spec.charges ? keys.level(take.key, now.slow) : outcome.level;
  switch (outcome.verdict) {
    case bucket::KeyBuckets::Verdict::kTaken:
      reply.verdict = Verdict::kAdmitted;
      break;
    case bucket::KeyBuckets::Verdict::kShort:
      reply.verdict = Verdict::kRefused;
      reply.retry_after = outcome.wait;
      if (take.cost + floor > lender_.ceiling(take.key, keys.terms().size)) {
        COVERED("a key lends nothing until a cost fits that did not fit beside its leases");
        lender_.stop(take.key, now.slow + kStopsLending);
      }
      break;
    case bucket::KeyBuckets::Verdict::kTooManyKeys:
      reply.verdict = Verdict::kTooManyKeys;
      break;
  }
}

void OwnedBuckets::note_reservation(const KeyRequest& take, const DecisionReply& reply,
                                    Instant now) {
  if (take.reserve && reply.verdict == Verdict::kAdmitted && take.cost > Tokens{}) {
    reservations_.add({.id = take.id,
                       .bucket = {.limit = std::string(take.limit), .key = take.key},
                       .since = clock_of(now),
                       .reserved = take.cost,
                       .remaining = reply.remaining,
                       .refundable = take.cost});
  }
}

std::optional<DecisionReply> OwnedBuckets::decide(const DecisionRequest& request, Instant now) {
  if (const DecisionReply* before = charged_.find(request.ticket)) {
    COVERED("a request that is repeated is charged once");
    return *before;
  }
  auto reply = decide(KeyRequest{.limit = base::HashedName(request.ledger.limit),
                                 .key = request.ledger.key,
                                 .cost = request.cost,
                                 .priority = request.priority,
                                 .peek = request.peek,
                                 .implicit = request.implicit.get(),
                                 .reserve = request.reserve && !request.peek,
                                 .id = request.id,
                                 .charge = request.charge},
                      now);
  if (reply) {
    reply->ticket = request.ticket;
    const bool charged = reply->verdict == Verdict::kAdmitted ||
                         (request.charge && reply->verdict == Verdict::kRefused);
    if (charged && request.cost > Tokens{} && !request.peek && !request.reserve) {
      charged_.add(*reply, now.slow);
    }
  }
  return reply;
}

// ---- reservations ----

void OwnedBuckets::cut(Owned& owned, std::string_view limit, const KeyHash& key, Instant now) {
  lender_.touch(&owned.keys, key, now.slow);
  if (!reservations_.empty()) {
    const Tokens room = lender_.ceiling(key, owned.keys.terms().size);
    reservations_.cut(limit, key, std::max(Tokens{}, room - owned.keys.level(key, now.slow)));
  }
}

void OwnedBuckets::cut(Owned& owned, std::string_view limit, Instant now) {
  for (const KeyHash& key : reservations_.keys_of(limit)) {
    cut(owned, limit, key, now);
  }
}

void OwnedBuckets::cut_ahead(std::string_view limit, const KeyHash& key, Instant now) {
  if (!reservations_.empty()) {
    reservations_.cut(limit, key, ahead_.room(limit, key, now));
  }
}

SettlementReply OwnedBuckets::settle(const SettlementRequest& request, Instant now) {
  SettlementReply reply{.ticket = request.ticket};
  const Reservation* one = reservations_.find(request.id);
  if (one == nullptr) {
    reservations_.call_off(request.id, request.ledger, request.actual, clock_of(now));
    return reply;
  }
  const LedgerId bucket = one->bucket;
  const auto found = owned_.find(bucket.limit);
  const bool slow = found == owned_.end();
  if (slow) {
    cut_ahead(bucket.limit, bucket.key, now);
  } else {
    cut(found->second, bucket.limit, bucket.key, now);
  }
  const auto [settled, back] = reservations_.settle(request.id, std::max(Tokens{}, request.actual));
  if (slow) {
    ahead_.refund(bucket, back, now);
  } else if (back > Tokens{}) {
    found->second.keys.put(bucket.key, back, now.slow);
  }
  reply.settled = settled;
  return reply;
}

// ---- token leases ----

KeyLender::Offer OwnedBuckets::offer(const bucket::LimitSpec& spec, const KeyHash& key,
                                     Instant now) const {
  // Slow keys are too precious to be spread, as few tokens are: they are not here.
  const base::Duration lasts = std::min(bucket::kLeaseLasts, nested(until_ - now.fast, drift_));
  const bool lends = spec.lend.enabled && !spec.charges && !changing(spec.name, key);
  return {.reserve = spec.lend.reserve, .lasts = lends ? lasts : base::Duration::zero()};
}

LeaseReply OwnedBuckets::lend(NodeId holder, const LeaseRequest& request, Instant now) {
  want(now);
  const LedgerId id = store_.bucket_of(request.ledger);
  const ConfigRecord* config = store_.limit(id.limit);
  const bucket::LimitSpec* spec = config != nullptr ? &config->spec : request.implicit.get();
  Owned* const owned =
      spec != nullptr && spec->per_key && at_home(*spec) ? owned_of(id.limit, *spec, now) : nullptr;
  if (owned == nullptr) {
    return {.ledger = request.ledger, .number = request.number};
  }
  cut(*owned, id.limit, id.key, now);
  return lender_.lend(holder, request, offer(*spec, id.key, now), owned->keys, now.slow);
}

void OwnedBuckets::hear(NodeId holder, const LeaseReturn& back, Instant now) {
  const std::string limit = store_.bucket_of(back.ledger).limit;
  if (const auto owned = owned_.find(limit); owned != owned_.end()) {
    cut(owned->second, limit, back.ledger.key, now);
    lender_.hear(holder, back.ledger.key, back.reports, owned->second.keys, now.slow);
  }
}

bool OwnedBuckets::stop_lending(Instant now) {
  lender_.stop_all(now.slow + kStopsLending);
  settle_leases(now);
  return lender_.empty() || bug_ == Bug::kHandoverAroundLeases;
}

void OwnedBuckets::settle_leases(Instant now) {
  for (const LedgerId& id : lender_.ended(now.slow)) {
    const std::string limit = store_.bucket_of(id).limit;
    if (const auto owned = owned_.find(limit); owned != owned_.end()) {
      cut(owned->second, limit, id.key, now);
    } else {
      lender_.touch(nullptr, id.key, now.slow);
    }
  }
}

// ---- limits of few tokens of which nodes have parts still ----

void OwnedBuckets::follow_shares(Instant now) {
  const auto before = std::exchange(awaiting_shares_, {});
  for (const auto& [id, ledger] : store_.ledgers()) {
    if (store_.shares_outstanding(id.limit)) {
      awaiting_shares_.insert(id.limit);
    }
  }
  for (const std::string& limit : before) {
    const auto owned = owned_.find(limit);
    if (!awaiting_shares_.contains(limit) && owned != owned_.end()) {
      COVERED("a limit that is not spread any more begins when nodes' shares are back");
      owned->second.keys = logged(owned->second.spec, true, now);
    }
  }
}

// ---- state ----

std::size_t OwnedBuckets::keys() const {
  std::size_t sum = store_.buckets().keys_ahead();
  for (const auto& [name, owned] : owned_) {
    sum += owned.keys.size();
  }
  return sum;
}

Tokens OwnedBuckets::level(const LedgerId& of, Instant now) const {
  const LedgerId id = store_.bucket_of(of);
  const auto found = owned_.find(id.limit);
  if (found == owned_.end()) {
    return ahead_.spendable(id, now);
  }
  if (awaiting_shares_.contains(id.limit)) {
    return Tokens{};
  }
  const bucket::KeyBuckets& keys = found->second.keys;
  return std::min(std::max(Tokens{}, lender_.ceiling(id.key, keys.terms().size)),
                  keys.level(id.key, now.slow));
}

void OwnedBuckets::check_invariants() const {
  for (const auto& [name, owned] : owned_) {
    owned.keys.check_invariants();
  }
  reservations_.check_invariants();
  lender_.check_invariants();
}

}  // namespace brigade::node
