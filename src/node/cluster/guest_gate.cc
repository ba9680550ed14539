#include "node/cluster/guest_gate.h"

#include <algorithm>
#include <utility>
#include <variant>

#include "base/overloaded.h"

namespace brigade::node {
namespace {

using base::AnyOf;

// Only CL.THROTTLE brings its limit along. Under another name, that would declare one.
bool declares_nothing(const auto& request) {
  return !request.implicit || (request.implicit->name == request.ledger.limit &&
                               request.ledger.limit.starts_with(bucket::kImplicitNames));
}

bool only_decides(const DecisionRequest& request) {
  return declares_nothing(request) && std::ranges::all_of(request.others, only_decides);
}

// The store checks the limit's `client_reset`, and the leader whose session is returned.
bool admit_command(Command& command) {
  const auto* const change = std::get_if<Configure>(&command);
  if (change == nullptr) {
    return std::holds_alternative<ReturnSession>(command);
  }
  if (change->keys.size() != 1) {
    return false;
  }
  const KeyChange asked = change->keys.front();
  command = Configure{.keys = {{.act = KeyChange::Act::kReset,
                                .id = asked.id,
                                .key = asked.key,
                                .request = asked.request,
                                .by_client = true}}};
  return asked.act == KeyChange::Act::kReset && asked.by_client;
}

SurveyReply own_traffic(SurveyReply told) {
  return {.ticket = told.ticket,
          .buckets = std::move(told.buckets),
          .refused = std::move(told.refused),
          .throttle = told.throttle,
          .explained = {.answered = told.explained.answered,
                        .last = told.explained.last,
                        .sees_back = told.explained.sees_back},
          .users = std::move(told.users),
          .breakers = std::move(told.breakers)};
}

}  // namespace

// There is no default, so a new kind of message does not compile until it is listed here.
bool admit_from_guest(PeerMessage& message) {
  const base::Overloaded admits{
      // Sessions, shares and loans.
      [](AnyOf<OpenSessionRequest, RenewRequest, ShrunkNotice, LoadNotice, LeaseReturn,
               TransferReply, ClockQuery> auto&) { return true; },
      [](LeaseRequest& request) { return declares_nothing(request); },
      [](LeaseReply& reply) { return reply.ledger.key == KeyHash{}; },
      [](ConfigHint& hint) { return hint.served; },
      // The requests of its clients.
      [](DecisionRequests& requests) { return std::ranges::all_of(requests.all, only_decides); },
      [](SettlementRequest& request) { return request.step.act != CallStep::Act::kNote; },
      [](AnyOf<ForwardedSettleRequest, ForwardedSettleReply, SlotSettleRequest, SlotSettleReply,
               SlotRenewRequest, SlotsReport, LastMarksRequest, AdaptReports, DeputyRequests,
               DeputyReplies, QueueUpdate, WaitersMoved> auto&) { return true; },
      [](ProposeRequest& request) { return admit_command(request.command); },
      [](SurveyReply& reply) {
        reply = own_traffic(std::move(reply));
        return true;
      },
      // Only an operator asks these.
      [](AnyOf<SurveyRequest, TransferRequest, BackupRequest, UsageRequest> auto&) {
        return false;
      },
      // Only a node with replicas says these.
      [](AnyOf<OpenSessionReply, RenewReply, LeaderHint, RightsNotice, TokensFound, DecisionReplies,
               SettlementReply, ProposeReply, SlotsQuery, SlotRenewed, SlotsEnded, AdaptNotices,
               AdvanceRecall, QueueNews, QueueNotice, BackupReply, UsageReply, ClockReply,
               ReplicaGone, SnapshotPart, SnapshotHave> auto&) { return false; }};
  return std::visit(admits, message);
}

bool admit_from_guest(const RelayMessage& message) {
  return std::visit(base::Overloaded{[](const RelayRequest&) { return true; },
                                     [](const RelayReply&) { return false; }},
                    message);
}

}  // namespace brigade::node
