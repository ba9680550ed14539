// All the tables of buckets that a key's limit has had (protocol 4.11).
#pragma once

#include <algorithm>
#include <vector>

#include "sim/model/range.h"
#include "sim/model/terms.h"

namespace brigade::sim::model {

struct Tables {
  Range rate = Range::none();
  double smallest = kEndless;
  double largest = 0;
  bool in_memory = false;
  bool shared = false;  // not strict
  bool several = false;
  bool charges = false;

  // `own`: the key's terms under this limit.
  void add(const Fields& limit, const Terms& own) {
    const std::vector<Terms> tables = tables_of(limit);
    // The table of a limit that has only slots may have no rate to drain at.
    rate.widen(limit.has("terms") ? Range::none() : Range::of(0));
    largest = std::max(largest, own.burst);
    several = several || tables.size() > 1 || own.grouped;
    charges = charges || limit.has("charge") || limit.has("excess");
    shared = shared || !limit.has("strict");
    for (const Terms& table : tables) {
      rate.widen(Range::of(table.rate));
      smallest = std::min(smallest, table.burst);
      largest = std::max(largest, table.burst);
      in_memory = in_memory || table.kind == Terms::Kind::kInMemory;
    }
  }

  void widen(const Tables& other) {
    rate.widen(other.rate);
    smallest = std::min(smallest, other.smallest);
    largest = std::max(largest, other.largest);
    in_memory = in_memory || other.in_memory;
    shared = shared || other.shared;
    several = several || other.several;
    charges = charges || other.charges;
  }
};

}  // namespace brigade::sim::model
