// What a node believes that the whole cluster has left of one spread limit (protocol 6.28). No
// decision depends on it: it is what replies say, and how long a loan is worth waiting for.
//
// Every call takes `admitted`, the running total of this node's admissions. So a request needs no
// call of its own. Threads: single-threaded (owner: node). Times are on the slow line.
#pragma once

#include "base/time.h"
#include "base/tokens.h"
#include "bucket/limit_spec.h"

namespace brigade::node {

class LevelEstimate {
 public:
  // It begins full.
  LevelEstimate(const bucket::LimitSpec& spec, base::TimePoint now);

  // As of the last refill. It may lie outside the bucket.
  [[nodiscard]] base::Tokens level(base::Tokens admitted) const {
    return level_ - (admitted - admitted_);
  }
  // The limit has had plenty of tokens since borrowing last failed.
  [[nodiscard]] bool is_trusted() const { return trusted_; }
  [[nodiscard]] base::Rate others_demand() const { return others_; }

  void configure(const bucket::LimitSpec& spec);
  // The running total was set to another value, without any admission.
  void shift(base::Tokens by);
  void refill(base::Tokens admitted, base::TimePoint now);

  struct News {
    base::Tokens level;
    base::Rate others;  // the demand at the other nodes
  };
  // A renewal is answered. Nullptr: it says nothing of this limit.
  void told(const News* news, base::Tokens admitted, base::TimePoint now);
  // Borrowing has failed, so there is no more than this.
  void drop(base::Tokens most, base::Tokens admitted, base::TimePoint now);

 private:
  base::Rate rate_;
  base::Tokens burst_;
  base::Tokens level_;
  base::Tokens admitted_;  // these two at the last refill
  base::TimePoint at_;
  base::Rate others_;
  base::Tokens admitted_when_told_;
  base::Tokens trusted_from_;  // the level at which it is trusted again
  bool trusted_ = true;
};

}  // namespace brigade::node
