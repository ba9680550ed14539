#include "sim/mix/draw.h"

#include <algorithm>
#include <array>
#include <utility>
#include <vector>

#include "node/types/versions.h"
#include "sim/mix/additions.h"
#include "sim/mix/declaration.h"
#include "sim/mix/dice.h"
#include "sim/mix/stage.h"
#include "sim/model/terms.h"

namespace brigade::sim::mix {
namespace {

struct Feature {
  std::string_view name;
  std::uint64_t percent;  // of the seeds
  bool fault = false;
};
constexpr std::array<Feature, 75> kFeatures{{
    // limits
    {"one_bucket", 25},
    {"windows", 45},
    {"zones", 30},
    {"hours", 20},
    {"billing_days", 30},
    {"overage", 25},
    {"count_all", 40},
    {"notices", 45},
    {"strict", 30},
    {"charges", 30},
    {"slots", 25},
    {"adapt", 12},
    {"shadow", 12},
    {"plans", 45},
    {"keys", 40},
    {"patterns", 40},
    {"blocks", 40},
    {"bans", 25},
    {"max_keys", 15},
    {"priorities", 20},
    {"tuning", 12},
    {"throttle", 15},
    {"in_memory", 15},
    {"slow", 15},
    {"daily", 15},
    // requests
    {"waits", 25},
    {"reserve", 45},
    {"ids", 40},
    {"renewals", 50},
    {"several", 25},
    {"impatience", 20},
    {"hot", 25},
    {"crowds", 15},
    {"one_key", 35},
    // operators
    {"changes", 65},
    {"overrides", 50},
    {"layers", 50},
    {"resets", 30},
    {"credit", 30},
    {"deletes", 25},
    {"shares", 12},
    {"backups", 20},
    {"members", 12},
    {"upgrades", 12},
    {"memory_cap", 8},
    {"rotation", 55},
    // faults
    {"crashes", 45, true},
    {"stops", 20, true},
    {"stop_all", 12, true},
    {"cuts", 20, true},
    {"pauses", 15, true},
    {"disks", 12, true},
    {"weather", 25, true},
    {"clocks", 12, true},
    {"recover", 10, true},
    {"quorum_loss", 8, true},
    // see spread_over_regions()
    {"regions", 0},
    {"regional", 0},
    // see add_bad_parts()
    {"slow_disk", 0, true},
    {"wrong_clock", 0, true},
    // see add_forecasts()
    {"predict", 0},
    // see add_calls()
    {"calls", 0},
    // see add_support()
    {"support", 0},
    // see add_ceilings()
    {"ceilings", 0},
    {"outcomes", 0},
    {"gates", 0},
    {"only_ceilings", 0},
    // see add_pauses()
    {"max_pause", 0},
    // see add_joint_limit()
    {"joint", 0},
    // see add_guests()
    {"guests", 0},
    // see add_client_resets()
    {"client_reset", 0},
    // see add_held_calls()
    {"held_calls", 0},
    // see add_sliding_windows()
    {"sliding", 0},
    // see add_low_rates()
    {"low_rates", 0},
    // see add_real_costs()
    {"excess", 0},
}};

// Some faults need five or more features at once, which chance alone would seldom bring together.
// Half of the seeds have one of these sets, and fewer other features.
const std::array<Features, 7> kThemes{{
    {"in_memory", "plans", "keys", "blocks", "changes", "crashes", "one_key"},
    {"daily", "plans", "patterns", "changes", "resets", "crashes"},
    {"slow", "hot", "changes", "one_key"},
    {"windows", "hot", "plans", "keys", "overrides", "changes", "one_key"},
    {"windows", "charges", "reserve", "blocks", "overrides", "changes", "one_key"},
    {"windows", "credit", "overage", "reserve", "hot", "changes", "one_key"},
    {"windows", "billing_days", "reserve", "hot", "changes", "crashes", "one_key"},
}};

class Author {
 public:
  Author(std::uint64_t seed, const DrawOptions& options)
      : dice_{.rng = base::Prng(seed), .allowed = options.wanted},
        ends_ms_(options.seconds * 1000),
        calm_(options.calm) {
    const bool themed = dice_.chance(50);
    if (themed) {
      dice_.allowed.merge(Features(dice_.any(kThemes)));
    }
    for (const Feature& feature : kFeatures) {
      if (feature.percent > 0 && dice_.chance(themed ? feature.percent / 3 : feature.percent)) {
        dice_.allowed.emplace(feature.name);
      }
      if (feature.fault && options.calm) {
        dice_.allowed.erase(std::string(feature.name));
      }
    }
    changes_around_crashes_ = std::ranges::includes(dice_.allowed, kThemes.front());
    write_cluster(seed);
  }

