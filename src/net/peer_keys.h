// The keys of this node, and what is known of those of others: each connection and each datagram
// uses the newest that both ends have. Nobody has to tell nodes which one that is.
//
// Whoever is known to be a storage node is never addressed under a guest key by another one, or a
// guest could answer in its place. So callers say whether they mean a guest.
//
// Single-threaded.
#pragma once

#include <cstddef>
#include <map>
#include <memory>
#include <string>
#include <vector>

#include "secure/key_ring.h"

namespace brigade::net {

class PeerKeys {
 public:
  // Addresses that are remembered: far more than members, for strangers make them up.
  static constexpr std::size_t kMaxAddresses = 8192;

  // Without keys this node speaks in the clear.
  explicit PeerKeys(secure::KeyRing ring = {}, bool of_guest = false);

  void replace(secure::KeyRing ring);
  [[nodiscard]] const std::shared_ptr<const secure::KeyRing>& ring() const { return ring_; }

  // The member at this address says that it has these keys. True if that is news.
  bool learn(const std::string& address, std::vector<secure::KeyId> ids);
  // No member is there any more.
  void forget(const std::string& address) { others_.erase(address); }
  // Whoever is there spoke under this key; zero: in the clear. Counts until learn() says more.
  void heard(const std::string& address, secure::KeyId key);

  // For what is sent there: the newest key that both ends have; this node's newest when it knows of
  // none. Null: in the clear.
  [[nodiscard]] const secure::Key* common(const std::string& address, bool to_guest = false) const;
  // Its id; zero: in the clear.
  [[nodiscard]] secure::KeyId common_id(const std::string& address, bool to_guest = false) const;
  // What to offer there, one after the other; nothing: this node has no keys.
  [[nodiscard]] std::vector<secure::Key> offers(const std::string& address,
                                                bool to_guest = false) const;
  // Whether a connection under this key may go on; zero: in the clear.
  [[nodiscard]] bool accepts(secure::KeyId key) const;

 private:
  struct Other {
    std::vector<secure::KeyId> keys;  // none: it speaks in the clear
    bool said_so = false;             // by learn()
    secure::KeyId guest_key = {};     // heard since then: another process may be there now
  };

  std::shared_ptr<const secure::KeyRing> ring_;
  bool of_guest_;
  std::map<std::string, Other> others_;
};

}  // namespace brigade::net
