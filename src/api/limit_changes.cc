#include "api/limit_changes.h"

#include <algorithm>
#include <map>
#include <optional>
#include <string_view>
#include <utility>

#include <nlohmann/json.hpp>

#include "api/differing_terms.h"
#include "api/http/json_limits.h"
#include "api/http/json_text.h"
#include "base/one_of.h"
#include "base/overloaded.h"
#include "bucket/limit_defaults.h"
#include "node/types/key_layers.h"

namespace brigade::api {
namespace {

using bucket::LimitSpec;
using nlohmann::ordered_json;
using node::ChangeEvent;
using Fields = std::vector<std::pair<std::string, std::string>>;

// So many fields of one limit are told of in an event: it may have thousands of keys.
constexpr std::size_t kFieldsOfEvent = 20;
// So many keys of a request, and as many patterns, are compared field by field. Each further one
// counts as one.
constexpr std::size_t kTermsOfEvent = 1000;
// A larger import would push most other events out of the audit log.
constexpr std::size_t kImportEventsMax = 10;
constexpr const char* kUnconfirmed = " (not confirmed by its shard)";
constexpr const char* kBanLifted = "reset: its ban is lifted";

// Requests that have no audit events, or whose events come from the reply (limit_events).
template <class Request>
concept NoIntendedEvents =
    base::OneOf<Request, node::GetStatus, node::ListOverrides, node::ListRefused, node::ListBans,
                node::ListNotices, node::ListUsage, node::Explain, node::PutLimits,
                node::DeleteLimit, node::Transfer, node::Drain, node::Leave, node::Remove,
                node::ReadBackup, node::ListPlans>;

void add_fields(const ordered_json& object, const std::string& prefix, Fields& fields);

// "match[10.0.0.0/8].exempt", "match[trial-*].plan"
void add_patterns(const ordered_json& match, Fields& fields) {
  for (ordered_json entry : match) {
    const auto pattern = entry.begin();
    const std::string name = pattern->get<std::string>() + (pattern.key() == "prefix" ? "*" : "");
    entry.erase(pattern);
    add_fields(entry, "match[" + name + "].", fields);
  }
}

void add_fields(const ordered_json& object, const std::string& prefix, Fields& fields) {
  for (const auto& [key, value] : object.items()) {
    if (value.is_object()) {
      add_fields(value, prefix + key + ".", fields);
    } else if (key == "match" && value.is_array()) {
      add_patterns(value, fields);
    } else if (!value.is_null()) {
      fields.emplace_back(prefix + key,
                          value.is_string() ? value.get<std::string>() : value.dump());
    }
  }
}

Fields fields_of(const LimitSpec& spec) {
  ordered_json limit = limit_json(spec);
  limit.erase("name");
  Fields fields;
  add_fields(limit, "", fields);
  return fields;
}

using Values = std::map<std::string_view, std::string_view>;

std::string value_of(const Values& fields, const std::string& name) {
  const auto found = fields.find(name);
  return std::string(found == fields.end() ? "" : found->second);
}

// Every limit says its rate and burst.
const Fields& usual_fields() {
  static const Fields kUsual = [] {
    Fields fields = fields_of(LimitSpec{});
    std::erase_if(fields,
                  [](const auto& one) { return one.first == "rate" || one.first == "burst"; });
    return fields;
  }();
  return kUsual;
}

std::vector<FieldChange> compare_fields(const DifferingTerms& limits) {
  const auto& before = limits.before;
  const auto& after = limits.after;
  const Fields from = before ? fields_of(*before) : usual_fields();
  const Fields to = after ? fields_of(*after) : usual_fields();
  const Values old_values(from.begin(), from.end());
  const Values new_values(to.begin(), to.end());
  std::vector<FieldChange> changes;
  const auto add = [&](const std::string& name, std::string old, std::string now) {
    changes.push_back(
        {.field = name, .from = before ? std::move(old) : "", .to = after ? std::move(now) : ""});
  };
  for (const auto& [name, value] : to) {
    if (std::string old = value_of(old_values, name); old != value) {
      add(name, std::move(old), value);
    }
  }
  for (const auto& [name, value] : from) {
    if (value_of(new_values, name).empty()) {
      add(name, value, "");
    }
  }
  return changes;
}

// One side of what changed: "rate 10/s, per -".
std::string side_text(const std::vector<FieldChange>& fields, std::string FieldChange::* side,
                      std::size_t left_out) {
  std::string text;
  for (std::size_t i = 0; i < std::min(fields.size(), kFieldsOfEvent); ++i) {
    const std::string& value = fields[i].*side;
    text += (text.empty() ? "" : ", ") + fields[i].field + " " + (value.empty() ? "-" : value);
  }
  if (fields.size() > kFieldsOfEvent) {
    text += " and " + std::to_string(fields.size() + left_out - kFieldsOfEvent) + " more";
  }
  return text;
}

ChangeEvent limit_event(const node::ChangedLimit& limit, std::size_t most_terms) {
  const LimitSpec* const before = limit.before ? &*limit.before : nullptr;
  const LimitSpec* const after = limit.after ? &*limit.after : nullptr;
  DifferingTerms differing = differing_terms(before, after, most_terms);
  for (std::optional<LimitSpec>* side : {&differing.before, &differing.after}) {
    if (*side) {
      bucket::show_former_defaults(**side);
    }
  }
  // The new default may be all that has changed.
  if (before != nullptr && after != nullptr && after->slow_below_one && !before->slow_below_one) {
    differing.before->keep_in_memory = bucket::may_have_low_rates(*before);
  }
  const auto fields = compare_fields(differing);
  const std::size_t more = differing.left_out;
  ChangeEvent event{.limit = (after != nullptr ? after : before)->name,
                    .member = {},
                    .from = before != nullptr ? side_text(fields, &FieldChange::from, more) : "",
                    .to = after != nullptr ? side_text(fields, &FieldChange::to, more) : ""};
  if (!limit.confirmed) {
    event.to = (after != nullptr ? event.to : "deleted") + kUnconfirmed;
  }
  return event;
}

std::string rule_text(const node::OverrideRule& rule, bucket::Window window) {
  std::string text;
  const auto add = [&](const std::string& word) { text += (text.empty() ? "" : ", ") + word; };
  const auto add_amount = [&](const char* name, const std::optional<base::Tokens>& tokens) {
    if (tokens) {
      std::string amount;
      append_json_tokens(amount, *tokens);
      add(name + (" " + amount));
    }
  };
  add_amount("pin", rule.pin);
  add_amount("min", rule.min);
  add_amount("max", rule.max);
  if (rule.terms && rule.terms->blocked()) {
    add("blocked");
  } else if (rule.terms && rule.terms->sets_rate() && window != bucket::Window::kNone) {
    add_amount("quota", rule.terms->burst);
    text += std::string("/") + window_text(window);
  } else if (rule.terms && rule.terms->sets_rate()) {
    add("rate " + rate_text(rule.terms->rate));
    add_amount("burst", rule.terms->burst);
  }
  if (rule.terms && rule.terms->in_flight > 0) {
    add("in_flight " + std::to_string(rule.terms->in_flight));
  }
  if (rule.terms && !rule.terms->plan.empty()) {
    add((rule.layer == node::KeyLayer::kNext ? "next plan " : "plan ") + rule.terms->plan);
  }
  if (rule.terms && rule.terms->exempt) {
    add("exempt");
  }
  if (rule.terms && rule.terms->start) {
    nlohmann::ordered_json start;
    add_key_start(start, *rule.terms->start);
    for (const auto& [name, value] : start.items()) {
      add(name + " " + (value.is_string() ? value.get<std::string>() : value.dump()));
    }
  }
  if (rule.freeze) {
    add("freeze");
  }
  if (rule.no_lend) {
    add("no-lend");
  }
  if (rule.no_borrow) {
    add("no-borrow");
  }
  return text;
}

std::string override_text(const node::OverrideRule& rule, bucket::Window window) {
  return rule_text(rule, window) + " (" + (rule.author.empty() ? "" : rule.author + ": ") +
         rule.reason + ")";
}

// "blocked (ann: abuse) over plan gold (bob: paid)"
std::string layers_text(const node::KeyLayers& layers, bucket::Window window) {
  std::string text;
  for (auto layer = layers.rbegin(); layer != layers.rend(); ++layer) {
    text += (text.empty() ? "" : " over ") + override_text(*layer, window);
  }
  return text;
}

// `done` is null if the outcome is not known.
ChangeEvent override_event(const node::Override& command, bool clears,
                           std::span<const node::Override> overrides, const node::Done* done) {
  const auto known = std::ranges::find_if(overrides, [&](const node::Override& one) {
    return one.limit == command.limit && one.node == command.node && one.key == command.key;
  });
  const bool was_set = known != overrides.end();
  const bucket::Window window = was_set ? known->window : command.window;
  ChangeEvent event{.limit = command.limit,
                    .member = command.node,
                    .key = command.key,
                    .from = {},
                    .to = clears ? "" : override_text(command.rule, window)};
  if (was_set) {
    event.from =
        layers_text(known->layers.empty() ? node::KeyLayers{known->rule} : known->layers, window);
  }
  if (done != nullptr && !done->layers.empty()) {
    event.to = layers_text(done->layers, window);
  } else if (done == nullptr && clears && command.rule.layer != node::KeyLayer::kNone) {
    event.to = "layer " + std::string(node::layer_name(command.rule.layer)) + " cleared";
  }
  return event;
}

// Such as "credit: -400 of 1000, id refund-3, balance 0".
std::string credit_text(const node::AddCredit& credit, const node::Done* done) {
  const std::optional<node::ToppedUp> told = done != nullptr ? done->topped_up : std::nullopt;
  std::string text = credit.amount > base::Tokens{} ? "credit: +" : "credit: -";
  if (told && told->amount && *told->amount != credit.amount) {
    append_json_tokens(text, std::max(*told->amount, -*told->amount));
    text += " of ";
  }
  append_json_tokens(text, std::max(credit.amount, -credit.amount));
  text += (credit.this_window ? " in this window, id " : ", id ") + credit.id;
  if (told) {
    text += ", balance ";
    append_json_tokens(text, told->credit);
  }
  if (told && told->reserved > base::Tokens{}) {
    text += ", and up to ";
    append_json_tokens(text, told->reserved);
    text += " that reservations hold";
  }
  return text;
}

// One event for each change, or if they are many, for each limit. Each key's own layer has the
// author and the reason too.
std::vector<ChangeEvent> import_events(const node::SetPlans& plans) {
  std::map<std::string_view, std::size_t> counts;
  std::vector<ChangeEvent> events;
  for (std::size_t i = 0; i < plans.keys.size() && !plans.only_check; ++i) {
    const node::Override& one = plans.keys[i];
    if (plans.keys.size() > kImportEventsMax) {
      ++counts[one.limit];
    } else {
      events.push_back(
          {.limit = one.limit, .key = one.key, .to = "imported: " + override_text(one.rule, {})});
    }
  }
  for (const auto& [limit, count] : counts) {
    const node::OverrideRule& rule = plans.keys.front().rule;
    events.push_back({.limit = std::string(limit),
                      .to = "plans set for " + std::to_string(count) +
                            (count == 1 ? " key" : " keys") +
                            override_text({.author = rule.author, .reason = rule.reason}, {})});
  }
  return events;
}

ChangeEvent forget_event(const node::ForgetKey& forget) {
  return {.to = "a key is forgotten" + (forget.reason.empty() ? "" : " (" + forget.reason + ")"),
          .forgotten = ChangeEvent::hash_of(forget.key)};
}

}  // namespace

std::vector<FieldChange> changed_fields(const LimitSpec* before, const LimitSpec* after) {
  return compare_fields(differing_terms(before, after, SIZE_MAX));
}

std::vector<ChangeEvent> limit_events(const node::AdminReply& reply) {
  const auto* done = std::get_if<node::Done>(&reply);
  const auto* refusal = std::get_if<node::Refusal>(&reply);
  std::vector<ChangeEvent> events;
  if (done == nullptr && refusal == nullptr) {
    return events;
  }
  const node::ChangedLimits& changed = done != nullptr ? done->changed : refusal->changed;
  for (const node::ChangedLimit& limit : changed.listed) {
    events.push_back(limit_event(limit, kTermsOfEvent / changed.listed.size()));
  }
  if (changed.more > 0) {
    events.push_back({.to = std::to_string(changed.more) + " more limits"});
  }
  if (changed.more_unconfirmed > 0) {
    events.push_back({.to = std::to_string(changed.more_unconfirmed) +
                            " more limits (not confirmed by their shards)"});
  }
  return events;
}

std::vector<ChangeEvent> override_events(const node::AdminRequest& request,
                                         std::span<const node::Override> overrides,
                                         const node::Done* done) {
  using Events = std::vector<ChangeEvent>;
  const base::Overloaded events{
      [&](const node::PutOverride& put) -> Events {
        return {override_event(put.override_, false, overrides, done)};
      },
      [&](const node::DeleteOverride& erase) -> Events {
        const node::Override cleared{.limit = erase.limit,
                                     .node = erase.node,
                                     .rule = {.layer = erase.layer},
                                     .key = erase.key};
        return {override_event(cleared, true, overrides, done)};
      },
      [](const node::ResetBucket& reset) -> Events {
        if (reset.by_client) {
          return {};
        }
        if (reset.only_ban) {
          return {{.limit = reset.limit,
                   .key = reset.key,
                   .to = reset.key.empty() ? "unban: its pause is lifted"
                                           : "unban: its ban is lifted"}};
        }
        const bool only_ban = reset.limit.starts_with(bucket::kImplicitNames);
        return {{.limit = reset.limit,
                 .key = reset.key,
                 .to = only_ban ? kBanLifted : "reset: its bucket is full"}};
      },
      [&](const node::AddCredit& credit) -> Events {
        if (done != nullptr && done->repeated) {
          return {};
        }
        return {{.limit = credit.limit, .key = credit.key, .to = credit_text(credit, done)}};
      },
      [](const node::SetPlans& plans) -> Events { return import_events(plans); },
      [](const node::ForgetKey& forget) -> Events { return {forget_event(forget)}; },
      [](const node::RecoverShard& recover) -> Events {
        const std::string withheld =
            recover.withhold == 0 ? "" : ", less " + std::to_string(recover.withhold) + " %";
        return {{.limit = "shard " + std::to_string(recover.shard.value()),
                 .from = "most voters lost",
                 .to = "goes on from this node's copy" + withheld}};
      },
      [](const node::RestoreBackup& restore) -> Events {
        using Step = node::RestoreBackup::Step;
        if (restore.step == Step::kBegin) {
          return {{.limit = "all limits", .from = "in use", .to = "being restored"}};
        }
        if (restore.step == Step::kFinish) {
          return {
              {.limit = "all limits", .from = "being restored", .to = "restored from a backup"}};
        }
        return {};
      },
      [](const NoIntendedEvents auto&) -> Events { return {}; }};
  return std::visit(events, request);
}

std::optional<node::ListOverrides> overrides_replaced_by(const node::AdminRequest& request) {
  using Query = std::optional<node::ListOverrides>;
  const base::Overloaded query{
      [](const node::PutOverride& put) -> Query {
        return node::ListOverrides{.limit = put.override_.limit, .key = put.override_.key};
      },
      [](const node::DeleteOverride& erase) -> Query {
        return node::ListOverrides{.limit = erase.limit, .key = erase.key};
      },
      [](const base::OneOf<node::ResetBucket, node::AddCredit, node::RecoverShard,
                           node::RestoreBackup, node::SetPlans, node::ForgetKey> auto&) -> Query {
        return {};
      },
      [](const NoIntendedEvents auto&) -> Query { return {}; }};
  return std::visit(query, request);
}

std::vector<ChangeEvent> audit_events(const std::vector<ChangeEvent>& intended,
                                      const node::AdminReply& reply) {
  std::vector<ChangeEvent> events = limit_events(reply);
  if (std::holds_alternative<node::Done>(reply) || std::holds_alternative<node::Restored>(reply)) {
    events.insert(events.end(), intended.begin(), intended.end());
    if (const auto* done = std::get_if<node::Done>(&reply);
        done != nullptr && done->only_ban && !intended.empty()) {
      events.back().to = kBanLifted;
    }
  } else if (const auto* refusal = std::get_if<node::Refusal>(&reply);
             refusal != nullptr && refusal->unconfirmed) {
    for (ChangeEvent event : intended) {
      event.to = (event.to.empty() ? "cleared" : event.to) + kUnconfirmed;
      events.push_back(std::move(event));
    }
  }
  return events;
}

std::vector<std::string> unlisted_changes(const node::AdminRequest& request) {
  constexpr std::size_t kLineBytes = 4096;
  const auto* const plans = std::get_if<node::SetPlans>(&request);
  std::vector<std::string> lines;
  if (plans == nullptr || plans->only_check || plans->keys.size() <= kImportEventsMax) {
    return lines;
  }
  for (const node::Override& one : plans->keys) {
    if (lines.empty() || lines.back().size() > kLineBytes) {
      lines.emplace_back();
    }
    std::string& line = lines.back();
    line += line.empty() ? "key " : "; key ";
    append_json_string(line, one.key);
    line += " of " + one.limit + ": " + rule_text(one.rule, {});
  }
  return lines;
}

std::string event_text(const ChangeEvent& event) {
  const std::string subject = event.limit.empty()  ? "limits"
                              : !event.key.empty() ? "key " + event.key + " of " + event.limit
                              : event.limit.find(' ') != std::string::npos ? event.limit
                              : event.member.empty()
                                  ? "limit " + event.limit
                                  : "override of " + event.limit + " on " + event.member;
  return subject + " by " + event.who + ": " + (event.from.empty() ? "none" : event.from) + " -> " +
         (event.to.empty() ? "none" : event.to);
}

}  // namespace brigade::api
