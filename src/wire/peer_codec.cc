#include "wire/peer_codec.h"

#include "schema/peer.capnp.h"
#include "wire/backup_fields.h"
#include "wire/batch_fields.h"
#include "wire/decision_fields.h"
#include "wire/lease_fields.h"
#include "wire/raft_fields.h"
#include "wire/replica_fields.h"
#include "wire/session_fields.h"
#include "wire/slot_message_fields.h"

namespace brigade::wire {
namespace {

struct PeerPut {
  EncodeOptions options;
  schema::Frame::Builder to;
  void operator()(const node::OpenSessionRequest& m) {
    put(options, to.initOpenSessionRequest(), m);
  }
  void operator()(const node::OpenSessionReply& m) { put(options, to.initOpenSessionReply(), m); }
  void operator()(const node::RenewRequest& m) { put(options, to.initRenewRequest(), m); }
  void operator()(const node::RenewReply& m) { put(options, to.initRenewReply(), m); }
  void operator()(const node::ConfigHint& m) { put(options, to.initConfigHint(), m); }
  void operator()(const node::LeaderHint& m) { put(options, to.initLeaderHint(), m); }
  void operator()(const node::RightsNotice& m) { put(options, to.initRightsNotice(), m); }
  void operator()(const node::ShrunkNotice& m) { put(options, to.initShrunkNotice(), m); }
  void operator()(const node::LeaseRequest& m) { put(options, to.initLeaseRequest(), m); }
  void operator()(const node::LeaseReply& m) { put(options, to.initLeaseReply(), m); }
  void operator()(const node::LeaseReturn& m) { put(options, to.initLeaseReturn(), m); }
  void operator()(const node::LoadNotice& m) { put(options, to.initLoadNotice(), m); }
  void operator()(const node::TokensFound& m) { put(options, to.initTokensFound(), m); }
  void operator()(const node::ProposeRequest& m) { put(options, to.initProposeRequest(), m); }
  void operator()(const node::ProposeReply& m) { put(options, to.initProposeReply(), m); }
  void operator()(const node::TransferRequest& m) { put(options, to.initTransferRequest(), m); }
  void operator()(const node::TransferReply& m) { put(options, to.initTransferReply(), m); }
  void operator()(const node::SurveyRequest& m) { put(options, to.initSurveyRequest(), m); }
  void operator()(const node::SurveyReply& m) { put(options, to.initSurveyReply(), m); }
  void operator()(const node::ReplicaGone& m) { put(options, to.initReplicaGone(), m); }
  void operator()(const node::SnapshotPart& m) { put(options, to.initSnapshotPart(), m); }
  void operator()(const node::SnapshotHave& m) { put(options, to.initSnapshotHave(), m); }
  void operator()(const node::SettlementRequest& m) { put(options, to.initSettlementRequest(), m); }
  void operator()(const node::SettlementReply& m) { put(options, to.initSettlementReply(), m); }
  void operator()(const node::ForwardedSettleRequest& m) {
    put(options, to.initForwardedSettleRequest(), m);
  }
  void operator()(const node::ForwardedSettleReply& m) {
    put(options, to.initForwardedSettleReply(), m);
  }
  void operator()(const node::BackupRequest& m) { put(options, to.initBackupRequest(), m); }
  void operator()(const node::BackupReply& m) { put(options, to.initBackupReply(), m); }
  void operator()(const node::UsageRequest& m) { put(options, to.initUsageRequest(), m); }
  void operator()(const node::UsageReply& m) { put(options, to.initUsageReply(), m); }
  void operator()(const node::DecisionRequests& m) { put(options, to.initDecisionRequests(), m); }
  void operator()(const node::DecisionReplies& m) { put(options, to.initDecisionReplies(), m); }
  void operator()(const node::SlotSettleRequest& m) { put(options, to.initSlotSettleRequest(), m); }
  void operator()(const node::SlotSettleReply& m) { put(options, to.initSlotSettleReply(), m); }
  void operator()(const node::SlotsQuery& m) { put(options, to.initSlotsQuery(), m); }
  void operator()(const node::SlotsReport& m) { put(options, to.initSlotsReport(), m); }
  void operator()(const node::SlotRenewRequest& m) { put(options, to.initSlotRenewRequest(), m); }
  void operator()(const node::SlotRenewed& m) { put(options, to.initSlotRenewed(), m); }
  void operator()(const node::SlotsEnded& m) { put(options, to.initSlotsEnded(), m); }
  void operator()(const node::AdvanceRecall& m) {
    put_each(options, to.initAdvanceRecall(size_of(m.keys)), m.keys);
  }
  void operator()(const node::DeputyRequests& m) {
    put_each(options, to.initDeputyRequests(size_of(m.all)), m.all);
  }
  void operator()(const node::DeputyReplies& m) {
    put_each(options, to.initDeputyReplies(size_of(m.all)), m.all);
  }
  void operator()(const node::ClockQuery& m) { to.initClockQuery().setAsked(m.asked.count()); }
  void operator()(const node::ClockReply& m) { put(options, to.initClockReply(), m); }
  void operator()(const node::AdaptReports& m) { put(options, to.initAdaptReports(), m); }
  void operator()(const node::AdaptNotices& m) { put(options, to.initAdaptNotices(), m); }
};

void put(EncodeOptions options, schema::Frame::Builder to, const node::PeerMessage& message) {
  std::visit(PeerPut{options, to}, message);
}

void put(EncodeOptions options, schema::Frame::Builder to, const ShardMessage& message) {
  auto raft = to.initRaft();
  raft.setShard(message.shard.value());
  put(options, raft.initMessage(), message.message);
}

// Reads what `from` is into a frame that holds a T.
template <class T, class Reader>
void read(Reader from, PeerFrame& frame, Checks& checks) {
  get(from, frame.emplace<node::PeerMessage>().emplace<T>(), checks);
}

// The kinds of message that get() does not name.
void get_others(schema::Frame::Reader from, PeerFrame& frame, Checks& checks) {
  using Schema = schema::Frame;
  switch (from.which()) {
    case Schema::SLOT_SETTLE_REQUEST:
      return read<node::SlotSettleRequest>(from.getSlotSettleRequest(), frame, checks);
    case Schema::SLOT_SETTLE_REPLY:
      return read<node::SlotSettleReply>(from.getSlotSettleReply(), frame, checks);
    case Schema::SLOTS_QUERY:
      return read<node::SlotsQuery>(from.getSlotsQuery(), frame, checks);
    case Schema::SLOTS_REPORT:
      return read<node::SlotsReport>(from.getSlotsReport(), frame, checks);
    case Schema::SLOT_RENEW_REQUEST:
      return read<node::SlotRenewRequest>(from.getSlotRenewRequest(), frame, checks);
    case Schema::SLOT_RENEWED:
      return read<node::SlotRenewed>(from.getSlotRenewed(), frame, checks);
    case Schema::SLOTS_ENDED:
      return read<node::SlotsEnded>(from.getSlotsEnded(), frame, checks);
    case Schema::ADAPT_REPORTS:
      return read<node::AdaptReports>(from.getAdaptReports(), frame, checks);
    case Schema::ADAPT_NOTICES:
      return read<node::AdaptNotices>(from.getAdaptNotices(), frame, checks);
    case Schema::ADVANCE_RECALL:
      return read<node::AdvanceRecall>(from.getAdvanceRecall(), frame, checks);
    case Schema::DEPUTY_REQUESTS:
      return read<node::DeputyRequests>(from.getDeputyRequests(), frame, checks);
    case Schema::DEPUTY_REPLIES:
      return read<node::DeputyReplies>(from.getDeputyReplies(), frame, checks);
    case Schema::CLOCK_QUERY:
      return read<node::ClockQuery>(from.getClockQuery(), frame, checks);
    case Schema::CLOCK_REPLY:
      return read<node::ClockReply>(from.getClockReply(), frame, checks);
    case Schema::USAGE_REQUEST:
      return read<node::UsageRequest>(from.getUsageRequest(), frame, checks);
    case Schema::USAGE_REPLY:
      return read<node::UsageReply>(from.getUsageReply(), frame, checks);
    default:
      checks.refuse_unknown("kind of message", from.which());
  }
}

void read_raft(schema::Frame::Raft::Reader from, PeerFrame& frame, Checks& checks) {
  auto& message = frame.emplace<ShardMessage>(base::ShardId(from.getShard()));
  get(from.getMessage(), message.message, checks);
}

void get(schema::Frame::Reader from, PeerFrame& frame, Checks& checks) {
  using Schema = schema::Frame;
  switch (from.which()) {
    case Schema::RAFT:
      return read_raft(from.getRaft(), frame, checks);
    case Schema::OPEN_SESSION_REQUEST:
      return read<node::OpenSessionRequest>(from.getOpenSessionRequest(), frame, checks);
    case Schema::OPEN_SESSION_REPLY:
      return read<node::OpenSessionReply>(from.getOpenSessionReply(), frame, checks);
    case Schema::RENEW_REQUEST:
      return read<node::RenewRequest>(from.getRenewRequest(), frame, checks);
    case Schema::RENEW_REPLY:
      return read<node::RenewReply>(from.getRenewReply(), frame, checks);
    case Schema::CONFIG_HINT:
      return read<node::ConfigHint>(from.getConfigHint(), frame, checks);
    case Schema::LEADER_HINT:
      return read<node::LeaderHint>(from.getLeaderHint(), frame, checks);
    case Schema::RIGHTS_NOTICE:
      return read<node::RightsNotice>(from.getRightsNotice(), frame, checks);
    case Schema::SHRUNK_NOTICE:
      return read<node::ShrunkNotice>(from.getShrunkNotice(), frame, checks);
    case Schema::LEASE_REQUEST:
      return read<node::LeaseRequest>(from.getLeaseRequest(), frame, checks);
    case Schema::LEASE_REPLY:
      return read<node::LeaseReply>(from.getLeaseReply(), frame, checks);
    case Schema::LEASE_RETURN:
      return read<node::LeaseReturn>(from.getLeaseReturn(), frame, checks);
    case Schema::LOAD_NOTICE:
      return read<node::LoadNotice>(from.getLoadNotice(), frame, checks);
    case Schema::TOKENS_FOUND:
      return read<node::TokensFound>(from.getTokensFound(), frame, checks);
    case Schema::PROPOSE_REQUEST:
      return read<node::ProposeRequest>(from.getProposeRequest(), frame, checks);
    case Schema::PROPOSE_REPLY:
      return read<node::ProposeReply>(from.getProposeReply(), frame, checks);
    case Schema::TRANSFER_REQUEST:
      return read<node::TransferRequest>(from.getTransferRequest(), frame, checks);
    case Schema::TRANSFER_REPLY:
      return read<node::TransferReply>(from.getTransferReply(), frame, checks);
    case Schema::SURVEY_REQUEST:
      return read<node::SurveyRequest>(from.getSurveyRequest(), frame, checks);
    case Schema::SURVEY_REPLY:
      return read<node::SurveyReply>(from.getSurveyReply(), frame, checks);
    case Schema::REPLICA_GONE:
      return read<node::ReplicaGone>(from.getReplicaGone(), frame, checks);
    case Schema::SNAPSHOT_PART:
      return read<node::SnapshotPart>(from.getSnapshotPart(), frame, checks);
    case Schema::SNAPSHOT_HAVE:
      return read<node::SnapshotHave>(from.getSnapshotHave(), frame, checks);
    case Schema::SETTLEMENT_REQUEST:
      return read<node::SettlementRequest>(from.getSettlementRequest(), frame, checks);
    case Schema::SETTLEMENT_REPLY:
      return read<node::SettlementReply>(from.getSettlementReply(), frame, checks);
    case Schema::FORWARDED_SETTLE_REQUEST:
      return read<node::ForwardedSettleRequest>(from.getForwardedSettleRequest(), frame, checks);
    case Schema::FORWARDED_SETTLE_REPLY:
      return read<node::ForwardedSettleReply>(from.getForwardedSettleReply(), frame, checks);
    case Schema::BACKUP_REQUEST:
      return read<node::BackupRequest>(from.getBackupRequest(), frame, checks);
    case Schema::BACKUP_REPLY:
      return read<node::BackupReply>(from.getBackupReply(), frame, checks);
    case Schema::DECISION_REQUESTS:
      return read<node::DecisionRequests>(from.getDecisionRequests(), frame, checks);
    case Schema::DECISION_REPLIES:
      return read<node::DecisionReplies>(from.getDecisionReplies(), frame, checks);
    default:
      return get_others(from, frame, checks);
  }
}

}  // namespace

std::string encode(const node::PeerMessage& message, Packing packing) {
  return to_bytes(
      [&message](capnp::MessageBuilder& builder) {
        put(EncodeOptions(), builder.initRoot<schema::Frame>(), message);
      },
      packing);
}

std::string encode(const ShardMessage& message, Packing packing) {
  return to_bytes(
      [&message](capnp::MessageBuilder& builder) {
        put(EncodeOptions(), builder.initRoot<schema::Frame>(), message);
      },
      packing);
}

base::Result<PeerFrame> decode_frame(std::string_view bytes) {
  PeerFrame frame;
  const base::Status status =
      from_bytes(bytes, [&frame](capnp::MessageReader& message, Checks& checks) {
        get(message.getRoot<schema::Frame>(), frame, checks);
      });
  if (!status) {
    return status.error();
  }
  return frame;
}

}  // namespace brigade::wire
