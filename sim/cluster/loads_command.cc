#include "sim/cluster/loads_command.h"

#include <algorithm>
#include <chrono>
#include <cstdio>
#include <vector>

#include "sim/cluster/loads.h"

namespace brigade::sim {
namespace {

constexpr std::size_t kFewNodes = 12;  // more take long

std::vector<Load> chosen(const LoadsOptions& options) {
  std::vector<Load> loads;
  for (std::uint64_t i = 1; i <= options.random; ++i) {
    loads.push_back(random_load(i));
  }
  if (loads.empty()) {
    loads = all_loads();
  }
  std::erase_if(loads, [&](const Load& load) {
    const bool fits =
        options.nodes != 0 ? load.nodes == options.nodes : options.all || load.nodes <= kFewNodes;
    return !fits || load.name.find(options.rows) == std::string::npos;
  });
  for (Load& load : loads) {
    load.lasts = options.seconds > 0 ? base::seconds(options.seconds) : load.lasts;
  }
  return loads;
}

double in_seconds(std::chrono::nanoseconds time) {
  return std::chrono::duration<double>(time).count();
}

void print(const Load& load, const LoadResult& mean, double took, bool csv) {
  std::printf(csv ? "\"%s\",%zu,%g,%.1f,%.3f,%.1f,%.3f,%.1f\n"
                  : "%-58s %5zu %5.3g %8.1f%% %8.3f %8.1f%% %8.3f %7.1f\n",
              load.name.c_str(), load.nodes, in_seconds(load.burst), mean.percent, mean.messages,
              load.percent, load.messages, took);
  std::fflush(stdout);
}

// In parts of the rate.
void print_steps(const Load& load, const LoadResult& result, Duration step) {
  const double whole = static_cast<double>(load.rate) * in_seconds(step);
  for (const LoadStep& one : result.steps) {
    std::printf("  %8.3f s  admitted %5.2f r  central %5.2f r  messages %llu\n",
                in_seconds(one.from), one.admitted.as_double() / whole,
                one.central.as_double() / whole, static_cast<unsigned long long>(one.messages));
  }
}

void print_summary(std::vector<double> percents) {
  std::sort(percents.begin(), percents.end());
  std::printf("%zu loads: median %.1f%%, least %.1f%%\n", percents.size(),
              percents[percents.size() / 2], percents.front());
}

}  // namespace

void declare(CLI::App& command, LoadsOptions& options) {
  command.add_option("--rows", options.rows, "only those whose name contains this");
  command.add_option("--nodes", options.nodes, "only those with so many nodes");
  command.add_flag("--all", options.all, "up to 100 nodes, not only few");
  command.add_option("--random", options.random, "so many random loads in place of the table");
  command.add_option("--first", options.first, "first seed");
  command.add_option("--seeds", options.seeds, "the mean of so many seeds")
      ->check(CLI::Range(1, 1000));
  command.add_option("--seconds", options.seconds, "simulated seconds that are measured");
  command
      .add_option("--steps", options.steps, "tells what happens in each of so many milliseconds")
      ->check(CLI::Range(1, 1000));
  command.add_flag("--list", options.list, "only the names");
  command.add_flag("--csv", options.csv, "for programs");
}

int run(const LoadsOptions& options) {
  const std::vector<Load> loads = chosen(options);
  if (loads.empty()) {
    std::fprintf(stderr, "no row is like this: see --list --all\n");
    return 2;
  }
  if (options.csv) {
    std::printf("load,nodes,burst_s,percent,messages,goal_percent,goal_messages,wall_s\n");
  } else if (!options.list) {
    std::printf("%-58s %5s %5s %9s %8s %9s %8s %7s\n", "load (r: rate, b: burst)", "nodes", "b, s",
                "admitted", "messages", "goal", "messages", "took, s");
  }
  const Duration step = base::milliseconds(options.steps);
  std::vector<double> percents;
  for (const Load& load : loads) {
    if (options.list) {
      std::printf("%s\n", load.name.c_str());
      continue;
    }
    const auto began = std::chrono::steady_clock::now();
    LoadResult mean;
    const auto seeds = static_cast<double>(options.seeds);
    for (std::uint64_t seed = options.first; seed < options.first + options.seeds; ++seed) {
      const LoadResult result = run_load(load, seed, step);
      if (!result.broken.empty()) {
        std::printf("BROKEN: %s, %zu nodes, seed %llu: %s\n", load.name.c_str(), load.nodes,
                    static_cast<unsigned long long>(seed), result.broken.c_str());
        return 10;
      }
      if (options.steps > 0) {
        print_steps(load, result, step);
      }
      mean.percent += result.percent / seeds;
      mean.messages += result.messages / seeds;
    }
    print(load, mean, in_seconds(std::chrono::steady_clock::now() - began), options.csv);
    percents.push_back(mean.percent);
  }
  if (!options.csv && !options.list) {
    print_summary(percents);
  }
  return 0;
}

}  // namespace brigade::sim
