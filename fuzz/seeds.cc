// Writes the first inputs of every fuzzer: FOLDER/TARGET/NUMBER.
#include <cstdio>
#include <string>

#include <protozero/pbf_writer.hpp>

#include "base/endian.h"
#include "base/packed_pairs.h"
#include "envoy/json_messages.h"
#include "fuzz/corpus.h"
#include "node/types/replica_id.h"
#include "storage/layout.h"
#include "tests/envoy/grpc_client.h"
#include "tests/legacy/old_stores.h"
#include "tests/wire/samples.h"
#include "wire/backup_file.h"
#include "wire/bootstrap_codec.h"
#include "wire/gossip_codec.h"
#include "wire/peer_codec.h"
#include "wire/store_codec.h"

using namespace brigade;
using fuzz::Corpus;

namespace {

constexpr const char* kLimitWithPlans =
    "limits:\n- {name: a, per: key, rate: 1/s, burst: 1, plans: {p: {rate: 0}}, keys: {k: p},\n"
    "  match: [{range: '::1', exempt: true}, {prefix: t, plan: p}], match_part: 2}\n";

std::string spoken(std::uint8_t from, const std::string& frame) {
  std::string out(1, static_cast<char>(from));
  out.push_back(20);
  base::append_le(out, static_cast<std::uint16_t>(frame.size()));
  return out + frame;
}

void peers(Corpus corpus) {
  std::string all;
  for (std::size_t kind = 0; kind < std::variant_size_v<node::PeerMessage>; ++kind) {
    wire::Sampler sampler(kind);
    const auto message = sampler.make_alternative<node::PeerMessage>(kind);
    corpus.add(spoken(0, wire::encode(message)));
    all += spoken(1, wire::encode(message));
  }
  for (std::size_t kind = 0; kind < std::variant_size_v<raft::Body>; ++kind) {
    wire::Sampler sampler(100 + kind);
    wire::ShardMessage message{.shard = base::ShardId(0), .message = {}};
    message.message.from = node::replica_id(base::NodeId(2), 0);
    message.message.to = node::replica_id(base::NodeId(1), 0);
    message.message.term = raft::Term(2);
    message.message.body = sampler.make_alternative<raft::Body>(kind);
    corpus.add(spoken(0, wire::encode(message)));
    all += spoken(0, wire::encode(message));
  }
  corpus.add(all);
}

void memberships(Corpus corpus) {
  for (std::uint64_t seed = 0; seed < 10; ++seed) {
    wire::Sampler sampler(seed);
    gossip::Datagram datagram;
    datagram.body = sampler.make_alternative<decltype(datagram.body)>(
        seed % std::variant_size_v<decltype(datagram.body)>);
    corpus.add('\0' + wire::encode(datagram));
    corpus.add('\1' + wire::encode(sampler.make<gossip::StreamMessage>()));
    corpus.add('\2' + wire::encode(sampler.make<gossip::BootstrapMessage>()));
    corpus.add('\3' + wire::encode(sampler.make<gossip::InitialCluster>()));
  }
}

void storage_values(Corpus corpus) {
  const wire::StoreCodec codec;
  for (std::size_t kind = 0; kind < std::variant_size_v<node::Command>; ++kind) {
    wire::Sampler sampler(200 + kind);
    corpus.add('\3' + codec.encode(sampler.make_alternative<node::Command>(kind)));
  }
  for (std::size_t kind = 0; kind < std::variant_size_v<node::StateRecord>; ++kind) {
    wire::Sampler sampler(300 + kind);
    corpus.add('\4' + codec.encode(sampler.make_alternative<node::StateRecord>(kind)));
  }
  corpus.add(std::string(1, '\2') + storage::encode(raft::HardState{}));
  corpus.add(std::string(1, '\1') + storage::encode(storage::SnapshotMark{}));
}

// What an xDS server sends: one domain with one rule.
std::string discovery_response() {
  std::string limit;
  protozero::pbf_writer(limit).add_enum(1, 2);
  protozero::pbf_writer(limit).add_uint32(2, 5);
  std::string rule;
  protozero::pbf_writer(rule).add_string(1, "k");
  protozero::pbf_writer(rule).add_message(3, limit);
  std::string rules;
  protozero::pbf_writer(rules).add_string(2, "d");
  protozero::pbf_writer(rules).add_message(3, rule);
  std::string any;
  protozero::pbf_writer(any).add_string(
      1, "type.googleapis.com/ratelimit.config.ratelimit.v3.RateLimitConfig");
  protozero::pbf_writer(any).add_message(2, rules);
  std::string response;
  protozero::pbf_writer(response).add_string(1, "1");
  protozero::pbf_writer(response).add_message(2, any);
  protozero::pbf_writer(response).add_string(5, "n");
  return response;
}

// What an Envoy reports of one bucket.
std::string quota_report() {
  std::string entry;
  protozero::pbf_writer(entry).add_string(1, "k");
  protozero::pbf_writer(entry).add_string(2, "v");
  std::string bucket;
  protozero::pbf_writer(bucket).add_message(1, entry);
  std::string usage;
  protozero::pbf_writer(usage).add_message(1, bucket);
  protozero::pbf_writer(usage).add_uint64(3, 5);
  std::string report;
  protozero::pbf_writer(report).add_string(1, "d");
  protozero::pbf_writer(report).add_message(2, usage);
  return report;
}

void settings(const std::string& root) {
  Corpus values(root, "values");
  for (const char* value : {"1.5k requests per 1h30m", "1,000,000 rps", "512 MiB", "85%", "010"}) {
    values.add(value);
  }
  Corpus webhook(root, "webhook");
  for (const char* text : {"http://a:b%40@proxy.test:3128/hook?a=1", "*.b.test:443, 10.0.0.0/8",
                           "HTTP/1.1 429 No\r\nRetry-After: 30\r\nContent-Length: 1\r\n\r\na"}) {
    webhook.add(text);
  }
  Corpus addresses(root, "addresses");
  for (const char* key :
       {"10.1.2.3", "::ffff:10.1.2.3", "[fe80::1%a]", "2001:db8::/64", "1:a3:::1"}) {
    addresses.add(std::string(key) + "\n10.0.0.0/8\n10.1.0.0/16\n2001:db8::/32\n::/0");
  }
  Corpus config(root, "config");
  config.add("# a\nname = \"a\\\"#\" ; b\nseed=[\n 'a:1', # c\n b:2\n]\npeer=[::1]:1\ninsecure\n");
}

void rate_limits(const std::string& root) {
  const std::string ask =
      R"({"domain":"d","hitsAddend":2,"descriptors":[{"entries":[{"key":"k","value":"v"}],)"
      R"("limit":{"requestsPerUnit":5,"unit":"HOUR","unitMultiplier":2}},{"hitsAddend":0}]})";
  const std::string message = std::move(envoy::rate_limit_request_of_json(ask)).value();
  envoy::GrpcClient client;
  client.call("/envoy.service.ratelimit.v3.RateLimitService/ShouldRateLimit",
              envoy::framed(message), {{"grpc-timeout", "20m"}});
  client.call("/grpc.health.v1.Health/Check", envoy::framed(""));
  client.reset(client.call("/grpc.health.v1.Health/Watch", envoy::framed("")));
  Corpus envoy(root, "envoy");
  envoy.add(std::string("\0\7", 2) + message);
  envoy.add(std::string("\0\7", 2) + ask);
  envoy.add("\1\7" + client.take_output());
  envoy.add("\2\7POST /json HTTP/1.1\r\nContent-Length: " + std::to_string(ask.size()) +
            "\r\n\r\n" + ask + "GET /healthcheck HTTP/1.1\r\n\r\n");
  envoy.add("\3\7" + discovery_response());
  envoy.add("\5\7" + quota_report());
  Corpus rules(root, "rules");
  rules.add(
      "domain: d\ndescriptors:\n  - key: a\n    value: 'b*'\n    share_threshold: true\n"
      "    metadata: {brigade: {burst: 5}}\n    shadow_mode: true\n    rate_limit:\n"
      "      {unit: minute, unit_multiplier: 2, requests_per_unit: 5, name: n, "
      "replaces: [{name: m}]}\n    descriptors:\n      - {key: c, rate_limit: {unlimited: "
      "true}}\n");
}

// Records and log entries that release b7c2029 wrote, in pieces that the fuzzer reads whole.
void old_replicas(Corpus corpus) {
  constexpr std::size_t kPieceBytes = 6000;
  for (const auto& [shard, group] : legacy::test::OldDirectory("history/n1").contents().groups) {
    std::string limits;
    std::string piece;
    const auto add = [&](const char* kind, std::string_view bytes) {
      base::append_pair(piece, kind, bytes);
      if (piece.size() > kPieceBytes) {
        corpus.add(std::exchange(piece, limits));
      }
    };
    for (const storage::Record& record : group.records) {
      if (record.key.front() == 'a' || record.key.front() == 'c') {
        base::append_pair(limits, "r", record.value);
      }
      add("r", record.value);
    }
    for (const raft::Entry& entry : group.raft.entries) {
      add(piece.size() < kPieceBytes - 500 ? "c" : "u", entry.data.view());
    }
  }
}

void requests(const std::string& root) {
  Corpus resp(root, "resp");
  for (const char* command :
       {"CL.THROTTLE a 1 1 9 3 BAN 1 9 9\r\n", "*1\r\n$4\r\nPING\r\n", "HELLO 3\r\nINFO\r\n",
        "*5\r\n$11\r\nCL.THROTTLE\r\n$1\r\na\r\n$2\r\n15\r\n$2\r\n30\r\n$2\r\n60\r\n",
        "BRIGADE.ACQUIRE api KEY k COST 2.5 WAIT 10 PRIORITY c RESERVE ID i REASON\r\n",
        "BRIGADE.ACQUIREALL a AND b EACH ROUTE /a QUEUED 1 STAMPED -2 BUSY 3\r\n",
        "BRIGADE.ACQUIREALL a KEY OPTIONAL AND b KEY k SECRET EACH OPTIONAL\r\n",
        "BRIGADE.TAG 1 BRIGADE.ACQUIRE a AGE 2 HELD TERMS\r\nCLIENT TAGS\r\n",
        "BRIGADE.HOLD 2 BRIGADE.ACQUIREALL a AND b EACH WAIT 9\r\nBRIGADE.CANCEL 2\r\n",
        "BRIGADE.REPORT a ROUTES ok 1 2 /a left 3 4 /b\r\n",
        "BRIGADE.SETTLE 1-2-3 4 OUTCOME ok\r\nBRIGADE.PEEK api\r\nQUIT\r\n"}) {
    resp.add("7" + std::string(command));
  }
  Corpus http(root, "http");
  for (const char* request :
       {"GET /metrics HTTP/1.1\r\nHost: x\r\n\r\nHEAD /healthz HTTP/1.0\r\n\r\n",
        "POST /v1/acquire HTTP/1.1\r\nContent-Length: 45\r\n\r\n"
        R"({"limit":"a","key":"k","cost":1,"wait_ms":20})",
        "POST /v1/acquire HTTP/1.1\r\nTransfer-Encoding: chunked\r\n\r\nf\r\n"
        R"({"limit":"api"})"
        "\r\n0\r\n\r\n",
        "GET /v1/check/web,api?by=X-Api-Key,address&cost=2&refuse=403 HTTP/1.1\r\nX-Api-Key: a\r\n"
        "X-Forwarded-For: 1.2.3.4, 2001:db8::1\r\nX-Forwarded-Uri: /?by=x\r\n\r\n",
        "GET /v1/done/web&id=7&status=503&outcome=ok&seconds=0.1&route=a HTTP/1.1\r\n\r\n",
        "QUERY http://n1/v1/check/web&by=Cookie&priority=b&route=a/a?b HTTP/1.0\r\nCookie: a  b\r\n"
        "Connection: keep-alive\r\n\r\nGET /v1/check/web HTTP/1.1\r\nContent-Length: 1\r\n\r\nx",
        "by=X-Api-Key&cost=0\nshop\nshop\na\n[::1]:80\n",
        "PUT /v1/limits?prune=true HTTP/1.1\r\nExpect: 100-continue\r\nContent-Length: 10\r\n\r\n"
        "limits: []"}) {
    http.add("7" + std::string(request));
  }
  http.add(R"(0{"all":[{"limit":"a","key":"k","cost":"1k"},{"limit":"b","wait_ms":"1s"}]})");
  http.add(
      R"(2{"limit":"a","outcomes":[{"outcome":"ok","latency_ms":1.5,"route":"a","age_ms":2}]})");
  http.add(R"(0{"limit":"a","route":"GET /","queued_ms":1,"stamped_ms":-2,"busy_ms":3})");
}

void texts(const std::string& root) {
  Corpus limits(root, "limits");
  limits.add(
      "limits:\n  - name: a\n    rate: 90/30s\n    burst: 2000\n    per: key\n"
      "    bucket: {min: 0, max: 5, threshold_high: .85, growth: 1.5}\n"
      "    lend: {enabled: true, reserve: 0}\n    fairness: maxmin\n"
      "    priorities: {batch: .2}\n    queue: {max_wait: 5s, max_waiting: 10}\n"
      "    shadow: true\n    max_keys: 7\n"
      "  - {name: b, rate: 1/s, burst: 1, mode: strict}\n");
  limits.add(
      "x-a: &a {name: a, window: day, burst: 1,000,000}\nlimits: [*a]\n---\n"
      "limits:\n- {<<: *a, name: b, per: key, keys: {\"\\ud83d\\ude00\\_\": {burst: 1k}}}\n");
  limits.add(kLimitWithPlans);
  limits.add(R"({"limits": [{"name": "a", "in_flight": 5, "adapt": {"min": 1.0}, "hold": null}]})");
  limits.add("limits: [{name: a, burst: 5, window: week, time_zone: Asia/Tokyo, starts_on: sun}]");
  Corpus users(root, "users");
  const std::string secret = "sha256:" + std::string(64, 'a');
  users.add("anonymous: [metrics]\nusers:\n  - name: a\n    secrets: [\"" + secret +
            "\"]\n    may: [decide, read]\n    limits: [\"b/*\", c]\n    keys: [d]\n"
            "  - {name: e, secrets: [], may: [operate]}\n");
  Corpus trace(root, "trace");
  trace.add("t_s,key,cost\n0,a,1\n0.5,\"b\"\"c\",2.5\n");
  trace.add("1.5\n2\n");
  trace.add("host - - [01/Jul/1995:00:00:01 -0400] \"GET / HTTP/1.0\" 200 6245\n");
  trace.add("Title\nDate;Time;Value\n25.12.2026;21:00;1.200,5\n25.12.2026;21:01;\"2\n\"\n");
  trace.add("{\"ts\":1798232400500,\"request\":{\"remote_ip\":[\"[::1]:5\"]},\"value\":1}\n");
  trace.add("[2026-12-25T21:00:00.3Z] \"GET / HTTP/2\" 200 - 0 5 3 2 \"10.0.0.1\" \"a\" \"b\"\n");
  trace.add("lb[7]: ::1:5 [25/Dec/2026:21:00:00.6] a b/c 0/0/1/2/3 200 5 \"GET / HTTP/1.1\"\n");
  trace.add("time=\"Dec 25, 2026 9:00 PM\" ip=10.0.0.1:5 cost=1e3\n");
  Corpus kernel(root, "kernel");
  kernel.add("7 (a) b) S 1 7 7 0 -1 4194304 9 0 0 0 3 2 1 1 20 0 4 0 555 1 1\n");
  kernel.add("some avg10=1.50 avg60=0.00 avg300=0.00 total=12\nfull avg10=0.00 total=3\n");
  kernel.add("cpu  1 2 3 4 5 6 7 8 9 10\nMemTotal: 5 kB\nCpus_allowed_list:\t0-3,8\n");
  kernel.add("Inter-|\n face |\n eth0: 1 2 0 0 0 0 0 0 3 4 0 0 0 0 0 0\n");
  kernel.add("4:cpu,cpuacct:/a\n0::/b\n");
  Corpus sealed(root, "sealed");
  sealed.add(
      "0# keys\nbrigade-key c94bd5a8 2027-01-04 AAECAwQFBgcICQoLDA0ODxAREhMUFRYXGBkaGxwdHh8\n"
      "allow plain\n");
  sealed.add("1BGS1" + std::string(60, 'x'));
  sealed.add("2" + std::string(70, '\0'));
}

void plan_files(Corpus plans) {
  plans.add("key,plan,starts_on,time_zone\nacme,gold,17,Europe/Berlin\n\"a\n\"\"b\",free,,\n");
  plans.add("Title\n\nPlan;Key;Only In;Encoded Key\r\ngold;=\"01\";calls;\r\ngold;;;%ff%0a\r\n");
}

void backups(Corpus corpus) {
  bucket::LimitSpec limit;
  limit.name = "a";
  limit.per_key = true;
  limit.window = bucket::Window::kMonth;
  limit.set_quota(base::Tokens::whole(1000));
  const node::LedgerId id{.limit = "a", .key = {.high = 1, .low = 2}};
  const bucket::Spent spent{.spent = base::Tokens::whole(600), .owed = base::Tokens::whole(1)};
  const node::SavedBuckets saved{
      .limit = "a",
      .per_key = true,
      .terms = {.rate = {}, .size = limit.burst},
      .window = limit.window,
      .buckets = {.fresh = spent, .keys = {{.key = id.key, .spent = spent}}}};
  node::BackupPage page{.limits = {limit}, .buckets = {saved}, .ids = {{.id = id.key}}};
  corpus.add(wire::StoreCodec().encode_page(page));
  const bucket::KeyTerms terms{.rate = limit.declared, .burst = base::Tokens::whole(5)};
  page.keys.push_back({.id = id, .key = "k", .declared = terms});
  page.overrides.push_back({.limit = "a", .rule = {.pin = base::Tokens::whole(1)}});
  page.buckets.front().own_terms = true;
  const std::string encoded = wire::StoreCodec().encode_page(page);
  corpus.add(encoded);
  wire::BackupWriter writer;
  const std::string start = wire::BackupWriter::start() + writer.page(encoded);
  corpus.add(start + writer.end());
}

}  // namespace

int main(int argc, char** argv) {
  if (argc != 3) {
    std::fprintf(stderr, "usage: fuzz_seeds FOLDER FOLDER_OF_LONG_SEEDS\n");
    return 2;
  }
  const std::string root = argv[1];
  peers(Corpus(root, "peer"));
  backups(Corpus(root, "backup"));
  plan_files(Corpus(root, "plans"));
  memberships(Corpus(root, "gossip"));
  storage_values(Corpus(root, "storage"));
  old_replicas(Corpus(root, "legacy"));
  requests(root);
  texts(root);
  rate_limits(root);
  settings(root);
  fuzz::write_long_seeds(argv[2]);
  return 0;
}
