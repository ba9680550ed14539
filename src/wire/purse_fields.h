// schema/common.capnp: credit and overage. Most keys have none, and then nothing is written.
#pragma once

#include "bucket/purse.h"
#include "wire/checks.h"

namespace brigade::wire {

// `init` makes the field.
template <class Init>
void put_drawn(const bucket::Drawn& drawn, const Init& init) {
  if (drawn != bucket::Drawn()) {
    auto to = init();
    to.setWindowCredit(drawn.window_credit.micro());
    to.setCredit(drawn.credit.micro());
    to.setOverage(drawn.overage.micro());
  }
}
template <class Reader>
bucket::Drawn get_drawn(Reader from, Checks& checks) {
  return {.window_credit = checks.held(from.getWindowCredit()),
          .credit = checks.held(from.getCredit()),
          .overage = checks.held(from.getOverage())};
}

template <class Builder>
void put_open_use(Builder to, const bucket::OpenUse& calls) {
  to.setOpen(calls.open.micro());
  to.setPreviousOpen(calls.previous_open.micro());
  to.setUncharged(calls.uncharged.micro());
  to.setPreviousUncharged(calls.previous_uncharged.micro());
  to.setUnpaid(calls.unpaid.micro());
  put_drawn(calls.revoked, [&] { return to.initRevoked(); });
}
template <class Reader>
bucket::OpenUse get_open_use(Reader from, Checks& checks) {
  return {.open = checks.held(from.getOpen()),
          .previous_open = checks.held(from.getPreviousOpen()),
          .uncharged = checks.held(from.getUncharged()),
          .previous_uncharged = checks.held(from.getPreviousUncharged()),
          .unpaid = checks.held(from.getUnpaid()),
          .revoked = get_drawn(from.getRevoked(), checks)};
}

// These two take the struct that has a field `purse`.
template <class Builder>
void put_purse(Builder owner, const bucket::Purse& purse) {
  if (purse != bucket::Purse()) {
    auto to = owner.initPurse();
    to.setWindowCredit(purse.window_credit.micro());
    to.setCredit(purse.credit.micro());
    to.setAdvanced(purse.advanced.micro());
    to.setPreviousAdvanced(purse.previous_advanced.micro());
    put_drawn(purse.drawn, [&] { return to.initDrawn(); });
    put_drawn(purse.previous, [&] { return to.initPrevious(); });
    to.setCreditNotices(purse.credit_notices);
    to.setCreditNoticed(purse.credit_noticed);
    if (purse.calls != bucket::OpenUse()) {
      put_open_use(to.initCalls(), purse.calls);
    }
    if (purse.ended != bucket::EndedWindow()) {
      auto ended = to.initEnded();
      ended.setWindowCredit(purse.ended.window_credit.micro());
      ended.setDebt(purse.ended.debt.micro());
      ended.setUnpaid(purse.ended.unpaid.micro());
      ended.setUntaken(purse.ended.untaken.micro());
    }
  }
}
template <class Reader>
bucket::Purse get_purse(Reader owner, Checks& checks) {
  const auto from = owner.getPurse();
  return {.window_credit = checks.held(from.getWindowCredit()),
          .credit = checks.held(from.getCredit()),
          .drawn = get_drawn(from.getDrawn(), checks),
          .previous = get_drawn(from.getPrevious(), checks),
          .advanced = checks.held(from.getAdvanced()),
          .previous_advanced = checks.held(from.getPreviousAdvanced()),
          .calls = get_open_use(from.getCalls(), checks),
          .ended = {.window_credit = checks.held(from.getEnded().getWindowCredit()),
                    .debt = checks.held(from.getEnded().getDebt()),
                    .unpaid = checks.held(from.getEnded().getUnpaid()),
                    .untaken = checks.tokens(from.getEnded().getUntaken())},
          .credit_notices = from.getCreditNotices(),
          .credit_noticed = from.getCreditNoticed()};
}

}  // namespace brigade::wire
