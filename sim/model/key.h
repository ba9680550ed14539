// All that users can see of one key, or of the one bucket of a limit. It hears of requests,
// commands and faults, and says which answers are wrong.
#pragma once

#include <cstdint>
#include <deque>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <utility>

#include "sim/model/bans.h"
#include "sim/model/branches.h"
#include "sim/model/notices.h"
#include "sim/model/request.h"
#include "sim/model/sliding.h"
#include "sim/model/slots.h"
#include "sim/model/usage.h"

namespace brigade::sim::model {

struct Settlement {
  enum class Verdict : std::uint8_t {
    kDone,
    kDoneBefore,  // by an attempt whose answer was lost
    kUnanswered,
    kRefused
  };
  Verdict verdict = Verdict::kUnanswered;
  double refunded = 0;
  double overdraft = 0;
};

// The excess of a settlement is a request of its own.
constexpr RequestId kExcess = RequestId{1} << 62U;
// So is the estimate of a call that a renewal may have moved to a later window.
constexpr RequestId kMoved = RequestId{1} << 61U;
// In a calm cluster, a request acts at most so long after its client has heard the last of it.
constexpr double kLingers = 1;

// Each function that returns a text says what is wrong, or nothing.
class Key {
 public:
  // `conditions` must outlive this.
  Key(const Conditions& conditions, const std::string& name);

  // Moves on to the present. Call it at least before and after the conditions change.
  void update();

  // ---- clients ----
  void ask(RequestId id, const Ask& ask);
  [[nodiscard]] std::string answer(RequestId id, const Told& told);
  // The client stops waiting. The request may have taken its tokens, or may yet.
  void give_up(RequestId id);
  // The reservation or slot of an admitted request is settled with this cost.
  void settle(RequestId id, double cost);
  // It was settled with a cost of which a renewal tells a part before the end, or is just renewed.
  void prolong(RequestId id);
  [[nodiscard]] std::string settled(RequestId id, const Settlement& reply);
  // In place of give_up(): the client reports what its undecided call has used.
  void report(RequestId id, double used);
  // `counted`: nullopt if nobody has answered.
  [[nodiscard]] std::string reported(RequestId id, std::optional<bool> counted);
  // The request is sent again with its id.
  void retry(RequestId id);
  // The slot of an admitted request is to be renewed.
  void renew(RequestId id);
  // `confirmed`: nullopt if nobody answered, and false if the slot is said to be gone.
  [[nodiscard]] std::string renewed(RequestId id, double asked, std::optional<bool> confirmed);
  // The answer to a listing of use, which was asked for as a peek.
  [[nodiscard]] std::string listed(RequestId id, const UsageRow& row);
  [[nodiscard]] const Notices& notices() const { return notices_; }
  // Rises with everything that may take tokens from the key, and with every fault.
  [[nodiscard]] std::uint64_t disturbances() const { return disturbances_; }
  // Nothing is under way, and nothing is in doubt.
  [[nodiscard]] bool is_quiet() const;
  // Nodes may not have heard of its latest change yet, or may still wait for their shares.
  [[nodiscard]] bool has_just_changed() const {
    return conditions_->now < std::max(changed_at_, lent_until_) + change_spreads_;
  }
  [[nodiscard]] bool may_have_advances() const { return conditions_->now < advances_until_; }
  // Whether advances of an earlier window, or of earlier terms, may still be held.
  [[nodiscard]] bool may_have_outdated_advances() const;
  // Endless while it may have no bucket, and while nodes may not have heard of a change.
  [[nodiscard]] double most_spendable();
  // The earliest that is possible, by the wall clock.
  [[nodiscard]] double window_ends();
  [[nodiscard]] const Outlook& outlook(RequestId id) const { return open_.at(id).outlook; }

  // ---- operators ----
  void begin(const Command& command);
  void end(Effect effect);
  // A backup that is under way may hold the key as it is now. `saved` began as a copy of this.
  void save_to(Key& saved);
  // Of a saved key: the wall clock has jumped, and a restore refills by it.
  void age(double seconds);
  // The cluster is loaded from that backup. Open requests may count before or after.
  void restore(const Key& saved);

  // ---- faults ----
  void hand_over();
  // `with_slots`: a process that held slots may be lost too, and not just stopped.
  // `withheld`: the part of the burst that a recovery takes.
  void lose_owner(bool with_slots, double withheld);
  // The shard may go on from one copy, which lacks what happened since `lag_from`.
  void may_be_recovered(double lag_from);

