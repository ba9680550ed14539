#include "cli/forecast/command.h"

#include <memory>
#include <string>

#include "cli/flags.h"
#include "cli/forecast/backtest.h"
#include "cli/read_flags.h"
#include "cli/table.h"
#include "forecast/models.h"

namespace brigade::forecast {
namespace {

struct Flags {
  std::string file;
  recording::ReadOptions reading;
  BacktestPlan plan;
  bool as_json = false;
};

base::Result<std::string> report(const Flags& flags) {
  const auto series = recording::read_series_file(flags.file, flags.reading);
  if (!series) {
    return series.error();
  }
  cli::tell({.out = {}, .err = cli::reading_notes(series->report, "forecast")});
  const auto result = backtest(*series, flags.plan);
  if (!result) {
    return base::Error{flags.file + ": " + result.error().message};
  }
  const Setting setting{.file = flags.file,
                        .plan = flags.plan,
                        .step_s = series->step_s,
                        .gaps = series->gaps,
                        .skipped_lines = series->report.skipped_lines};
  return flags.as_json ? backtest_json(*result, setting) : backtest_text(*result, setting);
}

}  // namespace

void add_forecast_command(CLI::App& app, int& exit_code) {
  CLI::App* command =
      app.add_subcommand("forecast", "backtest the load predictors on a recorded series");
  const auto flags = std::make_shared<Flags>();
  command
      ->add_option("FILE", flags->file, "CSV such as t_s,value, or JSON lines; - is standard input")
      ->required();
  cli::add_read_flags(*command, recording::Content::kSeries, flags->reading);
  command->add_option("--horizon", flags->plan.horizon, "how many steps ahead to predict")
      ->required()
      ->transform(cli::whole_number(1, kHorizonMax));
  command->add_option("--season", flags->plan.season, "how many steps a season has")
      ->required()
      ->transform(cli::whole_number(1, Season::kSeasonMax));
  command->add_flag("--json", flags->as_json, "print JSON");
  command->callback([flags, &exit_code] {
    const auto text = report(*flags);
    exit_code = cli::tell(text ? cli::Outcome{.out = *text, .err = {}}
                               : cli::Outcome{.exit_code = cli::kFailed,
                                              .out = {},
                                              .err = "brigade forecast: " +
                                                     cli::printable(text.error().message) + '\n'});
  });
}

}  // namespace brigade::forecast
