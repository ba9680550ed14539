// A hash of the bytes of many samples, for every kind of message, command and record. Replicas
// compare hashes of encoded records, so even another order of two lists in a message can halt one.
// A round trip does not notice that, nor two fields that have changed places.
//
// A new member, enumerator or schema field changes the hashes of the kinds that contain it: copy
// the new ones from the failures. Any other change of a hash is a change of the format.
#include <array>
#include <cstddef>
#include <cstdint>
#include <string>
#include <string_view>
#include <variant>

#include <doctest/doctest.h>

#include "base/key_hash.h"
#include "tests/wire/samples.h"
#include "wire/bootstrap_codec.h"
#include "wire/gossip_codec.h"
#include "wire/peer_codec.h"
#include "wire/publish_codec.h"
#include "wire/store_codec.h"

namespace brigade::pinned_test {

using namespace brigade;
using namespace brigade::wire;

namespace {

// In the order of the variants.
constexpr std::array<std::uint64_t, 18> kCommands{
    7950235588014473384U,   // OpenSession
    2059715324497455624U,   // ReturnSession
    14105109729952029675U,  // ReclaimSession
    4946776405984661898U,   // ChangeShares
    861758497308325452U,    // Configure
    16912654194071915093U,  // StrictBatch
    16420106736926620248U,  // SetOverride
    9397130507566348587U,   // ClearOverride
    14312987578585512313U,  // Handover
    8559808986481509504U,   // CancelHandover
    459236075678446051U,    // RemoveNode
    395568814518029694U,    // SpendAhead
    13822753195723845751U,  // RaiseVersion
    5886620117489992039U,   // CheckState
    16384398886072302090U,  // StateChecked
    2827224637177658639U,   // MarkSlots
    17125995701650873703U,  // ChangeBans
    14984195059768044102U,  // LogCounters
};
constexpr std::array<std::uint64_t, 22> kRecords{
    5262449215094292828U,   // MetaRecord
    14082550136221774071U,  // ConfigRecord
    6584520858109390695U,   // std::monostate
    13984658934448326273U,  // SessionRecord
    15709176582016918973U,  // LedgerRecord
    12458579940992821539U,  // StrictRefundsRecord
    1269143438533561050U,   // StrictIdRecord
    1637698510500206728U,   // SetOverride
    6204778528455074562U,   // NodeRecord
    4309447949018398457U,   // Reservation
    15818692642416747852U,  // BucketsRecord
    3376461199904887284U,   // BucketRecord
    6563111322994765964U,   // KeyRecord
    6590382397174682645U,   // SlotMark
    12944982457398587190U,  // LearnedSlots
    3203471265035925775U,   // BanRecord
    2533034855313065957U,   // UsageTableRecord
    6402920176318050976U,   // UsageRecord
    18271659581305485632U,  // CounterTableRecord
    7474962727486247834U,   // CounterPage
    3824944704303289556U,   // Notice
    15290009566147989155U,  // WindowEntry
};
constexpr std::array<std::uint64_t, 51> kMessages{
    6636437581949915137U,   // OpenSessionRequest
    4026232912481536411U,   // OpenSessionReply
    14639821776631407099U,  // RenewRequest
    8032877399450307556U,   // RenewReply
    17107092078656223574U,  // ConfigHint
    8852528140388048291U,   // LeaderHint
    11191927458964968470U,  // RightsNotice
    14257526156055647890U,  // ShrunkNotice
    10738039940815219582U,  // LeaseRequest
    13846697379202387686U,  // LeaseReply
    2020406406328897823U,   // DecisionRequests
    8102966620654309749U,   // DecisionReplies
    6216078442242743960U,   // ProposeRequest
    8800718929629595988U,   // ProposeReply
    14073997648783580514U,  // TransferRequest
    8782160568945710648U,   // TransferReply
    17038408446863123508U,  // SurveyRequest
    16705646807571723590U,  // SurveyReply
    50066641168889973U,     // ReplicaGone
    14313447198215912095U,  // SnapshotPart
    18243687866992169539U,  // SnapshotHave
    8678860308963384193U,   // SettlementRequest
    18011314373854787216U,  // SettlementReply
    2650967279215334581U,   // LeaseReturn
    18438375286710550236U,  // LoadNotice
    2893306872178072299U,   // TokensFound
    1276089310011032263U,   // ForwardedSettleRequest
    10730151909895294206U,  // ForwardedSettleReply
    9338053160319510646U,   // SlotSettleRequest
    5805484991112016560U,   // SlotSettleReply
    6448185814137886394U,   // SlotsQuery
    15242010981609504805U,  // SlotsReport
    10302072397361178259U,  // SlotsEnded
    4352373629925499990U,   // AdaptReports
    4124126637989255208U,   // AdaptNotices
    9993535957252083062U,   // BackupRequest
    5010767406322323799U,   // BackupReply
    15462920087915738276U,  // UsageRequest
    3699163063553683074U,   // UsageReply
    3054201142555153617U,   // SlotRenewRequest
    10289109422040559096U,  // SlotRenewed
    8678908347639069495U,   // AdvanceRecall
    1882367828436247617U,   // DeputyRequests
    7808084106996721716U,   // DeputyReplies
    5673374765705559883U,   // ClockQuery
    6358421636630454744U,   // ClockReply
    11589847710452244050U,  // QueueUpdate
    929920065060025140U,    // QueueNews
    4284636532158800781U,   // QueueNotice
    7030715291724183531U,   // WaitersMoved
    13760679378265321239U,  // LastMarksRequest
};
constexpr std::array<std::uint64_t, 8> kRaftBodies{
    18309054168314841736U,  // VoteRequest
    13775625276402462756U,  // VoteReply
    15989614839205034548U,  // Append
    16853928973960616460U,  // AppendReply
    7117680226781413238U,   // Heartbeat
    8785908383037299817U,   // HeartbeatReply
    10208305365941808263U,  // InstallSnapshot
    4192490526766303867U,   // TimeoutNow
};

std::string bytes_of(const node::Command& command) {
  return StoreCodec().encode(command);
}
std::string bytes_of(const node::StateRecord& record) {
  return StoreCodec().encode(record);
}
std::string bytes_of(const PeerFrame& frame) {
  return std::visit([](const auto& message) { return encode(message); }, frame);
}
std::string bytes_of(const node::MemberMeta& meta) {
  return std::string(encode(meta)->view());
}
std::string bytes_of(const node::NodeDigest& digest) {
  return std::string(encode(digest).view());
}
template <class Value>
std::string bytes_of(const Value& value) {
  return encode(value);
}

// Of full, sparse and empty samples: their bytes, and the bytes of what is decoded from those.
template <class Make, class Decode>
std::uint64_t hash_of_samples(const Make& make, const Decode& decode) {
  constexpr std::uint64_t kSeeds = 64;
  std::uint64_t hash = 0;
  for (const std::uint64_t left_out : {0U, 2U, 4U, 8U}) {
    for (std::uint64_t seed = 0; seed < kSeeds; ++seed) {
      Sampler sampler(seed, left_out);
      const std::string bytes = bytes_of(make(sampler));
      const auto back = decode(bytes);
      hash = base::hash_key(bytes + (back ? bytes_of(*back) : "refused"), hash).low;
    }
  }
  return hash;
}

template <class Value, class Decode>
std::uint64_t hash_of(const Decode& decode) {
  return hash_of_samples([](Sampler& sampler) { return sampler.make<Value>(); }, decode);
}

// `wrap` makes what is encoded of an alternative.
template <class Variant, class Wrap, class Decode>
void check_kinds(const std::array<std::uint64_t, std::variant_size_v<Variant>>& pinned,
                 const Wrap& wrap, const Decode& decode) {
  for (std::size_t kind = 0; kind < pinned.size(); ++kind) {
    CAPTURE(kind);
    const auto make = [&](Sampler& sampler) {
      return wrap(sampler.make_alternative<Variant>(kind));
    };
    CHECK(hash_of_samples(make, decode) == pinned[kind]);
  }
}

}  // namespace

TEST_SUITE("wire/pinned") {
  TEST_CASE("commands keep their bytes") {
    check_kinds<node::Command>(
        kCommands, [](node::Command command) { return command; }, decode_command);
  }

  TEST_CASE("records keep their bytes") {
    check_kinds<node::StateRecord>(
        kRecords, [](node::StateRecord record) { return record; }, decode_record);
  }

  TEST_CASE("the messages of nodes keep their bytes") {
    check_kinds<node::PeerMessage>(
        kMessages, [](const node::PeerMessage& message) { return PeerFrame(message); },
        decode_frame);
  }

  TEST_CASE("Raft messages keep their bytes") {
    const auto wrap = [](const raft::Body& body) {
      return PeerFrame(ShardMessage{.shard = base::ShardId(7),
                                    .message = {.from = raft::ReplicaId(1),
                                                .to = raft::ReplicaId(2),
                                                .term = raft::Term(3),
                                                .body = body}});
    };
    check_kinds<raft::Body>(kRaftBodies, wrap, decode_frame);
  }

  TEST_CASE("membership messages, and what a node publishes, keep their bytes") {
    CHECK(hash_of<gossip::Datagram>(decode_datagram) == 12399934464351004087U);
    CHECK(hash_of<gossip::StreamMessage>(decode_stream) == 18396698369429413200U);
    CHECK(hash_of<gossip::BootstrapMessage>(decode_bootstrap) == 366082902932357602U);
    CHECK(hash_of<gossip::InitialCluster>(decode_initial_cluster) == 12019865315061911896U);
    CHECK(hash_of<gossip::Vote>(decode_vote) == 4006705658039948651U);
    CHECK(hash_of<gossip::Ballot>(decode_ballot) == 8254326230421419855U);
    CHECK(hash_of<node::MemberMeta>(decode_meta) == 1183804744575470096U);
    CHECK(hash_of<node::NodeDigest>(decode_digest) == 8936078560489226903U);
  }
}

}  // namespace brigade::pinned_test
