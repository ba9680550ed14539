// schema/common.capnp: the terms of keys, plans and patterns.
// Whether they make sense is for bucket::validate to say.
#pragma once

#include <algorithm>
#include <utility>
#include <vector>

#include "bucket/key_terms.h"
#include "bucket/patterns.h"
#include "wire/envelope.h"
#include "zones/database.h"

namespace brigade::wire {

template <class Builder>
void put(EncodeOptions /*options*/, Builder to, const bucket::KeyStart& start) {
  to.setZone(text(start.zone));
  to.setDay(start.day);
  to.setDayOf(static_cast<decltype(to.getDayOf())>(start.day_of));
}
template <class Reader>
bucket::KeyStart get_key_start(Reader from, Checks& checks) {
  bucket::KeyStart start{.zone = to_text(from.getZone()),
                         .day = from.getDay(),
                         .day_of = checks.choice(from.getDayOf(), bucket::kLastWindow, "window")};
  checks.expect(bucket::validate(start).has_value(), "a key has no calendar");
  start.rules = zones::find(start.zone);
  return start;
}

template <class Builder>
void put(EncodeOptions options, Builder to, const bucket::KeyTerms& terms) {
  if (terms.start) {
    put(options, to.initStart(), *terms.start);
  }
  to.setAmount(terms.rate.amount.micro());
  to.setPeriod(terms.rate.period.count());
  to.setBurst(terms.burst.micro());
  to.setInFlight(terms.in_flight);
  to.setExempt(terms.exempt);
  to.setHasOverage(terms.overage.has_value());
  to.setOverage(terms.overage.value_or(base::Tokens{}).micro());
  if (!terms.plan.empty()) {
    to.setPlan(text(terms.plan));
  }
}
template <class Reader>
void get(Reader from, bucket::KeyTerms& terms, Checks& checks) {
  terms = {
      .rate = {.amount = checks.held(from.getAmount()), .period = checks.span(from.getPeriod())},
      .burst = checks.held(from.getBurst()),
      .in_flight = from.getInFlight(),
      .exempt = from.getExempt(),
      .plan = to_text(from.getPlan())};
  if (from.hasStart()) {
    terms.start.set(get_key_start(from.getStart(), checks));
  }
  if (from.getHasOverage()) {
    terms.overage = checks.held(from.getOverage());
  }
}

template <class Builder>
void put(EncodeOptions options, Builder to, const bucket::Plan& plan) {
  to.setName(text(plan.name));
  put(options, to.initTerms(), plan.terms);
}
template <class Reader>
void get(Reader from, bucket::Plan& plan, Checks& checks) {
  plan.name = to_text(from.getName());
  get(from.getTerms(), plan.terms, checks);
}

template <class Builder>
void put(EncodeOptions options, Builder to, const bucket::Patterns& match) {
  put_each(options, to.initGroups(size_of(match.groups())), match.groups());
  to.setPart(match.part());
  const std::span<const bucket::Pattern> all = match.list();
  const auto count = static_cast<unsigned>(
      std::count_if(all.begin(), all.end(), [](const auto& one) { return one.is_range(); }));
  auto ranges = to.initRanges(count);
  for (unsigned i = 0; i < count; ++i) {
    auto range = ranges[i];
    range.setV6(all[i].range.v6);
    range.setHigh(all[i].range.high);
    range.setLow(all[i].range.low);
    range.setLength(all[i].range.length);
    range.setGroup(all[i].group);
  }
  auto prefixes = to.initPrefixes(size_of(all) - count);
  for (unsigned i = count; i < all.size(); ++i) {
    prefixes[i - count].setText(text(all[i].prefix));
    prefixes[i - count].setGroup(all[i].group);
  }
}
template <class Reader>
void get(Reader from, bucket::Patterns& match, Checks& checks) {
  std::vector<bucket::KeyTerms> groups;
  get_each(from.getGroups(), groups, checks);
  const auto ranges = from.getRanges();
  const auto prefixes = from.getPrefixes();
  std::vector<bucket::Pattern> all;
  all.reserve(checks.items(std::size_t{ranges.size()} + prefixes.size()));
  for (unsigned i = 0; i < ranges.size() && checks.ok(); ++i) {
    const auto range = ranges[i];
    all.push_back({.range = {.v6 = range.getV6(),
                             .high = range.getHigh(),
                             .low = range.getLow(),
                             .length = range.getLength()},
                   .group = range.getGroup()});
    checks.expect(bucket::is_canonical(all.back().range), "a range is no network");
  }
  for (unsigned i = 0; i < prefixes.size() && checks.ok(); ++i) {
    all.push_back({.prefix = to_text(prefixes[i].getText()), .group = prefixes[i].getGroup()});
    checks.expect(!all.back().is_range(), "a prefix is empty");
  }
  checks.expect(std::all_of(all.begin(), all.end(),
                            [&](const auto& one) { return one.group < groups.size(); }),
                "a pattern has no terms");
  if (checks.ok()) {
    match = bucket::Patterns(std::move(all), groups, from.getPart());
  }
}

}  // namespace brigade::wire
