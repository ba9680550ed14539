// Asks holders for the slots that a new leader counts as unknown (protocol 9.5).
//
// Threads: single-threaded (owner: SlotServer). All times are on the slow line.
#pragma once

#include <cstdint>
#include <map>
#include <vector>

#include "node/features/slots/owner/slot_owner.h"
#include "node/types/actions.h"

namespace brigade::node {

class SlotRecovery {
 public:
  // `owner` has taken over, and must outlive this.
  SlotRecovery(SlotOwner& owner, ShardId shard, std::uint64_t term, Bug bug);

  [[nodiscard]] bool under_way() const { return !asked_.empty(); }
  // Repeats the questions that are due.
  void run(TimePoint now, std::vector<Send>& sends);
  // The node has just started, and can answer before it takes its first request.
  void ask_now(NodeId node);
  // Takes a part of a holder's answer, without the slots for which `ended` is true.
  void on(NodeId from, const SlotsReport& report, const std::function<bool(const OpenSlot&)>& ended,
          TimePoint now);
  [[nodiscard]] TimePoint next_deadline() const { return under_way() ? next_ : base::kNever; }

 private:
  struct Question {
    std::vector<KeyHash> pools;  // in which the holder has unknown slots
    KeyHash after;               // the last slot that it has reported
    TimePoint until;             // when they have all ended anyway
    TimePoint again;
  };

  void finish(const SlotHolder& holder, const Question& question);

  SlotOwner& owner_;
  ShardId shard_;
  std::uint64_t term_;
  Bug bug_;
  std::map<SlotHolder, Question> asked_;
  TimePoint next_{};
};

}  // namespace brigade::node
