#include "sim/policies/policies_command.h"

#include <array>
#include <chrono>
#include <cstdio>

#include "sim/policies/policies.h"

namespace brigade::sim {
namespace {

constexpr std::uint64_t kSeed = 1;
constexpr double kHeld = 1.005;

void print_heads(const std::vector<Policy>& policies, bool csv) {
  if (csv) {
    std::printf("load,nodes,burst_s,policy,percent,worst,messages\n");
    return;
  }
  std::printf(
      "Percent of what one bucket without delay admits; (x): up to x bursts at once, so the "
      "limit was exceeded.\n%-46s %5s %5s",
      "load (r: rate, b: burst)", "nodes", "b, s");
  for (const Policy& policy : policies) {
    std::printf(" %11s", policy.name.c_str());
  }
  std::printf("\n");
}

void print(const Load& load, const Policy& policy, const PolicyResult& result, bool csv) {
  if (csv) {
    std::printf("\"%s\",%zu,%g,%s,%.1f,%.2f,%.3f\n", load.name.c_str(), load.nodes,
                std::chrono::duration<double>(load.burst).count(), policy.name.c_str(),
                result.percent, result.worst, result.messages);
  } else {
    std::array<char, 32> cell{};
    std::snprintf(cell.data(), cell.size(), result.worst > kHeld ? "%.1f (%.1f)" : "%.1f",
                  result.percent, result.worst);
    std::printf(" %11s", cell.data());
  }
  std::fflush(stdout);
}

}  // namespace

void declare(CLI::App& command, PoliciesOptions& options) {
  command.add_option("--rows", options.rows, "only loads whose name contains this");
  command.add_option("--nodes", options.nodes, "3, 5, 32 or 100; more take long")
      ->capture_default_str();
  command.add_flag("--csv", options.csv, "for programs, with messages per admitted request");
}

int run(const PoliciesOptions& options) {
  const std::vector<Policy> policies = all_policies();
  std::vector<double> messages(policies.size());
  std::size_t rows = 0;
  for (const Load& load : all_loads()) {
    if (load.nodes != options.nodes || load.raft_fails ||
        load.name.find(options.rows) == std::string::npos) {
      continue;
    }
    if (rows++ == 0) {
      print_heads(policies, options.csv);
    }
    if (!options.csv) {
      std::printf("%-46s %5zu %5.3g", load.name.c_str(), load.nodes,
                  std::chrono::duration<double>(load.burst).count());
    }
    for (std::size_t i = 0; i < policies.size(); ++i) {
      const PolicyResult result = policies[i].run(load, kSeed);
      if (!result.broken.empty()) {
        std::printf("\nBROKEN: %s, %s\n", policies[i].name.c_str(), result.broken.c_str());
        return 10;
      }
      print(load, policies[i], result, options.csv);
      messages[i] += result.messages;
    }
    std::printf(options.csv ? "" : "\n");
  }
  if (rows == 0) {
    std::fprintf(stderr, "no row is like this: see `brigade-sim loads --list --all`\n");
    return 2;
  }
  if (!options.csv) {
    std::printf("%-58s", "messages per admitted request, on average");
    for (const double sum : messages) {
      std::printf(" %11.2f", sum / static_cast<double>(rows));
    }
    std::printf("\n");
  }
  return 0;
}

}  // namespace brigade::sim
