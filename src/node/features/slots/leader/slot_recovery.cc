#include "node/features/slots/leader/slot_recovery.h"

#include <algorithm>

#include "base/coverage.h"

namespace brigade::node {
namespace {

constexpr Duration kQueryAgain = base::milliseconds(200);

}  // namespace

SlotRecovery::SlotRecovery(SlotOwner& owner, ShardId shard, std::uint64_t term, Bug bug)
    : owner_(owner), shard_(shard), term_(term), bug_(bug) {
  for (const auto& [key, pool] : owner.pools()) {
    for (const auto& [holder, held] : pool.holders()) {
      if (held.unknown > 0) {
        Question& question = asked_[holder];
        question.pools.push_back(key);
        question.until = std::max(question.until, held.unknown_ends);
      }
    }
  }
}

void SlotRecovery::run(TimePoint now, std::vector<Send>& sends) {
  if (now < next_deadline()) {
    return;
  }
  std::erase_if(asked_, [&](const auto& one) { return one.second.until <= now; });
  next_ = base::kNever;
  for (auto& [holder, question] : asked_) {
    if (question.again <= now) {
      question.again = now + kQueryAgain;
      sends.push_back(
          {.to = holder.node,
           .message = SlotsQuery{.shard = shard_, .term = term_, .after = question.after}});
    }
    next_ = std::min(next_, question.again);
  }
}

void SlotRecovery::ask_now(NodeId node) {
  for (auto& [holder, question] : asked_) {
    if (holder.node == node) {
      question.again = next_ = TimePoint{};
    }
  }
}

void SlotRecovery::finish(const SlotHolder& holder, const Question& question) {
  for (const KeyHash& pool : question.pools) {
    owner_.clear_unknown(pool, holder);
  }
}

void SlotRecovery::on(NodeId from, const SlotsReport& report,
                      const std::function<bool(const OpenSlot&)>& ended, TimePoint now) {
  if (report.term != term_) {
    return;
  }
  const SlotHolder holder{.node = from, .boot = report.boot};
  // The node's earlier holders have crashed, and nobody knows their slots.
  std::erase_if(asked_, [&](const auto& one) {
    const bool gone = one.first.node == from && one.first != holder;
    if (gone && bug_ == Bug::kRestartFreesSlots) {
      finish(one.first, one.second);
    }
    return gone;
  });
  const auto found = asked_.find(holder);
  if (found == asked_.end() || found->second.after != report.after) {
    return;
  }
  for (const SlotsReport::One& one : report.slots) {
    if (!ended(one.slot)) {
      COVERED("a holder reports an open slot to a new leader");
      owner_.reported(holder, one, now);
    }
  }
  if (report.more && !report.slots.empty()) {
    found->second.after = report.slots.back().slot.id;
    found->second.again = next_ = now;
  } else if (!report.more) {
    finish(holder, found->second);
    asked_.erase(found);
  }
}

}  // namespace brigade::node
