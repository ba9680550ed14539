// Which code decides the requests of a key. Callers look that up once, and switch on it.
//
// It depends on stored state: a quota has no counters until its conversion begins (protocol 6.18).
// So nobody keeps the result beyond a turn.
#pragma once

#include <cstdint>
#include <string_view>

#include "bucket/limit_kind.h"
#include "node/features/quotas/store/counter_tables.h"
#include "node/store/limit_catalog.h"

namespace brigade::node {

enum class Engine : std::uint8_t {
  kOwnedBucket,  // also slots, CL.THROTTLE, and a limit that is unknown or has just become spread
  kOwnedCounter,
  kStrictBucket,
  kStrictCounter,
  kStrictOldQuota  // it has windows, and no counters: only a stored entry is decided so
};

struct KeyEngine {
  Engine engine = Engine::kOwnedBucket;
  const ConfigRecord* policy = nullptr;         // null: no such limit is declared
  const CounterTables::Table* table = nullptr;  // of the two engines with counters

  [[nodiscard]] bool is_strict() const {
    return engine != Engine::kOwnedBucket && engine != Engine::kOwnedCounter;
  }
};

// The leader answers an exempt key without the log, unless the request `only_counts` its use.
[[nodiscard]] inline KeyEngine engine_of(const LimitCatalog& catalog, const CounterTables& counters,
                                         const LedgerId& id, std::string_view text,
                                         bool only_counts) {
  KeyEngine found{.policy = catalog.policy_of(id.limit, id.key, text),
                  .table = counters.counting(id.limit)};
  const bool is_strict = found.policy != nullptr && (only_counts || !found.policy->spec.exempt) &&
                         bucket::kind_of(found.policy->spec) == bucket::LimitKind::kStrict;
  if (found.table != nullptr) {
    found.engine = is_strict ? Engine::kStrictCounter : Engine::kOwnedCounter;
  } else if (is_strict) {
    found.engine =
        found.policy->spec.has_windows() ? Engine::kStrictOldQuota : Engine::kStrictBucket;
  }
  return found;
}

}  // namespace brigade::node
