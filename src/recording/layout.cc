#include "recording/layout.h"

#include <algorithm>

#include "base/value_text.h"
#include "recording/cost_choice.h"
#include "recording/log_layout.h"
#include "recording/table_layout.h"

namespace brigade::recording {
namespace {

base::Error unknown_format(std::span<const std::string> sample, const FieldChooser& chooser) {
  const auto first = std::find_if(sample.begin(), sample.end(), [](const std::string& line) {
    return !base::trim_blanks(line).empty() && !line.starts_with('#');
  });
  const bool is_trace = chooser.content() == Content::kTrace;
  const std::string expected =
      is_trace ? "expected CSV such as t_s,key,cost, JSON lines or an access log"
               : "expected CSV such as t_s,value, or JSON lines";
  if (first == sample.end()) {
    return error_at(0, std::string(is_trace ? "no request" : "no sample") + " in it; " + expected);
  }
  const auto index = static_cast<std::size_t>(first - sample.begin());
  const std::string_view line = base::trim_blanks(*first);
  if (line == "[" || line == "{" || line.starts_with("[{")) {
    return error_at(
        index, std::string("expected one JSON object on each line: pipe the file through jq -c ") +
                   (line == "{" ? "." : "'.[]'"));
  }
  return error_at(index, expected + ", got " + excerpt(line) +
                             ". For another format, name the fields with --time-field and " +
                             (is_trace ? "--key-field" : "--value-field") +
                             ", by name or by position");
}

}  // namespace

base::Error error_at(std::size_t index, const std::string& what) {
  return {std::to_string(index + 1) + ": " + what};
}

LayoutResult detect_layout(std::span<const std::string> sample, const FieldChooser& chooser) {
  TableFinder table(sample, chooser);
  // A line of JSON decides only if such lines have a time and a key, or tokens. Otherwise it may be
  // a server's message in front of its access log.
  std::optional<LayoutResult> json;
  for (std::size_t i = 0; i < sample.size(); ++i) {
    const bool json_has_times = json && *json;
    if (!json_has_times && table.is_row_below_header(i)) {
      return table.layout();
    }
    const auto format = known_log_format(sample[i]);
    if (format == LogFormat::kAccess) {
      return log_layout(*format, sample, chooser);
    }
    if (format && !json) {
      json = log_layout(*format, sample, chooser);
      if (*json ? !json->value()->traits().names.key.empty() : is_unclear_cost(json->error())) {
        return std::move(*json);
      }
    }
    if (!format && !json_has_times) {
      if (table.is_row_without_header(i)) {
        return table.layout();
      }
      table.consider_header(i);
    }
  }
  if (json) {
    return std::move(*json);
  }
  // A log of words, whose fields the user has named or which are name=value.
  if (has_word_times(sample, chooser)) {
    return log_layout(LogFormat::kWords, sample, chooser);
  }
  return table.has_header() ? table.layout() : unknown_format(sample, chooser);
}

}  // namespace brigade::recording
