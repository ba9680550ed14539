#include "node/types/reservation_id.h"

#include <algorithm>
#include <array>
#include <charconv>
#include <format>
#include <ranges>
#include <vector>

#include "base/endian.h"
#include "base/hex.h"
#include "node/types/reservations.h"

namespace brigade::node {
namespace {

// The sequence of an id has whether it is a repeat's, the second of its issue, a check sum, and the
// shard.
constexpr unsigned kSecondShift = 40;
constexpr std::uint64_t kSecondMask = (std::uint64_t{1} << 21U) - 1;
constexpr std::uint64_t kOfRepeat = ReservationId::kKept >> 1U;
constexpr std::uint64_t kCheckMask = 0xff'ffff'0000;
constexpr std::uint64_t kShardMask = 0xffff;

std::uint64_t second_of(std::int64_t wall_ms) {
  return static_cast<std::uint64_t>(wall_ms / 1000) & kSecondMask;
}

std::uint64_t check_sum(const ReservationId& id) {
  std::string bytes;
  for (const std::uint64_t part : {id.node, id.boot, id.sequence & ~kCheckMask, id.secret}) {
    base::append_le(bytes, part);
  }
  return base::hash_key(bytes, id.user).low & kCheckMask;
}

std::uint64_t check_of(const ReservationId& id, const CarriedBucket& bucket, std::uint64_t seed) {
  std::string bytes;
  for (const std::uint64_t part :
       {id.node, id.boot, id.sequence, id.secret, id.user, bucket.key.high, bucket.key.low,
        static_cast<std::uint64_t>(bucket.estimate.micro()), std::uint64_t{bucket.limit.size()}}) {
    base::append_le(bytes, part);
  }
  return base::hash_key(bytes.append(bucket.limit).append(bucket.key_text), seed).low;
}

template <class Number>
bool read_hex(std::string_view text, Number& out) {
  const auto [end, error] = std::from_chars(text.begin(), text.end(), out, 16);
  return error == std::errc{} && end == text.end();
}

bool read_bytes(std::string_view text, std::string& out) {
  for (unsigned char byte = 0; text.size() >= 2 && read_hex(text.substr(0, 2), byte);) {
    out += static_cast<char>(byte);
    text.remove_prefix(2);
  }
  return text.empty() && !out.empty();
}

}  // namespace

ReservationId made_for(std::uint64_t user, ReservationId id) {
  if (user != 0 && !id.is_slot() && !id.is_kept()) {  // those are bound when they are taken
    std::string name;
    base::append_le(name, user);
    id.secret ^= base::hash_key(name, id.salt).low;
  }
  return id;
}

std::string to_text(const ReservationId& id) {
  std::string text = std::format("{:x}-{:x}-{:x}-{:x}", id.node, id.boot, id.sequence, id.secret);
  if (const CarriedBucket& bucket = *id.bucket; id.bucket) {
    text += std::format("-{:x}-{:x}-{:x}-{:x}-{}", bucket.key.high, bucket.key.low,
                        bucket.estimate.micro(), bucket.check, base::hex(bucket.limit));
    text += bucket.key_text.empty() ? "" : "-" + base::hex(bucket.key_text);
  }
  return text;
}

bool parse(std::string_view text, ReservationId& out) {
  out = {.user = out.user};
  CarriedBucket bucket;
  std::uint64_t estimate = 0;
  const std::array numbers{&out.node,        &out.boot,       &out.sequence, &out.secret,
                           &bucket.key.high, &bucket.key.low, &estimate,     &bucket.check};
  const std::array texts{&bucket.limit, &bucket.key_text};
  std::size_t count = 0;
  for (const auto range : text | std::views::split('-')) {
    const std::string_view part(range);
    const std::size_t at = count++;
    if (at >= numbers.size() + texts.size() ||
        !(at < numbers.size() ? read_hex(part, *numbers.at(at))
                              : read_bytes(part, *texts.at(at - numbers.size())))) {
      return false;
    }
  }
  bucket.estimate = Tokens::micro(static_cast<std::int64_t>(estimate));
  out.bucket.set(bucket);
  // Without its secret it names nothing, but it is an id.
  return (count == 3 || count == 4 || count > numbers.size()) && out.sequence != 0 &&
         estimate <= Tokens::kMaxMicro && text.size() <= ReservationId::kTextMax;
}

ReservationId reservation_id(const KeptCall& call, std::uint64_t seed, std::int64_t wall_ms) {
  ReservationId id{
      .node = call.id.high,
      .boot = call.id.low,
      .sequence = ReservationId::kKept | second_of(wall_ms) << kSecondShift | call.shard.value(),
      .secret = call.name.number,
      .user = call.name.user};
  id.sequence |= call.of_repeat ? kOfRepeat : 0;
  id.sequence |= check_sum(id);
  if (CarriedBucket bucket = call.bucket; !bucket.limit.empty()) {
    bucket.check = check_of(id, bucket, seed);
    id.bucket.set(bucket);
  }
  return id;
}

std::optional<KeptCall> kept_call(const ReservationId& id, std::uint64_t seed) {
  if ((id.sequence & kCheckMask) != check_sum(id) ||
      (id.bucket ? id.bucket->check != check_of(id, *id.bucket, seed) : id.secret == 0)) {
    return std::nullopt;
  }
  return KeptCall{.shard = ShardId(static_cast<std::uint32_t>(id.sequence & kShardMask)),
                  .id = {.high = id.node, .low = id.boot},
                  .name = {.number = id.secret, .user = id.secret != 0 ? id.user : 0},
                  .of_repeat = (id.sequence & kOfRepeat) != 0,
                  .bucket = *id.bucket};
}

bool has_expired(const ReservationId& id, std::int64_t wall_ms) {
  constexpr std::uint64_t kSkew = 5;  // seconds by which the clocks of two nodes may differ
  const std::uint64_t age =
      (second_of(wall_ms) + kSkew - (id.sequence >> kSecondShift)) & kSecondMask;
  return base::seconds(static_cast<std::int64_t>(age)) >= Reservations::kWindow;
}

}  // namespace brigade::node
