#include "sim/queues/command.h"

#include <array>
#include <cstdio>

#include "bucket/limit_kind.h"
#include "sim/cluster/campaign.h"
#include "sim/queues/plan.h"

namespace brigade::sim::queues {
namespace {

void print_trace(const Plan& plan, const Record& record) {
  constexpr std::array kKinds{"spread", "in-memory", "slow", "strict", "slots"};
  constexpr std::array kPhases{"calm",  "raise",          "pause", "block",
                               "drain", "leader crashes", "crash", "loss"};
  std::printf("%zu nodes, %u shards%s%s\n", plan.nodes, plan.shards,
              plan.rotates ? ", rotated" : "", plan.restarts ? ", restarted" : "");
  for (const bucket::LimitSpec& spec : plan.limits) {
    std::printf("%s: %s, %.0f/%s, burst %.0f, %u slots, room for %u, floor %.0f\n",
                spec.name.c_str(), kKinds.at(static_cast<std::size_t>(bucket::kind_of(spec))),
                spec.declared.amount.as_double(), spec.has_windows() ? "window" : "s",
                spec.burst.as_double(), spec.in_flight, spec.queue.max_waiting,
                spec.adapt.min_rate.amount.as_double());
  }
  for (const auto& [kind, at, lasts, target] : plan.phases) {
    std::printf("at %.0f: %s %zu for %.3f\n", at, kPhases.at(kind), target, lasts);
  }
  for (const Call& call : record.calls) {
    const Worker& worker = *call.worker;
    std::printf("call %td: %.4f to %.4f, node %zu, wait %.2f,", &call - record.calls.data(),
                call.asked, call.answered, call.node, worker.wait);
    for (const Part& part : worker.parts) {
      std::printf(" %d of limit%zu/%zu", static_cast<int>(part.cost), part.limit, part.key);
    }
    const std::string answer(call.verdict == node::Verdict::kAdmitted  ? "admitted"
                             : call.verdict == node::Verdict::kRefused ? to_text(call.reason)
                                                                       : "undecided");
    std::printf("%s%s: %s\n", worker.is_low ? ", low" : "", worker.refunds ? ", refunded" : "",
                answer.c_str());
  }
}

}  // namespace

void declare(CLI::App& command, Options& options) {
  command.add_option("--first", options.first, "first seed");
  command.add_option("--seeds", options.seeds, "how many")->check(CLI::PositiveNumber);
  command.add_option("--bug", options.bug, "inject one of those that `bugs` lists")
      ->check([](const std::string& name) { return bug_named(name) ? "" : "no such bug"; });
  command.add_flag("--trace", options.trace, "the limits, the phases and every call");
}

int run(const Options& options) {
  constexpr int kBroken = 10;
  int code = 0;
  for (std::uint64_t seed = options.first; seed < options.first + options.seeds; ++seed) {
    const Plan plan = draw_plan(seed);
    const Record record = play(plan, bug_named(options.bug).value_or(node::Bug::kNone));
    if (options.trace) {
      print_trace(plan, record);
    }
    const auto [broken, latest] = judge(plan, record);
    std::printf("seed %s: %s of %zu calls admitted, at most %.0f ms late, hash %llx%s%s\n",
                std::to_string(seed).c_str(), std::to_string(record.admissions).c_str(),
                record.calls.size(), 1000 * latest, static_cast<unsigned long long>(record.hash),
                broken.empty() ? "" : "; BROKEN: ", broken.c_str());
    std::fflush(stdout);
    code = broken.empty() ? code : kBroken;
  }
  return code;
}

}  // namespace brigade::sim::queues
