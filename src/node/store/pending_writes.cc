#include "node/store/pending_writes.h"

#include <utility>

namespace brigade::node {

void PendingWrites::touch(StateRecord record) {
  std::string key = record_key(record);
  by_key_.insert_or_assign(std::move(key), std::move(record));
}

void PendingWrites::drop(const StateRecord& record) {
  by_key_.insert_or_assign(record_key(record), std::nullopt);
}

void PendingWrites::take_from(PendingWrites& other) {
  by_key_.merge(other.by_key_);
}

std::vector<RecordWrite> PendingWrites::take(const Codec& codec) {
  std::vector<RecordWrite> taken;
  taken.reserve(by_key_.size());
  for (const auto& [key, record] : std::exchange(by_key_, {})) {
    taken.push_back(
        {.key = key, .value = record ? std::optional(codec.encode(*record)) : std::nullopt});
  }
  return taken;
}

}  // namespace brigade::node
