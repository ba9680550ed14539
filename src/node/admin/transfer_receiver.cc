#include "node/admin/transfer_receiver.h"

#include <string>
#include <utility>

namespace brigade::node {

void TransferReceiver::on(NodeId from, const TransferRequest& request, Instant now) {
  if (limits_.bucket({.limit = request.limit, .key = {}}) == nullptr) {
    outbox_.send(
        from, TransferReply{.ticket = request.ticket, .reason = "this limit holds no tokens here"});
    return;
  }
  transfers_.push_back({.requester = from, .request = request, .deadline = now.slow + kTimeout});
}

void TransferReceiver::run(Instant now) {
  for (auto it = transfers_.begin(); it != transfers_.end();) {
    SharedLimit* const limit = limits_.bucket({.limit = it->request.limit, .key = {}});
    const auto done = [&](Tokens amount, std::string reason) {
      outbox_.send(it->requester, TransferReply{.ticket = it->request.ticket,
                                                .amount = amount,
                                                .reason = std::move(reason)});
      it = transfers_.erase(it);
    };
    if (limit == nullptr) {
      done(Tokens{}, "this limit was deleted");
      continue;
    }
    if (!it->begun) {
      Actions asked;
      it->borrowed_before = limit->share().totals().borrowed;
      it->begun = limit->pull(it->request.from, it->request.amount, limits_.peers(), now, asked);
      for (Send& send : asked.sends) {
        outbox_.send(send.to, std::move(send.message), send.expires);
      }
      if (!it->begun && now.slow >= it->deadline) {
        done(Tokens{}, "the receiving bucket has no room or no rights");
        continue;
      }
    } else if (!limit->borrower().asking()) {
      const Tokens got = limit->share().totals().borrowed - it->borrowed_before;
      done(got, got > Tokens{} ? "" : "the lender had nothing to spare or did not answer");
      continue;
    }
    ++it;
  }
}

}  // namespace brigade::node
