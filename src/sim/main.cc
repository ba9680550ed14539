// brigade-sim: deterministic worlds with a checker. Exit codes: 0 held, 10 the guarantee broke,
// 11 no progress after the faults ended, 12 the same seed gave two different runs, 2 usage.
#include <algorithm>
#include <cstdint>
#include <cstdio>
#include <string>
#include <utility>

#include <CLI/CLI.hpp>

#include "base/coverage.h"
#include "sim/adaptive/command.h"
#include "sim/cluster/campaign.h"
#include "sim/cluster/few_tokens.h"
#include "sim/cluster/loads_command.h"
#include "sim/cluster/prediction_command.h"
#include "sim/policies/policies_command.h"
#include "sim/raft/command.h"
#include "sim/traffic_command.h"

namespace {

using brigade::sim::SeedRun;

struct ClusterOptions {
  std::uint64_t first = 1;
  std::uint64_t seeds = 10;
  bool calm = false;
  bool members = false;
  bool reserve = false;
  bool slow = false;
  bool changes = false;
  bool keys = false;
  bool classes = false;
  bool stops = false;
  bool windows = false;
  bool quotas = false;
  bool prices = false;
  bool charges = false;
  bool allowance = false;
  bool slots = false;
  bool backup = false;
  bool bans = false;
  bool patterns = false;
  std::string bug;
  std::int64_t seconds = 30;
};

// What only some worlds have.
void print_parts(const brigade::sim::Totals& totals) {
  if (const auto slow = totals.limits.find("slow"); slow != totals.limits.end()) {
    std::printf("  slow keys: %.0f of %.0f (central %.0f), a leader took at most %.3f with it\n",
                slow->second.admitted.as_double(), slow->second.offered.as_double(),
                slow->second.central.as_double(), totals.worst_loss.as_double());
  }
  if (totals.allowances > 0) {
    std::printf("  allowances: %llu opened, %llu deducted\n",
                static_cast<unsigned long long>(totals.allowances),
                static_cast<unsigned long long>(totals.deductions));
  }
  if (totals.bans > 0) {
    std::printf("  bans: %llu, and %llu requests during them\n",
                static_cast<unsigned long long>(totals.bans),
                static_cast<unsigned long long>(totals.asked_while_banned));
  }
  if (totals.slot_moves > 0) {
    std::printf("  adapted slots: %llu moves\n",
                static_cast<unsigned long long>(totals.slot_moves));
  }
  if (totals.reserved_from > brigade::base::Tokens{}) {
    std::printf("  classes: admitted %.0f of those with a reserve, W-part <= %.3f\n",
                totals.reserved_from.as_double(), totals.worst_class.as_double());
  }
}

std::string flags_of(const ClusterOptions& options) {
  std::string flags;
  for (const auto& [set, flag] : {std::pair{options.calm, " --calm"},
                                  {options.members, " --members"},
                                  {options.reserve, " --reserve"},
                                  {options.slow, " --slow"},
                                  {options.changes, " --changes"},
                                  {options.keys, " --keys"},
                                  {options.classes, " --classes"},
                                  {options.charges, " --charges"},
                                  {options.allowance, " --allowance"},
                                  {options.slots, " --slots"},
                                  {options.backup, " --backup"},
                                  {options.bans, " --bans"},
                                  {options.patterns, " --patterns"},
                                  {options.windows, " --windows"},
                                  {options.quotas, " --quotas"},
                                  {options.prices, " --prices"},
                                  {options.stops, " --stops"}}) {
    flags += set ? flag : "";
  }
  return flags + (options.bug.empty() ? "" : " --bug " + options.bug);
}

SeedRun seed_run_of(const ClusterOptions& options) {
  return {.faults = !options.calm,
          .members = options.members,
          .reserve = options.reserve,
          .slow = options.slow,
          .changes = options.changes,
          .keys = options.keys,
          .classes = options.classes,
          .windows = options.windows,
          .charges = options.charges,
          .quotas = options.quotas,
          .prices = options.prices,
          .stops = options.stops,
          .allowance = options.allowance,
          .slots = options.slots,
          .backup = options.backup,
          .bans = options.bans,
          .patterns = options.patterns,
          .lasts = brigade::base::seconds(options.seconds)};
}

int run_cluster(const ClusterOptions& options) {
  SeedRun seed_run = seed_run_of(options);
  if (!options.bug.empty()) {
    const auto bug = brigade::sim::bug_named(options.bug);
    if (!bug) {
      std::fprintf(stderr, "no injected bug is named %s\nknown: %s\n", options.bug.c_str(),
                   brigade::sim::bug_names().c_str());
      return 2;
    }
    seed_run.bug = *bug;
  }
  for (std::uint64_t seed = options.first; seed < options.first + options.seeds; ++seed) {
    seed_run.seed = seed;
    const auto verdict = brigade::sim::try_cluster(seed_run);
    const auto& totals = verdict.totals;
    brigade::sim::Counted keyed;
    for (const char* limit : {"users", "busy"}) {
      if (const auto found = totals.limits.find(limit); found != totals.limits.end()) {
        keyed.offered += found->second.offered;
        keyed.admitted += found->second.admitted;
        keyed.central += found->second.central;
      }
    }
    std::printf(
        "seed %llu: %s, admitted %.0f of %.0f (central %.0f), W-b <= %.3f, %llu events, hash "
        "%016llx, %llu leaders, keyed %.0f of %.0f (central %.0f, in advance %.0f), refunded "
        "%.0f\n",
        static_cast<unsigned long long>(seed),
        !verdict.held             ? "BROKEN"
        : verdict.stalled.empty() ? "held"
                                  : "STUCK",
        totals.admitted.as_double(), totals.offered.as_double(), totals.central.as_double(),
        totals.worst.as_double(), static_cast<unsigned long long>(totals.events),
        static_cast<unsigned long long>(totals.hash),
        static_cast<unsigned long long>(totals.elections), keyed.admitted.as_double(),
        keyed.offered.as_double(), keyed.central.as_double(), totals.in_advance.as_double(),
        totals.refunded.as_double());
    print_parts(totals);
    std::fflush(stdout);
    if (!verdict.held || !verdict.stalled.empty()) {
      std::printf("%s\nagain: brigade-sim cluster --first %llu --seeds 1 --seconds %lld%s\n",
                  (verdict.held ? verdict.stalled : verdict.broken).c_str(),
                  static_cast<unsigned long long>(seed), static_cast<long long>(options.seconds),
                  flags_of(options).c_str());
      return verdict.held ? 11 : 10;
    }
    if (seed == options.first && brigade::sim::try_cluster(seed_run).totals.hash != totals.hash) {
      std::printf("seed %llu ran differently the second time\n",
                  static_cast<unsigned long long>(seed));
      return 12;
    }
  }
  return 0;
}

// One line for each rare branch: how often it was reached.
void print_marks() {
  for (const auto& [name, hits] : brigade::base::coverage_marks()) {
    std::printf("mark %llu %.*s\n", static_cast<unsigned long long>(hits),
                static_cast<int>(name.size()), name.data());
  }
}

struct FewOptions {
  std::uint64_t seed = 1;
  std::int64_t seconds = 100;
  bool per_key = false;
  bool spread = false;
  std::int64_t cost = 1;
  std::size_t nodes = 5;
};

// What a cluster admits of limits of few tokens, in percent of one bucket without delay.
int run_few(const FewOptions& options) {
  using brigade::base::milliseconds;
  using brigade::bucket::Spread;
  auto limits = brigade::sim::limits_of_few_tokens();
  std::printf("%-12s %-6s %-5s", "arrival", "wait", "load");
  for (auto& limit : limits) {
    limit.per_key = options.per_key;
    limit.spread = options.spread ? Spread::kYes : Spread::kBySize;
    std::printf(" %9s", limit.name.c_str());
  }
  std::printf("\n");
  for (const auto arrival : brigade::sim::kArrivals) {
    for (const auto wait : {milliseconds(0), milliseconds(1000)}) {
      for (const double load : {0.5, 1.2, 3.0}) {
        const auto verdict =
            brigade::sim::run_few_tokens({.arrival = arrival,
                                          .load = load,
                                          .wait = wait,
                                          .cost = brigade::base::Tokens::whole(options.cost),
                                          .lasts = brigade::base::seconds(options.seconds),
                                          .nodes = options.nodes,
                                          .seed = options.seed},
                                         limits);
        std::printf("%-12s %-6s %-5.1f", brigade::sim::name_of(arrival),
                    wait > milliseconds(0) ? "1s" : "no", load);
        for (const auto& limit : limits) {
          const auto& counted = verdict.totals.limits.at(limit.name);
          const double most = std::max(counted.central.as_double(), 1e-6);
          std::printf(" %8.1f%%", 100 * counted.admitted.as_double() / most);
        }
        std::printf("\n");
        std::fflush(stdout);
        if (!verdict.broken.empty()) {
          std::printf("BROKEN: %s\n", verdict.broken.c_str());
          return 10;
        }
      }
    }
  }
  return 0;
}

void declare_cluster(CLI::App& command, ClusterOptions& cluster) {
  command.add_option("--first", cluster.first, "first seed");
  command.add_option("--seeds", cluster.seeds, "how many seeds");
  command.add_option("--seconds", cluster.seconds, "simulated seconds of load per seed");
  command.add_flag("--calm", cluster.calm, "no faults");
  command.add_flag("--members", cluster.members, "members join, are removed and leave");
  command.add_flag("--reserve", cluster.reserve,
                   "clients reserve and settle, and ask for several limits at once");
  command.add_flag("--slow", cluster.slow, "keys that are logged ahead, of a limit that changes");
  command.add_flag("--changes", cluster.changes,
                   "bursts go up and down, limits are deleted and declared anew");
  command.add_flag("--keys", cluster.keys,
                   "keys get terms of their own and lose them, buckets are reset");
  command.add_flag("--classes", cluster.classes, "requests of three priority classes");
  command.add_flag("--windows", cluster.windows,
                   "quotas of calendar windows, under clocks that jump");
  command.add_flag("--charges", cluster.charges,
                   "costs that are known afterwards are taken below zero");
  command.add_flag("--quotas", cluster.quotas,
                   "proxies admit by themselves what they are assigned");
  command.add_flag("--prices", cluster.prices, "rates adapt, with factors set at random");
  command.add_flag("--allowance", cluster.allowance,
                   "many slow keys that spend from allowances, while leaders crash");
  command.add_flag("--slots", cluster.slots, "overloaded limits with in_flight");
  command.add_flag("--backup", cluster.backup, "a backup is restored into a second cluster");
  command.add_flag("--bans", cluster.bans, "keys of every kind of limit are banned");
  command.add_flag("--patterns", cluster.patterns, "patterns and their plans change");
  command.add_flag("--stops", cluster.stops, "processes are told to stop and started again");
  // --slow changes the kind of a limit that --reserve reserves, which ReservationTracker cannot
  // follow.
  command.get_option("--slow")->excludes("--reserve");
  for (const char* workload : {"--members", "--reserve", "--slow", "--changes", "--keys",
                               "--classes", "--windows", "--charges", "--quotas", "--prices"}) {
    command.get_option("--allowance")->excludes(workload);
    command.get_option("--slots")->excludes(workload);
    command.get_option("--backup")->excludes(workload);
    command.get_option("--bans")->excludes(workload);
    command.get_option("--patterns")->excludes(workload);
  }
  command.get_option("--slots")->excludes("--allowance");
  command.get_option("--backup")->excludes("--allowance")->excludes("--slots");
  command.get_option("--bans")->excludes("--allowance")->excludes("--slots")->excludes("--backup");
  for (const char* world : {"--allowance", "--slots", "--backup", "--bans"}) {
    command.get_option("--patterns")->excludes(world);
  }
  command.add_flag("--keep")->description("has no effect; accepted for older scripts");
  command.add_option("--bug,--plant", cluster.bug, "an injected bug: " + brigade::sim::bug_names());
}

}  // namespace

