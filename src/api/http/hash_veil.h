// Hides the hashes of keys from restricted users. The key hash is not cryptographic: one short key
// and its hash give away the seed, and with the seed a key can be made to collide with any other.
//
// The veil is a secret permutation of all hashes, the same at every node. So a veiled hash still
// names one key, and a user cannot choose the position that a cursor stands for.
// Source: Luby and Rackoff, 1988: a Feistel network of four rounds, here over SHA-256.
#pragma once

#include <cstdint>
#include <string>

#include "api/decision_service.h"
#include "base/key_hash.h"
#include "node/types/admin.h"

namespace brigade::api {

class HashVeil {
 public:
  explicit HashVeil(std::uint64_t secret) : secret_(secret) {}
  // The cluster's. A node without a route has not joined one, and has nothing to veil.
  explicit HashVeil(const DecisionService& service)
      : secret_(service.route({}).value_or(KeyRoute()).seed) {}

  // The reply with its hashes and its cursor veiled.
  [[nodiscard]] node::AdminReply cover(node::AdminReply reply) const;
  // Turns the cursor of a request back into what the node gave.
  void lift(node::AdminRequest& request) const;
  // The id of a quota's reservation has hashes of the `id` and `call` that its client chose.
  // Requires: id.is_kept().
  void cover(node::ReservationId& id) const;
  void lift(node::ReservationId& id) const;

 private:
  enum class Direction : std::uint8_t { kCover, kLift };

  [[nodiscard]] base::KeyHash permuted(base::KeyHash hash, Direction direction) const;
  void permute(std::uint64_t& high, std::uint64_t& low, Direction direction) const;
  // A cursor of usage ends with a hash. Any other text stays as it is.
  void permute_cursor(std::string& cursor, Direction direction) const;

  std::uint64_t secret_;
};

// Veils the id of a reservation that `user` has made, unless the caller is that user and may know
// the seed.
void veil_reservation(node::ReservationId& id, std::uint64_t user, const access::Caller& caller,
                      const DecisionService& service);
// Leaves an id that is not veiled as it is.
void unveil_reservation(node::ReservationId& id, const DecisionService& service);

}  // namespace brigade::api
