#include "legacy/old_commands.h"

#include <algorithm>

#include "node/types/replica_id.h"
#include "wire/envelope.h"

namespace brigade::legacy {
namespace {

void clear_override(OldShard& shard, old::ClearOverride::Reader command) {
  const auto found =
      shard.overrides.find({wire::to_text(command.getLimit()), NodeId(command.getNode())});
  const std::int64_t expires_ms = command.getExpiresMs();
  if (found != shard.overrides.end() &&
      (expires_ms == 0 || found->second.rule.expires_ms == expires_ms)) {
    shard.overrides.erase(found);
  }
}

void set_override(OldShard& shard, const node::SetOverride& command) {
  if (shard.limits.contains(command.limit)) {
    shard.overrides.insert_or_assign({command.limit, command.node}, command);
  }
}

void apply_command(OldShard& shard, std::uint64_t index, old::Command::Reader command,
                   Checks& checks) {
  // Moves shard time to the command's stamp.
  const auto stamped = [&](auto one) {
    shard.now = std::max(shard.now, checks.span(one.getStamp()));
    return one;
  };
  switch (command.which()) {
    case old::Command::OPEN_SESSION:
      return open_session(shard, Account(index), command.getOpenSession());
    case old::Command::RETURN_SESSION:
      return return_session(shard, stamped(command.getReturnSession()), checks);
    case old::Command::RECLAIM_SESSION:
      return reclaim_session(shard, Account(stamped(command.getReclaimSession()).getAccount()));
    case old::Command::CHANGE_SHARES:
      for (const auto change : stamped(command.getChangeShares()).getChanges()) {
        change_share(shard, node::Epoch(index), change, checks);
      }
      return;
    case old::Command::CONFIGURE:
      return configure(shard, node::Version(index), stamped(command.getConfigure()), checks);
    case old::Command::STRICT_BATCH:
      return decide_strictly(shard, stamped(command.getStrictBatch()), checks);
    case old::Command::SET_OVERRIDE:
      return set_override(shard, read_override(command.getSetOverride(), checks));
    case old::Command::CLEAR_OVERRIDE:
      return clear_override(shard, command.getClearOverride());
    case old::Command::HANDOVER:
      return return_credits(shard, stamped(command.getHandover()), checks);
    case old::Command::CANCEL_HANDOVER:
      return;
    case old::Command::REMOVE_NODE:
      return remove_node(shard, stamped(command.getRemoveNode()));
    case old::Command::OPEN_LEDGER:
      return open_ledger(shard, node::Epoch(index), stamped(command.getOpenLedger()));
    case old::Command::CLOSE_LEDGER:
      return close_ledger(shard, read_id(stamped(command.getCloseLedger()).getLedger()));
    case old::Command::SPEND_AHEAD:
      return spend_ahead(shard, stamped(command.getSpendAhead()), checks);
  }
  checks.refuse("an unknown command");
}

void note_replicas(OldShard& shard, const raft::ConfChange& change) {
  for (const raft::SingleChange& one : change.changes) {
    const NodeId id = node::node_of(one.replica);
    const std::uint16_t generation = node::generation_of(one.replica);
    if (one.kind != raft::ChangeKind::kRemove && generation > 0) {
      node::NodeRecord& record = shard.nodes[id];
      record.node = id;
      record.generation = std::max(record.generation, generation);
    }
  }
}

}  // namespace

base::Status apply(OldShard& shard, const raft::Entry& entry) {
  if (entry.kind != raft::EntryKind::kCommand) {
    note_replicas(shard, entry.change);
    return base::ok();
  }
  if (entry.data.empty()) {
    return base::ok();  // a leader's first entry
  }
  return wire::from_bytes(entry.data.view(), [&](capnp::MessageReader& message, Checks& checks) {
    apply_command(shard, entry.id.index.value(), message.getRoot<old::Command>(), checks);
  });
}

}  // namespace brigade::legacy