int main(int argc, char** argv) {
  CLI::App app("brigade-sim: the cluster in a deterministic world");
  app.require_subcommand(1);
  ClusterOptions cluster;
  CLI::App* command = app.add_subcommand("cluster", "a whole cluster, W checked after every event");
  declare_cluster(*command, cluster);
  FewOptions few;
  CLI::App* few_command =
      app.add_subcommand("few", "limits of few tokens beside one bucket without delay");
  few_command->add_option("--seed", few.seed, "seed");
  few_command->add_option("--seconds", few.seconds, "simulated seconds of load");
  few_command->add_option("--cost", few.cost, "of each request");
  few_command->add_option("--nodes", few.nodes, "how many")->check(CLI::Range(1, 100));
  few_command->add_flag("--keyed", few.per_key, "one key of a `per: key` limit each");
  few_command->add_flag("--spread,--divided", few.spread, "every node has a share of them");
  brigade::sim::LoadsOptions loads;
  CLI::App* loads_command = app.add_subcommand(
      "loads", "loads that move between nodes or come in bursts, beside one bucket without delay");
  brigade::sim::declare(*loads_command, loads);
  brigade::sim::PoliciesOptions policies;
  const char* const others = "the same loads under other ways to keep many nodes within a limit";
  brigade::sim::declare(*app.add_subcommand("policies", others), policies);
  brigade::sim::adaptive::Options adaptive;
  declare(*app.add_subcommand("adaptive", "limits that adapt to a service's capacity"), adaptive);
  brigade::sim::PredictionOptions prediction;
  const char* const forecasts = "recorded series with and without load forecasts";
  brigade::sim::declare(*app.add_subcommand("prediction", forecasts), prediction);
  brigade::sim::TrafficOptions traffic;
  CLI::App* traffic_command =
      app.add_subcommand("traffic", "what nodes send to each other, by the size of the cluster");
  brigade::sim::declare(*traffic_command, traffic);
  brigade::sim::RaftOptions raft;
  CLI::App* raft_command =
      app.add_subcommand("raft", "one Raft group, every property checked at every step");
  brigade::sim::declare(*raft_command, raft);
  bool marks = false;
  for (CLI::App* one : {command, raft_command}) {
    one->add_flag("--marks", marks, "list the rare branches and how often each was reached");
  }
  try {
    app.parse(argc, argv);
  } catch (const CLI::ParseError& error) {
    return app.exit(error) == 0 ? 0 : 2;
  }
  const int code = few_command->parsed()              ? run_few(few)
                   : loads_command->parsed()          ? brigade::sim::run(loads)
                   : app.got_subcommand("policies")   ? brigade::sim::run(policies)
                   : app.got_subcommand("adaptive")   ? run(adaptive)
                   : app.got_subcommand("prediction") ? brigade::sim::run(prediction)
                   : traffic_command->parsed()        ? brigade::sim::run(traffic)
                   : raft_command->parsed()           ? brigade::sim::run(raft)
                                                      : run_cluster(cluster);
  if (marks) {
    print_marks();
  }
  return code;
}
