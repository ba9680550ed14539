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
  add_to(credit, back.credit);
  add_to(window_credit, windows_ago == 0 ? back.window_credit : Tokens{});
  if (windows_ago <= 1) {
    Drawn& sums = windows_ago == 0 ? drawn : previous;
    add_to(sums.window_credit, -back.window_credit);
    add_to(sums.credit, -back.credit);
    add_to(sums.overage, -back.overage);
  }
  return back.total();
}

void Purse::top_up(Tokens amount, bool this_window) {
  add_to(this_window ? window_credit : credit, amount);
}

}  // namespace brigade::bucket
