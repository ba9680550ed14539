#include "sim/adaptive/command.h"

#include <algorithm>
#include <cmath>
#include <cstdio>
#include <optional>
#include <span>
#include <utility>
#include <vector>

#include "adapt/round.h"
#include "sim/adaptive/contenders.h"
#include "sim/adaptive/plot.h"

namespace brigade::sim::adaptive {
namespace {

constexpr int kBroken = 10;

struct Column {
  const char* name;
  Contender contender;
  double Targets::* target;
};

std::vector<Column> adaptive_columns(const Options& options) {
  std::vector<Column> columns = {
      {"slots", options.quick ? Contender::kQuickSlots : Contender::kSlots, &Targets::slots},
      {"rate", options.quick ? Contender::kQuickRate : Contender::kRate, &Targets::rate}};
  std::erase_if(columns, [&](const Column& one) {
    return !options.only.empty() && options.only != one.name;
  });
  return columns;
}

bool applies(const Column& column, const Scenario& scenario) {
  return column.contender != Contender::kRate || !scenario.per_key;
}

// Empty if an invariant broke, which it prints.
std::optional<Score> mean_score(const Scenario& scenario, Contender contender, std::uint64_t first,
                                std::uint64_t seeds) {
  Score mean;
  for (std::uint64_t seed = first; seed < first + seeds; ++seed) {
    const Score score = run_trial(scenario, contender, seed);
    if (!score.broken.empty()) {
      std::printf("\nBROKEN: %s, seed %s: %s\n", scenario.name.c_str(),
                  std::to_string(seed).c_str(), score.broken.c_str());
      return std::nullopt;
    }
    for (double Score::* figure : {&Score::goodput, &Score::p99, &Score::failed}) {
      mean.*figure += score.*figure / static_cast<double>(seeds);
    }
  }
  return mean;
}

int print_rows(const std::vector<Scenario>& scenarios, const Options& options) {
  std::printf(
      "goodput: answers in time, in percent of what the service could have served\n"
      "p99: of admitted requests, in unloaded latencies; failed: percent of them\n"
      "%-31s %6s %6s",
      "", "oracle", "fixed");
  for (const Column& column : adaptive_columns(options)) {
    std::printf(" | %6s %-10s %4s %6s", column.name, "target", "p99", "failed");
  }
  for (const Scenario& scenario : scenarios) {
    std::printf("\n%-31s", scenario.name.c_str());
    for (const Contender yardstick : {Contender::kOracle, Contender::kFixed}) {
      std::printf(" %6.1f", mean_score(scenario, yardstick, options.first, options.seeds)->goodput);
    }
    for (const Column& column : adaptive_columns(options)) {
      if (!applies(column, scenario)) {
        continue;
      }
      const auto score = mean_score(scenario, column.contender, options.first, options.seeds);
      if (!score) {
        return kBroken;
      }
      const double target = scenario.targets.*column.target;
      const std::string verdict =
          std::to_string(std::lround(target)) + (score->goodput >= target ? " met" : " MISSED");
      std::printf(" | %6.1f %-10s %4.1f %6.1f", score->goodput, target > 0 ? verdict.c_str() : "-",
                  score->p99, score->failed);
      std::fflush(stdout);
    }
  }
  std::printf("\n");
  return 0;
}

// One line for each of the worst tenth, with what `--trace` does not show.
void print_worst(const std::vector<std::pair<double, std::uint64_t>>& sorted) {
  for (const auto& [goodput, number] : std::span(sorted).first((sorted.size() + 9) / 10)) {
    const Scenario world = random_scenario(number);
    std::printf(
        "  world %-6s %5.1f: %3zu workers, %4.0f ms, sigma %.1f, deadline %2.0fx, thrashing %.2f, "
        "errors %.3f, %zu retries\n",
        std::to_string(number).c_str(), goodput, world.workers, 1000 * world.work, world.sigma,
        world.deadline, world.thrashing, world.errors, world.retries);
  }
}

int print_random_worlds(const Options& options) {
  std::printf(
      "goodput in percent of the oracle's; `--random 1 --first WORLD --trace` shows a world\n"
      "targets for the mean and the tenth percentile: slots 96 and 92, rate 90 and 75\n"
      "%-6s %6s %17s %6s %22s\n",
      "", "mean", "tenth percentile", "worst", "median p99 / oracle's");
  for (const Column& column : adaptive_columns(options)) {
    std::vector<std::pair<double, std::uint64_t>> goodputs;  // with the world's number
    std::vector<double> tails;
    double sum = 0;
    for (std::uint64_t number = options.first; number < options.first + options.random; ++number) {
      const Scenario world = random_scenario(number);
      const Score oracle = run_trial(world, Contender::kOracle, number);
      const auto score = mean_score(world, column.contender, number, 1);
      if (!score) {
        return kBroken;
      }
      sum += goodputs.emplace_back(100 * score->goodput / oracle.goodput, number).first;
      tails.push_back(score->p99 / oracle.p99);
    }
    std::ranges::sort(goodputs);
    std::ranges::sort(tails);
    std::printf("%-6s %6.1f %17.1f %6.1f %22.2f\n", column.name,
                sum / static_cast<double>(goodputs.size()), goodputs[goodputs.size() / 10].first,
                goodputs.front().first, tails[tails.size() / 2]);
    print_worst(goodputs);
    std::fflush(stdout);
  }
  return 0;
}

void print_trace(const Scenario& scenario, const Column& column, std::uint64_t seed) {
  std::printf("%s: %s\n%8s %9s %9s %9s %-9s %10s %11s %9s\n", scenario.name.c_str(), column.name,
              "time s", "capacity", "in time", "limit", "reason", "latency ms", "unloaded ms",
              "overload");
  for (const Moment& moment : run_trial(scenario, column.contender, seed).moments) {
    const adapt::Status status = moment.status.value_or(adapt::Status());
    const std::string reason(moment.status ? adapt::to_text(status.reason) : "-");
    std::printf("%8.1f %9.1f %9.1f %9.1f %-9s %10.1f %11.1f %9.2f\n", moment.end, moment.capacity,
                moment.in_time, status.limit, reason.c_str(), 1000 * moment.latency,
                1000 * adapt::to_seconds(status.unloaded_latency), status.overload_part);
  }
}

}  // namespace

void declare(CLI::App& command, Options& options) {
  command.add_option("--rows", options.rows, "only those whose name contains this");
  CLI::Option* const random = command.add_option("--random", options.random,
                                                 "this many random worlds in place of the rows");
  command.add_flag("--quick", options.quick, "only the controllers, without a cluster")
      ->needs(random);
  command.add_option("--first", options.first, "first seed, or first random world");
  command.add_option("--seeds", options.seeds, "the mean of this many seeds")
      ->check(CLI::Range(1, 1000));
  command.add_option("--only", options.only, "what adapts")
      ->check(CLI::IsMember({"slots", "rate"}));
  command.add_flag("--list", options.list, "only the names");
  command.add_flag("--trace", options.trace, "how the limit moves in the first row or world");
  command.add_flag("--plot", options.plot, "an SVG image of the first row or world, with slots");
}

int run(const Options& options) {
  std::vector<Scenario> scenarios = all_scenarios();
  std::erase_if(scenarios,
                [&](const Scenario& scenario) { return !scenario.name.contains(options.rows); });
  if (scenarios.empty()) {
    std::fprintf(stderr, "no row has this in its name: see --list\n");
    return 2;
  }
  const Scenario first = options.random > 0 ? random_scenario(options.first) : scenarios.front();
  if (options.list) {
    for (const Scenario& scenario : scenarios) {
      std::printf("%s\n", scenario.name.c_str());
    }
  } else if (options.plot) {
    const std::string image = plot(run_trial(first, Contender::kSlots, options.first).moments,
                                   run_trial(first, Contender::kFixed, options.first).moments);
    std::fputs(image.c_str(), stdout);
  } else if (options.trace) {
    for (const Column& column : adaptive_columns(options)) {
      if (applies(column, first)) {
        print_trace(first, column, options.first);
      }
    }
  } else {
    return options.random > 0 ? print_random_worlds(options) : print_rows(scenarios, options);
  }
  return 0;
}

}  // namespace brigade::sim::adaptive
