#include "sim/model/terms.h"

#include <algorithm>
#include <cctype>
#include <chrono>
#include <cmath>
#include <utility>

namespace brigade::sim::model {
namespace {

constexpr double kHour = 3600;
constexpr double kDay = 86'400;
constexpr double kInMemoryFill = 10;
constexpr double kInMemoryRate = 1;
constexpr double kSpreadFill = 120;
constexpr double kSpreadBurst = 100;

// The narrowest range wins, and then the longest prefix. A story has only ranges of 8 bits.
std::string pattern_for(const Fields& limit, std::string key) {
  if (limit.has("match_part")) {
    const std::size_t colon = key.find(':');
    key = colon == std::string::npos ? "" : key.substr(colon + 1);
  }
  for (const auto& [range, terms] : limit.below("range.").all) {
    if (key.starts_with(range.substr(0, range.find('.') + 1))) {
      return terms;
    }
  }
  std::string found;
  for (const auto& [prefix, terms] : limit.below("prefix.").all) {  // longer ones sort later
    found = key.starts_with(prefix) ? terms : found;
  }
  return found;
}

void set_amounts(Terms& terms, const Amounts& amounts) {
  if (amounts.blocked || amounts.exempt) {
    terms.state = amounts.blocked ? Terms::State::kBlocked : Terms::State::kExempt;
  } else if (amounts.burst > 0) {
    terms.state = Terms::State::kLimited;
    terms.burst = static_cast<double>(amounts.burst);
    terms.rate = terms.quota
                     ? 0
                     : static_cast<double>(amounts.tokens) / static_cast<double>(amounts.period_s);
  }
  if (amounts.slots > 0 && terms.slots > 0) {
    terms.slots = static_cast<double>(amounts.slots);
  }
}

Terms own_terms_of(const Fields& limit) {
  Terms terms{.state = Terms::State::kLimited,
              .slots = static_cast<double>(limit.number("in_flight")),
              .quota = limit.has("window"),
              .sliding = limit.has("sliding"),
              .charges = limit.has("charge"),
              .takes_excess = limit.has("charge") || limit.has("excess"),
              .priced = limit.has("adapt") && !limit.has("in_flight")};
  set_amounts(terms, Amounts(limit.text("terms")));
  return terms;
}

// Changes only the fields that `text` names. Rate and burst are one field. An exempt key has those
// of its limit, and any other terms end its exemption.
void lay(Terms& terms, const Fields& limit, const std::string& text) {
  const std::string plan = Amounts(text).plan;
  const Amounts amounts(plan.empty() ? text : limit.text("plans." + plan));
  if (amounts.blocked || amounts.exempt ||
      (!text.empty() && terms.state == Terms::State::kExempt)) {
    const double slots = terms.slots;
    terms = own_terms_of(limit);
    terms.slots = slots;
  }
  set_amounts(terms, amounts);
}

// The table "Kinds of limit" of docs/concepts.md.
Terms::Kind kind_for(const Terms& terms, const Fields& limit, bool shares_by_hand) {
  if (limit.has("strict")) {
    return Terms::Kind::kStrict;
  }
  if (terms.burst == 0) {
    return Terms::Kind::kSlotsOnly;
  }
  const bool may_spread = !limit.has("per") && !terms.quota && !terms.charges && terms.slots == 0 &&
                          !limit.has("max_pause");
  const bool large = terms.burst >= kSpreadBurst && terms.burst <= kSpreadFill * terms.rate;
  if (may_spread && limit.text("spread") != "no" &&
      (large || limit.has("spread") || shares_by_hand)) {
    return Terms::Kind::kSpread;
  }
  const bool is_quick = terms.burst <= kInMemoryFill * terms.rate &&
                        (terms.rate >= kInMemoryRate || limit.has("keep_in_memory"));
  return is_quick ? Terms::Kind::kInMemory : Terms::Kind::kSlow;
}

bool begins_window(const Fields& limit, std::chrono::sys_days day) {
  const std::chrono::year_month_day date(day);
  const std::string window = limit.text("window");
  const auto first = static_cast<unsigned>(limit.number("starts_on", 1));
  if (window == "week") {
    return std::chrono::weekday(day).iso_encoding() == first;
  }
  if (window == "month") {
    const std::chrono::day last = (date.year() / date.month() / std::chrono::last).day();
    return date.day() == std::min(std::chrono::day(first), last);
  }
  const unsigned months = window == "quarter" ? 3 : 12;
  return window == "day" ||
         (static_cast<unsigned>(date.month()) % months == 1 && date.day() == std::chrono::day(1));
}

}  // namespace

Amounts::Amounts(std::string_view text) : blocked(text == "blocked"), exempt(text == "exempt") {
  if (text.empty() || std::isalpha(static_cast<unsigned char>(text.front())) != 0) {
    plan = blocked || exempt ? "" : text;
    return;
  }
  const auto next = [&] {
    const std::string part(text.substr(0, text.find(',')));
    text.remove_prefix(std::min(text.size(), part.size() + 1));
    return part;
  };
  const std::string rate = next();
  tokens = std::strtoll(rate.c_str(), nullptr, 10);
  const std::int64_t units = std::strtoll(rate.substr(rate.find('/') + 1).c_str(), nullptr, 10);
  period_s = std::max<std::int64_t>(1, units) * (rate.ends_with('d')   ? 86'400
                                                 : rate.ends_with('m') ? 60
                                                                       : 1);
  burst = std::strtoll(next().c_str(), nullptr, 10);
  slots = std::strtoll(next().c_str(), nullptr, 10);
}

void Settings::declare(std::shared_ptr<const Fields> next) {
  if (!next || !limit || next->has("per") != limit->has("per")) {
    clear(std::nullopt);
    shares_by_hand = false;
  }
  limit = std::move(next);
}

void Settings::put(const Override& wanted, std::optional<Layer> only) {
  const Amounts amounts(wanted.terms);
  Layer layer = amounts.blocked ? kBlock : amounts.plan.empty() ? kLasting : kPlan;
  const bool repeats = layers[layer] && Amounts(layers[layer]->terms) == amounts;
  if (wanted.until != kEndless && layer != kBlock && !repeats) {
    layer = kTimed;
  }
  if (!only) {
    std::fill(layers.begin() + layer, layers.end(), std::nullopt);
  }
  layers[only.value_or(layer)] = wanted;
  next_plan = only.value_or(layer) == kPlan ? std::nullopt : next_plan;
}

void Settings::clear(std::optional<Layer> only) {
  std::fill_n(layers.begin() + only.value_or(kPlan), only ? 1 : int{kLayers}, std::nullopt);
  start = only ? start : Fields();
  next_plan = only.value_or(kPlan) == kPlan ? std::nullopt : next_plan;
}

void Settings::expire(double wall) {
  if (next_plan && next_plan->until <= wall) {
    put({.terms = next_plan->terms}, kPlan);
  }
  for (std::optional<Override>& layer : layers) {
    if (layer && layer->until <= wall) {
      layer.reset();
    }
  }
}

double Settings::next_expiry() const {
  double next = next_plan ? next_plan->until : kEndless;
  for (const std::optional<Override>& layer : layers) {
    next = layer ? std::min(next, layer->until) : next;
  }
  return next;
}

Terms terms_of(const Settings& settings, const std::string& key) {
  if (!settings.limit || settings.limit->has("per") == key.empty()) {
    return {};
  }
  const Fields& limit = *settings.limit;
  const auto layer = [&](Settings::Layer which) {
    return settings.layers[which] ? settings.layers[which]->terms : "";
  };
  const bool timed_plan = !Amounts(layer(Settings::kTimed)).plan.empty();
  const std::string above = layer(Settings::kLasting) + layer(Settings::kTimed);
  std::string base = layer(timed_plan ? Settings::kTimed : Settings::kPlan);
  base = base.empty() ? limit.text("keys." + key) : base;
  if (const std::string plan = Amounts(base).plan; !plan.empty() && !limit.has("plans." + plan)) {
    base.clear();
  }
  const bool overridden = !layer(Settings::kBlock).empty() || (!timed_plan && !above.empty());
  const bool own_terms = overridden || (!base.empty() && Amounts(base).plan.empty());
  base = base.empty() ? pattern_for(limit, key) : base;
  Terms terms = own_terms_of(limit);
  lay(terms, limit, base);
  if (!timed_plan) {
    lay(terms, limit, layer(Settings::kLasting));
    lay(terms, limit, layer(Settings::kTimed));
  }
  lay(terms, limit, layer(Settings::kBlock));
  terms.overage =
      static_cast<double>(limit.number("overage." + Amounts(base).plan, limit.number("overage")));
  terms.own_terms = own_terms;
  terms.grouped = !terms.own_terms && !base.empty();
  terms.kind = kind_for(terms, limit, settings.shares_by_hand);
  const bool is_logged = terms.kind == Terms::Kind::kSlow || terms.kind == Terms::Kind::kStrict;
  terms.owes =
      terms.charges || (terms.takes_excess && is_logged && !terms.priced && !limit.has("regional"));
  return terms;
}

std::vector<Terms> tables_of(const Fields& limit) {
  std::vector<Terms> tables{own_terms_of(limit)};
  for (const char* field : {"plans.", "prefix.", "range."}) {
    for (const auto& [name, text] : limit.below(field).all) {
      lay(tables.emplace_back(own_terms_of(limit)), limit, text);
    }
  }
  std::erase_if(tables, [](const Terms& terms) { return !terms.has_bucket(); });
  for (Terms& terms : tables) {
    terms.kind = kind_for(terms, limit, false);
  }
  return tables;
}

Fields start_in(const std::string& text, const std::string& window) {
  const std::size_t slash = text.find('/');
  Fields start;
  if (slash != 0 && !text.empty()) {
    start.set("day_of", window);
    start.set("day", text.substr(0, slash));
  }
  if (slash != std::string::npos && slash + 1 < text.size()) {
    start.set("time_zone", text.substr(slash + 1));
  }
  return start;
}

Fields calendar_of(const Settings& settings, const std::string& key) {
  const Fields& limit = *settings.limit;
  const std::string window = limit.text("window");
  Fields start = settings.start;
  start.all.merge(start_in(limit.text("keys_start." + key),
                           limit.text(limit.has("keys_window") ? "keys_window" : "window"))
                      .all);
  Fields calendar;
  calendar.set("window", window);
  calendar.set("time_zone",
               (start.has("time_zone") && window != "hour" ? start : limit).text("time_zone"));
  calendar.set("starts_on", start.has("day") && start.text("day_of") == window
                                ? start.number("day")
                                : limit.number("starts_on", 1));
  return calendar;
}

double window_end(const Fields& limit, double wall) {
  if (limit.text("window") == "hour") {
    return (std::floor(wall / kHour) + 1) * kHour;
  }
  // The sign in these names is the opposite of the offset's.
  const std::string zone = limit.text("time_zone");
  const double behind =
      zone.empty() ? 0 : 3600 * std::strtod(zone.substr(zone.find('T') + 1).c_str(), nullptr);
  auto day = static_cast<int>(std::floor((wall - behind) / kDay)) + 1;
  while (!begins_window(limit, std::chrono::sys_days(std::chrono::days(day)))) {
    ++day;
  }
  return day * kDay + behind;
}

bool bills_alike(const std::shared_ptr<const Fields>& made,
                 const std::shared_ptr<const Fields>& now) {
  return made && now &&
         std::ranges::all_of(
             std::array{"window", "per", "strict", "charge", "excess"},
             [&](const char* field) { return made->has(field) == now->has(field); });
}

bool same_calendar(const Fields& a, const Fields& b) {
  return a.text("window") == b.text("window") && a.text("time_zone") == b.text("time_zone") &&
         a.number("starts_on", 1) == b.number("starts_on", 1);
}

}  // namespace brigade::sim::model
