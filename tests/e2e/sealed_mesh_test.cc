// Meshes and gossip sockets with keys, over real loopback sockets.
#include <algorithm>
#include <csignal>

#include <asio/write.hpp>

#include "net/gossip_socket.h"
#include "tests/e2e/io_loop.h"
#include "tests/e2e/mesh_station.h"
#include "tests/secure/samples.h"

namespace brigade::sealed_mesh_test {

using namespace brigade;
using namespace brigade::net;
using namespace brigade::mesh_station;
using secure::KeyId;
using secure::KeyRing;
using secure::sample_key;

namespace {

const secure::Key kNew = sample_key(0);
const secure::Key kOld = sample_key(100);
const secure::Key kOther = sample_key(50);

bool is_up(const Station& from, const Station& to) {
  return from.mesh->is_connected(to.self);
}

// As when each has heard what the other says of itself.
void exchange_lists(Station& a, Station& b) {
  a.keys->learn(b.address, b.keys->ring()->ids());
  b.keys->learn(a.address, a.keys->ring()->ids());
  a.mesh->keys_changed();
  b.mesh->keys_changed();
}

struct File {
  const char* name;
  std::vector<secure::Key> keys;
  bool allow_plain = false;
};

// What nodes can have. Files that are empty or damaged are refused when they are read
// (tests/secure/key_ring_test.cc), and what a node had before stays in force (tests/e2e/keys).
const std::vector<File> kFiles{{"none", {}},
                               {"new, or pruned", {kNew}},
                               {"old", {kOld}},
                               {"new, old", {kNew, kOld}},
                               {"old, new", {kOld, kNew}},
                               {"another cluster's", {kOther}},
                               {"new, allow plain", {kNew}, true},
                               {"new, old, allow plain", {kNew, kOld}, true},
                               {"another cluster's, allow plain", {kOther}, true}};

KeyRing ring_of(const File& file) {
  return {.keys = file.keys, .allow_plain = file.allow_plain};
}

// What both say when the node `name` connects to the other one; empty: nothing is wrong.
std::string problem(const KeyRing& from, const std::string& name, const std::string& address,
                    const KeyRing& to, const std::string& other) {
  const bool common = std::any_of(from.keys.begin(), from.keys.end(), [&](const secure::Key& key) {
    return to.find(key.id) != nullptr;
  });
  const bool plain =
      (from.keys.empty() || to.keys.empty()) && from.accepts_plain() && to.accepts_plain();
  if (common || plain) {
    return "";
  }
  if (from.keys.empty()) {
    return name + " (" + address + ") speaks in the clear, " + other + " does not: start " + name +
           " with the same --keys file, or put \"allow plain\" into the file of " + other +
           " while the cluster moves over";
  }
  const std::string offers = "127.0.0.1 offers key " + secure::text(from.keys[0].id) + ", ";
  if (to.keys.empty()) {
    return offers + other + " has none: start " + other + " with the same --keys file";
  }
  return offers + "which " + other + " does not have (it has " + secure::text(to.ids()) +
         "): give both the same --keys file, or a guest the one that `brigade keys guest` writes "
         "from it";
}

bool says(const Station& station, const std::string& sentence) {
  return std::find(station.key_problems.begin(), station.key_problems.end(), sentence) !=
         station.key_problems.end();
}

struct Network {
  Network() { std::signal(SIGPIPE, SIG_IGN); }
  asio::io_context io;
  Station a{io, 1};
  Station b{io, 2};
};

}  // namespace

TEST_SUITE("e2e/sealed") {
  TEST_CASE("nodes with a common key talk under it, whatever the size") {
    Network net;
    net.a.keys->replace({.keys = {kNew, kOld}});
    net.b.keys->replace({.keys = {kOld}});
    acquaint(net.a, net.b);
    for (int i = 0; i < 100; ++i) {
      CHECK(net.a.mesh->send(id(2), std::to_string(i), Lane::kUrgent));
    }
    net.a.mesh->send(id(2), std::string(std::size_t{60} << 20, 's'), Lane::kBulk);
    net.b.mesh->send(id(1), std::string(100'000, 'b'), Lane::kUrgent);
    REQUIRE(run_until(net.io, [&] { return net.b.frames.size() == 101 && !net.a.frames.empty(); }));
    for (int i = 0; i < 100; ++i) {
      CHECK(net.b.frames[static_cast<std::size_t>(i)].second == std::to_string(i));
    }
    CHECK(net.b.frames.back() == std::pair(id(1), std::string("s")));
    CHECK(net.a.mesh->key_of(id(2)) == kOld.id);
    CHECK(net.b.mesh->key_of(id(1)) == kOld.id);
    CHECK(net.a.mesh->plain_connections() + net.b.mesh->plain_connections() == 0);
    std::optional<std::string> answer;
    net.b.mesh->ask(net.a.address, "who?", base::seconds(60),
                    [&](const base::Result<Exchanged>& result) { answer = result->answer; });
    REQUIRE(run_until(net.io, [&] { return answer.has_value(); }));
    CHECK(answer == "answer to who?");
  }

  TEST_CASE("every pair of keys files connects, or both ends say what is wrong") {
    for (const File& one : kFiles) {
      for (const File& other : kFiles) {
        CAPTURE(one.name);
        CAPTURE(other.name);
        const KeyRing a = ring_of(one);
        const KeyRing b = ring_of(other);
        Network net;
        net.a.keys->replace(a);
        net.b.keys->replace(b);
        acquaint(net.a, net.b);
        const std::string there = problem(a, "n1", net.a.address, b, "n2");
        const std::string back = problem(b, "n2", net.b.address, a, "n1");
        REQUIRE(there.empty() == back.empty());
        if (there.empty()) {
          REQUIRE(run_until(net.io, [&] { return is_up(net.a, net.b) && is_up(net.b, net.a); }));
          CHECK((net.a.mesh->key_of(id(2)) == KeyId()) == (a.keys.empty() || b.keys.empty()));
          continue;
        }
        CAPTURE(there);
        CAPTURE(back);
        CHECK(run_until(net.io, [&] { return net.a.was_told(there) && net.b.was_told(back); }));
        for (const Station* station : {&net.a, &net.b}) {
          CHECK(says(*station, there));
          CHECK(says(*station, back));
          CHECK(station->up.empty());
        }
      }
    }
  }

  TEST_CASE("a new key is used as soon as both have it, and one that is gone never again") {
    Network net;
    net.a.keys->replace({.keys = {kOld}});
    net.b.keys->replace({.keys = {kOld}});
    acquaint(net.a, net.b);
    exchange_lists(net.a, net.b);
    const auto both_use = [&](KeyId key) {
      return run_until(net.io, [&] {
        return net.a.mesh->key_of(id(2)) == key && net.b.mesh->key_of(id(1)) == key;
      });
    };
    REQUIRE(both_use(kOld.id));
    net.a.keys->replace({.keys = {kNew, kOld}});
    exchange_lists(net.a, net.b);
    run_for(net.io, std::chrono::milliseconds(50));
    REQUIRE(both_use(kOld.id));
    CHECK(net.a.up.size() == 1);  // nothing to change yet
    net.b.keys->replace({.keys = {kNew, kOld}});
    net.a.mesh->send(id(2), "before", Lane::kUrgent);
    exchange_lists(net.a, net.b);
    net.a.mesh->send(id(2), "meanwhile", Lane::kUrgent);
    REQUIRE(both_use(kNew.id));
    REQUIRE(run_until(net.io, [&] { return net.b.frames.size() == 2; }));
    net.a.keys->replace({.keys = {sample_key(50)}});
    net.a.mesh->keys_changed();
    REQUIRE(run_until(net.io, [&] { return !is_up(net.a, net.b) && !is_up(net.b, net.a); }));
  }

  TEST_CASE("a connection in the clear changes to a key once both have one") {
    Network net;
    acquaint(net.a, net.b);
    REQUIRE(run_until(net.io, [&] { return is_up(net.a, net.b) && is_up(net.b, net.a); }));
    CHECK(net.a.mesh->plain_connections() == 2);
    net.a.keys->replace({.keys = {kNew}, .allow_plain = true});
    exchange_lists(net.a, net.b);
    run_for(net.io, std::chrono::milliseconds(50));
    CHECK(net.a.mesh->key_of(id(2)) == KeyId());
    net.b.keys->replace({.keys = {kNew}, .allow_plain = true});
    exchange_lists(net.a, net.b);
    REQUIRE(run_until(net.io, [&] {
      return net.a.mesh->key_of(id(2)) == kNew.id && net.b.mesh->key_of(id(1)) == kNew.id &&
             net.a.mesh->plain_connections() == 0;
    }));
  }

  TEST_CASE("gossip is sealed, and datagrams of strangers or repeated ones are dropped") {
    asio::io_context io;
    auto one = bind_peer_sockets(io, {"127.0.0.1", 0});
    auto two = bind_peer_sockets(io, {"127.0.0.1", 0});
    asio::ip::udp::socket tap(io, {asio::ip::make_address("127.0.0.1"), 0});
    REQUIRE(one);
    REQUIRE(two);
    const auto keys = std::make_shared<PeerKeys>(KeyRing{.keys = {kNew}});
    std::vector<std::string> got;
    GossipSocket a(std::move(one->udp), keys, [](const std::string&, std::string_view, bool) {});
    GossipSocket b(
        std::move(two->udp), keys,
        [&](const std::string&, std::string_view datagram, bool) { got.emplace_back(datagram); });
    const std::string longest(GossipSocket::kMaxPlain, 'x');
    CHECK(a.send(two->bound.text(), longest));
    REQUIRE(run_until(io, [&] { return got.size() == 1; }));
    CHECK(got[0] == longest);
    CHECK(a.send("127.0.0.1:" + std::to_string(tap.local_endpoint().port()), longest));
    std::string sealed(2000, '\0');
    sealed.resize(tap.receive(asio::buffer(sealed)));
    CHECK(sealed.size() == GossipSocket::kMaxDatagram);
    CHECK(sealed.find("xxxx") == std::string::npos);
    const asio::ip::udp::endpoint there(asio::ip::make_address("127.0.0.1"), two->bound.port);
    tap.send_to(asio::buffer(sealed), there);
    REQUIRE(run_until(io, [&] { return got.size() == 2; }));  // b never had it
    tap.send_to(asio::buffer(sealed), there);
    tap.send_to(asio::buffer(std::string("in the clear")), there);
    sealed.back() = static_cast<char>(sealed.back() ^ 1);
    tap.send_to(asio::buffer(sealed), there);
    REQUIRE(run_until(io, [&] { return b.counters().refused == 3; }));
    keys->replace({.keys = {kNew}, .allow_plain = true});
    tap.send_to(asio::buffer(std::string("in the clear")), there);
    REQUIRE(run_until(io, [&] { return got.size() == 3; }));
    CHECK(got[2] == "in the clear");
  }

  TEST_CASE("who connects and says less than a greeting makes room in time") {
    Network net;
    const Station hasty(net.io, 3, MeshLimits{});
    asio::ip::tcp::socket socket(net.io);
    const auto target = parse_host_port(hasty.address).value();
    socket.connect({asio::ip::make_address(target.host), target.port});
    asio::write(socket, asio::buffer("\x16", 1));
    std::array<char, 1> buffer{};
    bool closed = false;
    socket.async_read_some(asio::buffer(buffer),
                           [&](const asio::error_code&, std::size_t) { closed = true; });
    REQUIRE(run_until(net.io, [&] { return closed; }));
  }
}

}  // namespace brigade::sealed_mesh_test
