#include "sim/mix/changes.h"

#include <algorithm>
#include <chrono>
#include <map>
#include <memory>
#include <utility>
#include <variant>

#include "node/types/key_layers.h"
#include "sim/mix/declaration.h"

namespace brigade::sim::mix {
namespace {

using model::Effect;
using model::Settings;

// A shard that missed a change copies it within a second or two.
constexpr double kCopiedWithin = 2.5;
// After a crash, a change may be refused until in-memory buckets are full again (G7).
constexpr double kRefilled = 20;

// In several regions, until advances have ended too (D8).
double premature_for(const Stage& stage) {
  return stage.conditions.has_regions ? model::kAdvanceLasts : kRefilled;
}

std::string member(const Stage& stage, std::int64_t number) {
  return "n" + std::to_string(stage.running(number).value_or(0) + 1);
}

node::KeyLayer layer_in(const Fields& step) {
  const auto layer = node::parse_layer(step.text("layer"));
  return layer ? *layer : node::KeyLayer::kNone;
}

std::optional<Settings::Layer> model_layer_in(const Fields& step) {
  const std::string name = step.text("layer");
  return name == "plan"       ? std::optional(Settings::kPlan)
         : name == "override" ? std::optional(Settings::kLasting)
         : name == "timed"    ? std::optional(Settings::kTimed)
         : name == "block"    ? std::optional(Settings::kBlock)
                              : std::nullopt;
}

// A shard that misses a change copies the limit, but not its `keys` (protocol 4.8).
std::function<void(Settings&)> edit_without_keys(const Fields& before, Fields limit) {
  if (before.below("keys") == limit.below("keys")) {
    return {};
  }
  std::erase_if(limit.all, [](const auto& field) { return field.first.starts_with("keys"); });
  for (const auto& [key, terms] : before.below("keys").all) {
    limit.set("keys" + key, terms);
  }
  if (!before.below("keys_start.").all.empty()) {
    limit.set("keys_window", before.text("window"));  // that their days are meant for
  }
  return [half = std::make_shared<const Fields>(std::move(limit))](Settings& settings) {
    settings.declare(half);
  };
}

node::ResetBucket reset_of(const Step& step, const std::string& key) {
  return {.limit = step.fields.text("limit"),
          .key = key,
          .only_ban = step.verb == "unban",
          .by_client = step.fields.has("client")};
}

}  // namespace

bool Changes::perform(const Step& step, const std::function<void()>& done) {
  const std::string limit = step.fields.text("limit");
  std::optional<Change> change;
  stage_.conditions.forgets_calls |=
      (step.verb == "apply" || step.verb == "delete") && stage_.limits.contains(limit);
  stage_.has_protected |= step.fields.has("protect");
  if (step.verb == "apply") {
    change = apply(step.fields);
  } else if (step.verb == "delete") {
    change = remove(limit);
  } else if (step.verb == "share" || step.verb == "transfer") {
    change = change_shares(step);
  } else if (step.verb == "override" || step.verb == "clear" || step.verb == "reset" ||
             step.verb == "unban" || step.verb == "credit" || step.verb == "calendar" ||
             step.verb == "forget") {
    change = change_key(step);
  } else {
    return false;
  }
  if (step.verb == "apply" && limit == kThrottle) {
    declare_throttle(step.fields);
  }
  if (change && limit != kThrottle && !limit.empty()) {
    stage_.follow(limit);
    send(step, *change, done);
  } else {
    done();
  }
  return true;
}

std::optional<Changes::Change> Changes::apply(const Fields& step) {
  auto limit = std::make_shared<Fields>(step);
  limit->all.erase("node");
  const auto spec = spec_of(*limit);
  if (!spec) {
    return std::nullopt;
  }
  const auto known = stage_.limits.find(spec->name);
  const Fields before = known == stage_.limits.end() ? Fields() : known->second;
  stage_.lists_keys = stage_.lists_keys || limit->has("in_flight") ||
                      std::ranges::any_of(model::tables_of(*limit), [](const model::Terms& table) {
                        return table.kind == model::Terms::Kind::kInMemory;
                      });
  stage_.repeats_windows = stage_.repeats_windows || !limit->below("keys_start.").all.empty();
  const bool other_keys = before.has("per") != limit->has("per");
  stage_.estimates = stage_.estimates || (known != stage_.limits.end() && limit->has("window") &&
                                          !model::same_calendar(before, *limit));
  return Change{.request = node::PutLimits{.limits = {*spec}, .erase = true},
                .command = {.edit = [limit](Settings& settings) { settings.declare(limit); },
                            .half_edit = edit_without_keys(before, *limit),
                            .may_end_ban = other_keys || before.below("ban") != limit->below("ban"),
                            .may_end_slots = other_keys || !limit->has("in_flight") ||
                                             before.text("hold") != limit->text("hold")},
                .on_done = [this, limit, name = spec->name] { stage_.limits[name] = *limit; }};
}

Changes::Change Changes::remove(const std::string& limit) {
  const auto check_protection = [this, limit] {
    const auto known = stage_.limits.find(limit);
    // After a fault, the operator may not know which declaration holds.
    if (known != stage_.limits.end() && known->second.has("protect") &&
        stage_.conditions.calm_from < 0) {
      stage_.fail(limit + " was deleted", "it is protected");
    }
  };
  return {.request = node::DeleteLimit{.name = limit, .erase = true},
          .command = {.edit = [](Settings& settings) { settings.declare(nullptr); },
                      .lifts_ban = true,
                      .may_end_slots = true,
                      .deletes = true},
          .on_done = check_protection};
}

// Its first declaration holds for the whole story, since other numbers are another limit.
void Changes::declare_throttle(const Fields& step) {
  const model::Amounts amounts(step.text("terms"));
  if (amounts.tokens == 0 || amounts.burst == 0 || !step.has("per") ||
      !stage_.limits.emplace(kThrottle, step).second) {
    return;
  }
  stage_.follow(std::string(kThrottle));
  Fields declared = step;
  if (stage_.config.regional_throttle && !step.has("ban")) {
    declared.set("regional", "");
  }
  const auto limit = std::make_shared<const Fields>(std::move(declared));
  stage_.each_key(std::string(kThrottle), [&](const Bucket& bucket, model::Key& key) {
    key.begin({.edit = [limit](Settings& settings) { settings.declare(limit); }});
    key.end(Effect::kDone);
    // The nodes know of no declaration, so an earlier crash may have cost this bucket too.
    if (stage_.lost_shards.contains(stage_.shard_of(bucket))) {
      key.lose_owner(false, 0);
    }
  });
}

std::optional<Changes::Change> Changes::change_key(const Step& step) {
  const std::string limit = step.fields.text("limit");
  const auto declared = stage_.limits.find(limit);
  if (declared == stage_.limits.end()) {
    return std::nullopt;
  }
  const std::string key = declared->second.has("per") ? step.fields.text("key") : "";
  if (step.verb == "reset" || step.verb == "unban") {
    return Change{.request = reset_of(step, key),
                  .command = {.resets = step.verb == "reset", .lifts_ban = true},
                  .key = key};
  }
  if (step.verb == "credit") {
    return credit(step.fields, key);
  }
  if (key.empty()) {
    return std::nullopt;
  }
  if (step.verb == "calendar") {
    return change_calendar(step.fields, declared->second);
  }
  if (step.verb == "forget") {
    return forget(limit, key);
  }
  const std::optional<Settings::Layer> only = model_layer_in(step.fields);
  if (step.verb == "clear") {
    const auto edit = [only](Settings& settings) { settings.clear(only); };
    return Change{
        .request = node::DeleteOverride{.limit = limit, .key = key, .layer = layer_in(step.fields)},
        .command = {.edit = edit},
        .key = key};
  }
  model::Override wanted{.terms = step.fields.text("terms")};
  const bucket::LimitSpec spec = *spec_of(declared->second);
  if (wanted.terms.empty() || !fits(wanted.terms, spec.window)) {
    return std::nullopt;
  }
  node::OverrideRule rule{.terms = key_terms_of(wanted.terms, spec.window),
                          .layer = layer_in(step.fields)};
  if (spec.has_windows() && rule.terms->burst > Tokens{}) {
    // If the limit loses its window, the key has the average rate of its quota.
    wanted.terms.insert(0, std::to_string(rule.terms->burst.floor()) + "/" +
                               std::to_string(rule.terms->rate.period / std::chrono::minutes(1)) +
                               "m");
  }
  if (step.fields.has("for")) {
    rule.expires_ms = console_.wall_ms() + step.fields.number("for");
    wanted.until = static_cast<double>(rule.expires_ms) / 1000;
  }
  const auto edit = [wanted, only, layer = rule.layer](Settings& settings) {
    if (layer == node::KeyLayer::kNext) {
      settings.next_plan = wanted;
    } else {
      settings.put(wanted, only);
    }
  };
  const node::Override set{.limit = limit, .rule = rule, .key = key};
  if (step.fields.has("import")) {
    return import_plan(set, edit);
  }
  return Change{.request = node::PutOverride{set}, .command = {.edit = edit}, .key = key};
}

Changes::Change Changes::import_plan(const node::Override& set,
                                     const std::function<void(Settings&)>& edit) {
  const auto list = [this, limit = set.limit] {
    console_.call(0, node::ListPlans{.limit = limit}, [](const node::AdminReply&) {});
  };
  return {.request = node::SetPlans{.keys = {set}},
          .command = {.edit = edit},
          .key = set.key,
          .on_done = list};
}

// The key keeps what it has spent, and its credit and ban.
Changes::Change Changes::forget(const std::string& limit, const std::string& key) {
  const auto without_key = [key](Fields fields) {
    fields.all.erase("keys." + key);
    fields.all.erase("keys_start." + key);
    return fields;
  };
  // The model joins possibilities whose declarations are the same object, so each is made once.
  using Declared = std::shared_ptr<const Fields>;
  const auto made = std::make_shared<std::map<Declared, Declared>>();
  const auto edit = [without_key, made](Settings& settings) {
    settings.clear(std::nullopt);
    if (settings.limit && without_key(*settings.limit) != *settings.limit) {
      const auto next = std::make_shared<const Fields>(without_key(*settings.limit));
      settings.limit = made->try_emplace(settings.limit, next).first->second;
    }
  };
  stage_.repeats_windows = true;
  stage_.forgotten_keys.insert(key);
  return {.request = node::ForgetKey{.key = key, .limits = {limit}},
          .command = {.edit = edit},
          .key = key,
          .on_done = [=, this] { stage_.limits[limit] = without_key(stage_.limits[limit]); }};
}

// Without `start`, it clears the layer.
std::optional<Changes::Change> Changes::change_calendar(const Fields& step, const Fields& limit) {
  const std::string key = step.text("key");
  stage_.repeats_windows = true;
  if (!step.has("start")) {
    return Change{.request = node::DeleteOverride{.limit = step.text("limit"),
                                                  .key = key,
                                                  .layer = node::KeyLayer::kCalendar},
                  .command = {.edit = [](Settings& settings) { settings.start = {}; }},
                  .key = key};
  }
  node::OverrideRule rule{.terms = bucket::KeyTerms()};
  rule.terms->start.set(key_start_of(step.text("start"), spec_of(limit)->window));
  if (!bucket::validate(*rule.terms->start)) {
    return std::nullopt;  // its day was drawn for another window
  }
  const auto edit =
      [start = model::start_in(step.text("start"), limit.text("window"))](Settings& settings) {
        for (const auto& [name, value] : start.all) {
          settings.start.set(name, value);
        }
      };
  return Change{
      .request = node::PutOverride{{.limit = step.text("limit"), .rule = rule, .key = key}},
      .command = {.edit = edit},
      .key = key};
}

Changes::Change Changes::credit(const Fields& step, const std::string& key) {
  const model::TopUp top_up{.amount = static_cast<double>(step.number("add")),
                            .this_window = step.has("this_window")};
  // Ids are kept for 90 days, and the clock may jump further.
  const std::string id =
      step.text("id") + "/" + std::to_string(console_.wall_ms() / bucket::kMsPerDay);
  const auto edit = [top_up, id](Settings& settings) { settings.top_ups.try_emplace(id, top_up); };
  return {.request = node::AddCredit{.limit = step.text("limit"),
                                     .key = key,
                                     .amount = Tokens::whole(step.number("add")),
                                     .id = id,
                                     .this_window = top_up.this_window,
                                     .wall_ms = console_.wall_ms()},
          .command = {.edit = edit, .tops_up = top_up.amount > 0},
          .key = key};
}

Changes::Change Changes::change_shares(const Step& step) {
  const Fields& fields = step.fields;
  const Tokens amount = Tokens::whole(fields.number("amount", 1));
  Change change{.request = node::Transfer{.limit = fields.text("limit"),
                                          .from = member(stage_, fields.number("of")),
                                          .to = member(stage_, fields.number("of") + 1),
                                          .amount = amount},
                .command = {.edit = [](Settings& settings) { settings.shares_by_hand = true; }},
                .key = ""};
  if (step.verb == "share") {
    change.request =
        node::PutOverride{{.limit = fields.text("limit"),
                           .node = member(stage_, fields.number("of")),
                           .rule = {.pin = amount, .no_borrow = fields.has("no_borrow")}}};
  }
  stage_.shares_by_hand = true;
  stage_.conditions.transferred_at = stage_.conditions.now;
  return change;
}

void Changes::send(const Step& step, const Change& change, const std::function<void()>& done) {
  const auto each_key = [this, limit = step.fields.text("limit"),
                         only = change.key](const std::function<void(model::Key&)>& visit) {
    stage_.each_key(limit, [&](const Bucket& bucket, model::Key& key) {
      if (only.value_or(bucket.key) == bucket.key) {
        visit(key);
      }
    });
  };
  const auto end = [=](Effect effect) {
    each_key([&](model::Key& key) { key.end(effect); });
    if (effect == Effect::kDone && change.on_done) {
      change.on_done();
    }
    done();
  };
  each_key([&](model::Key& key) { key.begin(change.command); });
  console_.call(
      step.fields.number("node"), change.request, [=, this](const node::AdminReply& reply) {
        const auto* refusal = std::get_if<node::Refusal>(&reply);
        const auto* succeeded = std::get_if<node::Done>(&reply);
        const bool declares = step.verb == "apply" || step.verb == "delete";
        const bool lags =
            succeeded != nullptr &&
            (!succeeded->laggards.empty() || (declares && stage_.world.guests().misses_one()));
        stage_.tell(step.verb + (refusal != nullptr ? " is refused: " + refusal->message
                                 : lags             ? " is done, but not everywhere"
                                                    : " is done"));
        const bool partly = refusal != nullptr && !refusal->changed.listed.empty();
        if (lags || partly ||
            (refusal != nullptr && refusal->kind == node::Refusal::Kind::kUnavailable)) {
          // Until a shard takes the change, it has other limits than the rest.
          if (partly) {
            stage_.trouble(premature_for(stage_));
          }
          const Effect effect = lags ? Effect::kDone : Effect::kUnknown;
          const auto copied = [=, this] { stage_.after(kCopiedWithin, [=] { end(effect); }); };
          console_.when_calm([=, this] {
            if (!partly && step.verb == "apply" &&
                (stage_.lists_keys || stage_.conditions.has_regions)) {
              stage_.trouble(
                  premature_for(stage_));  // nobody was told whether a shard waits for that
            }
            console_.when_calm(copied);
          });
        } else if (refusal == nullptr) {
          end(succeeded != nullptr && succeeded->only_ban ? Effect::kUnknown : Effect::kDone);
        } else {
          // Only an override may keep a limit from losing the plan that it names, and only
          // `protect` from losing its keys or its window.
          if (step.verb == "apply" && stage_.conditions.calm_from < 0 &&
              !refusal->message.contains("override") &&
              !refusal->message.contains("`protect: true`")) {
            stage_.fail("a valid limit was applied", refusal->message);
          }
          // A transfer that finds no tokens has spread its limit all the same.
          end(step.verb == "transfer" ? Effect::kUnknown : Effect::kNone);
        }
      });
}

}  // namespace brigade::sim::mix
