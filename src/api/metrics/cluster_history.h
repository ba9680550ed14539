// What this node saw of its cluster: since when members are as they are, who led which shards, and
// an hour of what each limit admitted and refused.
//
// Threads: single-threaded (the loop's). Limits: kEventsKept events, kLimitsMost limits.
#pragma once

#include <cstddef>
#include <cstdint>
#include <deque>
#include <map>
#include <optional>
#include <string>
#include <vector>

#include "api/metrics/limit_levels.h"
#include "api/metrics/limit_servers.h"
#include "api/metrics/limit_shares.h"
#include "node/types/admin.h"

namespace brigade::api {

// A member came, changed or went, or the leader of shards did and they have another one. Texts are
// empty for what was not there before, or is gone. Guests cause none: one deploy would push out
// all other events.
struct ClusterEvent {
  std::int64_t at_ms = 0;  // since 1970, as all times here
  std::string member;
  std::vector<std::uint32_t> shards;
  std::string from;  // a state, or a leader
  std::string to;
};

// Tokens and requests of one limit, of all nodes together.
struct LimitTotals {
  node::Tokens admitted;
  node::Tokens refused;
  node::Tokens would_refuse;  // in shadow
  node::RequestCounts requests = {};
};

class ClusterHistory {
 public:
  static constexpr std::int64_t kPointMs = 60'000;
  static constexpr std::size_t kPoints = 60;  // whole ones, and one that is under way
  // For so long, each count is a point of its own. Older ones are joined into minutes.
  static constexpr std::int64_t kRecentMs = 300'000;
  static constexpr std::size_t kEventsKept = 100;
  static constexpr std::size_t kLimitsMost = 10'000;
  static constexpr std::size_t kLevelsMost = 500;   // limits whose levels are kept
  static constexpr std::size_t kSharesMost = 2000;  // limits times nodes whose shares are kept
  static constexpr std::size_t kFewLimits = 100;    // with more, only of limits that are in use

  struct SeenMember {
    std::string name;
    std::string state;
    std::optional<std::int64_t> since_ms;  // nullopt: it was so when this node started
    bool guest = false;
  };
  struct Point {
    std::int64_t from_ms = 0;
    std::int64_t until_ms = 0;
    LimitTotals amount;
  };

  // Members as this node sees them: once a second.
  void saw(const node::MemberInfo& self, const std::map<node::NodeId, node::MemberInfo>& peers,
           std::int64_t wall_ms);
  // Whatever somebody asked for; it may have only some of the limits.
  void saw(const node::StatusView& status, std::int64_t wall_ms);
  // No status of all limits came for as long as a point lasts: one must be asked for.
  [[nodiscard]] bool wants_status(std::int64_t wall_ms) const;

  [[nodiscard]] const std::map<node::NodeId, SeenMember>& members() const { return members_; }
  [[nodiscard]] const std::deque<ClusterEvent>& events() const { return events_; }  // oldest first
  // Those that were asked for in the last hour.
  [[nodiscard]] std::map<std::string, LimitTotals> last_hour() const;
  [[nodiscard]] LimitTotals throttled_last_hour() const { return throttled_.sum(); }
  // Oldest first; empty when nobody asked for this limit. `cl.throttle` stands for CL.THROTTLE,
  // unless a limit has that name.
  [[nodiscard]] std::vector<Point> points(const std::string& limit) const;
  // Likewise; empty for a limit without slots and `adapt`.
  [[nodiscard]] std::vector<LimitLevels::Sample> levels(const std::string& limit) const;
  // Null unless the limit is spread, and its shares are kept.
  [[nodiscard]] const LimitShares* shares(const std::string& limit) const;
  // Likewise for a limit with ceilings. As many of them are kept.
  [[nodiscard]] const LimitServers* servers(const std::string& limit) const;

 private:
  struct Series {
    std::vector<Point> points;                   // each begins where the one before it ends
    std::map<std::string, LimitTotals> counted;  // by node, since its start
    bool declared = true;

    [[nodiscard]] LimitTotals sum() const;
  };

  void saw(node::NodeId id, const node::MemberInfo& member, std::int64_t wall_ms);
  void forget(const SeenMember& member, std::int64_t wall_ms);
  void saw_leaders(const node::StatusView& status, std::int64_t wall_ms);
  // 0: not known.
  [[nodiscard]] std::int64_t gone_since(const std::string& name) const;
  void moved(const node::ShardView& shard, const std::string& from, std::int64_t at_ms);
  void count(const node::LimitView& limit, bool settled, std::int64_t wall_ms);
  // Returns what a node's totals have grown by. `from_zero`: all of a first reading.
  static LimitTotals count(Series& series, const std::string& node, const LimitTotals& now,
                           bool from_zero);
  void count(const node::ThrottleView& throttle, std::int64_t wall_ms);
  void add_point(Series& series, const LimitTotals& more, std::int64_t wall_ms) const;
  void keep_by_node(const node::LimitView& limit, const Series& series, std::int64_t wall_ms);
  void keep(ClusterEvent event);

  std::int64_t started_ms_ = 0;  // 0: nothing was seen yet
  std::int64_t saw_all_ms_ = 0;  // the last status of all limits
  std::string self_;             // this node
  std::map<node::NodeId, SeenMember> members_;
  std::vector<std::string> leaders_;  // of shards; empty: not known yet
  std::deque<ClusterEvent> events_;
  std::int64_t counted_ms_ = 0;  // the last status that was counted
  std::int64_t recent_ms_ = 0;   // kRecentMs, or 0 if that status had too many limits for it
  std::map<std::string, Series> limits_;
  Series throttled_;
  std::map<std::string, LimitLevels> levels_;
  std::map<std::string, LimitShares> shares_;
  std::map<std::string, LimitServers> servers_;
};

}  // namespace brigade::api
