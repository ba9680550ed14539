// Events of changed limits and overrides.
#include "api/limit_changes.h"

#include <doctest/doctest.h>

#include "bucket/limit_defaults.h"

namespace brigade::api::limit_changes_test {

using node::ChangeEvent;

bucket::LimitSpec limit(const std::string& name, std::int64_t per_second) {
  bucket::LimitSpec spec;
  spec.name = name;
  spec.set_rate({.amount = base::Tokens::whole(per_second), .period = base::seconds(1)});
  spec.burst = base::Tokens::whole(20);
  bucket::resolve_defaults(spec, true);
  return spec;
}

std::vector<ChangeEvent> events_of(std::vector<node::ChangedLimit> listed) {
  return limit_events(node::Done{.changed = {.listed = std::move(listed)}});
}

TEST_CASE("a limit's event says what it was and is, and names only what differs") {
  bucket::LimitSpec strict = limit("new", 1);
  strict.mode = bucket::Mode::kStrict;
  const auto events = events_of({{.before = limit("api", 10), .after = limit("api", 20)},
                                 {.after = strict},
                                 {.before = limit("old", 5)}});
  REQUIRE(events.size() == 3);
  CHECK(events[0] == ChangeEvent{.limit = "api", .from = "rate 10/s", .to = "rate 20/s"});
  CHECK(events[1] == ChangeEvent{.limit = "new", .to = "mode strict, rate 1/s, burst 20"});
  CHECK(events[2] == ChangeEvent{.limit = "old", .from = "rate 5/s, burst 20"});
  CHECK(limit_events(node::Done{}).empty());
  CHECK(limit_events(node::Refusal::conflict("too many")).empty());
}

TEST_CASE("a new or deleted limit's event names the former defaults that it has chosen") {
  bucket::LimitSpec chosen = limit("api", 10);
  chosen.stated.fairness = true;
  chosen.frees = true;
  bucket::resolve_defaults(chosen, true);
  const auto events = events_of({{.after = chosen}, {.before = chosen}});
  REQUIRE(events.size() == 2);
  CHECK(events[0].to.contains("fairness proportional"));
  CHECK(events[0].to.contains("overdraft free"));
  CHECK(events[1].from == events[0].to);
}

TEST_CASE("a field that was not there has a word all the same") {
  bucket::LimitSpec keyed = limit("api", 10);
  keyed.per_key = true;
  const auto events = events_of({{.before = limit("api", 10), .after = keyed}});
  REQUIRE(events.size() == 1);
  CHECK(events[0] == ChangeEvent{.limit = "api", .from = "per -", .to = "per key"});
}

TEST_CASE("a request that fails halfway has events of what it changed, and may have changed") {
  node::Refusal refusal = node::Refusal::unavailable("shard 3 has no leader");
  refusal.changed = {.listed = {{.before = limit("api", 10), .after = limit("api", 20)},
                                {.before = limit("old", 5), .confirmed = false}},
                     .more = 980,
                     .more_unconfirmed = 7};
  const auto events = limit_events(refusal);
  REQUIRE(events.size() == 4);
  CHECK(events[0] == ChangeEvent{.limit = "api", .from = "rate 10/s", .to = "rate 20/s"});
  CHECK(events[1].to == "deleted (not confirmed by its shard)");
  CHECK(events[2] == ChangeEvent{.to = "980 more limits"});
  CHECK(events[3] == ChangeEvent{.to = "7 more limits (not confirmed by their shards)"});
}

TEST_CASE("an override's event has the override that it replaces") {
  const node::Override before{
      .limit = "api", .node = "n2", .rule = {.freeze = true, .reason = "a test"}};
  const node::Override after{
      .limit = "api",
      .node = "n2",
      .rule = {.pin = base::Tokens::whole(5), .no_lend = true, .author = "ann", .reason = "sale"}};
  auto events = override_events(node::PutOverride{.override_ = after}, {&before, 1});
  REQUIRE(events.size() == 1);
  events[0].who = "10.0.0.7";
  CHECK(event_text(events[0]) ==
        "override of api on n2 by 10.0.0.7: freeze (a test) -> pin 5, no-lend (ann: sale)");
  events = override_events(node::DeleteOverride{.limit = "api", .node = "n2"}, {&before, 1});
  REQUIRE(events.size() == 1);
  CHECK(events[0].from == "freeze (a test)");
  CHECK(events[0].to.empty());
}

TEST_CASE("an override has an event if it is done or may still commit, and none if it is refused") {
  const auto intended = override_events(node::DeleteOverride{.limit = "api", .node = "n2"}, {});
  CHECK(audit_events(intended, node::Done{}) == intended);
  node::Refusal refusal = node::Refusal::unavailable("no leader");
  CHECK(audit_events(intended, refusal).empty());
  refusal.unconfirmed = true;
  const auto events = audit_events(intended, refusal);
  REQUIRE(events.size() == 1);
  CHECK(events[0].member == "n2");
  CHECK(events[0].to == "cleared (not confirmed by its shard)");
}

TEST_CASE("keys with other limits have events, by the file and by hand") {
  bucket::LimitSpec keyed = limit("api", 10);
  keyed.per_key = true;
  const bucket::LimitSpec before = keyed;
  const bucket::KeyTerms terms{
      .rate = {.amount = base::Tokens::whole(5), .period = base::seconds(1)},
      .burst = base::Tokens::whole(7)};
  for (int i = 0; i < 30; ++i) {
    keyed.keys.push_back({.key = "k" + std::to_string(10 + i), .terms = terms});
  }
  const auto events = events_of({{.before = before, .after = keyed}});
  REQUIRE(events.size() == 1);
  CHECK(events[0].to.starts_with("keys.k10.rate 5/s, keys.k10.burst 7, keys.k11.rate 5/s"));
  CHECK(events[0].to.ends_with(" and 40 more"));
  const node::Override set{
      .limit = "api", .node = {}, .rule = {.terms = terms, .reason = "plan"}, .key = "acme"};
  auto one = override_events(node::PutOverride{.override_ = set}, {});
  REQUIRE(one.size() == 1);
  one[0].who = "ann";
  CHECK(event_text(one[0]) == "key acme of api by ann: none -> rate 5/s, burst 7 (plan)");
  one = override_events(node::ResetBucket{.limit = "api", .key = "acme"}, {});
  REQUIRE(one.size() == 1);
  CHECK(one[0].key == "acme");
  one = override_events(node::ResetBucket{.limit = "api", .key = "acme", .only_ban = true}, {});
  CHECK(one.at(0).to == "unban: its ban is lifted");
}

}  // namespace brigade::api::limit_changes_test
