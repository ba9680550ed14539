#include "sim/cluster/checkers/decision_tracker.h"

#include <algorithm>

namespace brigade::sim {

void DecisionTracker::sent(node::NodeId from, const node::Send& send) {
  if (const auto* requests = std::get_if<node::DecisionRequests>(&send.message)) {
    for (const node::DecisionRequest& request : requests->all) {
      note_request(from, request);
    }
  } else if (const auto* replies = std::get_if<node::DecisionReplies>(&send.message)) {
    for (const node::DecisionReply& reply : replies->all) {
      note_reply(send.to, reply);
    }
  }
}

void DecisionTracker::note_request(node::NodeId from, const node::DecisionRequest& request) {
  if (request.reserve || request.peek) {
    return;  // counts by what its leader keeps
  }
  const auto known = limits_.keys().find(request.ledger.key);
  const std::string key = known == limits_.keys().end() ? std::string() : known->second.key;
  asked_.try_emplace({from, request.ticket},
                     Asked{.bucket = {.limit = request.ledger.limit, .key = key},
                           .cost = request.cost,
                           .charge = request.charge,
                           .id = request.id,
                           .at = scene_.now()});
}

void DecisionTracker::note_reply(node::NodeId to, const node::DecisionReply& reply) {
  const auto found = asked_.find({to, reply.ticket});
  if (found == asked_.end() || reply.elsewhere || reply.unknown) {
    return;
  }
  Asked& asked = found->second;
  const bool took = reply.verdict == node::Verdict::kAdmitted ||
                    (asked.charge && reply.verdict == node::Verdict::kRefused);
  if (!took || asked.cost == Tokens{}) {
    return;
  }
  // A request that has been given up admits nobody.
  const Process& requester = scene_.machine(to).node;
  const bool awaited = requester && requester->awaits(reply.ticket);
  const Bucket& bucket = asked.bucket;
  // Its requester may have led in between, and have answered it without a message.
  const bool again = reply.again && !admissions_.queue(bucket).late();
  const bool counts = awaited || (asked.charge && !again);
  if (counts) {
    TimePoint& newest = newest_counted_[{to, bucket}];
    newest = std::max(newest, asked.at);
  }
  if (!counts || std::exchange(asked.counted, true)) {
    admissions_.note_taken(bucket, asked.cost);
  } else if (asked.charge) {
    admissions_.charged(bucket, asked.cost - reply.overdraft, asked.at);
  } else if (VirtualQueue& queue = admissions_.queue(bucket); queue.late()) {
    if (reply.remaining < Tokens{}) {
      scene_.fail("a request of a known cost was admitted by " + bucket.limit +
                  ", which is in debt");
    }
    note_told({asked.id, bucket, queue.open(asked.at, asked.cost)});
  } else {
    admissions_.spent(bucket, asked.cost, asked.at);
  }
}

bool DecisionTracker::may_be_counted(node::NodeId requester, const Bucket& bucket,
                                     TimePoint asked) const {
  const auto newest = newest_counted_.find({requester, bucket});
  return newest != newest_counted_.end() && newest->second >= asked;
}

// The answer of a strict limit may leave in time and arrive when nobody waits for it any more.
void DecisionTracker::note_told(RefundableAnswer told) {
  while (!told_.empty() && told_.front().entry.at + kAppliedWithin < scene_.now()) {
    admissions_.queue(told_.front().bucket).close(told_.front().entry);
    told_.pop_front();
  }
  told_.push_back(std::move(told));
}

void DecisionTracker::applied(const node::StrictSettle& settle) {
  const auto told = std::find_if(told_.begin(), told_.end(),
                                 [&](const RefundableAnswer& one) { return one.id == settle.id; });
  if (told != told_.end() && settle.cost > Tokens{}) {
    admissions_.queue(told->bucket).set(told->entry, Tokens{});
  }
}

}  // namespace brigade::sim
