// schema/common.capnp: what several schemas share.
//
// Functions here are templates over the schema's builders and readers, so that this header needs no
// generated code.
#pragma once

#include "bucket/lease_policy.h"
#include "bucket/limit_spec.h"
#include "node/types/rights.h"
#include "wire/envelope.h"
#include "wire/purse_fields.h"
#include "wire/terms_fields.h"
#include "zones/database.h"

namespace brigade::wire {

// ---- ids that lie flat in their struct ----
template <class Builder>
void put_boot(Builder to, const base::Boot& boot) {
  to.setBootHigh(boot.high);
  to.setBootLow(boot.low);
}
template <class Reader>
base::Boot get_boot(Reader from) {
  return {.high = from.getBootHigh(), .low = from.getBootLow()};
}
template <class Builder>
void put_cluster(Builder to, const base::ClusterId& cluster) {
  to.setClusterHigh(cluster.high);
  to.setClusterLow(cluster.low);
}
template <class Reader>
base::ClusterId get_cluster(Reader from) {
  return {.high = from.getClusterHigh(), .low = from.getClusterLow()};
}
// A strict decision's id.
template <class Builder>
void put_hash(Builder to, const base::KeyHash& id) {
  to.setIdHigh(id.high);
  to.setIdLow(id.low);
}
template <class Reader>
base::KeyHash get_hash(Reader from) {
  return {.high = from.getIdHigh(), .low = from.getIdLow()};
}

// ---- LedgerId ----
// Leaves the pointer null for most limits, whose owners need no text.
template <class Builder>
void put_key_text(Builder to, const std::string& key_text) {
  if (!key_text.empty()) {
    to.setKeyText(blob(key_text));
  }
}

template <class Builder>
void put(EncodeOptions, Builder to, const node::LedgerId& id) {
  to.setLimit(text(id.limit));
  to.setKeyHigh(id.key.high);
  to.setKeyLow(id.key.low);
}
template <class Reader>
void get(Reader from, node::LedgerId& id, Checks&) {
  id.limit = to_text(from.getLimit());
  id.key = {.high = from.getKeyHigh(), .low = from.getKeyLow()};
}

// ---- Rights ----
template <class Builder>
void put(EncodeOptions options, Builder to, const node::Rights& rights) {
  put(options, to.initLedger(), rights.ledger);
  to.setRate(rights.rate.nano_per_second());
  to.setSize(rights.size.micro());
  to.setGranted(rights.granted.micro());
  to.setEpoch(rights.epoch.value());
}
template <class Reader>
void get(Reader from, node::Rights& rights, Checks& checks) {
  get(from.getLedger(), rights.ledger, checks);
  rights.rate = checks.rate(from.getRate());
  rights.size = checks.tokens(from.getSize());
  rights.granted = checks.tokens(from.getGranted());
  rights.epoch = node::Epoch(from.getEpoch());
}

// ---- BucketTotals, flat in their struct; only their type bounds them ----
template <class Builder>
void put_totals(Builder to, const node::BucketTotals& totals) {
  to.setAdmitted(totals.admitted.micro());
  to.setRefused(totals.refused.micro());
  to.setLent(totals.lent.micro());
  to.setBorrowed(totals.borrowed.micro());
}
template <class Reader>
node::BucketTotals get_totals(Reader from) {
  return {.admitted = base::Tokens::micro(from.getAdmitted()),
          .refused = base::Tokens::micro(from.getRefused()),
          .lent = base::Tokens::micro(from.getLent()),
          .borrowed = base::Tokens::micro(from.getBorrowed())};
}

// ---- LimitSpec; whether it makes sense is for bucket::validate to say ----
template <class Builder>
void put(EncodeOptions, Builder to, const bucket::SizingSpec& sizing) {
  to.setMin(sizing.min.micro());
  to.setMax(sizing.max.micro());
  to.setThresholdHigh(sizing.threshold_high);
  to.setThresholdLow(sizing.threshold_low);
  to.setGrowth(sizing.growth);
  to.setShrink(sizing.shrink);
}
template <class Reader>
void get(Reader from, bucket::SizingSpec& sizing, Checks& checks) {
  sizing.min = checks.tokens(from.getMin());
  sizing.max = checks.tokens(from.getMax());
  sizing.threshold_high = from.getThresholdHigh();
  sizing.threshold_low = from.getThresholdLow();
  sizing.growth = from.getGrowth();
  sizing.shrink = from.getShrink();
}
template <class Builder>
void put(EncodeOptions, Builder to, const bucket::LendSpec& lend) {
  to.setEnabled(lend.enabled);
  to.setReserve(lend.reserve.micro());
  to.setMaxShare(lend.max_share);
}
template <class Reader>
void get(Reader from, bucket::LendSpec& lend, Checks& checks) {
  lend.enabled = from.getEnabled();
  lend.reserve = checks.tokens(from.getReserve());
  lend.max_share = from.getMaxShare();
}
template <class Builder>
void put(EncodeOptions, Builder to, const bucket::PrioritySpec& priority) {
  to.setName(text(priority.name));
  to.setReserved(priority.reserved);
}
template <class Reader>
void get(Reader from, bucket::PrioritySpec& priority, Checks&) {
  priority.name = to_text(from.getName());
  priority.reserved = from.getReserved();
}
template <class Builder>
void put(EncodeOptions, Builder to, const bucket::BanSpec& ban) {
  to.setAfter(ban.after);
  to.setWithin(ban.within.count());
  to.setLasts(ban.lasts.count());
  to.setGrow(ban.grow);
  to.setLongest(ban.longest.count());
}
template <class Reader>
void get(Reader from, bucket::BanSpec& ban, Checks& checks) {
  ban = {.after = from.getAfter(),
         .within = checks.span(from.getWithin()),
         .lasts = checks.span(from.getLasts()),
         .grow = from.getGrow(),
         .longest = checks.span(from.getLongest())};
}
template <class Builder>
void put(EncodeOptions, Builder to, const bucket::AdaptSpec& adapt) {
  to.setMinSlots(adapt.min_slots);
  to.setMinAmount(adapt.min_rate.amount.micro());
  to.setMinPeriod(adapt.min_rate.period.count());
  to.setLatency(adapt.latency.count());
  to.setWatch(text(adapt.watch));
}
template <class Reader>
void get(Reader from, bucket::AdaptSpec& adapt, Checks& checks) {
  adapt.min_slots = from.getMinSlots();
  adapt.min_rate = {.amount = checks.held(from.getMinAmount()),
                    .period = checks.span(from.getMinPeriod())};
  adapt.latency = checks.span(from.getLatency());
  adapt.watch = to_text(from.getWatch());
}

// `init` makes the list, unless it would be empty.
template <class Number, class Init>
void put_numbers(const std::vector<Number>& numbers, const Init& init) {
  if (!numbers.empty()) {
    auto list = init(size_of(numbers));
    for (unsigned i = 0; i < list.size(); ++i) {
      list.set(i, numbers[i]);
    }
  }
}
template <class List, class Number>
void get_numbers(List list, std::vector<Number>& numbers, Checks& checks) {
  numbers.resize(checks.items(list.size()));
  for (unsigned i = 0; i < numbers.size(); ++i) {
    numbers[i] = list[i];
  }
}

// Both take the struct that has the field `windowStart`.
template <class Builder>
void put_window_start(Builder to, const bucket::WindowStart& start) {
  if (start != bucket::WindowStart()) {
    auto field = to.initWindowStart();
    field.setZone(text(start.zone));
    field.setDay(start.day);
  }
}
template <class Reader>
bucket::WindowStart get_window_start(Reader from, Checks& checks) {
  if (!from.hasWindowStart()) {
    return {};
  }
  const auto field = from.getWindowStart();
  bucket::WindowStart start{.zone = to_text(field.getZone()), .day = field.getDay()};
  checks.expect(start.day >= 1 && start.day <= 31, "a window starts on no day");
  start.rules = zones::find(start.zone);
  return start;
}

template <class Builder>
void put(EncodeOptions options, Builder to, const bucket::LimitSpec& spec) {
  to.setName(text(spec.name));
  to.setRate(spec.rate.nano_per_second());
  to.setRateAmount(spec.declared.amount.micro());
  to.setRatePeriod(spec.declared.period.count());
  to.setBurst(spec.burst.micro());
  to.setPerKey(spec.per_key);
  to.setMode(static_cast<decltype(to.getMode())>(spec.mode));
  to.setSpread(static_cast<decltype(to.getSpread())>(spec.spread));
  put(options, to.initSizing(), spec.sizing);
  put(options, to.initLend(), spec.lend);
  to.setFairness(static_cast<decltype(to.getFairness())>(spec.fairness));
  put_each(options, to.initPriorities(size_of(spec.priorities)), spec.priorities);
  to.setMaxWait(spec.queue.max_wait.count());
  to.setMaxWaiting(spec.queue.max_waiting);
  to.setShadow(spec.shadow);
  to.setMaxKeys(spec.max_keys);
  to.setKeepKeys(spec.keep_keys);
  to.setOverage(spec.overage.micro());
  put_numbers(spec.notify_at, [&](unsigned size) { return to.initNotifyAt(size); });
  to.setCountAll(spec.count_all);
  to.setRegional(spec.regional);
  to.setPredict(spec.sizing.predict);
  to.setCharges(spec.charges);
  to.setKeepWhenIsolated(spec.keep_when_isolated);
  to.setWindow(static_cast<decltype(to.getWindow())>(spec.window));
  put_window_start(to, spec.window_start);
  to.setInFlight(spec.in_flight);
  to.setHold(spec.hold.count());
  if (spec.ban != bucket::BanSpec()) {
    put(options, to.initBan(), spec.ban);
  }
  if (spec.adapt != bucket::AdaptSpec()) {
    put(options, to.initAdapt(), spec.adapt);
  }
  if (!spec.plans.empty()) {
    put_each(options, to.initPlans(size_of(spec.plans.list())), spec.plans.list());
  }
  if (!spec.match.empty()) {
    put(options, to.initMatch(), spec.match);
  }
}
template <class Reader>
void get(Reader from, bucket::LimitSpec& spec, Checks& checks) {
  spec.name = to_text(from.getName());
  spec.rate = checks.rate(from.getRate());
  const bucket::DeclaredRate declared{.amount = checks.held(from.getRateAmount()),
                                      .period = checks.span(from.getRatePeriod())};
  spec.declared = declared;
  if (declared.period > base::Duration::zero()) {
    spec.set_rate(declared);
    checks.expect(spec.rate.nano_per_second() == from.getRate(), "a rate is not what it says");
  }
  spec.burst = checks.tokens(from.getBurst());
  spec.per_key = from.getPerKey();
  spec.mode = checks.choice(from.getMode(), bucket::Mode::kStrict, "mode");
  get(from.getSizing(), spec.sizing, checks);
  get(from.getLend(), spec.lend, checks);
  spec.spread = checks.choice(from.getSpread(), bucket::Spread::kOnRequest, "spread");
  spec.fairness = checks.choice(from.getFairness(), bucket::Fairness::kKarma, "fairness");
  get_each(from.getPriorities(), spec.priorities, checks);
  spec.queue.max_wait = checks.span(from.getMaxWait());
  spec.queue.max_waiting = from.getMaxWaiting();
  spec.shadow = from.getShadow();
  spec.max_keys = from.getMaxKeys();
  spec.keep_keys = from.getKeepKeys();
  spec.overage = checks.held(from.getOverage());
  get_numbers(from.getNotifyAt(), spec.notify_at, checks);
  spec.count_all = from.getCountAll();
  spec.regional = from.getRegional();
  spec.sizing.predict = from.getPredict();
  spec.charges = from.getCharges();
  spec.keep_when_isolated = from.getKeepWhenIsolated();
  spec.window = checks.choice(from.getWindow(), bucket::kLastWindow, "window");
  spec.window_start = get_window_start(from, checks);
  spec.in_flight = from.getInFlight();
  spec.hold = checks.span(from.getHold());
  get(from.getAdapt(), spec.adapt, checks);
  get(from.getBan(), spec.ban, checks);
  std::vector<bucket::Plan> plans;
  get_each(from.getPlans(), plans, checks);
  spec.plans = bucket::Plans(std::move(plans));
  if (from.hasMatch()) {
    get(from.getMatch(), spec.match, checks);
  }
}

template <class Builder>
void put(EncodeOptions, Builder to, const bucket::BucketState& state) {
  to.setLevel(state.level.micro());
  to.setMost(state.most.micro());
  to.setRate(state.rate.nano_per_second());
  to.setDemand(state.demand.nano_per_second());
}
template <class Reader>
void get(Reader from, bucket::BucketState& state, Checks& checks) {
  state = {.level = checks.held(from.getLevel()),
           .most = checks.held(from.getMost()),
           .rate = checks.rate(from.getRate()),
           .demand = checks.rate(from.getDemand())};
  checks.expect(state.rate >= base::Rate{} && state.demand >= base::Rate{}, "a rate is negative");
}

// ---- what strict and other decisions tell alike ----
template <class Builder, class Told>
void put_own(Builder to, const Told& told) {
  to.setOwnRate(told.own.rate.nano_per_second());
  to.setOwnRateParts(told.own.rate.parts());
  to.setOwnSize(told.own.size.micro());
  to.setOverdraft(told.overdraft.micro());
}
template <class Reader, class Told>
void get_own(Reader from, Told& told, Checks& checks) {
  told.own = {.rate = checks.rate(from.getOwnRate(), from.getOwnRateParts()),
              .size = checks.held(from.getOwnSize())};
  told.overdraft = checks.held(from.getOverdraft());
}

}  // namespace brigade::wire
