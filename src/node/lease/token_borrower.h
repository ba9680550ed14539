// A node's search for tokens of one limit: when to ask, whom, and what to make of the answers
// (protocol 5.2). The tokens themselves come as leases (bucket/token_lease.h).
//
// A round asks several peers at once and ends with the last answer or after borrow_timeout. A round
// that brings little is repeated a few times; then requests that wait for a loan are refused until
// the pause is over, demand doubles, or the shard's leader says who has tokens. A quiet node
// first collects from all its peers (TokenCollection). So does any node that believes the limit
// to have the tokens. A pause does not hold a higher class back.
//
// Threads: single-threaded (owner: node). Limits: kOpenMost requests whose answers are accepted.
#pragma once

#include <cstddef>
#include <cstdint>
#include <map>
#include <vector>

#include "base/time.h"
#include "bucket/lease_policy.h"
#include "bucket/token_lease.h"
#include "node/lease/peer_table.h"
#include "node/lease/token_collection.h"
#include "node/types/actions.h"
#include "node/types/rules.h"

namespace brigade::node {

// How requests for leases ended, since the process started.
struct BorrowCounts {
  std::uint64_t granted = 0;    // all that was asked for
  std::uint64_t partly = 0;     // some of it
  std::uint64_t refused = 0;    // the lender had nothing to spare
  std::uint64_t timed_out = 0;  // no answer in time
};

class TokenBorrower {
 public:
  static constexpr std::size_t kOpenMost = 256;

  // `first_request`: requests are numbered from here; no two processes of a node may use the same.
  TokenBorrower(LedgerId ledger, std::uint64_t first_request, Bug bug);

  // What a node has and needs of the limit now.
  struct Needs {
    bucket::BucketState own;
    Tokens has;                            // in its bucket and in leases, for whom it is needed
    Tokens waiting;                        // cost of the requests that wait
    Tokens first;                          // what the one in front lacks
    Tokens unit;                           // the usual cost of a request
    std::uint8_t priority = 0;             // the class that asks
    bucket::Permille reserve = 0;          // what is kept from it
    bucket::Permille largest_reserve = 0;  // of all classes
    Rate lower_demand;                     // of the classes below the one that asks
    NodeId leader;                         // of the limit's shard; zero: unknown
    Account account;
    Version version;
    base::Duration ahead{0};             // bucket::borrow_ahead()
    bool idle = false;                   // no request has come for the quiet time
    TokenCollection::Shortage shortage;  // of the one in front, if `first` is above zero
    bool plenty = false;                 // the limit is believed to have its cost
    Rate served = {};                    // as in LeaseRequest
    bool spares_own = false;             // it borrows as if it had no share
  };
  // Begins a round if one is worth it. Reports to the lenders travel along.
  void consider(const Needs& needs, bucket::HeldLeases& held, PeerTable& peers, Instant now,
                std::vector<Send>& sends);
  // An operator's transfer: asks this lender alone. False while a round is under way.
  bool pull(NodeId lender, Tokens amount, const Needs& needs, bucket::HeldLeases& held,
            const PeerTable& peers, Instant now, std::vector<Send>& sends);
  // For a node that no longer borrows, in place of consider().
  void stop_collecting() {
    collection_.stop();
    collects_at_ = base::kNever;
  }
  // Ends a round whose time is over.
  void expire(PeerTable& peers, Instant now);

  // An answer: at most one of each request is accepted. Returns what was added to `held`.
  Tokens on(NodeId from, const LeaseReply& reply, bucket::HeldLeases& held, PeerTable& peers,
            Instant now);
  void on(const TokensFound& found, Instant now);
  // What a peer said of its bucket, this long ago.
  void heard(NodeId peer, const bucket::BucketState& state, base::Duration age, TimePoint now);
  void forget(NodeId peer);
  // The shard's leader has answered, so this node is not cut off.
  void note_renewal() { lost_lenders_ = false; }

