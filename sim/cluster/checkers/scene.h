// The world as the checkers see it: they read its time, machines and proxies, add to its totals,
// and record the first rule that was broken.
#pragma once

#include <cstdint>
#include <memory>
#include <string>
#include <utility>
#include <vector>

#include "sim/cluster/machine.h"
#include "sim/cluster/proxy.h"
#include "sim/cluster/totals.h"

namespace brigade::sim {

class Scene {
 public:
  // Requires: the world adds no machine afterwards. It may add proxies.
  Scene(const TimePoint& now, const std::vector<std::unique_ptr<Machine>>& machines,
        const std::vector<std::unique_ptr<Proxy>>& proxies, std::uint32_t shards,
        const node::Codec& codec, Totals& totals)
      : now_(now), began_(now), proxies_(proxies), shards_(shards), codec_(codec), totals_(totals) {
    for (const auto& machine : machines) {
      machines_.push_back(machine.get());
    }
  }

  // True time.
  [[nodiscard]] TimePoint now() const { return now_; }
  [[nodiscard]] std::int64_t elapsed_us() const { return (now_ - began_).count() / 1000; }
  [[nodiscard]] Instant clock(const Machine& machine) const { return machine.clock(now_); }
  [[nodiscard]] const std::vector<const Machine*>& machines() const { return machines_; }
  [[nodiscard]] const Machine& machine(node::NodeId id) const { return *machines_[machine_of(id)]; }
  [[nodiscard]] const std::vector<std::unique_ptr<Proxy>>& proxies() const { return proxies_; }
  [[nodiscard]] std::uint32_t shards() const { return shards_; }
  [[nodiscard]] const node::Codec& codec() const { return codec_; }
  [[nodiscard]] Totals& totals() { return totals_; }
  // The most that rounding can have added to a virtual queue: each event drains it by whole
  // micro-tokens, rounded down.
  [[nodiscard]] Tokens rounding() const {
    return Tokens::micro(static_cast<std::int64_t>(totals_.events) + 16);
  }

  void fail(std::string why) {
    if (broken_.empty()) {
      broken_ = std::move(why);
    }
  }
  // The first failure; empty while there is none.
  [[nodiscard]] const std::string& broken() const { return broken_; }

 private:
  const TimePoint& now_;
  TimePoint began_;
  std::vector<const Machine*> machines_;
  const std::vector<std::unique_ptr<Proxy>>& proxies_;
  std::uint32_t shards_;
  const node::Codec& codec_;
  Totals& totals_;
  std::string broken_;
};

}  // namespace brigade::sim
