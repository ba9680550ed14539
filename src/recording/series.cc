#include "recording/series.h"

#include <algorithm>
#include <cmath>
#include <optional>
#include <utility>

#include "base/int128.h"
#include "base/number.h"
#include "recording/record_reader.h"

namespace brigade::recording {
namespace {

constexpr double kValueMax = 1e15;  // squares of errors stay exact enough to compare
constexpr double kMissingValue = -1;

struct Sample {
  base::Duration time;
  double value = kMissingValue;
  std::size_t line = 0;
};

std::string too_many_samples() {
  return "more than " + std::to_string(kSamplesMax) + " samples";
}

std::optional<Problem> add_sample(const Record& record, std::vector<Sample>& samples) {
  const auto value = base::read_number(record.amounts.empty() ? "" : record.amounts.front());
  if (!record.amounts.empty() && (!value || *value < 0 || *value > kValueMax)) {
    return Problem{Problem::Kind::kBadValue,
                   "expected a value from 0 to 1e15, or none for a missing sample"};
  }
  if (samples.size() == kSamplesMax) {
    return Problem{Problem::Kind::kFatal, too_many_samples()};
  }
  samples.push_back(
      {.time = record.time, .value = value.value_or(kMissingValue), .line = record.line});
  return std::nullopt;
}

double seconds_before(const std::vector<Sample>& samples, std::size_t i) {
  return static_cast<double>(base::Wide{samples[i].time.count()} - samples[i - 1].time.count()) /
         1e9;
}

// The distance of the first two samples, unless a sample is missing between them.
double step_of(const std::vector<Sample>& samples) {
  std::vector<double> distances;
  for (std::size_t i = 1; i < samples.size(); ++i) {
    if (const double distance = seconds_before(samples, i); distance > 0) {
      distances.push_back(distance);
    }
  }
  if (distances.empty()) {
    return 0;
  }
  const double first = distances.front();
  const auto median = distances.begin() + static_cast<std::ptrdiff_t>((distances.size() - 1) / 2);
  std::nth_element(distances.begin(), median, distances.end());
  return first > 1.75 * *median ? *median : first;
}

base::Result<Series> series_of(std::vector<Sample> samples, const std::string& source) {
  std::stable_sort(samples.begin(), samples.end(),
                   [](const Sample& a, const Sample& b) { return a.time < b.time; });
  Series series{.step_s = step_of(samples), .values = {}};
  for (std::size_t i = 0; i < samples.size(); ++i) {
    const auto wrong = [&](const std::string& what) {
      return base::Error{source + ":" + error_at(samples[i].line - 1, what).message};
    };
    double steps = 1;
    if (i > 0) {
      const double distance = seconds_before(samples, i);
      steps = distance > 0 ? std::round(distance / series.step_s) : 0;
      if (steps < 1 || std::abs(distance - steps * series.step_s) > series.step_s / 100) {
        return wrong("expected equidistant times, but this one is " +
                     std::string(distance > 0 ? "no whole number of steps after" : "the same as") +
                     " that of line " + std::to_string(samples[i - 1].line));
      }
    }
    if (static_cast<double>(series.values.size()) + steps > static_cast<double>(kSamplesMax)) {
      return wrong(too_many_samples());
    }
    const auto count = static_cast<std::size_t>(steps);
    const double before = series.values.empty() ? 0 : series.values.back();
    series.values.insert(series.values.end(), count, before);
    series.gaps += count;
    if (samples[i].value >= 0) {
      series.values.back() = samples[i].value;
      --series.gaps;
    }
  }
  return series;
}

}  // namespace

base::Result<Series> read_series(std::istream& in, const std::string& source,
                                 const ReadOptions& options) {
  std::vector<Sample> samples;
  auto report = read_records(in, source, FieldChooser(Content::kSeries, options),
                             [&](const Record& record) { return add_sample(record, samples); });
  if (!report) {
    return report.error();
  }
  auto series = series_of(std::move(samples), source);
  if (series && series->gaps == series->values.size()) {
    return base::Error{source + ": every value is missing; it was read as " + report->format};
  }
  if (series) {
    series->report = std::move(*report);
  }
  return series;
}

base::Result<Series> read_series_file(const std::string& path, const ReadOptions& options) {
  InputFile file;
  const auto status = file.open(path);
  return status ? read_series(file.stream(), file.name(), options) : status.error();
}

}  // namespace brigade::recording
