// The open sessions of a shard. A session is named by its account: the log index that opened it.
// Its shares are in ShareLedgers.
//
// Threads: single-threaded (owner: token store). Limits: kMaxSessions, kMaxLinger; refused beyond.
#pragma once

#include <cstddef>
#include <cstdint>
#include <map>
#include <optional>

#include "node/store/node_table.h"
#include "node/store/pending_writes.h"
#include "node/types/injected_bugs.h"
#include "node/types/records.h"

namespace brigade::node {

class SessionTable {
 public:
  static constexpr std::size_t kMaxSessions = 10'000;
  static constexpr base::Duration kMaxLinger = base::seconds(60);

  explicit SessionTable(Bug bug) : bug_(bug) {}

  // The outcome of a command that opens no session, because it is a duplicate or is refused.
  // Nothing: the session may be opened.
  [[nodiscard]] std::optional<Outcome> rejection(const OpenSession& command,
                                                 const NodeTable& nodes) const;
  // Requires: rejection(command) is empty.
  Account open(std::uint64_t index, const OpenSession& command);
  // Requires: the session is open.
  void close(Account account);

  // Null: no such session is open.
  [[nodiscard]] const SessionRecord* find(Account account) const;
  // The node's oldest session; null: it has none.
  [[nodiscard]] const SessionRecord* oldest_of(NodeId node) const;
  [[nodiscard]] const std::map<Account, SessionRecord>& all() const { return sessions_; }

  // False: the account has a session already.
  bool restore(const SessionRecord& record) {
    return sessions_.emplace(record.account, record).second;
  }
  [[nodiscard]] PendingWrites& writes() { return writes_; }

 private:
  Bug bug_;
  std::map<Account, SessionRecord> sessions_;
  PendingWrites writes_;
};

}  // namespace brigade::node
