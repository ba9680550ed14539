// All checkers of a simulated cluster. The world reports its events here and calls check() after
// each one. Checkers only read the cluster and draw no random numbers, so they never change a run.
//
//   what is known     KnownLimits, ClusterView
//   V                 Admissions, fed by the world, DecisionTracker and ReservationTracker
//   Phi               SpendableTokens, with LeaseTracker
//   the rules         BoundChecker, LoweringChecker, ClassChecker, WindowChecker, LossChecker
//   slots             SlotChecker, fed by SlotClients
//   backups           BackupChecker, which spans two worlds and so is not a member here
#pragma once

#include <set>
#include <string>
#include <utility>

#include "sim/cluster/checkers/bound_checker.h"
#include "sim/cluster/checkers/class_checker.h"
#include "sim/cluster/checkers/decision_tracker.h"
#include "sim/cluster/checkers/loss_checker.h"
#include "sim/cluster/checkers/reservation_tracker.h"
#include "sim/cluster/checkers/slot_checker.h"

namespace brigade::sim {

class Checkers {
 public:
  explicit Checkers(Scene scene);
  Checkers(const Checkers&) = delete;
  Checkers& operator=(const Checkers&) = delete;

  // ---- what the operator and the clients will do ----

  void declare(bucket::LimitSpec spec);
  // Clients will ask for this bucket. It is checked from the next watch() on.
  void asks_for(const Bucket& bucket);
  [[nodiscard]] KnownLimits& limits() { return limits_; }

  // ---- events ----

  void sent(const Machine& from, const node::Send& send);
  void crashed(const Machine& machine);
  // A node admitted a request of this class by itself, which was made at `asked`.
  void spent_by(const std::string& priority, const Bucket& bucket, Tokens cost, TimePoint asked);
  [[nodiscard]] Admissions& admissions() { return admissions_; }
  [[nodiscard]] ReservationTracker& reservations() { return reservations_; }
  [[nodiscard]] const DecisionTracker& decisions() const { return decisions_; }
  [[nodiscard]] LossChecker& losses() { return losses_; }
  [[nodiscard]] SlotChecker& slots() { return slots_; }

  // ---- checks ----

  // Call after limits or keys were added, before the next check().
  void watch();
  void check();
  void fail(std::string why) { scene_.fail(std::move(why)); }
  // The first rule that was broken; empty while all hold.
  [[nodiscard]] const std::string& broken() const { return scene_.broken(); }
  // Every token of a spread limit that somebody could spend now.
  [[nodiscard]] Tokens tokens_of(const std::string& limit);

 private:
  // What had been taken of a watched bucket when it was last checked.
  struct Taken {
    const Tokens* now = nullptr;  // null: the bucket is checked after every event
    Tokens checked;
  };

  [[nodiscard]] bool is_due(const Watched& one);
  void note_applied(node::ShardId shard, const node::Command& command);
  void note_window(node::ShardId shard, const std::string& limit, std::int64_t window);
  void note_key(const node::KeyChange& change);

  Scene scene_;
  KnownLimits limits_;
  ClusterView view_;
  LeaseTracker leases_{scene_, limits_, view_};
  WindowChecker windows_{scene_, limits_};
  LoweringChecker lowerings_{scene_, limits_, view_};
  Admissions admissions_{scene_, limits_, windows_, lowerings_};
  DecisionTracker decisions_{scene_, limits_, admissions_};
  ReservationTracker reservations_{scene_, limits_, view_, admissions_};
  SpendableTokens spendable_{scene_, limits_, view_, leases_};
  BoundChecker bound_{scene_, limits_, view_, admissions_, spendable_, lowerings_};
  ClassChecker classes_{scene_, limits_, view_, leases_};
  LossChecker losses_{scene_, limits_, view_, admissions_};
  SlotChecker slots_{scene_};
  std::vector<Taken> taken_;        // by watched bucket
  std::set<node::KeyHash> resets_;  // the requests that have reset a bucket
  bool strict_ = false;             // some limit is
};

}  // namespace brigade::sim
