// Checks that listed use agrees with what owners took in each window, within the error that the
// listing states (protocol 6.16). It is for slow daily limits whose requests reserve nothing: an
// owner's answers are then exactly what it took.
#pragma once

#include <cstdint>
#include <map>
#include <string>

#include "node/types/usage_view.h"
#include "sim/cluster/checkers/admissions.h"

namespace brigade::sim {

class UsageChecker {
 public:
  // What was taken of each bucket, by the number of the window.
  using Taken = std::map<Bucket, std::map<std::int64_t, Tokens>>;

  UsageChecker(Scene& scene, Admissions& admissions) : scene_(scene), admissions_(admissions) {}

  void watch(const Bucket& bucket) { counted_.try_emplace(bucket); }
  // Call after every event.
  void update();
  [[nodiscard]] const Taken& taken() const { return taken_; }
  // `before` is taken() as it was when the listing was asked for. Requires: it has all keys.
  void check(const node::UsageView& view, const Taken& before);

 private:
  struct Listed {
    std::int64_t window = 0;
    Tokens used;
    Tokens error;
  };

  // The latest window that any replica has applied. A leader that decides has applied it, too.
  [[nodiscard]] std::int64_t window_of(const Bucket& bucket) const;
  void check(const Bucket& bucket, const Listed& listed, const Taken& before);

  Scene& scene_;
  Admissions& admissions_;
  std::map<Bucket, Tokens> counted_;  // of Admissions::taken(), in taken_
  Taken taken_;
};

}  // namespace brigade::sim
