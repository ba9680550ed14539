// schema/commands.capnp: the token store's commands.
#pragma once

#include <algorithm>
#include <array>
#include <variant>

#include "node/types/commands.h"
#include "wire/advance_fields.h"
#include "wire/ban_fields.h"
#include "wire/charge_fields.h"
#include "wire/common_fields.h"
#include "wire/reservation_fields.h"
#include "wire/restore_fields.h"
#include "wire/slot_fields.h"
#include "wire/state_check_fields.h"
#include "wire/strict_fields.h"
#include "wire/usage_fields.h"

namespace brigade::wire {

// ---- sessions ----
template <class Builder>
void put(EncodeOptions, Builder to, const node::OpenSession& command) {
  to.setNode(command.node.value());
  put_boot(to, command.boot);
  to.setStart(command.start);
  to.setAttempt(command.attempt);
  to.setLinger(command.linger.count());
}
template <class Reader>
void get(Reader from, node::OpenSession& command, Checks& checks) {
  command.node = base::NodeId(from.getNode());
  command.boot = get_boot(from);
  command.start = from.getStart();
  command.attempt = from.getAttempt();
  command.linger = checks.span(from.getLinger());
}

template <class Builder>
void put(EncodeOptions options, Builder to, const node::ReturnedTokens& returned) {
  put(options, to.initLedger(), returned.ledger);
  to.setTokens(returned.tokens.micro());
  to.setGranted(returned.granted.micro());
  to.setEpoch(returned.epoch.value());
  to.setSurplus(returned.surplus.micro());
}
template <class Reader>
void get(Reader from, node::ReturnedTokens& returned, Checks& checks) {
  get(from.getLedger(), returned.ledger, checks);
  returned.tokens = checks.tokens(from.getTokens());
  returned.granted = checks.held(from.getGranted());
  returned.epoch = node::Epoch(from.getEpoch());
  returned.surplus = checks.held(from.getSurplus());
}

template <class Builder>
void put(EncodeOptions options, Builder to, const node::ReturnSession& command) {
  to.setStamp(command.stamp.count());
  to.setAccount(command.account.value());
  put_boot(to, command.boot);
  put_each(options, to.initReturned(size_of(command.returned)), command.returned);
}
template <class Reader>
void get(Reader from, node::ReturnSession& command, Checks& checks) {
  command.stamp = checks.span(from.getStamp());
  command.account = node::Account(from.getAccount());
  command.boot = get_boot(from);
  get_each(from.getReturned(), command.returned, checks);
}

template <class Builder>
void put(EncodeOptions, Builder to, const node::ReclaimSession& command) {
  to.setStamp(command.stamp.count());
  to.setAccount(command.account.value());
}
template <class Reader>
void get(Reader from, node::ReclaimSession& command, Checks& checks) {
  command.stamp = checks.span(from.getStamp());
  command.account = node::Account(from.getAccount());
}

// ---- shares ----
template <class Builder>
void put_change(Builder to, const node::ShrinkShare& change) {
  auto shrink = to.initShrink();
  shrink.setRate(change.rate.nano_per_second());
  shrink.setSize(change.size.micro());
}
template <class Builder>
void put_change(Builder to, const node::AckShrink& change) {
  auto acknowledge = to.initAcknowledge();
  acknowledge.setEpoch(change.epoch.value());
  acknowledge.setKept(change.size.micro());
  acknowledge.setSurplus(change.surplus.micro());
  acknowledge.setKeptRate(change.rate.nano_per_second());
}
template <class Builder>
void put_change(Builder to, const node::GrowShare& change) {
  auto grow = to.initGrow();
  grow.setMoreRate(change.more_rate.nano_per_second());
  grow.setMoreSize(change.more_size.micro());
  grow.setTokens(change.tokens.micro());
}
template <class Builder>
void put(EncodeOptions options, Builder to, const node::ShareChange& change) {
  std::visit(
      [&](const auto& one) {
        put(options, to.initLedger(), one.ledger);
        to.setAccount(one.account.value());
        put_change(to, one);
      },
      change);
}
template <class Reader>
void get(Reader from, node::ShareChange& change, Checks& checks) {
  using Schema = typename Reader::Reads;
  node::LedgerId ledger;
  get(from.getLedger(), ledger, checks);
  const node::Account account(from.getAccount());
  switch (from.which()) {
    case Schema::SHRINK:
      change = node::ShrinkShare{.ledger = ledger,
                                 .account = account,
                                 .rate = checks.rate(from.getShrink().getRate()),
                                 .size = checks.tokens(from.getShrink().getSize())};
      return;
    case Schema::ACKNOWLEDGE:
      change = node::AckShrink{.ledger = ledger,
                               .account = account,
                               .epoch = node::Epoch(from.getAcknowledge().getEpoch()),
                               .size = checks.held(from.getAcknowledge().getKept()),
                               .surplus = checks.tokens(from.getAcknowledge().getSurplus()),
                               .rate = checks.rate(from.getAcknowledge().getKeptRate())};
      return;
    case Schema::GROW:
      change = node::GrowShare{.ledger = ledger,
                               .account = account,
                               .more_rate = checks.rate(from.getGrow().getMoreRate()),
                               .more_size = checks.tokens(from.getGrow().getMoreSize()),
                               .tokens = checks.tokens(from.getGrow().getTokens())};
      return;
  }
  checks.refuse_unknown("change of shares", from.which());
}

template <class Builder>
void put(EncodeOptions options, Builder to, const node::ChangeShares& command) {
  to.setStamp(command.stamp.count());
  put_each(options, to.initChanges(size_of(command.changes)), command.changes);
}
template <class Reader>
void get(Reader from, node::ChangeShares& command, Checks& checks) {
  command.stamp = checks.span(from.getStamp());
  get_each(from.getChanges(), command.changes, checks);
}

// ---- buckets that an owner has in memory ----
template <class Builder>
void put(EncodeOptions, Builder to, const bucket::KeyListing::Key& key) {
  to.setKeyHigh(key.key.high);
  to.setKeyLow(key.key.low);
  to.setSpent(key.spent.spent.micro());
  to.setOwed(key.spent.owed.micro());
}
template <class Reader>
void get(Reader from, bucket::KeyListing::Key& key, Checks& checks) {
  key.key = {.high = from.getKeyHigh(), .low = from.getKeyLow()};
  key.spent = {.spent = checks.held(from.getSpent()), .owed = checks.held(from.getOwed())};
}

template <class Builder>
void put(EncodeOptions options, Builder to, const node::LimitBuckets& limit) {
  to.setLimit(text(limit.limit));
  to.setPerKey(limit.per_key);
  to.setImplicit(limit.implicit);
  to.setRate(limit.terms.rate.nano_per_second());
  to.setSize(limit.terms.size.micro());
  to.setFreshSpent(limit.buckets.fresh.spent.micro());
  to.setFreshOwed(limit.buckets.fresh.owed.micro());
  put_each(options, to.initKeys(size_of(limit.buckets.keys)), limit.buckets.keys);
  to.setPart(limit.part);
}
template <class Reader>
void get(Reader from, node::LimitBuckets& limit, Checks& checks) {
  limit.limit = to_text(from.getLimit());
  limit.per_key = from.getPerKey();
  limit.implicit = from.getImplicit();
  limit.terms = {.rate = checks.rate(from.getRate()), .size = checks.held(from.getSize())};
  checks.expect(limit.terms.rate >= base::Rate{}, "a limit mints backwards");
  limit.buckets.fresh = {.spent = checks.held(from.getFreshSpent()),
                         .owed = checks.held(from.getFreshOwed())};
  get_each(from.getKeys(), limit.buckets.keys, checks);
  limit.part = from.getPart();
}

template <class Builder>
void put(EncodeOptions, Builder to, const node::KeyCredit& credit) {
  to.setKeyHigh(credit.key.high);
  to.setKeyLow(credit.key.low);
  to.setAmount(credit.amount.micro());
}
template <class Reader>
void get(Reader from, node::KeyCredit& credit, Checks& checks) {
  credit.key = {.high = from.getKeyHigh(), .low = from.getKeyLow()};
  credit.amount = checks.held(from.getAmount());
}

template <class Builder>
void put(EncodeOptions options, Builder to, const node::LimitCredits& credits) {
  to.setLimit(text(credits.limit));
  put_each(options, to.initKeys(size_of(credits.keys)), credits.keys);
}
template <class Reader>
void get(Reader from, node::LimitCredits& credits, Checks& checks) {
  credits.limit = to_text(from.getLimit());
  get_each(from.getKeys(), credits.keys, checks);
}

// ---- what operators say, also of single keys ----

// In the order of the schema.
constexpr std::array kLayersOnWire{node::KeyLayer::kNone,     node::KeyLayer::kPlan,
                                   node::KeyLayer::kOverride, node::KeyLayer::kTimed,
                                   node::KeyLayer::kBlock,    node::KeyLayer::kCalendar};

template <class Builder>
void put(EncodeOptions options, Builder to, const node::OverrideRule& rule) {
  to.setHasPin(rule.pin.has_value());
  to.setHasMin(rule.min.has_value());
  to.setHasMax(rule.max.has_value());
  to.setPin(rule.pin.value_or(base::Tokens{}).micro());
  to.setMin(rule.min.value_or(base::Tokens{}).micro());
  to.setMax(rule.max.value_or(base::Tokens{}).micro());
  to.setFreeze(rule.freeze);
  to.setNoLend(rule.no_lend);
  if (rule.terms) {
    put(options, to.initTerms(), *rule.terms);
  }
  to.setAuthor(text(rule.author));
  to.setReason(text(rule.reason));
  to.setExpiresMs(rule.expires_ms);
  to.setLayer(static_cast<decltype(to.getLayer())>(std::ranges::find(kLayersOnWire, rule.layer) -
                                                   kLayersOnWire.begin()));
}
template <class Reader>
void get(Reader from, node::OverrideRule& rule, Checks& checks) {
  const auto amount = [&](bool there, std::int64_t micro) {
    return there ? std::optional(checks.tokens(micro)) : std::nullopt;
  };
  rule = {.pin = amount(from.getHasPin(), from.getPin()),
          .min = amount(from.getHasMin(), from.getMin()),
          .max = amount(from.getHasMax(), from.getMax()),
          .freeze = from.getFreeze(),
          .no_lend = from.getNoLend(),
          .author = to_text(from.getAuthor()),
          .reason = to_text(from.getReason()),
          .expires_ms = from.getExpiresMs(),
          .layer = kLayersOnWire.at(static_cast<std::size_t>(
              checks.choice(from.getLayer(), node::KeyLayer::kBlock, "layer")))};
  if (from.hasTerms()) {
    get(from.getTerms(), rule.terms.emplace(), checks);
  }
}
template <class List>
void get_layers(List list, node::KeyLayers& layers, Checks& checks) {
  get_each(list, layers, checks);
  for (const node::OverrideRule& layer : layers) {
    checks.expect(layer.terms.has_value(), "a layer has no terms");
  }
}

template <class Builder>
void put(EncodeOptions options, Builder to, const node::KeyChange& change) {
  to.setAct(static_cast<decltype(to.getAct())>(change.act));
  put(options, to.initId(), change.id);
  to.setKey(text(change.key));
  put(options, to.initRule(), change.rule);
  put_hash(to, change.request);
}
template <class Reader>
void get(Reader from, node::KeyChange& change, Checks& checks) {
  change.act = checks.choice(from.getAct(), node::KeyChange::Act::kReset, "change of a key");
  get(from.getId(), change.id, checks);
  change.key = to_text(from.getKey());
  get(from.getRule(), change.rule, checks);
  change.request = get_hash(from);
}

// ---- limits ----
template <class Builder>
void put(EncodeOptions options, Builder to, const node::Configure& command) {
  to.setStamp(command.stamp.count());
  put_each(options, to.initLimits(size_of(command.limits)), command.limits);
  put_ids(to.initVersions(size_of(command.versions)), command.versions);
  put_texts(to.initDropped(size_of(command.dropped)), command.dropped);
  to.setPrune(command.prune);
  put_each(options, to.initBuckets(size_of(command.buckets)), command.buckets);
  put_each(options, to.initCredits(size_of(command.credits)), command.credits);
  put_each(options, to.initKeys(size_of(command.keys)), command.keys);
  put_texts(to.initKeysOf(size_of(command.keys_of)), command.keys_of);
  to.setWallMs(command.wall_ms);
  if (command.top_up) {
    put(options, to.initTopUp(), *command.top_up);
  }
  if (!command.counted.empty()) {
    put_texts(to.initCounted(size_of(command.counted)), command.counted);
  }
  if (command.restore) {
    put(options, to.initRestore(), *command.restore);
  }
}
template <class Reader>
void get(Reader from, node::Configure& command, Checks& checks) {
  command.stamp = checks.span(from.getStamp());
  get_each(from.getLimits(), command.limits, checks);
  get_ids(from.getVersions(), command.versions, checks);
  get_texts(from.getDropped(), command.dropped, checks);
  command.prune = from.getPrune();
  get_each(from.getBuckets(), command.buckets, checks);
  get_each(from.getCredits(), command.credits, checks);
  get_each(from.getKeys(), command.keys, checks);
  get_texts(from.getKeysOf(), command.keys_of, checks);
  get_texts(from.getCounted(), command.counted, checks);
  command.wall_ms = std::max<std::int64_t>(0, from.getWallMs());
  if (from.hasTopUp()) {
    get(from.getTopUp(), command.top_up.emplace(), checks);
  }
  if (from.hasRestore()) {
    get(from.getRestore(), command.restore.emplace(), checks);
  }
}

// ---- overrides ----
template <class Builder>
void put(EncodeOptions options, Builder to, const node::SetOverride& command) {
  to.setLimit(text(command.limit));
  to.setNode(command.node.value());
  put(options, to, command.rule);
}
template <class Reader>
void get(Reader from, node::SetOverride& command, Checks& checks) {
  command.limit = to_text(from.getLimit());
  command.node = base::NodeId(from.getNode());
  get(from, command.rule, checks);
}

template <class Builder>
void put(EncodeOptions, Builder to, const node::ClearOverride& command) {
  to.setLimit(text(command.limit));
  to.setNode(command.node.value());
  to.setExpiresMs(command.expires_ms);
}
template <class Reader>
void get(Reader from, node::ClearOverride& command, Checks&) {
  command.limit = to_text(from.getLimit());
  command.node = base::NodeId(from.getNode());
  command.expires_ms = from.getExpiresMs();
}

// ---- slow keys ----
template <class Builder>
void put(EncodeOptions options, Builder to, const node::AheadSpend& spend) {
  put(options, to.initLedger(), spend.ledger);
  to.setImplicitRate(spend.implicit.rate.nano_per_second());
  to.setImplicitRateParts(spend.implicit.rate.parts());
  to.setImplicitSize(spend.implicit.size.micro());
  to.setAmount(spend.amount.micro());
  to.setWindow(spend.window);
}
template <class Reader>
void get(Reader from, node::AheadSpend& spend, Checks& checks) {
  get(from.getLedger(), spend.ledger, checks);
  spend.implicit.rate = checks.rate(from.getImplicitRate(), from.getImplicitRateParts());
  spend.implicit.size = checks.held(from.getImplicitSize());
  spend.amount = checks.tokens(from.getAmount());
  spend.window = from.getWindow();
}

template <class Builder>
void put(EncodeOptions, Builder to, const node::AllowanceChange& change) {
  to.setLimit(text(change.limit));
  to.setPerKey(change.per_key);
  to.setDeduct(change.deduct);
  to.setAmount(change.amount.micro());
  to.setImplicitRate(change.implicit.rate.nano_per_second());
  to.setImplicitRateParts(change.implicit.rate.parts());
  to.setImplicitSize(change.implicit.size.micro());
}
template <class Reader>
void get(Reader from, node::AllowanceChange& change, Checks& checks) {
  change.limit = to_text(from.getLimit());
  change.per_key = from.getPerKey();
  change.deduct = from.getDeduct();
  change.amount = checks.held(from.getAmount());
  change.implicit.rate = checks.rate(from.getImplicitRate(), from.getImplicitRateParts());
  change.implicit.size = checks.held(from.getImplicitSize());
}

template <class Builder>
void put(EncodeOptions options, Builder to, const node::KeyMove& move) {
  put(options, to.initFrom(), move.from);
  to.setTo(text(move.to));
}
template <class Reader>
void get(Reader from, node::KeyMove& move, Checks& checks) {
  get(from.getFrom(), move.from, checks);
  move.to = to_text(from.getTo());
}

template <class Builder>
void put(EncodeOptions options, Builder to, const node::SpendAhead& command) {
  to.setStamp(command.stamp.count());
  put_each(options, to.initSpends(size_of(command.spends)), command.spends);
  put_each(options, to.initSpent(size_of(command.spent)), command.spent);
  put_each(options, to.initAllowances(size_of(command.allowances)), command.allowances);
  put_if_any(options, command.corrections, [&](unsigned n) { return to.initCorrections(n); });
  put_if_any(options, command.texts, [&](unsigned n) { return to.initTexts(n); });
  put_if_any(options, command.moves, [&](unsigned n) { return to.initMoves(n); });
}
template <class Reader>
void get(Reader from, node::SpendAhead& command, Checks& checks) {
  command.stamp = checks.span(from.getStamp());
  get_each(from.getSpends(), command.spends, checks);
  get_each(from.getSpent(), command.spent, checks);
  get_each(from.getAllowances(), command.allowances, checks);
  get_each(from.getCorrections(), command.corrections, checks);
  get_each(from.getTexts(), command.texts, checks);
  get_each(from.getMoves(), command.moves, checks);
}

// ---- planned rotation ----
template <class Builder>
void put(EncodeOptions, Builder to, const node::HandoverSession& session) {
  to.setAccount(session.account.value());
  to.setRemaining(session.remaining.count());
}
template <class Reader>
void get(Reader from, node::HandoverSession& session, Checks& checks) {
  session.account = node::Account(from.getAccount());
  session.remaining = checks.span(from.getRemaining());
}

template <class Builder>
void put(EncodeOptions options, Builder to, const node::Handover& command) {
  to.setStamp(command.stamp.count());
  put_each(options, to.initSessions(size_of(command.sessions)), command.sessions);
  put_each(options, to.initLimits(size_of(command.limits)), command.limits);
  to.setUnbroken(command.unbroken.count());
  to.setRefusalsAtMs(command.refusals_at_ms);
  put_each(options, to.initReservations(size_of(command.reservations)), command.reservations);
  put_each(options, to.initCredits(size_of(command.credits)), command.credits);
  put_each(options, to.initSlots(size_of(command.slots)), command.slots);
  if (!command.refusals.empty()) {
    put_each(options, to.initRefusals(size_of(command.refusals)), command.refusals);
  }
  if (!command.bans.empty()) {
    put_each(options, to.initBans(size_of(command.bans)), command.bans);
  }
  if (!command.charges.empty()) {
    put_each(options, to.initCharges(size_of(command.charges)), command.charges);
  }
  if (!command.forgotten.empty()) {
    put_each(options, to.initForgotten(size_of(command.forgotten)), command.forgotten);
  }
  if (!command.advances.empty()) {
    put_each(options, to.initAdvances(size_of(command.advances)), command.advances);
  }
  if (!command.waiting.empty()) {
    put_each(options, to.initWaiting(size_of(command.waiting)), command.waiting);
  }
}
template <class Reader>
void get(Reader from, node::Handover& command, Checks& checks) {
  command.stamp = checks.span(from.getStamp());
  get_each(from.getSessions(), command.sessions, checks);
  get_each(from.getLimits(), command.limits, checks);
  command.unbroken = checks.span(from.getUnbroken());
  command.refusals_at_ms = from.getRefusalsAtMs();
  get_each(from.getReservations(), command.reservations, checks);
  get_each(from.getCredits(), command.credits, checks);
  get_each(from.getSlots(), command.slots, checks);
  get_each(from.getCharges(), command.charges, checks);
  get_each(from.getForgotten(), command.forgotten, checks);
  get_each(from.getWaiting(), command.waiting, checks);
  get_each(from.getAdvances(), command.advances, checks);
  get_each(from.getRefusals(), command.refusals, checks);
  get_each(from.getBans(), command.bans, checks);
}

// ---- Command ----
template <class Builder>
struct CommandPut {
  EncodeOptions options;
  Builder to;
  void operator()(const node::OpenSession& c) { put(options, to.initOpenSession(), c); }
  void operator()(const node::ReturnSession& c) { put(options, to.initReturnSession(), c); }
  void operator()(const node::ReclaimSession& c) { put(options, to.initReclaimSession(), c); }
  void operator()(const node::ChangeShares& c) { put(options, to.initChangeShares(), c); }
  void operator()(const node::Configure& c) { put(options, to.initConfigure(), c); }
  void operator()(const node::StrictBatch& c) { put(options, to.initStrictBatch(), c); }
  void operator()(const node::SetOverride& c) { put(options, to.initSetOverride(), c); }
  void operator()(const node::ClearOverride& c) { put(options, to.initClearOverride(), c); }
  void operator()(const node::Handover& c) { put(options, to.initHandover(), c); }
  void operator()(const node::CancelHandover&) { to.setCancelHandover(); }
  void operator()(const node::RemoveNode& c) {
    auto remove = to.initRemoveNode();
    remove.setStamp(c.stamp.count());
    remove.setNode(c.node.value());
  }
  void operator()(const node::SpendAhead& c) { put(options, to.initSpendAhead(), c); }
  void operator()(const node::RaiseVersion& c) { to.setRaiseVersion(c.version); }
  void operator()(const node::CheckState& c) { put(options, to.initCheckState(), c); }
  void operator()(const node::StateChecked& c) { put(options, to.initStateChecked(), c); }
  void operator()(const node::MarkSlots& c) { put(options, to.initMarkSlots(), c); }
  void operator()(const node::ChangeBans& c) { put(options, to.initChangeBans(), c); }
  void operator()(const node::LogCounters& c) { put(options, to.initLogCounters(), c); }
};
template <class Builder>
void put(EncodeOptions options, Builder to, const node::Command& command) {
  std::visit(CommandPut<Builder>{options, to}, command);
}
template <class Reader>
void get(Reader from, node::Command& command, Checks& checks) {
  using Schema = typename Reader::Reads;
  switch (from.which()) {
    case Schema::OPEN_SESSION:
      return get(from.getOpenSession(), command.emplace<node::OpenSession>(), checks);
    case Schema::RETURN_SESSION:
      return get(from.getReturnSession(), command.emplace<node::ReturnSession>(), checks);
    case Schema::RECLAIM_SESSION:
      return get(from.getReclaimSession(), command.emplace<node::ReclaimSession>(), checks);
    case Schema::CHANGE_SHARES:
      return get(from.getChangeShares(), command.emplace<node::ChangeShares>(), checks);
    case Schema::CONFIGURE:
      return get(from.getConfigure(), command.emplace<node::Configure>(), checks);
    case Schema::STRICT_BATCH:
      return get(from.getStrictBatch(), command.emplace<node::StrictBatch>(), checks);
    case Schema::SET_OVERRIDE:
      return get(from.getSetOverride(), command.emplace<node::SetOverride>(), checks);
    case Schema::CLEAR_OVERRIDE:
      return get(from.getClearOverride(), command.emplace<node::ClearOverride>(), checks);
    case Schema::HANDOVER:
      return get(from.getHandover(), command.emplace<node::Handover>(), checks);
    case Schema::CANCEL_HANDOVER:
      command = node::CancelHandover();
      return;
    case Schema::REMOVE_NODE:
      command = node::RemoveNode{.stamp = checks.span(from.getRemoveNode().getStamp()),
                                 .node = base::NodeId(from.getRemoveNode().getNode())};
      return;
    case Schema::SPEND_AHEAD:
      return get(from.getSpendAhead(), command.emplace<node::SpendAhead>(), checks);
    case Schema::RAISE_VERSION:
      command = node::RaiseVersion{.version = from.getRaiseVersion()};
      return;
    case Schema::CHECK_STATE:
      return get(from.getCheckState(), command.emplace<node::CheckState>(), checks);
    case Schema::STATE_CHECKED:
      return get(from.getStateChecked(), command.emplace<node::StateChecked>(), checks);
    case Schema::MARK_SLOTS:
      return get(from.getMarkSlots(), command.emplace<node::MarkSlots>(), checks);
    case Schema::CHANGE_BANS:
      return get(from.getChangeBans(), command.emplace<node::ChangeBans>(), checks);
    case Schema::LOG_COUNTERS:
      return get(from.getLogCounters(), command.emplace<node::LogCounters>(), checks);
  }
  checks.refuse_unknown("command", from.which());
}

}  // namespace brigade::wire
