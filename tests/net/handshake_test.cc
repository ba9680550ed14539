#include "net/handshake.h"

#include <cstdint>
#include <vector>

#include <doctest/doctest.h>

#include "base/hex.h"
#include "base/prng.h"

namespace brigade::handshake_test {

using namespace brigade;
using namespace brigade::net;

namespace {

Handshake example() {
  return {.purpose = Purpose::kBulk,
          .cluster = base::ClusterId{0x0102030405060708, 0x090a0b0c0d0e0f10},
          .node = base::NodeId(0xa1b2c3),
          .boot = {5, 6},
          .name = "n1",
          .advertised = "10.0.0.1:7420"};
}

Handshake other() {
  Handshake hello = example();
  hello.node = base::NodeId(7);
  hello.boot = {8, 9};
  hello.name = "n2";
  return hello;
}

}  // namespace

TEST_SUITE("net/hello") {
  TEST_CASE("golden bytes: a greeting never changes its layout") {
    Handshake hello = example();
    hello.newest = 1;
    CHECK(base::hex(encode(hello)) ==
          "42524744"                          // magic
          "01000100"                          // protocols
          "0201"                              // purpose, flags
          "0807060504030201100f0e0d0c0b0a09"  // cluster
          "c3b2a10000000000"                  // node
          "05000000000000000600000000000000"  // boot
          "02000d00"                          // sizes
          "6e31"
          "31302e302e302e313a37343230");
    CHECK(base::hex(encode(Refused{Refusal::kCluster, "no"})) == "036e6f");
  }

  TEST_CASE("greetings and refusals survive the wire") {
    CHECK(decode_hello(encode(example())) == example());
    Handshake founder = example();
    founder.cluster.reset();
    founder.name.clear();
    CHECK(decode_hello(encode(founder)) == founder);
    const auto refused = decode_refused(encode(Refused{Refusal::kBusy, "later"}));
    REQUIRE(refused);
    CHECK(refused->code == Refusal::kBusy);
    CHECK(refused->reason == "later");
  }

  TEST_CASE("what later versions append is ignored") {
    CHECK(decode_hello(encode(example()) + "more") == example());
  }

  TEST_CASE("a greeting cut anywhere is refused") {
    const std::string bytes = encode(example());
    for (std::size_t n = 0; n < bytes.size(); ++n) {
      CHECK_FALSE(decode_hello(bytes.substr(0, n)));
    }
  }

  TEST_CASE("senseless greetings are refused") {
    const auto refuses = [](auto change) {
      Handshake hello = example();
      change(hello);
      return !decode_hello(encode(hello));
    };
    CHECK(refuses([](Handshake& h) { h.node = base::NodeId(); }));
    CHECK(refuses([](Handshake& h) { h.oldest = kNewestProtocol + 1; }));
    CHECK(refuses([](Handshake& h) { h.purpose = static_cast<Purpose>(5); }));
    CHECK(refuses([](Handshake& h) { h.name = "a\x1b[2J"; }));
    CHECK_FALSE(decode_refused(""));
    CHECK_FALSE(decode_refused(std::string("\x0d", 1)));
  }

  TEST_CASE("reasons cannot steer a terminal") {
    const auto refused = decode_refused(encode(Refused{Refusal::kBusy, "a\x1b[2J\nb"}));
    CHECK(refused->reason == "a?[2J?b");
  }

  TEST_CASE("random bytes never crash the decoders") {
    base::Prng rng(3);
    const std::string good = encode(example());
    for (int i = 0; i < 20'000; ++i) {
      std::string bytes = good;
      for (int flips = 0; flips < 3; ++flips) {
        bytes[rng.below(bytes.size())] = static_cast<char>(rng.next());
      }
      bytes.resize(rng.below(bytes.size() + 1));
      decode_hello(bytes);
      decode_refused(bytes);
    }
  }

  TEST_CASE("members of one cluster and newcomers go on with each other") {
    CHECK_FALSE(judge(example(), other(), base::NodeId()));
    CHECK_FALSE(judge(example(), other(), other().node));
    Handshake newcomer = other();
    newcomer.cluster.reset();
    CHECK_FALSE(judge(example(), newcomer, base::NodeId()));
    CHECK_FALSE(judge(newcomer, example(), base::NodeId()));
  }

  TEST_CASE("another cluster is refused and both ids are named") {
    Handshake stranger = other();
    stranger.cluster = base::ClusterId{1, 2};
    const auto refused = judge(example(), stranger, base::NodeId());
    REQUIRE(refused);
    CHECK(refused->code == Refusal::kCluster);
    CHECK(refused->reason.find(base::text(*stranger.cluster)) != std::string::npos);
    CHECK(refused->reason.find(base::text(*example().cluster)) != std::string::npos);
  }

  TEST_CASE("this node's own id is refused, as itself or as a copy") {
    const auto self = judge(example(), example(), base::NodeId());
    REQUIRE(self);
    CHECK(self->code == Refusal::kItself);
    CHECK(self->reason.find("itself") != std::string::npos);
    Handshake copy = example();
    copy.boot = {1, 1};
    copy.name = "n9";
    const auto copied = judge(example(), copy, base::NodeId());
    REQUIRE(copied);
    CHECK(copied->code == Refusal::kSameNode);
    CHECK(copied->reason.find("data directory") != std::string::npos);
  }

  TEST_CASE("whoever moved into a peer's address is not taken for the peer") {
    const auto refused = judge(example(), other(), base::NodeId(1234));
    REQUIRE(refused);
    CHECK(refused->code == Refusal::kOtherNode);
  }

  TEST_CASE("protocols without a common version are refused") {
    Handshake future = other();
    future.oldest = kNewestProtocol + 1;
    future.newest = kNewestProtocol + 5;
    const Handshake mine = example();
    const auto refused = judge(mine, future, base::NodeId());
    REQUIRE(refused);
    CHECK(refused->code == Refusal::kProtocol);
    // Both say the same.
    CHECK(judge(future, mine, base::NodeId())->reason == refused->reason);
    future.oldest = 1;
    CHECK_FALSE(judge(mine, future, base::NodeId()));
  }

  TEST_CASE("a peer that may lead below version 14 is refused, and told to restart all nodes") {
    struct Greeting {
      std::uint16_t our_version;
      std::uint16_t oldest;
      std::uint16_t newest;
      bool guest;
      bool is_refused;
    };
    for (const Greeting& row : std::vector<Greeting>{{9, 9, 13, false, true},
                                                     {kAnyProtocol, kAnyProtocol, 13, true, true},
                                                     {9, 9, 14, false, true},
                                                     {kAnyProtocol, 13, 14, false, true},
                                                     {14, 9, 14, false, false},  // it only lags
                                                     {9, 14, 14, false, false},  // we only lag
                                                     {9, 9, 14, true, false},
                                                     {9, kAnyProtocol, 14, false, false},
                                                     {9, 9, kNewestProtocol, false, false}}) {
      INFO("we are at ", row.our_version, ", they speak ", row.oldest, " to ", row.newest);
      Handshake mine = example();
      mine.oldest = row.our_version;
      Handshake theirs = other();
      theirs.oldest = row.oldest;
      theirs.newest = row.newest;
      theirs.guest = row.guest;
      const auto refused = judge(mine, theirs, base::NodeId());
      REQUIRE(refused.has_value() == row.is_refused);
      if (refused) {
        CHECK(refused->code == Refusal::kProtocol);
        CHECK(needs_full_restart(decode_refused(encode(*refused))->reason));
      }
    }
  }
}

}  // namespace brigade::handshake_test
