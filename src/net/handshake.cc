#include "net/handshake.h"

#include <algorithm>

#include "base/check.h"
#include "base/endian.h"
#include "base/hex.h"
#include "base/printable.h"

namespace brigade::net {

namespace {

constexpr std::string_view kMagic = "BRGD";

constexpr std::string_view kRestartAdvice =
    ", so this upgrade cannot go node by node. Stop all nodes, then start the new program on each, "
    "with its own data directory";

std::string too_old_subject(const std::string& name) {
  return "the program of " + name + " is too old";
}

std::string too_old(const Handshake& older, const Handshake& newer) {
  return too_old_subject(older.name) + " for the cluster of " + newer.name + ": it knows version " +
         std::to_string(older.newest) + ", and the cluster is at " + std::to_string(newer.oldest) +
         ". Start " + older.name + " with the program that the other members have";
}

// Whether the peer may lead a shard by rules that this program follows no more. The last release's
// program does that until its cluster has been raised. If `mine` has been, the peer only lags.
bool leads_below_oldest(const Handshake& mine, const Handshake& theirs) {
  const bool is_unraised = std::max(mine.oldest, theirs.oldest) < node::kOldestVersion;
  return theirs.newest < node::kOldestVersion ||
         (theirs.newest == node::kOldestVersion && mine.newest > theirs.newest && is_unraised &&
          theirs.oldest != kAnyProtocol && !theirs.guest);
}

}  // namespace

std::string encode(const Handshake& hello) {
  BRIGADE_CHECK(hello.name.size() <= Handshake::kMaxName);
  BRIGADE_CHECK(hello.advertised.size() <= Handshake::kMaxAddress);
  std::string out(kMagic);
  base::append_le(out, hello.oldest);
  base::append_le(out, hello.newest);
  base::append_le(out, static_cast<std::uint8_t>(hello.purpose));
  base::append_le(out, static_cast<std::uint8_t>((hello.cluster ? 1 : 0) | (hello.guest ? 2 : 0)));
  const base::ClusterId cluster = hello.cluster.value_or(base::ClusterId{});
  base::append_le(out, cluster.high);
  base::append_le(out, cluster.low);
  base::append_le(out, hello.node.value());
  base::append_le(out, hello.boot.high);
  base::append_le(out, hello.boot.low);
  base::append_le(out, static_cast<std::uint16_t>(hello.name.size()));
  base::append_le(out, static_cast<std::uint16_t>(hello.advertised.size()));
  out += hello.name;
  out += hello.advertised;
  if (hello.connection != 0) {
    base::append_le(out, hello.connection);
  }
  return out;
}

std::optional<Handshake> decode_hello(std::string_view bytes) {
  base::FieldReader reader(bytes);
  if (reader.bytes(kMagic.size()) != kMagic) {
    return std::nullopt;
  }
  Handshake hello;
  hello.oldest = reader.le<std::uint16_t>();
  hello.newest = reader.le<std::uint16_t>();
  const auto purpose = reader.le<std::uint8_t>();
  const auto flags = reader.le<std::uint8_t>();
  base::ClusterId cluster;
  cluster.high = reader.le<std::uint64_t>();
  cluster.low = reader.le<std::uint64_t>();
  hello.node = base::NodeId(reader.le<std::uint64_t>());
  hello.boot.high = reader.le<std::uint64_t>();
  hello.boot.low = reader.le<std::uint64_t>();
  const auto name_size = reader.le<std::uint16_t>();
  const auto address_size = reader.le<std::uint16_t>();
  hello.name = reader.bytes(name_size);
  hello.advertised = reader.bytes(address_size);
  if (!reader.ok() || hello.oldest > hello.newest || !hello.node ||
      purpose < static_cast<std::uint8_t>(Purpose::kUrgent) ||
      purpose > static_cast<std::uint8_t>(Purpose::kControl) ||
      hello.name.size() > Handshake::kMaxName || hello.advertised.size() > Handshake::kMaxAddress ||
      !base::is_printable(hello.name) || !base::is_printable(hello.advertised)) {
    return std::nullopt;
  }
  hello.purpose = static_cast<Purpose>(purpose);
  hello.connection = reader.le<std::uint64_t>();
  hello.guest = (flags & 2) != 0;
  if ((flags & 1) != 0) {
    hello.cluster = cluster;
  }
  return hello;
}

std::string encode(const Refused& refused) {
  std::string out;
  base::append_le(out, static_cast<std::uint8_t>(refused.code));
  out += refused.reason.substr(0, Refused::kMaxReason);
  return out;
}

std::optional<Refused> decode_refused(std::string_view bytes) {
  base::FieldReader reader(bytes);
  const auto code = reader.le<std::uint8_t>();
  if (!reader.ok() || code < static_cast<std::uint8_t>(Refusal::kMalformed) ||
      code > static_cast<std::uint8_t>(Refusal::kInTheClear)) {
    return std::nullopt;
  }
  Refused refused{static_cast<Refusal>(code),
                  std::string(reader.rest().substr(0, Refused::kMaxReason))};
  std::replace_if(refused.reason.begin(), refused.reason.end(), base::is_control, '?');
  return refused;
}

bool needs_full_restart(std::string_view reason) {
  return reason.ends_with(kRestartAdvice);
}

bool calls_too_old(std::string_view reason, const std::string& name) {
  return reason.starts_with(too_old_subject(name));
}

std::string duplicate_id(const Handshake& one, const Handshake& other) {
  return one.name + " (" + one.advertised + ") and " + other.name + " (" + other.advertised +
         ") have the same node id " + base::text(one.node) +
         ": was a data directory copied? Then stop the node that has the copy, and start it with "
         "an "
         "empty one";
}

std::optional<Refused> judge(const Handshake& mine, const Handshake& theirs,
                             base::NodeId expected) {
  // Sentences that are true on both sides: both log them.
  if (theirs.newest < mine.oldest || theirs.oldest > mine.newest) {
    return Refused{Refusal::kProtocol,
                   theirs.newest < mine.oldest ? too_old(theirs, mine) : too_old(mine, theirs)};
  }
  if (leads_below_oldest(mine, theirs)) {
    return Refused{Refusal::kProtocol, theirs.name + " serves a cluster version below " +
                                           std::to_string(node::kOldestVersion) +
                                           ", and the program of " + mine.name + " does not" +
                                           std::string(kRestartAdvice)};
  }
  if (mine.cluster && theirs.cluster && *mine.cluster != *theirs.cluster) {
    const char* const advice =
        mine.guest || theirs.guest
            ? ": a guest joins the cluster of its seeds once its own has no storage node left"
            : ", and each limits by itself: to have one join the other, start it with an empty "
              "--data directory and a living node of the other in --seed";
    return Refused{Refusal::kCluster, theirs.name + " belongs to cluster " +
                                          base::text(*theirs.cluster) + ", " + mine.name + " to " +
                                          base::text(*mine.cluster) + advice};
  }
  if (theirs.node == mine.node && theirs.boot == mine.boot) {
    return Refused{Refusal::kItself, mine.name + " reached itself"};
  }
  if (theirs.node == mine.node) {
    return Refused{Refusal::kSameNode, duplicate_id(theirs, mine)};
  }
  if (expected && theirs.node != expected) {
    return Refused{Refusal::kOtherNode, theirs.name + " (" + base::text(theirs.node) +
                                            ") answers where node " + base::text(expected) +
                                            " was expected"};
  }
  return std::nullopt;
}

}  // namespace brigade::net
