// What the owners of a shard's buckets know when their leader's term begins.
#pragma once

#include <cstdint>
#include <memory>

#include "node/owner/memory_budget.h"
#include "node/types/commands.h"
#include "node/types/injected_bugs.h"

namespace brigade::node {

struct OwnerTerm {
  // The first entry of a shard's first leader. The bootstrap counts as entry 1.
  static constexpr std::uint64_t kFirstBegins = 2;

  std::uint64_t begins = 0;            // index of the term's first entry
  const Handover* handover = nullptr;  // the entry directly before that, if it is one
  Drift drift;
  Bug bug = Bug::kNone;
  std::shared_ptr<MemoryBudget> memory = std::make_shared<MemoryBudget>();

  // Whether nobody led this shard before.
  [[nodiscard]] bool is_first() const { return begins <= kFirstBegins; }
};

}  // namespace brigade::node
