// The bytes themselves: what one version wrote, the next must read. A change here breaks clusters
// that are upgraded node by node, and data directories.
#include <string>
#include <string_view>

#include <doctest/doctest.h>

#include "base/hex.h"
#include "tests/wire/reflection.h"
#include "wire/gossip_codec.h"
#include "wire/peer_codec.h"
#include "wire/publish_codec.h"
#include "wire/store_codec.h"

namespace brigade::golden_test {

using namespace brigade;
using namespace brigade::wire;

namespace {

std::string unhex(std::string_view digits) {
  std::string bytes;
  for (std::size_t i = 0; i < digits.size(); i += 2) {
    bytes += static_cast<char>(std::stoi(std::string(digits.substr(i, 2)), nullptr, 16));
  }
  return bytes;
}

}  // namespace

TEST_SUITE("wire/golden") {
  TEST_CASE("a command") {
    const node::Command command = node::ChangeShares{
        .stamp = base::Duration(258),
        .changes = {node::GrowShare{.ledger = {.limit = "api", .key = {.high = 1, .low = 2}},
                                    .account = node::Account(3),
                                    .more_rate = base::Rate::nano_per_second(4),
                                    .more_size = base::Tokens::micro(5),
                                    .tokens = base::Tokens::micro(6)}}};
    CHECK(base::hex(StoreCodec().encode(command)) ==
          "1011500101010350010103020111013f51040601010301040105010201060000"
          "5002010101010211012207617069");
    // As versions 1 and 2 wrote it.
    node::Command before;
    REQUIRE(
        StoreCodec().decode(unhex("1010500101010350010103020111013751040501010301040105010201065002"
                                  "010101010211012207617069"),
                            before));
    CHECK(same(before, command));
  }

  TEST_CASE("a record") {
    const node::StateRecord record = node::LedgerRecord{
        .id = {.limit = "api", .key = {}},
        .ledger = node::Ledger(
            base::Rate::nano_per_second(100), base::Tokens::micro(50),
            node::Pool{.rate = base::Rate::nano_per_second(-1), .size = base::Tokens::micro(2)},
            {{node::Account(7), node::Share{.rate = base::Rate::nano_per_second(101),
                                            .size = base::Tokens::micro(48),
                                            .granted = base::Tokens::micro(9),
                                            .epoch = node::Epoch(8)}}})};
    CHECK(base::hex(StoreCodec().encode(record)) ==
          "1019500101010450070201640132ffffffffffffffffff000102000251040201"
          "111147000111012207617069110408010701650130010901080002");
  }

  TEST_CASE("a message of a node") {
    const node::PeerMessage message = node::LeaseReturn{
        .ledger = {.limit = "api", .key = {.high = 7, .low = 8}},
        .reports = {
            {.lease = 3, .spent = base::Tokens::micro(4), .returned = base::Tokens::micro(5)}}};
    CHECK(base::hex(encode(message)) ==
          "000000000d000000000000000100010000000000180000000000000000000200"
          "0400000002000100110000001f00000007000000000000000800000000000000"
          "0100000022000000617069000000000004000000030000000300000000000000"
          "04000000000000000500000000000000");
  }

  TEST_CASE("a part of a snapshot") {
    node::SnapshotPart part{.shard = base::ShardId(9),
                            .from = raft::ReplicaId(4),
                            .to = raft::ReplicaId(5),
                            .term = raft::Term(6),
                            .last = {.term = raft::Term(2), .index = raft::Index(3)},
                            .number = 8,
                            .offset = 4,
                            .bytes = base::Bytes("data"),
                            .ends = true};
    part.conf.voters = {raft::ReplicaId(4)};
    part.conf.learners = {raft::ReplicaId(5)};
    CHECK(base::hex(encode(node::PeerMessage(part))) ==
          "0000000016000000000000000100010000000000140000000000000006000300"
          "0900000001000000040000000000000005000000000000000600000000000000"
          "0800000000000000040000000000000008000000020000000c00000001000400"
          "2500000022000000020000000000000003000000000000000000000000000000"
          "0d0000000d0000000d00000005000000090000000d0000000900000005000000"
          "040000000000000005000000000000006461746100000000");
  }

  TEST_CASE("a reservation and its settlement") {
    const std::string reservation =
        "101a5001010109500d060101010201050106010701080103010a010b01090002"
        "5114020100040103010411012207617069";
    // As version 14 wrote it.
    CHECK(base::hex(StoreCodec().encode(*decode_record(
              unhex("10195001010109500d050101010201050106010701080103010a010b01090002"
                    "5110020100030103010411012207617069")))) == reservation);
    const std::string reply =
        "000000000b000000000000000100010000000000170000000000000003000100"
        "0100000000000000020000000000000002000000000000000000000003000100"
        "0100000000000000030000000000000000000000000000000000000000000000";
    CHECK(base::hex(StoreCodec().encode(node::StateRecord(
              node::Reservation{.id = {.high = 1, .low = 2},
                                .bucket = {.limit = "api", .key = {.high = 3, .low = 4}},
                                .since = base::Duration(5),
                                .reserved = base::Tokens::micro(6),
                                .remaining = base::Tokens::micro(7),
                                .refundable = base::Tokens::micro(8),
                                .holder = 9,
                                .repeated = true,
                                .settled = true,
                                .actual = base::Tokens::micro(10),
                                .refunded = base::Tokens::micro(11)}))) == reservation);
    // As version 10 wrote it.
    CHECK(base::hex(StoreCodec().encode(*decode_record(
              unhex("10145001010109500b020101010201050106010701080103010a010b01090000"
                    "5104020100000103010411012207617069")))) == reservation);
    const node::StrictBatch batch{
        .stamp = base::Duration(1),
        .takes = {},
        .settles = {{.ledger = {.limit = "api", .key = {.high = 1, .low = 2}},
                     .id = {.high = 3, .low = 4},
                     .actual = base::Tokens::micro(5),
                     .holder = 6}}};
    CHECK(base::hex(StoreCodec().encode(node::Command(batch))) ==
          "1018500101010550030201010001110507110557500705510407030103010401"
          "05010600025108020100010101010211012207617069");
    // As version 14 wrote it.
    CHECK(same(
        *decode_command(unhex("101750010101055003020101000111050711054f500705510407020103010401"
                              "05010600025104020100000101010211012207617069")),
        node::Command(batch)));
    // As version 13 wrote it.
    CHECK(same(
        *decode_command(unhex("1016500101010550030201010001110507110547500705510406020103010401"
                              "05010600015104020100000101010211012207617069")),
        node::Command(batch)));
    // As version 10 wrote it.
    CHECK(same(
        *decode_command(unhex("1014500101010550030201010001110507110537500703510405010103010401"
                              "05010600005002010101010211012207617069")),
        node::Command(batch)));
    // As version 9 wrote it.
    CHECK(same(
        *decode_command(unhex("1012500101010550010201011105071105375007025104050101030104010501"
                              "0600005002010101010211012207617069")),
        node::Command(batch)));
    // As version 8 wrote it.
    CHECK(same(
        *decode_command(unhex("1012500101010550010201011105071105375007015104050101030104010501"
                              "0600005002010101010211012207617069")),
        node::Command(batch)));
    const node::PeerMessage request(
        node::SettlementRequest{.shard = base::ShardId(1),
                                .ticket = 2,
                                .ledger = {.limit = "api", .key = {.high = 3, .low = 4}},
                                .id = {.high = 5, .low = 6},
                                .actual = base::Tokens::micro(7),
                                .holder = 8});
    CHECK(base::hex(encode(request)) ==
          "0000000015000000000000000100010000000000160000000000000009000500"
          "0100000000000000020000000000000005000000000000000600000000000000"
          "0700000000000000080000000000000000000000000000000000000000000000"
          "0000000000000000100000000200010000000000000000000000000000000000"
          "0000000000000000000000000000000003000000000000000400000000000000"
          "01000000220000006170690000000000");
    // As version 14 wrote it.
    CHECK(encode(std::get<node::PeerMessage>(
              *decode_frame(unhex("0000000014000000000000000100010000000000160000000000000009000400"
                                  "0100000000000000020000000000000005000000000000000600000000000000"
                                  "0700000000000000080000000000000000000000000000000000000000000000"
                                  "00000000000000000c0000000200010000000000000000000000000000000000"
                                  "0000000000000000030000000000000004000000000000000100000022000000"
                                  "6170690000000000")))) == encode(request));
    // As version 10 wrote it.
    CHECK(encode(std::get<node::PeerMessage>(*decode_frame(
              unhex("0000000012000000000000000100010000000000160000000000000008000300"
                    "0100000000000000020000000000000005000000000000000600000000000000"
                    "0700000000000000080000000000000000000000000000000000000000000000"
                    "0800000002000100000000000000000000000000000000000300000000000000"
                    "040000000000000001000000220000006170690000000000")))) == encode(request));
    // Without the fields of advances.
    CHECK(encode(std::get<node::PeerMessage>(
              *decode_frame(unhex("0000000011000000000000000100010000000000160000000000000007000300"
                                  "0100000000000000020000000000000005000000000000000600000000000000"
                                  "0700000000000000080000000000000000000000000000000800000002000100"
                                  "0000000000000000000000000000000003000000000000000400000000000000"
                                  "01000000220000006170690000000000")))) == encode(request));
    // As version 8 wrote it.
    CHECK(encode(std::get<node::PeerMessage>(
              *decode_frame(unhex("0000000010000000000000000100010000000000160000000000000007000200"
                                  "0100000000000000020000000000000005000000000000000600000000000000"
                                  "0700000000000000080000000000000000000000000000000400000002000100"
                                  "0000000000000000030000000000000004000000000000000100000022000000"
                                  "6170690000000000")))) == encode(request));
    const auto without_former_id =
        decode_frame(unhex("000000000f000000000000000100010000000000160000000000000007000100"
                           "0100000000000000020000000000000005000000000000000600000000000000"
                           "0700000000000000080000000000000000000000000000000000000002000100"
                           "0300000000000000040000000000000001000000220000006170690000000000"));
    REQUIRE(without_former_id);
    CHECK(encode(std::get<node::PeerMessage>(*without_former_id)) == encode(request));
    CHECK(base::hex(encode(node::PeerMessage(node::SettlementReply{
              .ticket = 1,
              .unknown = true,
              .leader = base::NodeId(2),
              .settled = {.conflict = true, .refunded = base::Tokens::micro(3)}}))) == reply);
    // As version 10 wrote it.
    CHECK(base::hex(encode(std::get<node::PeerMessage>(
              *decode_frame(unhex("0000000009000000000000000100010000000000170000000000000003000100"
                                  "0100000000000000020000000000000002000000000000000000000002000000"
                                  "01000000000000000300000000000000"))))) == reply);
  }

  TEST_CASE("a settlement at another node") {
    CHECK(base::hex(encode(node::PeerMessage(node::ForwardedSettleRequest{
              .ticket = 1,
              .reservation = {.node = 2, .boot = 3, .sequence = 4, .secret = 5, .user = 6},
              .actual = base::Tokens::micro(7)}))) ==
          "000000000c0000000000000001000100000000001b0000000000000008000100"
          "0100000000000000020000000000000003000000000000000400000000000000"
          "0500000000000000060000000000000007000000000000000000000000000000"
          "0000000000000000");
    // As version 14 wrote it.
    CHECK(base::hex(encode(std::get<node::PeerMessage>(*decode_frame(
              unhex("000000000b0000000000000001000100000000001b0000000000000008000000"
                    "0100000000000000020000000000000003000000000000000400000000000000"
                    "0500000000000000060000000000000007000000000000000000000000000000"))))) ==
          "000000000c0000000000000001000100000000001b0000000000000008000100"
          "0100000000000000020000000000000003000000000000000400000000000000"
          "0500000000000000060000000000000007000000000000000000000000000000"
          "0000000000000000");
    CHECK(base::hex(encode(node::PeerMessage(
              node::ForwardedSettleReply{.ticket = 1,
                                         .reply = {.verdict = node::SettleVerdict::kConflict,
                                                   .refunded = base::Tokens::micro(2),
                                                   .overdraft = base::Tokens::micro(3)}}))) ==
          "00000000070000000000000001000100000000001c0000000000000004000000"
          "0100000000000000010000000000000002000000000000000300000000000000");
  }

  TEST_CASE("a node that was removed") {
    CHECK(base::hex(StoreCodec().encode(node::Command(
              node::RemoveNode{.node = base::NodeId(1)}))) == "1005500101010a100201010000");
    CHECK(base::hex(StoreCodec().encode(node::StateRecord(
              node::NodeRecord{.node = base::NodeId(1), .generation = 2, .removed = true}))) ==
          "1005500101010810020101050201");
  }

  TEST_CASE("buckets that an owner decides") {
    const node::BucketTerms terms{.rate = base::Rate::nano_per_second(3),
                                  .size = base::Tokens::micro(4)};
    const node::LedgerId id{.limit = "api", .key = {.high = 1, .low = 2}};
    node::SpendAhead entry{
        .stamp = base::Duration(5),
        .spends = {{.ledger = id, .implicit = terms, .amount = base::Tokens::micro(6)}}};
    node::BucketsRecord record{
        .limit = "api",
        .per_key = true,
        .implicit = true,
        .ahead = true,
        .unseen_owed = base::Tokens::micro(1),
        .base = {.terms = terms,
                 .meter = {.whole = 2, .fraction = 5, .at = base::TimePoint(base::Duration(6))},
                 .fresh = {.full_at = 7, .owed = 8},
                 .most_spent = 9}};
    // As versions up to 6 wrote them.
    node::Command old_entry;
    REQUIRE(StoreCodec().decode(
        unhex("1010500101010b50010101051101375104050101030104010600015002010101010211012207617069"),
        old_entry));
    CHECK(same(old_entry, node::Command(entry)));
    node::StateRecord old_record;
    REQUIRE(StoreCodec().decode(
        unhex("1011500101010a500c0101030104010201060107000001050107010801090101000011012207617069"),
        old_record));
    CHECK(old_record == node::StateRecord(record));

    entry.spent = {{.limit = "api", .keys = {{.key = id.key, .amount = base::Tokens::micro(7)}}}};
    entry.allowances = {{.limit = "api",
                         .per_key = true,
                         .implicit = terms,
                         .amount = base::Tokens::micro(8),
                         .deduct = true}};
    record.allowance = base::Tokens::micro(10);
    CHECK(base::hex(StoreCodec().encode(node::Command(entry))) ==
          "1025500101010b5001060105111537113d171159370002510405010103010401"
          "060001500201010101021101220761706941040211052211051f076170691104"
          "03010101020107510405010103010801030000010411012207617069");
    // As version 8 wrote it.
    CHECK(same(
        *decode_command(unhex("1022500101010b5001030105110937113117114d375104050101030104010600"
                              "01500201010101021101220761706941040211052211051f0761706911040301"
                              "0101020107510405010103010801030000010411012207617069")),
        node::Command(entry)));
    CHECK(base::hex(StoreCodec().encode(node::StateRecord(record))) ==
          "1013500101010a500e0101030104010201060107000001050107010801090101"
          "0000010a000011012207617069");
    // As version 8 wrote it.
    CHECK(
        same(*decode_record(unhex("1012500101010a500d0101030104010201060107000001050107010801090101"
                                  "0000010a11012207617069")),
             node::StateRecord(record)));
    CHECK(base::hex(StoreCodec().encode(node::StateRecord(
              node::BucketRecord{.id = id, .balance = {.full_at = 2, .owed = 3}}))) ==
          "100a500101010b500201010201035002010101010211012207617069");
  }

  TEST_CASE("a Raft message") {
    raft::Append append;
    append.prev = {.term = raft::Term(1), .index = raft::Index(2)};
    append.commit = raft::Index(2);
    append.entries.push_back({.id = {.term = raft::Term(1), .index = raft::Index(3)},
                              .kind = raft::EntryKind::kCommand,
                              .data = base::Bytes("data"),
                              .change = {}});
    const ShardMessage message{.shard = base::ShardId(9),
                               .message = {.from = raft::ReplicaId(4),
                                           .to = raft::ReplicaId(5),
                                           .term = raft::Term(6),
                                           .body = append}};
    CHECK(base::hex(encode(message)) ==
          "0000000013000000000000000100010009000000000000000000000005000100"
          "0400000000000000050000000000000006000000000000000200000000000000"
          "0000000000000000000000000300010001000000000000000200000000000000"
          "0200000000000000010000002700000004000000030001000100000000000000"
          "0300000000000000000000000000000001000000220000006461746100000000");
  }

  TEST_CASE("a datagram") {
    gossip::Datagram datagram;
    datagram.cluster = {.high = 1, .low = 2};
    datagram.from = base::NodeId(3);
    datagram.incarnation = gossip::Incarnation(4);
    datagram.body = gossip::Ping{.seq = gossip::ProbeSeq(5), .target = base::NodeId(6)};
    datagram.updates.emplace_back(gossip::Alive{.id = base::NodeId(7),
                                                .name = "n7",
                                                .address = "h:1",
                                                .meta = base::Bytes("m"),
                                                .incarnation = gossip::Incarnation(8)});
    CHECK(base::hex(encode(datagram)) ==
          "0000000016000000000000000700030001000000000000000200000000000000"
          "0300000000000000040000000000000001000000000000000500000000000000"
          "06000000000000000000000000000000050000003f0000000000000000000000"
          "0400000004000300000000000000000007000000000000000800000000000000"
          "0000000000000000090000001a0000000900000022000000090000000a000000"
          "6e37000000000000683a3100000000006d00000000000000");
  }

  TEST_CASE("what a node publishes") {
    node::NodeDigest digest;
    digest.load = {.cpu = 0.001, .memory_bytes = 2, .pressed = true};
    digest.draining = true;
    digest.leads = {{.shard = base::ShardId(3), .term = 4}};
    digest.configs = {node::Version(5)};
    digest.replicas = 8;
    digest.leading = 9;
    digest.free = {{.limit = 6, .own = {.level = base::Tokens::micro(7)}}};
    CHECK(base::hex(encode(digest).view()) ==
          "1022500205110108010951100e0111491711510d11511700001101010102000c"
          "110402010301040105510401010106100401070002");
    // As version 10 sent it.
    const auto before =
        decode_digest(unhex("101c5002041101080109110c0a11311711390d11391711010101020007110402"
                            "010301040105510401010106100401070002"));
    REQUIRE(before.has_value());
    CHECK(encode(*before).view() == encode(digest).view());
    const auto meta =
        encode(node::MemberMeta{.redis = "r:1", .region = "eu", .cluster_version = 1});
    REQUIRE(meta.has_value());
    CHECK(base::hex(meta->view()) ==
          "100f500107000011192211190a11190a11191a11190a11190a11190407723a31"
          "00010365750001");
  }
}

}  // namespace brigade::golden_test
