#include "recording/record_reader.h"

#include <algorithm>
#include <array>
#include <cerrno>
#include <chrono>
#include <cstring>
#include <filesystem>
#include <new>
#include <utility>
#include <vector>

#include "base/value_text.h"
#include "recording/client_keys.h"
#include "recording/line_source.h"
#include "recording/value_reader.h"

namespace brigade::recording {
namespace {

// The sample that decides the format and the conventions. Empty lines and comments do not count.
constexpr std::size_t kSampleLines = 1000;
constexpr std::size_t kSampleBytes = std::size_t{4} << 20U;
constexpr std::size_t kSkippedLinesShown = 3;

// How exports write a sample that is missing.
bool is_missing_value(std::string_view text) {
  constexpr std::array<std::string_view, 8> kMissing{"nan",  "na",   "n/a",       "#n/a",
                                                     "null", "none", "undefined", "-"};
  return std::find(kMissing.begin(), kMissing.end(), base::ascii_lower(text)) != kMissing.end();
}

class RecordReader {
 public:
  RecordReader(std::istream& in, const std::string& source, const FieldChooser& chooser,
               const RecordSink& sink)
      : lines_(in), source_(source), chooser_(chooser), sink_(sink) {}

  base::Result<ReadReport> read() {
    auto sample = read_sample();
    if (!sample) {
      return sample.error();
    }
    auto layout = detect_layout(*sample, chooser_);
    if (!layout) {
      return base::Error{source_ + ":" + layout.error().message};
    }
    layout_ = std::move(*layout);
    values_.emplace(chooser_.options(), layout_->traits());
    clients_.emplace(chooser_.options(), layout_->traits());
    for (std::size_t i = 0; i < sample->size(); ++i) {
      if (RecordTexts texts; !layout_->read(i + 1, (*sample)[i], texts)) {
        values_->observe(texts);
        clients_->observe(texts.key);
      }
    }
    for (const std::string& line : *sample) {
      if (const auto status = take_line(line); !status) {
        return status.error();
      }
    }
    const auto status = read_rest();
    return status ? finish() : status.error();
  }

  [[nodiscard]] base::Error wrong(std::size_t line, const std::string& what) const {
    return {source_ + ":" + std::to_string(line) + ": " + what};
  }
  [[nodiscard]] std::size_t line_number() const { return number_; }

 private:
  base::Result<std::vector<std::string>> read_sample() {
    std::vector<std::string> sample;
    std::size_t filled = 0;
    for (std::size_t bytes = 0; filled < kSampleLines && bytes < kSampleBytes;) {
      const auto line = lines_.next();
      if (!line) {
        return wrong(sample.size() + 1, line.error().message);
      }
      if (!*line) {
        break;
      }
      sample.emplace_back(**line);
      filled += sample.back().empty() || sample.back().starts_with("# ") ? 0U : 1U;
      bytes += sizeof(std::string) + sample.back().size();
    }
    return sample;
  }

  base::Status read_rest() {
    while (true) {
      const auto line = lines_.next();
      if (!line) {
        return wrong(number_ + 1, line.error().message);
      }
      if (!*line) {
        return layout_->is_within_record() ? wrong(record_line_, "a quote does not end")
                                           : base::ok();
      }
      if (auto status = take_line(**line); !status) {
        return status;
      }
    }
  }

  base::Status take_line(std::string_view line) {
    if (++number_ == 1 || !layout_->is_within_record()) {
      record_line_ = number_;
    }
    std::optional<Problem> problem = layout_->read(number_, line, texts_);
    if (!problem) {
      problem = take_record(texts_);
    }
    if (!problem && texts_.replaces) {
      problem = {Problem::Kind::kNoRecord,
                 "the same request again, which takes its cost from " + excerpt(line)};
    }
    if (!problem) {
      layout_->taken(records_++);
    }
    if (!problem || problem->kind == Problem::Kind::kNothing) {
      return base::ok();
    }
    if (problem->kind == Problem::Kind::kFatal) {
      return wrong(record_line_, problem->what);
    }
    if (problem->kind == Problem::Kind::kBadValue && layout_->traits().is_table &&
        !chooser_.options().skips_bad_rows) {
      return wrong(record_line_, problem->what + " (--skip-bad-rows skips such rows)");
    }
    if (skipped_.size() < kSkippedLinesShown) {
      skipped_.push_back(wrong(record_line_, "skipped: " + problem->what).message);
    }
    report_.skipped_lines += number_ - record_line_ + 1;
    return base::ok();
  }