  Drawn write() {
    for (std::int64_t count = dice_.between(dice_.allowed.contains("several") ? 2 : 1, 2);
         count > 0; --count) {
      limits_.push_back(draw_limit(dice_, count == 1 ? "a" : "b"));
      add("apply").fields = limits_.back();
    }
    if (dice_.uses("throttle")) {
      write_throttle();
    }
    const auto fault_percent = dice_.pick<std::uint64_t>({3, 6, 12});
    for (now_ms_ = 500; now_ms_ < ends_ms_; now_ms_ += dice_.pick({0, 2, 20, 150, 400, 900})) {
      write_step(fault_percent);
    }
    if (awaits_upgrade_) {
      add("upgrade");
    }
    spread_over_regions(story_, {.rng = base::Prng(dice_.rng.next()), .allowed = dice_.allowed},
                        dice_.used);
    if (!calm_) {
      add_bad_parts(story_, {.rng = base::Prng(dice_.rng.next()), .allowed = dice_.allowed},
                    dice_.used);
    }
    add_forecasts(story_, {.rng = base::Prng(dice_.rng.next()), .allowed = dice_.allowed},
                  dice_.used);
    add_calls(story_, {.rng = base::Prng(dice_.rng.next()), .allowed = dice_.allowed}, dice_.used);
    add_support(story_, {.rng = base::Prng(dice_.rng.next()), .allowed = dice_.allowed},
                dice_.used);
    add_ceilings(story_, {.rng = base::Prng(dice_.rng.next()), .allowed = dice_.allowed},
                 dice_.used);
    add_pauses(story_, {.rng = base::Prng(dice_.rng.next()), .allowed = dice_.allowed}, dice_.used);
    add_joint_limit(story_, {.rng = base::Prng(dice_.rng.next()), .allowed = dice_.allowed},
                    dice_.used);
    add_client_resets(story_, {.rng = base::Prng(dice_.rng.next()), .allowed = dice_.allowed},
                      dice_.used);
    return {.story = std::move(story_), .features = std::move(dice_.used)};
  }

 private:
  Step& add(const char* verb) { return story_.emplace_back(Step{.at_ms = now_ms_, .verb = verb}); }
  // A step about the present limit, at some node.
  Fields& add_for_limit(const char* verb, bool with_key) {
    Fields& fields = add(verb).fields;
    fields.set("limit", limits_[limit_].text("limit"));
    fields.set("node", dice_.between(0, 4));
    if (with_key) {
      fields.set("key", key_);
    }
    return fields;
  }
  void maybe(Fields& fields, const char* name, bool set, std::initializer_list<int> values = {}) {
    if (set) {
      fields.set(name, values.size() == 0 ? "" : std::to_string(dice_.pick(values)));
    }
  }

  void write_step(std::uint64_t fault_percent) {
    // Steps tend to stay with one key, so that they meet.
    if (key_.empty() || (!dice_.uses("one_key") && dice_.chance(25))) {
      limit_ = static_cast<std::size_t>(dice_.between(0, std::ssize(limits_) - 1));
      key_ = dice_.pick({"ann", "ann", "bob", "t-cat", "t-cat", "t-dan", "10.0.0.1", "5:t-eve"});
    }
    if (changes_around_crashes_ && limits_[limit_].has("per") &&
        limits_[limit_].text("limit") != kThrottle && dice_.chance(15)) {
      write_changes_around_crash();
    } else if (dice_.chance(fault_percent)) {
      write_fault();
    } else if (dice_.chance(35)) {
      write_change();
    } else if (dice_.chance(12)) {
      write_inquiry();
    } else if (dice_.chance(7)) {
      write_upkeep();
    } else {
      write_ask();
      if (story_.back().fields.number("times") >= 30 &&
          dice_.chance(50)) {  // a change under traffic
        now_ms_ += 40;
        limits_[limit_].has("window") && dice_.uses("strict", 30) ? write_mode_change()
                                                                  : write_change();
      }
    }
  }

