#include "wire/peer_codec.h"

#include "schema/peer.capnp.h"
#include "wire/backup_fields.h"
#include "wire/batch_fields.h"
#include "wire/decision_fields.h"
#include "wire/lease_fields.h"
#include "wire/raft_fields.h"
#include "wire/relay_fields.h"
#include "wire/replica_fields.h"
#include "wire/session_fields.h"
#include "wire/slot_message_fields.h"

namespace brigade::wire {

void fields(auto io, Is<node::PeerMessage> auto& message) {
  CASE(DecisionRequests, message, node::DecisionRequests);
  CASE(DecisionReplies, message, node::DecisionReplies);
  CASE(OpenSessionRequest, message, node::OpenSessionRequest);
  CASE(OpenSessionReply, message, node::OpenSessionReply);
  CASE(RenewRequest, message, node::RenewRequest);
  CASE(RenewReply, message, node::RenewReply);
  CASE(ConfigHint, message, node::ConfigHint);
  CASE(LeaderHint, message, node::LeaderHint);
  CASE(RightsNotice, message, node::RightsNotice);
  CASE(ShrunkNotice, message, node::ShrunkNotice);
  CASE(LeaseRequest, message, node::LeaseRequest);
  CASE(LeaseReply, message, node::LeaseReply);
  CASE(LeaseReturn, message, node::LeaseReturn);
  CASE(LoadNotice, message, node::LoadNotice);
  CASE(TokensFound, message, node::TokensFound);
  CASE(ProposeRequest, message, node::ProposeRequest);
  CASE(ProposeReply, message, node::ProposeReply);
  CASE(TransferRequest, message, node::TransferRequest);
  CASE(TransferReply, message, node::TransferReply);
  CASE(SurveyRequest, message, node::SurveyRequest);
  CASE(SurveyReply, message, node::SurveyReply);
  CASE(ReplicaGone, message, node::ReplicaGone);
  CASE(SnapshotPart, message, node::SnapshotPart);
  CASE(SnapshotHave, message, node::SnapshotHave);
  CASE(SettlementRequest, message, node::SettlementRequest);
  CASE(SettlementReply, message, node::SettlementReply);
  CASE(ForwardedSettleRequest, message, node::ForwardedSettleRequest);
  CASE(ForwardedSettleReply, message, node::ForwardedSettleReply);
  CASE(BackupRequest, message, node::BackupRequest);
  CASE(BackupReply, message, node::BackupReply);
  CASE(UsageRequest, message, node::UsageRequest);
  CASE(UsageReply, message, node::UsageReply);
  CASE(SlotSettleRequest, message, node::SlotSettleRequest);
  CASE(SlotSettleReply, message, node::SlotSettleReply);
  CASE(SlotsQuery, message, node::SlotsQuery);
  CASE(SlotsReport, message, node::SlotsReport);
  CASE(SlotRenewRequest, message, node::SlotRenewRequest);
  CASE(SlotRenewed, message, node::SlotRenewed);
  CASE(LastMarksRequest, message, node::LastMarksRequest);
  CASE(SlotsEnded, message, node::SlotsEnded);
  CASE(ClockQuery, message, node::ClockQuery);
  CASE(ClockReply, message, node::ClockReply);
  CASE(QueueUpdate, message, node::QueueUpdate);
  CASE(QueueNews, message, node::QueueNews);
  CASE(QueueNotice, message, node::QueueNotice);
  CASE(WaitersMoved, message, node::WaitersMoved);
  CASE(AdaptReports, message, node::AdaptReports);
  CASE(AdaptNotices, message, node::AdaptNotices);
  if (auto* recall = PICK(AdvanceRecall, message, node::AdvanceRecall)) {
    LIST(AdvanceRecall, recall->keys);
  } else if (auto* asks = PICK(DeputyRequests, message, node::DeputyRequests)) {
    LIST(DeputyRequests, *asks);
  } else if (auto* tolds = PICK(DeputyReplies, message, node::DeputyReplies)) {
    LIST(DeputyReplies, *tolds);
  } else {
    unknown_case(io, "kind of message");
  }
}

void fields(auto io, Is<ShardMessage> auto& message) {
  FIELD(Shard, message.shard);
  STRUCT(Message, message.message);
}

// Only read: each of its alternatives is encoded by itself.
template <class Reader>
void fields(Reading<Reader> io, PeerFrame& frame) {
  CASE(Raft, frame, ShardMessage);
  CASE(Relay, frame, node::RelayMessage);
  fields(io, frame.emplace<node::PeerMessage>());
}

std::string encode(const node::PeerMessage& message, Packing packing) {
  return encode_root<schema::Frame>(message, packing);
}

std::string encode(const ShardMessage& message, Packing packing) {
  return to_bytes(
      [&message](capnp::MessageBuilder& builder) {
        fields(writing(builder.initRoot<schema::Frame>().initRaft()), message);
      },
      packing);
}

std::string encode(const node::RelayMessage& message, Packing packing) {
  return to_bytes(
      [&message](capnp::MessageBuilder& builder) {
        fields(writing(builder.initRoot<schema::Frame>().initRelay()), message);
      },
      packing);
}

base::Result<PeerFrame> decode_frame(std::string_view bytes) {
  return decode_root<schema::Frame, PeerFrame>(bytes);
}

}  // namespace brigade::wire
