#include "api/http/hash_veil.h"

#include <charconv>
#include <cstddef>
#include <variant>

#include "access/token.h"
#include "base/hex.h"

namespace brigade::api {
namespace {

constexpr int kVeilRounds = 4;
constexpr std::size_t kVeilDigits = 16;  // of half a hash
// In the sequence of a reservation that its owner keeps: the highest bit of its shard, which no
// cluster needs.
constexpr std::uint64_t kVeiledId = 0x8000;

std::string veil_digits(std::uint64_t number) {
  return base::hex(number, static_cast<int>(kVeilDigits));
}

}  // namespace

base::KeyHash HashVeil::permuted(base::KeyHash hash, Direction direction) const {
  for (int step = 0; step < kVeilRounds; ++step) {
    const int round = direction == Direction::kCover ? step : kVeilRounds - 1 - step;
    std::uint64_t& changed = round % 2 == 0 ? hash.high : hash.low;
    const std::uint64_t other = round % 2 == 0 ? hash.low : hash.high;
    const access::TokenHash digest =
        access::hash_of(veil_digits(secret_) + veil_digits(other) + std::to_string(round));
    for (std::size_t i = 0; i < sizeof changed; ++i) {
      changed ^= std::uint64_t{digest.bytes.at(i)} << (8 * i);
    }
  }
  return hash;
}

void HashVeil::permute(std::uint64_t& high, std::uint64_t& low, Direction direction) const {
  const base::KeyHash both = permuted({.high = high, .low = low}, direction);
  high = both.high;
  low = both.low;
}

void HashVeil::permute_cursor(std::string& cursor, Direction direction) const {
  if (cursor.size() < 2 * kVeilDigits) {
    return;
  }
  const std::size_t at = cursor.size() - 2 * kVeilDigits;
  const auto read = [&](std::size_t from, std::uint64_t& half) {
    const char* const end = cursor.data() + from + kVeilDigits;
    return std::from_chars(end - kVeilDigits, end, half, 16).ptr == end;
  };
  if (base::KeyHash hash; read(at, hash.high) && read(at + kVeilDigits, hash.low)) {
    hash = permuted(hash, direction);
    cursor.replace(at, 2 * kVeilDigits, veil_digits(hash.high) + veil_digits(hash.low));
  }
}

node::AdminReply HashVeil::cover(node::AdminReply reply) const {
  if (auto* const usage = std::get_if<node::UsageView>(&reply)) {
    for (node::KeyUsage& one : usage->keys) {
      if (one.hash) {
        one.hash = permuted(*one.hash, Direction::kCover);
      }
    }
    permute_cursor(usage->next, Direction::kCover);
  } else if (auto* const page = std::get_if<node::NoticeList>(&reply)) {
    for (node::Notice& notice : page->notices) {
      notice.id.key = permuted(notice.id.key, Direction::kCover);
    }
  } else if (auto* const list = std::get_if<node::BanList>(&reply)) {
    for (node::BanRecord& ban : list->bans) {
      ban.id.key = permuted(ban.id.key, Direction::kCover);
    }
    if (list->next) {
      list->next = permuted(*list->next, Direction::kCover);
    }
  }
  return reply;
}

void HashVeil::lift(node::AdminRequest& request) const {
  if (auto* const usage = std::get_if<node::ListUsage>(&request)) {
    permute_cursor(usage->cursor, Direction::kLift);
  } else if (auto* const bans = std::get_if<node::ListBans>(&request);
             bans != nullptr && bans->query.after != base::KeyHash{}) {
    bans->query.after = permuted(bans->query.after, Direction::kLift);
  }
}

void HashVeil::cover(node::ReservationId& id) const {
  permute(id.node, id.boot, Direction::kCover);
  permute(id.boot, id.secret, Direction::kCover);
  if (node::CarriedBucket bucket = *id.bucket; id.bucket) {
    permute(bucket.key.high, bucket.key.low, Direction::kCover);
    permute(bucket.check, id.secret, Direction::kCover);
    id.bucket.set(bucket);
  }
  id.sequence |= kVeiledId;
}

void HashVeil::lift(node::ReservationId& id) const {
  if (node::CarriedBucket bucket = *id.bucket; id.bucket) {
    permute(bucket.check, id.secret, Direction::kLift);
    permute(bucket.key.high, bucket.key.low, Direction::kLift);
    id.bucket.set(bucket);
  }
  permute(id.boot, id.secret, Direction::kLift);
  permute(id.node, id.boot, Direction::kLift);
  id.sequence &= ~kVeiledId;
}

void veil_reservation(node::ReservationId& id, std::uint64_t user, const access::Caller& caller,
                      const DecisionService& service) {
  if (user == 0 || !id.is_kept()) {
    return;
  }
  const bool knows_seed =
      caller.number() == user && caller.user().limits.empty() && caller.user().keys.empty();
  if (!knows_seed) {
    HashVeil(service).cover(id);
  }
}

void unveil_reservation(node::ReservationId& id, const DecisionService& service) {
  if (id.is_kept() && (id.sequence & kVeiledId) != 0) {
    HashVeil(service).lift(id);
  }
}

}  // namespace brigade::api