  // A key spends and gets other terms. Its leader crashes, the limit changes, and so do its plans
  // or the key.
  void write_changes_around_crash() {
    Fields& limit = limits_[limit_];
    const auto apply = [&](Fields next, std::int64_t takes_ms) {
      add("apply").fields = limit = std::move(next);
      now_ms_ += takes_ms;
    };
    add_for_limit("ask", true).set("cost", model::Amounts(limit.text("terms")).burst * 3 / 4);
    now_ms_ += 20;
    Fields blocked = limit;
    blocked.set("plans.free", "blocked");
    blocked.set("keys." + key_, "free");
    apply(dice_.uses("blocks", 40) ? blocked : draw_key_change(dice_, limit, key_), 100);
    dice_.used.emplace("crashes");
    Fields& crash = add("crash").fields;
    crash.set("leader", dice_.between(0, 2));
    crash.set("for", 50);
    now_ms_ += 1200;
    for (std::int64_t changes = dice_.between(1, 3); changes > 0; --changes) {
      apply(draw_change(dice_, limit, key_), 600);
    }
    apply(dice_.chance(70) ? draw_plan_change(dice_, limit) : draw_key_change(dice_, limit, key_),
          400);
    add_for_limit("ask", true);
    now_ms_ += 4000;
  }

  void write_cluster(std::uint64_t seed) {
    Fields& cluster = add("cluster").fields;
    cluster.set("seed", static_cast<std::int64_t>(seed));
    cluster.set("nodes", dice_.pick({3, 3, 4, 5}));
    cluster.set("shards", dice_.pick({1, 2, 3}));
    maybe(cluster, "rotate", dice_.uses("rotation"), {2500, 6000});
    maybe(cluster, "disk", dice_.chance(40), {12});
    maybe(cluster, "spare", dice_.allowed.contains("members"));
    maybe(cluster, "memory_max", dice_.uses("memory_cap"), {30'000, 200'000});
    awaits_upgrade_ = dice_.uses("upgrades");
    maybe(cluster, "version", awaits_upgrade_, {node::kOldestVersion});
    maybe(cluster, "one_owner", seed % 4 != 0 || dice_.allowed.contains("joint"));
  }

  void write_throttle() {
    Fields& limit = limits_.emplace_back();
    limit.set("limit", std::string(kThrottle));
    limit.set("per", "key");
    limit.set("terms", draw_rate(dice_));
    maybe(limit, "ban", dice_.uses("bans", 70), {2, 4});
    add("apply").fields = limit;
  }

  void write_ask() {
    const Fields& limit = limits_[limit_];
    if (dice_.uses("crowds", 4)) {
      add_for_limit("crowd", false).set("keys", dice_.pick({60, 60, 600, 4000}));
      return;
    }
    Fields& ask = add_for_limit("ask", true);
    const std::int64_t burst =
        std::max<std::int64_t>(30, model::Amounts(limit.text("terms")).burst);
    const std::int64_t cost = dice_.pick({std::int64_t{1}, std::int64_t{3}, burst / 10, burst / 10,
                                          burst / 3, burst * 3 / 4, burst * dice_.between(0, 3)});
    ask.set("cost", cost);
    if (cost <= burst / 10 && dice_.uses("hot", cost <= 3 ? 70 : 20)) {
      maybe(ask, "times", true, {30, 100});
      maybe(ask, "every", true, {2, 2, 15, 150});
    } else if (dice_.chance(30)) {
      maybe(ask, "times", true, {2, 4, 8});
      maybe(ask, "every", true, {0, 30, 300});
    }
    maybe(ask, "around", ask.has("times") && dice_.chance(50));
    maybe(ask, "peek", dice_.chance(8));
    maybe(ask, "obey", dice_.chance(25));
    maybe(ask, "low", limit.has("priorities.low") && dice_.chance(40));
    maybe(ask, "charge", limit.has("charge") && dice_.chance(25));
    maybe(ask, "wait", limit.has("max_wait") && dice_.chance(40), {300, 2500});
    maybe(ask, "patience", dice_.uses("impatience", 30), {0, 100});
    if (limit.has("strict") && dice_.uses("ids", 60)) {
      ask.set("id", dice_.pick({"once", "twice"}));
    }
    if (limits_.size() > 1 && dice_.uses("several", 35)) {
      ask.set("with", limits_[(limit_ + 1) % limits_.size()].text("limit"));
    }
    if (dice_.uses("reserve", 45)) {
      ask.set("used", dice_.pick({std::int64_t{0}, cost / 2, cost, 2 * cost + 1}));
    }
    maybe(ask, "after", (ask.has("used") || limit.has("in_flight")) && dice_.chance(90),
          {0, 40, 600, 3000});
    if (ask.has("after") && limit.has("in_flight") && dice_.uses("renewals", 30)) {
      maybe(ask, "after", true, {3000, 9000});
      maybe(ask, "renew", true, {200, 700, 2500});
    }
    maybe(ask, "settle_at", ask.has("after") && dice_.chance(30), {0, 1, 2});
    maybe(ask, "overload", limit.has("adapt") && dice_.chance(20));
  }

