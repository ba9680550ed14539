#include "sim/raft/command.h"

#include <algorithm>
#include <chrono>
#include <cstdio>

#include "sim/raft/campaign.h"

namespace brigade::sim {
namespace {

std::string raft_bug_names() {
  std::string names;
  for (const auto& [name, bug] : raft_bugs()) {
    names += names.empty() ? std::string(name) : ", " + std::string(name);
  }
  return names;
}

void report(std::uint64_t seed, const RaftVerdict& verdict) {
  constexpr const char* kOutcomes[] = {"held", "BROKEN", "STUCK"};
  const RaftTotals& totals = verdict.totals;
  const auto wide = [](std::uint64_t value) { return static_cast<unsigned long long>(value); };
  std::printf(
      "seed %llu: %s, %llu events, %llu of %llu acknowledged, %llu reads, %llu elections, "
      "%llu conf changes, %llu snapshots, hash %016llx\n",
      wide(seed), kOutcomes[static_cast<std::size_t>(verdict.outcome)], wide(totals.events),
      wide(totals.acknowledged), wide(totals.proposed), wide(totals.reads), wide(totals.elections),
      wide(totals.conf_changes), wide(totals.snapshots), wide(totals.hash));
}

void explain(std::uint64_t seed, const RaftVerdict& verdict, const RaftOptions& options) {
  std::printf("%s\nagain: brigade-sim raft --first %llu --seeds 1 --seconds %lld --bug %s%s\n",
              verdict.why.c_str(), static_cast<unsigned long long>(seed),
              static_cast<long long>(options.seconds), options.bug.c_str(),
              options.calm ? " --calm" : "");
}

}  // namespace

void declare(CLI::App& command, RaftOptions& options) {
  command.add_option("--first", options.first, "first seed");
  command.add_option("--seeds", options.seeds, "how many seeds");
  command.add_option("--seconds", options.seconds, "simulated seconds of faults per seed");
  command.add_option("--bug", options.bug, "an injected bug: " + raft_bug_names());
  command.add_flag("--calm", options.calm, "five replicas, no faults");
  command.add_flag("--quiet", options.quiet, "only the summary and what broke");
}

int run(const RaftOptions& options) {
  const auto bugs = raft_bugs();
  const auto bug = std::find_if(bugs.begin(), bugs.end(),
                                [&](const auto& one) { return one.first == options.bug; });
  if (bug == bugs.end()) {
    std::fprintf(stderr, "no injected bug is named %s\nknown: %s\n", options.bug.c_str(),
                 raft_bug_names().c_str());
    return 2;
  }
  RaftSeedRun seed_run{
      .seed = 0, .bug = bug->second, .lasts = base::seconds(options.seconds), .calm = options.calm};
  const auto began = std::chrono::steady_clock::now();
  std::uint64_t events = 0;
  std::uint64_t runs = 0;
  for (seed_run.seed = options.first; seed_run.seed < options.first + options.seeds;
       ++seed_run.seed) {
    const RaftVerdict verdict = try_raft(seed_run);
    events += verdict.totals.events;
    ++runs;
    if (!options.quiet || verdict.outcome != RaftOutcome::kHeld) {
      report(seed_run.seed, verdict);
      std::fflush(stdout);
    }
    if (verdict.outcome != RaftOutcome::kHeld) {
      explain(seed_run.seed, verdict, options);
      return verdict.outcome == RaftOutcome::kBroken ? 10 : 11;
    }
    if (seed_run.seed == options.first) {
      ++runs;
      if (try_raft(seed_run).totals.hash != verdict.totals.hash) {
        std::printf("seed %llu ran differently the second time\n",
                    static_cast<unsigned long long>(seed_run.seed));
        return 12;
      }
    }
  }
  const double wall =
      std::chrono::duration<double>(std::chrono::steady_clock::now() - began).count();
  std::printf("%llu seeds held, %llu events, %.0f simulated seconds per second\n",
              static_cast<unsigned long long>(options.seeds),
              static_cast<unsigned long long>(events),
              static_cast<double>(runs) * static_cast<double>(options.seconds) / wall);
  return 0;
}

}  // namespace brigade::sim
