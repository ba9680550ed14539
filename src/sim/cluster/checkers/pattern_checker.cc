#include "sim/cluster/checkers/pattern_checker.h"

#include <algorithm>
#include <chrono>
#include <cstddef>

namespace brigade::sim {
namespace {

using TermsSpans = std::vector<PatternChecker::Span>;

// Wall clocks drift apart by less than this during a run.
constexpr base::Duration kMidnightDoubt = base::milliseconds(500);
constexpr double kRoundingTokens = 0.001;

double in_seconds(base::Duration time) {
  return std::chrono::duration<double>(time).count();
}

// The largest burst and the highest rate that the key may have had in this time.
PatternChecker::Terms most_between(const TermsSpans& spans, base::TimePoint from,
                                   base::TimePoint until) {
  PatternChecker::Terms most;
  for (const PatternChecker::Span& span : spans) {
    if (span.from <= until && span.until >= from) {
      most.burst = std::max(most.burst, span.terms.burst);
      most.per_second = std::max(most.per_second, span.terms.per_second);
    }
  }
  return most;
}

std::string at_second(base::TimePoint time) {
  return std::to_string(in_seconds(time.time_since_epoch())) + " s";
}

}  // namespace

void PatternChecker::admitted(base::TimePoint asked, base::TimePoint answered, base::Tokens cost,
                              const node::Decision& decision) {
  const bool leased = decision.source == node::Source::kBorrowed;
  all_.push_back({.asked = asked,
                  .answered = answered,
                  .cost = cost,
                  .burst = leased ? base::Tokens{} : decision.burst,
                  .exempt = decision.exempt});
  if (!decision.exempt) {
    spent_.push_back(all_.back());
  }
}

std::string PatternChecker::wrong_terms(const std::vector<Span>& spans) const {
  for (const Admission& one : all_) {
    const auto overlaps = [&](const Span& span) {
      return span.from <= one.answered && span.until >= one.asked;
    };
    const bool untold =
        one.burst == base::Tokens{} || std::ranges::any_of(spans, [&](const Span& span) {
          return overlaps(span) && one.burst == base::Tokens::whole(span.repeats_with);
        });
    const auto explains = [&](const Span& span) {
      const bool same_burst = untold || one.burst == base::Tokens::whole(span.terms.burst);
      return overlaps(span) &&
             (one.exempt ? span.terms.exempt : span.terms.burst > 0 && same_burst);
    };
    if (std::ranges::none_of(spans, explains)) {
      return "admitted by terms that it did not have at " + at_second(one.answered);
    }
  }
  return {};
}

// A bucket may refill at its old rate until the key's next admission (G3).
std::vector<double> PatternChecker::refills(const std::vector<Span>& spans) const {
  std::vector<double> tokens(spent_.size());
  for (std::size_t i = 1; i < spent_.size(); ++i) {
    const Terms most = most_between(spans, spent_[i - 1].asked, spent_[i].answered);
    tokens[i] = static_cast<double>(most.per_second) *
                in_seconds(spent_[i].answered - spent_[i - 1].answered);
  }
  return tokens;
}

std::string PatternChecker::broken(const std::vector<Span>& spans, base::TimePoint midnight) const {
  if (std::string wrong = wrong_terms(spans); !wrong.empty()) {
    return wrong;
  }
  const std::vector<double> refilled = refills(spans);
  const auto fastest = static_cast<double>(most_between(spans, {}, base::kNever).per_second);
  for (std::size_t first = 0; first < spent_.size(); ++first) {
    const base::TimePoint from = spent_[first].asked;
    double cost = 0;
    double refill = fastest * in_seconds(spent_[first].answered - from);
    for (std::size_t last = first; last < spent_.size(); ++last) {
      const Admission& one = spent_[last];
      cost += one.asked >= from ? one.cost.as_double() : 0;
      refill += last > first ? refilled[last] : 0;
      const bool two_windows =
          from - kMidnightDoubt <= midnight && one.answered + kMidnightDoubt >= midnight;
      const std::int64_t burst = most_between(spans, from, one.answered).burst;
      const double bound = static_cast<double>(two_windows ? 2 * burst : burst) + refill;
      if (cost > bound + kRoundingTokens) {
        return "admitted " + std::to_string(cost) + " from " + at_second(from) + " to " +
               at_second(one.answered) + ", above the bound of " + std::to_string(bound);
      }
    }
  }
  return {};
}

}  // namespace brigade::sim
