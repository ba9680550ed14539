// Traces, access logs and series: an error with a place, or records within their bounds. The last
// byte chooses the options.
#include "recording/trace.h"

#include <sstream>

#include "base/printable.h"
#include "fuzz/bytes.h"
#include "recording/series.h"

using namespace brigade;

namespace {

recording::ReadOptions options_for(unsigned choice) {
  recording::ReadOptions options;
  options.time_field = (choice & 0x10U) != 0 ? "2" : "";
  options.key_field = (choice & 0x20U) != 0 ? "path" : "";
  options.amount_field = (choice & 0x40U) != 0 ? "3" : "";
  options.skips_bad_rows = (choice & 0x80U) != 0;
  if ((choice & 0x08U) != 0) {
    options.priorities = {"GET", "batch"};
    options.priority_field = (choice & 0x04U) != 0 ? "method" : "";
  }
  return options;
}

template <class T>
bool was_read(const base::Result<T>& result) {
  if (!result) {
    fuzz::require(result.error().message.starts_with("file:") &&
                  base::is_printable(result.error().message));
  }
  return result.has_value();
}

}  // namespace

extern "C" int LLVMFuzzerTestOneInput(const std::uint8_t* data, std::size_t size) {
  const recording::ReadOptions options = options_for(size == 0 ? 0 : data[size - 1]);
  std::istringstream in{std::string(fuzz::text(data, size))};
  if (const auto trace = recording::read_trace(in, "file", options); was_read(trace)) {
    base::Duration last{0};
    for (const recording::TraceRequest& request : trace->requests) {
      fuzz::require(request.at >= last && request.key < trace->keys.size() &&
                    request.priority <= options.priorities.size() &&
                    request.cost >= base::Tokens{});
      last = request.at;
    }
  }
  std::istringstream again{in.str()};
  if (const auto series = recording::read_series(again, "file", options); was_read(series)) {
    fuzz::require(series->gaps < series->values.size() &&
                  series->values.size() <= recording::kSamplesMax && series->step_s >= 0);
  }
  return 0;
}
