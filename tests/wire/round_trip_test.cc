#include <doctest/doctest.h>

#include "tests/wire/samples.h"
#include "wire/bootstrap_codec.h"
#include "wire/gossip_codec.h"
#include "wire/peer_codec.h"
#include "wire/publish_codec.h"
#include "wire/store_codec.h"

namespace brigade::round_trip_test {

using namespace brigade;
using namespace brigade::wire;

namespace {

constexpr std::uint64_t kRounds = 300;

// A value comes back field by field, and encodes alike again.
template <class Value, class Encode, class Decode>
void check(const Value& value, const Encode& encoded, const Decode& decoded) {
  const auto bytes = encoded(value);
  const auto back = decoded(std::string_view(bytes));
  REQUIRE_MESSAGE(back.has_value(), back.error().message);
  REQUIRE(same(*back, value));
  REQUIRE(encoded(*back) == bytes);
}

template <class Variant, class Encode, class Decode>
void check_alternatives(const Encode& encoded, const Decode& decoded) {
  for (std::size_t kind = 0; kind < std::variant_size_v<Variant>; ++kind) {
    CAPTURE(kind);
    for (std::uint64_t seed = 0; seed < kRounds; ++seed) {
      CAPTURE(seed);
      Sampler sampler(seed * 64 + kind);
      check(sampler.make_alternative<Variant>(kind), encoded, decoded);
    }
  }
}

}  // namespace

TEST_SUITE("wire/round_trip") {
  TEST_CASE("fields are counted right") {
    CHECK(kFields<node::LeaseRequest> == 15);
    CHECK(kFields<node::DemandReport> == 8);
    CHECK(kFields<node::LedgerId> == 2);
    CHECK(kFields<bucket::LimitSpec> == 42);
    CHECK(kFields<raft::TimeoutNow> == 1);
  }

  TEST_CASE("the bytes of a bucket record do not depend on what was encoded before") {
    Sampler sampler(2);
    const StoreCodec codec;
    for (std::uint64_t round = 0; round < kRounds; ++round) {
      auto before = sampler.make<node::BucketRecord>();
      auto record = sampler.make<node::BucketRecord>();
      record.id.limit = std::string(1 + round % 161, 'a');
      const std::string alone = codec.encode(record);
      before.id.limit = record.id.limit;
      CHECK(codec.encode(before) != alone);
      CHECK(codec.encode(record) == alone);
      const auto back = decode_record(alone);
      REQUIRE(back.has_value());
      CHECK(*back == node::StateRecord(record));
    }
  }

  TEST_CASE("sameness sees every field") {
    Sampler sampler(1);
    const auto request = sampler.make<node::LeaseRequest>();
    CHECK(same(request, request));
    node::LeaseRequest other = request;
    other.by_hand = !other.by_hand;
    CHECK_FALSE(same(request, other));
    CHECK_FALSE(same(node::PeerMessage(request), node::PeerMessage(other)));
  }

  TEST_CASE("every message of a node comes back as it was, packed or not") {
    for (const Packing packing : {Packing::kPlain, Packing::kPacked}) {
      check_alternatives<node::PeerMessage>(
          [packing](const node::PeerMessage& message) { return encode(message, packing); },
          [](std::string_view bytes) -> base::Result<node::PeerMessage> {
            auto frame = decode_frame(bytes);
            if (!frame) {
              return frame.error();
            }
            REQUIRE(std::holds_alternative<node::PeerMessage>(*frame));
            return std::get<node::PeerMessage>(*frame);
          });
    }
  }

  TEST_CASE("every Raft message comes back as it was, with its shard") {
    check_alternatives<raft::Body>(
        [](const raft::Body& body) {
          return encode(ShardMessage{.shard = base::ShardId(7),
                                     .message = {.from = raft::ReplicaId(1),
                                                 .to = raft::ReplicaId(2),
                                                 .term = raft::Term(3),
                                                 .body = body}});
        },
        [](std::string_view bytes) -> base::Result<raft::Body> {
          auto frame = decode_frame(bytes);
          if (!frame) {
            return frame.error();
          }
          const auto* message = std::get_if<ShardMessage>(&*frame);
          REQUIRE(message != nullptr);
          REQUIRE(message->shard == base::ShardId(7));
          REQUIRE(message->message.from == raft::ReplicaId(1));
          REQUIRE(message->message.to == raft::ReplicaId(2));
          REQUIRE(message->message.term == raft::Term(3));
          return message->message.body;
        });
  }

  TEST_CASE("every command and every record comes back as it was") {
    const StoreCodec codec;
    check_alternatives<node::Command>(
        [&codec](const node::Command& command) { return codec.encode(command); }, decode_command);
    check_alternatives<node::StateRecord>(
        [&codec](const node::StateRecord& record) { return codec.encode(record); }, decode_record);
    node::Command command;
    CHECK(codec.decode(codec.encode(node::Command(node::CancelHandover())), command));
    CHECK(std::holds_alternative<node::CancelHandover>(command));
    CHECK_FALSE(codec.decode("junk", command));
    node::StateRecord record;
    CHECK_FALSE(codec.decode("junk", record));
  }

  TEST_CASE("every membership message comes back as it was, within its bound") {
    using DatagramBody = decltype(gossip::Datagram::body);
    for (std::uint64_t seed = 0; seed < kRounds; ++seed) {
      CAPTURE(seed);
      Sampler sampler(seed);
      auto datagram = sampler.make<gossip::Datagram>();
      datagram.body = sampler.make_alternative<DatagramBody>(seed % 5);
      for (const Packing packing : {Packing::kPlain, Packing::kPacked}) {
        const auto encoded = [packing](const gossip::Datagram& d) { return encode(d, packing); };
        check(datagram, encoded, decode_datagram);
        CHECK(encoded(datagram).size() <= gossip::size_bound(datagram));
      }
      auto stream = sampler.make<gossip::StreamMessage>();
      check(stream, [](const gossip::StreamMessage& m) { return encode(m); }, decode_stream);
      auto bootstrap = sampler.make<gossip::BootstrapMessage>();
      check(
          bootstrap, [](const gossip::BootstrapMessage& m) { return encode(m); }, decode_bootstrap);
      check(
          sampler.make<gossip::InitialCluster>(),
          [](const gossip::InitialCluster& c) { return encode(c); }, decode_initial_cluster);
      check(
          sampler.make<gossip::Vote>(), [](const gossip::Vote& v) { return encode(v); },
          decode_vote);
      check(
          sampler.make<gossip::Ballot>(), [](const gossip::Ballot& b) { return encode(b); },
          decode_ballot);
    }
  }

  TEST_CASE("what a node publishes comes back as it was") {
    for (std::uint64_t seed = 0; seed < kRounds; ++seed) {
      CAPTURE(seed);
      Sampler sampler(seed);
      const auto meta = sampler.make<node::MemberMeta>();
      const auto meta_bytes = encode(meta);
      REQUIRE(meta_bytes.has_value());
      const auto meta_back = decode_meta(meta_bytes->view());
      REQUIRE(meta_back.has_value());
      CHECK(same(*meta_back, meta));
      const auto digest = sampler.make<node::NodeDigest>();
      const auto digest_back = decode_digest(encode(digest).view());
      REQUIRE(digest_back.has_value());
      CHECK(same(*digest_back, digest));
    }
  }

  TEST_CASE("a digest that is too large leaves out what matters least") {
    node::NodeDigest digest;
    digest.draining = true;
    for (std::uint32_t i = 0; i < 64; ++i) {
      digest.leads.push_back({.shard = base::ShardId(i), .term = i % 7});
      digest.configs.push_back(node::Version(123'456 + i));
    }
    digest.free.resize(node::NodeDigest::kMaxFreeReports);
    Sampler sampler(3);
    for (node::FreeReport& free : digest.free) {
      free = sampler.make<node::FreeReport>();
    }
    const base::Bytes bytes = encode(digest);
    CHECK(bytes.size() <= gossip::kDigestMax);
    const auto back = decode_digest(bytes.view());
    REQUIRE(back.has_value());
    CHECK(back->draining);
    CHECK(back->configs == digest.configs);
    CHECK(back->free.size() < digest.free.size());
  }

  TEST_CASE("a description of a node that is too long is refused with a reason") {
    node::MemberMeta meta;
    meta.region = std::string(600, 'r');
    const auto bytes = encode(meta);
    REQUIRE_FALSE(bytes.has_value());
    CHECK(bytes.error().message.find("too long") != std::string::npos);
  }
}

}  // namespace brigade::round_trip_test
