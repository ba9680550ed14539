// What the controllers of adaptive slots have learned, for the leader after a crash (protocol 9.7).
//
// Threads: single-threaded (owner: TokenStore). Limits: one record for each declared limit.
#pragma once

#include <functional>
#include <map>
#include <string>

#include "node/store/limit_catalog.h"
#include "node/store/pending_writes.h"
#include "node/types/slots.h"

namespace brigade::node {

class LearnedLimits {
 public:
  using ByLimit = std::map<std::string, LearnedSlots, std::less<>>;

  [[nodiscard]] const ByLimit& all() const { return learned_; }

  // Ignores a record whose limit has changed since it was proposed.
  void set(const LearnedSlots& record, const LimitCatalog& catalog) {
    if (wanted(record.limit, catalog)) {
      learned_.insert_or_assign(record.limit, record);
      writes_.touch(record);
    }
  }
  // Drops the records of limits that were deleted or no longer adapt.
  void follow(const LimitCatalog& catalog) {
    std::erase_if(learned_, [&](const auto& one) {
      const bool gone = !wanted(one.first, catalog);
      if (gone) {
        writes_.drop(one.second);
      }
      return gone;
    });
  }
  // Returns false if the limit has a record already.
  bool restore(const LearnedSlots& record) { return learned_.emplace(record.limit, record).second; }
  [[nodiscard]] PendingWrites& writes() { return writes_; }

 private:
  static bool wanted(const std::string& limit, const LimitCatalog& catalog) {
    const ConfigRecord* config = catalog.declared(limit);
    return config != nullptr && config->spec.adapts_slots() && !config->spec.per_key;
  }

  ByLimit learned_;
  PendingWrites writes_;
};

}  // namespace brigade::node
