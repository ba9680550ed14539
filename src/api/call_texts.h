// What both client protocols say about named calls and their reports.
#pragma once

#include <cstddef>
#include <cstdint>

#include "node/types/decision.h"

namespace brigade::api {

constexpr std::size_t kCallNameMax = 128;
constexpr std::int64_t kCallAgeMaxMs = std::int64_t{365} * 86'400'000;

constexpr const char* kIdCostlier =
    "this id was admitted with a smaller cost, and nothing more is charged: repeat its cost, or "
    "give the new work a new id";

struct ReportResult {
  const char* word = nullptr;   // the answer, or the first word of a Redis error
  const char* error = nullptr;  // null: it is none
};

constexpr ReportResult report_result(node::SettleVerdict verdict) {
  switch (verdict) {
    case node::SettleVerdict::kSettled:
      return {.word = "counted"};
    case node::SettleVerdict::kConflict:
      return {.word = "uncounted"};
    case node::SettleVerdict::kNoQuota:
      return {.word = "no_quota"};
    case node::SettleVerdict::kUnknown:
      return {"ERR", "no such limit; declare it with `brigade limit apply`"};
    case node::SettleVerdict::kNoWay:
      return {"UNCERTAIN", "may have been counted, no answer came in time: report it again"};
    case node::SettleVerdict::kUnavailable:
      return {"UNAVAILABLE", "this node cannot take the report now: ask another node"};
    case node::SettleVerdict::kBadRequest:
      break;
  }
  return {"ERR", "expected the key and the id of the call's acquire"};
}

}  // namespace brigade::api
