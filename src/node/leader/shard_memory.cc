// Where a shard's leader keeps its node within `--memory-max` (protocol 6.17).
#include <string_view>
#include <utility>

#include "node/leader/shard_leader.h"

namespace brigade::node {
namespace {

// Each with its places in the indexes of SlotOwner and SlotPool.
constexpr std::size_t kPoolBytes = sizeof(SlotPool) + 8 * MemoryUse::kNodeBytes;
constexpr std::size_t kSlotBytes = sizeof(Slot) + 6 * MemoryUse::kNodeBytes;

}  // namespace

void ShardLeader::add_memory_use(MemoryUse& use) const {
  owned_.add_memory_use(use);
  const auto text_of = [](const SlotPool& pool) { return std::string_view(pool.key_text()); };
  use.bytes += slots().pools().size() * kPoolBytes + slots().open_slots() * kSlotBytes +
               sampled_text_bytes(slots().pools(), text_of);
}

void ShardLeader::free_memory(Instant now) {
  if (rotating()) {
    return;
  }
  owned_.free_memory(now);
  const TokenStore& store = context_.store;
  StrictBatch trim{
      .stamp = stamp(now),
      .ids_kept = context_.memory->ids_kept(store.request_ids().count()),
      .reservations_kept = context_.memory->reservations_kept(store.reservations().count())};
  if (store.meta().version >= kMemoryVersion && (trim.ids_kept > 0 || trim.reservations_kept > 0)) {
    propose(std::move(trim), now);
  }
}

bool ShardLeader::claim_strict_key(const DecisionRequest& request, const bucket::LimitSpec& spec) {
  const TokenStore& store = context_.store;
  if (const CounterTables::Table* counted = store.counters().counting(request.ledger.limit)) {
    return !store.counter(*counted, request.ledger.key).is_blank() ||
           owned_.counters().claim_memory(*counted, request.ledger.key, request.key_text,
                                          request.peek);
  }
  const MemoryRoom::NewKey key{.table = spec.name, .key = request.ledger.key};
  const LoggedBuckets::Limit* table = store.buckets().find(key.table, key.key);
  if (store.meta().version < kMemoryVersion || table == nullptr || table->keys.contains(key.key)) {
    return true;
  }
  const bool fits = context_.memory->admits(store, key) ||
                    !store.buckets().left_behind(key.table, key.key, store.meta().stamp).empty();
  if (fits && !request.peek) {
    context_.memory->take_logged(store, key, request.key_text);
  }
  return fits;
}

bool ShardLeader::claim_slot(const DecisionRequest& request, const bucket::LimitSpec& spec) {
  MemoryRoom& memory = *context_.memory;
  const KeyHash& key = request.ledger.key;
  const auto found = slots().pools().find(key);
  const SlotPool* const pool = found == slots().pools().end() ? nullptr : &found->second;
  const bool repeated = slots().pool_with(request.id) != nullptr ||
                        (pool != nullptr && pool->queue().contains(request.id));
  if (repeated || !spec.per_key || spec.blocked() ||
      context_.store.key_limits().record(key) != nullptr) {
    return true;
  }
  const MemoryRoom::NewKey unseen{
      .table = spec.name, .key = key, .unlogged = slots().pools().size()};
  const bool fits = memory.is_overrun() ? pool != nullptr && pool->in_use() == 0
                                        : pool != nullptr || owned_.has_bucket(spec.name, key) ||
                                              memory.admits(context_.store, unseen);
  if (fits && !request.peek) {
    memory.take(kSlotBytes + (pool == nullptr ? kPoolBytes + request.key_text.size() : 0));
  }
  return fits;
}

bool ShardLeader::refuses_slot_for_memory(NodeId from, const DecisionRequest& request,
                                          const bucket::LimitSpec& spec, Instant now) {
  if (claim_slot(request, spec)) {
    return false;
  }
  DecisionReply reply{.ticket = request.ticket, .verdict = Verdict::kTooManyKeys};
  if (!spec.has_only_slots()) {
    reply.remaining = owned_.level(request.ledger, now, request.key_text);
    reply.own = {.rate = spec.rate, .size = spec.burst};
    reply.retry_after = room_waits(now).of(spec, spec.name, request.ledger.key);
  }
  bans_.review(request, reply, now);
  ++context_.counters.decided;
  closed_.note(request, reply);
  send(from, reply);
  return true;
}

}  // namespace brigade::node
