#include "sim/cluster/checkers/decision_tracker.h"

#include <algorithm>

#include "bucket/limit_kind.h"

namespace brigade::sim {

void DecisionTracker::sent(node::NodeId from, const node::Send& send) {
  const auto ask = [&](const node::DecisionRequest& one) {
    if (one.reserve || one.peek) {
      return;  // counts by what its leader keeps
    }
    const auto known = limits_.keys().find(one.ledger.key);
    const std::string key = known == limits_.keys().end() ? std::string() : known->second.key;
    asked_.try_emplace({from, one.ticket}, Asked{.bucket = {.limit = one.ledger.limit, .key = key},
                                                 .cost = one.cost,
                                                 .charge = one.charge,
                                                 .id = one.id});
  };
  const auto tell = [&](const node::DecisionReply& one) {
    const auto asked = asked_.find({send.to, one.ticket});
    if (asked == asked_.end() || one.elsewhere || one.unknown) {
      return;
    }
    const Tokens cost = asked->second.cost;
    // What was taken for a request that has been given up goes back.
    const Process& requester = scene_.machine(send.to).node;
    const bool awaited = requester && requester->awaits(one.ticket);
    const bool decides = asked->second.charge ? one.verdict == node::Verdict::kAdmitted ||
                                                    one.verdict == node::Verdict::kRefused
                                              : one.verdict == node::Verdict::kAdmitted && awaited;
    if (decides && cost > Tokens{}) {
      asked->second.cost = Tokens{};  // once
      const Bucket& bucket = asked->second.bucket;
      if (asked->second.charge) {
        admissions_.charged(bucket, cost - one.overdraft);
      } else if (bucket::kind_of(*limits_.find(bucket.limit)) == bucket::LimitKind::kStrict) {
        if (one.remaining < Tokens{}) {
          scene_.fail("a request of a known cost was admitted by " + bucket.limit +
                      ", which is in debt");
        }
        note_told({asked->second.id, bucket, admissions_.queue(bucket).open(scene_.now(), cost)});
      } else {
        admissions_.spent(bucket, cost);
      }
    }
  };
  if (const auto* asks = std::get_if<node::DecisionRequests>(&send.message)) {
    std::for_each(asks->all.begin(), asks->all.end(), ask);
  } else if (const auto* tolds = std::get_if<node::DecisionReplies>(&send.message)) {
    std::for_each(tolds->all.begin(), tolds->all.end(), tell);
  } else if (const auto* settles = std::get_if<node::SettlementRequest>(&send.message)) {
    note_given_back(*settles);
  }
}

// The answer of a strict limit may leave in time and arrive when nobody waits for it any more.
void DecisionTracker::note_told(RefundableAnswer told) {
  while (!told_.empty() && told_.front().entry.at + kGivenBackWithin < scene_.now()) {
    admissions_.queue(told_.front().bucket).close(told_.front().entry);
    told_.pop_front();
  }
  told_.push_back(std::move(told));
}

void DecisionTracker::note_given_back(const node::SettlementRequest& settles) {
  const auto told = std::find_if(told_.begin(), told_.end(),
                                 [&](const RefundableAnswer& one) { return one.id == settles.id; });
  if (told != told_.end() && settles.cost > Tokens{}) {
    admissions_.queue(told->bucket).set(told->entry, Tokens{});
  }
}

}  // namespace brigade::sim
