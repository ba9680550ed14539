// Two versions of a limit without the keys and patterns that both have alike. A limit may have
// 100,000 of them, and comparing those field by field would take long.
#pragma once

#include <cstddef>
#include <optional>

#include "bucket/limit_spec.h"

namespace brigade::api {

struct DifferingTerms {
  std::optional<bucket::LimitSpec> before;
  std::optional<bucket::LimitSpec> after;
  std::size_t left_out = 0;  // keys and patterns that differ, and are in neither
};

// Keeps the first `most` keys that differ, and as many patterns. Null: there is no such limit.
// Requires for a short result: the keys of both are sorted.
DifferingTerms differing_terms(const bucket::LimitSpec* before, const bucket::LimitSpec* after,
                               std::size_t most);

}  // namespace brigade::api
