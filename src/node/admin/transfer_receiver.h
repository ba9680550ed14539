// The receiving side of `brigade transfer`: borrows the tokens from the giver, then tells the node
// that ran the command how many arrived.
//
// Threads: single-threaded (owner: AdminOperations).
#pragma once

#include <vector>

#include "node/cluster/outbox.h"
#include "node/decide/local_limits.h"

namespace brigade::node {

class TransferReceiver {
 public:
  // How long a transfer waits for the receiving bucket to have room and rights.
  static constexpr Duration kTimeout = base::seconds(2);

  // Both must outlive this.
  TransferReceiver(Outbox& outbox, LocalLimits& limits) : outbox_(outbox), limits_(limits) {}

  void on(NodeId from, const TransferRequest& request, Instant now);
  void run(Instant now);
  [[nodiscard]] bool idle() const { return transfers_.empty(); }

 private:
  struct TransferJob {
    NodeId requester;
    TransferRequest request;
    Tokens borrowed_before;
    bool begun = false;
    TimePoint deadline;
  };

  Outbox& outbox_;
  LocalLimits& limits_;
  std::vector<TransferJob> transfers_;
};

}  // namespace brigade::node