  void write_inquiry() {
    const char* const verb = dice_.pick({"explain", "explain", "usage", "usage", "lists"});
    add_for_limit(verb, verb == std::string_view("explain"));
  }

  void write_override() {
    Fields& limit = limits_[limit_];
    if (limit.has("in_flight") && limit.has("terms") && dice_.uses("layers", 30)) {
      write_change_below_override();
      return;
    }
    Fields& fields = add_for_limit(dice_.chance(70) ? "override" : "clear", true);
    std::string layer = dice_.pick({"plan", "override", "timed", "block"});
    if (story_.back().verb == "override") {
      fields.set("terms", draw_key_terms(dice_, limit));
      maybe(fields, "for", dice_.chance(30), {600, 2500});
      const model::Amounts amounts(fields.text("terms"));
      layer = amounts.plan.empty() ? "override" : "plan";
      layer = amounts.blocked ? "block" : fields.has("for") && dice_.chance(70) ? "timed" : layer;
    }
    if (dice_.uses("layers", 40)) {
      fields.set("layer", layer);
    }
  }

  // A key has slots of its own and its plan's rate. It spends, and the plans change.
  void write_change_below_override() {
    Fields& limit = limits_[limit_];
    add_for_limit("override", true).set("terms", draw_key_terms(dice_, limit));
    add_for_limit("override", true).set("terms", ",,8");
    now_ms_ += 300;
    write_ask();
    now_ms_ += 40;
    add("apply").fields = limit = draw_plan_change(dice_, limit);
    now_ms_ += 150;
    write_ask();
  }

  void write_change() {
    Fields& limit = limits_[limit_];
    if (limit.text("limit") == kThrottle) {
      return;
    }
    if (limit.has("window") && dice_.chance(20)) {
      maybe(add_for_limit("midnight", dice_.uses("billing_days", 70)), "in", true, {0, 30, 600});
    } else if (limit.has("window") && limit.has("per") && dice_.uses("billing_days", 30)) {
      Fields& fields = add_for_limit("calendar", true);
      if (dice_.chance(80)) {
        fields.set("start", draw_key_start(dice_, limit));
      }
    } else if (limit.has("window") && dice_.uses("credit", 40)) {
      write_credit();
      if (dice_.allowed.contains("crashes") && dice_.uses("hot", 40)) {
        write_draws_before_crash();
      }
    } else if (limit.has("per") && dice_.uses("overrides", 45)) {
      write_override();
    } else if (dice_.uses("resets", 20)) {
      add_for_limit(limit.has("ban") && dice_.chance(50) ? "unban" : "reset", true);
    } else if (dice_.uses("deletes", 10)) {
      add_for_limit("delete", false);
      now_ms_ += dice_.pick({0, 300, 1500});
      write_ask();
      add("apply").fields = limit;
    } else if (!limit.has("per") && dice_.uses("shares", 30)) {
      Fields& fields = add_for_limit(dice_.pick({"share", "transfer"}), false);
      maybe(fields, "of", true, {0, 1, 2});
      maybe(fields, "amount", true, {5, 20});
      maybe(fields, "no_borrow", story_.back().verb == "share" && dice_.chance(40));
    } else if (dice_.uses("changes", 70)) {
      limit = draw_change(dice_, limit, key_);
      add("apply").fields = limit;
      story_.back().fields.set("node", dice_.between(0, 4));
    }
  }

  // Ids recur, each with its own amount.
  void write_credit() {
    Fields& fields = add_for_limit("credit", true);
    const int amount = dice_.pick({20, 150, 300, 2000, -100});
    maybe(fields, "this_window", dice_.chance(30));
    fields.set("add", amount);
    fields.set("id", std::to_string(amount) + (fields.has("this_window") ? "w" : ""));
  }

  // A busy key has used up its quota when a leader crashes.
  void write_draws_before_crash() {
    add_for_limit("credit", true).all.insert({{"add", "2000"}, {"id", "2000"}});
    now_ms_ += 100;
    add_for_limit("ask", true).set("cost", model::Amounts(limits_[limit_].text("terms")).burst);
    now_ms_ += 50;
    add_for_limit("ask", true).set("times", 100);
    now_ms_ += 600;
    dice_.used.emplace("crashes");
    maybe(add("crash").fields, "leader", true, {0, 1, 2});
  }

  void write_mode_change() {
    Fields next = limits_[limit_];
    if (next.all.erase("strict") == 0) {
      next.set("strict", "");
    }
    if (spec_of(next)) {
      Fields peeks = story_.back().fields;  // they wait for the change, and are decided first
      peeks.all.insert({{"peek", ""}, {"around", ""}});
      peeks.set("every", 2);
      add("ask").fields = peeks;
      add("apply").fields = limits_[limit_] = next;
    }
  }

