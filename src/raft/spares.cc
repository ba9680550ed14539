// Which voters a leader leaves out when it sends lazy entries, and for how long (protocol 8.10).
//
// A commit needs only a quorum. The other voters take the entries of a whole heartbeat in one
// append and one sync. They get them at once while a voter of the quorum is overdue.
#include <algorithm>
#include <iterator>
#include <utility>
#include <vector>

#include "raft/core.h"

namespace brigade::raft {
namespace {

// A spare is asked after a short wait, or a stuttering disk would hold requests until a heartbeat.
constexpr Duration kLeastPatience = base::milliseconds(1);

struct Candidate {
  Duration lag;
  Progress* progress = nullptr;
};

}  // namespace

// The voters that follow this one by id are preferred unless others are clearly quicker. So all
// groups that a node leads choose the same ones, and their appends share messages and syncs.
void Core::choose_spares() {
  const TimePoint beat = base::grid_before(now_, config_.heartbeat);
  const auto& voters = members_.voters.incoming.voters();
  auto voter = voters.find(config_.self);
  if (!config_.spares_voters || voter == voters.end() || std::exchange(chosen_at_, beat) == beat) {
    return;
  }
  const Index sent_to_all = std::exchange(last_at_choice_, log_.last());
  const std::size_t quorum = voters.size() / 2 + 1;
  std::vector<Candidate> by_lag;
  for (std::size_t i = 0; i < voters.size(); ++i) {
    Progress& progress = members_.progress.at(*voter);
    const Duration lag = std::min(progress.lag(now_), config_.heartbeat);
    by_lag.push_back({.lag = i < quorum ? lag : lag + lag / 2, .progress = &progress});
    voter = std::next(voter) == voters.end() ? voters.begin() : std::next(voter);
  }
  std::ranges::stable_sort(by_lag, {}, &Candidate::lag);
  patience_ = std::max(kLeastPatience, 2 * by_lag[quorum - 1].lag);
  for (std::size_t i = 0; i < by_lag.size(); ++i) {
    Progress& progress = *by_lag[i].progress;
    // One that has not caught up with the last heartbeat must not fall further behind.
    progress.set_spare(i >= quorum && patience_ < config_.heartbeat &&
                       progress.state() == ProgressState::kReplicate &&
                       progress.match() >= sent_to_all);
  }
}

TimePoint Core::spares_needed_at() const {
  TimePoint since = base::kNever;
  for (const auto& [id, progress] : members_.progress) {
    if (!progress.spare() && !progress.learner()) {
      // Nobody times the appends to a voter whose place in the log is unknown.
      const bool is_timed = progress.state() == ProgressState::kReplicate;
      since = std::min(since, is_timed ? progress.inflights().since() : chosen_at_ - patience_);
    }
  }
  return since == base::kNever ? since : since + patience_;
}

TimePoint Core::spares_deadline() const {
  const auto waits = [&](const auto& one) {
    const auto& [id, progress] = one;
    return progress.spare() && id != config_.self && progress.next() <= log_.last() &&
           progress.next() >= log_.first() && !progress.paused() && !progress.inflights().full();
  };
  return std::ranges::any_of(members_.progress, waits) ? spares_needed_at() : base::kNever;
}

bool Core::is_spared(const Progress& progress) const {
  return progress.spare() && progress.next() > last_prompt_ &&
         !progress.can_bump_commit(std::min(log_.committed(), last_prompt_)) && !transferee_ &&
         !members_.voters.joint() && now_ < spares_needed_at();
}

bool Core::keeps_up(ReplicaId id) const {
  const Progress& progress = members_.progress.at(id);
  return progress.match() >= log_.committed() ||
         (progress.spare() && progress.lag(now_) <= patience_);
}

}  // namespace brigade::raft
