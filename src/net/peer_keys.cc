#include "net/peer_keys.h"

#include <algorithm>
#include <utility>

namespace brigade::net {

using secure::Key;
using secure::KeyId;
using secure::KeyRing;

PeerKeys::PeerKeys(KeyRing ring, bool of_guest)
    : ring_(std::make_shared<const KeyRing>(std::move(ring))), of_guest_(of_guest) {}

void PeerKeys::replace(KeyRing ring) {
  ring_ = std::make_shared<const KeyRing>(std::move(ring));
}

bool PeerKeys::learn(const std::string& address, std::vector<KeyId> ids) {
  Other& other = others_[address];
  const bool news = !other.said_so || other.keys != ids;
  other = {.keys = std::move(ids), .said_so = true};
  return news;
}

void PeerKeys::heard(const std::string& address, KeyId key) {
  if (others_.size() >= kMaxAddresses) {
    std::erase_if(others_, [](const auto& entry) { return !entry.second.said_so; });
  }
  Other& other = others_[address];
  other.guest_key = ring_->is_guest_key(key) ? key : KeyId();
  if (!other.said_so) {
    other.keys = key ? std::vector<KeyId>{key} : std::vector<KeyId>();
  }
}

const Key* PeerKeys::common(const std::string& address, bool to_guest) const {
  if (ring_->keys.empty()) {
    return nullptr;
  }
  const bool derives = (to_guest || of_guest_) && !ring_->derived.empty();
  // A guest that has the cluster key is being upgraded, and its peers may not know guest keys.
  const Key* const newest = derives && !of_guest_ ? &ring_->derived.front() : &ring_->keys.front();
  const auto other = others_.find(address);
  if (other == others_.end()) {
    return newest;
  }
  const std::vector<KeyId>& theirs = other->second.keys;
  const auto newest_shared = [&](const std::vector<Key>& keys, bool by_origin) -> const Key* {
    const auto found = std::ranges::find_if(keys, [&](const Key& key) {
      return std::ranges::contains(theirs, key.id) ||
             (by_origin && key.of && std::ranges::contains(theirs, key.of));
    });
    return found != keys.end() ? &*found : nullptr;
  };
  if (derives) {
    const Key* const said = newest_shared(ring_->derived, false);
    if (const Key* const key = said != nullptr ? said : ring_->find(other->second.guest_key)) {
      return key;
    }
  }
  if (theirs.empty() && ring_->allow_plain) {
    return nullptr;
  }
  const Key* const shared = newest_shared(ring_->keys, true);
  return shared != nullptr ? shared : newest;
}

KeyId PeerKeys::common_id(const std::string& address, bool to_guest) const {
  const Key* const key = common(address, to_guest);
  return key == nullptr ? KeyId() : key->id;
}

std::vector<Key> PeerKeys::offers(const std::string& address, bool to_guest) const {
  std::vector<Key> all = ring_->keys;
  if (to_guest || of_guest_) {
    all.insert(all.end(), ring_->derived.begin(), ring_->derived.end());
  }
  const KeyId first = common_id(address, to_guest);
  const auto found =
      std::find_if(all.begin(), all.end(), [first](const Key& key) { return key.id == first; });
  if (found != all.end()) {
    std::rotate(all.begin(), found, found + 1);
  }
  return all;
}

bool PeerKeys::accepts(KeyId key) const {
  return key ? ring_->find(key) != nullptr : ring_->accepts_plain();
}

}  // namespace brigade::net
