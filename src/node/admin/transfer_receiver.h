// The receiving side of `brigade transfer`: borrows the tokens from the giver, then tells the node
// that ran the command how many arrived, or why none did.
//
// Threads: single-threaded (owner: AdminOperations).
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <vector>

#include "node/cluster/outbox.h"
#include "node/decide/local_limits.h"

namespace brigade::node {

class TransferReceiver {
 public:
  // Half of it is for causes that pass, and half for the lender's answer.
  static constexpr Duration kTimeout = base::seconds(2);

  // `limits` must outlive this.
  TransferReceiver(const NodeContext& node, LocalLimits& limits) : node_(node), limits_(limits) {}

  void on(NodeId from, const TransferRequest& request, Instant now);
  // Requires: the limit has not seen this reply yet.
  void on(NodeId from, const LeaseReply& reply, Instant now);
  void run(Instant now);
  [[nodiscard]] bool idle() const { return transfers_.empty(); }

 private:
  struct TransferJob {
    NodeId requester;
    TransferRequest request;
    TimePoint asks_until;
    TimePoint due;                            // of the next request, or of the answer
    std::optional<std::uint64_t> asked = {};  // the number of the request that awaits its answer
  };

  // Returns why the job has failed, or nothing while it goes on.
  std::string advance(TransferJob& job, Instant now);
  void finish(const TransferJob& job, Tokens amount, std::string reason);

  NodeContext node_;
  LocalLimits& limits_;
  std::vector<TransferJob> transfers_;
};

}  // namespace brigade::node
