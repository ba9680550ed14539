#include "wire/publish_codec.h"

#include <cmath>
#include <string>
#include <utility>

#include "gossip/messages.h"
#include "schema/node.capnp.h"
#include "wire/common_fields.h"

namespace brigade::wire {

void fields(auto io, Is<node::MemberMeta> auto& meta) {
  FIELD(Redis, meta.redis);
  FIELD(Http, meta.http);
  FIELD(Envoy, meta.envoy);
  FIELD(Region, meta.region);
  FIELD(Zone, meta.zone);
  FIELD(Version, meta.version);
  LIST(Keys, meta.keys);
  FIELD(AcceptsPlain, meta.accepts_plain);
  FIELD(ClusterVersion, meta.cluster_version);
  FIELD(Guest, meta.guest);
}

void fields(auto io, Is<node::LeadReport> auto& lead) {
  FIELD(Shard, lead.shard);
  FIELD(Term, lead.term);
}

void fields(auto io, Is<node::FreeReport> auto& free) {
  FIELD(Limit, free.limit);
  STRUCT(Own, free.own);
}

// Rounded: nobody acts on less than a thousandth.
#define THOUSANDTHS(Name, member)                                                               \
  do {                                                                                          \
    if constexpr (io.kWrites) {                                                                 \
      io.at.set##Name(static_cast<decltype(io.at.get##Name())>(std::llround((member) * 1000))); \
    } else {                                                                                    \
      (member) = static_cast<double>(io.at.get##Name()) / 1000;                                 \
    }                                                                                           \
  } while (false)

void fields(auto io, Is<node::LoadReport> auto& load) {
  THOUSANDTHS(CpuPermille, load.cpu);
  FIELD(MemoryBytes, load.memory_bytes);
  FIELD(MemoryLimitBytes, load.memory_limit_bytes);
  FIELD(NetInBps, load.net_in_bps);
  FIELD(NetOutBps, load.net_out_bps);
  THOUSANDTHS(RequestUsP99, load.request_ms_p99);
  THOUSANDTHS(RedisUsP99, load.redis_ms_p99);
  THOUSANDTHS(HttpUsP99, load.http_ms_p99);
  THOUSANDTHS(QueueUs, load.queue_ms);
  if constexpr (io.kWrites) {
    io.at.setOfferedPerS(static_cast<std::uint64_t>(load.offered_per_s));
  } else {
    load.offered_per_s = static_cast<double>(io.at.getOfferedPerS());
  }
  FIELD(Pressed, load.pressed);
  THOUSANDTHS(SyncUs, load.sync_ms);
  FIELD(ClockOffsetMs, load.clock_offset_ms);
  FIELD(Overloaded, load.overloaded);
  FIELD(SlowDisk, load.slow_disk);
  FIELD(SlowLoop, load.slow_loop);
  FIELD(Strained, load.strained);
  FIELD(SlowNetwork, load.slow_network);
  FIELD(Undecided, load.undecided);
  FIELD(UnknownLimits, load.unknown_limits);
  FIELD(WrongTokens, load.wrong_tokens);
  FIELD(Users, load.users);
  FIELD_IF_ANY(UnknownLimit, load.unknown_limit);
  THOUSANDTHS(ServerCpuPermille, load.server.cpu);
  THOUSANDTHS(ServerMemoryPermille, load.server.memory);
  THOUSANDTHS(ServerNetworkPermille, load.server.network);
  THOUSANDTHS(ServerStallsPermille, load.server.stalls);
  THOUSANDTHS(ServerRequestUs, load.server_request_ms);
}

void fields(auto io, Is<node::NodeDigest> auto& digest) {
  STRUCT(Load, digest.load);
  FIELD(Draining, digest.draining);
  FIELD(Leaving, digest.leaving);
  FIELD(Stopping, digest.stopping);
  FIELD(TakesHashSlots, digest.takes_hash_slots);
  FIELD(Replicas, digest.replicas);
  FIELD(Leading, digest.leading);
  LIST_IF_ANY(Leads, digest.leads);
  LIST_IF_ANY(Configs, digest.configs);
  LIST_IF_ANY(Free, digest.free);
  LIST_IF_ANY(LatePeers, digest.late_peers);
  EXPECT(digest.free.size() <= node::NodeDigest::kMaxFreeReports,
         "too many reports of free tokens");
}

// False when there is nothing left to leave out.
static bool shorten(node::NodeDigest& digest) {
  if (!digest.load.unknown_limit.empty()) {
    digest.load.unknown_limit.clear();  // a client chose it, so it must displace nothing
  } else if (!digest.free.empty()) {
    digest.free.pop_back();
  } else if (!digest.leads.empty()) {
    digest.leads.pop_back();
  } else if (!digest.configs.empty()) {
    digest.configs.pop_back();
  } else {
    return false;
  }
  return true;
}

base::Result<base::Bytes> encode(const node::MemberMeta& meta) {
  std::string bytes = encode_root<schema::MemberMeta>(meta, Packing::kPacked);
  if (bytes.size() > gossip::kMetaMax) {
    return base::Error{
        "addresses for clients, region, zone and version are too long together: at most "
        "about 430 bytes"};
  }
  return base::Bytes(std::move(bytes));
}

base::Bytes encode(const node::NodeDigest& digest) {
  std::string bytes = encode_root<schema::NodeDigest>(digest, Packing::kPacked);
  if (bytes.size() > gossip::kDigestMax) {
    node::NodeDigest shorter = digest;
    while (bytes.size() > gossip::kDigestMax && shorten(shorter)) {
      bytes = encode_root<schema::NodeDigest>(shorter, Packing::kPacked);
    }
  }
  return base::Bytes(std::move(bytes));
}

base::Result<node::MemberMeta> decode_meta(std::string_view bytes) {
  return decode_root<schema::MemberMeta, node::MemberMeta>(bytes);
}

base::Result<node::NodeDigest> decode_digest(std::string_view bytes) {
  return decode_root<schema::NodeDigest, node::NodeDigest>(bytes);
}

}  // namespace brigade::wire
