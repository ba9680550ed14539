#include "node/owner/chunk_sizes.h"

#include <utility>

namespace brigade::node {

Tokens ChunkSizes::next(const LedgerId& id, const Use& use, base::TimePoint now) {
  const auto [found, is_new] = recent_.try_emplace(id.key);
  Recent& recent = found->second;
  const Tokens used = std::min(
      use.size, std::max(Tokens{}, recent.chunk - use.credit) + use.unlogged + use.waiting);
  recent.used = std::min(use.size, recent.used + used);
  recent.id = id;
  if (!is_new) {
    const base::Duration took = std::max(now - recent.at, kCovers / 4);
    const Tokens demand = used.scaled(kCovers.count(), took.count());
    const Tokens doubled = std::max(used, recent.chunk).scaled(2, 1);
    const bool is_light = recent.used < largest_loss(use.size);
    recent.chunk =
        std::min({demand, doubled, use.most, is_light ? small_loss(use.size) : use.most});
  }
  recent.at = now;
  return recent.chunk;
}

void ChunkSizes::note_credit(const LedgerId& id, base::TimePoint now) {
  const auto noted =
      recent_.try_emplace(id.key, Recent{.id = {}, .chunk = {}, .used = {}, .at = now}).first;
  noted->second.id = id;  // the key may be in another table than at its last chunk
}

Tokens ChunkSizes::last(const KeyHash& key) const {
  const auto found = recent_.find(key);
  return found == recent_.end() ? Tokens{} : found->second.chunk;
}

void ChunkSizes::list(std::string_view limit, std::vector<LedgerId>& out) const {
  for (const auto& [key, recent] : recent_) {
    if (recent.id.limit == limit) {
      out.push_back(recent.id);
    }
  }
}

void ChunkSizes::take_idle(base::TimePoint now, std::vector<LedgerId>& out) {
  if (now < next_scan_) {
    return;
  }
  next_scan_ = now + base::milliseconds(900);
  for (auto it = recent_.begin(); it != recent_.end();) {
    if (now - it->second.at >= kIdleAfter) {
      out.push_back(std::move(it->second.id));
      it = recent_.erase(it);
    } else {
      ++it;
    }
  }
}

}  // namespace brigade::node
