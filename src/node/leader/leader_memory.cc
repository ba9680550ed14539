#include "node/leader/leader_memory.h"

#include <string_view>

namespace brigade::node {
namespace {

// Each with its places in the indexes of SlotOwner and SlotPool.
constexpr std::size_t kPoolBytes = sizeof(SlotPool) + 8 * MemoryUse::kNodeBytes;
constexpr std::size_t kSlotBytes = sizeof(Slot) + 6 * MemoryUse::kNodeBytes;

}  // namespace

void LeaderMemory::add_use(MemoryUse& use) const {
  owned_.add_memory_use(use);
  const auto text_of = [](const SlotPool& pool) { return std::string_view(pool.key_text()); };
  use.bytes += slots_.pools().size() * kPoolBytes + slots_.open_slots() * kSlotBytes +
               sampled_text_bytes(slots_.pools(), text_of);
}

bool LeaderMemory::claim_strict_key(const OwnerRequest& request) {
  const DecisionRequest& asked = request.asked;
  if (!context_.memory->is_limited()) {
    return true;
  }
  const TokenStore& store = context_.store;
  if (const CounterTables::Table* counted = request.found.table) {
    return !store.counter(*counted, asked.ledger.key).is_blank() ||
           owned_.quotas().claim_memory(*counted, asked.ledger.key, asked.key_text,
                                        request.peeks());
  }
  const MemoryBudget::NewKey key{.table = request.spec()->name, .key = asked.ledger.key};
  const LoggedBuckets::Limit* table = store.buckets().find(key.table, key.key);
  if (request.spec()->sliding) {
    return claim_window_entry(request);
  }
  if (table == nullptr || table->keys.contains(key.key)) {
    return true;
  }
  const bool fits = context_.memory->admits(store, key) ||
                    !store.buckets().left_behind(key.table, key.key, store.meta().stamp).empty();
  if (fits && !request.peeks()) {
    context_.memory->take_logged(store, key);
  }
  return fits;
}

bool LeaderMemory::claim_window_entry(const OwnerRequest& request) {
  MemoryBudget& memory = *context_.memory;
  const TokenStore& store = context_.store;
  const MemoryBudget::NewKey key{.table = request.spec()->name, .key = request.asked.ledger.key};
  const bool is_known = !store.strict().windows().log_of(key.key).empty();
  // A customer, or a limit without keys, is admitted however short memory is.
  const bool fits = (is_known && !memory.is_overrun()) || memory.admits(store, key);
  if (fits && !request.peeks()) {
    memory.take(SlidingWindows::kEntryBytes + (is_known ? 0 : SlidingWindows::kKeyBytes));
  }
  return fits;
}

bool LeaderMemory::claim_slot(const OwnerRequest& request) {
  MemoryBudget& memory = *context_.memory;
  const KeyHash& key = request.asked.ledger.key;
  const auto found = slots_.pools().find(key);
  const SlotPool* const pool = found == slots_.pools().end() ? nullptr : &found->second;
  const bucket::LimitSpec& spec = *request.spec();
  if (!memory.is_limited() || !spec.per_key || spec.blocked() ||
      context_.store.key_limits().record(key) != nullptr) {
    return true;
  }
  const MemoryBudget::NewKey unseen{
      .table = spec.name, .key = key, .unlogged = slots_.pools().size()};
  const bool fits = memory.is_overrun() ? pool != nullptr && pool->in_use() == 0
                                        : pool != nullptr || owned_.has_bucket(spec.name, key) ||
                                              memory.admits(context_.store, unseen);
  if (fits && !request.peeks()) {
    memory.take(kSlotBytes + (pool == nullptr ? kPoolBytes + request.asked.key_text.size() : 0));
  }
  return fits;
}

}  // namespace brigade::node
