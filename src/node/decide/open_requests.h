// The table of the requests whose answer comes later. Records are reused, so a request that is
// decided at once allocates none, and copies no text.
//
// Threads: single-threaded (owner: node). A record keeps its address until it is closed.
#pragma once

#include <memory>
#include <span>
#include <unordered_map>
#include <vector>

#include "node/decide/stage.h"
#include "node/types/messages.h"

namespace brigade::node {

class OpenRequests {
 public:
  OpenRequests();
  ~OpenRequests();

  // A new record, which points into the caller's texts. The next draft replaces it.
  OpenRequest& draft(std::span<const AcquireRequest> parts, Ticket ticket);
  // Puts the draft into the table, with a copy of its texts. Requires: its ticket is not open.
  void keep_draft();
  // Requires: it is in the table, and holds no tokens.
  void close(const OpenRequest& open);

  // Null: no such request is open.
  [[nodiscard]] OpenRequest* find(Ticket ticket) const;
  void check_invariants() const;

 private:
  using Table = std::unordered_map<Ticket, std::unique_ptr<OpenRequest>>;

  Table table_;
  std::unique_ptr<OpenRequest> draft_;
  std::vector<Table::node_type> spares_;
};

}  // namespace brigade::node
