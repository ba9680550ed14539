#include <cstddef>
#include <string>
#include <string_view>

#include <protozero/pbf_writer.hpp>

#include "base/packed_pairs.h"
#include "fuzz/corpus.h"
#include "wire/gossip_codec.h"
#include "wire/peer_codec.h"
#include "wire/store_codec.h"

namespace brigade::fuzz {
namespace {

constexpr std::size_t kKiB = 1024;
constexpr std::size_t kMiB = 1024 * kKiB;

// As many items between the head and the tail as fit into `size` bytes. The first '#' of an item
// becomes its number.
std::string filled(std::size_t size, std::string_view head, std::string_view item,
                   std::string_view tail = {}) {
  const std::size_t mark = item.find('#');
  std::string all(head);
  for (std::size_t number = 0;; ++number) {
    std::string one(item);
    if (mark != std::string_view::npos) {
      one.replace(mark, 1, std::to_string(number));
    }
    if (all.size() + one.size() + tail.size() > size) {
      return all.append(tail);
    }
    all += one;
  }
}

std::string posted(const std::string& path, const std::string& body) {
  return "POST " + path + " HTTP/1.1\r\nContent-Length: " + std::to_string(body.size()) +
         "\r\n\r\n" + body;
}

std::string field(protozero::pbf_tag_type tag, const std::string& bytes) {
  std::string out;
  protozero::pbf_writer(out).add_bytes(tag, bytes);
  return out;
}

void long_requests(const std::string& root) {
  Corpus resp(root, "resp");
  resp.add(filled(256 * kKiB, "7", "PING\r\n"));
  std::string report = "7*8194\r\n$14\r\nBRIGADE.REPORT\r\n$1\r\na\r\n";
  for (int i = 0; i < 4096; ++i) {
    report += "$2\r\nok\r\n$48\r\n" + std::string(48, '0') + "\r\n";
  }
  resp.add(report);

  Corpus http(root, "http");
  http.add("7" + posted("/v1/acquire", filled(kMiB, R"({"all":[)", "{},", "{}]}")));
  http.add("7" + posted("/v1/settle",
                        filled(kMiB, "{", R"("a-long-name-of-a-field-#":1,)", R"("a":1})")));
  http.add("7" + posted("/v1/acquire", filled(kMiB, R"({"limit":"a","wait_ms":")", "0s", R"("})")));
  http.add(filled(kMiB, R"(7{"per":"key","rate":"1/s","burst":1,"match":[)",
                  R"({"prefix":"a-client-#","exempt":true},)", R"({"prefix":"a","rate":0}]})"));
  http.add(filled(kMiB, filled(16 * kKiB, "7GET /v1/check/web&by=", "x,", " HTTP/1.1\r\n"), "a:\n",
                  "\n"));
  http.add(filled(16 * kKiB, "7GET /v1/bans?", "a=#&", " HTTP/1.1\r\n\r\n"));

  Corpus envoy(root, "envoy");
  const std::string entry = field(1, field(1, "k") + field(2, std::string(503, 'v')));
  envoy.add(
      filled(4 * kMiB, std::string("\0\7", 2) + field(1, "d"), field(2, filled(4096, "", entry))));
  envoy.add(filled(4 * kMiB, "\5\7" + field(1, "d"), field(2, field(1, entry) + "\x18\1")));
  envoy.add("\2\7" + posted("/json", filled(4 * kMiB, R"({"descriptors":[)", "{},", "{}]}")));
  const std::string json_entry = R"({"key":"k","value":")" + std::string(500, 'v') + R"("},)";
  envoy.add("\2\7" +
            posted("/json", filled(4 * kMiB, R"({"domain":"d","descriptors":[{"entries":[)",
                                   json_entry, "{}]}]}")));
}

// The longest seed of each kind of file is JSON: under the sanitizers, yaml-cpp would take minutes.
void long_files(const std::string& root) {
  const std::string limit = "limits:\n- name: a\n  per: key\n  rate: 1/s\n  burst: 1\n";
  Corpus limits(root, "limits");
  limits.add(filled(64 * kMiB, "{",
                    R"("x-#":)" + filled(4 * kKiB, "[", R"("a-short-text-#",)", "0],"),
                    R"("limits":[]})"));
  limits.add(filled(400 * kKiB, "limits:\n", "- {name: limit-#, rate: 1/s, burst: 1}\n"));
  limits.add(filled(kMiB, limit + "  plans: {p: {rate: 0}}\n  keys:\n", "    key-#: p\n"));
  limits.add(filled(kMiB, limit + "  match:\n", "  - {prefix: a-client-#, exempt: true}\n"));
  limits.add(filled(64 * kKiB, "x-a: &a {nmae: a}\nlimits: [", "*a,", "*a]"));

  Corpus users(root, "users");
  users.add(filled(
      16 * kMiB, R"({"users":[)",
      R"({"name":"user-#","may":"read","secrets":"sha256:)" + std::string(64, 'a') + R"("},)",
      "{}]}"));
  users.add(filled(kMiB, "users:\n- name: a\n  keys:\n", "  - key-#\n"));

  Corpus rules(root, "rules");
  rules.add(filled(16 * kMiB, R"({"domain":"d","descriptors":[)",
                   R"({"key":"k","value":"#)" + std::string(150, 'v') + R"(*"},)",
                   R"({"key":"k"}]})"));
  rules.add(filled(kMiB, "domain: d\ndescriptors:\n", "- {key: k, value: 'v#*'}\n"));

  Corpus config(root, "config");
  config.add(filled(kMiB, "", "name-#=1\n"));
  config.add(filled(kMiB, "seed=[", "\"a\\\"#\",\n", "]"));
  Corpus(root, "sealed").add(filled(64 * kKiB, "0", "\nallow plain"));
  Corpus(root, "plans").add(filled(kMiB, "key,plan\n", "#,a\n"));
  Corpus webhook(root, "webhook");
  webhook.add(filled(kMiB, "HTTP/1.1 200 OK\r\n", "a#: b\r\n", "\r\n"));
  webhook.add(filled(kMiB, "HTTP/1.1 200 OK\r\nTransfer-Encoding: chunked\r\n\r\n", "1\r\na\r\n"));
  webhook.add(filled(kMiB, "", "host-#.test,"));
  Corpus(root, "values").add(filled(4 * kMiB, "", "1s"));
  Corpus(root, "addresses").add(filled(kMiB, "10.1.2.3", "\n10.1.0.0/16"));
}

// These have no bound of their own, but for a line of a trace, which may have 1 MiB.
void long_texts(const std::string& root) {
  Corpus(root, "kernel").add(filled(kMiB, "Cpus_allowed_list:\t", "#,", "0\n"));
  Corpus trace(root, "trace");
  trace.add(filled(4 * kMiB, "t_s,key\n", "#,a\n"));
  trace.add(filled(kMiB, "", "c#,", "t\n"));
  trace.add(filled(kMiB, R"({"ts":1,"a":[)", "{},", "{}]}\n"));
}

void long_messages(const std::string& root) {
  constexpr std::size_t kItems = std::size_t{1} << 17U;  // of one list
  const wire::StoreCodec codec;
  node::Configure drop;
  drop.dropped.assign(kItems, std::string(495, 'a'));  // almost a frame of 64 MiB
  Corpus(root, "storage").add('\3' + codec.encode(node::Command(drop)));
  const node::PeerMessage proposal = node::ProposeRequest{.shard = {}, .command = drop};
  Corpus(root, "peer").add(std::string("\0\0\xff\xff", 4) + wire::encode(proposal));

  gossip::SyncRequest sync;
  for (std::uint64_t id = 1; id <= gossip::kMembersMax; ++id) {
    sync.members.push_back({.id = base::NodeId(id),
                            .name = "n" + std::to_string(id),
                            .address = "10.0.0.1:7420",
                            .meta = base::Bytes(std::string(400, 'm'))});
  }
  Corpus(root, "gossip")
      .add('\1' + wire::encode(gossip::StreamMessage{.from = base::NodeId(1), .body = sync}));

  node::BackupPage page;
  while (codec.encode_page(page).size() < kMiB - 64 * kKiB) {
    for (int i = 0; i < 500; ++i) {
      page.ids.push_back({.id = {.high = 1, .low = page.ids.size()}});
    }
  }
  Corpus(root, "backup").add(codec.encode_page(page));

  std::string entry;
  base::append_pair(entry, "u", "");
  Corpus(root, "legacy").add(filled(kMiB, "", entry));
}

}  // namespace

void write_long_seeds(const std::string& root) {
  long_requests(root);
  long_files(root);
  long_texts(root);
  long_messages(root);
}

}  // namespace brigade::fuzz
