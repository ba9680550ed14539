// schema/common.capnp: the terms of keys, plans and patterns.
// Whether they make sense is for bucket::validate to say.
#pragma once

#include <algorithm>
#include <span>
#include <utility>
#include <vector>

#include "bucket/key_terms.h"
#include "bucket/patterns.h"
#include "wire/fields.h"
#include "zones/database.h"

namespace brigade::wire {

void fields(auto io, Is<bucket::KeyStart> auto& start) {
  FIELD(Zone, start.zone);
  FIELD(Day, start.day);
  CHOICE(DayOf, start.day_of, bucket::kLastWindow, "window");
  EXPECT(bucket::validate(start).has_value(), "a key has no calendar");
  if constexpr (io.kReads) {
    start.rules = zones::find(start.zone);
  }
}

void fields(auto io, Is<bucket::KeyTerms> auto& terms) {
  OPTIONAL(Start, terms.start);
  FIELD(Amount, terms.rate.amount, held);
  FIELD(Period, terms.rate.period, span);
  FIELD(Burst, terms.burst, held);
  FIELD(InFlight, terms.in_flight);
  FIELD(Exempt, terms.exempt);
  FLAGGED(Overage, terms.overage, held);
  FIELD_IF_ANY(Plan, terms.plan);
}

void fields(auto io, Is<bucket::Plan> auto& plan) {
  FIELD(Name, plan.name);
  STRUCT(Terms, plan.terms);
}

// A range or a prefix, as the schema's struct says.
void fields(auto io, Is<bucket::Pattern> auto& pattern) {
  if constexpr (requires { io.at.getV6(); }) {
    FIELD(V6, pattern.range.v6);
    FIELD(High, pattern.range.high);
    FIELD(Low, pattern.range.low);
    FIELD(Length, pattern.range.length);
    EXPECT(bucket::is_canonical(pattern.range), "a range is no network");
  } else {
    FIELD(Text, pattern.prefix);
    EXPECT(!pattern.is_range(), "a prefix is empty");
  }
  FIELD(Group, pattern.group);
}

template <class Builder>
void fields(Writing<Builder> io, const bucket::Patterns& match) {
  const std::span<const bucket::Pattern> all = match.list();
  const auto ranges = static_cast<std::size_t>(
      std::count_if(all.begin(), all.end(), [](const auto& one) { return one.is_range(); }));
  LIST(Groups, match.groups());
  LIST(Ranges, all.first(ranges));
  LIST(Prefixes, all.subspan(ranges));
  io.at.setPart(match.part());
}
template <class Reader>
void fields(Reading<Reader> io, bucket::Patterns& match) {
  std::vector<bucket::KeyTerms> groups;
  std::vector<bucket::Pattern> all;
  LIST(Groups, groups);
  LIST(Ranges, all);
  LIST(Prefixes, all);
  EXPECT(all.size() <= kItemsMax, "a list is too long");
  for (const bucket::Pattern& one : all) {
    EXPECT(one.group < groups.size(), "a pattern has no terms");
  }
  if (io.checks.ok()) {
    match = bucket::Patterns(std::move(all), groups, io.at.getPart());
  }
}

}  // namespace brigade::wire
