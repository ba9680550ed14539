#include "node/admin/transfer_receiver.h"

#include <algorithm>
#include <string>
#include <utility>

namespace brigade::node {
namespace {

constexpr Duration kTransferAgainAfter = base::milliseconds(50);

// These end by themselves, usually within a renewal.
bool is_passing(LoanRefusal refusal) {
  return refusal == LoanRefusal::kOtherVersion || refusal == LoanRefusal::kSessionEnds;
}

// What follows the lender's name.
std::string loan_refusal_text(LoanRefusal refusal, const std::string& limit) {
  switch (refusal) {
    case LoanRefusal::kOtherVersion:
      return " has another version of " + limit + ": a change is under way, so try again";
    case LoanRefusal::kDraining:
      return " is drained, and lends nothing";
    case LoanRefusal::kNoLend:
      return " has an override with --no-lend for " + limit;
    case LoanRefusal::kNoShare:
      return " has no share of " + limit;
    case LoanRefusal::kReserved:
      return " has no tokens of " + limit + " above `lend.reserve`";
    case LoanRefusal::kSessionEnds:
      return " cannot renew its share of " + limit + " in time: see `brigade shards`";
    case LoanRefusal::kNothingToSpare:
      return " has no tokens of " + limit + " to spare";
    case LoanRefusal::kUnstated:
      break;
  }
  return " lent nothing";
}

}  // namespace

void TransferReceiver::on(NodeId from, const TransferRequest& request, Instant now) {
  transfers_.push_back({.requester = from,
                        .request = request,
                        .asks_until = now.slow + kTimeout / 2,
                        .due = now.slow});
}

void TransferReceiver::on(NodeId from, const LeaseReply& reply, Instant now) {
  const auto job = std::ranges::find_if(transfers_, [&](const TransferJob& one) {
    return one.asked == reply.number && one.request.from == from &&
           one.request.limit == reply.ledger.limit;
  });
  const SharedLimit* const limit = job == transfers_.end() ? nullptr : limits_.bucket(reply.ledger);
  if (limit == nullptr) {
    return;
  }
  if (is_passing(reply.refusal) && now.slow < job->asks_until) {
    job->asked.reset();
    job->due = std::min(job->asks_until, now.slow + kTransferAgainAfter);
    return;
  }
  const std::string lender = node_.members.name_of(from);
  const Tokens got = limit->borrower().would_add(reply, now);
  finish(*job, got,
         got > Tokens{}            ? ""
         : reply.amount > Tokens{} ? lender + " answered too late"
                                   : lender + loan_refusal_text(reply.refusal, job->request.limit));
  transfers_.erase(job);
}

std::string TransferReceiver::advance(TransferJob& job, Instant now) {
  const TransferRequest& request = job.request;
  const std::string& self = node_.config.name;
  SharedLimit* const limit = limits_.bucket({.limit = request.limit, .key = {}});
  if (limit == nullptr) {
    return self + " has no bucket of " + request.limit + " to take the tokens";
  }
  if (limits_.draining()) {
    return self + " is drained, and takes no tokens";
  }
  if (limit->borrowing_forbidden()) {
    return self + " has an override with --no-borrow for " + request.limit;
  }
  if (now.slow < job.due) {
    return {};
  }
  if (job.asked) {
    return node_.members.name_of(request.from) + " did not answer";
  }
  Actions actions;
  if (!limit->pull(request.from, request.amount, limits_.peers(), now, actions)) {
    return now.slow < job.asks_until ? "" : self + " is busy borrowing for its own requests";
  }
  // An open breaker stops no operator. A half-open one takes the transfer as its probe.
  limits_.peers().admit(request.from, now.slow);
  Send& send = actions.sends.back();
  job.asked = std::get<LeaseRequest>(send.message).number;
  job.due = now.slow + kTimeout / 2;
  node_.outbox.send(send.to, std::move(send.message), send.expires);
  return {};
}

void TransferReceiver::finish(const TransferJob& job, Tokens amount, std::string reason) {
  node_.outbox.send(
      job.requester,
      TransferReply{.ticket = job.request.ticket, .amount = amount, .reason = std::move(reason)});
}

void TransferReceiver::run(Instant now) {
  for (auto job = transfers_.begin(); job != transfers_.end();) {
    if (std::string failure = advance(*job, now); failure.empty()) {
      ++job;
    } else {
      finish(*job, Tokens{}, std::move(failure));
      job = transfers_.erase(job);
    }
  }
}

}  // namespace brigade::node
