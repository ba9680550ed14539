// The limits that the flags of `brigade simulate` describe, in full or with one number left to
// find.
#pragma once

#include <cstddef>
#include <cstdint>
#include <functional>
#include <optional>
#include <string>
#include <vector>

#include "base/result.h"
#include "bucket/limit_spec.h"
#include "cli/simulate/search.h"
#include "cli/simulate/traffic.h"

namespace brigade::simulate {

struct LimitFlags {
  std::string name = "api";
  std::vector<std::string> rates;   // each may be a list with commas
  std::vector<std::string> bursts;  // likewise
  bool per_key = false;
  bucket::Window window = bucket::Window::kNone;
  bool sliding = false;
  std::optional<Duration> period;  // of a rate that is searched
  bool searches = false;
};

// What a search varies. Its size is the burst, or the tokens of the rate in one period, or both.
enum class Unknown : std::uint8_t { kNothing, kBurst, kRate, kRateAndBurst };

struct Candidate {
  bucket::LimitSpec spec;  // what is unknown has the size 1
  Unknown unknown = Unknown::kNothing;

  [[nodiscard]] bucket::LimitSpec with_size(std::int64_t size) const;
};

constexpr std::size_t kCandidatesMax = 100;

// One for each pair of a rate and a burst. All are valid.
base::Result<std::vector<Candidate>> candidates_of(const LimitFlags& flags);

// "rate 100/m, burst 100, per key".
std::string terms_text(const bucket::LimitSpec& spec);

struct Fitted {
  bucket::LimitSpec spec;      // the smallest that passes; if none does, the largest that was tried
  std::optional<Found> found;  // nothing: none passes
};
// Finds the smallest size at which the candidate refuses at most `allowed` requests. Calls `tries`
// before each run over the log. Requires: something is unknown.
Fitted fit(const Candidate& candidate, const Traffic& traffic, std::size_t allowed,
           const std::function<void(const bucket::LimitSpec&)>& tries);

}  // namespace brigade::simulate