  std::optional<Problem> take_record(const RecordTexts& texts) {
    Record record{.line = record_line_,
                  .key = texts.replaces ? "" : clients_->key_of(texts.key),
                  .amounts = {},
                  .priority = texts.priority,
                  .replaces = texts.replaces};
    if (auto problem = values_->read_time(texts.time, record.time)) {
      return problem;
    }
    amounts_.clear();
    for (const std::string_view amount : texts.amounts) {
      if (amount.empty() || (chooser_.content() == Content::kSeries && is_missing_value(amount))) {
        continue;
      }
      if (auto problem =
              values_->read_number(amount, chooser_.word(Role::kAmount), amounts_.emplace_back())) {
        return problem;
      }
    }
    record.amounts = amounts_;
    return sink_(record);
  }

  [[nodiscard]] std::string format_text() const {
    const Layout::Traits& traits = layout_->traits();
    const auto shown = [](const std::string& name) {
      return position_in(name) ? "field " + name : excerpt(name);
    };
    const auto from = [&](const std::string& name) { return " from " + shown(name); };
    const std::string unit = values_->assumes_seconds()
                                 ? "in seconds (--time-unit sets another unit)"
                                 : values_->unit_text();
    std::string text = traits.format + ": time" + from(traits.names.time);
    text += traits.names.time_of_day.empty() ? "" : " and" + from(traits.names.time_of_day);
    text += unit.empty() ? "" : " " + unit;
    if (chooser_.content() == Content::kTrace) {
      text += traits.names.key.empty() ? ", no key" : ", key" + from(traits.names.key);
    }
    const std::vector<std::string>& amounts = traits.names.amounts;
    text += amounts.empty() ? ", each request costs 1"
                            : std::string(", ") + chooser_.word(Role::kAmount) + " from ";
    for (std::size_t i = 0; i < amounts.size(); ++i) {
      text += (i == 0 ? "" : " + ") + shown(amounts[i]);
    }
    text += traits.names.priority.empty() ? "" : ", priority" + from(traits.names.priority);
    return traits.unused.empty() ? text : text + "; not used: " + traits.unused;
  }

  base::Result<ReadReport> finish() {
    if (records_ == 0) {
      const char* const none =
          chooser_.content() == Content::kTrace ? ": no request in it" : ": no sample in it";
      return base::Error{source_ + none + (skipped_.empty() ? "" : "; " + skipped_.front())};
    }
    report_.format = format_text();
    report_.has_guessed =
        !layout_->traits().is_native || !values_->unit_text().empty() || values_->assumes_seconds();
    const std::vector<std::string>& amounts = layout_->traits().names.amounts;
    report_.expects_amounts =
        !amounts.empty() && !position_in(amounts.front()) && !layout_->traits().is_native;
    report_.resolution = values_->resolution();
    if (const std::size_t count = report_.skipped_lines; count > 0) {
      report_.warnings = std::move(skipped_);
      report_.warnings.push_back(source_ + ": " + std::to_string(count) +
                                 (count == 1 ? " line" : " lines") + " skipped, " +
                                 std::to_string(records_) + " read");
    }
    for (const std::string& doubt : clients_->doubts()) {
      report_.warnings.push_back(source_ + ": " + doubt);
    }
    if (chooser_.content() == Content::kTrace && report_.resolution == std::chrono::days(1)) {
      report_.warnings.push_back(source_ +
                                 ": the dates have no time of day, so each day's requests "
                                 "arrive at once; --time-field chooses another field");
    }
    return std::move(report_);
  }

  LineSource lines_;
  const std::string& source_;
  const FieldChooser& chooser_;
  const RecordSink& sink_;
  std::unique_ptr<Layout> layout_;
  std::optional<ValueReader> values_;
  std::optional<ClientKeys> clients_;
  std::size_t number_ = 0;       // of the last line
  std::size_t record_line_ = 0;  // where the last record began
  std::size_t records_ = 0;
  RecordTexts texts_;
  std::vector<std::string> amounts_;
  std::vector<std::string> skipped_;
  ReadReport report_;
};

}  // namespace

base::Result<ReadReport> read_records(std::istream& in, const std::string& source,
                                      const FieldChooser& chooser, const RecordSink& sink) {
  RecordReader reader(in, source, chooser, sink);
  try {
    return reader.read();
  } catch (const std::bad_alloc&) {
    return reader.wrong(reader.line_number(), "out of memory; split the file");
  }
}

base::Status InputFile::open(const std::string& path) {
  if (path == "-") {
    return base::ok();
  }
  name_ = path;
  if (std::error_code ignored; std::filesystem::is_directory(path, ignored)) {
    return base::Error{"cannot read " + path + ": it is a folder"};
  }
  file_.open(path, std::ios::binary);
  return file_ ? base::ok() : base::Error{"cannot read " + path + ": " + std::strerror(errno)};
}

}  // namespace brigade::recording
