// How an owner settles, renews and calls off reservations (protocol 6.11).
#include <algorithm>

#include "bucket/advance.h"
#include "node/owner/owned_buckets.h"

namespace brigade::node {

[[gnu::noinline]] bool OwnedBuckets::is_held_up(const KeyRequest& take,
                                                const DecisionReply& refusal) const {
  const ConfigRecord* const policy = store_.policy_of(take.limit.text, take.key, take.text);
  return policy != nullptr && !take.charge &&
         reservations_.hold_up(policy->spec, take.key, take.priority,
                               take.cost - refusal.remaining);
}

void OwnedBuckets::cut_ahead(std::string_view limit, const KeyHash& key, Instant now) {
  if (!reservations_.empty() && !store_.has_counters(limit)) {
    reservations_.cut(limit, key, ahead_.room(limit, key, now));
  }
}

SettlementReply OwnedBuckets::settle(const SettlementRequest& request, Instant now) {
  SettlementReply reply{.ticket = request.ticket};
  if (quotas_.withdraws(request, now)) {
    return reply;
  }
  const Reservation* one = reservations_.find(request.id);
  if (one == nullptr) {
    forget_surplus(reservations_);
    one = quotas_.regain_reservation(request, now);
  }
  if (one == nullptr) {
    reservations_.call_off(request.id, request.ledger, request.actual, clock_of(now));
    reply.settled = store_.counters().unreserved(request.ledger.limit);
    return reply;
  }
  if (const auto settled = quotas_.settle(*one, request, now)) {
    reply.settled = *settled;
    if (request.forgets && !is_clients(request.id)) {
      close(request.id);
    }
    return reply;
  }
  reply.settled = refund(*one, request, now);
  return reply;
}

Settled OwnedBuckets::refund(const Reservation& one, const SettlementRequest& request,
                             Instant now) {
  const LedgerId bucket = one.bucket;
  InMemoryBuckets::Table* const table = in_memory_.find(base::HashedName(bucket.limit));
  if (table == nullptr) {
    cut_ahead(bucket.limit, bucket.key, now);
  } else {
    in_memory_.cut(*table, bucket.limit, bucket.key, now);
  }
  const Tokens actual = std::max(Tokens{}, request.actual);
  const Tokens most =
      request.melted && bug_ != Bug::kMeltedRefunded
          ? bucket::advance_refund(one.reserved - actual, *request.melted, one.refundable, actual)
          : one.reserved;
  const auto [settled, back] = reservations_.settle(request.id, actual, most);
  if (table == nullptr) {
    ahead_.refund(bucket, back, now);
  } else if (back > Tokens{}) {
    table->keys.put(bucket.key, back, now.slow);
  }
  return settled;
}

std::optional<Settled> OwnedBuckets::settle_kept(const SettlementRequest& request, Instant now) {
  if (request.step.estimate && reservations_.find(request.id) == nullptr) {
    forget_surplus(reservations_);
    Reservation lost = Reservation::regained(request.id, request.ledger, request.call,
                                             *request.step.estimate, clock_of(now));
    lost.key_text = request.key_text;
    reservations_.add(std::move(lost));
  }
  const Reservation* const one = reservations_.find(request.id);
  if (one == nullptr || one->call != request.call) {
    return Settled{.unknown = true};
  }
  if (!request.step.renews()) {
    return end_kept(*one, request, now);
  }
  if (one->settled) {
    return Settled{.conflict = true};
  }
  Reservation before = *one;
  const std::optional<Tokens> cost = request.step.cost_so_far(request.actual);
  const CounterTables::Table* const table = store_.counters().counting(before.bucket.limit);
  const std::optional<Tokens> due = before.due(cost, table != nullptr ? &table->head : nullptr);
  if (due) {
    SettlementRequest so_far = request;
    so_far.actual = *due;
    const std::optional<Settled> told = end_kept(*one, so_far, now);
    if (!told) {
      return std::nullopt;
    }
    before.renewed.overdraft = told->overdraft;
  }
  reservations_.renew(before, cost, due, clock_of(now));
  return Settled();
}

std::optional<Settled> OwnedBuckets::end_kept(const Reservation& one,
                                              const SettlementRequest& request, Instant now) {
  if (store_.counters().counting(one.bucket.limit) != nullptr) {
    return quotas_.settle(one, request, now);
  }
  if (one.settled && bug_ != Bug::kRefundTwice) {
    return one.settled_again(request.actual, request.settler);
  }
  const std::optional<Tokens> untaken = take_excess(request, one.excess(request.actual), now);
  if (!untaken) {
    return std::nullopt;
  }
  Settled told = refund(one, request, now);
  told.excess = Excess::kTaken;
  told.overdraft = one.renewed.overdraft + *untaken;
  reservations_.end(request.id, request.actual, told, request.settler);
  return told;
}

std::optional<Tokens> OwnedBuckets::take_excess(const SettlementRequest& request, Tokens excess,
                                                Instant now) {
  const LedgerId key{.limit = std::string(TableId(request.ledger).limit()),
                     .key = request.ledger.key};
  const ConfigRecord* const policy = store_.policy_of(key.limit, key.key, request.key_text);
  if (excess == Tokens{} || policy == nullptr || !policy->spec.takes_excess() ||
      policy->spec.blocked() || bug_ == Bug::kExcessUncharged) {
    return excess;
  }
  const auto reply = decide({.limit = base::HashedName(key.limit),
                             .key = key.key,
                             .cost = excess,
                             .id = {},
                             .charge = true,
                             .text = request.key_text},
                            now);
  if (!reply) {
    ahead_.await_excess(
        {.ledger = key, .cost = excess, .charge = true, .key_text = request.key_text});
    return std::nullopt;
  }
  const bool is_taken = reply->verdict == Verdict::kAdmitted || reply->verdict == Verdict::kRefused;
  return is_taken && !reply->exempt ? reply->overdraft : excess;
}

}  // namespace brigade::node
