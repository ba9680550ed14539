#include "sim/cluster/prediction_command.h"

#include <algorithm>
#include <cmath>
#include <cstdio>
#include <filesystem>
#include <map>
#include <utility>
#include <vector>

#include "recording/series.h"
#include "sim/cluster/prediction.h"

namespace brigade::sim {
namespace {

using SeriesByName = std::map<std::string, std::vector<double>>;

base::Result<SeriesByName> read_folder(const std::string& folder) {
  SeriesByName all;
  for (const auto& entry : std::filesystem::directory_iterator(folder)) {
    if (entry.path().filename().string().find(".csv") == std::string::npos) {
      continue;
    }
    auto series = recording::read_series_file(entry.path().string());
    if (!series) {
      return series.error();
    }
    if (*std::max_element(series->values.begin(), series->values.end()) == 0) {
      return base::Error{entry.path().string() + ": every value is 0"};
    }
    for (const std::string& warning : series->report.warnings) {
      std::fprintf(stderr, "%s\n", warning.c_str());
    }
    all[entry.path().stem().string()] = std::move(series->values);
  }
  if (all.empty()) {
    return base::Error{folder + ": no .csv file in it"};
  }
  return all;
}

// Two runs under the same load.
struct RunPair {
  PredictionRun off;
  PredictionRun on;
};

void print_pairs(const std::string& name, const std::vector<RunPair>& pairs) {
  const auto count = static_cast<double>(pairs.size());
  RunPair mean;
  for (const RunPair& pair : pairs) {
    mean.off.percent += pair.off.percent / count;
    mean.on.percent += pair.on.percent / count;
    mean.off.slowed += pair.off.slowed / count;
    mean.on.slowed += pair.on.slowed / count;
    mean.off.messages += pair.off.messages / count;
    mean.on.messages += pair.on.messages / count;
  }
  const double gain = mean.on.percent - mean.off.percent;
  double squares = 0;
  for (const RunPair& pair : pairs) {
    squares += std::pow(pair.on.percent - pair.off.percent - gain, 2);
  }
  const double error = std::sqrt(squares / std::max(1.0, count - 1) / count);
  std::printf("%-36s %7.2f%% %7.2f%% %+7.2f %7.2f %9.2f%% %9.2f%% %9.3f %9.3f\n", name.c_str(),
              mean.off.percent, mean.on.percent, gain, error, mean.off.slowed, mean.on.slowed,
              mean.off.messages, mean.on.messages);
  std::fflush(stdout);
}

// False when the guarantee broke.
bool compare(const PredictionSetting& setting, const SeriesByName& all,
             const PredictionOptions& options) {
  std::vector<RunPair> pairs;
  std::uint64_t seed = 0;
  const SeriesByName none{{"jobs", {}}};
  for (const auto& [name, series] : setting.job_period > base::Duration::zero() ? none : all) {
    std::vector<RunPair> own;
    while (own.size() < options.seeds) {
      ++seed;
      own.push_back({.off = run_prediction(setting, series, seed, false),
                     .on = run_prediction(setting, series, seed, true)});
      if (const std::string broken = own.back().off.broken + own.back().on.broken;
          !broken.empty()) {
        std::printf("BROKEN: %s, %s: %s\n", setting.name.c_str(), name.c_str(), broken.c_str());
        return false;
      }
    }
    if (options.each) {
      print_pairs("  " + name, own);
    }
    pairs.insert(pairs.end(), own.begin(), own.end());
  }
  print_pairs(setting.name, pairs);
  return true;
}

}  // namespace

void declare(CLI::App& command, PredictionOptions& options) {
  command.add_option("FOLDER", options.folder, "with series as CSV t_s,value")
      ->required()
      ->check(CLI::ExistingDirectory);
  command.add_option("--rows", options.rows, "only those whose name contains this");
  command.add_option("--seeds", options.seeds, "runs for each series")->check(CLI::Range(1, 1000));
  command.add_flag("--each", options.each, "also a line for each series");
}

int run(const PredictionOptions& options) {
  std::vector<PredictionSetting> settings = prediction_settings();
  std::erase_if(settings,
                [&](const PredictionSetting& one) { return !one.name.contains(options.rows); });
  const auto all = read_folder(options.folder);
  if (!all || settings.empty()) {
    std::fprintf(stderr, "%s\n", all ? "no row has such a name" : all.error().message.c_str());
    return 2;
  }
  std::printf("%-36s %8s %8s %7s %7s %10s %10s %9s %9s\n", "admitted, of one bucket's", "off", "on",
              "gain", "error", "slowed off", "slowed on", "msgs off", "msgs on");
  const bool held =
      std::all_of(settings.begin(), settings.end(),
                  [&](const PredictionSetting& one) { return compare(one, *all, options); });
  return held ? 0 : 10;
}

}  // namespace brigade::sim
