#include "node/decide/throttle_limits.h"

#include <string>
#include <string_view>

#include "base/coverage.h"

namespace brigade::node {
namespace {

[[gnu::noinline]] ThrottleLimit make(const ThrottleRequest& request, const KeySeed& key_seed) {
  bucket::LimitSpec spec;
  spec.name = std::string(bucket::kImplicitNames) + std::to_string(request.max_burst) + "/" +
              std::to_string(request.count) + "/" + std::to_string(request.period_s);
  spec.per_key = true;
  spec.ban = request.ban;
  spec.burst = Tokens::whole(request.max_burst + 1);
  spec.set_rate(
      {.amount = Tokens::whole(request.count), .period = base::seconds(request.period_s)});
  const KeySpace keys(spec.name, key_seed);
  return {.spec = std::make_shared<const bucket::LimitSpec>(std::move(spec)), .keys = keys};
}

}  // namespace

std::size_t ThrottleLimits::Hash::operator()(const Terms& terms) const {
  const std::string_view bytes(reinterpret_cast<const char*>(&terms), offsetof(Terms, ban));
  return base::hash_key(bytes, 0).low ^ static_cast<std::size_t>(terms.ban.lasts.count());
}

const ThrottleLimit& ThrottleLimits::of(const ThrottleRequest& request) {
  const Terms terms{.max_burst = request.max_burst,
                    .count = request.count,
                    .period_s = request.period_s,
                    .ban = request.ban};
  if (const auto found = known_.find(terms); found != known_.end()) {
    return found->second;
  }
  if (known_.size() >= kRemembered) {
    COVERED("implicit limits are forgotten");
    known_.edit().clear();
  }
  return known_.edit().emplace(terms, make(request, key_seed_)).first->second;
}

}  // namespace brigade::node
