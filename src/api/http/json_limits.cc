#include "api/http/json_limits.h"

#include <algorithm>
#include <array>
#include <cstdint>
#include <string_view>
#include <type_traits>
#include <utility>
#include <variant>

#include <nlohmann/json.hpp>

#include "api/config/window_fields.h"
#include "api/config/yaml_tree.h"
#include "api/http/json_text.h"
#include "base/text_encoding.h"
#include "bucket/simple_fields.h"

namespace brigade::api {
namespace {

using base::Duration;
using base::Rate;
using base::Tokens;
using bucket::DeclaredRate;
using bucket::LimitSpec;
using bucket::SimpleField;
using nlohmann::ordered_json;

// YAML needs `? ` before a key of over 1,024 characters.
constexpr std::size_t kImplicitKeyMax = 1000;

struct Unit {
  const char* name;
  std::int64_t count;
};

// "s", "30s", "365d", "1.5s": what limits_file.h reads as this time, in whole microseconds.
std::string period_text(Duration period) {
  constexpr std::array<Unit, 4> kUnits{{{"d", 86'400}, {"h", 3600}, {"m", 60}, {"s", 1}}};
  for (const Unit& unit : kUnits) {
    const Duration one = base::seconds(unit.count);
    if (period % one == Duration::zero()) {
      return (period == one ? "" : std::to_string(period / one)) + unit.name;
    }
  }
  std::string text;
  append_json_tokens(text, Tokens::micro(period.count() / 1000));  // a decimal number of seconds
  return text + "s";
}

// Of a rate of which only the nano-tokens per second are known.
DeclaredRate known_rate(Rate rate) {
  const std::int64_t nano = rate.nano_per_second();
  if (nano % 1000 == 0 || nano > Tokens::kMaxMicro) {
    return {.amount = Tokens::micro(nano / 1000), .period = base::seconds(1)};
  }
  return {.amount = Tokens::micro(nano), .period = base::seconds(1000)};
}

// Whole amounts as integers, so that nobody prints 2000.0.
ordered_json number(Tokens amount) {
  if (amount.micro() % Tokens::kMicro == 0) {
    return amount.floor();
  }
  // Rounded once, so that base::parse_tokens gives the same amount again.
  return static_cast<double>(static_cast<long double>(amount.micro()) / Tokens::kMicro);
}

ordered_json fraction(bucket::Permille value) {
  return static_cast<double>(value) / 1000;
}

const char* text(bucket::Mode mode) {
  return mode == bucket::Mode::kStrict ? "strict" : "shared";
}

ordered_json ban_json(const bucket::BanSpec& ban) {
  ordered_json out{{"after", ban.after},
                   {"within", duration_text(ban.within)},
                   {"for", duration_text(ban.lasts)}};
  if (ban.grows()) {
    out["grow"] = ban.grow;
    out["max"] = duration_text(ban.longest);
  }
  return out;
}

ordered_json adapt_json(const LimitSpec& spec) {
  ordered_json adapt;
  if (spec.has_ceilings()) {
    adapt["per"] = "node";
  }
  if (spec.adapts_slots()) {
    adapt["min"] = spec.adapt.min_slots;
  } else if (spec.adapt.min_rate != bucket::DeclaredRate()) {
    adapt["min"] = rate_text(spec.adapt.min_rate);
  }
  if (spec.adapt.latency > Duration::zero()) {
    adapt["latency"] = duration_text(spec.adapt.latency);
  }
  if (!spec.adapt.watch.empty()) {
    adapt["watch"] = spec.adapt.watch;
  }
  return adapt;
}

// A quota has no rate.
ordered_json terms_json(const bucket::KeyTerms& terms, const LimitSpec& spec) {
  ordered_json json;
  if (terms.sets_rate() &&
      (!spec.has_windows() || terms.blocked() || has_stray_rate(terms, spec.window))) {
    json["rate"] = rate_text(terms.rate);
  }
  if (terms.sets_rate() && !terms.blocked()) {
    json["burst"] = number(terms.burst);
  }
  if (terms.in_flight > 0) {
    json["in_flight"] = terms.in_flight;
  }
  if (terms.overage) {
    json["overage"] = number(*terms.overage);
  }
  if (terms.exempt) {
    json["exempt"] = true;
  }
  if (!terms.plan.empty()) {
    json["plan"] = terms.plan;
  }
  add_key_start(json, *terms.start);
  return json;
}

// There may be thousands of names, all different: they are appended, since operator[] looks at each
// one before.
ordered_json::object_t& new_object(ordered_json& limit, const char* field, std::size_t size) {
  auto& object = (limit[field] = ordered_json::object()).get_ref<ordered_json::object_t&>();
  object.reserve(size);
  return object;
}

ordered_json match_json(const LimitSpec& spec) {
  ordered_json match = ordered_json::array();
  for (const bucket::Pattern& one : spec.match.list()) {
    ordered_json entry;
    entry[one.is_range() ? "range" : "prefix"] =
        one.is_range() ? range_text(one.range) : one.prefix;
    entry.update(terms_json(spec.match.terms_of(one), spec));
    match.push_back(std::move(entry));
  }
  return match;
}

void add_terms(const LimitSpec& spec, ordered_json& limit) {
  // The object copies its values when it grows.
  auto& fields = limit.get_ref<ordered_json::object_t&>();
  fields.reserve(fields.size() + 4);
  if (!spec.plans.empty()) {
    auto& plans = new_object(limit, "plans", spec.plans.list().size());
    for (const bucket::Plan& one : spec.plans.list()) {
      plans.push_back({one.name, terms_json(one.terms, spec)});
    }
  }
  if (spec.match.part() > 0) {
    limit["match_part"] = spec.match.part();
  }
  if (!spec.match.empty()) {
    limit["match"] = match_json(spec);
  }
  if (!spec.keys.empty()) {
    auto& keys = new_object(limit, "keys", spec.keys.size());
    for (const bucket::NamedKeyTerms& one : spec.keys) {
      keys.push_back({one.key, !one.terms.plan.empty() && !one.terms.start
                                   ? ordered_json(one.terms.plan)
                                   : terms_json(one.terms, spec)});
    }
  }
}

// Removes what is the same in `defaults`, and objects that are empty then.
void strip(ordered_json& object, const ordered_json& defaults) {
  for (auto field = object.begin(); field != object.end();) {
    const auto same = defaults.find(field.key());
    if (same != defaults.end() && field->is_object() && same->is_object()) {
      strip(*field, *same);
    }
    const bool hollow = field->is_object() && field->empty();
    if (hollow || (same != defaults.end() && *same == *field)) {
      field = object.erase(field);
    } else {
      ++field;
    }
  }
}

// Bare where every YAML reader takes it for this text, else in double quotes, as JSON.
void append_yaml_text(std::string& out, const std::string& text) {
  constexpr std::array<std::string_view, 9> kMeanings{"null", "true", "false", "yes", "no",
                                                      "on",   "off",  "y",     "n"};
  const auto digit = [](char c) { return c >= '0' && c <= '9'; };
  const auto lower = [](char c) { return c >= 'a' && c <= 'z'; };
  const auto bare = [&](char c) {
    return lower(c) || digit(c) || c == '_' || c == '-' || c == '/';
  };
  const bool word = !text.empty() && lower(text.front()) &&
                    std::find(kMeanings.begin(), kMeanings.end(), text) == kMeanings.end();
  // "1000/s" is no number either.
  const bool rate = !text.empty() && digit(text.front()) && text.find('/') != std::string::npos;
  if ((word || rate) && std::all_of(text.begin(), text.end(), bare)) {
    out += text;
  } else if (base::utf8_prefix(text) < text.size()) {
    out += binary_scalar(text);  // a stored key may have any bytes
  } else {
    append_json_string(out, text);
  }
}

void append_yaml_value(std::string& out, const ordered_json& value) {
  if (value.is_string()) {
    append_yaml_text(out, value.get_ref<const std::string&>());
  } else {
    out += value.dump();
  }
}

// A line for each item. Requires: the items are objects of plain values.
void append_yaml_list(std::string& out, const ordered_json& list, const std::string& indent) {
  for (const ordered_json& item : list) {
    out += indent;
    const char* before = "- {";
    for (const auto& [key, value] : item.items()) {
      out.append(std::exchange(before, ", ")).append(key).append(": ");
      append_yaml_value(out, value);
    }
    out += "}\n";
  }
}

void append_yaml(std::string& out, const ordered_json& object, const std::string& indent) {
  for (const auto& [key, value] : object.items()) {
    std::string name;
    append_yaml_text(name, key);
    if (name.size() <= kImplicitKeyMax) {
      out.append(indent).append(name).append(":");
    } else {
      out.append(indent).append("? ").append(name).append("\n").append(indent).append(":");
    }
    if (value.is_object()) {
      out += "\n";
      append_yaml(out, value, indent + "  ");
    } else if (value.is_array() && (value.empty() || value.front().is_object())) {
      out += "\n";
      append_yaml_list(out, value, indent + "  ");
    } else {
      out += " ";
      append_yaml_value(out, value);
      out += "\n";
    }
  }
}

ordered_json day_json(std::uint8_t day, bucket::Window window) {
  constexpr std::uint8_t kSunday = 7;
  return window == bucket::Window::kWeek && day <= kSunday ? ordered_json(weekday_text(day))
                                                           : ordered_json(day);
}

void add_simple_fields(ordered_json& limit, const LimitSpec& spec, SimpleField::Place place) {
  const auto value = [&]<class T>(T LimitSpec::* member) -> ordered_json {
    if constexpr (std::is_same_v<T, Tokens>) {
      return number(spec.*member);
    } else {
      return spec.*member;
    }
  };
  for (const SimpleField& field : bucket::simple_fields()) {
    if (field.place == place && (field.shows_default || field.is_set(spec))) {
      limit[std::string(field.name)] = std::visit(value, field.member);
    }
  }
}

void add_window(ordered_json& limit, const LimitSpec& spec) {
  const bucket::WindowStart& start = spec.window_start;
  limit["window"] = window_text(spec.window);
  add_simple_fields(limit, spec, SimpleField::Place::kAfterWindow);
  for (const std::uint16_t percent : spec.notify_at) {
    limit["notify_at"].push_back(
        percent == bucket::kCreditThreshold ? "credit" : std::to_string(percent) + "%");
  }
  if (!start.zone.empty()) {
    limit["time_zone"] = start.zone;
  }
  if (start.day != 1) {
    limit["starts_on"] = day_json(start.day, spec.window);
  }
}

}  // namespace

void add_key_start(ordered_json& terms, const bucket::KeyStart& start) {
  if (start.day != 0) {
    terms["starts_on"] = day_json(start.day, start.day_of);
  }
  if (!start.zone.empty()) {
    terms["time_zone"] = start.zone;
  }
}

const char* fairness_text(bucket::Fairness fairness) {
  return fairness == bucket::Fairness::kProportional ? "proportional" : "maxmin";
}

const char* window_text(bucket::Window window) {
  constexpr std::array<const char*, 7> kWindowNames{"none", "day",  "week",   "month",
                                                    "year", "hour", "quarter"};
  return kWindowNames.at(static_cast<std::size_t>(window));
}

std::string rate_text(const LimitSpec& spec) {
  if (!spec.has_tokens()) {
    return "none";
  }
  if (spec.blocked()) {
    return "0";
  }
  if (spec.has_windows()) {
    std::string text;
    append_json_tokens(text, spec.burst);
    return text + "/" + window_text(spec.window);
  }
  const bool declared = spec.declared.period > Duration::zero();
  return rate_text(declared ? spec.declared : known_rate(spec.rate));
}

std::string rate_text(const DeclaredRate& rate) {
  if (rate.amount == Tokens{}) {
    return "0";
  }
  std::string text;
  append_json_tokens(text, rate.amount);
  return text + "/" + period_text(rate.period);
}

ordered_json tokens_json(Tokens amount) {
  return number(amount);
}

std::string duration_text(Duration duration) {
  if (duration.count() % 1'000'000 != 0) {
    std::string text;
    append_json_tokens(text, Tokens::micro(duration.count()));  // a decimal number of milliseconds
    return text + "ms";
  }
  const std::int64_t ms = duration.count() / 1'000'000;
  constexpr std::array<Unit, 3> kUnits{{{"h", 3'600'000}, {"m", 60'000}, {"s", 1000}}};
  for (const Unit& unit : kUnits) {
    if (ms % unit.count == 0 && ms > 0) {
      return std::to_string(ms / unit.count) + unit.name;
    }
  }
  return ms == 0 ? "0s" : std::to_string(ms) + "ms";
}

bool has_stray_rate(const bucket::KeyTerms& terms, bucket::Window window) {
  return window != bucket::Window::kNone && terms.sets_rate() && !terms.blocked() &&
         terms.rate != DeclaredRate{.amount = terms.burst, .period = usual_length(window)};
}

ordered_json limit_json(const LimitSpec& spec) {
  ordered_json limit;
  limit["name"] = spec.name;
  if (spec.per_key) {
    limit["per"] = "key";
  }
  limit["mode"] = text(spec.mode);
  add_simple_fields(limit, spec, SimpleField::Place::kAfterMode);
  if (spec.has_windows()) {
    add_window(limit, spec);
  } else if (spec.has_tokens()) {
    limit["rate"] = rate_text(spec);
  }
  if (spec.sliding) {
    limit["window"] = "sliding";
  }
  if (spec.has_tokens()) {
    limit["burst"] = number(spec.burst);
  }
  if (spec.has_slots()) {
    limit["in_flight"] = spec.in_flight;
    limit["hold"] = duration_text(spec.hold);
  }
  if (spec.adapt != bucket::AdaptSpec()) {
    limit["adapt"] = adapt_json(spec);
  }
  add_simple_fields(limit, spec, SimpleField::Place::kAfterAdapt);
  if (spec.ban.enabled()) {
    limit["ban"] = ban_json(spec.ban);
  }
  if (spec.spread == bucket::Spread::kYes || spec.spread == bucket::Spread::kNo) {
    limit["spread"] = spec.spread == bucket::Spread::kYes;
  }
  ordered_json& sizing = limit["bucket"];
  sizing["min"] = number(spec.sizing.min);
  if (spec.sizing.max > Tokens{}) {
    sizing["max"] = number(spec.sizing.max);
  }
  sizing["threshold_high"] = fraction(spec.sizing.threshold_high);
  sizing["threshold_low"] = fraction(spec.sizing.threshold_low);
  sizing["growth"] = spec.states_growth() ? fraction(spec.sizing.growth) : ordered_json();
  sizing["shrink"] = spec.states_shrink() ? fraction(spec.sizing.shrink) : ordered_json();
  if (spec.sizing.predict) {
    sizing["predict"] = true;
  }
  limit["lend"] = {{"enabled", spec.lend.enabled}, {"reserve", number(spec.lend.reserve)}};
  limit["fairness"] =
      spec.states_fairness() ? ordered_json(fairness_text(spec.fairness)) : ordered_json();
  if (!spec.priorities.empty()) {
    ordered_json& priorities = limit["priorities"];
    for (const bucket::PrioritySpec& priority : spec.priorities) {
      priorities[priority.name] = fraction(priority.reserved);
    }
  }
  limit["queue"] = {{"max_wait", duration_text(spec.queue.max_wait)},
                    {"max_waiting", spec.queue.max_waiting}};
  if (spec.pauses()) {
    limit["max_pause"] = duration_text(spec.max_pause);
  }
  add_simple_fields(limit, spec, SimpleField::Place::kAfterQueue);
  if (spec.charges || spec.frees) {
    limit["overdraft"] = spec.charges ? "charge" : "free";
  }
  add_simple_fields(limit, spec, SimpleField::Place::kLast);
  add_terms(spec, limit);
  return limit;
}

std::string limits_json(std::span<const LimitSpec> specs) {
  ordered_json file;
  file["limits"] = ordered_json::array();
  for (const LimitSpec& spec : specs) {
    file["limits"].push_back(limit_json(spec));
  }
  return file.dump(-1, ' ', false, ordered_json::error_handler_t::replace);
}

std::string limits_yaml(std::span<const LimitSpec> specs) {
  if (specs.empty()) {
    return "limits: []\n";
  }
  ordered_json defaults = limit_json(LimitSpec{});
  for (const char* always : {"name", "rate", "burst"}) {
    defaults.erase(always);
  }
  std::string out = "limits:\n";
  for (const LimitSpec& spec : specs) {
    ordered_json limit = limit_json(spec);
    // A quota always names its mode, so that a node of 0.4.0 reads the same one.
    defaults["mode"] = spec.has_windows() ? "" : text(bucket::Mode::kShared);
    strip(limit, defaults);
    std::string entry;
    append_yaml(entry, limit, "    ");
    // The first field carries the list's dash.
    out += "  - " + entry.substr(4);
  }
  return out;
}

}  // namespace brigade::api
