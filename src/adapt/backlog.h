// Notices that more requests go in than come out, for seconds on end (protocol 10.4). That takes
// longer than QueueSigns, but needs less order. So it also sees the unequal queues of several
// processes, and one that is older than the node. Times are in seconds.
#pragma once

#include <optional>

namespace brigade::adapt {

class Backlog {
 public:
  void enter();
  void drop() { --span_.entered; }
  // A dropped request has needed none of the workers, as a cache hit does not.
  void note_bypass();
  // `overtook`: the part of those ahead of it that are still open.
  void answer(double latency, bool cut_short, double overtook);
  // Returns the answers per second, if a span ends in which a long backlog went on growing.
  // `work`: the latency without a queue.
  std::optional<double> advance(double work, double now);

  [[nodiscard]] bool grows() const { return growing_ > 0; }
  // The demand is well above the usual one. A database seldom gets slower just then.
  [[nodiscard]] bool is_flooded() const;
  [[nodiscard]] double calm_demand() const { return calm_demand_; }
  // The same without such requests.
  [[nodiscard]] double calm_pace() const { return calm_demand_ * kept_; }

 private:
  struct Span {
    double began = 0;
    double entered = 0;
    double answers = 0;
    double served = 0;
    double latency = 0;  // sums
    double overtook = 0;
    double served_latency = 0;
  };

  void follow_demand(double now);

  Span span_;
  // Of the span before.
  double pace_ = 0;
  double latency_ = 0;
  // The spans in a row in which it grew, by how many requests, and the latency of the first.
  int growing_ = 0;
  double excess_ = 0;
  double first_latency_ = 0;
  // Requests per second, as a quick and a slow mean.
  double demand_ = 0;
  double usual_demand_ = 0;
  double calm_demand_ = 0;  // the slow one, before a flood
  double kept_ = 1;         // the part of the latest requests that was answered by a worker
  // The logarithm of the odds that the demand has doubled, summed as in a CUSUM test.
  double surge_ = 0;
  double counted_for_ = 0;
  double counted_at_ = 0;
  double uncounted_ = 0;
};

}  // namespace brigade::adapt
