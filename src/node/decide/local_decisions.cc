#include "node/decide/local_decisions.h"

#include <algorithm>
#include <string>
#include <utility>
#include <vector>

#include "bucket/limit_kind.h"
#include "node/cluster/local_owner.h"
#include "node/decide/owner_decision.h"

namespace brigade::node {

bool LocalDecisions::decide_as_owner(const Question& question, Instant now, Decision& out,
                                     SettlementRequest* kept) {
  const auto& [spec, keys, request, implicit, never, patience, ban, pass] = question;
  if (!bucket::is_owned(bucket::kind_of(spec)) || spec.has_slots()) {
    return false;
  }
  const KeyHash key = keys.hash(request.key);
  const ShardId shard = keys.home(key, node_.config.shards);
  const auto owner = LocalOwner::of(node_, shard, now);
  if (!owner) {
    return false;
  }
  const bool reserve = request.reserve && !request.peek;
  const auto of_call =
      name_local_call(spec, request, seed_of_names(node_.config.key_seed.value, key), node_.rng);
  auto [id, call, repeatable] = of_call.value_or(LocalNames());
  if (reserve && !of_call) {
    id = nodes_id({new_secret(node_.rng), new_secret(node_.rng)});
  }
  const auto reply = owner->decide({.limit = keys.named(spec.name),
                                    .key = key,
                                    .cost = request.cost,
                                    .priority = request.priority,
                                    .peek = request.peek,
                                    .implicit = implicit != nullptr ? &spec : nullptr,
                                    .reserve = reserve,
                                    .id = id,
                                    .charge = request.charge,
                                    .text = request.key.substr(0, bucket::kKeyMax),
                                    .call = call,
                                    .waits = reserve && may_queue(request),
                                    .repeatable = repeatable,
                                    .pass = pass,
                                    .is_hold = request.is_hold},
                                   now);
  if (!reply) {
    return false;
  }
  if (reply->verdict == Verdict::kRefused && may_queue(request) && !request.peek &&
      reply->retry_after <= request.wait) [[unlikely]] {
    owner->expect_waiter({.limit = spec.name, .key = key});
    return false;  // its message gives it a place in the queue
  }
  const DecisionTerms terms = DecisionTerms::of(spec, request, never);
  fill_decision(out, terms, *reply, wall_clock_, node_.config.rules.drift, now);
  if (is_free_use(terms, out)) {
    out = Decision();
    return false;  // it took nothing, and counting it may have to wait
  }
  // The next leader withholds what a quota has spent unlogged, so that admission never expires.
  out.valid_until = spec.has_windows() ? base::kNever : owner->until();
  out.repeated = reply->again;
  if (reserve && out.admitted() && pass != Pass::kTrial) {
    SettlementRequest settlement{
        .shard = shard,
        .ledger = {.limit = spec.name, .key = key},
        .id = id,
        .key_text = std::string(request.key.substr(0, spec.needs_key_text() ? bucket::kKeyMax : 0)),
        .call = call};
    if (kept != nullptr) {
      settlement.call.number = reply->call;
      *kept = std::move(settlement);
    } else {
      out.reservation = reservations_.give_out(
          {.bucket = {}, .request = std::move(settlement), .reserved = request.cost}, reply->call,
          request.user, now);
    }
  }
  return true;
}

// A class that leaves a part of the bucket alone can be judged only where the bucket is; and what
// may come back to a bucket must have been taken from it.
bool LocalDecisions::may_use_leases(const Question& question) {
  const bucket::LimitSpec& spec = question.spec;
  const AcquireRequest& request = question.request;
  return bucket::is_owned(bucket::kind_of(spec)) && !spec.has_windows() && !spec.has_slots() &&
         request.cost > Tokens{} && !request.peek && !request.reserve && !request.charge &&
         request.cost <= spec.burst && spec.reserved(request.priority) == 0;
}

bool LocalDecisions::decide_from_leases(const Question& question, Instant now, Decision& out) {
  if (!may_use_leases(question)) {
    return false;
  }
  const auto& [spec, keys, request, implicit, never, patience, ban, pass] = question;
  const KeyHash key = keys.hash(request.key);
  const auto decided = keys_.decide({.spec = spec,
                                     .key = key,
                                     .shard = keys.home(key, node_.config.shards),
                                     .cost = request.cost,
                                     .may_be_refused = request.wait == Duration::zero(),
                                     .implicit = implicit != nullptr,
                                     .text = request.key,
                                     .regional = regions_.is_regional(spec, implicit != nullptr),
                                     .may_be_far = regions_.is_active()},
                                    now);
  if (!decided) {
    return false;
  }
  const bool blocked = decided->retry_after == Duration::max();
  out.verdict = blocked ? Verdict::kNever : decided->taken ? Verdict::kAdmitted : Verdict::kRefused;
  out.source = decided->taken ? Source::kBorrowed : Source::kHome;
  out.reason = decided->reason;
  out.remaining = decided->remaining;
  out.retry_after = blocked || decided->taken
                        ? Duration::zero()
                        : wait_to_tell(decided->retry_after, node_.config.rules.drift);
  const bool own = decided->own.size > Tokens{};  // of the key
  out.burst = own ? decided->own.size : spec.burst;
  out.rate = own ? decided->own.rate : spec.rate;
  out.valid_until = decided->valid_until;
  return true;
}

void LocalDecisions::run_keys(Instant now) {
  std::vector<KeyBorrower::Request> requests;
  std::vector<Send> returns;
  keys_.turn(now, requests, returns);
  for (KeyBorrower::Request& one : requests) {
    one.request.seed_generation = node_.config.key_seed.generation;
    node_.outbox.send_to_leader(one.shard, std::move(one.request));
  }
  for (Send& one : returns) {
    node_.outbox.send(one.to, std::move(one.message));
  }
}

}  // namespace brigade::node
