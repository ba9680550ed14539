#include "sim/servers/command.h"

#include <cstdio>
#include <map>
#include <string>

#include "sim/servers/contenders.h"
#include "sim/servers/plot.h"
#include "sim/servers/promises.h"

namespace brigade::sim::servers {
namespace {

constexpr int kBroken = 10;

// Sums of the goodputs of some phases.
struct Row {
  int phases = 0;
  double oracle = 0;
  double central = 0;
  double fixed = 0;
  double brigade = 0;

  void add(const Contest& contest, std::size_t phase) {
    ++phases;
    oracle += goodput(contest.oracle.phases[phase]);
    central += goodput(contest.central.phases[phase]);
    fixed += goodput(contest.fixed.phases[phase]);
    brigade += goodput(contest.brigade.phases[phase]);
  }
  void print(const std::string& name) const {
    std::printf("%-32s %6d %8.1f %8.1f %8.1f\n", name.c_str(), phases, 100 * central / oracle,
                100 * fixed / oracle, 100 * brigade / oracle);
  }
};

void print_trace(const Farm& farm, const Record& record) {
  for (std::size_t i = 0; i < record.phases.size(); ++i) {
    const Phase& phase = farm.phases[i];
    std::printf("phase %zu: %s; percent in time, and admitted/offered of each server\n%8s", i,
                phase.name(), "can do");
    for (std::size_t server = 0; server < farm.workers.size(); ++server) {
      std::printf(" %4.0f     ", farm.capacity(server) / phase.slowdown_of(server));
    }
    for (const Second& second : record.phases[i]) {
      std::printf("\n%8.0f", 100 * goodput({&second, 1}));
      for (const Second::AtServer& server : second.servers) {
        std::printf(" %4.0f/%-4.0f", server.admitted, server.offered);
      }
    }
    std::printf("\n");
  }
}

}  // namespace

void declare(CLI::App& command, Options& options) {
  command.add_option("--first", options.first, "first seed");
  command.add_option("--seeds", options.seeds, "how many")->check(CLI::PositiveNumber);
  command.add_option("--may-miss", options.may_miss,
                     "so many seeds may shed load badly; none may exceed the limit");
  command.add_flag("--trace", options.trace, "what each server admits in every second");
  command.add_flag("--plot", options.plot, "an SVG image of five servers, in place of the seeds");
}

int run(const Options& options) {
  if (options.plot) {
    const Farm farm = chart_farm();
    std::fputs(plot(farm, Contest(farm)).c_str(), stdout);
    return 0;
  }
  int code = 0;
  std::uint64_t missed = 0;
  Row all;
  std::map<std::string, Row> rows;
  for (std::uint64_t seed = options.first; seed < options.first + options.seeds; ++seed) {
    const Farm farm = draw_farm(seed);
    const Contest contest(farm);
    if (options.trace) {
      print_trace(farm, contest.brigade);
    }
    std::printf("seed %s: central %.0f, fixed %.0f, Brigade %.0f; %s; hash %llx\n",
                std::to_string(seed).c_str(), contest.score(contest.central),
                contest.score(contest.fixed), contest.score(contest.brigade),
                farm.describe().c_str(), static_cast<unsigned long long>(contest.brigade.hash));
    if (const std::string wrong = broken_promise(farm, contest.brigade); !wrong.empty()) {
      std::printf("BROKEN: %s\n", wrong.c_str());
      if (++missed > options.may_miss || !broken_guarantee(farm, contest.brigade).empty()) {
        code = kBroken;
      }
    }
    std::fflush(stdout);
    for (std::size_t i = 1; i < contest.brigade.phases.size(); ++i) {
      all.add(contest, i);
      rows[farm.phases[i].name() + std::string(farm.reports ? "" : ", no reports")].add(contest, i);
    }
  }
  std::printf("\nanswers in time, in percent of the oracle's\n%-32s %6s %8s %8s %8s\n", "",
              "phases", "central", "fixed", "Brigade");
  for (const auto& [name, row] : rows) {
    row.print(name);
  }
  all.print("all");
  return code;
}

}  // namespace brigade::sim::servers