  void write_upkeep() {
    if (awaits_upgrade_) {
      add("upgrade");
      awaits_upgrade_ = false;
    } else if (dice_.uses("backups", 60)) {
      add(std::exchange(backed_up_, !backed_up_) ? "restore" : "backup");
    } else if (dice_.uses("members", 60)) {
      Fields& fields = add(dice_.pick({"join", "leave", "replace", "drain"})).fields;
      fields.set("node", dice_.between(0, 4));
    } else if (!recovered_ && dice_.uses("recover", 60)) {
      maybe(add("recover").fields, "withhold", dice_.chance(50), {10, 100});
      recovered_ = true;
    }
  }

  void write_fault() {
    std::vector<std::pair<const char*, const char*>> kinds{
        {"crashes", "crash"},   {"stops", "stop"},   {"stop_all", "stop_all"},
        {"cuts", "cut"},        {"pauses", "pause"}, {"disks", "hang_disk"},
        {"weather", "weather"}, {"clocks", "skew"},  {"quorum_loss", "crash"}};
    std::erase_if(kinds, [&](const auto& kind) { return !dice_.allowed.contains(kind.first); });
    if (kinds.empty() || dice_.chance(35)) {
      return;
    }
    const auto [feature, verb] = dice_.any(kinds);
    dice_.used.emplace(feature);
    Fields& fault = add(verb).fields;
    maybe(fault, dice_.chance(60) ? "leader" : "node", true, {0, 1, 2, 3, 4});
    maybe(fault, "for", true, {50, 50, 700, 1500, 5000});
    const auto is = [name = std::string_view(feature)](std::string_view other) {
      return name == other;
    };
    maybe(fault, "from", is("cuts") && dice_.chance(40), {0, 1, 2});
    maybe(fault, "by", is("clocks"), {-3000, -500, 500, 3000});
    if (is("weather")) {
      maybe(fault, "lose", dice_.chance(70), {20, 100});
      maybe(fault, "double", dice_.chance(50), {20, 200});
      maybe(fault, "delay", dice_.chance(60), {400, 4000});
      maybe(fault, "late", fault.has("delay"), {20, 150});
      maybe(fault, "raft", fault.has("delay") && dice_.chance(30));
      maybe(fault, "disk", dice_.chance(40), {60});
    }
    if (is("quorum_loss")) {
      Step second = story_.back();
      second.fields.all.erase("leader");
      second.fields.set("node", dice_.between(0, 4));
      story_.push_back(second);
    }
  }

  Dice dice_;
  std::int64_t ends_ms_;
  bool calm_;
  std::int64_t now_ms_ = 0;
  Story story_;
  std::vector<Fields> limits_;
  std::size_t limit_ = 0;  // of those, the one that steps are about just now
  std::string key_;
  bool changes_around_crashes_ = false;
  bool awaits_upgrade_ = false;
  bool backed_up_ = false;
  bool recovered_ = false;
};

}  // namespace

std::span<const std::string_view> feature_names() {
  static const auto kNames = [] {
    std::array<std::string_view, kFeatures.size()> names;
    std::ranges::transform(kFeatures, names.begin(), &Feature::name);
    return names;
  }();
  return kNames;
}

Drawn draw(std::uint64_t seed, const DrawOptions& options) {
  Drawn drawn = Author(seed, options).write();
  add_sliding_windows(drawn.story, {.rng = base::Prng(~seed ^ 4U), .allowed = options.wanted},
                      drawn.features);
  add_low_rates(drawn.story, {.rng = base::Prng(~seed ^ 5U), .allowed = options.wanted},
                drawn.features);
  vary_clients(drawn.story, {.rng = base::Prng(~seed)});
  add_delays(drawn.story, {.rng = base::Prng(~seed ^ 1U)});
  add_guests(drawn.story, {.rng = base::Prng(~seed ^ 2U), .allowed = options.wanted}, options.calm,
             drawn.features);
  if (drawn.features.contains("outcomes") && (seed % 2 == 0 || options.wanted.contains("gates"))) {
    drawn.features.emplace("gates");
    drawn.story.front().fields.set("gates", "");
  }
  add_held_calls(drawn.story, {.rng = base::Prng(~seed ^ 3U), .allowed = options.wanted},
                 drawn.features);
  add_real_costs(drawn.story, {.rng = base::Prng(~seed ^ 6U), .allowed = options.wanted},
                 drawn.features);
  return drawn;
}

}  // namespace brigade::sim::mix
