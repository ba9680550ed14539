// A recorded trace of requests: when, which key, what cost. docs/reference/traces.md lists the
// formats.
#pragma once

#include <cstddef>
#include <cstdint>
#include <iosfwd>
#include <string>
#include <vector>

#include "base/result.h"
#include "base/time.h"
#include "base/tokens.h"
#include "recording/read_options.h"

namespace brigade::recording {

struct TraceRequest {
  base::Duration at{0};        // since the first request
  std::uint32_t key = 0;       // index into Trace::keys
  std::uint32_t priority = 0;  // position in ReadOptions::priorities, from 1; 0: none of them
  base::Tokens cost;           // >= 0
};

struct Trace {
  std::vector<TraceRequest> requests;  // by time; requests of one time in the order of the file
  std::vector<std::string> keys;       // in the order of their first line
  base::Duration start{0};             // the first request's time, as the file has it
  ReadReport report;
};

// Bounds of one trace.
constexpr std::size_t kRequestsMax = 50'000'000;
constexpr std::size_t kKeyBytesMax = 4096;
constexpr std::size_t kAllKeysBytesMax = std::size_t{2} << 30U;  // of the distinct keys

// `source` names the trace in errors.
base::Result<Trace> read_trace(std::istream& in, const std::string& source,
                               const ReadOptions& options = {});
// "-" is standard input.
base::Result<Trace> read_trace_file(const std::string& path, const ReadOptions& options = {});

}  // namespace brigade::recording
