#include "cli/simulate/candidates.h"

#include <algorithm>
#include <chrono>
#include <string_view>

#include "api/config/limits_file.h"
#include "api/http/json_limits.h"
#include "base/value_text.h"
#include "bucket/limit_defaults.h"
#include "bucket/sliding_log.h"
#include "cli/flags.h"
#include "cli/simulate/trial.h"
#include "cli/table.h"

namespace brigade::simulate {
namespace {

using base::Error;
using base::Result;
using bucket::DeclaredRate;
using bucket::LimitSpec;

// What a limit may have, in tokens and in tokens per second.
constexpr double kLargestBurst = 1.1e12;
constexpr double kLargestRate = 4.6e9;

// Whether the comma may separate thousands, as in "1,500" or "1,000/s".
bool may_group_digits(std::string_view text, std::size_t comma) {
  const auto is_digit = [&](std::size_t i) {
    return i < text.size() && text[i] >= '0' && text[i] <= '9';
  };
  return comma > 0 && is_digit(comma - 1) && is_digit(comma + 1) && is_digit(comma + 2) &&
         is_digit(comma + 3) && !is_digit(comma + 4);
}

// Reads the items of lists with commas. Without any, the result is one empty value.
template <class T>
Result<std::vector<std::optional<T>>> read_lists(const std::vector<std::string>& lists,
                                                 const std::string& flag,
                                                 Result<T> (*read)(std::string_view)) {
  std::vector<std::optional<T>> values;
  for (const std::string_view list : lists) {
    for (std::size_t begin = 0; begin <= list.size();) {
      const std::size_t end = std::min(list.find(',', begin), list.size());
      if (end < list.size() && may_group_digits(list, end)) {
        return Error{flag + " " + std::string(list) +
                     " is ambiguous: write one number without a comma, or repeat the option for "
                     "each number"};
      }
      const Result<T> value = read(list.substr(begin, end - begin));
      if (!value) {
        return Error{flag + ": " + value.error().message};
      }
      cli::warn_of_point(std::string(list.substr(begin, end - begin)));
      values.emplace_back(*value);
      begin = end + 1;
    }
  }
  values.resize(std::max<std::size_t>(values.size(), 1));
  return values;
}

base::Status check_combination(const LimitFlags& flags) {
  const bool has_rate = !flags.rates.empty();
  const bool has_burst = !flags.bursts.empty();
  const bool is_quota = flags.window != bucket::Window::kNone;
  if (is_quota && has_rate) {
    return Error{"--window takes the place of --rate: give the quota with --burst"};
  }
  if (flags.sliding && (has_burst || (flags.searches && has_rate))) {
    return Error{"--window sliding takes its number from --rate, or from --refuse-at-most"};
  }
  if (flags.searches && has_burst && (has_rate || is_quota)) {
    return Error{"--refuse-at-most has nothing left to find: leave out --burst"};
  }
  if (!flags.searches && !has_rate && !(is_quota && has_burst)) {
    return Error{
        "nothing to try: give --rate, --window with --burst, --limits or --refuse-at-most"};
  }
  if (flags.period && (!flags.searches || has_rate || is_quota)) {
    return Error{"--period applies only when --refuse-at-most searches for a rate"};
  }
  if (flags.period && *flags.period < base::milliseconds(1)) {
    return Error{"--period: expected at least 1ms"};
  }
  return base::ok();
}

Candidate candidate_of(const LimitFlags& flags, const std::optional<DeclaredRate>& rate,
                       const std::optional<Tokens>& burst) {
  const Tokens one = Tokens::whole(1);
  Candidate candidate;
  LimitSpec& spec = candidate.spec;
  spec.name = flags.name;
  spec.per_key = flags.per_key;
  spec.window = flags.window;
  spec.sliding = flags.sliding;
  if (spec.has_windows()) {
    spec.set_quota(burst.value_or(one));
  } else {
    spec.set_rate(rate.value_or(
        DeclaredRate{.amount = one, .period = flags.period.value_or(std::chrono::minutes(1))}));
    spec.burst = burst.value_or(flags.searches ? one : std::max(one, spec.declared.amount));
  }
  spec.mode = bucket::default_mode(spec);
  if (flags.searches) {
    candidate.unknown = rate || spec.has_windows() ? Unknown::kBurst
                        : burst                    ? Unknown::kRate
                                                   : Unknown::kRateAndBurst;
  }
  return candidate;
}

std::int64_t largest_size(const Candidate& candidate) {
  const double seconds = std::chrono::duration<double>(candidate.spec.declared.period).count();
  const bool moves_rate = candidate.unknown != Unknown::kBurst;
  return static_cast<std::int64_t>(moves_rate ? std::min(kLargestBurst, kLargestRate * seconds)
                                              : kLargestBurst);
}

}  // namespace

LimitSpec Candidate::with_size(std::int64_t size) const {
  LimitSpec sized = spec;
  const Tokens tokens = Tokens::whole(size);
  if (sized.has_windows()) {
    sized.set_quota(tokens);
  } else if (unknown != Unknown::kBurst) {
    sized.set_rate({.amount = tokens, .period = spec.declared.period});
  }
  sized.burst = unknown == Unknown::kRate ? spec.burst : tokens;
  return sized;
}

Result<std::vector<Candidate>> candidates_of(const LimitFlags& flags) {
  if (const auto status = check_combination(flags); !status) {
    return status.error();
  }
  const auto rates = read_lists(flags.rates, "--rate", api::read_rate);
  const auto bursts = read_lists(flags.bursts, "--burst", base::parse_tokens);
  if (!rates || !bursts) {
    return rates ? bursts.error() : rates.error();
  }
  if (rates->size() * bursts->size() > kCandidatesMax) {
    return Error{"--rate and --burst make more than " + std::to_string(kCandidatesMax) + " pairs"};
  }
  std::vector<Candidate> candidates;
  for (const auto& rate : *rates) {
    for (const auto& burst : *bursts) {
      const LimitSpec& spec = candidates.emplace_back(candidate_of(flags, rate, burst)).spec;
      const auto valid = bucket::validate(spec);
      if (const auto status = valid ? bucket::meaningful(spec) : valid; !status) {
        return status.error();
      }
    }
  }
  return candidates;
}

std::string terms_text(const LimitSpec& spec) {
  const std::string burst =
      spec.sliding ? "window sliding" : "burst " + cli::number_text(spec.burst.as_double());
  return (spec.has_windows() ? std::string("window ") + api::window_text(spec.window)
                             : "rate " + api::rate_text(spec)) +
         ", " + burst + (spec.per_key ? ", per key" : "");
}

Fitted fit(const Candidate& candidate, const Traffic& traffic, std::size_t allowed,
           const std::function<void(const LimitSpec&)>& tries) {
  const std::int64_t largest = largest_size(candidate);
  // A limit that refuses nothing leaves a larger one nothing to refuse, whatever the costs are.
  const bool is_monotonic = traffic.has_equal_costs() || allowed == 0;
  std::int64_t largest_tried = 1;
  const auto found = smallest_size(largest, is_monotonic, [&](std::int64_t size) {
    const LimitSpec spec = candidate.with_size(size);
    tries(spec);
    largest_tried = std::max(largest_tried, size);
    return refuses_at_most(traffic, spec, allowed);
  });
  return {.spec = candidate.with_size(found ? found->size : largest_tried), .found = found};
}

}  // namespace brigade::simulate
