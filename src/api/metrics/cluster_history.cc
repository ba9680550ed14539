#include "api/metrics/cluster_history.h"

#include <algorithm>
#include <cstdlib>
#include <iterator>
#include <utility>

#include "bucket/limit_kind.h"

namespace brigade::api {
namespace {

// What a node meets in its first seconds was there before it.
constexpr std::int64_t kSettlesInMs = 10'000;
// Gossip takes less to suspect who is dead.
constexpr double kKnownDeadInS = 3;
// Whoever asks for the status all the time must not make this work as often.
constexpr std::int64_t kCountsEveryMs = 900;
constexpr std::int64_t kHourMs = ClusterHistory::kPoints * ClusterHistory::kPointMs;
constexpr std::size_t kPointsMost = 500;  // of one limit

// A node that started again counts from zero.
template <class Total>
Total grown(Total now, Total before) {
  return now < before ? now : now - before;
}

node::RequestCounts grown(const node::RequestCounts& now, const node::RequestCounts& before) {
  return {.admitted = grown(now.admitted, before.admitted),
          .refused = grown(now.refused, before.refused),
          .would_refuse = grown(now.would_refuse, before.would_refuse)};
}

void add_totals(LimitTotals& sum, const LimitTotals& more) {
  constexpr node::Tokens kMost = node::Tokens::micro(node::Tokens::kMaxMicro);
  sum.admitted = std::min(kMost, sum.admitted + more.admitted);
  sum.refused = std::min(kMost, sum.refused + more.refused);
  sum.would_refuse = std::min(kMost, sum.would_refuse + more.would_refuse);
  sum.requests.admitted += more.requests.admitted;
  sum.requests.refused += more.requests.refused;
  sum.requests.would_refuse += more.requests.would_refuse;
}

LimitTotals counted_by(const node::BucketReport& bucket) {
  return {.admitted = bucket.totals.admitted,
          .refused = bucket.totals.refused - bucket.shadowed,
          .would_refuse = bucket.shadowed,
          .requests = bucket.requests};
}

bool has_tokens(const LimitTotals& totals) {
  return totals.admitted + totals.refused + totals.would_refuse > node::Tokens();
}

bool is_nothing(const LimitTotals& totals) {
  return !has_tokens(totals) && totals.requests == node::RequestCounts();
}

// When a limit that was missing at `missing_ms` was declared, if an event tells. A request that
// changes many limits has one event without a name for most of them.
std::optional<std::int64_t> declared_ms(const node::StatusView& status, const std::string& limit,
                                        std::int64_t missing_ms) {
  for (const std::string& name : {limit, std::string()}) {
    for (const node::ChangeEvent& event : status.changes) {
      if (event.at_ms >= missing_ms && event.limit == name && event.from.empty() &&
          event.key.empty() && event.member.empty()) {
        return event.at_ms;
      }
    }
  }
  return std::nullopt;
}

}  // namespace

// ---- members and leaders ----

void ClusterHistory::saw(const node::MemberInfo& self,
                         const std::map<node::NodeId, node::MemberInfo>& peers,
                         std::int64_t wall_ms) {
  if (started_ms_ == 0) {
    started_ms_ = wall_ms;
    self_ = self.name;
    members_[self.id] = {.name = self.name, .state = self.state, .since_ms = wall_ms};
    keep({.at_ms = wall_ms, .member = self.name, .shards = {}, .from = {}, .to = self.state});
  }
  for (const auto& [id, peer] : peers) {
    saw(id, peer, wall_ms);
  }
  for (auto known = members_.begin(); known != members_.end();) {
    if (known->first == self.id || peers.contains(known->first)) {
      ++known;
      continue;
    }
    forget(members_.extract(known++).mapped(), wall_ms);
  }
}

void ClusterHistory::forget(const SeenMember& member, std::int64_t wall_ms) {
  if (!member.guest) {
    keep({.at_ms = wall_ms, .member = member.name, .shards = {}, .from = member.state, .to = {}});
  }
  if (std::ranges::none_of(members_,
                           [&](const auto& one) { return one.second.name == member.name; })) {
    for (auto& [name, series] : limits_) {
      series.counted.erase(member.name);
    }
  }
}

void ClusterHistory::saw(node::NodeId id, const node::MemberInfo& member, std::int64_t wall_ms) {
  const bool settled = wall_ms - started_ms_ > kSettlesInMs;
  const auto [known, fresh] = members_.try_emplace(id);
  SeenMember& sighting = known->second;
  if (!fresh && sighting.state == member.state) {
    return;
  }
  if (!fresh || settled) {
    sighting.since_ms = wall_ms;
  }
  if ((!fresh || settled) && !member.guest) {
    keep({.at_ms = wall_ms,
          .member = member.name,
          .shards = {},
          .from = sighting.state,
          .to = member.state});
  }
  sighting.guest = member.guest;
  sighting.name = member.name;
  sighting.state = member.state;
}

// Leaders change all the time. It is an event if the last one went away: by then members are known
// to be alive or not.
void ClusterHistory::saw_leaders(const node::StatusView& status, std::int64_t wall_ms) {
  leaders_.resize(status.shards.size());
  for (std::size_t i = 0; i < status.shards.size(); ++i) {
    const node::ShardView& shard = status.shards[i];
    // Without an answer of its leader a shard may have one all the same.
    if (shard.leader.empty() || shard.leader == leaders_[i]) {
      continue;
    }
    const std::string from = leaders_[i];
    const bool stays = std::any_of(
        status.members.begin(), status.members.end(), [&from](const node::MemberView& member) {
          return member.info.name == from && member.info.state == "alive" && !member.draining;
        });
    if (!from.empty() && stays && shard.leader_since_s < kKnownDeadInS) {
      continue;
    }
    leaders_[i] = shard.leader;
    const std::int64_t at_ms = wall_ms - static_cast<std::int64_t>(shard.leader_since_s * 1000);
    // It may have handed on this shard long before it went away.
    if (!from.empty() && !stays && at_ms + kSettlesInMs > gone_since(from)) {
      moved(shard, from, at_ms);
    }
  }
}

std::int64_t ClusterHistory::gone_since(const std::string& name) const {
  const auto found = std::find_if(members_.begin(), members_.end(), [&name](const auto& member) {
    return member.second.name == name && member.second.state != "alive";
  });
  return found == members_.end() ? 0 : found->second.since_ms.value_or(0);
}

// Shards that went from one leader to the same other one are one event.
void ClusterHistory::moved(const node::ShardView& shard, const std::string& from,
                           std::int64_t at_ms) {
  const auto same = std::find_if(events_.rbegin(), events_.rend(), [&](const ClusterEvent& event) {
    return !event.shards.empty() && event.from == from && event.to == shard.leader &&
           event.at_ms + kSettlesInMs > at_ms;
  });
  if (same != events_.rend()) {
    same->shards.push_back(shard.id);
  } else {
    keep({.at_ms = at_ms, .member = {}, .shards = {shard.id}, .from = from, .to = shard.leader});
  }
}

// Of leaders it may be heard late.
void ClusterHistory::keep(ClusterEvent event) {
  const auto later = std::upper_bound(
      events_.begin(), events_.end(), event.at_ms,
      [](std::int64_t at_ms, const ClusterEvent& other) { return at_ms < other.at_ms; });
  events_.insert(later, std::move(event));
  if (events_.size() > kEventsKept) {
    events_.pop_front();
  }
}

// ---- limits ----

// More often until all leaders are known, or the next ones would not be changes; and when the wall
// clock was set back.
bool ClusterHistory::wants_status(std::int64_t wall_ms) const {
  const bool knows_leaders = std::find(leaders_.begin(), leaders_.end(), "") == leaders_.end();
  const std::int64_t last_ms = saw_all_ms_;
  // Every member answers each one that asks: in a large cluster that is to stay about one a second.
  const auto members = static_cast<std::int64_t>(members_.size());
  const std::int64_t every = knows_leaders ? std::max(kPointMs, members * 1000)
                                           : std::max<std::int64_t>(kCountsEveryMs, members * 20);
  return wall_ms < last_ms || wall_ms >= last_ms + every;
}

void ClusterHistory::saw(const node::StatusView& status, std::int64_t wall_ms) {
  saw_leaders(status, wall_ms);
  // A limit that a starting node does not know yet would later pass for a new one.
  const bool all = !status.limits_total && !status.limits_incomplete;
  const std::int64_t last_ms = all ? saw_all_ms_ : counted_ms_;
  // Without limits, a status is worth counting only in a cluster that has just CL.THROTTLE.
  const bool only_throttle = status.throttle && limits_.empty();
  if ((!all && status.limits.empty() && !only_throttle) ||
      (wall_ms >= last_ms && wall_ms < last_ms + kCountsEveryMs)) {
    return;
  }
  counted_ms_ = wall_ms;
  recent_ms_ = status.limits.size() <= kLevelsMost ? kRecentMs : 0;
  if (status.throttle) {
    count(*status.throttle, wall_ms);
  }
  for (const node::LimitView& limit : status.limits) {
    const std::string& name = limit.spec.name;
    const bool is_new = saw_all_ms_ != 0 && limits_.size() < kLimitsMost && !limits_.contains(name);
    if (const auto at_ms = is_new ? declared_ms(status, name, saw_all_ms_) : std::nullopt) {
      // The event has another node's time, and a very short point would be a false peak.
      const std::int64_t from_ms = std::min(*at_ms, wall_ms - kCountsEveryMs);
      limits_[name].points.push_back({.from_ms = from_ms, .until_ms = from_ms, .amount = {}});
      for (const auto& [id, member] : members_) {
        limits_[name].counted.try_emplace(member.name);
      }
    }
  }
  const bool settled = saw_all_ms_ != 0 && wall_ms - started_ms_ > kSettlesInMs;
  if (!all) {
    for (const node::LimitView& limit : status.limits) {
      if (!limit.buckets.empty()) {
        count(limit, settled, wall_ms);
      }
    }
    return;
  }
  for (auto& [name, series] : limits_) {
    series.declared = false;
  }
  for (const node::LimitView& limit : status.limits) {
    count(limit, settled, wall_ms);
  }
  saw_all_ms_ = wall_ms;
  std::erase_if(limits_, [](const auto& limit) { return !limit.second.declared; });
  std::erase_if(levels_, [this](const auto& limit) { return !limits_.contains(limit.first); });
  std::erase_if(servers_, [this](const auto& limit) { return !limits_.contains(limit.first); });
  std::erase_if(shares_, [this](const auto& limit) { return !limits_.contains(limit.first); });
}

// Unless an event dates a limit, its first point begins when it was last seen to be missing.
void ClusterHistory::add_point(Series& series, const LimitTotals& more,
                               std::int64_t wall_ms) const {
  std::vector<Point>& points = series.points;
  const std::int64_t from_ms =
      points.empty() ? std::max(saw_all_ms_, started_ms_) : points.back().until_ms;
  points.push_back({.from_ms = from_ms == 0 ? wall_ms : std::min(from_ms, wall_ms),
                    .until_ms = wall_ms,
                    .amount = more});
  const auto joins = [&](const Point& first, const Point& next) {
    return first.from_ms == first.until_ms ||
           (first.until_ms == next.from_ms &&
            ((is_nothing(first.amount) && is_nothing(next.amount)) ||
             (next.until_ms - first.from_ms <= kPointMs && next.until_ms + recent_ms_ <= wall_ms)));
  };
  std::size_t kept = 0;
  for (std::size_t i = 0; i < points.size(); ++i) {
    const Point point = points[i];
    // A clock that was set back has left points in the future.
    if (std::abs(wall_ms - point.until_ms) > kHourMs || points.size() - i > kPointsMost) {
      continue;
    }
    if (kept > 0 && joins(points[kept - 1], point)) {
      points[kept - 1].until_ms = point.until_ms;
      add_totals(points[kept - 1].amount, point.amount);
    } else {
      points[kept++] = point;
    }
  }
  points.resize(kept);
}

LimitTotals ClusterHistory::count(Series& series, const std::string& node, const LimitTotals& now,
                                  bool from_zero) {
  const auto known = series.counted.try_emplace(node, from_zero ? LimitTotals() : now).first;
  const LimitTotals before = std::exchange(known->second, now);
  return {.admitted = grown(now.admitted, before.admitted),
          .refused = grown(now.refused, before.refused),
          .would_refuse = grown(now.would_refuse, before.would_refuse),
          .requests = grown(now.requests, before.requests)};
}

void ClusterHistory::count(const node::ThrottleView& throttle, std::int64_t wall_ms) {
  LimitTotals more;
  for (const auto& [node, report] : throttle.nodes) {
    add_totals(more, count(throttled_, node,
                           {.admitted = report.admitted,
                            .refused = report.refused,
                            .would_refuse = {},
                            .requests = report.requests},
                           node == self_));
  }
  add_point(throttled_, more, wall_ms);
  if (throttled_.counted.size() > members_.size()) {
    std::erase_if(throttled_.counted, [this](const auto& one) {
      return std::ranges::none_of(
          members_, [&](const auto& member) { return member.second.name == one.first; });
    });
  }
}

// What another node counted before it was first seen is of no known time. This one has counted
// since it started, and so has a limit that was not there at the last look.
void ClusterHistory::count(const node::LimitView& limit, bool settled, std::int64_t wall_ms) {
  const bool is_new = !limits_.contains(limit.spec.name);
  if (is_new && limits_.size() >= kLimitsMost) {
    return;
  }
  Series& series = limits_[limit.spec.name];
  series.declared = true;
  LimitTotals more;
  for (const node::BucketView& bucket : limit.buckets) {
    const bool all = (settled && is_new) || bucket.node == self_;
    add_totals(more, count(series, bucket.node, counted_by(bucket.report), all));
  }
  add_point(series, more, wall_ms);
  if (!LimitLevels::is_for(limit.spec)) {
    levels_.erase(limit.spec.name);
  } else if (levels_.size() < kLevelsMost || levels_.contains(limit.spec.name)) {
    levels_[limit.spec.name].add(limit, more.admitted, wall_ms);
  }
  keep_by_node(limit, series, wall_ms);
}

void ClusterHistory::keep_by_node(const node::LimitView& limit, const Series& series,
                                  std::int64_t wall_ms) {
  const std::string& name = limit.spec.name;
  const std::size_t places = kSharesMost / std::clamp<std::size_t>(members_.size(), 1, kSharesMost);
  const auto keep_in = [&](auto& kept, bool applies) {
    const std::size_t others = kept.size() - kept.count(name);
    // Idle limits leave half of the places to those in use.
    const bool wanted = has_tokens(series.sum())
                            ? others < places
                            : limits_.size() <= kFewLimits && others < places / 2;
    if (!wanted || !applies) {
      kept.erase(name);
    } else {
      kept[name].add(limit, wall_ms);
    }
  };
  keep_in(shares_, bucket::has_shares(bucket::kind_of(limit.spec)));
  keep_in(servers_, limit.spec.has_ceilings());
}

const LimitServers* ClusterHistory::servers(const std::string& limit) const {
  const auto found = servers_.find(limit);
  return found == servers_.end() ? nullptr : &found->second;
}

const LimitShares* ClusterHistory::shares(const std::string& limit) const {
  const auto found = shares_.find(limit);
  return found == shares_.end() ? nullptr : &found->second;
}

std::vector<LimitLevels::Sample> ClusterHistory::levels(const std::string& limit) const {
  const auto found = levels_.find(limit);
  return found == levels_.end() ? std::vector<LimitLevels::Sample>() : found->second.samples();
}

LimitTotals ClusterHistory::Series::sum() const {
  LimitTotals sum;
  for (const Point& point : points) {
    add_totals(sum, point.amount);
  }
  return sum;
}

std::map<std::string, LimitTotals> ClusterHistory::last_hour() const {
  std::map<std::string, LimitTotals> all;
  for (const auto& [name, series] : limits_) {
    if (const LimitTotals sum = series.sum(); has_tokens(sum)) {
      all.emplace(name, sum);
    }
  }
  return all;
}

std::vector<ClusterHistory::Point> ClusterHistory::points(const std::string& limit) const {
  std::vector<Point> points;
  const auto found = limits_.find(limit);
  const Series* const series = found != limits_.end()           ? &found->second
                               : limit == bucket::kThrottleName ? &throttled_
                                                                : nullptr;
  if (series != nullptr && !is_nothing(series->sum())) {
    std::ranges::copy_if(series->points, std::back_inserter(points),
                         [](const Point& point) { return point.until_ms > point.from_ms; });
  }
  return points;
}

}  // namespace brigade::api
