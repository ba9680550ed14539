// Counts the calls of one key, so that its bill follows from what they finally cost, in any order
// (protocol 6.27). It changes the key's counter, which must be up to date, and lives for one step.
#pragma once

#include <cstdint>

#include "bucket/counter.h"

namespace brigade::bucket {

class Bill {
 public:
  enum class Rules : std::uint8_t {
    kReleased,    // of cluster version 10, which only count() and notice_refusal() know
    kDebtsLapse,  // of versions 11 to 14: late use cancels a debt that fits into its bill's quota
    kTotals,
    kOwnDraws  // an injected bug: a refund returns only what its own call drew
  };
  struct Correction {
    base::Tokens refunded = {};
    base::Tokens overdraft = {};  // used above the estimate, and taken from nothing
  };

  // What the key's reservations may still give back.
  struct Unsettled {
    base::Tokens present = {};
    base::Tokens previous = {};  // of earlier windows
  };

  // `policy` has the key's terms.
  Bill(Counter& counter, const LimitSpec& policy, const CounterAge& age, Unsettled unsettled,
       Rules rules = Rules::kTotals)
      : counter_(counter), policy_(policy), age_(age), unsettled_(unsettled), rules_(rules) {
    counter.keeps_ended = counter.keeps_ended || rules != Rules::kReleased;
  }

  // Counts a cost that is final. Returns the part that nothing has taken.
  base::Tokens count(base::Tokens cost, Counting counting);
  // Counts an estimate, which stays open until it is settled.
  CounterMark reserve(base::Tokens cost, Counting counting);
  // The call that was counted with `cost` at this mark has used `actual`.
  Correction settle(const CounterMark& made, base::Tokens cost, base::Tokens actual);
  // Counts a call that was served without an admission, in the window before if that has `ended`.
  void count_served(base::Tokens estimate, base::Tokens actual, bool ended, Counting counting);
  // The bill of that window may be wrong by so much.
  void add_error(base::Tokens amount, bool ended);
  // A key that is refused for lack of tokens has reached 100 %, or the end of its credit, if at
  // most a tenth of that is left. Returns whether this gives a notice.
  bool notice_refusal(base::Tokens cost);

 private:
  [[nodiscard]] base::Tokens open() const;
  void note_terms(bool is_final);
  void notice();
  bool notice_credit();
  void note_unpaid(base::Tokens amount);
  // Lets `step` work on the bill of the window before.
  template <class Step>
  void in_ended_window(const Step& step);
  void add_served(base::Tokens estimate, base::Tokens actual, bool only_use);
  base::Tokens add_excess(base::Tokens excess, bool only_use);
  Correction correct(const CounterMark& made, base::Tokens cost, base::Tokens actual);
  base::Tokens refund(const CounterMark& made, base::Tokens amount);
  void close(const CounterMark& made, base::Tokens cost, bool is_billed);

  Counter& counter_;
  const LimitSpec& policy_;
  const CounterAge& age_;
  Unsettled unsettled_;
  Rules rules_;
};

}  // namespace brigade::bucket
