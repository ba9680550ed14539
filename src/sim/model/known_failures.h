// The faults of the product that the model lets pass. Each is excused in one place, and only for
// the keys and figures that it can touch. tests/sim/stories/known has a story for each, which must
// fail without the excuse: so an entry cannot outlive its fault.
#pragma once

#include <array>
#include <bitset>
#include <cstddef>
#include <cstdint>
#include <string_view>

namespace brigade::sim::model {

enum class Known : std::uint8_t {
  // A quota that is deleted, blocked or exempt refills at its average rate, and misses the windows
  // that begin meanwhile. Use may then count for a missed window. A key that only comes under a
  // blocked or exempt plan or pattern is not affected.
  kBlockedQuota,
  // With `overdraft: charge`, use above a lowered quota becomes a debt for the next window. A
  // refund of it then lowers the use of that window.
  kDowngradeDebt,
  // Use counts what the bucket took or gave back, and not what was settled or charged. A late
  // refund that pays off a debt lowers the use of the new window.
  kUseAsTaken,
  // A new window rewrites all keys of a quota if one of them has used more than a lowered quota.
  kWindowRewritesKeys,
  // A refund to a key that has used more than its lowered quota can be spent.
  kRefundAboveQuota,
};
constexpr std::array<std::string_view, 5> kKnownNames{"blocked-quota", "downgrade-debt",
                                                      "use-as-taken", "window-rewrites-keys",
                                                      "refund-above-quota"};

class Excuses {
 public:
  [[nodiscard]] bool has(Known failure) const {
    return !withdrawn_[static_cast<std::size_t>(failure)];
  }
  // Returns false if no known failure has this name.
  bool withdraw(std::string_view name) {
    for (std::size_t i = 0; i < kKnownNames.size(); ++i) {
      if (kKnownNames[i] == name) {
        withdrawn_.set(i);
        return true;
      }
    }
    return false;
  }

 private:
  std::bitset<kKnownNames.size()> withdrawn_;
};

}  // namespace brigade::sim::model
