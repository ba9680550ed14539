#include "envoy/differing_limits.h"

#include <utility>

#include "bucket/erasure.h"
#include "bucket/limit_defaults.h"

namespace brigade::envoy {
namespace {

// A node knows a limit without its `keys`.
bool is_as_ruled(const bucket::LimitSpec& known, const bucket::LimitSpec& ruled) {
  if (ruled.keys.empty()) {
    return bucket::is_stored_as(ruled, known);
  }
  bucket::LimitSpec bare = ruled;
  bare.keys.clear();
  return bucket::is_stored_as(bare, known);
}

// Nodes of 0.4.0 declare the quotas of the same rules as shared.
bool is_ruled_but_shared(bucket::LimitSpec known, const bucket::LimitSpec& ruled) {
  known.mode = bucket::Mode::kStrict;
  return known.has_windows() && is_as_ruled(known, ruled);
}

}  // namespace

DifferingLimits::Found DifferingLimits::compare(const Rules& rules,
                                                const api::DecisionService& cluster,
                                                base::TimePoint now) {
  Found found;
  for (const auto& limit : rules.limits()) {
    const bucket::LimitSpec* const known = cluster.declared_limit(limit->name);
    const auto before = differences_.find(limit->name);
    const bool is_new = before == differences_.end();
    if (!limit->spec || known == nullptr || is_as_ruled(*known, *limit->spec) ||
        bucket::erasure_of(*known, &*limit->spec)) {  // only an operator may undo that difference
      if (!is_new && before->second.declare_at != base::kNever) {
        differences_.erase(before);
      } else if (!is_new) {
        before->second.warned = false;
      }
    } else if (is_new || before->second.found != *known) {
      differences_.insert_or_assign(limit->name,
                                    Difference{.found = *known, .declare_at = now + kPatience});
    } else if (now >= before->second.declare_at) {
      before->second.declare_at = base::kNever;
      found.to_declare.push_back(*limit->spec);
    } else if (!std::exchange(before->second.warned, true) &&
               !is_ruled_but_shared(*known, *limit->spec)) {
      found.to_warn_of.push_back(limit->name);
    }
  }
  return found;
}

}  // namespace brigade::envoy
