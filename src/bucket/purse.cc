#include "bucket/purse.h"

#include <algorithm>

namespace brigade::bucket {
namespace {

using base::Tokens;

void add_to(Tokens& sum, Tokens more) {
  sum = std::clamp(sum + more, Tokens{}, Tokens::micro(Tokens::kMaxMicro));
}

Tokens take_from(Tokens& rest, Tokens most) {
  const Tokens part = std::min(rest, most);
  rest -= part;
  return part;
}

}  // namespace

Tokens Purse::room(Tokens overage) const {
  return window_credit + credit + std::max(Tokens{}, overage - drawn.overage);
}

void Purse::draw(Tokens amount) {
  Drawn parts;
  parts.window_credit = take_from(window_credit, amount);
  parts.credit = take_from(credit, amount - parts.total());
  parts.overage = amount - parts.total();
  add_to(drawn.window_credit, parts.window_credit);
  add_to(drawn.credit, parts.credit);
  add_to(drawn.overage, parts.overage);
}

Tokens Purse::give_back(const Drawn& made, Tokens most, unsigned windows_ago) {
  Drawn back;
  back.overage = take_from(most, made.overage);
  back.credit = take_from(most, made.credit);
  back.window_credit = take_from(most, made.window_credit);
  add_to(credit, back.credit - take_from(calls.revoked.credit, back.credit));
  if (windows_ago == 0) {
    add_to(window_credit,
           back.window_credit - take_from(calls.revoked.window_credit, back.window_credit));
  }
  if (windows_ago <= 1) {
    Drawn& sums = windows_ago == 0 ? drawn : previous;
    add_to(sums.window_credit, -back.window_credit);
    add_to(sums.credit, -back.credit);
    add_to(sums.overage, -back.overage);
  }
  return back.total();
}

Tokens Purse::give_back_any(const Drawn& made, Tokens most) {
  Drawn first = drawn;
  if (window_credit + credit > Tokens{}) {
    first.overage = std::min(made.overage, drawn.overage);
    first.credit = window_credit > Tokens{} ? std::min(made.credit, drawn.credit) : drawn.credit;
  }
  const Tokens back = give_back(first, most, 0);
  return back + give_back(Drawn(drawn), most - back, 0);
}

void Purse::top_up(Tokens amount, bool this_window) {
  Tokens& left = this_window ? window_credit : credit;
  Tokens& revoked = this_window ? calls.revoked.window_credit : calls.revoked.credit;
  const Tokens held = std::min(calls.open + calls.previous_open,
                               this_window ? drawn.window_credit : drawn.credit + previous.credit);
  revoked = std::max(revoked, std::min(held, revoked - amount - left));
  add_to(left, amount);
  credit_noticed = credit_noticed && amount <= Tokens{};
}

}  // namespace brigade::bucket
