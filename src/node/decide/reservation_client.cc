#include "node/decide/reservation_client.h"

#include <algorithm>
#include <string>
#include <utility>

#include "base/coverage.h"
#include "bucket/limit_kind.h"
#include "node/cluster/version_check.h"
#include "node/types/injected_bugs.h"

namespace brigade::node {
namespace {

// How long a client waits for a leader to be found; longer than an election takes.
constexpr Duration kClientPatience = base::seconds(3);
// The same for the node that gave a reservation out. It gives a leader up first: after a client was
// told that nobody answered, nothing is settled any more.
constexpr Duration kForwardPatience = kClientPatience + base::milliseconds(200);
// One that gossip takes for dead may live.
constexpr Duration kDeadPatience = base::milliseconds(500);
// An unanswered request is first repeated after this long.
constexpr Duration kSettleAgain = base::milliseconds(200);
// While no leader is found, pauses double up to a longest one: of what nobody waits for there may
// be much, for minutes.
constexpr Duration kFirstPause = base::milliseconds(20);
constexpr Duration kClientPause = base::milliseconds(160);
constexpr Duration kLongestPause = base::milliseconds(2560);
// A close waits so long for another message to its node, to save a write and a wake-up.
constexpr Duration kCloseDelay = base::milliseconds(20);

void count_dropped_refund(ServedLimit* served, Tokens unused, Tokens refunded) {
  if (served != nullptr && unused > refunded) {
    served->refunds_dropped += (unused - refunded).as_double();
  }
}

}  // namespace

ReservationClient::ReservationClient(const NodeContext& node, LocalLimits& limits,
                                     KeyBorrower& keys)
    : node_(node), limits_(limits), keys_(keys), told_to_others_(2 * kClientPatience) {}

// ---- reservations of clients ----

ReservationId ReservationClient::give_out(IssuedReservation given, Instant now) {
  const ReservationId id{.node = node_.config.id.value(),
                         .boot = node_.config.boot.low,
                         .sequence = next_sequence_++,
                         .secret = new_secret(),
                         .salt = new_secret()};
  reserved_.emplace(
      id.sequence,
      Reserved{.given = std::move(given), .id = id, .since = now.slow, .settling = {}});
  while (reserved_.size() > kReservations) {
    spend_oldest();
  }
  return id;
}

bool ReservationClient::is_current() {
  is_current_ = is_current_ || !refusal_below(kRealCostVersion, node_, {});
  return is_current_;
}

ReservationId ReservationClient::give_out(IssuedReservation given, std::uint64_t call,
                                          std::uint64_t user, Instant now) {
  const ServedLimit* const served =
      given.request ? limits_.find(given.request->ledger.limit) : nullptr;
  const bucket::LimitSpec* const spec = served != nullptr ? &served->config.spec : nullptr;
  // Only this node knows the price and the start of a request that it must report, and the former
  // id under which the log may have the request that this one repeats.
  const bool carries = spec != nullptr && is_current() && given.request->former_id == KeyHash{} &&
                       (call != 0 ? bucket::kind_of(*spec) != bucket::LimitKind::kStrict
                                  : !spec->takes_reports() && !spec->has_windows());
  if (!given.request || (call == 0 && !carries)) {
    if (given.request) {
      given.request->call = {};
    }
    return give_out(std::move(given), now);
  }
  SettlementRequest& request = *given.request;
  KeptCall kept{.shard = request.shard,
                .id = request.id,
                .name = {.number = call, .user = user},
                .of_repeat = call != 0 && call != request.call.number};
  if (carries) {
    kept.bucket = {.limit = std::move(request.ledger.limit),
                   .key = request.ledger.key,
                   .key_text = spec->match.empty() ? "" : std::move(request.key_text),
                   .estimate = given.reserved};
  }
  return reservation_id(kept, node_.config.key_seed.value, wall_clock_.ms_at(now));
}

ReservationId ReservationClient::reserve(const LedgerId& bucket, const Decision& decision,
                                         Tokens cost, Instant now) {
  SharedLimit* const limit = limits_.bucket(bucket);
  if (decision.source == Source::kShadow || decision.exempt || limit == nullptr) {
    return give_out({.bucket = {}, .request = {}, .reserved = cost}, now);
  }
  limit->share().reserve(next_sequence_, cost);
  return give_out({.bucket = bucket, .request = {}, .reserved = cost}, now);
}

void ReservationClient::spend_oldest() {
  const auto unrenewed = reserved_.upper_bound(renewed_up_to_);
  const Reserved& oldest = (unrenewed != reserved_.end() ? unrenewed : reserved_.begin())->second;
  if (oldest.is_renewed && unrenewed != reserved_.end()) {
    renewed_up_to_ = oldest.id.sequence;
  } else {
    settle_here(oldest.id, oldest.given.reserved);
  }
}

void ReservationClient::settle_here(const ReservationId& id, Tokens actual) {
  const auto found = reserved_.find(id.sequence);
  if (found != reserved_.end()) {
    if (SharedLimit* limit = limits_.bucket(found->second.given.bucket)) {
      (void)limit->share().settle(id.sequence, actual);
    }
    reserved_.erase(found);
  }
}

std::optional<SettleReply> ReservationClient::settle(const SettleRequest& request, Ticket ticket,
                                                     Instant now) {
  const ReservationId& id = request.id;
  const NodeId self = node_.config.id;
  const bool is_own = !id.is_kept() && id.node == self.value();
  // An older node would take a renewal for a settlement.
  if (request.actual.value_or(Tokens{}) < Tokens{} ||
      (request.renews ? !is_own && !is_current() : !request.actual)) {
    return SettleReply{.verdict = SettleVerdict::kBadRequest};
  }
  const ForwardedSettleRequest asked{
      .reservation = id,
      .actual = request.actual.value_or(Tokens{}),
      .outcome = request.outcome,
      .step = {.act = !request.renews  ? CallStep::Act::kSettle
                      : request.actual ? CallStep::Act::kRenewWithCost
                                       : CallStep::Act::kRenew}};
  return id.is_kept() ? settle_kept(asked, ticket, now)
         : is_own     ? settle_own(asked, {.node = self, .ticket = ticket}, now)
                      : forward(asked, ticket, now);
}

void ReservationClient::set_cost(const ReservationId& id, std::string_view limit, Tokens cost) {
  if (const auto found = reserved_.find(id.sequence); found != reserved_.end()) {
    found->second.priced = {.limit = std::string(limit),
                            .paid = {.cost = cost, .price = found->second.given.reserved}};
  }
}

Tokens ReservationClient::price_use(Reserved& reserved, Tokens actual, bucket::Outcome outcome,
                                    Instant now) {
  if (!reserved.priced) {
    return actual;
  }
  Priced& priced = *reserved.priced;
  if (!std::exchange(priced.reported, true)) {
    priced_calls_.ended(priced.limit, {.outcome = outcome, .latency = now.slow - reserved.since},
                        now);
  }
  if (node_.config.rules.bug == Bug::kRefundAtAnotherPrice) {
    return price_of(actual, priced_calls_.factor_of(priced.limit), priced.paid.price).tokens;
  }
  return priced.paid.for_use(actual);
}

void ReservationClient::unprice(const std::optional<Priced>& priced, SettleReply& reply) {
  if (!priced) {
    return;
  }
  reply.refunded = priced->paid.to_cost(reply.refunded);
  if (const ServedLimit* served = limits_.find(priced->limit); served != nullptr && served->costs) {
    served->costs->admitted -= reply.refunded;
  }
}

std::optional<SettleReply> ReservationClient::settle_own(const ForwardedSettleRequest& asked,
                                                         const Requester& client, Instant now) {
  const ReservationId& id = asked.reservation;
  if (id.node != node_.config.id.value() || id.boot != node_.config.boot.low) {
    return SettleReply{.verdict = SettleVerdict::kUnknown};
  }
  const auto found = reserved_.find(id.sequence);
  if (found != reserved_.end() && made_for(id.user, found->second.id).secret != id.secret) {
    return SettleReply{.verdict = SettleVerdict::kUnknown};
  }
  if (found != reserved_.end() && found->second.settling == client) {
    return std::nullopt;  // asked again
  }
  if (found != reserved_.end() && found->second.settling.ticket != 0) {
    return SettleReply{.verdict =
                           SettleVerdict::kNoWay};  // under way for another: how will it end?
  }
  if (found == reserved_.end()) {
    const bool was_ours = id.sequence < next_sequence_;
    return SettleReply{.verdict = was_ours ? SettleVerdict::kConflict : SettleVerdict::kUnknown};
  }
  if (Reserved& one = found->second; asked.step.renews()) {
    one.is_renewed = true;
    one.cost_so_far = asked.step.act == CallStep::Act::kRenew ? one.cost_so_far : asked.actual;
    lapses_.set(id.sequence, now.slow + Reservations::kRenewedFor);
    return SettleReply{.verdict = SettleVerdict::kSettled};
  }
  const Tokens actual = price_use(found->second, asked.actual, asked.outcome, now);
  const IssuedReservation& given = found->second.given;
  if (given.request) {
    if (full(given.request->shard)) {
      return SettleReply{.verdict = SettleVerdict::kNoWay};
    }
    SettlementRequest request = *given.request;
    request.actual = actual;
    found->second.settling = client;
    begin({.request = std::move(request),
           .forwarded = {},
           .client = client,
           .number = id.sequence,
           .reserved = given.reserved,
           .deadline = now.slow + kClientPatience,
           .priced = found->second.priced},
          now);
    return std::nullopt;
  }
  SettleReply reply{.verdict = SettleVerdict::kSettled,
                    .overdraft = std::max(Tokens{}, actual - given.reserved)};
  if (SharedLimit* limit = limits_.bucket(given.bucket)) {
    // A limit that was deleted and declared again knows nothing of it: it stays spent.
    reply = limit->share().settle(id.sequence, actual).value_or(reply);
    count_dropped_refund(limits_.find(given.bucket.limit), given.reserved - actual, reply.refunded);
    reply.overdraft -= limit->take_excess(reply.overdraft, now);
  }
  unprice(found->second.priced, reply);
  reserved_.erase(found);
  return reply;
}

// ---- what owners keep ----

std::optional<SettleReply> ReservationClient::settle_kept(const ForwardedSettleRequest& asked,
                                                          Ticket ticket, Instant now) {
  const ReservationId& id = asked.reservation;
  std::optional<KeptCall> call = kept_call(id, node_.config.key_seed.value);
  if (!call || call->shard.value() >= node_.config.shards) {
    // A node that has just started may not have the cluster's seed yet.
    const bool is_early =
        id.bucket && limits_.find(id.bucket->limit) == nullptr &&
        limits_.refusal(nullptr, {.limit = id.bucket->limit}) == Verdict::kNoRights;
    return SettleReply{.verdict = is_early ? SettleVerdict::kNoWay : SettleVerdict::kUnknown};
  }
  if (full(call->shard)) {
    return SettleReply{.verdict = SettleVerdict::kNoWay};
  }
  const bool is_old = has_expired(id, wall_clock_.ms_at(now));
  CallStep step = asked.step;
  if (id.bucket) {
    step.estimate = call->bucket.estimate;
    step.is_old = is_old;
  }
  const auto before = unanswered_.extract(step.renews() ? KeyHash() : call->id);
  begin({.request = {.shard = call->shard,
                     .ledger = {.limit = std::move(call->bucket.limit), .key = call->bucket.key},
                     .id = call->id,
                     .actual = asked.actual,
                     .key_text = std::move(call->bucket.key_text),
                     .call = call->name,
                     .settler = (before ? before.mapped() / 2 : node_.outbox.new_ticket()) * 2 +
                                (call->of_repeat ? 1 : 0),
                     .step = step},
         .forwarded = {},
         .client = {.node = node_.config.id, .ticket = ticket},
         .counted = false,
         .deadline = now.slow + kClientPatience,
         .expired = is_old},
        now);
  return std::nullopt;
}

// A call that its owner does not know has expired, or was lost in a crash and stays as it was.
void ReservationClient::finish_kept(const Settlement& settlement, const Settled& settled,
                                    Instant now) {
  const SettlementRequest& request = settlement.request;
  if (settled.conflict || (settled.unknown && (settlement.expired || request.step.renews()))) {
    return answer(settlement.client, {.verdict = SettleVerdict::kConflict}, now);
  }
  const SettleReply reply{.verdict = SettleVerdict::kSettled,
                          .refunded = settled.refunded,
                          .overdraft = settled.overdraft};
  ServedLimit* const served =
      limits_.find(settled.limit.empty() ? request.ledger.limit : settled.limit);
  if (served != nullptr && !request.step.renews()) {
    served->admitted -= std::min(served->admitted, settled.refunded);
    if (request.call.number == 0) {
      count_dropped_refund(served, request.step.estimate.value_or(Tokens{}) - request.actual,
                           settled.refunded);
    }
    // The limit has become a quota since the admission.
    if (reply.overdraft > Tokens{} &&
        needs_charge(settled.excess, served->config.spec.takes_excess())) {
      return charge_({.request = request, .client = settlement.client, .reply = reply}, now);
    }
  }
  answer(settlement.client, reply, now);
}

// ---- what other nodes gave out ----

std::optional<SettleReply> ReservationClient::forward(const ForwardedSettleRequest& asked,
                                                      Ticket ticket, Instant now) {
  const ReservationId& id = asked.reservation;
  const auto peer = node_.members.peers().find(NodeId(id.node));
  if (peer == node_.members.peers().end()) {
    return SettleReply{.verdict = SettleVerdict::kUnknown};
  }
  std::size_t& to_node = forwarded_to_[id.node];
  if (forwarded_ >= kForwardedMax && to_node >= kForwardedToEach) {
    return SettleReply{.verdict = SettleVerdict::kNoWay};
  }
  ++to_node;
  ++forwarded_;
  SettlementRequest request;
  request.actual = asked.actual;
  request.step = asked.step;
  begin({.request = std::move(request),
         .forwarded = id,
         .client = {.node = node_.config.id, .ticket = ticket},
         .deadline = now.slow + (peer->second.live ? kForwardPatience : kDeadPatience),
         .outcome = asked.outcome},
        now);
  return std::nullopt;
}

void ReservationClient::on(NodeId from, const ForwardedSettleRequest& request, Instant now) {
  if (const ForwardedSettleReply* told = told_to_others_.find(request.ticket)) {
    COVERED("a settlement that another node forwarded is asked for again");
    node_.outbox.send(from, *told);
    return;
  }
  if (request.ticket == 0) {
    return;  // no node asks so
  }
  const Requester client{.node = from, .ticket = request.ticket};
  if (const auto reply = settle_own(request, client, now)) {
    answer(client, *reply, now);
  }
}

void ReservationClient::on(NodeId from, const ForwardedSettleReply& reply, Instant now) {
  const auto found = settlements_.find(reply.ticket);
  if (found == settlements_.end() || found->second.forwarded.node != from.value()) {
    return;
  }
  node_.outbox.backpressure().leave(found->second.begun, now.slow);
  node_.outbox.answer(SettleAnswer{.ticket = found->second.client.ticket, .reply = reply.reply});
  settlements_.erase(found);
  end_forwarded(from.value());
  due_.erase(reply.ticket);
}

void ReservationClient::end_forwarded(std::uint64_t node) {
  --forwarded_;
  if (--forwarded_to_.at(node) == 0) {
    forwarded_to_.erase(node);
  }
}

void ReservationClient::answer(const Requester& client, const SettleReply& reply, Instant now) {
  if (client.node == node_.config.id) {
    node_.outbox.answer(SettleAnswer{.ticket = client.ticket, .reply = reply});
    return;
  }
  const ForwardedSettleReply told{.ticket = client.ticket, .reply = reply};
  told_to_others_.add(told, now.slow);
  node_.outbox.send(client.node, told);
}

// ---- at shards' leaders ----

Ticket ReservationClient::begin(Settlement settlement, Instant now) {
  const Ticket ticket = node_.outbox.new_ticket();
  settlement.request.ticket = ticket;
  settlement.pause = kFirstPause;
  if (settlement.forwarded.node == 0) {
    at_leaders_.add(settlement.request.shard);
  }
  if (settlement.client.ticket != 0) {
    settlement.begun = now.slow;
    node_.outbox.backpressure().enter(now.slow);
  }
  ask(settlements_.emplace(ticket, std::move(settlement)).first->second, now);
  return ticket;
}

void ReservationClient::ask(Settlement& settlement, Instant now) {
  const Duration longest = settlement.client.ticket != 0 ? kClientPause : kLongestPause;
  const Duration again = kSettleAgain + settlement.pause - kFirstPause;
  due_.set(settlement.request.ticket, std::min(settlement.deadline, now.slow + again));
  settlement.pause = std::min(2 * settlement.pause, longest);
  if (const ReservationId& id = settlement.forwarded; id.node != 0) {
    node_.outbox.send(NodeId(id.node), ForwardedSettleRequest{.ticket = settlement.request.ticket,
                                                              .reservation = id,
                                                              .actual = settlement.request.actual,
                                                              .outcome = settlement.outcome,
                                                              .step = settlement.request.step});
    return;
  }
  node_.outbox.send_to_leader(settlement.request.shard, settlement.request);
}

void ReservationClient::call_off(SettlementRequest request, bool counted, Instant now) {
  request.actual = Tokens{};
  request.calls_off = true;
  settle_unasked(std::move(request), counted, now);
}

Ticket ReservationClient::settle_unasked(SettlementRequest request, bool counted, Instant now) {
  // A leader that comes back later than this knows nothing of it any more.
  return begin({.request = std::move(request),
                .forwarded = {},
                .client = {},
                .counted = counted,
                .deadline = now.slow + Reservations::kWindow},
               now);
}

void ReservationClient::close(SettlementRequest request, Tokens cost, bool asked_once,
                              Instant now) {
  request.actual = cost;
  request.holder = 0;
  if (request.call.number != 0) {  // until then its cost is in the bill's error
    request.forgets = asked_once;
    settle_unasked(std::move(request), false, now);
    return;
  }
  request.ticket = asked_once ? SettlementRequest::kClose : node_.outbox.new_ticket();
  const ShardId shard = request.shard;
  node_.outbox.defer_to_leader(shard, std::move(request));
  closes_due_ = std::min(closes_due_, now.slow + kCloseDelay);
}

void ReservationClient::on(NodeId from, const SettlementReply& reply, Instant now) {
  const auto found = settlements_.find(reply.ticket);
  if (found == settlements_.end() || found->second.forwarded.node != 0) {
    return;
  }
  const SettlementRequest& request = found->second.request;
  if (reply.elsewhere || reply.unknown) {
    if (reply.leader != from) {  // else it leads, and is not ready yet
      node_.outbox.leaders().redirected(request.shard, from, reply.leader);
    }
    due_.set(reply.ticket, std::min(found->second.deadline, now.slow + found->second.pause));
    return;
  }
  node_.outbox.backpressure().leave(found->second.begun, now.slow);
  keys_.doubt(request.ledger.key);
  ServedLimit* const served = limits_.find(request.ledger.limit);
  if (served != nullptr && found->second.counted) {
    served->admitted -= reply.settled.refunded;
  }
  at_leaders_.remove(request.shard);
  const Settlement done = std::move(found->second);
  settlements_.erase(found);
  due_.erase(reply.ticket);
  finish(done, reply.settled, now);
}

void ReservationClient::finish(const Settlement& settlement, const Settled& settled, Instant now) {
  if (settlement.client.ticket == 0) {
    return;
  }
  if (settlement.request.settler != 0) {
    return finish_kept(settlement, settled, now);
  }
  const Tokens over = settlement.request.actual - settlement.reserved;
  SettleReply reply{.verdict = SettleVerdict::kConflict};
  if (!settled.conflict) {
    reply = {.verdict = SettleVerdict::kSettled,
             .refunded = settled.refunded,
             .overdraft =
                 settled.excess == Excess::kTaken ? settled.overdraft : std::max(Tokens{}, over)};
    unprice(settlement.priced, reply);
    count_dropped_refund(limits_.find(settlement.request.ledger.limit), -over, settled.refunded);
  }
  const ServedLimit* const served = limits_.find(settlement.request.ledger.limit);
  const bool was_free = settled.excess == Excess::kUnreserved && settlement.reserved == Tokens{};
  if (reply.overdraft > Tokens{} && served != nullptr &&
      (was_free || needs_charge(settled.excess, served->config.spec.takes_excess()))) {
    // Until that is answered it is being settled: its client may ask again meanwhile.
    charge_({.request = settlement.request,
             .client = settlement.client,
             .number = settlement.number,
             .reply = reply},
            now);
    return;
  }
  reserved_.erase(settlement.number);  // if it is not too old by now
  answer(settlement.client, reply, now);
}

void ReservationClient::charged(const Overdraft& used, const SettleReply& reply, Instant now) {
  reserved_.erase(used.number);
  answer(used.client, reply, now);
}

void ReservationClient::run(Instant now) {
  if (now.slow >= closes_due_) {
    closes_due_ = base::kNever;
    node_.outbox.send_deferred();
  }
  for (auto oldest = reserved_.upper_bound(renewed_up_to_);
       oldest != reserved_.end() && oldest->second.since + Reservations::kWindow < now.slow;
       oldest = reserved_.upper_bound(renewed_up_to_)) {
    spend_oldest();
  }
  while (const auto sequence = lapses_.pop(now.slow)) {
    if (const auto found = reserved_.find(*sequence); found != reserved_.end()) {
      const Reserved one = found->second;
      const ReservationId& id = one.id;
      const Tokens cost =
          one.cost_so_far.value_or(one.priced ? one.priced->paid.cost : one.given.reserved);
      (void)settle_own({.reservation = id, .actual = cost, .outcome = bucket::Outcome::kIgnore},
                       {.node = node_.config.id, .ticket = node_.outbox.new_ticket()}, now);
    }
  }
  while (const auto ticket = due_.pop(now.slow)) {
    const auto found = settlements_.find(*ticket);
    Settlement& one = found->second;
    if (now.slow < one.deadline) {
      ask(one, now);
      continue;
    }
    COVERED("nobody answered a settlement in time");
    if (const auto reserved = reserved_.find(one.number); reserved != reserved_.end()) {
      reserved->second.settling = {};  // it may be tried again
    }
    if (one.request.settler != 0 && !one.request.step.renews()) {
      if (unanswered_.size() >= kForwardedMax) {
        unanswered_.erase(unanswered_.begin());
      }
      unanswered_[one.request.id] = one.request.settler;
    }
    if (one.client.ticket != 0) {
      answer(one.client, {.verdict = SettleVerdict::kNoWay}, now);
    }
    if (one.forwarded.node != 0) {
      end_forwarded(one.forwarded.node);
    } else {
      at_leaders_.remove(one.request.shard);
    }
    settlements_.erase(found);
  }
}

}  // namespace brigade::node
