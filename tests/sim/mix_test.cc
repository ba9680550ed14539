// The mixed world on fixed seeds, and that it draws everything that operators can declare and ask.
#include <cstddef>
#include <cstdint>
#include <set>
#include <string>
#include <variant>

#include <doctest/doctest.h>

#include "sim/mix/declaration.h"
#include "sim/mix/draw.h"
#include "sim/mix/play.h"
#include "tests/sim/seeds.h"

namespace brigade::sim::mix_test {

// The names of the fields in which this limit differs from a default one, or with `all`, of every
// field. A new field of LimitSpec does not compile until it is named here.
std::set<std::string> fields_of(const bucket::LimitSpec& spec, bool all) {
  const auto& [name, rate, declared, burst, per_key, mode, spread, sizing, lend, fairness,
               priorities, queue, shadow, window, window_start, sliding, charges, frees,
               unused_keep, max_keys, keys, in_flight, hold, adapt, ban, max_pause, plans, match,
               keep_keys, overage, notify_at, count_all, regional, protect, client_reset,
               keep_in_memory, slow_below_one, charges_excess, fair_in_overload, stated, exempt,
               plan] = spec;
  CHECK_FALSE((exempt || plan != 0));  // only a key's policy has these
  CHECK_FALSE(unused_keep);            // only a stored limit has it
  CHECK_FALSE((slow_below_one || charges_excess || fair_in_overload));  // nodes set them
  const bucket::LimitSpec plain;
  std::set<std::string> names;
  if (all || spec.has_ceilings()) {
    names.insert("adapt.per");
  }
  if (all || spec.has_only_ceilings()) {
    names.insert("adapt.per without a rate");
  }
#define FIELD(field)                   \
  if (all || (field) != plain.field) { \
    names.insert(#field);              \
  }
  // clang-format off
  FIELD(name) FIELD(rate) FIELD(declared) FIELD(burst) FIELD(per_key) FIELD(mode) FIELD(spread)
  FIELD(sizing) FIELD(lend) FIELD(fairness) FIELD(priorities) FIELD(queue) FIELD(shadow)
  FIELD(window) FIELD(window_start) FIELD(charges) FIELD(max_keys)
  FIELD(keys) FIELD(in_flight) FIELD(hold) FIELD(adapt) FIELD(ban) FIELD(plans) FIELD(match)
  FIELD(stated)
  FIELD(keep_keys) FIELD(overage) FIELD(notify_at) FIELD(count_all) FIELD(regional) FIELD(protect)
  FIELD(max_pause) FIELD(client_reset) FIELD(sliding) FIELD(keep_in_memory) FIELD(frees)
  // clang-format on
#undef FIELD
                              return names;
}

TEST_CASE("the seeds draw every feature, and every field of a limit") {
  std::set<std::string> fields = fields_of({}, true);
  mix::Features features(mix::feature_names().begin(), mix::feature_names().end());
  for (std::uint64_t seed = 1; seed <= 400; ++seed) {  // those that the next test plays
    const mix::Drawn drawn = mix::draw(seed);
    std::erase_if(features, [&](const std::string& one) { return drawn.features.contains(one); });
    for (const mix::Step& step : drawn.story) {
      const auto spec = step.verb == "apply" ? mix::spec_of(step.fields) : std::nullopt;
      for (const std::string& field : fields_of(spec.value_or(bucket::LimitSpec()), false)) {
        fields.erase(field);
      }
    }
  }
  CHECK_MESSAGE(fields.empty(), (fields.empty() ? "" : *fields.begin()));
  CHECK_MESSAGE(features.empty(), (features.empty() ? "" : *features.begin()));
}

TEST_CASE("fixed seeds hold, and send every command") {
  std::set<std::size_t> commands;
  std::size_t count = 0;
  for (const std::uint64_t seed : seeds(1, 400)) {
    CAPTURE(seed);
    const mix::Outcome outcome = mix::play(mix::draw(seed).story);
    CHECK(outcome.wrong == "");
    commands.insert(outcome.commands.begin(), outcome.commands.end());
    ++count;
  }
  for (std::size_t index = 0; count > 1 && index < std::variant_size_v<node::AdminRequest>;
       ++index) {
    CHECK_MESSAGE(commands.contains(index), "no seed sends alternative " << index);
  }
}

TEST_CASE("the same seed gives the same run, also from its text") {
  const mix::Story story = mix::draw(7).story;
  const auto read = mix::parse_story(mix::to_text(story));
  REQUIRE(read);
  CHECK(*read == story);
  CHECK(mix::play(*read).hash == mix::play(story).hash);
}

}  // namespace brigade::sim::mix_test
