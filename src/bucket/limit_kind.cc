#include "bucket/limit_kind.h"

namespace brigade::bucket {

bool spreads_on_request(const LimitSpec& spec) {
  return spec.spread == Spread::kBySize && can_be_spread(spec) && is_owned(kind_of(spec));
}

bool is_spread_on_request(const LimitSpec& spec) {
  return spec.spread == Spread::kOnRequest;
}

}  // namespace brigade::bucket
