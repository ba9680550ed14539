#include "app/gateway.h"

#include <algorithm>
#include <utility>

#include "app/log_warning.h"
#include "bucket/limit_kind.h"
#include "net/address.h"

namespace brigade::app {
namespace {

// CL.THROTTLE's implicit limits are counted under one name: their keys are the clients' choice.
constexpr const char* kThrottleLimit = "cl.throttle";
constexpr base::Duration kWarnEvery = base::seconds(60);
// Enough to reach the leaders, or to elect one.
constexpr base::Duration kStartTakes = base::seconds(3);

node::Decision no_node() {
  return {.verdict = node::Verdict::kNoRights};
}

node::Verdict verdict_of_reset(const node::AdminReply& reply) {
  const auto* const refusal = std::get_if<node::Refusal>(&reply);
  if (refusal == nullptr) {
    return node::Verdict::kAdmitted;
  }
  switch (refusal->kind) {
    case node::Refusal::Kind::kBadRequest:
      return node::Verdict::kBadRequest;
    case node::Refusal::Kind::kNotFound:
      return node::Verdict::kUnknownLimit;
    case node::Refusal::Kind::kConflict:
      return node::Verdict::kNever;
    case node::Refusal::Kind::kUnavailable:
      break;
  }
  return refusal->unconfirmed ? node::Verdict::kUncertain : node::Verdict::kNoRights;
}

}  // namespace

Gateway::Gateway(host::Clock& clock, GatewayCalls calls)
    : clock_(clock), calls_(std::move(calls)), starts_until_(clock.now().slow + kStartTakes) {}

void Gateway::serve(node::Node& node, api::AdminService* admin) {
  admin_ = admin;
  node_ = &node;
  relay_.emplace(*this, calls_.send, node.config().boot.low);
  starts_until_ = clock_.now().slow + kStartTakes;
}

// Take, then read the clock: what died with its session meanwhile is not given out. A bucket of
// this node's own died with it; one that it keeps as a shard's leader may live on, charged.
inline void Gateway::finish_decision(node::Decision& decision, node::Ticket ticket,
                                     base::TimePoint fast) {
  if (!decision.admitted()) {
    return node::shorten_held_up_waits(decision);
  }
  if (fast < decision.valid_until) {
    return;
  }
  // The advance of a quota has counted it.
  const bool own =
      decision.each.empty() && decision.window_left == base::Duration::zero() &&
      (decision.source == node::Source::kLocal || decision.source == node::Source::kBorrowed);
  decision.verdict = own ? node::Verdict::kNoRights : node::Verdict::kUncertain;
  give_back(decision, ticket);
}

void Gateway::give_back(const node::Decision& decision, node::Ticket ticket) {
  node_->abandon(ticket, clock_.now());
  for (const node::Decision& one :
       decision.each.empty() ? std::span(&decision, 1) : std::span(decision.each)) {
    // Another request may have been told of an id, and settles it.
    if (one.reservation.is_slot() ||
        (one.reservation.is_kept() &&
         !node::is_clients({one.reservation.node, one.reservation.boot}))) {
      node_->settle_reservation(
          {.id = one.reservation, .actual = node::Tokens(), .outcome = bucket::Outcome::kIgnore},
          next_ticket_++, clock_.now());
    }
  }
  calls_.touch();
}

// ---- requests ----

void Gateway::begin_batch() {
  in_batch_ = true;
  last_ = clock_.now();
  batch_arrived_ = last_.slow;
}

Gateway::RequestContext Gateway::context(api::Protocol protocol, api::DecisionReceiver& receiver,
                                         std::uint64_t token) {
  if (!in_batch_) {
    last_ = clock_.now();
  }
  return {.protocol = protocol,
          .receiver = receiver,
          .token = token,
          .ticket = next_ticket_++,
          .arrived = in_batch_ ? batch_arrived_ : last_.slow,
          .now = last_};
}

template <class Parts>
void Gateway::count(api::Protocol protocol, const node::Decision& decision, base::Duration took,
                    std::size_t parts, const Parts& part) {
  page_.invalidate();
  if (decision.admitted() && decision.each.size() == parts && parts > 0) {
    for (std::size_t i = 0; i < parts; ++i) {
      const Part one = part(i);
      metrics_.decided(protocol, one.limit, decision.each[i], took, one.cost);
    }
  } else {
    const Part one = decision.refused_by < parts ? part(decision.refused_by) : Part();
    metrics_.decided(protocol, one.limit, decision, took, one.cost);
  }
  for (std::size_t i = 0; decision.verdict == node::Verdict::kRefused && i < parts; ++i) {
    const Part one = part(i);
    if (one.would_wait &&
        (i < decision.each.size() ? !decision.each[i].had_enough() : i == decision.refused_by)) {
      warn_if_no_queue(one.limit);
    }
  }
}

// The time in a queue is the caller's choice, and says nothing of how fast this node is.
void Gateway::count_parked(const Waiting& waiting, const node::Decision& decision,
                           base::TimePoint now) {
  const auto& parts = waiting.parts;
  count(waiting.protocol, decision, now - waiting.arrived - decision.waited, parts.size(),
        [&](std::size_t i) {
          return Part{
              .limit = parts[i].limit, .cost = parts[i].cost, .would_wait = parts[i].would_wait};
        });
  for (std::size_t i = 0; decision.waited > base::Duration::zero() && i < parts.size(); ++i) {
    const bucket::LimitSpec* const spec = declared_limit(parts[i].limit);
    if (parts[i].would_wait && spec != nullptr && spec->queue.max_wait > base::Duration::zero()) {
      metrics_.waited(parts[i].limit, decision.waited + parts[i].age);
    }
  }
}

void Gateway::warn_if_no_queue(std::string_view limit) {
  const std::string name(limit);
  const bucket::LimitSpec* const spec = declared_limit(name);
  if (spec == nullptr || spec->queue.max_wait > base::Duration::zero()) {
    return;
  }
  const base::TimePoint now = clock_.now().slow;
  if (base::TimePoint& again = warn_no_queue_again_[name]; now >= again) {
    again = now + kWarnEvery;
    log_warning({limit,
                 ": a request that asked to wait was refused at once, since the limit has no "
                 "queue: declare the longest wait, such as `queue: {max_wait: 30s}`"});
  }
}

template <class Parts>
void Gateway::park(const RequestContext& context, std::size_t parts, const Parts& part) {
  Waiting waiting{.receiver = &context.receiver,
                  .token = context.token,
                  .protocol = context.protocol,
                  .parts = {},
                  .arrived = context.arrived};
  for (std::size_t i = 0; i < parts; ++i) {
    const Part one = part(i);
    waiting.parts.push_back({.limit = std::string(one.limit),
                             .cost = one.cost,
                             .would_wait = one.would_wait,
                             .age = one.age});
  }
  waiting_.emplace(context.ticket, std::move(waiting));
  tickets_[&context.receiver].emplace(context.token, context.ticket);
  calls_.touch();
}

// A shadow limit admits every request. That can be said here unless the node has a part in it.
bool Gateway::may_turn_away(const node::AcquireRequest& request, bool alone) const {
  const bucket::LimitSpec* const spec = declared_limit(std::string(request.limit));
  return !request.charge && (spec == nullptr || !spec->shadow ||
                             (alone && !request.reserve && !spec->has_slots() && !spec->count_all));
}

node::Decision Gateway::turned_away(api::Protocol protocol, std::string_view limit) {
  node::Decision decision{.verdict = node::Verdict::kOverloaded};
  const bucket::LimitSpec* const spec = declared_limit(std::string(limit));
  const bool known = limit == kThrottleLimit || spec != nullptr;
  if (spec != nullptr && spec->shadow) {
    decision = {.verdict = node::Verdict::kAdmitted,
                .source = node::Source::kShadow,
                .reason = node::Reason::kUnavailable,
                .burst = spec->burst,
                .rate = spec->rate};
  }
  page_.invalidate();
  metrics_.decided(protocol, known ? limit : "", decision, {}, {});
  return decision;
}

template <class Decide, class Parts>
std::optional<node::Decision> Gateway::decide(const RequestContext& context, std::size_t parts,
                                              const Parts& part, const Decide& by) {
  std::optional<node::Decision> decision = by(context);
  if (decision) {
    last_ = clock_.now();
    finish_decision(*decision, context.ticket, last_.fast);
    calls_.schedule_turn(last_);
    count(context.protocol, *decision, last_.slow - context.arrived, parts, part);
  } else {
    park(context, parts, part);
  }
  return decision;
}

std::optional<node::Decision> Gateway::acquire(api::Protocol protocol,
                                               const node::AcquireRequest& request,
                                               api::DecisionReceiver& receiver,
                                               std::uint64_t token) {
  if (node_ == nullptr) {
    return no_node();
  }
  if (must_relay(receiver) &&
      relay(protocol, Relay::request_of({&request, 1}, false), receiver, token)) {
    return std::nullopt;
  }
  if (turns_away_ && may_turn_away(request, true)) {
    return turned_away(protocol, request.limit);
  }
  return decide(
      context(protocol, receiver, token), 1, [&](std::size_t) { return part_of(request); },
      [&](const RequestContext& one) { return node_->acquire(request, one.ticket, one.now); });
}

std::optional<node::Decision> Gateway::acquire_all(api::Protocol protocol,
                                                   std::span<const node::AcquireRequest> requests,
                                                   api::DecisionReceiver& receiver,
                                                   std::uint64_t token) {
  if (node_ == nullptr) {
    return no_node();
  }
  if (must_relay(receiver) && relay(protocol, Relay::request_of(requests, true), receiver, token)) {
    return std::nullopt;
  }
  for (std::size_t i = 0; turns_away_ && i < requests.size(); ++i) {
    if (may_turn_away(requests[i], false)) {
      node::Decision decision = turned_away(protocol, requests[i].limit);
      decision.refused_by = static_cast<std::uint32_t>(i);
      return decision;
    }
  }
  return decide(
      context(protocol, receiver, token), requests.size(),
      [&](std::size_t i) { return part_of(requests[i]); },
      [&](const RequestContext& one) { return node_->acquire_all(requests, one.ticket, one.now); });
}

bool Gateway::hold(std::span<const node::AcquireRequest> requests, api::DecisionReceiver& receiver,
                   std::uint64_t token) {
  const RequestContext held = context(api::Protocol::kRedis, receiver, token);
  if (node_ == nullptr || !node_->hold(requests, held.ticket, held.now)) {
    return false;
  }
  page_.invalidate();
  park(held, requests.size(), [&](std::size_t i) { return part_of(requests[i]); });
  waiting_.at(held.ticket).is_held = true;
  return true;
}

std::optional<node::Decision> Gateway::throttle(api::Protocol protocol,
                                                const node::ThrottleRequest& request,
                                                api::DecisionReceiver& receiver,
                                                std::uint64_t token) {
  if (node_ == nullptr) {
    return no_node();
  }
  if (must_relay(receiver) && relay(protocol, Relay::request_of(request), receiver, token)) {
    return std::nullopt;
  }
  if (turns_away_ && !request.charge && request.block == base::Duration::zero()) {
    return turned_away(protocol, kThrottleLimit);
  }
  return decide(
      context(protocol, receiver, token), 1,
      [&](std::size_t) {
        return Part{.limit = kThrottleLimit, .cost = node::Tokens::whole(request.quantity)};
      },
      [&](const RequestContext& one) { return node_->throttle(request, one.ticket, one.now); });
}

bool Gateway::relay(api::Protocol protocol, node::RelayRequest request,
                    api::DecisionReceiver& receiver, std::uint64_t token) {
  const node::Ticket ticket = next_ticket_++;
  std::vector<base::NodeId> peers;
  std::vector<base::NodeId> near;
  for (const auto& [id, peer] : node_->peers()) {
    if (peer.live) {
      // A peer that is said to drain may be back in service, so it is a last resort. So is a
      // guest, which may vanish.
      const node::NodeDigest* const digest = node_->digest_of(id);
      if (peer.state != "alive" || digest == nullptr || digest->draining || peer.guest) {
        peers.insert(peers.begin(), id);
      } else {
        (peer.home.region == node_->config().home.region ? near : peers).push_back(id);
      }
    }
  }
  for (std::size_t i = 0; i < near.size(); ++i) {
    peers.push_back(near[(ticket + i) % near.size()]);
  }
  request.of_envoy = protocol == api::Protocol::kEnvoy;
  const base::TimePoint now = clock_.now().slow;
  if (!relay_ || !relay_->pass_on(std::move(request), std::move(peers), ticket, now)) {
    return false;
  }
  await_uncounted(ticket, receiver, token);
  calls_.touch();
  return true;
}

void Gateway::relayed(base::NodeId from, const node::RelayMessage& message) {
  if (relay_) {
    relay_->received(from, message);
    calls_.touch();
  }
}

bool Gateway::owes_proxy() const {
  return std::ranges::any_of(tickets_, [](const auto& one) { return one.first->asks_for_proxy(); });
}

// An overloaded node carries it out too: it lessens the load.
std::optional<node::Decision> Gateway::pause(const node::PauseRequest& request,
                                             api::DecisionReceiver& receiver, std::uint64_t token) {
  if (node_ == nullptr) {
    return no_node();
  }
  page_.invalidate();
  calls_.touch();
  const node::Ticket ticket = next_ticket_++;
  auto decision = node_->pause(request, ticket, clock_.now());
  if (!decision) {
    await_uncounted(ticket, receiver, token);
  }
  return decision;
}

std::optional<node::Decision> Gateway::reset(std::string_view limit, std::string_view key,
                                             api::DecisionReceiver& receiver, std::uint64_t token) {
  if (admin_ == nullptr) {
    return no_node();
  }
  if (node_->draining()) {
    return node::Decision{.verdict = node::Verdict::kDraining};
  }
  const node::Ticket ticket = next_ticket_++;
  await_uncounted(ticket, receiver, token);
  admin_->admin(
      node::ResetBucket{.limit = std::string(limit), .key = std::string(key), .by_client = true},
      {}, [this, ticket](const node::AdminReply& reply) {
        if (const auto waiting = end_wait(ticket)) {
          waiting->receiver->decided(waiting->token, {.verdict = verdict_of_reset(reply)});
        }
      });
  return std::nullopt;
}

void Gateway::await_uncounted(node::Ticket ticket, api::DecisionReceiver& receiver,
                              std::uint64_t token) {
  waiting_.emplace(ticket, Waiting{.receiver = &receiver, .token = token, .parts = {}});
  tickets_[&receiver].emplace(token, ticket);
}

std::optional<node::SettleReply> Gateway::settle(const node::SettleRequest& request,
                                                 api::DecisionReceiver& receiver,
                                                 std::uint64_t token) {
  page_.invalidate();
  if (node_ == nullptr) {
    return node::SettleReply{.verdict = request.report ? node::SettleVerdict::kUnavailable
                                                       : node::SettleVerdict::kNoWay};
  }
  calls_.touch();
  const node::Ticket ticket = next_ticket_++;
  auto reply = node_->settle_reservation(request, ticket, clock_.now());
  if (!reply) {
    await_uncounted(ticket, receiver, token);
  }
  return reply;
}

std::optional<Gateway::Waiting> Gateway::end_wait(node::Ticket ticket) {
  auto found = waiting_.extract(ticket);
  if (!found) {
    return std::nullopt;
  }
  const auto tickets = tickets_.find(found.mapped().receiver);
  tickets->second.erase({found.mapped().token, ticket});
  if (tickets->second.empty()) {
    tickets_.erase(tickets);
  }
  return std::move(found.mapped());
}

void Gateway::deliver(const std::vector<node::SettleAnswer>& answers) {
  for (const node::SettleAnswer& answer : answers) {
    if (const auto waiting = end_wait(answer.ticket)) {
      waiting->receiver->settled(waiting->token, answer.reply);
    }
  }
}

void Gateway::deliver_queued(const std::vector<node::Ticket>& tickets) {
  for (const node::Ticket ticket : tickets) {
    if (const auto found = waiting_.find(ticket); found != waiting_.end()) {
      found->second.receiver->queued(found->second.token);
    }
  }
}

void Gateway::deliver(std::vector<node::Answer>& answers) {
  if (relay_) {
    relay_->collect(answers, clock_.now().slow);
  }
  for (node::Answer& answer : answers) {
    const auto ended = end_wait(answer.ticket);
    if (!ended) {
      give_back(answer.decision, answer.ticket);
      continue;
    }
    const Waiting& waiting = *ended;
    if (!waiting.parts.empty() && !(waiting.is_held && answer.decision.is_undecided())) {
      const base::Instant now = clock_.now();
      if (waiting.is_held) {
        answer.decision.waited = now.slow - waiting.arrived;
      }
      finish_decision(answer.decision, answer.ticket, now.fast);
      count_parked(waiting, answer.decision, now.slow);
    }
    waiting.receiver->decided(waiting.token, answer.decision);
  }
}

bool Gateway::report(std::string_view limit, std::span<const node::Completion> ended) {
  const base::Instant now = clock_.now();
  if (node_ == nullptr || !node_->report(limit, ended, now)) {
    return false;
  }
  calls_.schedule_turn(now);
  return true;
}

void Gateway::report_gate(std::string_view limit, const adapt::GateReport& gate,
                          const node::GateRefusals& refusals) {
  if (node_ != nullptr) {
    page_.invalidate();
    node_->report_gate(limit, gate, refusals, clock_.now());
  }
}

// What has died with its session meanwhile is not told: it counts as if it had been.
node::AssignmentReply Gateway::assign(const node::AssignmentRequest& request) {
  if (node_ == nullptr) {
    return {};
  }
  using Kind = node::AssignmentReply::Kind;
  node::AssignmentReply reply = node_->assign(request, clock_.now());
  const base::Instant now = clock_.now();
  if (reply.kind == Kind::kAssigned && now.fast >= reply.valid_until) {
    reply = {};
  }
  if (reply.kind == Kind::kNotOffered && request.usage) {
    base::TimePoint& again = warn_not_offered_again_[std::string(request.limit)];
    if (now.slow >= again) {
      again = now.slow + kWarnEvery;
      log_warning(
          {"--envoy: the quota service refuses all requests of ", request.limit,
           ": it assigns only spread limits, not keys, nor limits of few tokens or long periods"});
    }
  }
  calls_.touch();
  return reply;
}

void Gateway::end_assignment(std::string_view limit, node::ProxyId proxy) {
  if (node_ != nullptr) {
    node_->end_assignment(limit, proxy, clock_.now());
  }
}

void Gateway::abandon(api::DecisionReceiver& receiver) {
  auto found = tickets_.extract(&receiver);
  if (!found) {
    return;
  }
  for (const auto& [token, ticket] : found.mapped()) {
    waiting_.erase(ticket);
    node_->abandon(ticket, clock_.now());
  }
  calls_.touch();
}

void Gateway::cancel(api::DecisionReceiver& receiver, std::uint64_t token) {
  const auto tickets = tickets_.find(&receiver);
  if (tickets == tickets_.end()) {
    return;
  }
  const auto found = tickets->second.lower_bound({token, 0});
  if (found == tickets->second.end() || found->first != token) {
    return;
  }
  const node::Ticket ticket = found->second;
  end_wait(ticket);
  node_->abandon(ticket, clock_.now());
  calls_.touch();
}

// ---- warnings, readiness and metrics ----

void Gateway::refused_client(api::Protocol protocol, std::string_view address,
                             std::string_view why) {
  const base::TimePoint now = clock_.now().slow;
  // How reasons begin tells them apart; what follows may be the client's own words.
  constexpr std::size_t kBeginning = 12;
  base::TimePoint& again = warn_again_[{protocol, std::string(why.substr(0, kBeginning))}];
  if (now >= again) {
    again = now + kWarnEvery;
    const char* const port = protocol == api::Protocol::kRedis  ? "--redis"
                             : protocol == api::Protocol::kHttp ? "--http"
                                                                : "--envoy";
    log_warning({port, ": refused ", address, ": ", why});
  }
}

bool Gateway::is_per_key(const std::string& limit) const {
  const bucket::LimitSpec* const spec = declared_limit(limit);
  return spec != nullptr && (spec->per_key || spec->has_tenants());
}

// A peer with an older program would count a relayed key in another bucket, and lists the secrets
// of its own checks anyway. The prefix of a `match` stays, because the key's owner looks for it.
void Gateway::redact(const std::string& limit, std::string& secret) const {
  const bucket::LimitSpec* const spec = declared_limit(limit);
  const auto is_older = [](const auto& peer) {
    return peer.second.live && peer.second.version < node::kSafeDefaultsVersion;
  };
  if (spec == nullptr || (node_->version() < node::kSafeDefaultsVersion &&
                          std::ranges::any_of(node_->peers(), is_older))) {
    return;
  }
  const bucket::Pattern* const pattern = spec->match.find(secret);
  const bool keeps_prefix = pattern != nullptr && secret.starts_with(pattern->prefix);
  node::KeySpace(limit, node_->config().key_seed)
      .redact(secret, keeps_prefix ? pattern->prefix.size() : 0);
}

bool Gateway::is_unsure_of(const std::string& limit) const {
  return declared_limit(limit) == nullptr && (node_ == nullptr || !node_->would_know(limit));
}

const bucket::LimitSpec* Gateway::declared_limit(const std::string& name) const {
  if (node_ == nullptr) {
    return nullptr;
  }
  const auto found = node_->limits().find(name);
  return found == node_->limits().end() ? nullptr : &found->second.spec;
}

std::optional<api::KeyRoute> Gateway::route(std::string_view limit) const {
  if (node_ == nullptr) {
    return std::nullopt;
  }
  const node::NodeConfig& config = node_->config();
  const node::KeySpace keys(limit, config.key_seed);
  const bucket::LimitSpec* const spec = declared_limit(std::string(limit));
  api::KeyRoute route{.node = config.id,
                      .seed = keys.seed(),
                      .placement = keys.placement(spec == nullptr || spec->per_key)};
  // A ceiling must judge its own server's requests, so those go to the client's own node.
  const bool has_owner = spec != nullptr
                             ? !bucket::has_shares(bucket::kind_of(*spec)) && !spec->has_ceilings()
                             : limit.starts_with(bucket::kImplicitNames);
  if (const node::RegionMap& regions = node_->regions();
      has_owner && regions.is_active() &&
      (spec != nullptr ? spec->regional : config.regional_throttle)) {
    return api::KeyRoute{.node = config.id,
                         .seed = regions.seed(),
                         .leaders = {regions.deputies().begin(), regions.deputies().end()}};
  }
  for (std::uint32_t shard = 0; has_owner && shard < config.shards; ++shard) {
    route.leaders.push_back(node_->leader_of(base::ShardId(shard)));
  }
  return route;
}

std::vector<api::ClusterNode> Gateway::cluster_nodes() const {
  const auto at = [](base::NodeId id, const std::string& address, bool ready) {
    auto parsed = net::parse_host_port(address);
    // No certificate has a name with a dot at its end, and some clients compare the two literally.
    if (parsed && parsed->host.ends_with('.')) {
      parsed->host.pop_back();
    }
    return parsed ? api::ClusterNode{id, parsed->host, parsed->port, ready}
                  : api::ClusterNode{.id = id, .host = {}};
  };
  if (node_ == nullptr) {
    return {at({}, *redis_cluster_at_, false)};
  }
  std::vector<api::ClusterNode> nodes{at(node_->config().id, *redis_cluster_at_, ready())};
  std::vector<api::ClusterNode> far;
  for (const auto& [id, peer] : node_->peers()) {
    // A suspect loses its slots at once, since moving them costs nothing. A guest serves only its
    // own server.
    const node::NodeDigest* const digest = node_->digest_of(id);
    if (peer.state == "alive" && digest != nullptr && digest->takes_hash_slots && !peer.guest) {
      const bool is_near = peer.home.region == node_->config().home.region;
      (is_near ? nodes : far).push_back(at(id, peer.addresses.redis, true));
    }
  }
  if (std::ranges::none_of(nodes, &api::ClusterNode::ready)) {
    nodes.insert(nodes.end(), far.begin(), far.end());
  }
  return nodes;
}

void Gateway::note_replaced(const std::string& limit) {
  replaced_at_[limit] = clock_.now().slow;
}

bool Gateway::was_replaced(const std::string& limit) const {
  constexpr base::Duration kLately = base::seconds(86'400);
  const auto found = replaced_at_.find(limit);
  return found != replaced_at_.end() && clock_.now().slow - found->second < kLately;
}

void Gateway::undecided(std::string_view address, std::string_view why) {
  page_.invalidate();
  metrics_.undecided();
  const base::TimePoint now = clock_.now().slow;
  if (now >= warn_undecided_again_) {
    warn_undecided_again_ = now + kWarnEvery;
    std::string line(why);  // names what was asked for, which may have come from anywhere
    std::replace_if(line.begin(), line.end(), [](char c) { return c >= 0 && c < ' '; }, ' ');
    log_warning({"--http: no decision for the proxy at ", address, ": ", line});
  }
}

void Gateway::note_repeat(std::string_view address, std::string_view id) {
  const base::TimePoint now = clock_.now().slow;
  repeats_.note(id, now);
  if (repeats_.is_overused(id) && now >= warn_overused_again_) {
    warn_overused_again_ = now + kWarnEvery;
    log_warning({"--http: the proxy at ", address,
                 " sends the same `id` with many checks, so each of them is charged from now on. "
                 "Give each request an id of its own: is the variable in the URL expanded?"});
  }
}

bool Gateway::ready() const {
  return reason_.empty() && doubt_.empty() && node_ != nullptr && node_->ready(clock_.now());
}

std::string Gateway::not_ready_because() const {
  if (!doubt_.empty()) {
    return doubt_;
  }
  return reason_.empty() && node_ != nullptr ? node_->not_ready_because(clock_.now()) : reason_;
}

void Gateway::follow_limits() {
  const auto& limits = node_->limits();
  metrics_.forget([&](std::string_view limit) {
    return limit != kThrottleLimit && !limits.contains(std::string(limit));
  });
  const auto is_gone = [&](const auto& one) { return !limits.contains(one.first); };
  std::erase_if(replaced_at_, is_gone);
  std::erase_if(warn_no_queue_again_, is_gone);
  std::erase_if(warn_not_offered_again_, is_gone);
  // Where there is no place for all, those have one that are asked for.
  if (limits.size() > api::DecisionMetrics::kLimitsMax) {
    return;
  }
  for (const auto& [name, config] : limits) {
    metrics_.declared(config.spec);
  }
}

std::string Gateway::metrics() const {
  return page_.text(clock_.now().slow, [this] { return metrics_.text(calls_.sampled()); });
}

}  // namespace brigade::app
