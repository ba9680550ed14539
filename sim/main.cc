// brigade-sim: deterministic worlds with a checker. Exit codes: 0 held, 10 the guarantee broke,
// 11 no progress after the faults ended, 12 the same seed gave two different runs, 2 usage.
#include <algorithm>
#include <cstdint>
#include <cstdio>
#include <map>
#include <string>
#include <utility>
#include <vector>

#include <CLI/CLI.hpp>

#include "base/coverage.h"
#include "sim/adaptive/command.h"
#include "sim/cluster/campaign.h"
#include "sim/cluster/few_tokens.h"
#include "sim/cluster/loads_command.h"
#include "sim/cluster/prediction_command.h"
#include "sim/mix/command.h"
#include "sim/policies/policies_command.h"
#include "sim/queues/command.h"
#include "sim/raft/command.h"
#include "sim/servers/command.h"
#include "sim/traffic_command.h"

namespace {

using brigade::sim::SeedRun;

struct ClusterOptions {
  SeedRun seed_run;
  brigade::sim::mix::Options mix = {.seeds = 10};
  bool mixed = false;
  std::map<std::string, bool> workloads;  // by flag
  std::vector<std::string> features;
  std::string bug;
};

// A flag of `cluster`, and a preset of the mixed world. Alone, it runs its own world if it has one.
struct Workload {
  const char* flag;
  bool SeedRun::* own_world;          // null: it has none
  std::vector<std::string> features;  // none: the mixed world lacks this workload
  const char* help;
};
const std::vector<Workload> kWorkloads{
    {"--reserve",
     &SeedRun::reserve,
     {"reserve", "several"},
     "clients reserve and settle, and ask for several limits at once"},
    {"--slow",
     &SeedRun::slow,
     {"changes", "crashes"},
     "keys that are logged ahead, of a limit that changes"},
    {"--changes",
     &SeedRun::changes,
     {"changes", "deletes"},
     "bursts go up and down, limits are deleted and declared anew"},
    {"--keys",
     &SeedRun::keys,
     {"keys", "plans", "overrides", "blocks", "resets"},
     "keys get terms of their own and lose them, buckets are reset"},
    {"--classes", &SeedRun::classes, {"priorities"}, "requests of three priority classes"},
    {"--windows",
     &SeedRun::windows,
     {"windows", "zones", "clocks"},
     "quotas of calendar windows, under clocks that jump"},
    {"--charges",
     &SeedRun::charges,
     {"charges"},
     "costs that are known afterwards are taken below zero"},
    {"--quotas", &SeedRun::quotas, {}, "proxies admit by themselves what they are assigned"},
    {"--prices",
     &SeedRun::prices,
     {"adapt", "one_bucket"},
     "rates adapt, with factors set at random"},
    {"--backup", &SeedRun::backup, {"backups"}, "a backup is restored into a second cluster"},
    {"--allowance",
     nullptr,
     {"slow", "hot", "crowds", "crashes"},
     "the mixed world, with many slow keys and crashes"},
    {"--slots",
     nullptr,
     {"slots", "waits", "hot", "crashes"},
     "the mixed world, with overloaded limits with in_flight"},
    {"--patterns",
     nullptr,
     {"patterns", "plans", "changes", "crashes"},
     "the mixed world, with patterns and plans that change"},
    {"--bans", nullptr, {"bans", "crashes", "hot"}, "the mixed world, with bans"},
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
  if (totals.reserved_from > brigade::base::Tokens{}) {
    std::printf("  classes: admitted %.0f of those with a reserve, W-part <= %.3f\n",
                totals.reserved_from.as_double(), totals.worst_class.as_double());
  }
}

std::vector<Workload> chosen_workloads(const ClusterOptions& options) {
  std::vector<Workload> chosen = kWorkloads;
  std::erase_if(chosen, [&](const Workload& one) { return !options.workloads.at(one.flag); });
  return chosen;
}

std::string flags_of(const ClusterOptions& options) {
  std::string flags = options.mix.draw.calm ? " --calm" : "";
  for (const Workload& workload : chosen_workloads(options)) {
    flags += std::string(" ") + workload.flag;
  }
  flags += options.seed_run.members ? " --members" : "";
  flags += options.seed_run.guests ? " --guests" : "";
  flags += options.seed_run.stops ? " --stops" : "";
  for (const std::string& feature : options.features) {
    flags += " --with " + feature;
  }
  return flags + (options.bug.empty() ? "" : " --bug " + options.bug);
}

int run_mixed(const ClusterOptions& options) {
  brigade::sim::mix::Options mix = options.mix;
  mix.bug = options.seed_run.bug;
  mix.flags = flags_of(options);
  brigade::sim::mix::Features& wanted = mix.draw.wanted;
  wanted.insert(options.features.begin(), options.features.end());
  for (const Workload& workload : chosen_workloads(options)) {
    wanted.insert(workload.features.begin(), workload.features.end());
  }
  if (options.seed_run.members) {
    wanted.insert("members");
  }
  if (options.seed_run.stops) {
    wanted.insert("stops");
  }
  if (options.seed_run.guests) {
    wanted.insert("guests");
  }
  return run(mix);
}

int run_cluster(ClusterOptions options) {
  SeedRun& seed_run = options.seed_run;
  if (!options.bug.empty()) {
    const auto bug = brigade::sim::bug_named(options.bug);
    if (!bug) {
      std::fprintf(stderr, "no injected bug is named %s\nknown: %s\n", options.bug.c_str(),
                   brigade::sim::bug_names().c_str());
      return 2;
    }
    seed_run.bug = *bug;
  }
  const std::vector<Workload> chosen = chosen_workloads(options);
  if (chosen.size() == 1 && chosen.front().own_world != nullptr) {
    seed_run.*chosen.front().own_world = true;
  }
  // The members of the backup's two clusters cannot change.
  if (options.mixed || chosen.size() > 1 || (seed_run.backup && seed_run.members) ||
      (seed_run.guests && (seed_run.backup || seed_run.members)) ||
      (chosen.size() == 1 && chosen.front().own_world == nullptr)) {
    return run_mixed(options);
  }
  seed_run.faults = !options.mix.draw.calm;
  seed_run.lasts = brigade::base::seconds(options.mix.draw.seconds);
  const std::uint64_t first = options.mix.first;
  for (std::uint64_t seed = first; seed < first + options.mix.seeds; ++seed) {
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
                  static_cast<unsigned long long>(seed),
                  static_cast<long long>(options.mix.draw.seconds), flags_of(options).c_str());
      return verdict.held ? 11 : 10;
    }
    if (seed == first && brigade::sim::try_cluster(seed_run).totals.hash != totals.hash) {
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

// One line for each injected bug: name|flags|rule.
int print_bugs() {
  for (const brigade::sim::InjectedBug& one : brigade::sim::injected_bugs()) {
    std::printf("%s|%s|%s\n", one.name.c_str(), one.flags != nullptr ? one.flags : "none",
                one.rule);
  }
  return 0;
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
  brigade::sim::mix::Options& mix = cluster.mix;
  command.add_option("--first", mix.first, "first seed");
  command.add_option("--seeds", mix.seeds, "how many seeds");
  command.add_option("--seconds", mix.draw.seconds, "simulated seconds of load per seed");
  command.add_flag("--calm", mix.draw.calm, "no faults");
  CLI::Option* const mixed = command.add_flag(
      "--mix", cluster.mixed, "each seed draws its features, and a model judges every answer");
  command.add_option("--with", cluster.features, "features that every seed has")
      ->delimiter(',')
      ->needs(mixed);
  command.add_option("--story", mix.story, "play the story in this file")->needs(mixed);
  command.add_flag("--shrink", mix.shrink, "print a short story for a seed that fails")
      ->needs(mixed);
  command.add_flag("--trace", mix.trace, "print every step and answer")->needs(mixed);
  command.add_flag("--keep-going", mix.keep_going, "go on after a seed that fails")->needs(mixed);
  command.add_flag("--members", cluster.seed_run.members, "members join, are removed and leave");
  command.add_flag("--guests", cluster.seed_run.guests,
                   "some nodes are guests, with a new id at each start");
  command.add_flag("--stops", cluster.seed_run.stops,
                   "processes are told to stop and started again");
  for (const Workload& workload : kWorkloads) {
    command.add_flag(workload.flag, cluster.workloads[workload.flag], workload.help);
  }
  for (const Workload& workload : kWorkloads) {
    if (!workload.features.empty()) {
      command.get_option("--quotas")->excludes(workload.flag);
    }
  }
  mixed->excludes("--quotas");
  command.add_option("--bug", cluster.bug, "an injected bug that `brigade-sim bugs` lists");
}

}  // namespace

int main(int argc, char** argv) {
  CLI::App app("brigade-sim: the cluster in a deterministic world");
  app.require_subcommand(1);
  ClusterOptions cluster;
  CLI::App* command = app.add_subcommand("cluster", "a whole cluster, W checked after every event");
  declare_cluster(*command, cluster);
  app.add_subcommand("bugs", "the injected bugs of a cluster: name|flags of its world|rule");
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
  brigade::sim::servers::Options servers;
  declare(*app.add_subcommand("servers", "troubled servers behind a balancer"), servers);
  brigade::sim::queues::Options queues;
  declare(*app.add_subcommand("queues", "workers that wait, beside one central queue"), queues);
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
                   : app.got_subcommand("servers")    ? run(servers)
                   : app.got_subcommand("queues")     ? run(queues)
                   : app.got_subcommand("prediction") ? brigade::sim::run(prediction)
                   : app.got_subcommand("bugs")       ? print_bugs()
                   : traffic_command->parsed()        ? brigade::sim::run(traffic)
                   : raft_command->parsed()           ? brigade::sim::run(raft)
                                                      : run_cluster(cluster);
  if (marks) {
    print_marks();
  }
  return code;
}
