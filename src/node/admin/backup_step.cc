#include "node/admin/backup_step.h"

#include <string>

namespace brigade::node {
namespace {

constexpr Duration kPageTimeout = base::seconds(10);
constexpr Duration kAskForPageAgain = base::milliseconds(100);

}  // namespace

void BackupStep::ask(ShardId shard, const BackupPosition& from, Instant now) {
  waiting_[shard] = {.shard = shard, .ticket = context_.node.outbox.new_ticket(), .from = from};
  timer_.start(kPageTimeout, now);
}

void BackupStep::ask_all_for_summaries(Instant now) {
  for (std::uint32_t shard = 0; shard < context_.shards(); ++shard) {
    ask(ShardId(shard), {}, now);
  }
}

void BackupStep::on_reply(const BackupReply& reply) {
  const auto asked = waiting_.find(reply.page.shard);
  if (asked == waiting_.end() || asked->second.ticket != reply.ticket) {
    return;
  }
  waiting_.erase(asked);
  replies_[reply.page.shard] = reply;
  if (answered()) {
    timer_.wake_at = TimePoint{};
  }
}

std::optional<Refusal> BackupStep::retry(Instant now) {
  if (timer_.expired(now)) {
    std::string shards;
    for (const auto& [shard, request] : waiting_) {
      shards += (shards.empty() ? "shard " : ", shard ") + std::to_string(shard.value());
    }
    return Refusal::unavailable(shards + (waiting_.size() == 1 ? " has" : " have") +
                                " no leader that answers; look at `brigade shards`");
  }
  for (const auto& [shard, request] : waiting_) {
    context_.node.outbox.send_to_leader(shard, request);
  }
  timer_.wake_at = now.slow + kAskForPageAgain;
  return std::nullopt;
}

}  // namespace brigade::node