 private:
  struct Open {
    Ask ask;
    double asked = 0;
    double asked_wall = 0;
    Outlook outlook;
    bool alone = true;                 // nothing else was under way meanwhile
    std::optional<double> ended = {};  // its client knows no more of it, but it may still act
    bool returned = false;             // its tokens are given back, unless a fault prevents that
    bool slot_may_end = false;         // it has met a change that ends slots
    Range reported = {};               // of its use: the part within its estimate, and all
    unsigned retakes = 0;
  };
  struct Reservation {
    double cost = 0;
    Era first;
    Era last;
    bool free = false;       // it was let through, and took nothing
    bool priced = false;     // it may have taken more than its cost
    bool due = false;        // nothing has happened that may cost it its refund
    double room = kEndless;  // the least that the bucket has lacked beside other reservations
    // Its limit, while the key's bill surely follows the settlement. Else null.
    std::shared_ptr<const Fields> billed = {};
    std::optional<double> actual = {};
    Pots drawn = {};
    double asked = 0;
    bool kept = false;      // by the owner of a quota, as long as it is `billed`
    bool lost = false;      // that owner may have lost it, and then it stays in the bill's error
    bool has_slot = false;  // which may be gone when it is settled
    bool traded = false;    // its settlement has met a change
    bool renewed = false;
    bool moves = false;  // its cost may count in a later window than its own
    double window_ends = kEndless;
    double untold = 0;  // later reservations that may be open, although no client has their ids

    void follow_terms(const Balance& balance, double hidden);
    void follow_window(double wall, Era era);
    [[nodiscard]] bool is_kept() const { return kept && billed && !lost; }
    [[nodiscard]] double unused() const { return std::max(0.0, cost - actual.value_or(cost)); }
  };
  // What reservations leave open in the bill.
  struct OpenUse {
    double surely = 0;
    double surely_before = 0;  // in the previous window
    double refunding = 0;      // is part of neither, and not of the settled use either
    double most = 0;
  };
  struct Moved {
    double at = 0;
    double spent = 0;
    double refunded = 0;
  };

  [[nodiscard]] double in_flight() const;
  [[nodiscard]] bool is_hot() const;
  [[nodiscard]] Moved moved_since(double time) const;
  [[nodiscard]] double refunds_near(const Open& open) const;
  void look(Open& open, double others, double slots);
  void disturb();
  void close_ended();
  void may_have_taken(RequestId id, const Open& open);
  [[nodiscard]] std::string turn_away(RequestId id, const Told& told);
  [[nodiscard]] std::string take(RequestId id, const Open& open, const Told& told);
  [[nodiscard]] std::string take_slot(RequestId id, const Open& open);
  // key_advances.cc
  void expect_advances();
  // `before`: the era before this update.
  void follow_advances(Era before);
  void lose_advances();
  void restore_requests();
  // What an advance may still hold back of the admissions from it.
  [[nodiscard]] double unsettled();
  [[nodiscard]] bool may_be_outdated(const Told& told) const {
    return told.borrowed && told.outcome == "admitted" && may_have_outdated_advances();
  }
  // A request is served without tokens. Returns whether its use is surely counted.
  bool count_free_use(const Open& open);
  // key_calls.cc
  void reserve(RequestId id, const Open& open, const Pots& drawn, bool is_free, bool is_counted);
  void follow_reservations(Balance& balance);
  [[nodiscard]] std::string settle_excess(RequestId id, const Reservation& one,
                                          const Settlement& reply);
  [[nodiscard]] OpenUse open_use() const;
  void follow_open_use();
  // A call that was made in this era is counted or settled, under the key's present terms.
  void expect_notices(Era made);
  [[nodiscard]] std::string judge_ban(const Open& open, const Told& told);
  [[nodiscard]] std::string judge_ban_length(const Open& open, const Told& told);
  // Its use counts in full if that is `billed`, and in a window from `counted` to `last`.
  void charge(const Open& open, Range taken, bool billed, Era counted, Era last = kLatestEra);

  const Conditions* conditions_;
  Branches branches_;
  Slots slots_;
  Sliding sliding_;
  Bans bans_;
  double change_spreads_;
  BanRule ban_rule_;            // the one that bans most readily, of all that the key has had
  Range hold_ = Range::none();  // every `hold` that it has had
  std::map<RequestId, Open> open_;
  std::map<RequestId, Reservation> reservations_;
  Notices notices_;
  double unconfirmed_ = 0;      // use that may still be open, although its client has settled it
  double unclosed_ = 0;         // the most that bills have in their errors beside `reservations_`
  std::deque<Moved> moved_;     // since shortly before the latest fault
  std::deque<Moved> advanced_;  // admissions whose advances may not be settled
  std::deque<Moved> unqueued_;  // refused requests that their owner may still take for waiting
  Era advanced_in_;             // the earliest in which an advance that is held may have been given
  double window_began_ = -kEndless;
  double advances_lost_at_ = -kEndless;
  double advances_from_ = -kEndless;
  double advances_until_ = -kEndless;
  std::deque<double> asked_;  // in the last seconds
  std::uint64_t disturbances_ = 0;
  double hot_until_ = 0;
  double changed_at_ = -kEndless;
  double lent_until_ = -kEndless;  // by an operator's transfer
  double lost_at_ = -kEndless;
  double asked_at_ = -kEndless;
  double closed_at_ = -kEndless;  // when a request with other limits was admitted
  double settled_at_ = -kEndless;
  double marked_at_ = -kEndless;  // when a slot may last have been taken or handed over
  double raised_at_ = -kEndless;  // when it may last have gained tokens other than by refill
  bool expires_ = false;          // of a saved key: it has a rate for a limited time
  bool has_counted_all_ = false;  // its limit has had `count_all`
  bool has_place_ = false;        // among `max_keys`, for as long as it has spent something
};

}  // namespace brigade::sim::model
