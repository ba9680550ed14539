// The last resort of a request that lacks tokens of a spread limit: the node asks all its peers for
// whatever they have, regardless of estimates and back-off (protocol 6.6). It is what makes a
// `retry_after` true, because tokens are refilled in parts across all nodes.
//
// This class decides when to collect and whom to ask next. TokenBorrower sends the requests. A pass
// asks every peer once, in rounds. It is repeated while a share is moving between nodes.
//
// Where clients compete for the limit, collections would cost many messages and gain nothing. Such
// a crowded node collects once in each time slot, and tells its clients to come when a slot begins.
//
// A node that believes the limit to have the tokens collects also when it is not quiet, and waits
// longer for shares that move.
//
// Threads: single-threaded (owner: node).
#pragma once

#include <optional>
#include <set>
#include <span>
#include <vector>

#include "base/ids.h"
#include "base/time.h"
#include "base/tokens.h"
#include "bucket/lease_policy.h"

namespace brigade::node {

class TokenCollection {
 public:
  // A request that lacks tokens at this node.
  struct Shortage {
    base::Tokens cost;
    base::Tokens has;              // what its class can spend here
    bucket::Permille reserve = 0;  // what is kept from its class
    base::Rate rate;               // of the limit
    base::Duration quiet{0};       // bucket::quiet_time()
    base::TimePoint admitted_at;   // this node's last admission
  };

  // When a collection for it may begin: once the node has admitted nothing for the quiet time, and
  // not before the tokens that the last collection missed can exist.
  [[nodiscard]] base::TimePoint due(const Shortage& shortage) const;
  void begin(const Shortage& shortage, base::TimePoint now);
  // For requests whose tokens the limit is believed to have, whenever other rounds do not bring
  // them.
  void begin_patiently(base::TimePoint now);
  [[nodiscard]] bool is_patient() const { return active_ && patient_; }
  // The request was served, or waits no longer.
  void stop() { active_ = false; }
  [[nodiscard]] bool active() const { return active_; }
  // The next pass begins no sooner.
  [[nodiscard]] base::TimePoint resumes_at() const { return resumes_at_; }

  // A request lacks tokens. Clients compete if it comes before the last one was told to.
  void note_short(base::TimePoint admitted_at, base::TimePoint now);
  // A client is told to wait so long.
  void told(base::Duration wait, base::TimePoint now);
  // Requests have lately come sooner than they were told to, and the last one was no timely retry.
  [[nodiscard]] bool is_flooded(base::TimePoint now) const;
  [[nodiscard]] bool crowded(base::TimePoint now) const;
  // The wait, or on a crowded node the time until the first slot after it begins.
  [[nodiscard]] base::Duration round_up(base::Duration wait, base::TimePoint now) const;

  // The peers to ask in the next round; none when this pass has asked them all.
  std::vector<bucket::LenderChoice> next(std::span<const bucket::Candidate> peers,
                                         base::Tokens want);
  // A peer has answered, and its share has this rate.
  void answered(base::Rate rate) { seen_ = capped_sum(seen_, rate); }
  // A pass has not brought enough. Another one follows, or the collection is no longer active.
  // `own`: the rate of this node's share.
  void end_pass(const Shortage& shortage, base::Rate own, base::TimePoint now);

 private:
  // A collection that brought too little.
  struct Failure {
    base::Tokens found;
    bucket::Permille reserve = 0;
    base::TimePoint at;
  };

  void begin_pass(base::TimePoint at);

  bool active_ = false;
  bool patient_ = false;
  int passes_ = 0;  // that have ended
  base::TimePoint resumes_at_{};
  std::set<base::NodeId> asked_;  // in this pass
  base::Rate seen_;               // the sum of their shares
  // The part of the rate that stays out of reach, at nodes that are down or do not lend.
  base::Rate unreachable_;
  std::optional<Failure> failure_;  // of the last collection
  base::TimePoint began_ = base::TimePoint::min();

  base::Duration slot_{0};
  int contested_ = 0;    // rises with each collection before which clients competed, else falls
  bool early_ = false;   // they have competed since the last one
  bool obeyed_ = false;  // the last request that lacked tokens came when it was told to
  base::TimePoint early_at_ = base::TimePoint::min();
  base::TimePoint told_at_ = base::TimePoint::min();
  base::TimePoint told_until_ = base::TimePoint::min();
  base::TimePoint unrounded_until_ = base::TimePoint::min();  // of all waits that ignore the slots
};

}  // namespace brigade::node
