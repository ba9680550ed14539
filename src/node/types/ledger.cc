#include "node/types/ledger.h"

#include <algorithm>
#include <utility>

namespace brigade::node {

Rights Share::rights(const LedgerId& ledger) const {
  return {.ledger = ledger,
          .rate = shrinking ? shrinking->rate : rate,
          .size = shrinking ? shrinking->size : size,
          .granted = granted,
          .epoch = epoch};
}

Ledger::Ledger(Rate rate, Tokens burst, const bucket::Spent& spent, ShardTime now)
    : rate_(rate.whole_nano()), burst_(burst) {
  const Tokens all = spent.spent + spent.owed;
  pool_ = {.rate = rate_,
           .size = burst,
           .level = std::max(Tokens{}, burst - all),
           .refilled = now,
           .owed = std::max(Tokens{}, all - burst)};
}

Ledger::Ledger(Rate rate, Tokens burst, Pool pool, Shares shares)
    : rate_(rate), burst_(burst), pool_(pool), shares_(std::move(shares)) {}

void Ledger::refill(ShardTime now) {
  if (now <= pool_.refilled) {
    return;
  }
  const Tokens level = level_at(now);
  if (pool_.owed > Tokens{} && pool_.rate > Rate{}) {
    // What is minted into the full pool pays.
    const Tokens lost = pool_.rate.over(now - pool_.refilled) - (level - pool_.level);
    pool_.owed -= std::clamp(lost, Tokens{}, pool_.owed);
  }
  pool_.level = level;
  pool_.refilled = now;
}

Tokens Ledger::level_at(ShardTime now) const {
  if (now <= pool_.refilled || pool_.rate <= Rate{}) {
    return pool_.level;
  }
  // A mint below one micro-token is lost here: the pool is settled a few times a second.
  const Tokens minted = pool_.rate.over(now - pool_.refilled);
  return std::max(pool_.level, std::min(pool_.level + minted, pool_.size));
}

// What there is no room for is gone, and pays what is owed.
void Ledger::credit(Tokens tokens) {
  const Tokens room = std::max(Tokens{}, pool_.size - pool_.level);
  const Tokens added = std::clamp(tokens, Tokens{}, room);
  pool_.level += added;
  pool_.owed -= std::clamp(tokens - added, Tokens{}, pool_.owed);
}

bool Ledger::shrink(const ShrinkShare& change, Epoch epoch) {
  const auto found = shares_.find(change.account);
  if (found == shares_.end() || found->second.shrinking) {
    return false;
  }
  Share& share = found->second;
  if (change.rate < Rate{} || change.size < Tokens{} || change.rate > share.rate ||
      change.size > share.size) {
    return false;
  }
  share.shrinking = Shrinking{.rate = change.rate, .size = change.size};
  share.epoch = epoch;
  return true;
}

bool Ledger::acknowledge(const AckShrink& change, ShardTime now) {
  const auto found = shares_.find(change.account);
  if (found == shares_.end() || !found->second.shrinking || found->second.epoch != change.epoch ||
      change.surplus < Tokens{}) {
    return false;
  }
  refill(now);
  Share& share = found->second;
  const Tokens kept = std::clamp(change.size, share.shrinking->size, share.size);
  const Tokens freed = share.size - kept;
  const Rate rate = std::clamp(change.rate, share.shrinking->rate, share.rate);
  pool_.rate += share.rate - rate;
  pool_.size += freed;
  share.rate = rate;
  share.size = kept;
  share.shrinking.reset();
  if (burst_ == Tokens{} && share.rate == Rate{} && share.size == Tokens{}) {
    shares_.erase(found);  // a deleted limit is gone when every account is
  }
  // What was cut came out of the freed room, so more than that cannot be true.
  credit(std::min(change.surplus, freed));
  return true;
}

bool Ledger::grow(const GrowShare& change, Epoch epoch, ShardTime now, Filling filling) {
  // What is refused must not even settle the pool: that rounds, and is not stored.
  if (change.more_rate < Rate{} || change.more_size < Tokens{} || change.tokens < Tokens{} ||
      change.tokens > change.more_size || change.more_rate > pool_.rate ||
      change.more_size > pool_.size || change.tokens > level_at(now)) {
    return false;
  }
  const auto found = shares_.find(change.account);
  if (found != shares_.end() && found->second.shrinking) {
    return false;
  }
  refill(now);
  const bool evenly = filling == Filling::kEvenly && pool_.size > Tokens{};
  const Tokens tokens =
      evenly ? pool_.level.scaled(change.more_size.micro(), pool_.size.micro()) : change.tokens;
  Share& share = shares_[change.account];
  pool_.rate -= change.more_rate;
  pool_.size -= change.more_size;
  pool_.level = std::min(pool_.level - tokens, pool_.size);
  share.rate += change.more_rate;
  share.size += change.more_size;
  share.granted += tokens;
  share.epoch = epoch;
  return true;
}

bool Ledger::release(Account account, Tokens tokens, ShardTime now) {
  const auto found = shares_.find(account);
  if (found == shares_.end()) {
    return false;
  }
  refill(now);
  const Share share = found->second;
  shares_.erase(found);
  pool_.rate += share.rate;
  pool_.size += share.size;
  credit(std::clamp(tokens, Tokens{}, share.size));
  return true;
}

void Ledger::configure(Rate rate, Tokens burst, ShardTime now) {
  refill(now);
  const Tokens brought = burst - burst_;
  pool_.rate += rate.whole_nano() - rate_;
  pool_.size += brought;
  rate_ = rate.whole_nano();
  burst_ = burst;
  if (brought > Tokens{}) {
    const Tokens paid = std::min(brought, pool_.owed);
    pool_.owed -= paid;
    credit(brought - paid);
  } else {
    const Tokens level = std::min(pool_.level, std::max(Tokens{}, pool_.size));
    pool_.owed += -brought - (pool_.level - level);
    pool_.level = level;
  }
  if (burst_ == Tokens{}) {
    // Nobody will be asked to give back what is nothing.
    std::erase_if(shares_, [](const auto& entry) {
      const Share& share = entry.second;
      return share.rate == Rate{} && share.size == Tokens{} && !share.shrinking;
    });
  }
}

Rate Ledger::effective_rate() const {
  return std::max(rate_, rate_ - pool_.rate);
}

Tokens Ledger::effective_burst() const {
  return std::max(burst_, burst_ - pool_.size);
}

bool Ledger::consistent() const {
  Rate rate = pool_.rate;
  Tokens size = pool_.size;
  for (const auto& [account, share] : shares_) {
    if (share.rate < Rate{} || share.size < Tokens{} || share.granted < Tokens{}) {
      return false;
    }
    if (share.shrinking &&
        (share.shrinking->rate < Rate{} || share.shrinking->rate > share.rate ||
         share.shrinking->size < Tokens{} || share.shrinking->size > share.size)) {
      return false;
    }
    rate += share.rate;
    size += share.size;
  }
  return rate == rate_ && size == burst_ && pool_.level >= Tokens{} && pool_.owed >= Tokens{} &&
         pool_.level <= std::max(Tokens{}, pool_.size);
}

}  // namespace brigade::node
