// Whether one key may be banned, and whether it must be (docs/limits.md, "Bans").
#pragma once

#include <string>
#include <vector>

#include "sim/model/request.h"

namespace brigade::sim::model {

struct BanRule {
  double after = kEndless;
  double within = 0;
  double lasts = 0;
  double grow = 0;  // 0: bans do not grow
  double longest = 0;

  // `previous`: the length of the ban that it repeats, or 0.
  [[nodiscard]] double length_after(double previous) const;
};

BanRule ban_rule_of(const Fields& limit);

class Bans {
 public:
  // `conditions` must outlive this.
  explicit Bans(const Conditions& conditions) : conditions_(&conditions) {}

  // A refusal may have counted. `rule` is the one that bans most readily.
  void may_count(const BanRule& rule, bool surely = false);
  // A refusal that was asked for at `asked` has counted, and began no ban. Says if it had to.
  [[nodiscard]] std::string counted(const BanRule& rule, double asked);
  // The key was told of a ban that lasts at least until this wall time.
  void told(double until);
  void may_last(double seconds);
  void may_pause(double seconds);
  // A pause that was asked for during it may stay: each shard decides again at its own time.
  void restore(const Bans& saved);
  // How long a ban lasts that begins with a request from this wall time.
  [[nodiscard]] Range next_length(const BanRule& rule, double asked_wall) const;
  // Such a ban has begun, and no other was under way.
  void began(const BanRule& rule, Range length, double asked_wall);
  // A ban that one clock has seen end may be deleted, also if that clock is set back.
  void follow_clocks();
  // Counts and ban may be gone.
  void may_end();
  // A leader was lost, with the counts, and with a ban that began in its last moments.
  void lose_owner();
  void may_be_lifted();
  void lifted(bool is_deleted);

  // `more`: refusals that may be under way.
  [[nodiscard]] bool may_hold(const BanRule& rule, double asked, double more) const;
  [[nodiscard]] bool surely_holds(double asked) const {
    return asked > told_at_ && conditions_->wall.most < sure_until_;
  }

 private:
  static constexpr double kCached = 0.15;  // other nodes remember a busy key's ban

  void clear_count();

  const Conditions* conditions_;
  std::vector<double> possible_;  // when each refusal was answered
  std::vector<double> sure_;      // when each was asked for
  double unsure_at_ = -kEndless;  // when a refusal was last answered that may not have counted
  double cleared_at_ = -kEndless;
  double possible_until_ = -kEndless;
  double paused_until_ = -kEndless;
  double sure_until_ = 0;  // wall clock
  double told_at_ = 0;
  double lifting_since_ = 0;
  bool committed_ = false;
  Range length_;               // of the ban that the next one repeats; 0: none
  Range kept_until_;           // wall clock
  double measured_until_ = 0;  // wall clock; no other ban begins before it
};

}  // namespace brigade::sim::model
