#include "gossip/digest_table.h"

#include <algorithm>
#include <utility>

#include "base/check.h"
#include "base/int128.h"

namespace brigade::gossip {

DigestTable::DigestTable(const Config& config, NodeId self, TimePoint now)
    : config_(config), self_(self), published_at_(now), refilled_at_(now) {}

void DigestTable::set_own(Bytes content, bool urgent) {
  urgent_ = urgent;
  const auto found = newest_.find(self_);
  if (found != newest_.end() && found->second.content == content) {
    unpublished_.reset();
  } else {
    unpublished_ = std::move(content);
  }
}

TimePoint DigestTable::deadline() const {
  const bool published = newest_.contains(self_);
  if (unpublished_) {
    return published && !urgent_ ? published_at_ + config_.digest_interval : published_at_;
  }
  return published ? published_at_ + config_.digest_repeat : base::kNever;
}

std::optional<Digest> DigestTable::publish(Incarnation incarnation, TimePoint now) {
  if (now < deadline()) {
    return std::nullopt;
  }
  DigestView& own = newest_[self_];
  if (unpublished_) {
    own.content = *std::exchange(unpublished_, std::nullopt);
  }
  own.incarnation = incarnation;
  // A repetition is a new version too, or nobody who has the old one would pass it on.
  ++own.version;
  own.received_at = now;
  published_at_ = now;
  announce_own();
  return of(self_);
}

void DigestTable::announce_own() {
  own_copies_ = newest_.contains(self_) ? config_.digest_own_copies : 0;
}

bool DigestTable::outbid(const Digest& digest) {
  const auto own = newest_.find(self_);
  if (own == newest_.end() || std::pair(digest.incarnation, digest.version) <=
                                  std::pair(own->second.incarnation, own->second.version)) {
    return false;
  }
  if (!unpublished_) {
    unpublished_ = own->second.content;
  }
  return true;
}

DigestTable::Hearing DigestTable::hear(const Digest& digest, TimePoint now, NodeId from) {
  const auto found = newest_.find(digest.id);
  if (found != newest_.end() && config_.bug != Bug::kOlderDigestWins) {
    const DigestView& held = found->second;
    const auto order =
        std::pair(digest.incarnation, digest.version) <=> std::pair(held.incarnation, held.version);
    if (order < 0 && from == digest.id) {
      passing_.add(digest.id);
      return Hearing::kOlder;
    }
    if (order <= 0) {
      return Hearing::kNothingNew;
    }
  }
  newest_[digest.id] = DigestView{digest.content, digest.incarnation, digest.version, now};
  passing_.add(digest.id);
  return Hearing::kNewer;
}

std::vector<Digest> DigestTable::tell(BroadcastQueue::Room& room, TimePoint now) {
  const std::int64_t budget = config_.digest_bytes;
  const auto elapsed = static_cast<base::Wide>((now - refilled_at_).count());
  const auto earned =
      std::min<base::Wide>(static_cast<base::Wide>(budget) * elapsed / 1'000'000'000, budget);
  allowance_ = std::min(budget, allowance_ + static_cast<std::int64_t>(earned));
  refilled_at_ = earned > 0 ? now : refilled_at_;

  std::vector<Digest> told;
  BroadcastQueue::Room part{std::min(room.bytes, static_cast<std::size_t>(allowance_)),
                            room.entries};
  const std::size_t before = part.bytes;
  if (own_copies_ > 0 && part.entries > 0) {
    const Digest own = of(self_);
    if (size_bound(own) <= part.bytes) {
      part.bytes -= size_bound(own);
      --part.entries;
      --own_copies_;
      told.push_back(own);
    }
  }
  for (const NodeId id : passing_.tell(part, config_.digest_copies,
                                       [this](NodeId each) { return size_bound(of(each)); })) {
    told.push_back(of(id));
  }
  const std::size_t spent = before - part.bytes;
  room.bytes -= spent;
  room.entries = part.entries;
  allowance_ -= static_cast<std::int64_t>(spent);
  return told;
}

Digest DigestTable::of(NodeId id) const {
  const DigestView& view = newest_.find(id)->second;
  return Digest{id, view.incarnation, view.version, view.content};
}

std::optional<DigestView> DigestTable::find(NodeId id) const {
  const auto found = newest_.find(id);
  return found == newest_.end() ? std::nullopt : std::optional(found->second);
}

void DigestTable::forget(NodeId id) {
  newest_.erase(id);
  passing_.remove(id);
}

void DigestTable::check_invariants() const {
  BRIGADE_CHECK(allowance_ >= 0);
  BRIGADE_CHECK(newest_.size() <= kMembersMax + 1);
  passing_.check_invariants();
  passing_.each([this](NodeId id) { BRIGADE_CHECK(newest_.contains(id) && id != self_); });
}

}  // namespace brigade::gossip
