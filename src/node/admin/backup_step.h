// A step of an admin command: asks the leaders of some shards for a page of a backup, and retries
// through changes of leader until it times out.
//
// Threads: single-threaded (owner: an AdminCommand).
#pragma once

#include <map>
#include <optional>

#include "node/admin/admin_command.h"

namespace brigade::node {

class BackupStep {
 public:
  using Replies = std::map<ShardId, BackupReply>;

  // Both must outlive this.
  BackupStep(AdminContext& context, CommandTimer& timer) : context_(context), timer_(timer) {}

  // The next call of retry() sends the request.
  void ask(ShardId shard, const BackupPosition& from, Instant now);
  void ask_all_for_summaries(Instant now);
  void on_reply(const BackupReply& reply);
  [[nodiscard]] bool answered() const { return waiting_.empty(); }
  // Sends the unanswered requests. After the timeout it returns a refusal that names their shards.
  std::optional<Refusal> retry(Instant now);
  // The latest reply of each shard.
  [[nodiscard]] Replies& replies() { return replies_; }

 private:
  AdminContext& context_;
  CommandTimer& timer_;
  std::map<ShardId, BackupRequest> waiting_;
  Replies replies_;
};

}  // namespace brigade::node
