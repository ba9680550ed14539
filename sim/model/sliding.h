// What one key may have in its sliding window. It keeps every admission that clients know of, and
// every request that may have been one. Each happened between its request and its answer.
#pragma once

#include <string>
#include <vector>

#include "sim/model/request.h"

namespace brigade::sim::model {

// Each function that returns a text says what is wrong, or nothing.
class Sliding {
 public:
  // `conditions` must outlive this.
  explicit Sliding(const Conditions& conditions) : conditions_(&conditions) {}

  // Call it with each possibility, whenever time has passed. `is_certain`: there is no other.
  void follow(const Balance& balance, bool is_certain);
  // As Balance::left(), with what the window allows.
  [[nodiscard]] Range left(const Balance& balance) const;
  // Whether the key has had the same sliding window since then, without a reset.
  [[nodiscard]] bool has_held_since(double time) const { return length_ > 0 && doubted_at_ < time; }

  // What surely goes back into the bucket, which may get less of a refund than the window.
  [[nodiscard]] double of_bucket(double refunded, bool is_quota) const {
    return longest_ > 0 && !is_quota ? 0 : refunded;
  }

  // ---- clients ----
  // A request from `asked` was admitted by now, or may have been.
  void add(double cost, double asked, bool is_sure, RequestId id = 0);
  // A cost that was known afterwards is taken up to this amount, also beyond the number.
  void charge(double most, double asked);
  // The settlement of that request is sent, and is confirmed. The latter returns whether it has
  // surely lowered an entry that was still open.
  void may_refund(RequestId id, double unused);
  bool refunded(RequestId id, double unused, double asked);
  // `alone`: nothing else was under way. An admission must have been added.
  [[nodiscard]] std::string judge(const Ask& ask, const Outlook& outlook, const Told& told,
                                  double asked, bool alone) const;

  // ---- operators and faults ----
  // Any entry may be gone.
  void doubt();
  // Of a saved key: the backup may also hold this later state.
  void widen(const Sliding& later);
  void restore(const Sliding& saved);
  // The shard has a new leader, and its time may have stood still for so long beyond any fault.
  void stall(double seconds, bool withholds = false);

 private:
  struct Entry {
    RequestId id = 0;
    Range cost;
    double asked = 0;
    double latest = 0;  // its answer, plus the time that has stood still since
    int resets = 0;     // that may have come before it
    bool is_sure = false;
  };

  [[nodiscard]] Range used(double at, double length, int resets) const;

  const Conditions* conditions_;
  std::vector<Entry> entries_;
  // The latest terms with tokens. The length is 0 for a bucket.
  double number_ = 0;
  double length_ = 0;
  double longest_ = 0;
  double largest_ = 0;
  int resets_ = 0;
  int most_resets_ = 0;
  double doubted_at_ = -kEndless;
  double stalled_at_ = -kEndless;
  // What was spent under other terms stays spent, so the bucket may refuse until it has been full.
  bool bucket_refuses_ = false;
};

}  // namespace brigade::sim::model
