// Checks one key of a limit whose patterns change, from what its clients were told (protocol 4.11).
// It knows nothing of tables or of the matcher: the world says which terms the key may have had.
#pragma once

#include <cstdint>
#include <string>
#include <vector>

#include "base/time.h"
#include "base/tokens.h"
#include "node/types/decision.h"

namespace brigade::sim {

class PatternChecker {
 public:
  struct Terms {
    std::int64_t burst = 0;       // 0: blocked or exempt
    std::int64_t per_second = 0;  // 0 for a quota
    bool exempt = false;
  };
  // Some shard may have decided by these terms at any time of this span.
  struct Span {
    Terms terms;
    base::TimePoint from;
    base::TimePoint until;
    // Of a strict limit that blocks the key: the burst that it tells when it repeats an admission.
    std::int64_t repeats_with = 0;
  };

  void admitted(base::TimePoint asked, base::TimePoint answered, base::Tokens cost,
                const node::Decision& decision);
  // The first rule that the admissions break; empty if all hold. A quota's window begins at
  // `midnight`; for other limits that is base::kNever.
  [[nodiscard]] std::string broken(const std::vector<Span>& spans, base::TimePoint midnight) const;

 private:
  struct Admission {
    base::TimePoint asked;
    base::TimePoint answered;
    base::Tokens cost;
    base::Tokens burst;  // zero: it came from a lease, whose holder may tell older terms
    bool exempt = false;
  };

  [[nodiscard]] std::string wrong_terms(const std::vector<Span>& spans) const;
  // The most that the key's bucket can have refilled from each admission's answer to the next's.
  [[nodiscard]] std::vector<double> refills(const std::vector<Span>& spans) const;

  std::vector<Admission> all_;    // in the order of their answers
  std::vector<Admission> spent_;  // those that took tokens
};

}  // namespace brigade::sim
