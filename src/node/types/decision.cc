#include "node/types/decision.h"

#include <array>
#include <charconv>

#include "base/endian.h"
#include "base/key_hash.h"

namespace brigade::node {
namespace {

void append_hex(std::string& out, std::uint64_t value) {
  std::array<char, 16> digits{};
  const auto end = std::to_chars(digits.data(), digits.data() + digits.size(), value, 16).ptr;
  out.append(digits.data(), end);
}

}  // namespace

std::uint64_t with_bucket(std::uint64_t hash, const AcquireRequest& part) {
  const std::uint64_t limit = base::hash_key(part.limit, hash).low;
  return base::hash_key(part.key, base::hash_key(part.priority, limit).low).low;
}

ReservationId made_for(std::uint64_t user, ReservationId id) {
  if (user != 0 && !id.is_slot() && !id.is_kept()) {  // those are bound when they are taken
    std::string name;
    base::append_le(name, user);
    id.secret ^= base::hash_key(name, id.salt).low;
  }
  return id;
}

std::string to_text(const ReservationId& id) {
  std::string text;
  append_hex(text, id.node);
  text += '-';
  append_hex(text, id.boot);
  text += '-';
  append_hex(text, id.sequence);
  text += '-';
  append_hex(text, id.secret);
  return text;
}

bool parse(std::string_view text, ReservationId& out) {
  out.secret = 0;
  const char* at = text.data();
  const char* const end = at + text.size();
  std::array<std::uint64_t*, 4> parts{&out.node, &out.boot, &out.sequence, &out.secret};
  for (std::size_t i = 0; i < parts.size(); ++i) {
    if (i == 3 && at == end) {
      break;  // without its secret it names nothing, but it is one
    }
    if (i > 0) {
      if (at == end || *at != '-') {
        return false;
      }
      ++at;
    }
    const auto [next, error] = std::from_chars(at, end, *parts.at(i), 16);
    if (error != std::errc{}) {
      return false;
    }
    at = next;
  }
  return at == end && out.sequence != 0;
}

Duration wait_to_tell(Duration minting, base::Drift drift) {
  // A node's slow line may be held back this much between two full readings of its clocks.
  constexpr Duration kHeldBack = std::chrono::microseconds(125);
  return minting > Duration::max() / 2 ? minting : drift.outlast(minting) + kHeldBack;
}

Reason Decision::why() const {
  switch (verdict) {
    case Verdict::kAdmitted:
      return source == Source::kShadow ? reason : Reason::kNone;
    case Verdict::kRefused:
      return reason == Reason::kNone ? Reason::kEmpty : reason;
    case Verdict::kNever:
      return rate == base::Rate{} ? Reason::kBlocked : Reason::kTooCostly;
    case Verdict::kTooManyKeys:
      return Reason::kTooManyKeys;
    case Verdict::kTooManyWaiting:
      return Reason::kQueueFull;
    case Verdict::kNoRights:
    case Verdict::kUncertain:
    case Verdict::kDraining:
    case Verdict::kOverloaded:
      return Reason::kUnavailable;
    case Verdict::kUnknownLimit:
    case Verdict::kBadRequest:
    case Verdict::kKeyMissing:
    case Verdict::kKeyUnwanted:
    case Verdict::kUnknownPriority:
    case Verdict::kIdUnwanted:
    case Verdict::kChargeUnwanted:
    case Verdict::kIdCostlier:
      break;
  }
  return Reason::kNone;
}

bool cast_shadow(Decision& decision) {
  switch (decision.verdict) {
    case Verdict::kRefused:
    case Verdict::kNever:
    case Verdict::kNoRights:
    case Verdict::kTooManyKeys:
    case Verdict::kTooManyWaiting:
    case Verdict::kUncertain:
      break;
    case Verdict::kAdmitted:
    case Verdict::kUnknownLimit:
    case Verdict::kBadRequest:
    case Verdict::kDraining:
    case Verdict::kOverloaded:
    case Verdict::kKeyMissing:
    case Verdict::kKeyUnwanted:
    case Verdict::kUnknownPriority:
    case Verdict::kIdUnwanted:
    case Verdict::kChargeUnwanted:
    case Verdict::kIdCostlier:
      return false;
  }
  decision.reason = decision.why();
  decision.verdict = Verdict::kAdmitted;
  decision.source = Source::kShadow;
  decision.retry_after = Duration::zero();
  decision.valid_until = base::kNever;
  return true;
}

const char* to_text(Source source) {
  switch (source) {
    case Source::kLocal:
      return "local";
    case Source::kBorrowed:
      return "borrowed";
    case Source::kHome:
      return "home";
    case Source::kStrict:
      return "strict";
    case Source::kShadow:
      return "shadow";
  }
  return "local";
}

}  // namespace brigade::node
