// The limits in a status: which of them it shows, and what the members report of each. A cluster
// may have thousands, so the views are made over several turns.
//
// Threads: single-threaded (owner: node).
#pragma once

#include <cstddef>
#include <map>
#include <optional>
#include <string>
#include <string_view>
#include <unordered_map>
#include <utility>
#include <vector>

#include "node/admin/cluster_status.h"

namespace brigade::node {

struct ChosenLimits {
  std::vector<std::string> names;  // sorted
  std::size_t total = 0;           // that the request matches
};

// Nullopt: the request is for all limits.
[[nodiscard]] std::optional<ChosenLimits> matching_limits(const GetStatus& request,
                                                          const ConfigsByName& limits);
// The `most` busiest buckets that were ever asked for. Busiest are those that are in use and have
// refused, then the others in use, then idle ones that have refused, then those that have admitted.
[[nodiscard]] std::vector<BucketReport> busiest_buckets(std::vector<BucketReport> buckets,
                                                        std::size_t most);
// Keeps `most` names: the busiest as the members report them, then the first by name.
void keep_busiest(ChosenLimits& chosen, const Surveys& surveys, std::size_t most);

class LimitViews {
 public:
  static constexpr std::size_t kPerTurn = 2000;  // limits, of all requests together

  // `members` must outlive this. Without `chosen` all limits are shown.
  LimitViews(const Members& members, Surveys surveys, std::optional<ChosenLimits> chosen)
      : members_(members),
        surveys_(std::move(surveys)),
        unread_(surveys_.begin()),
        chosen_(std::move(chosen)) {}
  LimitViews(const LimitViews&) = delete;
  LimitViews& operator=(const LimitViews&) = delete;
  ~LimitViews() = default;

  // Works on about `left` limits and counts that down. True: all views are made.
  bool build(const ConfigsByName& limits, std::size_t& left);
  // Requires: build() said true.
  void move_to(StatusView& status);
  [[nodiscard]] const Surveys& surveys() const { return surveys_; }

 private:
  struct Reports {
    const PoolReport* pool = nullptr;
    std::optional<AdaptStatus> adapt;
    std::optional<WatchStatus> watch;
    SlotsStatus slots;
    std::int64_t paused_until_ms = 0;
    std::vector<std::pair<NodeId, const BucketReport*>> buckets;
  };

  void read(NodeId member, const SurveyReply& survey);
  void add(const bucket::LimitSpec& spec);

  const Members& members_;
  const Surveys surveys_;
  Surveys::const_iterator unread_;
  std::optional<ChosenLimits> chosen_;
  std::unordered_map<std::string_view, Reports> reports_;  // by limit
  std::string last_;                                       // the name that was looked at last
  std::vector<LimitView> views_;
};

}  // namespace brigade::node
