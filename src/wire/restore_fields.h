// schema/commands.capnp and schema/records.capnp: what a restore logs and stores.
#pragma once

#include "node/types/restore.h"
#include "wire/ban_fields.h"
#include "wire/common_fields.h"
#include "wire/notice_fields.h"
#include "wire/usage_fields.h"

namespace brigade::wire {

template <class Builder>
void put(EncodeOptions /*options*/, Builder to, const node::KeySeed& seed) {
  to.setGeneration(seed.generation);
  to.setValue(seed.value);
}
template <class Reader>
void get(Reader from, node::KeySeed& seed, Checks& /*checks*/) {
  seed = {.generation = from.getGeneration(), .value = from.getValue()};
}

template <class Builder>
void put(EncodeOptions /*options*/, Builder to, const node::RestoreState& state) {
  to.setNumber(state.number);
  to.setPhase(static_cast<decltype(to.getPhase())>(state.phase));
}
template <class Reader>
void get(Reader from, node::RestoreState& state, Checks& checks) {
  state.number = from.getNumber();
  state.phase =
      checks.choice(from.getPhase(), node::RestoreState::Phase::kLoading, "phase of a restore");
}

template <class Builder>
void put(EncodeOptions /*options*/, Builder to, const node::KeptKey& kept) {
  to.setKeyHigh(kept.key.high);
  to.setKeyLow(kept.key.low);
  to.setMinted(kept.minted.micro());
}
template <class Reader>
void get(Reader from, node::KeptKey& kept, Checks& checks) {
  kept = {.key = {.high = from.getKeyHigh(), .low = from.getKeyLow()},
          .minted = checks.held(from.getMinted())};
}

template <class Builder>
void put(EncodeOptions options, Builder to, const node::SavedBuckets& saved) {
  to.setLimit(text(saved.limit));
  to.setPerKey(saved.per_key);
  to.setImplicit(saved.implicit);
  to.setAhead(saved.ahead);
  to.setOwnTerms(saved.own_terms);
  to.setGroup(saved.group);
  to.setRate(saved.terms.rate.nano_per_second());
  to.setRateParts(saved.terms.rate.parts());
  to.setSize(saved.terms.size.micro());
  to.setWindow(static_cast<decltype(to.getWindow())>(saved.window));
  put_window_start(to, saved.window_start);
  to.setWindowBeganMs(saved.window_began_ms);
  to.setFreshSpent(saved.buckets.fresh.spent.micro());
  to.setFreshOwed(saved.buckets.fresh.owed.micro());
  put_each(options, to.initKeys(size_of(saved.buckets.keys)), saved.buckets.keys);
  if (!saved.kept.empty()) {
    put_each(options, to.initKept(size_of(saved.kept)), saved.kept);
  }
}
template <class Reader>
void get(Reader from, node::SavedBuckets& saved, Checks& checks) {
  saved.limit = to_text(from.getLimit());
  saved.per_key = from.getPerKey();
  saved.implicit = from.getImplicit();
  saved.ahead = from.getAhead();
  saved.own_terms = from.getOwnTerms();
  saved.group = from.getGroup();
  saved.terms = {.rate = checks.rate(from.getRate(), from.getRateParts()),
                 .size = checks.held(from.getSize())};
  saved.window = checks.choice(from.getWindow(), bucket::kLastWindow, "window");
  saved.window_start = get_window_start(from, checks);
  saved.window_began_ms = from.getWindowBeganMs();
  saved.buckets.fresh = {.spent = checks.held(from.getFreshSpent()),
                         .owed = checks.held(from.getFreshOwed())};
  get_each(from.getKeys(), saved.buckets.keys, checks);
  get_each(from.getKept(), saved.kept, checks);
}

template <class Builder>
void put(EncodeOptions /*options*/, Builder to, const node::SavedId& saved) {
  put_hash(to, saved.id);
  to.setAge(saved.age.count());
  to.setRemaining(saved.remaining.micro());
}
template <class Reader>
void get(Reader from, node::SavedId& saved, Checks& checks) {
  saved = {.id = get_hash(from),
           .age = checks.span(from.getAge()),
           .remaining = checks.tokens(from.getRemaining())};
}

template <class Builder>
void put(EncodeOptions options, Builder to, const node::SavedOverride& saved) {
  to.setMember(text(saved.member));
  auto rule = to.initOverride();
  rule.setLimit(text(saved.limit));
  rule.setNode(saved.node.value());
  put(options, rule, saved.rule);
}
template <class Reader>
void get(Reader from, node::SavedOverride& saved, Checks& checks) {
  saved.member = to_text(from.getMember());
  const auto rule = from.getOverride();  // once: each reading counts towards the traversal limit
  saved.limit = to_text(rule.getLimit());
  saved.node = base::NodeId(rule.getNode());
  get(rule, saved.rule, checks);
}

template <class Builder>
void put(EncodeOptions options, Builder to, const node::Restore& step) {
  to.setStep(static_cast<decltype(to.getStep())>(step.step));
  to.setNumber(step.number);
  to.setSeed(step.seed);
  to.setAge(step.age.count());
  put_each(options, to.initBuckets(size_of(step.buckets)), step.buckets);
  put_each(options, to.initIds(size_of(step.ids)), step.ids);
  put_each(options, to.initOverrides(size_of(step.overrides)), step.overrides);
  if (!step.bans.empty()) {
    put_each(options, to.initBans(size_of(step.bans)), step.bans);
  }
  put_if_any(options, step.usage, [&](unsigned n) { return to.initUsage(n); });
  put_if_any(options, step.counters, [&](unsigned n) { return to.initCounters(n); });
  put_if_any(options, step.notices, [&](unsigned n) { return to.initNotices(n); });
}
template <class Reader>
void get(Reader from, node::Restore& step, Checks& checks) {
  step.step = checks.choice(from.getStep(), node::Restore::Step::kFinish, "step of a restore");
  step.number = from.getNumber();
  step.seed = from.getSeed();
  step.age = checks.span(from.getAge());
  get_each(from.getBuckets(), step.buckets, checks);
  get_each(from.getIds(), step.ids, checks);
  get_each(from.getOverrides(), step.overrides, checks);
  get_each(from.getBans(), step.bans, checks);
  get_each(from.getUsage(), step.usage, checks);
  get_each(from.getCounters(), step.counters, checks);
  get_each(from.getNotices(), step.notices, checks);
}

}  // namespace brigade::wire
