// Draws limits, and changes of them. A draw that a limits file would reject is repeated.
#include <array>
#include <string>
#include <utility>

#include "sim/mix/declaration.h"
#include "sim/mix/dice.h"
#include "sim/mix/stage.h"

namespace brigade::sim::mix {
namespace {

// Braces evaluate their draws in order. Arguments do not, so compilers would draw other stories.
struct Choice {
  bool set = false;
  std::string value = {};
};

void set_or_erase(Fields& limit, const std::string& name, const Choice& choice) {
  limit.all.erase(name);
  if (choice.set) {
    limit.set(name, choice.value);
  }
}

void erase_below(Fields& limit, std::string_view prefix) {
  std::erase_if(limit.all, [&](const auto& one) { return one.first.starts_with(prefix); });
}

std::string number(Dice& dice, std::initializer_list<int> choices) {
  return std::to_string(dice.pick(choices));
}

std::string draw_amounts(Dice& dice, const Fields& limit) {
  return limit.has("window") ? "," + number(dice, {30, 100, 400, 1000, 5000}) : draw_rate(dice);
}

std::string draw_plan_terms(Dice& dice, const Fields& limit) {
  if (dice.uses("blocks", 30)) {
    return dice.chance(70) ? "blocked" : "exempt";
  }
  const std::string slots = "," + number(dice, {1, 3, 8});
  if (limit.has("in_flight") && (!limit.has("terms") || dice.chance(30))) {
    return "," + slots;
  }
  const std::string amounts = draw_amounts(dice, limit);
  return amounts + (limit.has("in_flight") && dice.chance(30) ? slots : "");
}

void draw_terms(Dice& dice, Fields& limit) {
  const bool only_slots = limit.has("in_flight") && !limit.has("window") && dice.chance(40);
  set_or_erase(limit, "terms",
               {!only_slots, dice.uses("blocks", 10) ? "blocked" : draw_amounts(dice, limit)});
}

void draw_plans(Dice& dice, Fields& limit) {
  for (const char* plan : {"plans.gold", "plans.free"}) {
    if (limit.has("per") && dice.uses("plans", 70)) {
      limit.set(plan, draw_plan_terms(dice, limit));
    }
  }
}

void draw_overage(Dice& dice, Fields& limit) {
  const bool is_quota = limit.has("window");
  set_or_erase(limit, "count_all", {is_quota && dice.uses("count_all", 90)});
  set_or_erase(limit, "notify", {is_quota && dice.uses("notices", 90)});
  set_or_erase(limit, "overage", {is_quota && dice.uses("overage", 70), number(dice, {10, 200})});
  set_or_erase(
      limit, "overage.gold",
      {is_quota && limit.has("plans.gold") && dice.uses("overage", 50), number(dice, {0, 60})});
}

void draw_keys(Dice& dice, Fields& limit) {
  for (const char* key : {"keys.ann", "keys.bob", "keys.t-cat"}) {
    if (limit.has("per") && dice.uses("keys", 50)) {
      set_or_erase(limit, key, {dice.chance(70), draw_key_terms(dice, limit)});
    }
  }
  for (const char* key : {"keys_start.ann", "keys_start.t-cat", "keys_start.t-dan"}) {
    if (limit.has("per") && limit.has("window") && dice.uses("billing_days", 50)) {
      set_or_erase(limit, key, {dice.chance(70), draw_key_start(dice, limit)});
    }
  }
}

void draw_patterns(Dice& dice, Fields& limit) {
  for (const char* pattern : {"prefix.t-", "prefix.t-c", "prefix.a", "range.10.0.0.0/8"}) {
    if (limit.has("per") && dice.uses("patterns", 50)) {
      set_or_erase(limit, pattern, {dice.chance(60), draw_key_terms(dice, limit)});
    }
  }
  set_or_erase(limit, "match_part", {limit.has("prefix.t-") && dice.chance(10), "1"});
}

void draw_calendar(Dice& dice, Fields& limit) {
  const bool had = limit.has("window");
  const std::string before = limit.text("window");
  set_or_erase(
      limit, "window",
      {dice.uses("windows", had ? 90 : 70), dice.pick({"day", "day", "week", "month", "year"})});
  if (limit.has("window") && dice.uses("hours", 50)) {
    limit.set("window", dice.pick({"hour", "quarter"}));
  }
  set_or_erase(limit, "time_zone",
               {limit.has("window") && limit.text("window") != "hour" && dice.uses("zones", 60),
                dice.pick({"Etc/GMT-9", "Etc/GMT+5", "Etc/GMT-14"})});
  const std::string window = limit.text("window");
  set_or_erase(limit, "starts_on",
               {(window == "week" || window == "month") && dice.uses("zones", 60),
                window == "week" ? number(dice, {4, 7}) : number(dice, {26, 31})});
  if (window != before) {
    erase_below(limit, "keys_start.");
  }
  if (had != limit.has("window")) {  // the terms of a quota name no rate
    for (const char* part :
         {"plans.", "keys.", "prefix.", "range.", "match_part", "overage", "notify", "count_all"}) {
      erase_below(limit, part);
    }
    draw_terms(dice, limit);
  }
}

void draw_mode(Dice& dice, Fields& limit) {
  set_or_erase(limit, "strict", {dice.uses("strict", 55)});
  set_or_erase(limit, "charge", {dice.uses("charges", 65)});
  set_or_erase(limit, "shadow", {dice.uses("shadow", 30)});
  set_or_erase(limit, "adapt", {dice.uses("adapt", 40)});
}

void draw_slots(Dice& dice, Fields& limit) {
  set_or_erase(limit, "in_flight", {dice.uses("slots", 75), number(dice, {1, 2, 5})});
  set_or_erase(limit, "hold", {limit.has("in_flight"), number(dice, {500, 2000, 6000})});
}

void draw_guards(Dice& dice, Fields& limit) {
  const bool keyed = limit.has("per");
  const bool bans = keyed && dice.uses("bans", 80);
  set_or_erase(limit, "ban", {bans, number(dice, {1, 2, 4})});
  set_or_erase(limit, "ban.within", {bans, number(dice, {1500, 60'000})});
  set_or_erase(limit, "ban.for", {bans, number(dice, {800, 3000, 20'000})});
  const bool grows = bans && dice.chance(50);
  set_or_erase(limit, "ban.grow", {grows, grows ? number(dice, {2, 3}) : ""});
  set_or_erase(limit, "ban.max", {grows, grows ? number(dice, {3000, 20'000, 60'000}) : ""});
  set_or_erase(limit, "max_keys", {keyed && dice.uses("max_keys", 70), number(dice, {1, 2, 40})});
  set_or_erase(limit, "hide_keys", {(bans || limit.has("window")) && dice.chance(10)});
}

void draw_sharing(Dice& dice, Fields& limit) {
  set_or_erase(limit, "priorities.low", {dice.uses("priorities", 70), number(dice, {200, 500})});
  set_or_erase(limit, "max_wait", {dice.uses("waits", 80), number(dice, {500, 3000})});
  set_or_erase(limit, "max_waiting", {limit.has("max_wait") && dice.chance(20), "2"});
  set_or_erase(limit, "spread", {!limit.has("per") && dice.chance(30), dice.pick({"yes", "no"})});
  set_or_erase(limit, "lend", {dice.uses("tuning", 30), dice.pick({"no", "5"})});
  set_or_erase(limit, "growth", {dice.uses("tuning", 20), "1200"});
  set_or_erase(limit, "fairness", {dice.uses("tuning", 20), "maxmin"});

  if (!limit.has("per") && !limit.has("spread") &&
      (limit.has("lend") || limit.has("growth") ||
       (limit.has("fairness") && !limit.has("in_flight")))) {
    limit.set("spread", "yes");  // as a limits file implies it
  }
}

using Part = void (*)(Dice&, Fields&);
constexpr std::array<Part, 10> kParts{draw_calendar, draw_slots,  draw_terms,    draw_mode,
                                      draw_plans,    draw_keys,   draw_patterns, draw_guards,
                                      draw_sharing,  draw_overage};

// Repeats `attempt` until its limit is valid, and counts only the features of that one.
template <class Attempt>
Fields valid(Dice& dice, const Attempt& attempt) {
  for (const Features used = dice.used;; dice.used = used) {
    if (Fields limit = attempt(); spec_of(limit)) {
      return limit;
    }
  }
}

}  // namespace

// Where a story's rates lie close together, a small excess shows.
std::string draw_rate(Dice& dice) {
  if (dice.uses("in_memory")) {
    return dice.pick({"10/s,100", "10/s,100", "10/s,90", "11/s,100"});
  }
  if (dice.uses("daily")) {
    return dice.pick({"1000/d,1000", "100/d,100", "10/s,100"});
  }
  if (dice.uses("slow")) {
    return dice.pick({"5/s,60", "5/s,100", "5/s,400"});
  }
  return dice.pick({"20/s,100", "50/s,200", "10/s,30", "2/s,100", "100/m,100", "5/s,400",
                    "100/d,100", "1000/d,1000", "30/d,30"});
}

std::string draw_key_start(Dice& dice, const Fields& limit) {
  const std::string window = limit.text("window");
  const std::string day = window == "week"    ? number(dice, {4, 5, 7})
                          : window == "month" ? number(dice, {17, 26, 31})
                                              : "";
  const std::string zone = dice.pick({"Etc/GMT-9", "Etc/GMT+5", "Etc/GMT-14"});
  return day.empty() ? "/" + zone : dice.pick({day + "/", day + "/" + zone, "/" + zone});
}

std::string draw_key_terms(Dice& dice, const Fields& limit) {
  const Fields plans = limit.below("plans.");
  return !plans.all.empty() && dice.chance(60) ? dice.any(plans.all).first
                                               : draw_plan_terms(dice, limit);
}

Fields draw_limit(Dice& dice, const std::string& name) {
  return valid(dice, [&] {
    Fields limit;
    limit.set("limit", name);
    set_or_erase(limit, "per", {!dice.uses("one_bucket", 60), "key"});
    for (const Part part : kParts) {
      part(dice, limit);
    }
    return limit;
  });
}

Fields draw_key_change(Dice& dice, const Fields& limit, const std::string& key) {
  return valid(dice, [&] {
    Fields next = limit;
    set_or_erase(next, "keys." + key,
                 {limit.has("per") && dice.chance(70), draw_key_terms(dice, limit)});
    return next;
  });
}

Fields draw_plan_change(Dice& dice, const Fields& limit) {
  return valid(dice, [&] {
    Fields next = limit;
    draw_plans(dice, next);
    return next;
  });
}

Fields draw_change(Dice& dice, const Fields& limit, const std::string& key) {
  if (dice.chance(5)) {
    return draw_limit(dice, limit.text("limit"));
  }
  if (dice.chance(10)) {  // a change that concerns no bucket
    Fields next = limit;
    set_or_erase(next, "max_wait", {true, std::to_string(limit.number("max_wait") + 1)});
    return next;
  }
  if (limit.has("per") && dice.uses("keys", 20)) {
    return draw_key_change(dice, limit, key);
  }
  // Most parts change nothing without their feature, so several are tried.
  return valid(dice, [&] {
    Fields next = limit;
    for (int tries = 0; tries < 20 && (next == limit || dice.chance(20)); ++tries) {
      dice.any(kParts)(dice, next);
    }
    return next;
  });
}

}  // namespace brigade::sim::mix
