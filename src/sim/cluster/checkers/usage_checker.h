// Checks that listed use agrees with what owners took in each window, within the error that the
// listing states (protocol 6.16). It is for slow daily limits whose requests reserve nothing: an
// owner's answers then tell what it took, apart from repeated and unanswered requests.
#pragma once

#include <cstdint>
#include <map>
#include <string>

#include "node/types/usage_view.h"
#include "sim/cluster/checkers/admissions.h"

namespace brigade::sim {

class UsageChecker {
 public:
  struct Amounts {
    Tokens answered;   // by owners, as admitted
    Tokens repeated;   // of that, in further answers to the same request
    Tokens undecided;  // for its client; the client's own node may still take it unseen
  };
  // What was taken of each bucket, by the number of the window.
  using Taken = std::map<Bucket, std::map<std::int64_t, Amounts>>;

  UsageChecker(Scene& scene, Admissions& admissions) : scene_(scene), admissions_(admissions) {}

  void watch(const Bucket& bucket) { counted_.try_emplace(bucket); }
  // A request got no decision that its client could use.
  void undecided(const Bucket& bucket, Tokens cost);
  // Call after every event. Also call it around an owner's replies, and name the owner afterwards:
  // a leader that was paused may answer for a window that its successor has ended.
  void update(const Machine* owner = nullptr);
  [[nodiscard]] const Taken& taken() const { return taken_; }
  // `before` is taken() as it was when the listing was asked for. Requires: it has all keys.
  void check(const node::UsageView& view, const Taken& before);

 private:
  struct Listed {
    std::int64_t window = 0;
    Tokens used;
    Tokens error;
  };

  // The latest window that the owner has applied; without an owner, that any replica has.
  [[nodiscard]] std::int64_t window_of(const Bucket& bucket, const Machine* owner) const;
  // The most that leaders have counted for requests whose answers wait for the log.
  [[nodiscard]] Tokens withheld(const Bucket& bucket) const;
  void check(const Bucket& bucket, const Listed& listed, const Taken& before);

  Scene& scene_;
  Admissions& admissions_;
  std::map<Bucket, Amounts> counted_;  // of what Admissions has, in taken_
  Taken taken_;
};

}  // namespace brigade::sim
