#include "node/cluster/agreed_clock.h"

#include <algorithm>
#include <cstdlib>
#include <vector>

#include "base/beat.h"

namespace brigade::node {
namespace {

constexpr base::Duration kClockRound = base::seconds(1);
constexpr base::Duration kFirstClockRounds = base::milliseconds(100);
constexpr base::Duration kAbsentClocksAwaited = base::seconds(2);
constexpr std::int64_t kFarMs = 1000;
// The start of 2025: an earlier clock was never set.
constexpr std::int64_t kEarliestWallMs = 1'735'689'600'000;
constexpr std::int64_t kLatestWallMs = std::int64_t{1} << 53U;

}  // namespace

bool AgreedClock::is_jump(std::int64_t own_ms, base::Instant now) const {
  return !own_.known() || std::abs(own_ms - own_.ms_at(now)) > kCloseMs;
}

void AgreedClock::read(std::int64_t own_ms, base::Instant now) {
  const bool jumped = is_jump(own_ms, now);
  own_ = {.read_ms = own_ms, .read_at = now.slow};
  // The node may no longer be alone, so the round that a jump begins decides that.
  agreed_ = alone_ && !jumped ? own_ : agreed_;
  next_round_ = jumped ? now.slow : next_round_;
}

ClockQuery AgreedClock::begin_round(const Round& round, base::Instant now) {
  round_ = round;
  is_disputed_ = false;
  alone_ = round.others == 0 && !round.waits;
  agreed_ = alone_ ? own_ : agreed_;
  if (agreed_.known() || round_began_ == base::TimePoint{}) {
    std::erase_if(round_trips_, [&](const auto& one) { return !readings_.contains(one.first); });
    readings_.clear();
    round_began_ = now.slow;
  }
  next_round_ =
      agreed_.known() ? base::beat_within(now.slow, kClockRound) : now.slow + kFirstClockRounds;
  return {.asked = now.slow.time_since_epoch()};
}

ClockReply AgreedClock::answer(const ClockQuery& query, base::Instant now) const {
  return {.asked = query.asked,
          .own_ms = own_.ms_at(now),
          .agreed_ms = agreed_.known() ? agreed_.ms_at(now) : 0,
          .unanimous = unanimous_shards(now)};
}

void AgreedClock::on(NodeId from, const ClockReply& reply, base::Instant now) {
  const base::TimePoint asked(reply.asked);
  if (round_.others == 0 || asked < round_began_ || asked > now.slow ||
      (round_.follows && reply.agreed_ms == 0) || std::min(reply.own_ms, reply.agreed_ms) < 0 ||
      std::max(reply.own_ms, reply.agreed_ms) > kLatestWallMs) {
    return;
  }
  base::Duration& least = round_trips_.try_emplace(from, now.slow - asked).first->second;
  least = std::min(now.slow - asked, least + least / 16);
  // The other clock was read during the round trip. A time that fits is left as it is.
  const std::int64_t trip_ms = (now.slow - asked) / base::milliseconds(1) + 2;
  const auto present = [&](std::int64_t read_ms) {
    for (const WallClock& clock : {time(now), own_}) {
      if (const std::int64_t ahead = clock.ms_at(now) - read_ms;
          clock.known() && ahead >= -2 && ahead <= trip_ms) {
        return clock;
      }
    }
    const bool was_ahead = agreed_.known() && agreed_.ms_at(now) - read_ms > trip_ms &&
                           agreed_.ms_at(now) - read_ms <= trip_ms + kCloseMs;
    return WallClock{.read_ms = read_ms + (was_ahead ? trip_ms : 0), .read_at = now.slow};
  };
  readings_[from] = present(round_.follows ? reply.agreed_ms : reply.own_ms);
  if (!agreed_.known()) {
    unanimous_[from] = reply.unanimous;
    const std::optional<std::int64_t> first =
        reply.agreed_ms != 0 ? reply.agreed_ms : first_time(now);
    if (!first) {
      return;
    }
    agreed_ = present(*first);
  }
  take_median(now);
}

bool AgreedClock::shows_own_time(NodeId id, base::Instant now) const {
  const auto found = readings_.find(id);
  return found != readings_.end() && std::abs(found->second.ms_at(now) - own_.ms_at(now)) <= kFarMs;
}

std::vector<ShardId> AgreedClock::unanimous_shards(base::Instant now) const {
  std::vector<ShardId> shards;
  for (const auto& [shard, voters] : round_.voters) {
    if (std::ranges::all_of(voters, [&](NodeId id) { return shows_own_time(id, now); })) {
      shards.push_back(shard);
    }
  }
  return shards;
}

// A majority of all clocks is better, so the others get their time to answer.
std::optional<std::int64_t> AgreedClock::time_of_voters(base::Instant now) {
  const std::vector<ShardId> own = unanimous_shards(now);
  std::set<ShardId> shards(own.begin(), own.end());
  for (const auto& [id, told] : unanimous_) {
    if (shows_own_time(id, now)) {
      shards.insert(told.begin(), told.end());
    }
  }
  if (shards.size() < round_.shards ||
      own_.ms_at(now) < std::max(round_.not_before_ms, kEarliestWallMs)) {
    return std::nullopt;
  }
  unanimous_at_ = std::min(unanimous_at_, now.slow);
  return now.slow >= unanimous_at_ + kAbsentClocksAwaited ? std::optional(own_.ms_at(now))
                                                          : std::nullopt;
}

// A majority of the clocks has a right one. The absent ones count as the earliest, so the median is
// not ahead of the true time, and ends nothing.
std::optional<std::int64_t> AgreedClock::first_time(base::Instant now) {
  std::vector<std::int64_t> shown{own_.ms_at(now)};
  for (const auto& [id, clock] : readings_) {
    shown.push_back(clock.ms_at(now));
  }
  const std::size_t all = std::max(round_.others + 1, shown.size());
  if (2 * shown.size() <= all) {
    return time_of_voters(now);
  }
  std::ranges::sort(shown);
  majority_at_ = std::min(majority_at_, now.slow);
  if (shown.back() - shown.front() > kCloseMs && shown.size() < all &&
      now.slow < majority_at_ + kAbsentClocksAwaited) {
    return std::nullopt;
  }
  const std::int64_t median = shown[(all - 1) / 2 - (all - shown.size())];
  const auto possible =
      std::ranges::lower_bound(shown, std::max({median, round_.not_before_ms, kEarliestWallMs}));
  return possible != shown.end() && shown.size() < all ? *possible : median;
}

void AgreedClock::take_median(base::Instant now) {
  const std::size_t own = round_.follows ? 0 : 1;
  std::vector<WallClock> clocks(own, own_);
  for (const auto& [id, clock] : readings_) {
    clocks.push_back(clock);
  }
  clocks.resize(std::max(clocks.size(), round_.others + own) | 1U, agreed_);
  std::ranges::stable_sort(clocks, {}, [&](const WallClock& clock) { return clock.ms_at(now); });
  const WallClock& median = clocks[clocks.size() / 2];
  if (round_.are_all || std::abs(median.ms_at(now) - agreed_.ms_at(now)) <= kFarMs) {
    agreed_ = median;
  } else {
    is_disputed_ = true;
    next_round_ = now.slow;
  }
}

void AgreedClock::skip(std::int64_t ms, base::Instant now) {
  own_.read_ms += own_.known() ? ms : 0;
  agreed_.read_ms += agreed_.known() ? ms : 0;
  readings_.clear();
  round_began_ = now.slow + base::Duration(1);
}

std::int64_t AgreedClock::offset_ms(base::Instant now) const {
  return agreed_.known() ? own_.ms_at(now) - agreed_.ms_at(now) : 0;
}

base::Duration AgreedClock::round_trip() const {
  base::Duration longest{0};
  for (const auto& [id, trip] : round_trips_) {
    longest = std::max(longest, trip);
  }
  return longest;
}

WallClock AgreedClock::time(base::Instant now) const {
  if (!agreed_.known()) {
    return {.read_at = {}, .awaited = own_.known()};
  }
  if (std::abs(offset_ms(now)) <= kCloseMs) {
    return own_;
  }
  const std::int64_t now_ms = agreed_.ms_at(now);
  return {.read_ms = now_ms,
          .read_at = agreed_.read_at + base::milliseconds(now_ms - agreed_.read_ms)};
}

}  // namespace brigade::node
