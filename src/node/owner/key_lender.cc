#include "node/owner/key_lender.h"

#include <algorithm>

#include "base/check.h"
#include "base/coverage.h"
#include "base/key_hash.h"
#include "bucket/lease_policy.h"

namespace brigade::node {
namespace {

// So many leases of one table have numbers of their own.
constexpr std::uint64_t kNumbers = std::uint64_t{1} << 32U;

}  // namespace

// A table begins at a random number: a report may come late, to a leader that leads again.
KeyLender::KeyLender(std::uint64_t term, Drift drift, Bug bug)
    : drift_(drift), bug_(bug), next_table_(base::hash_key("leases", term).low >> 1U) {}

Tokens KeyLender::out(const KeyHash& key) const {
  const auto found = keys_.find(key);
  return found == keys_.end() ? Tokens{} : found->second.leases.out();
}

LedgerId KeyLender::bucket_of(const LedgerId& ledger) const {
  const auto found = keys_.find(ledger.key);
  return found == keys_.end() ? ledger : LedgerId{.limit = found->second.limit, .key = ledger.key};
}

void KeyLender::settle(bucket::KeyBuckets* keys, const KeyHash& key, TimePoint now) {
  const auto found = keys_.find(key);
  if (found == keys_.end()) {
    return;
  }
  if (keys != nullptr) {
    keys->cut(key, ceiling(key, keys->terms().size), now);
  }
  const Tokens room = found->second.leases.expire(now);
  if (room > Tokens{}) {
    COVERED("a lease of a key ends with its leader");
    if (keys != nullptr && bug_ == Bug::kExpiredGivesTokens) {
      keys->put(key, room, now);
    }
  }
  if (found->second.leases.empty()) {
    keys_.erase(found);
  }
}

std::vector<LedgerId> KeyLender::ended(TimePoint now) const {
  std::vector<LedgerId> due;
  for (const auto& [key, lent] : keys_) {
    if (now >= lent.leases.next_end()) {
      due.push_back({.limit = lent.limit, .key = key});
    }
  }
  return due;
}

bool KeyLender::stopped(const KeyHash& key, TimePoint now) const {
  if (now < all_stopped_until_) {
    return true;
  }
  const auto found = stopped_.find(key);
  return found != stopped_.end() && now < found->second;
}

void KeyLender::stop(const KeyHash& key, TimePoint until) {
  if (stopped_.size() < kStoppedMax || stopped_.contains(key)) {
    const auto [one, fresh] = stopped_.try_emplace(key, until);
    one->second = std::max(one->second, until);
  }
}

void KeyLender::sweep(TimePoint now) {
  std::erase_if(stopped_, [&](const auto& one) { return now >= one.second; });
}

void KeyLender::hear(NodeId holder, const KeyHash& key,
                     const std::vector<bucket::LeaseReport>& reports, bucket::KeyBuckets& keys,
                     TimePoint now) {
  touch(&keys, key, now);
  const auto found = keys_.find(key);
  if (found == keys_.end()) {
    return;
  }
  Tokens back;
  for (const bucket::LeaseReport& one : reports) {
    back += found->second.leases.report(holder, one).tokens;
  }
  keys.put(key, back, now);
  if (found->second.leases.empty()) {
    keys_.erase(found);
  }
}

bool KeyLender::has_room(const KeyHash& key) const {
  const auto found = keys_.find(key);
  return found == keys_.end() ? keys_.size() < kKeysMax : !found->second.leases.full();
}

bucket::GivenLeases& KeyLender::leases_of(const LedgerId& id) {
  const auto found = keys_.find(id.key);
  if (found != keys_.end()) {
    return found->second.leases;
  }
  const bucket::GivenLeases leases(next_table_, lease_bug(bug_));
  next_table_ += kNumbers;
  return keys_.emplace(id.key, Lent{.limit = id.limit, .leases = leases}).first->second.leases;
}

const bucket::GivenLeases::Lease* KeyLender::give(NodeId holder, const LeaseRequest& request,
                                                  const Offer& offer, bucket::KeyBuckets& keys,
                                                  TimePoint now) {
  const KeyHash& key = request.ledger.key;
  const Tokens level = keys.level(key, now);
  const Tokens free = std::min({level.scaled(kMostAtOnce, 1000), level - offer.reserve,
                                keys.terms().size.scaled(kMostOut, 1000) - out(key)});
  const Tokens amount = bucket::lendable(
      {.level = free, .waiting = {}, .reserve = {}, .demand = {}, .rate = {}}, request.wants);
  if (amount <= Tokens{} || !has_room(key)) {
    return nullptr;
  }
  if (bug_ != Bug::kLeaseNotDeducted &&
      keys.take(key, amount, Tokens{}, now).verdict != bucket::KeyBuckets::Verdict::kTaken) {
    return nullptr;  // the limit has no room for another key
  }
  const bool drifts = bug_ != Bug::kLeaseWithoutDrift;
  const std::string_view table = offer.table.empty() ? request.ledger.limit : offer.table;
  return &leases_of({.limit = std::string(table), .key = key})
              .give({.holder = holder,
                     .request = request.number,
                     .amount = amount,
                     .lasts = offer.lasts,
                     .ends = now + (drifts ? drift_.outlast(offer.lasts) : offer.lasts)});
}

LeaseReply KeyLender::lend(NodeId holder, const LeaseRequest& request, const Offer& offer,
                           bucket::KeyBuckets& keys, TimePoint now) {
  const KeyHash& key = request.ledger.key;
  hear(holder, key, request.reports, keys, now);
  const auto found = keys_.find(key);
  const auto* lease =
      found == keys_.end() ? nullptr : found->second.leases.answer_to(holder, request.number);
  if (lease == nullptr && offer.lasts > Duration::zero() && !stopped(key, now)) {
    lease = give(holder, request, offer, keys, now);
  }
  LeaseReply reply{.ledger = request.ledger, .number = request.number};
  if (lease != nullptr) {
    reply.lease = lease->number;
    reply.amount = lease->amount;
    reply.lasts = lease->lasts;
  }
  return reply;
}

void KeyLender::check_invariants() const {
  BRIGADE_CHECK(keys_.size() <= kKeysMax);
  for (const auto& [key, lent] : keys_) {
    BRIGADE_CHECK(!lent.leases.empty());
    lent.leases.check_invariants();
  }
}

}  // namespace brigade::node
