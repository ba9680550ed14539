#include "sim/adaptive/cluster_limiter.h"

#include <algorithm>
#include <utility>

#include "adapt/round.h"
#include "sim/adaptive/server.h"

namespace brigade::sim::adaptive {
namespace {

constexpr node::ShardId kOnlyShard(0);
constexpr Duration kFormingCluster = base::seconds(5);
constexpr double kBatchEvery = 0.1;  // as the client packages do

WorldConfig cluster_for(const Scenario& scenario, std::uint64_t seed) {
  WorldConfig config;
  config.machines = scenario.nodes;
  config.founders = std::min<std::size_t>(scenario.nodes, 5);
  config.shards = 1;
  config.seed = seed;
  config.bms_term = base::seconds(60);
  config.looks_every = 4096;
  config.faults.delay_max = std::chrono::microseconds(200);
  return config;
}

}  // namespace

ClusterLimiter::ClusterLimiter(const Scenario& scenario, bucket::LimitSpec limit,
                               std::uint64_t seed)
    : scenario_(scenario),
      limit_(std::move(limit)),
      dice_(~seed),
      world_(cluster_for(scenario, seed), codec_),
      start_(world_.now() + 2 * kFormingCluster) {
  world_.listen([this](const node::Actions& actions) {
    for (const node::Answer& answer : actions.answers) {
      if (auto asked = undecided_.extract(answer.ticket)) {
        // The node is in the middle of a turn, and the client may call it again.
        after(0, [this, asked = std::move(asked.mapped()), decision = answer.decision] {
          decided(asked, decision);
        });
      }
    }
  });
  world_.at(start_ - kFormingCluster, [this] {
    world_.at_node(0, [this](node::Node& node, Instant time) {
      node.admin(node::PutLimits{.limits = {limit_}}, world_.new_ticket(), time);
    });
  });
  world_.at(start_, [] {});  // so that the world's time stops exactly there
  world_.run(start_);
}

double ClusterLimiter::now() const {
  return adapt::to_seconds(world_.now() - start_);
}

void ClusterLimiter::after(double delay, std::function<void()> action) {
  world_.at(world_.now() + adapt::to_duration(delay), std::move(action));
}

std::string ClusterLimiter::run_until(double end) {
  world_.run(start_ + adapt::to_duration(end));
  return world_.broken();
}

std::size_t ClusterLimiter::living(std::size_t machine) const {
  return world_.stopped(machine) ? (machine + 1) % scenario_.nodes : machine;
}

void ClusterLimiter::ask(const Server& server, Answer answer) {
  ask_with(server, {}, std::move(answer));
}

void ClusterLimiter::ask_with(const Server& server, const node::AcquireRequest& request,
                              Answer answer) {
  const std::size_t wanted = limit_.has_ceilings() ? server.number() : dice_.index(scenario_.nodes);
  Asked asked{.machine = living(wanted),
              .at = now(),
              .route = request.arrival.route,
              .answer = std::move(answer)};
  const std::string key = scenario_.per_key ? std::to_string(server.number()) : "";
  std::optional<node::Decision> decision;
  world_.at_node(asked.machine, [&](node::Node& node, Instant time) {
    const node::Ticket ticket = world_.new_ticket();
    decision = node.acquire(
        {.limit = kLimit, .key = key, .cost = request.cost, .arrival = request.arrival}, ticket,
        time);
    if (!decision) {
      undecided_.emplace(ticket, std::move(asked));
    }
  });
  if (decision) {
    world_.add_to_hash(*decision);
    decided(asked, *decision);
  }
}

void ClusterLimiter::decided(const Asked& asked, const node::Decision& decision) {
  const bool in_time = now() - asked.at < scenario_.deadline * scenario_.work;
  if (decision.admitted() && in_time) {
    asked.answer([this, machine = asked.machine, route = asked.route, slot = decision.reservation](
                     bool ok, double latency) {
      finish(machine, slot,
             {.outcome = ok ? bucket::Outcome::kOk : bucket::Outcome::kOverload,
              .latency = adapt::to_duration(latency),
              .route = route});
    });
    return;
  }
  if (decision.admitted()) {
    finish(asked.machine, decision.reservation,
           {.outcome = bucket::Outcome::kIgnore, .route = asked.route});
  }
  // Like the client packages, these clients go ahead when nothing was decided.
  const bool undecided =
      decision.verdict == node::Verdict::kNoRights || decision.verdict == node::Verdict::kUncertain;
  asked.answer(undecided && in_time ? Report([](bool, double) {}) : Report());
}

void ClusterLimiter::finish(std::size_t machine, const node::ReservationId& slot,
                            node::Completion ended) {
  if (limit_.has_ceilings()) {
    return report_in_batch(machine, ended);
  }
  world_.at_node(living(machine), [&](node::Node& node, Instant time) {
    if (limit_.has_slots()) {
      node.settle_reservation({.id = slot, .outcome = ended.outcome}, world_.new_ticket(), time);
    } else {
      node.report(kLimit, {&ended, 1}, time);
    }
  });
}

void ClusterLimiter::report_in_batch(std::size_t machine, node::Completion ended) {
  Batch& open = batches_[machine];
  if (open.ended.empty()) {
    open.due = now() + kBatchEvery;
    after(kBatchEvery, [this, machine] {
      const std::vector<node::Completion> batch = std::exchange(batches_[machine].ended, {});
      world_.at_node(machine,
                     [&](node::Node& node, Instant time) { node.report(kLimit, batch, time); });
    });
  }
  if (ended.route.is_named()) {
    ended.age = ended.latency + adapt::to_duration(open.due - now());
  }
  open.ended.push_back(ended);
}

void ClusterLimiter::sampled(const Server& server, const adapt::ServiceLoad& load) {
  world_.sample_server(server.number(), load);
}

void ClusterLimiter::crash_leader() {
  world_.crash_leader(kOnlyShard);
}

std::optional<adapt::Status> ClusterLimiter::status() {
  std::optional<adapt::Status> found;
  if (const auto leader = world_.leader(kOnlyShard)) {
    world_.at_node(*leader, [&](node::Node& node, Instant time) {
      for (const node::AdaptStatus& one : node.replicas().at(kOnlyShard)->adapting(time)) {
        found = one.lowest;
      }
    });
  }
  return found;
}

}  // namespace brigade::sim::adaptive
