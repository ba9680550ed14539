// How a shard's leader settles and renews reservations and slots (protocol 6.11). The log does that
// for a strict limit, and the leader's own buckets for any other.
#include <algorithm>
#include <memory>
#include <utility>

#include "base/coverage.h"
#include "bucket/limit_kind.h"
#include "node/leader/shard_leader.h"
#include "node/types/replica_id.h"

namespace brigade::node {
namespace {

constexpr std::size_t kUnpaidMax = 8192;  // their nodes repeat the others
constexpr std::size_t kLapsedAtOnce = 1024;
constexpr Duration kLapsesEvery = base::milliseconds(250);
// The `settler` of what the leader does by itself. Its ticket is random, so nobody awaits the
// reply.
constexpr std::uint64_t kOwnStep = 2;

}  // namespace

// A limit that nobody declared is one of CL.THROTTLE or an unknown one: the owners answer both.
// They also answer exempt keys, which need no log entry.
bool ShardLeader::is_strict(std::string_view table) const {
  const ConfigRecord* const config = context_.store.limit(table);
  return config != nullptr && !config->spec.exempt &&
         bucket::kind_of(config->spec) == bucket::LimitKind::kStrict;
}

void ShardLeader::on(NodeId from, const SlotSettleRequest& request, Instant now) {
  owned_.want(now);
  if (!rotating() && owned_.in_authority(now) && slots_.settle(from, request, now)) {
    return;
  }
  send(from, rotation_.not_here<SlotSettleReply>(request.ticket, true));
}

void ShardLeader::on(NodeId from, const SlotRenewRequest& request, Instant now) {
  owned_.want(now);
  if (const Reservation* const tokens = owned_.reservations().find(request.id)) {
    const CallStep renewal{.act = request.cost ? CallStep::Act::kRenewWithCost
                                               : CallStep::Act::kRenew};
    step_unasked(*tokens, renewal, request.cost.value_or(Tokens{}), now);
  }
  if (rotating() || !owned_.in_authority(now) || !slots_.renew(from, request, now)) {
    send(from, rotation_.not_here<SlotSettleReply>(request.ticket, true));
  }
}

void ShardLeader::on(NodeId from, const LastMarksRequest& request, Instant now) {
  owned_.want(now);
  const bool is_logged = !rotating() && owned_.in_authority(now) &&
                         slots_.owner().trim_marks({.node = from, .boot = request.boot});
  send(from, is_logged ? SlotSettleReply{.ticket = request.ticket}
                       : rotation_.not_here<SlotSettleReply>(request.ticket, true));
}

void ShardLeader::on(NodeId from, const SettlementRequest& request, Instant now) {
  if (request.settler == 0) {
    return settle(from, request, now);
  }
  SettlementRequest addressed = request;
  if (const std::optional<Settled> told = address(addressed, now)) {
    return send(from, SettlementReply{.ticket = request.ticket, .settled = *told});
  }
  settle(from, addressed, now);
}

std::optional<Settled> ShardLeader::address(SettlementRequest& request, Instant now) const {
  const TokenStore& store = context_.store;
  const Reservation* open = store.reservations().find(request.id);
  if (open == nullptr || open->since + Reservations::kWindow < stamp(now)) {
    open = owned_.reservations().find(request.id);  // the log forgets only with its next entry
  }
  std::optional<Tokens>& estimate = request.step.estimate;
  if (open == nullptr) {
    const std::optional<StrictIdRecord> noted = store.request_ids().find(request.id);
    if (noted && (!estimate || noted->end.by != CallEnd::By::kNobody)) {
      return request.step.renews()
                 ? Settled{.conflict = true}
                 : QuotaLog::settled_before(*noted, request.call, request.actual, request.settler);
    }
    const ConfigRecord* const limit = store.limit(request.ledger.limit);
    const bool has_expired =
        noted ? noted->applied + Reservations::kWindow < stamp(now) : request.step.is_old;
    if (!estimate || has_expired || limit == nullptr ||
        limit->spec.per_key == KeySpace::is_whole(request.ledger.key)) {
      estimate.reset();
      request.ledger = {};  // so an owner with authority says that it is unknown
      return std::nullopt;
    }
    estimate = std::max(*estimate, noted ? noted->cost : Tokens{});
    request.call = limit->spec.has_windows() ? request.call : CallName();
  } else {
    request.ledger = {.limit = std::string(TableId(open->bucket).limit()), .key = open->bucket.key};
    estimate = estimate ? std::optional(std::max(*estimate, open->held())) : std::nullopt;
  }
  if (!store.has_counters(request.ledger.limit)) {
    // The log still settles what it has reserved for a key that has since become exempt.
    LedgerId bucket = store.bucket_of(request.ledger, request.key_text);
    const bool is_logged = open != nullptr && is_strict(request.ledger.limit);
    request.ledger = is_logged && !is_strict(bucket.limit) ? request.ledger : std::move(bucket);
  }
  return std::nullopt;
}

void ShardLeader::settle(NodeId from, const SettlementRequest& request, Instant now) {
  const bool is_known = context_.store.meta().version >= kRealCostVersion;
  if (!request.melted && is_strict(request.ledger.limit)) {
    if (!rotating() && !strict_.full() && (is_known || request.step == CallStep())) {
      return strict_.settle(from, request, context_.store);
    }
  } else if (request.ticket == SettlementRequest::kClose && !is_clients(request.id)) {
    return owned_.close(request.id);  // a client may repeat its own id, so that one is kept
  } else if (owned_.want(now);
             !rotating() && owned_.in_authority(now) &&
             !owned_.holds_refunds(TableId(request.ledger).limit(), request.ledger.key, now) &&
             (is_known || request.step == CallStep())) {
    return settle_as_owner(from, request, now);
  }
  send(from,
       SettlementReply{
           .ticket = request.ticket, .unknown = true, .leader = node_of(context_.core.self())});
}

void ShardLeader::settle_as_owner(NodeId from, const SettlementRequest& request, Instant now) {
  queues_.wake(request.ledger.key);
  if (request.melted) {
    send(from, advances_.settle(request, now));
    return path_.resume(Wait::kRecall, now, &request.ledger.key);
  }
  if (request.settler == 0) {
    send(from, owned_.settle(request, now));
    return request.forgets ? void() : slots_.call_off(request, now);
  }
  const std::optional<Settled> told = owned_.settle_kept(request, now);
  if (!told) {
    COVERED("a settlement waits until its excess is logged");
    if (unpaid_.size() < kUnpaidMax) {
      unpaid_.insert_or_assign({request.id, request.settler}, std::pair(from, request));
    }
    return;
  }
  // Whoever regains the reservation from its id must know what was taken beyond the estimate. So
  // the reply waits for a note of that. If the log has no room for one, the request is repeated.
  const Reservation* const one = owned_.reservations().find(request.id);
  const bool has_id = request.step.estimate || request.step.act == CallStep::Act::kLapse;
  if (one == nullptr || !has_id || told->conflict || told->unknown ||
      (one->renewed == Reservation::Renewed() && one->actual <= one->reserved)) {
    send(from, SettlementReply{.ticket = request.ticket, .settled = *told});
  } else if (!strict_.full()) {
    strict_.settle(from,
                   {.ticket = request.ticket,
                    .id = one->id,
                    .actual = one->settled ? one->actual : one->held(),
                    .settler = one->settler,
                    .step = {.act = CallStep::Act::kNote}},
                   context_.store, std::make_shared<const Settled>(*told));
  }
}

void ShardLeader::settle_unpaid(Instant now) {
  for (auto& [id, one] : std::exchange(unpaid_, {})) {
    on(one.first, one.second, now);
  }
}

void ShardLeader::step_unasked(const Reservation& one, CallStep step, Tokens actual, Instant now) {
  if (context_.store.meta().version >= kRealCostVersion) {
    const LedgerId key{.limit = std::string(TableId(one.bucket).limit()), .key = one.bucket.key};
    on(node_of(context_.core.self()),
       SettlementRequest{.ticket = one.id.high | kOwnStep,
                         .id = one.id,
                         .actual = actual,
                         .key_text = slots_.key_text_of(key),
                         .call = one.call,
                         .settler = kOwnStep,
                         .step = step},
       now);
  }
}

void ShardLeader::settle_lapsed(Instant now) {
  if (now.slow < next_lapses_) {
    return;
  }
  next_lapses_ = now.slow + kLapsesEvery;
  for (const auto& lapsed : {context_.store.reservations().lapsed(stamp(now), kLapsedAtOnce),
                             owned_.reservations().lapsed(clock_of(now), kLapsedAtOnce)}) {
    for (const Reservation& one : lapsed) {
      COVERED("an abandoned call is settled at its last report");
      step_unasked(one, {.act = CallStep::Act::kLapse}, one.renewed.final_cost.value_or(one.held()),
                   now);
    }
  }
}

}  // namespace brigade::node
