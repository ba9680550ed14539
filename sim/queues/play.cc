// Runs a plan's workers and phases on a simulated cluster.
#include <array>
#include <functional>
#include <map>
#include <set>
#include <utility>

#include "adapt/round.h"
#include "sim/adaptive/dice.h"
#include "sim/cluster/world.h"
#include "sim/queues/plan.h"
#include "wire/store_codec.h"

namespace brigade::sim::queues {
namespace {

using node::Decision;

constexpr double kForming = 5;
constexpr double kLingering = 0.5;  // of a process that has drained
constexpr std::int64_t kFullHourMs = 1'772'020'800'000;
constexpr std::array<const char*, kKeyCount> kKeys{"ann", "bob", "cy", "di", "ed", "flo"};

class Play {
 public:
  Play(const Plan& plan, node::Bug bug)
      : plan_(plan),
        limits_(plan.limits),
        dice_(~plan.seed),
        world_({.machines = plan.nodes,
                .founders = plan.nodes - plan.guests,
                .shards = plan.shards,
                .seed = plan.seed,
                .key_seed = {.one_owner = plan.seed % 3 != 0},
                .bms_term = base::seconds(plan.rotates ? 3 : 0),
                .looks_every = 4096,
                .faults = {},
                .bug = bug,
                .guests = plan.guests},
               codec_),
        start_(world_.now() + adapt::to_duration(2 * kForming)) {}

  Record run() {
    world_.listen([this](const node::Actions& actions) {
      for (const node::Answer& answer : actions.answers) {
        answered(answer.ticket, answer.decision);
      }
      for (const node::SettleAnswer& answer : actions.settled) {
        settled(answer.ticket, answer.reply);
      }
      for (const node::AdminAnswer& answer : actions.admin) {
        answered(answer.ticket, {});
      }
    });
    show_wall_clocks();
    at(-kForming, [this] { world_.ask(0, node::PutLimits{.limits = limits_}); });
    for (const Worker& worker : plan_.workers) {
      at(dice_.exponential(worker.rest), [this, &worker] { ask(worker, worker.node); });
    }
    record_.confirmed.resize(plan_.phases.size(), kNever);
    for (std::size_t i = 0; i < plan_.phases.size(); ++i) {
      at(plan_.phases[i].at, [this, i] { begin(plan_.phases[i], record_.confirmed[i]); });
    }
    world_.run(start_);
    const std::uint64_t before = world_.totals().messages;
    world_.run(start_ + adapt::to_duration(plan_.seconds));
    record_.messages = world_.totals().messages - before;
    record_.hash = world_.totals().hash;
    record_.broken = world_.broken();
    return std::move(record_);
  }

 private:
  using Then = std::function<void(const Decision&)>;
  using Input = std::function<std::optional<Decision>(node::Node&, node::Ticket, Instant)>;

  [[nodiscard]] double now() const { return adapt::to_seconds(world_.now() - start_); }
  void at(double time, std::function<void()> act) {
    world_.at(world_.now() + adapt::to_duration(time - now()), std::move(act));
  }
  [[nodiscard]] std::int64_t wall_ms() const {
    return kFullHourMs + std::llround(1000 * (now() - kHourEnds));
  }
  void show_wall_clocks() {
    world_.set_wall_clocks(std::vector(plan_.nodes, wall_ms()));
    at(now() + 1, [this] { show_wall_clocks(); });
  }
  [[nodiscard]] const char* key_of(const Part& part) const {
    return limits_[part.limit].per_key ? kKeys.at(part.key) : "";
  }

  // `then` gets the answer, or no decision if the node is down or crashes.
  void send(std::size_t machine, const Input& input, Then then) {
    const node::Ticket ticket = world_.new_ticket();
    open_[ticket] = {machine, std::move(then)};
    std::optional<Decision> decision = Decision{.verdict = node::Verdict::kUncertain};
    world_.at_node(machine,
                   [&](node::Node& node, Instant time) { decision = input(node, ticket, time); });
    if (decision) {
      world_.add_to_hash(*decision);
      answered(ticket, *decision);
    }
  }
  void answered(node::Ticket ticket, const Decision& decision) {
    if (auto open = open_.extract(ticket)) {
      // The node may be in the middle of a turn.
      world_.at(world_.now(), [then = open.mapped().second, decision] { then(decision); });
    }
  }

  void settled(node::Ticket ticket, const node::SettleReply& reply) {
    if (const auto part = settling_.extract(ticket)) {
      record_.calls[part.mapped().first].refunded[part.mapped().second] =
          reply.refunded.as_double();
    }
  }

  // From the end of its process in a planned restart until it is ready again.
  bool is_restarting(std::size_t machine) {
    if (!restarting_.contains(machine)) {
      return false;
    }
    bool is_away = true;
    world_.at_node(machine, [&](node::Node& node, Instant time) {
      is_away = !node.draining() && !node.not_ready_because(time).empty();
      if (!is_away && !node.draining()) {
        restarting_.erase(machine);
      }
    });
    return is_away || world_.stopped(machine);
  }

  void ask(const Worker& worker, std::size_t machine) {
    record_.calls.push_back({.worker = &worker, .node = machine, .asked = now()});
    send_call(record_.calls.size() - 1);
  }

