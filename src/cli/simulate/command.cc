#include "cli/simulate/command.h"

#include <algorithm>
#include <cerrno>
#include <chrono>
#include <cstdio>
#include <cstring>
#include <filesystem>
#include <fstream>
#include <memory>
#include <new>
#include <utility>

#include <unistd.h>

#include "api/config/window_fields.h"
#include "api/http/json_limits.h"
#include "base/duration_text.h"
#include "base/value_text.h"
#include "cli/flags.h"
#include "cli/limits_input.h"
#include "cli/read_flags.h"
#include "cli/simulate/candidates.h"
#include "cli/simulate/caveats.h"
#include "cli/simulate/report.h"
#include "cli/table.h"

namespace brigade::simulate {
namespace {

constexpr std::size_t kTogetherMax = 32;                   // as in one request to a node
constexpr Duration kLongestLog = std::chrono::years(100);  // so that the end of a ban fits a time
constexpr Duration kSpreadsheet1970 = std::chrono::days(25'569);  // spreadsheets count from 1900

struct Flags {
  std::string log;
  recording::ReadOptions reading;
  std::string start;
  LimitFlags limit;
  std::string limits_file;
  std::vector<std::string> chosen;
  bool together = false;
  std::string refuse_at_most;
  std::size_t top = 5;
  std::string plot;
  bool as_json = false;
};

// One line on a terminal that says what the command is doing. It is erased at the end.
class ProgressLine {
 public:
  ProgressLine() = default;
  ProgressLine(const ProgressLine&) = delete;
  ProgressLine& operator=(const ProgressLine&) = delete;
  ~ProgressLine() { erase(); }

  void show(const std::string& text) {
    const auto now = std::chrono::steady_clock::now();
    if (is_terminal_ && now >= next_) {
      next_ = now + std::chrono::milliseconds(100);
      is_shown_ = true;
      std::fprintf(stderr, "\r%.70s\033[K", text.c_str());
    }
  }
  void erase() {
    if (std::exchange(is_shown_, false)) {
      std::fputs("\r\033[K", stderr);
    }
  }

 private:
  bool is_terminal_ = isatty(STDERR_FILENO) == 1;
  bool is_shown_ = false;
  std::chrono::steady_clock::time_point next_;
};

// The limits of the file that --limit names, or all of them.
base::Result<std::vector<Candidate>> choose_limits(const Flags& flags,
                                                   std::vector<bucket::LimitSpec> declared) {
  for (const std::string& name : flags.chosen) {
    if (std::ranges::find(declared, name, &bucket::LimitSpec::name) == declared.end()) {
      return base::Error{"--limit: " + flags.limits_file + " has no limit named " + name};
    }
  }
  std::vector<Candidate> candidates;
  for (bucket::LimitSpec& spec : declared) {
    if (flags.chosen.empty() || std::ranges::count(flags.chosen, spec.name) > 0) {
      candidates.push_back({.spec = std::move(spec)});
    }
  }
  if (std::ranges::all_of(candidates,
                          [](const Candidate& one) { return !one.spec.has_tokens(); })) {
    return base::Error{flags.limits_file +
                       ": no limit has a rate or a window. `in_flight` cannot be simulated: a log "
                       "does not say when requests end. Nor can `adapt`"};
  }
  if (flags.together && candidates.size() > kTogetherMax) {
    return base::Error{"--together: a request can ask at most " + std::to_string(kTogetherMax) +
                       " limits; choose some with --limit"};
  }
  return candidates;
}

std::vector<std::string> priorities_in(const std::vector<Candidate>& candidates) {
  std::vector<std::string> names;
  for (const Candidate& candidate : candidates) {
    for (const bucket::PrioritySpec& priority : candidate.spec.priorities) {
      names.push_back(priority.name);
    }
  }
  std::ranges::sort(names);
  names.erase(std::unique(names.begin(), names.end()), names.end());
  return names;
}

base::Result<Traffic> read_traffic(const Flags& flags, const std::vector<Candidate>& candidates,
                                   ProgressLine& progress) {
  std::optional<Duration> start;
  if (!flags.start.empty()) {
    const auto date = recording::parse_date(flags.start);
    // The output of `date` may name a zone, such as CET, that is not read.
    if (!date || date->needs_order || (date->has_year_last && !date->has_zone) ||
        date->since_epoch < Duration::zero()) {
      return base::Error{
          "--start: " +
          base::expected_error("a date such as 2026-12-25T21:00:00Z", flags.start).message};
    }
    start = date->since_epoch;
  }
  recording::ReadOptions options = flags.reading;
  options.priorities = priorities_in(candidates);
  if (options.priorities.empty() && !options.priority_field.empty()) {
    return base::Error{"--priority-field has no effect: no limit has `priorities`"};
  }
  options.progress = [&](std::size_t read) {
    progress.show("read " + std::to_string(read) + " requests");
  };
  auto trace = recording::read_trace_file(flags.log, options);
  progress.erase();
  if (!trace) {
    return trace.error();
  }
  cli::tell({.out = {}, .err = cli::reading_notes(trace->report, "simulate")});
  if (trace->requests.back().at > kLongestLog) {
    return base::Error{"the log spans more than 100 years: check its times, and --time-unit"};
  }
  if (!start && options.time_unit == std::chrono::days(1) && trace->start >= kSpreadsheet1970) {
    start = trace->start - kSpreadsheet1970;
  }
  return Traffic(std::move(*trace), options.priorities, start);
}

base::Status check_fit(const bucket::LimitSpec& spec, const Traffic& traffic) {
  if (spec.per_key && spec.has_tokens() &&
      traffic.requests_without_key() == traffic.requests().size()) {
    return base::Error{
        "limit " + spec.name +
        " is per key, but the log has no keys; --key-field names the field with them"};
  }
  if (spec.has_windows() && !traffic.has_dates()) {
    return base::Error{
        "limit " + spec.name +
        " has a window, but the log has no dates; --start gives the date and time of "
        "its first request"};
  }
  return base::ok();
}

std::string fraction_error(const std::string& text) {
  const auto part = base::parse_fraction(text);
  if (!part) {
    return part.error().message;
  }
  return *part >= 0 && *part < 1
             ? ""
             : base::expected_error("a share from 0 to below 100%, such as 0.1%", text).message;
}

// Requires: the text has passed fraction_error().
std::size_t allowed_refusals(const std::string& text, const Traffic& traffic) {
  // Without the margin, 29% of 100 would be 28.
  constexpr double kMargin = 1 + 1e-12;
  const double part = *base::parse_fraction(text);
  return static_cast<std::size_t>(part * static_cast<double>(traffic.requests().size()) * kMargin);
}

void add_joint_trial(Report& report, const Traffic& traffic, std::size_t top) {
  std::vector<bucket::LimitSpec> specs;
  for (const TriedLimit& limit : report.limits) {
    if (limit.spec.has_tokens()) {
      specs.push_back(limit.spec);
    }
  }
  std::vector<Refusals> results = try_together(traffic, specs, top);
  auto next = results.begin();
  for (TriedLimit& limit : report.limits) {
    if (limit.spec.has_tokens()) {
      limit.refusals = std::move(*next++);
    }
  }
  report.together = std::move(*next);
}

Report try_all(const Flags& flags, const std::vector<Candidate>& candidates, const Traffic& traffic,
               ProgressLine& progress) {
  Report report;
  report.peaks = peaks_of(traffic);
  if (flags.limit.searches) {
    report.allowed = allowed_refusals(flags.refuse_at_most, traffic);
  }
  const auto label_of = [&](const bucket::LimitSpec& spec) {
    return flags.limits_file.empty() ? terms_text(spec) : spec.name;
  };
  const auto show = [&](const bucket::LimitSpec& spec) {
    progress.show("trying " + label_of(spec));
  };
  for (const Candidate& candidate : candidates) {
    const Fitted fitted = report.allowed ? fit(candidate, traffic, *report.allowed, show)
                                         : Fitted{.spec = candidate.spec, .found = {}};
    TriedLimit limit{.label = label_of(fitted.spec),
                     .spec = fitted.spec,
                     .caveats = caveats_of(fitted.spec, traffic),
                     .refusals = {},
                     .found = fitted.found};
    if (limit.spec.has_tokens()) {
      show(limit.spec);
      if (auto caveat = resolution_caveat(limit.spec, traffic, report.allowed.has_value())) {
        limit.caveats.push_back(std::move(*caveat));
      }
      if (!flags.together) {
        limit.refusals = try_limit(traffic, limit.spec, flags.top);
      }
    }
    report.limits.push_back(std::move(limit));
  }
  if (flags.together) {
    progress.show("trying all limits together");
    add_joint_trial(report, traffic, flags.top);
  }
  return report;
}

base::Status write_plot(const std::string& path, const std::string& image) {
  std::ofstream file(path, std::ios::binary);
  file << image;
  file.close();
  return file ? base::ok() : base::Error{"cannot write " + path + ": " + std::strerror(errno)};
}

cli::Outcome failure(const base::Error& error) {
  return {.exit_code = cli::kFailed,
          .out = {},
          .err = "brigade simulate: " + cli::printable(error.message) + '\n'};
}

cli::Outcome simulate(const Flags& flags, const std::vector<Candidate>& candidates) {
  ProgressLine progress;
  const auto traffic = read_traffic(flags, candidates, progress);
  if (!traffic) {
    return failure(traffic.error());
  }
  for (const Candidate& candidate : candidates) {
    if (const auto status = check_fit(candidate.spec, *traffic); !status) {
      return failure(status.error());
    }
  }
  const Report report = try_all(flags, candidates, *traffic, progress);
  const auto plotted =
      flags.plot.empty() ? base::ok() : write_plot(flags.plot, report_svg(report, *traffic));
  cli::Outcome outcome = plotted ? cli::Outcome() : failure(plotted.error());
  if (plotted && report.allowed &&
      std::ranges::none_of(report.limits, [](const auto& one) { return one.found.has_value(); })) {
    outcome.exit_code = cli::kNegative;
  }
  outcome.out =
      flags.as_json ? report_json(report, *traffic) : report_text(report, *traffic, flags.top);
  return outcome;
}

cli::Outcome run_command(const Flags& flags) {
  for (const std::string& input : {flags.log, flags.limits_file}) {
    if (std::error_code ignored; std::filesystem::equivalent(input, flags.plot, ignored)) {
      return failure({"--plot would overwrite " + input});
    }
  }
  if (flags.limits_file.empty()) {
    const auto candidates = candidates_of(flags.limit);
    return candidates ? simulate(flags, *candidates) : failure(candidates.error());
  }
  if (flags.limits_file == "-" && flags.log == "-") {
    return failure({"the log and the limits cannot both come from standard input"});
  }
  auto declared = cli::limits_in(flags.limits_file);
  if (!declared) {
    return cli::failed_file(declared.error());
  }
  const auto candidates = choose_limits(flags, std::move(*declared));
  return candidates ? simulate(flags, *candidates) : failure(candidates.error());
}

// Returns the options that describe a limit, which a limits file replaces.
std::vector<CLI::Option*> add_terms_flags(CLI::App& command, Flags& flags) {
  LimitFlags& limit = flags.limit;
  const auto set_window = [&limit](const std::string& name) {
    limit.sliding = api::is_sliding(name);
    limit.window = limit.sliding ? bucket::Window::kNone : *api::read_window(name);
  };
  const auto window_error = [](const std::string& name) {
    const auto window = api::read_window(name);
    return window || api::is_sliding(name) ? std::string() : window.error().message;
  };
  const auto add_text = [&](const char* flag, const std::function<void(const std::string&)>& take,
                            const char* what) {
    return command.add_option_function<std::string>(flag, take, what);
  };
  return {
      command.add_option("--rate", limit.rates, "a rate to try, or several: 1/s,100/m")
          ->allow_extra_args(false),
      command
          .add_option("--burst", limit.bursts,
                      "a burst to try with each rate, or several (default: the number in the rate)")
          ->allow_extra_args(false),
      add_text(
          "--per", [&limit](const std::string&) { limit.per_key = true; },
          "`key` gives each key its own bucket")
          ->transform(CLI::IsMember({"key"}, CLI::ignore_case)),
      add_text("--window", set_window,
               "try --burst as a calendar quota in UTC, or --rate as a sliding window")
          ->check(CLI::Validator(window_error, "{hour,day,week,month,quarter,year,sliding}")),
      command
          .add_option("--refuse-at-most", flags.refuse_at_most,
                      "find the smallest limit that refuses at most this share, such as 0.1%")
          ->check(CLI::Validator(fraction_error, "SHARE")),
      add_text(
          "--period",
          [&limit](const std::string& text) { limit.period = base::parse_duration(text); },
          "the period of the rate to find (default: 1m)")
          ->check(cli::duration_validator()),
      command.add_option("--name", limit.name, "the name of the limit that is found")
          ->capture_default_str()};
}

}  // namespace

void add_simulate_command(CLI::App& app, int& exit_code) {
  CLI::App* command = app.add_subcommand(
      "simulate", "show what limits would refuse of a log, or find one that fits; needs no node");
  const auto flags = std::make_shared<Flags>();
  command
      ->add_option("FILE", flags->log,
                   "an access log, JSON lines or CSV such as t_s,key,cost; - is standard input")
      ->required();
  const std::vector<CLI::Option*> terms = add_terms_flags(*command, *flags);
  CLI::Option* const file =
      command->add_option("--limits", flags->limits_file, "try the limits of this limits file");
  for (CLI::Option* const option : terms) {
    file->excludes(option);
  }
  command->add_option("--limit", flags->chosen, "try only these limits of the file")
      ->allow_extra_args(false)
      ->delimiter(',')
      ->needs(file);
  command
      ->add_flag("--together", flags->together,
                 "each request asks all limits of the file, and is charged only if all admit it")
      ->needs(file);
  cli::add_read_flags(*command, recording::Content::kTrace, flags->reading);
  command->add_option("--priority-field", flags->reading.priority_field,
                      "name or position of the field with the priority class");
  command->add_option("--start", flags->start,
                      "the date and time of the first request, for a log without dates");
  command->add_option("--top", flags->top, "how many keys and periods to list for each limit")
      ->transform(cli::whole_number(0, 1'000'000))
      ->capture_default_str();
  command->add_option("--plot", flags->plot,
                      "draw requests and refusals over time into this SVG file");
  command->add_flag("--json", flags->as_json, "print JSON");
  command->callback([flags, command, &exit_code] {
    flags->limit.searches = command->count("--refuse-at-most") > 0;
    try {
      exit_code = cli::tell(run_command(*flags));
    } catch (const std::bad_alloc&) {
      exit_code = cli::tell(failure({"out of memory; split the log"}));
    }
  });
}

}  // namespace brigade::simulate
