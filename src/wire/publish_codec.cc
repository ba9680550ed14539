#include "wire/publish_codec.h"

#include <cmath>
#include <string>
#include <utility>

#include "gossip/messages.h"
#include "schema/node.capnp.h"
#include "wire/common_fields.h"

namespace brigade::wire {

// Not in an unnamed namespace, because there the templates of envelope.h would not find these.

static void put(EncodeOptions, schema::MemberMeta::Builder to, const node::MemberMeta& meta) {
  to.setRedis(text(meta.redis));
  to.setHttp(text(meta.http));
  to.setEnvoy(text(meta.envoy));
  to.setRegion(text(meta.region));
  to.setZone(text(meta.zone));
  to.setVersion(text(meta.version));
  auto keys = to.initKeys(size_of(meta.keys));
  for (unsigned i = 0; i < keys.size(); ++i) {
    keys.set(i, meta.keys[i]);
  }
  to.setAcceptsPlain(meta.accepts_plain);
  to.setClusterVersion(meta.cluster_version);
}
static void get(schema::MemberMeta::Reader from, node::MemberMeta& meta, Checks& checks) {
  meta.redis = to_text(from.getRedis());
  meta.http = to_text(from.getHttp());
  meta.envoy = to_text(from.getEnvoy());
  meta.region = to_text(from.getRegion());
  meta.zone = to_text(from.getZone());
  meta.version = to_text(from.getVersion());
  const auto keys = from.getKeys();
  meta.keys.resize(checks.items(keys.size()));
  for (unsigned i = 0; i < meta.keys.size(); ++i) {
    meta.keys[i] = keys[i];
  }
  meta.accepts_plain = from.getAcceptsPlain();
  meta.cluster_version = from.getClusterVersion();
}

static void put(EncodeOptions, schema::NodeDigest::Lead::Builder to, const node::LeadReport& lead) {
  to.setShard(lead.shard.value());
  to.setTerm(lead.term);
}
static void get(schema::NodeDigest::Lead::Reader from, node::LeadReport& lead, Checks&) {
  lead = {.shard = base::ShardId(from.getShard()), .term = from.getTerm()};
}

static void put(EncodeOptions options, schema::NodeDigest::Free::Builder to,
                const node::FreeReport& free) {
  to.setLimit(free.limit);
  put(options, to.initOwn(), free.own);
}
static void get(schema::NodeDigest::Free::Reader from, node::FreeReport& free, Checks& checks) {
  free.limit = from.getLimit();
  get(from.getOwn(), free.own, checks);
}

// Rounded: nobody acts on less than a thousandth.
static std::uint64_t thousandths(double value) {
  return static_cast<std::uint64_t>(std::llround(value * 1000));
}
static double from_thousandths(std::uint64_t value) {
  return static_cast<double>(value) / 1000;
}
static void put(EncodeOptions, schema::NodeDigest::Load::Builder to, const node::LoadReport& load) {
  to.setCpuPermille(static_cast<std::uint32_t>(thousandths(load.cpu)));
  to.setMemoryBytes(load.memory_bytes);
  to.setMemoryLimitBytes(load.memory_limit_bytes);
  to.setNetInBps(load.net_in_bps);
  to.setNetOutBps(load.net_out_bps);
  to.setRequestUsP99(thousandths(load.request_ms_p99));
  to.setRedisUsP99(thousandths(load.redis_ms_p99));
  to.setHttpUsP99(thousandths(load.http_ms_p99));
  to.setQueueUs(thousandths(load.queue_ms));
  to.setOfferedPerS(static_cast<std::uint64_t>(load.offered_per_s));
  to.setPressed(load.pressed);
  to.setSyncUs(thousandths(load.sync_ms));
  to.setClockOffsetMs(load.clock_offset_ms);
  to.setOverloaded(load.overloaded);
  to.setSlowDisk(load.slow_disk);
  to.setSlowLoop(load.slow_loop);
}
static void get(schema::NodeDigest::Load::Reader from, node::LoadReport& load, Checks&) {
  load = {.cpu = from_thousandths(from.getCpuPermille()),
          .memory_bytes = from.getMemoryBytes(),
          .memory_limit_bytes = from.getMemoryLimitBytes(),
          .net_in_bps = from.getNetInBps(),
          .net_out_bps = from.getNetOutBps(),
          .request_ms_p99 = from_thousandths(from.getRequestUsP99()),
          .redis_ms_p99 = from_thousandths(from.getRedisUsP99()),
          .http_ms_p99 = from_thousandths(from.getHttpUsP99()),
          .queue_ms = from_thousandths(from.getQueueUs()),
          .offered_per_s = static_cast<double>(from.getOfferedPerS()),
          .pressed = from.getPressed(),
          .sync_ms = from_thousandths(from.getSyncUs()),
          .clock_offset_ms = from.getClockOffsetMs(),
          .overloaded = from.getOverloaded(),
          .slow_disk = from.getSlowDisk(),
          .slow_loop = from.getSlowLoop()};
}

static void put(EncodeOptions options, schema::NodeDigest::Builder to,
                const node::NodeDigest& digest) {
  put(options, to.initLoad(), digest.load);
  to.setDraining(digest.draining);
  to.setLeaving(digest.leaving);
  to.setTakesHashSlots(digest.takes_hash_slots);
  to.setReplicas(digest.replicas);
  to.setLeading(digest.leading);
  if (!digest.leads.empty()) {
    put_each(options, to.initLeads(size_of(digest.leads)), digest.leads);
  }
  if (!digest.configs.empty()) {
    put_ids(to.initConfigs(size_of(digest.configs)), digest.configs);
  }
  if (!digest.free.empty()) {
    put_each(options, to.initFree(size_of(digest.free)), digest.free);
  }
}
static void get(schema::NodeDigest::Reader from, node::NodeDigest& digest, Checks& checks) {
  get(from.getLoad(), digest.load, checks);
  digest.draining = from.getDraining();
  digest.leaving = from.getLeaving();
  digest.takes_hash_slots = from.getTakesHashSlots();
  digest.replicas = from.getReplicas();
  digest.leading = from.getLeading();
  get_each(from.getLeads(), digest.leads, checks);
  get_ids(from.getConfigs(), digest.configs, checks);
  get_each(from.getFree(), digest.free, checks);
  checks.expect(digest.free.size() <= node::NodeDigest::kMaxFreeReports,
                "too many reports of free tokens");
}

// False when there is nothing left to leave out.
static bool shorten(node::NodeDigest& digest) {
  if (!digest.free.empty()) {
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
