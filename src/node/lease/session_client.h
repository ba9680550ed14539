// A node's side of its session with one shard: opening, renewing, lapsing, and the rights it
// brought.
//
// Source: protocol 3.3 to 3.6. Threads: single-threaded (owner: node).
// Invariant: valid_until is dated from the send of a renewal that was answered; two machines'
// clocks are never compared.
#pragma once

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <functional>
#include <map>
#include <optional>
#include <vector>

#include "base/time.h"
#include "node/lease/share_bucket.h"
#include "node/types/messages.h"
#include "node/types/rules.h"

namespace brigade::node {

// What an answer to a renewal brings.
struct SessionEvents {
  bool answered = false;  // the leader spoke: readiness
  bool limits = false;    // its limits are news
  bool is_back = false;   // it is the first answer, or the first after an outage
};

class SessionClient {
 public:
  using Buckets = std::map<LedgerId, ShareBucket*>;
  // A renewal confirms so many of the buckets that hold rights, in rotation.
  static constexpr std::size_t kConfirmedMax = 16;

  // `start`: how often this node was started, this process included. `linger`: how long after its
  // end what it gave may still be used; such a session is never returned, it runs out.
  SessionClient(ShardId shard, Boot boot, std::uint64_t start, const Rules& rules,
                base::Duration linger = {});

  // This shard's buckets: a session is wanted while there are any.
  void attach(const LedgerId& id, ShareBucket& own, Instant now);
  // Its ledger is closed, as its leader said. Another bucket of the same ledger may follow.
  void detach(const LedgerId& id, Instant now);

  // Ends the session if its time is over.
  void expire(Instant now);
  // What to send to the shard's leader now, if anything is due. `demands` are this shard's reports.
  std::optional<PeerMessage> due(Instant now,
                                 const std::function<std::vector<DemandReport>()>& demands);
  // When due() may have something next, on the slow line.
  [[nodiscard]] TimePoint next_deadline() const { return std::min(next_due_, ask_again_); }
  // Something changed that the leader should hear soon (a hint of a new configuration, a new
  // leader).
  void hurry(Instant now);
  // Somebody else seems to lead.
  void follow_hint(Instant now);
  // Who was asked last does not lead, and knows nothing new of who does.
  void look_further(Instant now);

  void on(const OpenSessionReply& answer, Instant now);
  SessionEvents on(const RenewReply& answer, Instant now);
  // Takes rights over; what was adopted is returned, so that the next change can follow.
  std::optional<ShrunkNotice> on(const RightsNotice& notice, Instant now);
  // The rights in an answer; on(answer) comes first.
  std::optional<ShrunkNotice> adopt(const RenewReply& answer, Instant now);

  // The live process declares its session over (clean stop): the buckets are dead from here
  // on, what they held is owed, and no further session begins until resume().
  void end_and_return(Instant now);
  // What ended sessions have left, to be handed back until the shard has taken it.
  [[nodiscard]] const std::vector<ReturnSession>& owed() const { return owed_; }
  void returned(Account account);
  [[nodiscard]] bool idle() const { return shares_.empty(); }
  // No session is open and nothing is owed.
  [[nodiscard]] bool clear() const { return !account_ && !ended_account_ && owed_.empty(); }
  // Sessions may be opened again.
  void resume(Instant now);

  [[nodiscard]] bool live(Instant now) const { return account_ && now.fast < valid_until_; }
  [[nodiscard]] Account account() const { return account_; }
  [[nodiscard]] Version config_known() const { return config_known_; }
  [[nodiscard]] ShardId shard() const { return shard_; }
  // Requests in a row that no leader answered.
  [[nodiscard]] int unanswered() const { return unanswered_; }
  // When a leader answered a renewal last, slow line; TimePoint::min(): none ever did.
  [[nodiscard]] TimePoint answered_at() const { return answered_at_; }
  [[nodiscard]] TimePoint valid_until() const { return valid_until_; }
  void check_invariants() const;

 private:
  // The session is over, and all that it gave.
  void end_session();
  // The same, and there is nothing to return of it.
  void close();
  void give_back(Account account, Instant now);
  std::vector<Confirmation> confirmations();
  // `sent`: when the renewal left that they answer, if they answer one.
  std::optional<ShrunkNotice> adopt(const std::vector<Rights>& rights, TimePoint sent, Instant now);

  ShardId shard_;
  Boot boot_;
  std::uint64_t start_;
  Rules rules_;
  base::Duration linger_;
  Buckets shares_;
  std::size_t next_confirmed_ = 0;  // position in shares_
  std::uint64_t attempt_ = 1;
  Account account_;
  // Of the last session, until a new one is open: it is returned then, so that its rights
  // are free before the shard would reclaim them.
  Account ended_account_;
  std::vector<ReturnSession> owed_;
  TimePoint detached_ = TimePoint::min();  // the last time in this session, fast line
  bool confirmed_ = false;                 // some renewal of this account was answered
  TimePoint valid_until_{};                // fast line
  TimePoint next_due_{};                   // slow line
  TimePoint ask_again_ = base::kNever;     // the last renewal is not answered; slow line
  TimePoint next_hint_{};
  Version config_known_;
  TimePoint answered_at_ = TimePoint::min();
  int unanswered_ = 0;
  bool stopped_ = false;
};

}  // namespace brigade::node
