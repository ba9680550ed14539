#include "app/gateway.h"

#include <algorithm>
#include <utility>

#include <asio/post.hpp>
#include <spdlog/spdlog.h>

#include "api/limit_changes.h"
#include "envoy/rules.h"

namespace brigade::app {
namespace {

// CL.THROTTLE's implicit limits are counted under one name: their keys are the clients' choice.
constexpr const char* kThrottleLimit = "cl.throttle";
constexpr base::Duration kWarnEvery = base::seconds(60);
constexpr base::Duration kPageLasts = base::milliseconds(100);
// Each may hold a status or a file of thousands of limits.
constexpr std::size_t kBackgroundJobsMax = 32;

node::Decision no_node() {
  return {.verdict = node::Verdict::kNoRights};
}

// Take, then read the clock: what died with its session meanwhile is not given out. A bucket of
// this node's own died with it; one that it keeps as a shard's leader may live on, charged.
void check_still_valid(node::Decision& decision, base::TimePoint fast) {
  if (!decision.admitted() || fast < decision.valid_until) {
    return;
  }
  const bool own = decision.each.empty() && (decision.source == node::Source::kLocal ||
                                             decision.source == node::Source::kBorrowed);
  decision.verdict = own ? node::Verdict::kNoRights : node::Verdict::kUncertain;
}

}  // namespace

Gateway::Gateway(host::Clock& clock, GatewayCalls calls)
    : clock_(clock), calls_(std::move(calls)) {}

void Gateway::serve(node::Node& node, ProcessFacts facts) {
  node_ = &node;
  facts_ = std::move(facts);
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
  page_until_ = {};
  if (decision.admitted() && decision.each.size() == parts && parts > 0) {
    for (std::size_t i = 0; i < parts; ++i) {
      const Part one = part(i);
      metrics_.decided(protocol, one.first, decision.each[i], took, one.second);
    }
  } else {
    const Part one = decision.refused_by < parts ? part(decision.refused_by) : Part();
    metrics_.decided(protocol, one.first, decision, took, one.second);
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
    waiting.parts.emplace_back(one.first, one.second);
  }
  waiting_.emplace(context.ticket, std::move(waiting));
  tickets_[&context.receiver].insert(context.ticket);
  calls_.touch();
}

template <class Decide, class Parts>
std::optional<node::Decision> Gateway::decide(const RequestContext& context, std::size_t parts,
                                              const Parts& part, const Decide& by) {
  std::optional<node::Decision> decision = by(context);
  if (decision) {
    last_ = clock_.now();
    calls_.schedule_turn(last_.slow);
    check_still_valid(*decision, last_.fast);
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
  return decide(
      context(protocol, receiver, token), requests.size(),
      [&](std::size_t i) { return part_of(requests[i]); },
      [&](const RequestContext& one) { return node_->acquire_all(requests, one.ticket, one.now); });
}

std::optional<node::Decision> Gateway::throttle(api::Protocol protocol,
                                                const node::ThrottleRequest& request,
                                                api::DecisionReceiver& receiver,
                                                std::uint64_t token) {
  if (node_ == nullptr) {
    return no_node();
  }
  return decide(
      context(protocol, receiver, token), 1,
      [&](std::size_t) { return Part(kThrottleLimit, node::Tokens::whole(request.quantity)); },
      [&](const RequestContext& one) { return node_->throttle(request, one.ticket, one.now); });
}

std::optional<node::SettleReply> Gateway::settle(const node::ReservationId& id, node::Tokens actual,
                                                 api::DecisionReceiver& receiver,
                                                 std::uint64_t token) {
  page_until_ = {};
  if (node_ == nullptr) {
    return node::SettleReply{.verdict = node::SettleVerdict::kNoWay};
  }
  calls_.touch();
  const node::Ticket ticket = next_ticket_++;
  auto reply = node_->settle_reservation(id, actual, ticket, clock_.now());
  if (!reply) {
    waiting_.emplace(ticket, Waiting{.receiver = &receiver, .token = token, .parts = {}});
    tickets_[&receiver].insert(ticket);
  }
  return reply;
}

std::optional<Gateway::Waiting> Gateway::end_wait(node::Ticket ticket) {
  auto found = waiting_.extract(ticket);
  if (!found) {
    return std::nullopt;
  }
  const auto tickets = tickets_.find(found.mapped().receiver);
  tickets->second.erase(ticket);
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

void Gateway::deliver(std::vector<node::Answer>& answers) {
  for (node::Answer& answer : answers) {
    const auto ended = end_wait(answer.ticket);
    if (!ended) {
      continue;
    }
    const Waiting& waiting = *ended;
    const base::Instant now = clock_.now();
    check_still_valid(answer.decision, now.fast);
    count(waiting.protocol, answer.decision, now.slow - waiting.arrived, waiting.parts.size(),
          [&](std::size_t i) { return Part(waiting.parts[i].first, waiting.parts[i].second); });
    waiting.receiver->decided(waiting.token, answer.decision);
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
      spdlog::warn(
          "--envoy: the quota service refuses all requests of {}: it assigns only spread "
          "limits, not keys, nor limits of few tokens or long periods",
          request.limit);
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
  for (const node::Ticket ticket : found.mapped()) {
    waiting_.erase(ticket);
    node_->abandon(ticket, clock_.now());
  }
  calls_.touch();
}

// ---- control ----

void Gateway::admin(const node::AdminRequest& request, const std::string& who,
                    std::function<void(const node::AdminReply&)> answer) {
  const auto* limits = std::get_if<node::PutLimits>(&request);
  if (limits != nullptr || std::holds_alternative<node::DeleteLimit>(request)) {
    AdminDone done = [this, who, answer = std::move(answer)](const node::AdminReply& reply) {
      if (auto events = api::limit_events(reply); !events.empty()) {
        changed(std::move(events), who);
      }
      answer(reply);
    };
    if (limits != nullptr && limits->prune) {
      // A file of limits does not name those of Envoy's rules: these stay.
      node::PutLimits sparing = *limits;
      sparing.spared = envoy::kLimitNames;
      manage(std::move(sparing), std::move(done));
    } else {
      manage(request, std::move(done));
    }
    return;
  }
  const auto* put = std::get_if<node::PutOverride>(&request);
  const auto* erase = std::get_if<node::DeleteOverride>(&request);
  if (node_ == nullptr || (put == nullptr && erase == nullptr)) {
    change(request, api::override_events(request, {}), who, std::move(answer));
    return;
  }
  // Only the leader of the limit's, or the key's, shard knows what the override was.
  const node::ListOverrides known =
      put != nullptr ? node::ListOverrides{.limit = put->override_.limit, .key = put->override_.key}
                     : node::ListOverrides{.limit = erase->limit, .key = erase->key};
  manage(known, [this, request, who, answer = std::move(answer)](const node::AdminReply& reply) {
    const auto* before = std::get_if<std::vector<node::Override>>(&reply);
    const std::vector<node::Override> none;
    change(request, api::override_events(request, before != nullptr ? *before : none), who, answer);
  });
}

bool Gateway::in_background(const std::function<void()>& work, const std::function<void()>& then) {
  if (background_jobs_ >= kBackgroundJobsMax) {
    return false;
  }
  if (!background_) {
    background_.emplace(1);
  }
  ++background_jobs_;
  asio::post(*background_, [this, work = work, then = then]() mutable {
    work();
    work = nullptr;  // what it holds is freed on this thread, and what `then` holds on the loop
    calls_.post([this, then = std::move(then)] {
      --background_jobs_;
      then();
    });
  });
  return true;
}

void Gateway::change(const node::AdminRequest& request, std::vector<node::ChangeEvent> events,
                     const std::string& who, AdminDone done) {
  if (events.empty()) {
    manage(request, std::move(done));
    return;
  }
  manage(request, [this, events = std::move(events), who,
                   done = std::move(done)](const node::AdminReply& reply) {
    if (std::holds_alternative<node::Done>(reply)) {
      changed(events, who);
    }
    done(reply);
  });
}

void Gateway::changed(std::vector<node::ChangeEvent> events, const std::string& who) {
  for (node::ChangeEvent& event : events) {
    event.at_ms = host::Clock::wall_ms();
    event.node = node_->config().name;
    event.who = who;
    spdlog::info("{}", api::event_text(event));
  }
  node_->changed(events);
  calls_.touch();
}

void Gateway::tell(const std::vector<node::CopyProblem>& problems) {
  for (const node::CopyProblem& problem : problems) {
    const std::string shard = "shard " + std::to_string(problem.shard.value());
    spdlog::error("{}: {}", shard, problem.what);
    changed({{.limit = shard, .to = problem.what}}, "brigade");
  }
}

void Gateway::manage(const node::AdminRequest& request, AdminDone done) {
  page_until_ = {};
  const node::Ticket ticket = next_ticket_++;
  admins_.emplace(ticket, std::move(done));
  if (node_ != nullptr) {
    node_->admin(request, ticket, clock_.now());
  } else {
    early_.push_back(
        {.ticket = ticket,
         .reply = node::Refusal::unavailable("not a member of a cluster yet: " + reason_)});
  }
  calls_.touch();
}

void Gateway::deliver_early() {
  auto answers = std::exchange(early_, {});
  deliver(answers);
}

void Gateway::deliver(std::vector<node::AdminAnswer>& answers) {
  for (node::AdminAnswer& answer : answers) {
    auto found = admins_.extract(answer.ticket);
    if (!found) {
      continue;
    }
    if (auto* status = std::get_if<node::StatusView>(&answer.reply)) {
      node::StatusView& view = *status;
      view.version = facts_.version;
      for (node::MemberView& member : view.members) {
        if (member.info.id == view.node.id) {
          member.info.program = facts_.version;
        }
      }
      view.cluster_id = facts_.cluster;
      view.cluster_name = facts_.cluster_name;
      history_.saw(view, host::Clock::wall_ms());
    }
    found.mapped()(answer.reply);
  }
}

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
    spdlog::warn("{}: refused {}: {}", port, address, why);
  }
}

bool Gateway::is_per_key(const std::string& limit) const {
  const bucket::LimitSpec* const spec = declared_limit(limit);
  return spec != nullptr && spec->per_key;
}

const bucket::LimitSpec* Gateway::declared_limit(const std::string& name) const {
  if (node_ == nullptr) {
    return nullptr;
  }
  const auto found = node_->limits().find(name);
  return found == node_->limits().end() ? nullptr : &found->second.spec;
}

void Gateway::undecided(std::string_view address, std::string_view why) {
  page_until_ = {};
  metrics_.undecided();
  const base::TimePoint now = clock_.now().slow;
  if (now >= warn_undecided_again_) {
    warn_undecided_again_ = now + kWarnEvery;
    std::string line(why);  // names what was asked for, which may have come from anywhere
    std::replace_if(line.begin(), line.end(), [](char c) { return c >= 0 && c < ' '; }, ' ');
    spdlog::warn("--http: no decision for the proxy at {}: {}", address, line);
  }
}

bool Gateway::ready() const {
  return reason_.empty() && node_ != nullptr && node_->ready(clock_.now());
}

std::string Gateway::not_ready_because() const {
  return reason_.empty() && node_ != nullptr ? node_->not_ready_because(clock_.now()) : reason_;
}

void Gateway::follow_limits() {
  const auto& limits = node_->limits();
  metrics_.forget([&](std::string_view limit) {
    return limit != kThrottleLimit && !limits.contains(std::string(limit));
  });
  // Where there is no place for all, those have one that are asked for.
  if (limits.size() > api::DecisionMetrics::kLimitsMax) {
    return;
  }
  for (const auto& [name, config] : limits) {
    metrics_.declared(config.spec);
  }
}

void Gateway::follow_cluster() {
  const std::int64_t wall_ms = host::Clock::wall_ms();
  const node::NodeConfig& self = node_->config();
  history_.saw({.id = self.id, .name = self.name, .state = "alive", .addresses = {}, .home = {}},
               node_->peers(), wall_ms);
  if (history_.wants_status(wall_ms)) {
    manage(node::GetStatus{}, [](const node::AdminReply&) {});
  }
}

// Making it takes a hundred times as long as a decision: whoever asks for it all the time must not
// keep the loop from everybody else.
std::string Gateway::metrics() const {
  const base::TimePoint now = clock_.now().slow;
  if (now >= page_until_) {
    page_ = metrics_.text(calls_.sampled());
    page_until_ = now + kPageLasts;
  }
  return page_;
}

}  // namespace brigade::app
