// schema/peer.capnp, first part: sessions and rights.
#pragma once

#include "node/types/messages.h"
#include "wire/record_fields.h"

namespace brigade::wire {

constexpr base::Duration kTauMax = base::seconds(86'400);

// ---- sessions ----
template <class Builder>
void put(EncodeOptions, Builder to, const node::OpenSessionRequest& message) {
  to.setStart(message.start);
  to.setShard(message.shard.value());
  put_boot(to, message.boot);
  to.setAttempt(message.attempt);
  to.setLinger(message.linger.count());
}
template <class Reader>
void get(Reader from, node::OpenSessionRequest& message, Checks& checks) {
  message.start = from.getStart();
  message.shard = base::ShardId(from.getShard());
  message.boot = get_boot(from);
  message.attempt = from.getAttempt();
  message.linger = checks.span(from.getLinger());
}

template <class Builder>
void put(EncodeOptions, Builder to, const node::OpenSessionReply& message) {
  to.setShard(message.shard.value());
  put_boot(to, message.boot);
  to.setAttempt(message.attempt);
  to.setAccount(message.account.value());
}
template <class Reader>
void get(Reader from, node::OpenSessionReply& message, Checks&) {
  message.shard = base::ShardId(from.getShard());
  message.boot = get_boot(from);
  message.attempt = from.getAttempt();
  message.account = node::Account(from.getAccount());
}

template <class Builder>
void put(EncodeOptions options, Builder to, const node::Confirmation& confirmation) {
  put(options, to.initLedger(), confirmation.ledger);
  to.setEpoch(confirmation.epoch.value());
}
template <class Reader>
void get(Reader from, node::Confirmation& confirmation, Checks& checks) {
  get(from.getLedger(), confirmation.ledger, checks);
  confirmation.epoch = node::Epoch(from.getEpoch());
}

template <class Builder>
void put(EncodeOptions options, Builder to, const node::DemandReport& report) {
  put(options, to.initLedger(), report.ledger);
  put(options, to.initOwn(), report.own);
  put_totals(to, report.totals);
  to.setPressed(report.pressed);
  if (!report.classes.empty()) {
    auto classes = to.initClasses(size_of(report.classes));
    for (unsigned i = 0; i < classes.size(); ++i) {
      classes.set(i, report.classes[i].nano_per_second());
    }
  }
  to.setHasForecast(report.forecast.has_value());
  to.setForecast(report.forecast.value_or(base::Rate{}).nano_per_second());
}
template <class Reader>
void get(Reader from, node::DemandReport& report, Checks& checks) {
  get(from.getLedger(), report.ledger, checks);
  get(from.getOwn(), report.own, checks);
  report.totals = get_totals(from);
  report.pressed = from.getPressed();
  const auto demand = [&](std::int64_t nano) {
    checks.expect(nano >= 0, "a rate is negative");
    return checks.rate(nano);
  };
  std::vector<std::int64_t> classes;
  get_numbers(from.getClasses(), classes, checks);
  report.classes.resize(classes.size());
  std::ranges::transform(classes, report.classes.begin(), demand);
  report.forecast =
      from.getHasForecast() ? std::optional(demand(from.getForecast())) : std::nullopt;
}

// Most renewals say nothing new. An empty list would still take 7 bytes.
template <class Builder>
void put(EncodeOptions options, Builder to, const node::RenewRequest& message) {
  to.setShard(message.shard.value());
  to.setAccount(message.account.value());
  put_boot(to, message.boot);
  to.setSent(message.sent);
  to.setConfigKnown(message.config_known.value());
  if (!message.confirmed.empty()) {
    put_each(options, to.initConfirmed(size_of(message.confirmed)), message.confirmed);
  }
  if (!message.demands.empty()) {
    put_each(options, to.initDemands(size_of(message.demands)), message.demands);
  }
}
template <class Reader>
void get(Reader from, node::RenewRequest& message, Checks& checks) {
  message.shard = base::ShardId(from.getShard());
  message.account = node::Account(from.getAccount());
  message.boot = get_boot(from);
  message.sent = from.getSent();
  message.config_known = node::Version(from.getConfigKnown());
  get_each(from.getConfirmed(), message.confirmed, checks);
  get_each(from.getDemands(), message.demands, checks);
}

template <class Builder>
void put(EncodeOptions options, Builder to, const node::RenewReply& message) {
  to.setShard(message.shard.value());
  to.setAccount(message.account.value());
  put_boot(to, message.boot);
  to.setSent(message.sent);
  to.setLive(message.live);
  to.setGone(message.gone);
  to.setRemoved(message.removed);
  to.setTau(message.tau.count());
  to.setConfigVersion(message.config_version.value());
  to.setAllLimits(message.all_limits);
  if (!message.limits.empty()) {
    put_each(options, to.initLimits(size_of(message.limits)), message.limits);
  }
  if (!message.rights.empty()) {
    put_each(options, to.initRights(size_of(message.rights)), message.rights);
  }
  if (!message.no_lend.empty()) {
    put_texts(to.initNoLend(size_of(message.no_lend)), message.no_lend);
  }
  if (!message.closed.empty()) {
    put_each(options, to.initClosed(size_of(message.closed)), message.closed);
  }
  if (message.seed != node::KeySeed{}) {
    put(options, to.initSeed(), message.seed);
  }
}
template <class Reader>
void get(Reader from, node::RenewReply& message, Checks& checks) {
  message.shard = base::ShardId(from.getShard());
  message.account = node::Account(from.getAccount());
  message.boot = get_boot(from);
  message.sent = from.getSent();
  message.live = from.getLive();
  message.gone = from.getGone();
  message.removed = from.getRemoved();
  message.tau = checks.span(from.getTau());
  checks.expect(message.tau <= kTauMax, "tau is out of range");
  message.config_version = node::Version(from.getConfigVersion());
  message.all_limits = from.getAllLimits();
  get_each(from.getLimits(), message.limits, checks);
  get_each(from.getRights(), message.rights, checks);
  get_texts(from.getNoLend(), message.no_lend, checks);
  get_each(from.getClosed(), message.closed, checks);
  get(from.getSeed(), message.seed, checks);
}

template <class Builder>
void put(EncodeOptions, Builder to, const node::ConfigHint& message) {
  to.setShard(message.shard.value());
  to.setVersion(message.version.value());
  to.setServed(message.served);
}
template <class Reader>
void get(Reader from, node::ConfigHint& message, Checks&) {
  message.shard = base::ShardId(from.getShard());
  message.version = node::Version(from.getVersion());
  message.served = from.getServed();
}

template <class Builder>
void put(EncodeOptions, Builder to, const node::LeaderHint& message) {
  to.setShard(message.shard.value());
  to.setLeader(message.leader.value());
  to.setTerm(message.term);
}
template <class Reader>
void get(Reader from, node::LeaderHint& message, Checks&) {
  message.shard = base::ShardId(from.getShard());
  message.leader = base::NodeId(from.getLeader());
  message.term = from.getTerm();
}

// ---- rights ----
template <class Builder>
void put(EncodeOptions options, Builder to, const node::RightsNotice& message) {
  to.setShard(message.shard.value());
  to.setAccount(message.account.value());
  put_each(options, to.initRights(size_of(message.rights)), message.rights);
}
template <class Reader>
void get(Reader from, node::RightsNotice& message, Checks& checks) {
  message.shard = base::ShardId(from.getShard());
  message.account = node::Account(from.getAccount());
  get_each(from.getRights(), message.rights, checks);
}

template <class Builder>
void put(EncodeOptions options, Builder to, const node::AckShrink& report) {
  put(options, to.initLedger(), report.ledger);
  to.setAccount(report.account.value());
  to.setEpoch(report.epoch.value());
  to.setSize(report.size.micro());
  to.setSurplus(report.surplus.micro());
  to.setRate(report.rate.nano_per_second());
}
template <class Reader>
void get(Reader from, node::AckShrink& report, Checks& checks) {
  get(from.getLedger(), report.ledger, checks);
  report.account = node::Account(from.getAccount());
  report.epoch = node::Epoch(from.getEpoch());
  report.size = checks.held(from.getSize());
  report.surplus = checks.tokens(from.getSurplus());
  report.rate = checks.rate(from.getRate());
}

template <class Builder>
void put(EncodeOptions options, Builder to, const node::ShrunkNotice& message) {
  to.setShard(message.shard.value());
  to.setAccount(message.account.value());
  put_each(options, to.initShrunk(size_of(message.shrunk)), message.shrunk);
  put_each(options, to.initGrown(size_of(message.grown)), message.grown);
}
template <class Reader>
void get(Reader from, node::ShrunkNotice& message, Checks& checks) {
  message.shard = base::ShardId(from.getShard());
  message.account = node::Account(from.getAccount());
  get_each(from.getShrunk(), message.shrunk, checks);
  get_each(from.getGrown(), message.grown, checks);
}

}  // namespace brigade::wire