  void send_call(std::size_t number) {
    Call& call = record_.calls[number];
    call.node = (call.node + (is_restarting(call.node) ? 1 : 0)) % plan_.nodes;
    const Worker& worker = *call.worker;
    const double waited = now() - call.asked;
    std::vector<node::AcquireRequest> requests;
    requests.reserve(worker.parts.size());
    for (const Part& part : worker.parts) {
      requests.push_back({.limit = limits_[part.limit].name,
                          .key = key_of(part),
                          .cost = Tokens::whole(part.cost),
                          .wait = adapt::to_duration(worker.wait - waited),
                          .priority = worker.is_low ? "low" : "",
                          .reserve = worker.refunds,
                          .id = {},
                          .waited = adapt::to_duration(waited)});
    }
    send(
        call.node,
        [&](node::Node& node, node::Ticket ticket, Instant time) {
          return requests.size() == 1 ? node.acquire(requests.front(), ticket, time)
                                      : node.acquire_all(requests, ticket, time);
        },
        [this, number](const Decision& decision) { go_on(number, decision); });
  }

  void go_on(std::size_t number, const Decision& decision) {
    Call& call = record_.calls[number];
    if (decision.verdict == node::Verdict::kDraining ||
        (decision.verdict == node::Verdict::kUncertain && plan_.outlives_crashes)) {
      call.node = (call.node + 1) % plan_.nodes;
      call.moved = now();
      return at(now() + plan_.reconnecting, [this, number] { send_call(number); });
    }
    const Worker& worker = *call.worker;
    call.answered = now();
    call.refunded.resize(worker.parts.size());
    call.verdict = decision.verdict;
    call.reason = decision.why();
    const bool is_decided = decision.admitted() || decision.refused();
    const std::size_t next = is_decided ? worker.node : (call.node + 1) % plan_.nodes;
    const double busy = decision.admitted() ? worker.work : 0.05;
    at(now() + busy + dice_.exponential(worker.rest), [this, &worker, next] { ask(worker, next); });
    record_.admissions += decision.admitted() ? 1 : 0;
    for (std::size_t i = 0; decision.admitted() && i < worker.parts.size(); ++i) {
      const node::SettleRequest end{
          .id = (decision.each.empty() ? decision : decision.each[i]).reservation,
          .actual = Tokens::whole(worker.refunds ? 0 : worker.parts[i].cost)};
      if (end.id.sequence != 0) {
        at(now() + worker.work, [this, end, number, i, machine = call.node] {
          world_.at_node(machine, [&](node::Node& node, Instant time) {
            const node::Ticket ticket = world_.new_ticket();
            settling_[ticket] = {number, i};
            if (const auto reply = node.settle_reservation(end, ticket, time)) {
              settled(ticket, *reply);
            }
          });
        });
      }
    }
  }

  void crash(std::size_t machine, double until) {
    world_.crash(machine);
    for (const auto& [ticket, open] : std::map(open_)) {
      if (open.first == machine) {
        answered(ticket, {.verdict = node::Verdict::kUncertain});
      }
    }
    at(until, [this, machine] { world_.restart(machine); });
  }

  void begin(const Phase& phase, double& confirmed) {
    const double until = phase.at + phase.lasts;
    bucket::LimitSpec& spec = limits_[phase.target % limits_.size()];
    const Then confirm = [this, &confirmed](const Decision&) { confirmed = now(); };
    const auto command = [&](const node::AdminRequest& request) {
      const Input input = [&](node::Node& node, node::Ticket ticket, Instant time) {
        node.admin(request, ticket, time);
        return std::nullopt;
      };
      send(0, input, confirm);
    };
    switch (phase.kind) {
      case Phase::kCalm:
        return;
      case Phase::kRaise:
        spec.set_rate(
            {.amount = spec.declared.amount.scaled(kRaisedBy, 1), .period = spec.declared.period});
        return command(node::PutLimits{.limits = {spec}});
      case Phase::kPause: {
        const node::PauseRequest pause{.limit = spec.name,
                                       .key = key_of({.limit = phase.target}),
                                       .lasts = adapt::to_duration(phase.lasts)};
        return send(0, std::bind_front(&Play::pause, pause), confirm);
      }
      case Phase::kBlock: {
        node::Override block{.limit = spec.name, .node = {}, .rule = {}, .key = kKeys[0]};
        block.rule.terms.emplace().rate = {.amount = {}, .period = base::seconds(1)};
        block.rule.expires_ms = wall_ms() + std::llround(1000 * phase.lasts);
        return command(node::PutOverride{block});
      }
      case Phase::kDrain:
        if (plan_.restarts) {
          restarting_.insert(phase.target);
          world_.stop(phase.target, adapt::to_duration(kLingering));
          return at(until, [this, &phase] { world_.start_again(phase.target); });
        }
        world_.drain(phase.target, false);
        return at(until, [this, &phase] { world_.drain(phase.target, true); });
      case Phase::kCrashLeader: {
        const node::ShardId shard(static_cast<std::uint32_t>(phase.target));
        return crash(world_.leader(shard).value_or(0), until);
      }
      case Phase::kCrash:
        return crash(phase.target, until);
      case Phase::kLoss:
        world_.set_weather({.loss_permille = 100, .double_permille = 100});
        return at(until, [this] { world_.set_weather({}); });
    }
  }
  static std::optional<Decision> pause(const node::PauseRequest& request, node::Node& node,
                                       node::Ticket ticket, Instant time) {
    return node.pause(request, ticket, time);
  }

  const Plan& plan_;
  std::vector<bucket::LimitSpec> limits_;
  adaptive::Dice dice_;
  const wire::StoreCodec codec_{};
  World world_;
  TimePoint start_;
  std::map<node::Ticket, std::pair<std::size_t, Then>> open_;             // and their machines
  std::map<node::Ticket, std::pair<std::size_t, std::size_t>> settling_;  // call and part
  std::set<std::size_t> restarting_;
  Record record_;
};

}  // namespace

Record play(const Plan& plan, node::Bug bug) {
  return Play(plan, bug).run();
}

}  // namespace brigade::sim::queues
