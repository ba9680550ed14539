// Passes the requests of regional limits to their keys' deputies, and decides those that other
// nodes pass here (protocol 6.25).
//
// Threads: single-threaded (owner: node). Limits: kMost requests wait for deputies; this node
// decides further ones by itself.
#pragma once

#include <cstddef>
#include <cstdint>
#include <map>
#include <optional>
#include <unordered_map>
#include <vector>

#include "base/schedule.h"
#include "node/decide/decision_client.h"
#include "node/features/regions/cluster/region_map.h"

namespace brigade::node {

class Deputies {
 public:
  static constexpr std::size_t kMost = 65'536;

  // All must outlive this.
  Deputies(const NodeContext& node, RegionMap& regions, LocalLimits& limits,
           DecisionClient& decisions)
      : node_(node), regions_(regions), limits_(limits), decisions_(decisions) {}

  // These return false if this node must decide the request. Otherwise its Answer comes later.
  bool pass_on(const bucket::LimitSpec& spec, const AcquireRequest& request, Ticket ticket,
               Instant now);
  bool pass_on(const ThrottleRequest& request, Ticket ticket, Instant now);

  template <class One>
  void on(NodeId from, const Batch<One>& batch, Instant now) {
    for (const One& one : batch.all) {
      on(from, one, now);
    }
  }
  // Takes out the answers that are for other nodes, and sends them.
  void collect(std::vector<Answer>& answers, Instant now);
  void run(Instant now);
  [[nodiscard]] TimePoint next_deadline() const { return due_.next(); }

 private:
  struct Passed {
    DeputyRequest request;
    Ticket client = 0;
    NodeId deputy;
    TimePoint since;
    bool is_heard = false;  // the deputy has said that it waits
  };
  struct Told {
    DeputyReply reply;
    TimePoint taken = {};  // fast clock
    TimePoint valid_until = base::kNever;
  };
  // What was answered to one process, from the oldest request that it awaits (E1).
  struct Sender {
    std::uint64_t oldest = 0;
    std::map<std::uint64_t, Told> told;
    TimePoint heard;
  };
  struct Deciding {
    NodeId from;
    std::uint64_t sender = 0;
    std::uint64_t ticket = 0;
  };

  void on(NodeId from, const DeputyRequest& request, Instant now);
  void on(NodeId from, const DeputyReply& reply, Instant now);
  bool pass_on(DeputyRequest request, NodeId deputy, Ticket client, Instant now);
  void send(Passed& passed, Instant now);
  // False: the Answer comes later.
  bool decide(const DeputyRequest& request, Ticket ticket, Instant now, Decision& out);
  void tell(NodeId to, const Told& told);

  NodeContext node_;
  RegionMap& regions_;
  LocalLimits& limits_;
  DecisionClient& decisions_;
  TimePoint started_ = base::kNever;
  std::map<std::uint64_t, Passed> passed_;  // by ticket
  base::Schedule<std::uint64_t> due_;
  std::unordered_map<std::uint64_t, Sender> senders_;
  std::unordered_map<Ticket, Deciding> deciding_;
};

}  // namespace brigade::node
