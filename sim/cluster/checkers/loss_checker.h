// Checks what a change of leader costs a prepaid bucket (protocol 6.3 and 6.4).
//
// A planned change costs nothing. A crash costs at most 5 % of the burst or one request, plus:
//   * the requests that a chunk was logged for and that were then refused or never answered;
//   * the refunds that were not logged yet;
//   * the second of refill that a chunk is overdrawn by;
//   * the refill since the last stamp in the log.
#pragma once

#include <map>
#include <optional>

#include "sim/cluster/checkers/admissions.h"
#include "sim/cluster/checkers/cluster_view.h"

namespace brigade::sim {

class LossChecker {
 public:
  LossChecker(Scene& scene, const KnownLimits& limits, const ClusterView& view,
              Admissions& admissions)
      : scene_(scene), limits_(limits), view_(view), admissions_(admissions) {}

  // A request waits for its answer, or makes a reservation.
  void asked(const Bucket& bucket, node::Ticket ticket, Tokens cost);
  // The request was admitted or charged. Not called for a reservation, which may still be refunded.
  void answered(const Bucket& bucket, node::Ticket ticket);
  // The key's terms changed or it was reset, so its next level cannot be compared with the last.
  void forget(const Bucket& bucket) { last_leaders_.erase(bucket); }
  // When a new leader has just begun to decide the bucket, returns its burst plus the debt that it
  // may have.
  std::optional<Tokens> check(const Watched& one);

 private:
  // The bucket when its last leader was last able to decide it.
  struct LastLeaderView {
    raft::Term term;
    node::Version version;
    TimePoint since;  // when that leader was first seen
    TimePoint at;
    node::ShardTime stamp;  // the shard's time by its clock
    Tokens left;
    Tokens taken;  // Admissions::taken()
  };
  struct Request {
    Tokens cost;
    TimePoint at;
    TimePoint answered = base::kNever;
  };

  // Null: the bucket is not prepaid at this leader, or the leader does not decide it yet.
  [[nodiscard]] const bucket::LimitSpec* prepaid_spec(const Watched& one,
                                                      const Decider& decider) const;
  [[nodiscard]] Tokens cost_of_crash(const Bucket& bucket, const bucket::LimitSpec& spec,
                                     const LastLeaderView& last, TimePoint until);
  void compare(const Watched& one, const Decider& decider, const bucket::LimitSpec& spec,
               const LastLeaderView& last, const LastLeaderView& next);

  Scene& scene_;
  const KnownLimits& limits_;
  const ClusterView& view_;
  Admissions& admissions_;
  std::map<Bucket, LastLeaderView> last_leaders_;
  std::map<Bucket, std::map<node::Ticket, Request>> requests_;
};

}  // namespace brigade::sim