  // A round is under way.
  [[nodiscard]] bool asking() const { return awaited_ > 0; }
  // Whether it is worth waiting for a loan of so much: one is asked for, or may be soon.
  [[nodiscard]] bool hopeful(Tokens lacks, Rate demand, TimePoint now) const;
  // The last round was for a lower class, so its failure says nothing about this one.
  [[nodiscard]] bool outranks_last(bucket::Permille reserve) const {
    return reserve < reserves_.own;
  }
  [[nodiscard]] const TokenCollection& collection() const { return collection_; }
  [[nodiscard]] TokenCollection& collection() { return collection_; }
  // What peers were last heard to lack before they lend: each keeps `reserve` of its bucket, and at
  // least `least`.
  [[nodiscard]] Tokens below_reserves(bucket::Permille reserve, Tokens least) const;
  // Whether a peer's bucket was last heard to be fuller than one of this level and size.
  [[nodiscard]] bool knows_fuller(Tokens level, Tokens size) const;
  // Whether a peer that can be asked was heard to have a share within `lately`.
  [[nodiscard]] bool knows_lender(const PeerTable& peers, base::Duration lately,
                                  TimePoint now) const;
  // Whether tokens may lie where this node cannot get them: a request of the last `lately` is still
  // unanswered, or all lenders have gone since the last renewal.
  [[nodiscard]] bool could_not_ask(base::Duration lately, TimePoint now) const;
  // Whether the last rounds brought nothing: who waits for loans only is refused. Said once.
  [[nodiscard]] bool take_gave_up() { return std::exchange(gave_up_, false); }
  // What is kept from the class that those rounds were for.
  [[nodiscard]] bucket::Permille given_up_reserve() const { return given_up_reserve_; }
  // When the next round may begin, if one is wanted.
  [[nodiscard]] TimePoint next_round() const { return next_round_; }
  [[nodiscard]] TimePoint next_deadline() const {
    return awaited_ > 0 ? answers_by_ : collects_at_;
  }
  [[nodiscard]] const BorrowCounts& counts() const { return counts_; }

  // For checkers: an answer to this request would be accepted; what it would add now.
  [[nodiscard]] bool awaits(std::uint64_t number) const { return open_.contains(number); }
  [[nodiscard]] Tokens would_add(const LeaseReply& reply, Instant now) const;

 private:
  struct Known {
    bucket::BucketState state;
    TimePoint at;
  };
  struct Open {
    NodeId lender;
    Instant sent;  // first: the lease is dated from here (L3)
    Tokens want;
    bucket::Permille reserve = 0;
    std::uint64_t round = 0;
  };

  void borrow(const Needs& needs, bucket::HeldLeases& held, PeerTable& peers, Instant now,
              std::vector<Send>& sends);
  // Begins or stops a collection, or an ordinary round in its place.
  void choose_way(const Needs& needs, bucket::HeldLeases& held, PeerTable& peers, Instant now,
                  std::vector<Send>& sends);
  // Begins the next round of the active collection, or ends its pass.
  void collect(const Needs& needs, bucket::HeldLeases& held, PeerTable& peers, Instant now,
               std::vector<Send>& sends);
  void begin(const Needs& needs, Tokens want, TimePoint now);
  void ask(const bucket::LenderChoice& choice, const Needs& needs, bucket::HeldLeases& held,
           const PeerTable& peers, Instant now, std::vector<Send>& sends);
  [[nodiscard]] std::vector<bucket::Candidate> candidates(const PeerTable& peers,
                                                          TimePoint now) const;
  // Peers together are expected to have so much by then.
  [[nodiscard]] bool promised(Tokens amount, TimePoint now) const;
  void end_round(TimePoint now);
  void pause(TimePoint now);
  void end_pause(TimePoint now);

  LedgerId ledger_;
  std::uint64_t next_request_;
  Bug bug_;
  std::map<NodeId, Known> known_;
  std::map<std::uint64_t, Open> open_;
  std::map<NodeId, TimePoint> silent_;  // lenders that have not answered since they timed out then
  bool lost_lenders_ = false;

  // The round under way, or the last one.
  std::uint64_t round_ = 0;
  std::size_t awaited_ = 0;
  TimePoint answers_by_{};
  Tokens want_;
  Tokens got_;
  Tokens first_;  // what the request in front lacked
  Tokens unit_;   // the usual cost of a request
  Rate demand_;   // when it began
  bucket::Reserves reserves_;
  bool dry_ = false;  // the leader said that nobody has tokens

  int tries_ = 0;  // rounds in a row that brought little
  int lean_ = 0;   // the same, also if they served the request in front
  Tokens owed_;    // what a patient collection has still to bring
  bool gave_up_ = false;
  bucket::Permille given_up_reserve_ = 0;
  base::Duration pause_{0};
  TimePoint next_round_ = TimePoint::min();
  TimePoint load_moved_ = TimePoint::min();
  TimePoint fell_short_at_ = TimePoint::min();  // a round did not bring what the first one lacked
  TimePoint collects_at_ = base::kNever;        // for a request that waits
  TokenCollection collection_;
  BorrowCounts counts_;
};

}  // namespace brigade::node
