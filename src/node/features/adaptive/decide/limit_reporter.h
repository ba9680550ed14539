// A node's side of the reports about adaptive rates and watched services (protocol 10.2). It counts
// requests and outcomes, sends the sums to the leader of each limit's shard, and keeps the leader's
// latest notice. If it sees overload in between, it brakes.
#pragma once

#include <cstdint>
#include <functional>
#include <map>
#include <span>
#include <string>
#include <string_view>
#include <vector>

#include "adapt/brake.h"
#include "node/decide/local_limits.h"
#include "node/decide/quota_limits.h"
#include "node/features/adaptive/decide/price.h"
#include "node/types/adapt_messages.h"
#include "node/types/completion.h"

namespace brigade::node {

class LimitReporter {
 public:
  // What this node has of one limit.
  struct Local {
    adapt::Settings settings;
    std::string watch = {};
    AdaptNotice notice = {};
    double factor = 1;  // of a rate: its present part of the declared one
    adapt::Brake brake = {};
    Pacer pacer = {};

    AdaptReport report = {};  // the next one
    TimePoint reported_at{};
    TimePoint busy_until{};
    Tokens admitted_before = {};  // of slots: the limit's totals at the last report
    Tokens refused_before = {};
  };

  // All must outlive this.
  LimitReporter(const NodeContext& node, LocalLimits& limits, QuotaLimits& quotas)
      : node_(node), limits_(limits), quotas_(quotas) {}

  // Call when the node has learned of changed or deleted limits from this reply.
  void follow(const RenewReply& reply, Instant now);
  // Null unless the node reports about this limit.
  [[nodiscard]] Local* find(std::string_view limit);
  [[nodiscard]] const Local* find(std::string_view limit) const;
  [[nodiscard]] bool empty() const { return locals_.empty(); }

  // Counts a request of an adaptive rate that was decided.
  void count(Local& local, bool admitted, Tokens cost, Instant now);
  // Returns false unless the limit's rate adapts.
  bool report(std::string_view limit, std::span<const Completion> ended, Instant now);
  void watched(std::string_view service, const WatchSample& sample, Instant now);
  void on(const AdaptNotices& notices, Instant now);

  // A new leader knows nothing of a limit until a node reports.
  void new_leader(Instant now) {
    if (!locals_.empty()) {
      due_ = idle_due_ = now.slow;
    }
  }

  void run(Instant now);
  [[nodiscard]] TimePoint next_deadline() const { return due_; }

 private:
  void follow(const bucket::LimitSpec& spec, Instant now);
  void apply_notice(const std::string& limit, Local& local, Instant now);
  void brake(Local& local, Instant now);
  void send(ShardId shard, std::vector<AdaptReport> reports);
  void keep_busy(Local& local, Instant now);
  void count_proxies(const std::string& limit, Local& local, Instant now);
  void count_slots(const std::string& limit, Local& local, Instant now);

  NodeContext node_;
  LocalLimits& limits_;
  QuotaLimits& quotas_;
  std::map<std::string, Local, std::less<>> locals_;
  std::uint64_t sequence_ = 0;
  TimePoint due_ = base::kNever;
  TimePoint idle_due_{};  // when idle limits ask for a notice next
};

}  // namespace brigade::node
