#include "sim/mix/additions.h"

#include <algorithm>
#include <array>
#include <cstdint>
#include <iterator>
#include <map>
#include <optional>
#include <set>
#include <string>

#include "bucket/limit_kind.h"
#include "sim/mix/declaration.h"
#include "sim/mix/stage.h"
#include "sim/model/terms.h"

namespace brigade::sim::mix {
namespace {

// A key gets an advance in one region, perhaps beside a refund. Later two regions empty it at once,
// which alone shows whether advance and bucket add up to more than the burst.
void add_rush(Story& story, const Step& apply, Dice& dice) {
  const std::int64_t burst = model::Amounts(apply.fields.text("terms")).burst;
  const std::int64_t cost =
      std::max<std::int64_t>(1, burst / (apply.fields.has("window") ? 100 : 20));
  const std::int64_t node = dice.between(0, 4);
  const std::string key = dice.pick({"bob", "t-dan"});
  std::int64_t at_ms = apply.at_ms + dice.between(1500, 9000);
  const auto ask = [&](std::int64_t at_node, std::int64_t each, std::int64_t times) -> Fields& {
    const auto later = std::ranges::upper_bound(story, at_ms, {}, &Step::at_ms);
    Fields& fields = story.insert(later, Step{.at_ms = at_ms, .verb = "ask"})->fields;
    fields.all = {{"limit", apply.fields.text("limit")}, {"key", key}};
    fields.set("node", at_node);
    fields.set("cost", each);
    fields.set("times", times);
    return fields;
  };
  if (dice.chance(40)) {
    ask(node + 1, burst * 2 / 5, 1).all.insert({{"used", "0"}, {"after", "600"}});
    at_ms += 300;
  }
  ask(node, cost, 1);
  at_ms += dice.pick({1500, 3200, 4000});
  ask(node, cost, 10);
  ask(node + 1, std::max(cost, burst / 20), 20);
}

// The call may be left undecided and reported, or its id may be used again.
void vary_call(Fields& ask, const Fields& limit, Dice& dice) {
  if (dice.chance(50)) {
    ask.set("served", dice.pick({"yes", "yes", "twice", "no"}));
  }
  if (ask.has("served") && dice.chance(15)) {
    ask.set("unsent", "");
  } else if (dice.chance(ask.has("served") ? 60 : 5)) {
    ask.set("timeout", dice.pick({0, 0, 1, 3}));
  }
  if (ask.has("timeout") && dice.chance(40)) {
    ask.set("stays", "");
  }
  if (limit.has("strict") && dice.chance(40)) {
    ask.set("id", ask.text("used") == "0" ? "anew" : dice.pick({"twice", "twice", "larger"}));
  }
  if (dice.chance(40)) {
    ask.set("settle_at", dice.between(0, 4));
  }
}

// Calls that overlap, and together reserve about all that the key has.
void add_overlap(Story& more, const Step& ask, const Fields& limit, Dice& dice) {
  const std::int64_t cost = std::max<std::int64_t>(30, model::Amounts(limit.text("terms")).burst) /
                            dice.pick({3, 3, 5, 10});
  Step call{.at_ms = ask.at_ms, .verb = "ask"};
  for (std::int64_t calls = dice.between(1, 4); calls > 0; --calls) {
    call.at_ms += dice.pick({0, 30, 200});
    call.fields.all = {{"limit", limit.text("limit")}, {"key", ask.fields.text("key")}};
    call.fields.set("node", dice.between(0, 4));
    call.fields.set("cost", cost);
    call.fields.set("used", dice.pick({std::int64_t{0}, cost / 10, cost / 2, cost + cost / 2}));
    call.fields.set("after", dice.pick({40, 600, 600, 3000}));
    if (dice.chance(30)) {
      vary_call(call.fields, limit, dice);
    }
    more.push_back(call);
  }
  more.push_back({.at_ms = call.at_ms + dice.pick({100, 800, 3200}), .verb = "usage"});
  more.back().fields.set("limit", limit.text("limit"));
}

}  // namespace

void add_calls(Story& story, Dice dice, Features& used) {
  if (!dice.allowed.contains("calls") && !dice.chance(60)) {
    return;
  }
  std::map<std::string, Fields> limits;
  Story more;
  for (Step& step : story) {
    Fields& limit = limits[step.fields.text("limit")];
    if (step.verb == "apply") {
      if (step.fields.has("notify")) {
        step.fields.set("notify", "credit");
      }
      limit = step.fields;
    } else if (step.verb == "ask" && limit.has("window") && step.fields.has("key")) {
      used.emplace("calls");
      if (step.at_ms % 3 == 0 && !limit.has("strict")) {
        step.fields.set("proxy", "");
      }
      if (dice.chance(10)) {
        add_overlap(more, step, limit, dice);
      } else if (step.fields.number("times") < 30 && dice.chance(35)) {
        vary_call(step.fields, limit, dice);
      }
    }
  }
  for (const Step& step : more) {
    story.insert(std::ranges::upper_bound(story, step.at_ms, {}, &Step::at_ms), step);
  }
}

void add_support(Story& story, Dice dice, Features& used) {
  if (!dice.allowed.contains("support") && !dice.chance(25)) {
    return;
  }
  used.emplace("support");
  const bool protects = dice.chance(40);
  std::map<std::string, Fields> limits;
  Story more;
  for (Step& step : story) {
    Fields& limit = limits[step.fields.text("limit")];
    if (step.verb == "apply" && step.fields.text("limit") != kThrottle) {
      if (protects && dice.chance(70)) {
        step.fields.set("protect", "");
      }
      limit = step.fields;
    } else if (step.verb == "ask" && limit.has("per") && step.fields.has("key") &&
               dice.chance(15)) {
      Step job{.at_ms = std::max<std::int64_t>(1, step.at_ms - dice.pick({0, 30, 600})),
               .verb = "forget"};
      job.fields.all = {{"limit", limit.text("limit")}, {"key", step.fields.text("key")}};
      job.fields.set("node", dice.between(0, 4));
      if (const std::string plan = dice.pick({"gold", "free"});
          limit.has("plans." + plan) && dice.chance(80)) {
        job.verb = "override";
        job.fields.set("terms", plan);
        const bool is_next = dice.chance(60);
        job.fields.set("layer", is_next ? "next" : "plan");
        is_next ? job.fields.set("for", dice.pick({600, 2500})) : job.fields.set("import", "");
      }
      more.push_back(job);
    }
  }
  for (const Step& step : more) {
    story.insert(std::ranges::upper_bound(story, step.at_ms, {}, &Step::at_ms), step);
  }
}

void add_pauses(Story& story, Dice dice, Features& used) {
  if (!dice.allowed.contains("max_pause") && !dice.chance(20)) {
    return;
  }
  std::set<std::string> unfit{std::string(kThrottle)};
  for (const Step& step : story) {
    Fields pausing = step.fields;
    pausing.all.erase("node");
    pausing.set("max_pause", 2000);
    if (step.verb == "share" || step.verb == "transfer" ||
        (step.verb == "apply" && !spec_of(pausing))) {
      unfit.insert(step.fields.text("limit"));
    }
  }
  Story more;
  for (Step& step : story) {
    if (unfit.contains(step.fields.text("limit"))) {
      continue;
    }
    if (step.verb == "apply") {
      used.emplace("max_pause");
      step.fields.set("max_pause", 2000);
    } else if (step.verb == "ask" && step.fields.has("key") && dice.chance(15)) {
      Step pause{.at_ms = std::max<std::int64_t>(1, step.at_ms + dice.pick({-600, -30, 0, 100})),
                 .verb = "ask"};
      pause.fields.all = {
          {"limit", step.fields.text("limit")}, {"key", step.fields.text("key")}, {"peek", ""}};
      pause.fields.set("cost", 0);
      pause.fields.set("node", dice.between(0, 4));
      pause.fields.set("pause", dice.pick({300, 1500, 5000}));
      more.push_back(pause);
    }
  }
  for (const Step& step : more) {
    story.insert(std::ranges::upper_bound(story, step.at_ms, {}, &Step::at_ms), step);
  }
}

void spread_over_regions(Story& story, Dice dice, Features& used) {
  constexpr std::uint64_t kPercent = 12;
  if (!dice.allowed.contains("regions") && !dice.chance(kPercent)) {
    return;
  }
  used.emplace("regions");
  Fields& cluster = story.front().fields;
  cluster.set("regions", dice.pick({2, 3, 3}));
  if (dice.chance(70)) {
    cluster.set("regional_throttle", "");
  }
  std::optional<Step> first;  // regional limit
  bool is_regional = true;
  for (Step& step : story) {
    if (step.verb == "cut" && !step.fields.has("from") && dice.chance(60)) {
      step.fields.set("region", "");
    } else if (step.verb == "apply" && step.fields.text("limit") != kThrottle) {
      is_regional =
          step.at_ms == 0 || !dice.chance(is_regional ? 5 : 40) ? is_regional : !is_regional;
      Fields regional = step.fields;
      regional.all.erase("node");
      regional.set("regional", "");
      if (is_regional && spec_of(regional)) {
        step.fields.set("regional", "");
        used.emplace("regional");
        first = first.value_or(step);
      }
    }
  }
  if (first && dice.chance(60)) {
    add_rush(story, *first, dice);
  }
}

void vary_clients(Story& story, Dice dice) {
  const auto is_ever = [&](const std::string& name, const auto& holds) {
    return std::ranges::any_of(story, [&](const Step& step) {
      return step.verb == "apply" && step.fields.text("limit") == name && holds(step.fields);
    });
  };
  const auto is_more_than_slots = [](const Fields& limit) {
    return !limit.has("in_flight") || limit.has("window");
  };
  const bool has_tenants = dice.chance(50);
  for (Step& step : story) {
    const std::string name = step.fields.text("limit");
    if (step.verb == "usage" && dice.chance(30)) {
      step.fields.set("top", dice.pick({2, 10}));
    }
    if ((step.verb != "ask" && step.verb != "apply") || step.fields.has("with") ||
        is_ever(name, is_more_than_slots)) {
      continue;
    }
    for (const char* habit : {"named", "settles_twice", "stranger"}) {
      if (step.fields.has("after") && dice.chance(25)) {
        step.fields.set(habit, "");
      }
    }
    if (has_tenants && !is_ever(name, [](const Fields& limit) { return limit.has("per"); })) {
      step.verb == "apply" ? step.fields.set("fairness", "maxmin")
                           : step.fields.set("tenant", dice.pick({"hog", "hog", "small"}));
    }
  }
}

void add_bad_parts(Story& story, Dice dice, Features& used) {
  constexpr std::uint64_t kPercent = 12;
  const auto add = [&](const char* verb) -> Fields* {
    if (!dice.allowed.contains(verb) && !dice.chance(kPercent)) {
      return nullptr;
    }
    used.emplace(verb);
    const std::int64_t at_ms = 500 + dice.between(0, story.back().at_ms / 2);
    const auto later = std::ranges::upper_bound(story, at_ms, {}, &Step::at_ms);
    Fields& fields = story.insert(later, Step{.at_ms = at_ms, .verb = verb})->fields;
    fields.set("leader", dice.between(0, 2));
    fields.set("for", dice.pick({5000, 14'000, 20'000}));
    return &fields;
  };
  if (Fields* const disk = add("slow_disk")) {
    disk->set("sync", dice.pick({40, 100, 250}));
    if (disk->number("sync") == 250) {
      disk->set("stutters", "");
    }
  }
  // A recovery can leave one node, which has no other clock to go by.
  if (Fields* const clock = used.contains("recover") ? nullptr : add("wrong_clock")) {
    clock->set("days", dice.pick({1, 31, 365, -365}));
    if (dice.chance(60)) {
      clock->set("two", "");
    }
  }
}

void add_forecasts(Story& story, Dice dice, Features& used) {
  if (!dice.allowed.contains("predict") && !dice.chance(40)) {
    return;
  }
  std::optional<Step> first;
  for (Step& step : story) {
    const bool applies = step.verb == "apply" && step.fields.text("limit") != kThrottle;
    const auto spec = applies ? spec_of(step.fields) : std::nullopt;
    if (spec && bucket::has_shares(bucket::kind_of(*spec)) && !dice.chance(10)) {
      step.fields.set("predict", "");
      used.emplace("predict");
      first = first.value_or(step);
    }
  }
  const std::int64_t ends_ms = story.back().at_ms;
  for (std::int64_t at_ms = first ? first->at_ms + 1500 : ends_ms; at_ms < ends_ms; at_ms += 1500) {
    const auto later = std::ranges::upper_bound(story, at_ms, {}, &Step::at_ms);
    Fields& fields = story.insert(later, Step{.at_ms = at_ms, .verb = "ask"})->fields;
    fields.set("limit", first->fields.text("limit"));
    fields.set("node", at_ms / 1500 % 2);
    fields.set("times", 10);
  }
}

void add_joint_limit(Story& story, Dice dice, Features& used) {
  if (!story.front().fields.has("one_owner") ||
      !(dice.allowed.contains("joint") || dice.chance(40))) {
    return;
  }
  for (const char* feature : {"one_bucket", "slots", "adapt"}) {
    dice.allowed.erase(feature);
  }
  dice.allowed.emplace(dice.pick({"windows", "windows", "strict", "in_memory", "slow", "shadow"}));
  Fields limit = draw_limit(dice, "j");
  const auto percent = dice.pick<std::uint64_t>({30, 90});
  for (Step& step : story) {
    if (step.verb == "ask" && !step.fields.has("peek") && !step.fields.has("charge") &&
        !step.fields.has("tenant") && dice.chance(percent)) {
      step.fields.set("and", "j");
      used.emplace("joint");
    } else if ((step.verb == "usage" || step.verb == "explain") && dice.chance(30)) {
      step.fields.set("limit", "j");
    }
  }
  story.insert(story.begin() + 1, Step{.verb = "apply", .fields = std::move(limit)});
}

namespace {

// The guests are asked again for what the story has asked, for two to five seconds each.
void ask_guests_again(Story& story, Dice& dice, std::int64_t from_ms) {
  Story asks;
  std::ranges::copy_if(story, std::back_inserter(asks),
                       [](const Step& step) { return step.verb == "ask"; });
  const Fields cluster = story.front().fields;
  for (int count = 0; count < 6 && !asks.empty(); ++count) {
    const Fields& earlier = dice.any(asks).fields;
    Step ask{.at_ms = from_ms + dice.between(0, 2000), .verb = "ask"};
    for (const char* name : {"limit", "key", "cost"}) {
      if (earlier.has(name)) {
        ask.fields.set(name, earlier.text(name));
      }
    }
    ask.fields.set("node", cluster.number("nodes") + count % cluster.number("guests"));
    ask.fields.set("times", dice.between(10, 25));
    ask.fields.set("every", 200);
    story.insert(std::ranges::upper_bound(story, ask.at_ms, {}, &Step::at_ms), ask);
  }
}

// The guests outlive all hosts. That ends the story, because the model knows little during it.
void lose_hosts(Story& story, Dice& dice) {
  const std::int64_t at_ms = story.back().at_ms + dice.between(0, 3000);
  const std::int64_t lasts = dice.pick({7000, 12'000});
  Step loss{.at_ms = at_ms, .verb = "outage"};
  loss.fields.set("for", lasts);
  if (dice.chance(50)) {
    loss.verb = "restore";
    loss.fields.set("anew", dice.pick({0, 300, 1500}));
    const Step backup{.at_ms = dice.between(at_ms / 2, at_ms), .verb = "backup"};
    story.insert(std::ranges::upper_bound(story, backup.at_ms, {}, &Step::at_ms), backup);
  }
  story.push_back(loss);
  for (const std::int64_t after : {std::int64_t{0}, std::int64_t{6000}, lasts, lasts + 11'000}) {
    ask_guests_again(story, dice, at_ms + after);
  }
}

}  // namespace

void add_guests(Story& story, Dice dice, bool calm, Features& used) {
  if (!dice.allowed.contains("guests") && !dice.chance(25)) {
    return;
  }
  used.emplace("guests");
  const std::int64_t nodes = story.front().fields.number("nodes");
  const std::int64_t guests = dice.between(1, 4);
  story.front().fields.set("guests", guests);
  for (auto& [at_ms, verb, fields] : story) {
    if (fields.has("node") && (fields.has("limit") || verb == "server") && dice.chance(50)) {
      fields.set("node", nodes + fields.number("node") % guests);
    }
  }
  for (std::int64_t faults = calm ? 0 : dice.between(0, 4); faults > 0; --faults) {
    Step fault{.at_ms = dice.between(0, story.back().at_ms),
               .verb = dice.pick({"stop", "stop", "crash", "crash", "pause", "cut"})};
    fault.fields.set("guest", dice.between(0, guests - 1));
    fault.fields.set("for", dice.pick({50, 700, 2000, 5000}));
    story.insert(std::ranges::upper_bound(story, fault.at_ms, {}, &Step::at_ms), fault);
  }
  if (!calm && dice.chance(50)) {
    lose_hosts(story, dice);
  }
}

void add_client_resets(Story& story, Dice dice, Features& used) {
  if (!dice.allowed.contains("client_reset") && !dice.chance(15)) {
    return;
  }
  std::set<std::string> limits;
  Story more;
  for (Step& step : story) {
    const std::string limit = step.fields.text("limit");
    if (step.verb == "apply" && limit != kThrottle) {
      Fields allowing = step.fields;
      allowing.all.erase("node");
      allowing.set("client_reset", "");
      if (spec_of(allowing)) {
        used.emplace("client_reset");
        step.fields.set("client_reset", "");
        limits.insert(limit);
      }
    } else if (step.verb == "ask" && limits.contains(limit) && step.fields.has("key") &&
               dice.chance(25)) {
      Step reset{.at_ms = step.at_ms + dice.pick({1, 30, 600}), .verb = "reset"};
      reset.fields.all = {{"limit", limit}, {"key", step.fields.text("key")}, {"client", ""}};
      reset.fields.set("node", dice.between(0, 4));
      more.push_back(reset);
    }
  }
  for (const Step& step : more) {
    story.insert(std::ranges::upper_bound(story, step.at_ms, {}, &Step::at_ms), step);
  }
}

void add_sliding_windows(Story& story, Dice dice, Features& used) {
  constexpr std::array kUnfit{"window", "time_zone", "starts_on", "keys_start", "overage",
                              "notify", "count_all", "in_flight", "hold",       "charge",
                              "adapt",  "ceilings",  "regional",  "spread",     "lend",
                              "growth", "fairness",  "predict"};
  if (!dice.allowed.contains("sliding") && !dice.chance(15)) {
    return;
  }
  // Equal terms stay equal, and keep their burst, by which the story has chosen its costs.
  std::map<std::string, std::string> lengths;
  const auto slide = [&](std::string& terms) {
    const std::string number =
        std::to_string(std::max<std::int64_t>(30, model::Amounts(terms).burst));
    const char* const length =
        dice.pick({"/s,", "/2s,", "/2s,", "/5s,", "/5s,", "/12s,", "/m,", "/d,"});
    if (terms.empty() || terms.contains(',')) {
      terms = number + lengths.try_emplace(terms, length).first->second + number;
    }
  };
  const auto toggles = dice.pick<std::uint64_t>({0, 10, 40});
  std::map<std::string, bool> slides;
  for (auto& [at_ms, verb, fields] : story) {
    const std::string name = fields.text("limit");
    if (verb == "apply" && name != kThrottle) {
      Fields window = fields;
      std::erase_if(window.all, [&](const auto& field) {
        return std::ranges::count(kUnfit, field.first.substr(0, field.first.find('.'))) > 0;
      });
      window.all.insert({{"strict", ""}, {"sliding", ""}, {"terms", ""}});
      for (auto& [field, value] : window.all) {
        if (field == "terms" || value.contains(',')) {
          slide(value);
        }
      }
      const bool is_wanted = slides.contains(name) ? slides[name] != dice.chance(toggles)
                                                   : name == "a" || dice.chance(50);
      slides[name] = is_wanted && spec_of(window);
      if (slides[name]) {
        used.emplace("sliding");
        fields = window;
      }
    } else if (!slides.contains(name) || !slides[name]) {
      continue;
    } else if (verb == "override") {
      slide(fields.all["terms"]);
    } else if (verb == "ask" && !fields.has("id") && dice.chance(15)) {
      fields.set("id", dice.pick({"once", "twice"}));
    }
  }
}

void add_low_rates(Story& story, Dice dice, Features& used) {
  if (story.front().fields.has("version") || used.contains("sliding") ||
      (!dice.allowed.contains("low_rates") && !dice.chance(10))) {
    return;
  }
  std::map<std::string, std::string> lowered;  // equal terms stay equal
  for (auto& [at_ms, verb, fields] : story) {
    if (fields.text("limit") != "a") {
      continue;
    }
    Fields next = fields;
    for (auto& [field, value] : next.all) {
      if (value.contains("/s,") && (verb == "apply" || verb == "override")) {
        const std::string low = dice.pick({"9/10s,9", "1/2s,4", "1/5s,1"});
        value = lowered.try_emplace(value, dice.chance(70) ? low : value).first->second;
        used.emplace("low_rates");
      }
    }
    if (verb == "ask" && next.has("cost") && !lowered.empty() && dice.chance(70)) {
      next.set("cost", dice.pick({1, 1, 3}));
    }
    fields = verb != "apply" || spec_of(next) ? next : fields;
    next.set("keep_in_memory", "");
    fields = verb == "apply" && dice.chance(30) && spec_of(next) ? next : fields;
  }
}

void add_real_costs(Story& story, Dice dice, Features& used) {
  if (story.front().fields.has("version") ||
      (!dice.allowed.contains("excess") && !dice.chance(75))) {
    return;
  }
  used.emplace("excess");
  const auto frees = dice.pick<std::uint64_t>({0, 0, 30});
  for (auto& [at_ms, verb, fields] : story) {
    if (verb == "apply" && fields.text("limit") != kThrottle && !fields.has("charge") &&
        !dice.chance(frees)) {
      fields.set("excess", "");
    } else if (verb == "ask" && fields.has("used") && !fields.has("id") && dice.chance(35)) {
      fields.set("after", std::max<std::int64_t>(fields.number("after"), dice.pick({600, 3000})));
      fields.set("renew", fields.number("renew", dice.pick({250, 1000})));
      fields.set("so_far", dice.pick({0, 60, 100}));  // in percent of the final cost
    }
  }
}

void add_held_calls(Story& story, Dice dice, Features& used) {
  if (!dice.allowed.contains("held_calls") && !dice.chance(60)) {
    return;
  }
  for (auto& [at_ms, verb, fields] : story) {
    const bool is_plain = !fields.has("peek") && !fields.has("charge") && !fields.has("unsent");
    if (verb == "ask" && fields.has("wait") && is_plain && dice.chance(50)) {
      used.emplace("held_calls");
      fields.set("held", "");
      fields.set("times", std::max<std::int64_t>(fields.number("times"), dice.pick({5, 12})));
      fields.set("every", dice.pick({0, 2, 100}));
      fields.all.erase("obey");
    }
  }
}

void add_delays(Story& story, Dice dice) {
  const bool stalls = dice.chance(30);
  for (auto& [at_ms, verb, fields] : story) {
    if (verb == "stop" && dice.chance(50)) {
      fields.set("lingers", 500);
    } else if (fields.has("served") && !fields.has("id") &&
               dice.chance(fields.has("wait") ? 60 : 15)) {
      fields.set("unsent", "yet");
      fields.set("served", fields.has("wait") ? "no" : fields.text("served"));
    } else if (stalls && (fields.has("with") || fields.has("and")) && dice.chance(25)) {
      fields.set("stalls", "");
    }
  }
}

}  // namespace brigade::sim::mix
