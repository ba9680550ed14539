// The name by which a client settles a reservation or a slot (protocol 6.11).
#pragma once

#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

#include "base/boxed.h"
#include "base/ids.h"
#include "base/key_hash.h"
#include "base/tokens.h"
#include "node/types/calls.h"

namespace brigade::node {

// What an id says of a reservation that its owner may lose.
struct CarriedBucket {
  std::string limit = {};
  base::KeyHash key = {};
  std::string key_text = {};  // if the key's terms depend on it
  base::Tokens estimate = {};
  std::uint64_t check = 0;  // of the whole id and the cluster's seed, so that nobody can forge it
  friend bool operator==(const CarriedBucket&, const CarriedBucket&) = default;
};

// Unique for the life of the cluster. As text, its parts are in hex, with dashes between them.
struct ReservationId {
  static constexpr std::size_t kTextMax = 2560;

  std::uint64_t node = 0;
  std::uint64_t boot = 0;
  std::uint64_t sequence = 0;  // 0: none
  std::uint64_t secret = 0;    // random: who does not know it cannot settle the reservation
  // These two are not part of the text.
  std::uint64_t salt = 0;  // of a new one: random, and shown to nobody
  std::uint64_t user = 0;  // who settles it (access::Caller::number); 0: there are no users
  base::Boxed<CarriedBucket> bucket = {};
  friend bool operator==(const ReservationId&, const ReservationId&) = default;

  // The sequence of a slot has this bit, and its shard in the lowest 32. Any node can settle it.
  static constexpr std::uint64_t kSlot = std::uint64_t{1} << 63U;
  [[nodiscard]] bool is_slot() const { return (sequence & kSlot) != 0; }
  // Otherwise this bit says that the key's owner keeps it, with the same effect.
  static constexpr std::uint64_t kKept = kSlot >> 1U;
  [[nodiscard]] bool is_kept() const { return (sequence & (kSlot | kKept)) == kKept; }
};
// A new id with this user's own secret: another user cannot settle it, at any node.
ReservationId made_for(std::uint64_t user, ReservationId id);
std::string to_text(const ReservationId& id);
// False when the text is no reservation id.
bool parse(std::string_view text, ReservationId& out);

// What the id of a reservation that its owner keeps says.
struct KeptCall {
  base::ShardId shard;
  base::KeyHash id;
  CallName name;              // a rate's has the number 0
  bool of_repeat = false;     // it was given to a repeat of the call's id
  CarriedBucket bucket = {};  // without a limit: the log has the call
};
[[nodiscard]] ReservationId reservation_id(const KeptCall& call, std::uint64_t seed,
                                           std::int64_t wall_ms);
// Nullopt: no node has given this id to `id.user`.
[[nodiscard]] std::optional<KeptCall> kept_call(const ReservationId& id, std::uint64_t seed);
// Whether the reservation is about as old as one can be without a renewal, or older.
[[nodiscard]] bool has_expired(const ReservationId& id, std::int64_t wall_ms);

}  // namespace brigade::node
