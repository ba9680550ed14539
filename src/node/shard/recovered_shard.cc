#include "node/shard/recovered_shard.h"

#include <algorithm>
#include <limits>
#include <map>
#include <utility>

#include "base/one_of.h"
#include "base/overloaded.h"

namespace brigade::node {
namespace {

// More than the lost voters can have used up since this copy heard of them last.
constexpr std::uint64_t kEntriesSkipped = std::uint64_t{1} << 32U;
constexpr std::uint64_t kTermsSkipped = std::uint64_t{1} << 20U;
constexpr int kIdsSkipped = 1024;
constexpr int kAllWithheld = 100;

std::uint16_t behind(std::uint16_t generation, int more) {
  constexpr int kMost = std::numeric_limits<std::uint16_t>::max();
  return static_cast<std::uint16_t>(std::min(kMost, generation + more));
}

LedgerRecord emptied(const LedgerRecord& record, ShardTime now) {
  const Ledger& ledger = record.ledger;
  return {.id = record.id,
          .ledger = Ledger(ledger.rate(), ledger.burst(),
                           {.spent = ledger.burst(), .owed = ledger.pool().owed}, now)};
}

// Sessions end, and with them the tokens of spread limits. Empty buckets take no refunds.
void keep(const StateRecord& record, const TokenStore& store, Version begin, bool empty,
          std::vector<StateRecord>& kept) {
  using base::OneOf;
  std::visit(
      base::Overloaded{
          [&](MetaRecord meta) {  // nodes ask for all limits again
            meta.config_version = meta.last_deletion = begin;
            meta.swept = {};
            kept.emplace_back(meta);
          },
          [&](const ConfigRecord& config) {
            const bool decides = store.is_home(config.spec.name);
            kept.emplace_back(
                ConfigRecord{.spec = config.spec, .version = decides ? begin : config.version});
          },
          [&](const LedgerRecord& ledger) {
            if (ledger.ledger.burst() > Tokens{}) {  // else it only waited for sessions to end
              kept.emplace_back(emptied(ledger, store.meta().stamp));
            }
          },
          [&](const OneOf<Reservation, StrictRefundsRecord> auto&) {
            if (!empty) {
              kept.push_back(record);
            }
          },
          [](const OneOf<SessionRecord, NodeRecord> auto&) {},
          [&](const OneOf<std::monostate, StrictIdRecord, SetOverride, BucketsRecord, BucketRecord,
                          KeyRecord, SlotMark, LearnedSlots, BanRecord, UsageTableRecord,
                          UsageRecord, CounterTableRecord, CounterPage, Notice,
                          WindowEntry> auto&) { kept.push_back(record); }},
      record);
}

}  // namespace

raft::EntryId last_known(std::uint64_t index) {
  return {.term = raft::Term(index / kEntriesSkipped * kTermsSkipped), .index = raft::Index(index)};
}

RecoveredShard recovered(LastCopy copy, NodeId self, const std::vector<NodeId>& members) {
  const raft::EntryId begin{.term = raft::Term(copy.end.term.value() + kTermsSkipped),
                            .index = copy.end.index.next(kEntriesSkipped)};
  std::map<NodeId, NodeRecord> nodes;
  for (const NodeId member : members) {
    nodes[member] = {.node = member};
  }
  nodes[self] = {.node = self, .generation = generation_of(copy.there)};
  const int withhold = copy.bug == Bug::kRecoveredFull    ? 0
                       : copy.bug == Bug::kRecoveredEmpty ? kAllWithheld
                                                          : copy.withhold;
  copy.store.recover(withhold, copy.wall_ms);
  RecoveredShard next;
  RecordPosition from;
  copy.store.visit_records(from, SIZE_MAX, [&](const StateRecord& record) {
    if (const auto* node = std::get_if<NodeRecord>(&record)) {
      NodeRecord& known = nodes[node->node];
      known = {.node = node->node,
               .generation = std::max(known.generation, node->generation),
               .removed = node->removed};
    }
    keep(record, copy.store, Version(begin.index.value()), withhold == kAllWithheld,
         next.state.records);
  });
  for (StateRecord& record : next.state.records) {
    if (auto* meta = std::get_if<MetaRecord>(&record);
        meta != nullptr && meta->seed.generation < copy.seed.generation) {
      meta->seed = copy.seed;
    }
  }
  // Where the copy says nothing of a member, earlier recoveries may have given it replicas.
  const auto before = static_cast<int>(copy.end.index.value() / kEntriesSkipped);
  for (auto& [id, node] : nodes) {
    node.generation = std::max(node.generation, behind(0, before * kIdsSkipped));
    node.generation = behind(node.generation, kIdsSkipped + (id == self ? 1 : 0));
    next.state.records.emplace_back(node);
  }
  next.self = replica_id(self, nodes[self].generation);
  raft::Restored& raft = next.state.raft;
  raft.hard = {.term = begin.term, .vote = {}, .commit = begin.index};
  raft.snapshot.last = begin;
  raft.snapshot.conf.voters = {next.self};
  raft.applied = begin.index;
  return next;
}

}  // namespace brigade::node
