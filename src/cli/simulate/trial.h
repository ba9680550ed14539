// Runs a log through limits, and counts what they refuse: how much, why, whose and when.
#pragma once

#include <cstddef>
#include <cstdint>
#include <map>
#include <span>
#include <vector>

#include "bucket/limit_spec.h"
#include "cli/simulate/traffic.h"
#include "cli/simulate/trial_limit.h"

namespace brigade::simulate {

struct RefusedSpan {
  std::uint32_t count = 0;
  Duration first{0};
  Duration last{0};

  void add(Duration at) {
    first = count++ == 0 ? at : first;
    last = at;
  }
};

struct RefusedKey {
  std::uint32_t key = 0;
  RefusedSpan refused;
};

struct Refusals {
  RefusedSpan all;
  Tokens cost;
  std::map<Reason, std::uint32_t> by_reason;
  std::vector<std::uint32_t> by_step;
  std::size_t keys = 0;             // that were refused at least once
  std::vector<RefusedKey> busiest;  // the most refused first
};

// Tries one limit by itself. The result names at most `top` keys.
Refusals try_limit(const Traffic& traffic, const bucket::LimitSpec& spec, std::size_t top);

// Every request asks all limits, and is charged only if none of them refuses it. Shadow limits
// count their refusals, but stop no request. Returns what each limit refuses, and then the requests
// that fail.
std::vector<Refusals> try_together(const Traffic& traffic, std::span<const bucket::LimitSpec> specs,
                                   std::size_t top);

// Whether the limit refuses at most `allowed` requests. It stops at the first one too many.
bool refuses_at_most(const Traffic& traffic, const bucket::LimitSpec& spec, std::size_t allowed);

}  // namespace brigade::simulate
