#include "sim/mix/declaration.h"

#include <algorithm>
#include <map>
#include <utility>
#include <vector>

#include "sim/model/terms.h"
#include "zones/database.h"

namespace brigade::sim::mix {
namespace {

using base::Tokens;
using bucket::LimitSpec;
using model::Fields;

std::uint32_t count_in(const Fields& limit, const char* name, std::uint32_t otherwise = 0) {
  return static_cast<std::uint32_t>(limit.number(name, otherwise));
}

void set_calendar(LimitSpec& spec, const Fields& limit) {
  const std::map<std::string, bucket::Window> windows{
      {"hour", bucket::Window::kHour},   {"quarter", bucket::Window::kQuarter},
      {"day", bucket::Window::kDay},     {"week", bucket::Window::kWeek},
      {"month", bucket::Window::kMonth}, {"year", bucket::Window::kYear}};
  const auto window = windows.find(limit.text("window"));
  spec.window = window == windows.end() ? bucket::Window::kNone : window->second;
  spec.window_start.zone = limit.text("time_zone");
  spec.window_start.rules = limit.has("time_zone") ? zones::find(spec.window_start.zone) : nullptr;
  spec.window_start.day = static_cast<std::uint8_t>(limit.number("starts_on", 1));
}

void set_keys(LimitSpec& spec, const Fields& limit) {
  for (const auto& [key, terms] : limit.below("keys.").all) {
    spec.keys.push_back({.key = key, .terms = key_terms_of(terms, spec.window)});
  }
  for (const auto& [key, start] : limit.below("keys_start.").all) {
    auto one = std::ranges::lower_bound(spec.keys, key, {}, &bucket::NamedKeyTerms::key);
    one = one != spec.keys.end() && one->key == key ? one : spec.keys.insert(one, {.key = key});
    one->terms.start.set(key_start_of(start, spec.window));
  }
  std::vector<bucket::Plan> plans;
  for (const auto& [name, terms] : limit.below("plans.").all) {
    plans.push_back({.name = name, .terms = key_terms_of(terms, spec.window)});
    if (limit.has("overage." + name)) {
      plans.back().terms.overage = Tokens::whole(limit.number("overage." + name));
    }
  }
  spec.plans = bucket::Plans(std::move(plans));
  std::vector<bucket::Pattern> patterns;
  std::vector<bucket::KeyTerms> groups;
  const auto add = [&](bucket::Pattern pattern, const std::string& terms) {
    pattern.group = static_cast<std::uint32_t>(groups.size());
    patterns.push_back(std::move(pattern));
    groups.push_back(key_terms_of(terms, spec.window));
  };
  for (const auto& [prefix, terms] : limit.below("prefix.").all) {
    add({.prefix = prefix}, terms);
  }
  for (const auto& [text, terms] : limit.below("range.").all) {
    if (const auto range = bucket::parse_range(text)) {
      add({.range = *range}, terms);
    }
  }
  if (!patterns.empty()) {
    spec.match = bucket::Patterns(std::move(patterns), groups, count_in(limit, "match_part"));
  }
  spec.max_keys = limit.number("max_keys", spec.max_keys);
  spec.keep_keys = !limit.has("hide_keys");
  if (limit.has("ban")) {
    spec.ban = {.after = count_in(limit, "ban"),
                .within = base::milliseconds(limit.number("ban.within", 60'000)),
                .lasts = base::milliseconds(limit.number("ban.for", 2000)),
                .grow = count_in(limit, "ban.grow"),
                .longest = base::milliseconds(limit.number("ban.max"))};
  }
}

void set_sharing(LimitSpec& spec, const Fields& limit) {
  if (limit.has("lend")) {
    spec.lend = {.enabled = limit.text("lend") != "no",
                 .reserve = Tokens::whole(limit.number("lend"))};
  }
  if (limit.has("growth")) {
    spec.sizing.growth = static_cast<bucket::Permille>(limit.number("growth"));
    spec.stated.shrink = true;
  }
  spec.sizing.predict = limit.has("predict");
  spec.fairness = limit.has("fairness") ? bucket::Fairness::kMaxMin : spec.fairness;
  if (limit.has("spread")) {
    spec.spread = limit.text("spread") == "no" ? bucket::Spread::kNo : bucket::Spread::kYes;
  }
}

}  // namespace

bucket::KeyTerms key_terms_of(const std::string& text, bucket::Window window) {
  const model::Amounts amounts(text);
  bucket::KeyTerms terms{.burst = Tokens::whole(amounts.burst),
                         .in_flight = static_cast<std::uint32_t>(amounts.slots),
                         .exempt = amounts.exempt,
                         .plan = amounts.plan};
  if (amounts.burst > 0 && window != bucket::Window::kNone) {
    terms.rate = {.amount = terms.burst, .period = bucket::usual_length(window)};
  } else if (amounts.burst > 0 || amounts.blocked) {
    terms.rate = {.amount = Tokens::whole(amounts.tokens),
                  .period = base::seconds(amounts.period_s)};
  }
  return terms;
}

bucket::KeyStart key_start_of(const std::string& text, bucket::Window window) {
  const Fields start = model::start_in(text, "");
  return {.zone = start.text("time_zone"),
          .rules = zones::find(start.text("time_zone")),
          .day = static_cast<std::uint8_t>(start.number("day")),
          .day_of = start.has("day") ? window : bucket::Window::kNone};
}

bool fits(const std::string& text, bucket::Window window) {
  const model::Amounts amounts(text);
  return amounts.burst == 0 || (amounts.tokens == 0) == (window != bucket::Window::kNone);
}

std::optional<LimitSpec> spec_of(const Fields& limit) {
  LimitSpec spec;
  spec.name = limit.text("limit");
  spec.per_key = limit.has("per");
  spec.mode = limit.has("strict") ? bucket::Mode::kStrict : bucket::Mode::kShared;
  spec.sliding = limit.has("sliding");
  spec.shadow = limit.has("shadow");
  spec.charges = limit.has("charge");
  spec.frees = !spec.charges && !limit.has("excess");
  spec.overage = Tokens::whole(limit.number("overage"));
  spec.count_all = limit.has("count_all");
  spec.regional = limit.has("regional");
  spec.protect = limit.has("protect");
  spec.client_reset = limit.has("client_reset");
  spec.keep_in_memory = limit.has("keep_in_memory");
  if (limit.has("notify")) {
    spec.notify_at.assign(model::kThresholds.begin(), model::kThresholds.end());
  }
  if (limit.text("notify") == "credit") {
    spec.notify_at.insert(spec.notify_at.begin(), bucket::kCreditThreshold);
  }
  set_calendar(spec, limit);
  if (limit.has("terms")) {
    const bucket::KeyTerms terms = key_terms_of(limit.text("terms"), spec.window);
    spec.set_rate(terms.rate);
    spec.burst = terms.blocked() ? Tokens::whole(1) : terms.burst;
  }
  set_keys(spec, limit);
  set_sharing(spec, limit);
  if (limit.has("priorities.low")) {
    spec.priorities = {
        {.name = "low", .reserved = static_cast<bucket::Permille>(limit.number("priorities.low"))}};
  }
  spec.queue = {.max_wait = base::milliseconds(limit.number("max_wait")),
                .max_waiting = count_in(limit, "max_waiting", spec.queue.max_waiting)};
  spec.in_flight = count_in(limit, "in_flight");
  spec.hold = base::milliseconds(limit.number("hold", 30'000));
  if (limit.has("adapt") && spec.has_slots()) {
    spec.adapt.min_slots = 1;
  } else if (limit.has("adapt")) {
    spec.adapt.min_rate = {.amount = spec.declared.amount.scaled(1, 2),
                           .period = spec.declared.period};
  }
  spec.max_pause = base::milliseconds(limit.number("max_pause"));
  spec.adapt.per_node = limit.has("ceilings");
  if (limit.number("ceilings") > 0) {
    spec.adapt.min_rate = {.amount = Tokens::whole(limit.number("ceilings")),
                           .period = base::seconds(1)};
  }
  // A story may lose the field that another one needs, when it is shrunk.
  const bool amounts_fit = std::ranges::all_of(limit.all, [&](const auto& field) {
    return !field.second.contains(',') || fits(field.second, spec.window);
  });
  if (!amounts_fit || (limit.has("adapt") && limit.has("ceilings")) || !bucket::validate(spec) ||
      !bucket::meaningful(spec)) {
    return std::nullopt;
  }
  return spec;
}

}  // namespace brigade::sim::mix
