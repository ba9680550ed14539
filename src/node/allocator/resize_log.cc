#include "node/allocator/resize_log.h"

#include <algorithm>
#include <utility>

#include "node/allocator/share_measures.h"

namespace brigade::node {
namespace {

// Whether the cause alone says what the share must be, whatever the thresholds are.
bool dictates_share(const ResizeFacts& facts) {
  const ShareCause cause = facts.planned.cause;
  return facts.target.exact || cause == ShareCause::kProportional || cause == ShareCause::kMaxMin ||
         cause == ShareCause::kPriority;
}

void add_growth_trigger(ShareResize& resize, const ResizeFacts& facts) {
  const Rate high = resize.rate.scaled(facts.sizing.threshold_high, 1000);
  const Rate forecast = facts.planned.forecast.value_or(Rate{});
  if (!facts.target.lacks) {
    resize.trigger = ResizeTrigger::kRest;
  } else if (dictates_share(facts)) {
    resize.trigger = ResizeTrigger::kPlan;
  } else if (resize.cause == ShareCause::kIdle) {
    resize.trigger = ResizeTrigger::kEvened;
  } else if (resize.demand > high) {
    resize.trigger = ResizeTrigger::kAboveHigh;
    resize.threshold = facts.sizing.threshold_high;
  } else if (forecast > high) {
    resize.trigger = ResizeTrigger::kForecast;
    resize.threshold = facts.sizing.threshold_high;
    resize.demand = forecast;
  }
}

void add_shrink_trigger(ShareResize& resize, const ResizeFacts& facts) {
  const Rate low = resize.rate.scaled(facts.sizing.threshold_low, 1000);
  if (dictates_share(facts) || facts.target.sheds || resize.cause == ShareCause::kLimitMax) {
    resize.trigger = ResizeTrigger::kPlan;
  } else if (resize.demand < low && resize.cause != ShareCause::kIdle) {
    resize.trigger = ResizeTrigger::kBelowLow;
    resize.threshold = facts.sizing.threshold_low;
  } else {
    resize.trigger = ResizeTrigger::kNeededElsewhere;
  }
}

void add_wanted(ShareResize& resize, const ResizeFacts& facts) {
  const auto [rule, rate] = facts.target.wanted;
  const bool shrinks = rule == bucket::SizingRule::kShrink;
  if (resize.threshold != 0 && rule != bucket::SizingRule::kNone &&
      shrinks == (resize.trigger == ResizeTrigger::kBelowLow)) {
    resize.rule = rule;
    resize.factor = shrinks ? facts.sizing.shrink : facts.sizing.growth;
    resize.wanted = size_of(rate, facts.ledger);
  }
}

// Whether `step` goes on with the move that `last` began.
bool continues_move(const ShareResize& last, const ShareResize& step) {
  const bool only_completes = step.trigger == ResizeTrigger::kRest ||
                              step.trigger == ResizeTrigger::kRoom ||
                              step.trigger == ResizeTrigger::kEvened;
  const bool same_reason = step.trigger == last.trigger &&
                           (step.trigger != ResizeTrigger::kPlan || step.cause == last.cause);
  return (step.to > step.from) == (last.to > last.from) && (only_completes || same_reason);
}

}  // namespace

ShareResize resize_of(const ShareChange& step, Account account, const ResizeFacts& facts) {
  const auto found = facts.ledger.shares().find(account);
  const Share share = found == facts.ledger.shares().end() ? Share{} : found->second;
  const auto* const grow = std::get_if<GrowShare>(&step);
  const auto* const shrink = std::get_if<ShrinkShare>(&step);
  ShareResize resize{.node = facts.planned.node,
                     .cause = facts.planned.cause,
                     .from = share.size,
                     .to = grow != nullptr ? share.size + grow->more_size : shrink->size,
                     .rate = share.rate,
                     .demand = facts.planned.demand};
  const bool keeps_rate = grow != nullptr ? grow->more_rate == Rate{} : shrink->rate == share.rate;
  const Pool& pool = facts.ledger.pool();
  if (!share.epoch) {
    resize.trigger = ResizeTrigger::kFirst;
  } else if (shrink != nullptr && (pool.size < Tokens{} || pool.rate < Rate{})) {
    resize.trigger = ResizeTrigger::kLowered;
  } else if (keeps_rate && !facts.target.exact) {
    resize.trigger = ResizeTrigger::kRoom;
  } else if (grow != nullptr) {
    add_growth_trigger(resize, facts);
  } else {
    add_shrink_trigger(resize, facts);
  }
  add_wanted(resize, facts);
  return resize;
}

bool ResizeLog::Entry::is_current(const Ledger& ledger, Account account) const {
  const auto share = ledger.shares().find(account);
  return epoch && share != ledger.shares().end() && share->second.epoch == epoch;
}

void ResizeLog::proposed(const std::string& limit, Account account, const ShareResize& resize) {
  limits_[limit][account].proposed = resize;
}

void ResizeLog::applied(const std::string& limit, Account account, const Ledger& ledger,
                        base::TimePoint now) {
  Entry& entry = limits_[limit][account];
  const std::optional<ShareResize> step = std::exchange(entry.proposed, std::nullopt);
  const auto share = ledger.shares().find(account);
  if (!step || share == ledger.shares().end()) {
    return;
  }
  // A crumb that rounding left over must not hide the resize that an operator looks for.
  const bool crumb =
      std::max(step->to - step->from, step->from - step->to) <= step->from.scaled(1, 200);
  if (entry.epoch && crumb) {
    entry.last.to = step->to;
  } else if (entry.epoch && now < entry.at + kOneMove && continues_move(entry.last, *step)) {
    entry.last.to = step->to;
    if (step->trigger == entry.last.trigger) {
      entry.last.demand = step->demand;
      entry.last.rule = step->rule;
      entry.last.factor = step->factor;
      entry.last.wanted = step->wanted;
    }
    entry.at = now;
  } else {
    entry.last = *step;
    entry.at = now;
  }
  entry.epoch = share->second.epoch;
}

void ResizeLog::add(const ResizeLog& later) {
  for (const auto& [limit, entries] : later.limits_) {
    for (const auto& [account, entry] : entries) {
      if (entry.epoch) {
        (limits_[limit][account] = entry).proposed.reset();
      }
    }
  }
}

void ResizeLog::forget_outdated(const TokenStore& store) {
  for (auto one = limits_.begin(); one != limits_.end();) {
    const Ledger* const ledger = store.ledger({.limit = one->first, .key = {}});
    std::erase_if(one->second, [&](const auto& share) {
      const auto& [account, entry] = share;
      return ledger == nullptr || !store.sessions().contains(account) ||
             (!entry.proposed && !entry.is_current(*ledger, account));
    });
    one = one->second.empty() ? limits_.erase(one) : std::next(one);
  }
}

std::vector<ShareResize> ResizeLog::last(const std::string& limit, const Ledger& ledger,
                                         base::TimePoint now) const {
  std::vector<ShareResize> resizes;
  if (const auto found = limits_.find(limit); found != limits_.end()) {
    for (const auto& [account, entry] : found->second) {
      if (entry.is_current(ledger, account)) {
        resizes.push_back(entry.last);
        resizes.back().ago = now - entry.at;
      }
    }
  }
  return resizes;
}

}  // namespace brigade::node
