#include "recording/trace.h"

#include <algorithm>
#include <functional>
#include <optional>
#include <string_view>
#include <unordered_map>
#include <utility>

#include "base/printable.h"
#include "recording/number_text.h"
#include "recording/record_reader.h"

namespace brigade::recording {
namespace {

using base::Tokens;

constexpr std::size_t kProgressEvery = 4096;  // requests

std::optional<Tokens> cost_in(std::string_view plain) {
  const auto micro = scaled_number(plain, 6);
  const bool vanishes = micro == 0 && scaled_number(plain, 20) != 0;
  if (!micro || *micro < 0 || *micro > Tokens::kMaxMicro || vanishes) {
    return std::nullopt;
  }
  return Tokens::micro(static_cast<std::int64_t>(*micro));
}

class TraceBuilder {
 public:
  explicit TraceBuilder(const ReadOptions& options) : options_(options) {}

  std::optional<Problem> add(const Record& record) {
    Tokens cost = Tokens::whole(record.amounts.empty() ? 1 : 0);
    for (const std::string& amount : record.amounts) {
      const auto part = cost_in(amount);
      if (!part) {
        return Problem{Problem::Kind::kBadValue,
                       "cost " + excerpt(amount) + ": expected 0, or from 0.000001 to 1e12 tokens"};
      }
      // Above the bound, the check of the total stops the reading, and more could overflow.
      cost += cost.micro() > Tokens::kMaxMicro ? Tokens{} : *part;
    }
    if (record.time.count() < 0) {
      return Problem{Problem::Kind::kBadValue, "the time is negative, or before 1970"};
    }
    if (record.key.size() > kKeyBytesMax) {
      return Problem{Problem::Kind::kBadValue,
                     "a key of more than " + std::to_string(kKeyBytesMax) + " bytes"};
    }
    if (trace_.requests.size() == kRequestsMax) {
      return Problem{Problem::Kind::kFatal,
                     "more than " + std::to_string(kRequestsMax) + " requests"};
    }
    total_ += cost - (record.replaces ? trace_.requests[*record.replaces].cost : Tokens{});
    if (total_.micro() > Tokens::kMaxMicro) {
      return Problem{Problem::Kind::kFatal, "the costs so far are more than 1e12 tokens together"};
    }
    if (record.replaces) {
      trace_.requests[*record.replaces].cost = cost;
      lacks_cost_[*record.replaces] = false;
      return std::nullopt;
    }
    if (key_bytes_ > kAllKeysBytesMax) {
      return Problem{Problem::Kind::kFatal, "the distinct keys are more than 2 GiB together"};
    }
    without_client_ += record.key == kNoClient ? 1U : 0U;
    trace_.requests.push_back({.at = record.time,
                               .key = index_of(record),
                               .priority = priority_of(record),
                               .cost = cost});
    lacks_cost_.push_back(record.amounts.empty());
    if (options_.progress && trace_.requests.size() % kProgressEvery == 0) {
      options_.progress(trace_.requests.size());
    }
    return std::nullopt;
  }

  // Requires: a request was added.
  Trace finish(ReadReport report, const std::string& source) {
    std::vector<TraceRequest>& requests = trace_.requests;
    const auto earlier = [](const TraceRequest& a, const TraceRequest& b) { return a.at < b.at; };
    if (!std::is_sorted(requests.begin(), requests.end(), earlier)) {
      std::stable_sort(requests.begin(), requests.end(), earlier);
    }
    trace_.start = requests.front().at;
    for (TraceRequest& request : requests) {
      request.at -= trace_.start;
    }
    while (!key_index_.empty()) {
      auto entry = key_index_.extract(key_index_.begin());
      trace_.keys[entry.mapped()] = std::move(entry.key());
    }
    if (without_client_ > 0) {
      report.warnings.push_back(
          source + ": " + std::to_string(without_client_) + " of " +
          std::to_string(requests.size()) +
          " requests name no client, and share the key '-'; --key-field chooses another field");
    }
    if (const auto lacking = std::ranges::count(lacks_cost_, true);
        lacking > 0 && report.expects_amounts) {
      report.warnings.push_back(source + ": " + std::to_string(lacking) + " of " +
                                std::to_string(requests.size()) +
                                " requests have no cost, so each of them costs 1");
    }
    if (line_not_utf8_ > 0) {
      report.warnings.push_back(source + ":" + std::to_string(line_not_utf8_) +
                                ": a key is not UTF-8; such keys are used byte for byte");
    }
    trace_.report = std::move(report);
    return std::move(trace_);
  }

 private:
  struct TextHash : std::hash<std::string_view> {
    using is_transparent = void;
  };

  std::uint32_t index_of(const Record& record) {
    if (const auto found = key_index_.find(record.key); found != key_index_.end()) {
      return found->second;
    }
    if (line_not_utf8_ == 0 && !base::is_utf8(record.key)) {
      line_not_utf8_ = record.line;
    }
    key_bytes_ += record.key.size();
    trace_.keys.emplace_back();  // finish() moves the text here
    return key_index_.emplace(record.key, static_cast<std::uint32_t>(key_index_.size()))
        .first->second;
  }

  [[nodiscard]] std::uint32_t priority_of(const Record& record) const {
    const std::vector<std::string>& names = options_.priorities;
    const auto found = std::lower_bound(names.begin(), names.end(), record.priority);
    const bool is_known = found != names.end() && *found == record.priority;
    return is_known ? static_cast<std::uint32_t>(found - names.begin()) + 1 : 0;
  }

  const ReadOptions& options_;
  Trace trace_;
  Tokens total_;
  std::vector<bool> lacks_cost_;  // of each request, in the order of the file
  std::unordered_map<std::string, std::uint32_t, TextHash, std::equal_to<>> key_index_;
  std::size_t key_bytes_ = 0;
  std::size_t without_client_ = 0;
  std::size_t line_not_utf8_ = 0;  // the first one
};

}  // namespace

base::Result<Trace> read_trace(std::istream& in, const std::string& source,
                               const ReadOptions& options) {
  TraceBuilder builder(options);
  auto report = read_records(in, source, FieldChooser(Content::kTrace, options),
                             [&](const Record& record) { return builder.add(record); });
  if (!report) {
    return report.error();
  }
  return builder.finish(std::move(*report), source);
}

base::Result<Trace> read_trace_file(const std::string& path, const ReadOptions& options) {
  InputFile file;
  const auto status = file.open(path);
  return status ? read_trace(file.stream(), file.name(), options) : status.error();
}

}  // namespace brigade::recording
