#include "bucket/limit_kind.h"

namespace brigade::bucket {

// Only a logged bucket keeps a debt through a crash. Advances and prices would bypass it.
bool LimitSpec::owes_by_default() const {
  const LimitKind kind = kind_of(*this);
  return (kind == LimitKind::kStrict || kind == LimitKind::kPrepaid) && !regional && !adapts_rate();
}

bool spreads_on_request(const LimitSpec& spec) {
  return spec.spread == Spread::kBySize && can_be_spread(spec) && is_owned(kind_of(spec));
}

bool is_spread_on_request(const LimitSpec& spec) {
  return spec.spread == Spread::kOnRequest;
}

}  // namespace brigade::bucket
