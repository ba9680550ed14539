#include "envoy/rules_files.h"

#include <algorithm>
#include <array>
#include <cmath>
#include <functional>
#include <optional>
#include <utility>

#include <nlohmann/json.hpp>

#include "api/config/mistakes.h"
#include "api/config/yaml_tree.h"
#include "base/did_you_mean.h"
#include "base/duration_text.h"
#include "base/number.h"
#include "base/printable.h"
#include "base/value_text.h"
#include "bucket/key_policy.h"
#include "bucket/limit_defaults.h"
#include "envoy/rule_slots.h"
#include "envoy/rule_terms.h"
#include "envoy/utf8.h"

namespace brigade::envoy {
namespace {

using api::YamlNode;
using base::Error;
using Path = std::vector<std::pair<std::string, std::string>>;  // keys and values down to a rule

constexpr std::size_t kWrongFilesMax = 5;  // whose mistakes are told
constexpr std::size_t kDepthMax = 32;
constexpr std::size_t kRulesMax = 100'000;
constexpr std::size_t kPathBytesMax = std::size_t{256} << 20U;  // each rule copies its path
constexpr std::size_t kMetadataValuesMax = 1'000'000;           // of all rules
constexpr std::size_t kLimitsMax = 10'000;                      // as many as a cluster keeps

constexpr std::array<std::pair<base::TimeUnit, Unit>, 7> kUnits{
    {{base::TimeUnit::kSecond, Unit::kSecond},
     {base::TimeUnit::kMinute, Unit::kMinute},
     {base::TimeUnit::kHour, Unit::kHour},
     {base::TimeUnit::kDay, Unit::kDay},
     {base::TimeUnit::kWeek, Unit::kWeek},
     {base::TimeUnit::kMonth, Unit::kMonth},
     {base::TimeUnit::kYear, Unit::kYear}}};

// Reads fields of any kind, and collects the mistakes of one file.
class FieldReader {
 public:
  [[nodiscard]] const api::Mistakes& mistakes() const { return mistakes_; }

  void fail(const YamlNode& at, const std::string& what) { mistakes_.add(at, what); }
  void fail(const api::Mistakes& mistakes) { mistakes_.add(mistakes); }
  // For an exceeded bound: nothing more is read.
  void stop(const YamlNode& at, const std::string& what) {
    fail(at, what);
    stopped_ = true;
  }
  void expected(const YamlNode& at, const std::string& what) {
    fail(at, "expected " + what + ", got " + api::describe(at));
  }

  std::string text(const YamlNode& node, const char* what) {
    if (!node.is_nothing() && !node.is_text()) {
      expected(node, what);
    }
    return std::string(node.text());
  }
  bool flag(const YamlNode& node) {
    const auto value = base::parse_boolean(node.text());
    if (!node.is_nothing() && !value) {
      expected(node, "true or false");
    }
    return value && *value;
  }
  std::uint32_t count(const YamlNode& node, std::uint32_t least) {
    const auto value = base::parse_whole(text(node, "a whole number"), least, UINT32_MAX);
    if (!value) {
      fail(node, value.error().message);
    }
    return value ? static_cast<std::uint32_t>(*value) : least;
  }

  // Calls `read(name, value)` for each field; the names must be among `known`, each once. Returns
  // whether that found no mistake.
  using Read = std::function<void(const std::string& name, const YamlNode& value)>;
  bool fields(const YamlNode& map, std::span<const std::string> known, const Read& read) {
    const std::size_t before = mistakes_.count();
    if (!map.is_map()) {
      expected(map, "fields such as `" + known.front() + ": ...`");
    }
    std::vector<std::string> seen;
    for (const auto& [key, value] : map.entries()) {
      const std::string name(key.text());
      if (mistakes_.full() || api::is_annotation(name)) {
        continue;
      }
      if (std::find(known.begin(), known.end(), name) == known.end()) {
        fail(key, unknown(base::shortened(name, 128), known));
      } else if (std::find(seen.begin(), seen.end(), name) != seen.end()) {
        fail(key, "'" + name + "' is given twice");
      } else {
        seen.push_back(name);
        read(name, value);
      }
    }
    return mistakes_.count() == before;
  }
  template <class ReadItem>
  void items(const YamlNode& list, const ReadItem& read) {
    if (!list.is_list() && !list.is_nothing()) {
      expected(list, "a list");
    }
    for (const YamlNode& item : list.items()) {
      if (stopped_ || mistakes_.full()) {
        return;
      }
      read(item);
    }
  }

 private:
  static std::string unknown(const std::string& name, std::span<const std::string> known) {
    std::string names;
    for (const std::string& one : known) {
      names += (names.empty() ? "" : ", ") + one;
    }
    return "unknown key '" + name + "' here; expected one of " + names +
           base::did_you_mean(name, known);
  }

  api::Mistakes mistakes_;
  bool stopped_ = false;
};

// ---- a rule's limit ----

void read_replaces(FieldReader& in, const YamlNode& list, RuleLimit& limit) {
  static const std::vector<std::string> kKnown{"name"};
  in.items(list, [&](const YamlNode& item) {
    std::string name;
    const bool valid = in.fields(item, kKnown, [&](const std::string&, const YamlNode& value) {
      name = in.text(value, "a limit's name");
    });
    if (valid && name.empty()) {
      in.fail(item, "replaces: expected `name:` and the name of another limit");
    }
    limit.replaces.push_back(std::move(name));
  });
}

Unit read_unit(FieldReader& in, const YamlNode& node) {
  const auto word = base::time_unit(node.text());
  for (const auto& [name, unit] : kUnits) {
    if (name == word) {
      return unit;
    }
  }
  in.expected(node, "second, minute, hour, day, week, month or year");
  return Unit::kUnknown;
}

std::unique_ptr<RuleLimit> read_limit(FieldReader& in, const YamlNode& node) {
  static const std::vector<std::string> kKnown{"requests_per_unit", "unit",     "unit_multiplier",
                                               "unlimited",         "replaces", "name"};
  auto limit = std::make_unique<RuleLimit>();
  const bool valid = in.fields(node, kKnown, [&](const std::string& name, const YamlNode& value) {
    if (name == "requests_per_unit") {
      limit->limit.requests_per_unit = in.count(value, 0);
    } else if (name == "unit") {
      limit->limit.unit = read_unit(in, value);
    } else if (name == "unit_multiplier") {
      limit->limit.multiplier = in.count(value, 1);
    } else if (name == "unlimited") {
      limit->unlimited = in.flag(value);
    } else if (name == "name") {
      limit->limit.name = in.text(value, "a name");
    } else {
      read_replaces(in, value, *limit);
    }
  });
  if (!valid) {
    return limit;
  }
  if (limit->unlimited && limit->limit.unit != Unit::kUnknown) {
    in.fail(node, "expected no unit: the limit is unlimited");
  } else if (!limit->unlimited && limit->limit.unit == Unit::kUnknown) {
    in.fail(node, "expected a unit: second, minute, hour, day, week, month or year");
  }
  if (std::find(limit->replaces.begin(), limit->replaces.end(), limit->limit.name) !=
      limit->replaces.end()) {
    in.fail(node, "replaces: expected the name of another limit, not its own");
  }
  return limit;
}

// What a rule says to Brigade alone.
struct Metadata {
  std::optional<std::uint32_t> burst;
  bool charges = false;  // hits are known after the response
  bool steady = false;   // no calendar windows
  bool sliding = false;
  std::optional<bucket::Mode> mode;
  RuleSlots slots;
  RuleNodes terms;
};

// Reads one setting of RuleSlots. The fields within `adapt` have names such as "adapt.min".
void read_slots(FieldReader& in, const std::string& name, const YamlNode& value, RuleSlots& slots) {
  static const std::vector<std::string> kOfAdapt{"min", "latency", "watch", "per"};
  if (name == "adapt") {
    slots.adapts = true;
    in.fields(value, kOfAdapt, [&](const std::string& inner, const YamlNode& setting) {
      read_slots(in, "adapt." + inner, setting, slots);
    });
  } else if (const auto status = slots.read(name, in.text(value, "one value")); !status) {
    in.fail(value, name + ": " + status.error().message);
  }
}

std::string misplaced_terms_error() {
  const auto names = with_simple_fields({"plans", "keys", "match", "ban", "keep_keys", "time_zone",
                                         "starts_on", "overage", "notify_at"});
  std::string listed;
  for (const std::string& name : names) {
    listed += (listed.empty() ? "" : name == names.back() ? " and " : ", ") + name;
  }
  return listed + ": expected only beside a `rate_limit` above 0";
}

// `metadata` may hold anything; what is under `brigade` is ours.
Metadata read_metadata(FieldReader& in, const YamlNode& node) {
  static const std::vector<std::string> kKnown =
      with_simple_fields({"burst", "charge", "window", "in_flight", "hold", "adapt", "fairness",
                          "plans", "keys", "match", "match_part", "time_zone", "starts_on", "ban",
                          "keep_keys", "overage", "notify_at", "mode"});
  Metadata ours;
  if (!node.is_map()) {
    if (!node.is_nothing()) {
      in.expected(node, "fields");
    }
    return ours;
  }
  for (const auto& entry : node.entries()) {
    if (entry.key.text() == "brigade" && !entry.value.is_nothing()) {
      in.fields(entry.value, kKnown, [&](const std::string& name, const YamlNode& value) {
        if (note_terms_field(name, value, ours.terms)) {
          return;
        }
        if (name == "burst") {
          ours.burst = in.count(value, 1);
          return;
        }
        const std::string word = base::ascii_lower(value.text());
        if (name == "charge") {
          ours.charges = true;
          if (word != "after") {
            in.expected(value, "`charge: after`");
          }
        } else if (name == "window") {
          ours.steady = true;
          ours.sliding = word == "sliding";
          if (!ours.sliding && word != "none") {
            in.expected(value, "`window: none` or `window: sliding`");
          }
        } else if (name == "mode") {
          ours.mode = word == "strict" ? bucket::Mode::kStrict : bucket::Mode::kShared;
          if (word != "strict" && word != "shared") {
            in.expected(value, "`mode: shared` or `mode: strict`");
          }
        } else {
          read_slots(in, name, value, ours.slots);
        }
      });
    }
  }
  return ours;
}

// As YAML 1.1 reads a plain text, which the reference does with metadata.
std::optional<bool> yaml_boolean(std::string_view text) {
  constexpr std::array<std::string_view, 11> kTrue{"y",    "Y",    "yes", "Yes", "YES", "true",
                                                   "True", "TRUE", "on",  "On",  "ON"};
  constexpr std::array<std::string_view, 11> kFalse{"n",     "N",     "no",  "No",  "NO", "false",
                                                    "False", "FALSE", "off", "Off", "OFF"};
  const bool yes = std::find(kTrue.begin(), kTrue.end(), text) != kTrue.end();
  const bool no = std::find(kFalse.begin(), kFalse.end(), text) != kFalse.end();
  return yes || no ? std::optional(yes) : std::nullopt;
}

// Nullopt when it is nested too deeply, or has more values than `room`, which is counted down.
std::optional<nlohmann::json> json_of(const YamlNode& node, std::size_t depth, std::size_t& room) {
  if (depth > kDepthMax || room == 0) {
    return std::nullopt;
  }
  --room;
  if (node.is_text()) {
    const bool plain = node.kind() == YamlNode::Kind::kPlain;
    const auto number = plain ? base::read_number(node.text()) : std::nullopt;
    if (const auto flag = plain ? yaml_boolean(node.text()) : std::nullopt) {
      return nlohmann::json(*flag);
    }
    if (!number) {
      return nlohmann::json(as_utf8(node.text()));
    }
    const bool whole = *number == std::floor(*number) && std::abs(*number) < 1e15;
    return whole ? nlohmann::json(static_cast<std::int64_t>(*number)) : nlohmann::json(*number);
  }
  nlohmann::json all = node.is_map()    ? nlohmann::json::object()
                       : node.is_list() ? nlohmann::json::array()
                                        : nlohmann::json();
  for (std::size_t i = 0; i < node.entries().size() + node.items().size(); ++i) {
    auto value =
        json_of(node.is_map() ? node.entries()[i].value : node.items()[i], depth + 1, room);
    if (!value) {
      return std::nullopt;
    }
    if (node.is_map()) {
      all[as_utf8(node.entries()[i].key.text())] = *std::move(value);
    } else {
      all.push_back(*std::move(value));
    }
  }
  return all;
}

std::string level_name(const std::string& key, const std::string& value) {
  return value.empty() ? key : key + "_" + value;
}

// ---- the tree ----

class RulesReader {
 public:
  explicit RulesReader(const RulesOptions& options) : options_(options) {}

  base::Status read(const RulesFile& file) {
    const auto tree = api::parse_yaml(file.text, file.name, {});
    if (!tree) {
      return tree.error();
    }
    in_ = {};
    for (const YamlNode& root : tree->documents) {
      read_document(root, tree->documents.size() > 1 ? "file or document" : "file");
    }
    return in_.mistakes().count() > 0 ? in_.mistakes().error(file.name) : base::ok();
  }
  [[nodiscard]] Rules take() { return std::move(rules_); }

 private:
  // What a rule says besides its place in the tree.
  struct RuleBody {
    std::unique_ptr<RuleLimit> limit;
    Metadata ours;
    std::shared_ptr<const nlohmann::json> metadata;
    const YamlNode* below = nullptr;
    bool shadow = false;
    bool quota = false;
  };

  // `unit` is what has one domain, for messages.
  void read_document(const YamlNode& root, const std::string& unit) {
    static const std::vector<std::string> kKnown{"domain", "descriptors"};
    domain_.clear();
    const YamlNode* list = nullptr;
    const bool valid =
        in_.fields(root, kKnown, [&](const std::string& name, const YamlNode& value) {
          if (name == "domain") {
            domain_ = in_.text(value, "a domain");
          } else {
            list = &value;
          }
        });
    if (domain_.empty() && valid) {
      in_.fail(root, "expected `domain: NAME`, as Envoy's filter names it");
    } else if (!domain_.empty() && rules_.has_domain(domain_) && !options_.merge_domains) {
      in_.fail(root, "another " + unit + " has the same domain '" + domain_ + "'");
    } else {
      read_list(list, rules_.domain(domain_), {});
    }
  }

  void read_list(const YamlNode* list, Rule& above, const Path& path) {
    if (list != nullptr) {
      in_.items(*list, [&](const YamlNode& item) { read_rule(item, above, path); });
    }
  }

  void read_rule(const YamlNode& node, Rule& above, Path path) {
    auto rule = std::make_unique<Rule>();
    path_bytes_ += domain_.size();
    for (const auto& [key, value] : path) {
      path_bytes_ += key.size() + value.size();
    }
    if (path.size() >= kDepthMax || ++count_ > kRulesMax || path_bytes_ > kPathBytesMax) {
      in_.stop(node, path_bytes_ > kPathBytesMax
                         ? "expected shorter names above so many descriptors"
                         : "expected at most 32 levels and 100000 descriptors");
      return;
    }
    const std::size_t before = in_.mistakes().count();
    RuleBody said = read_fields(node, *rule);
    if (in_.mistakes().count() == before) {
      check(node, *rule, above);
    }
    // The rules below one with a mistake are read only for their own mistakes.
    const bool valid = in_.mistakes().count() == before;
    path.emplace_back(rule->key, rule->value);
    const std::size_t open_above = open_.size();
    if (rule->is_open()) {
      open_.push_back(rule->key);
    }
    together_ += rule->together ? 1 : 0;
    said.ours.charges = said.ours.charges || is_named_as_charged(path);
    rule->charged_after = said.ours.charges;
    rule->burst = said.ours.burst;
    if (!said.limit && said.ours.slots.any()) {
      said.limit = std::make_unique<RuleLimit>();
    }
    if (said.limit && valid) {
      rule->limit = &keep(node, said, path);
    }
    if (valid && said.ours.terms.any() && (rule->limit == nullptr || !rule->limit->spec)) {
      in_.fail(node, misplaced_terms_error());
    }
    read_list(said.below, *rule, path);
    open_.resize(open_above);
    together_ -= rule->together ? 1 : 0;
    if (valid) {
      above.add(std::move(rule));
    }
  }

  RuleBody read_fields(const YamlNode& node, Rule& rule) {
    static const std::vector<std::string> kKnown{
        "key",        "value",           "rate_limit",      "descriptors",     "shadow_mode",
        "quota_mode", "detailed_metric", "value_to_metric", "share_threshold", "metadata"};
    RuleBody said;
    in_.fields(node, kKnown, [&](const std::string& name, const YamlNode& value) {
      if (name == "key") {
        rule.key = in_.text(value, "a key");
      } else if (name == "value") {
        rule.value = in_.text(value, "a value");
      } else if (name == "rate_limit") {
        said.limit = value.is_nothing() ? nullptr : read_limit(in_, value);
      } else if (name == "descriptors") {
        said.below = &value;
      } else if (name == "metadata") {
        said.ours = read_metadata(in_, value);
        said.metadata = options_.keep_metadata && value.is_map() ? whole_metadata(value) : nullptr;
      } else {
        // Those of metrics change nothing: labels are the rule's in any case.
        const bool on = in_.flag(value);
        said.shadow = said.shadow || (on && name == "shadow_mode");
        said.quota = said.quota || (on && name == "quota_mode");
        rule.together = rule.together || (on && name == "share_threshold");
      }
    });
    return said;
  }

  std::shared_ptr<const nlohmann::json> whole_metadata(const YamlNode& node) {
    auto all = json_of(node, 0, metadata_room_);
    if (!all) {
      in_.stop(node, "metadata: expected at most 32 levels, and a million values in all rules");
      return nullptr;
    }
    if (const auto ours = all->find("brigade"); ours != all->end() && ours->is_object()) {
      for (const char* field : {"plans", "keys", "match"}) {
        ours->erase(field);  // too large for every response, and about other clients
      }
    }
    return std::make_shared<const nlohmann::json>(*std::move(all));
  }

  [[nodiscard]] bool is_named_as_charged(const Path& path) const {
    if (options_.charge_after.empty()) {
      return false;
    }
    std::string name = domain_;
    for (const auto& [key, value] : path) {
      name += '.' + level_name(key, value);
    }
    return std::any_of(options_.charge_after.begin(), options_.charge_after.end(),
                       [&](const std::string& names) { return fits(names, name); });
  }

  void check(const YamlNode& node, Rule& rule, const Rule& above) {
    const bool pattern = rule.value.find('*') != std::string::npos;
    rule.values = pattern              ? Rule::Values::kPattern
                  : rule.value.empty() ? Rule::Values::kAll
                                       : Rule::Values::kOne;
    if (rule.key.empty()) {
      in_.fail(node, "expected `key: NAME`, as Envoy's descriptor names it");
    } else if (above.has(rule.key, rule.value)) {
      in_.fail(node, "another descriptor of this list has the same key '" + rule.key +
                         "' and value '" + rule.value + "'");
    } else if (rule.together && !pattern) {
      in_.fail(node, "share_threshold: expected only with `*` in the value");
    }
  }

  RuleLimit& keep(const YamlNode& node, RuleBody& said, const Path& path) {
    // Another limit than the same rule without `share_threshold`: nodes with the old files go on
    // to ask for that one.
    Path named = path;
    named.back().second += together_ > 0 ? "=" : "";
    said.limit->name = limit_name(domain_, named);
    RuleLimit& limit = rules_.add_limit(std::move(said.limit));
    limit.domain = domain_;
    limit.open_keys = open_;
    limit.shadow = said.shadow;
    limit.quota = said.quota || options_.quota;
    limit.metadata = said.metadata;
    for (const auto& [key, value] : path) {
      limit.path.push_back(level_name(key, value));
    }
    const auto period = period_of(limit.limit.unit, limit.limit.multiplier);
    const bool lacks_rate = limit.limit.unit == Unit::kUnknown && said.ours.slots.any();
    const bool needs_rate = said.ours.slots.in_flight == 0 && !said.ours.slots.adapt.per_node;
    if (lacks_rate && (limit.unlimited || said.ours.burst || needs_rate)) {
      in_.fail(node,
               "expected a `rate_limit` with a unit, or `in_flight` or `adapt.per` without `burst` "
               "and `unlimited`");
    } else if (lacks_rate && said.ours.slots.in_flight == 0 && !open_.empty()) {
      in_.fail(node,
               "adapt: expected a `rate_limit`, or a `value` at each level: a rule that only "
               "protects servers has no keys");
    } else if (!limit.unlimited && !period && !lacks_rate) {
      in_.fail(node, "unit_multiplier: expected at most a hundred years");
    } else if (lacks_rate || (period && limit.limit.requests_per_unit > 0)) {
      declare(node, said, period, limit);
    }
    return limit;
  }

  // `period`: nullopt for a rule without a rate.
  void declare(const YamlNode& node, const RuleBody& said, std::optional<base::Duration> period,
               RuleLimit& limit) {
    const auto requests = base::Tokens::whole(limit.limit.requests_per_unit);
    bucket::LimitSpec& spec = limit.spec.emplace();
    spec.name = limit.name;
    spec.burst = said.ours.burst ? base::Tokens::whole(*said.ours.burst) : requests;
    spec.charges = said.ours.charges;
    spec.sliding = said.ours.sliding;
    spec.mode = said.ours.mode.value_or(bucket::default_mode(spec));  // for read_rule_terms
    if (!said.ours.burst && !said.ours.steady && !said.ours.slots.adapts) {
      spec.window = window_of(limit.limit);
    }
    if (period) {
      spec.set_rate({.amount = requests, .period = *period});
    }
    spec.per_key = !open_.empty();
    spec.shadow = limit.shadow || limit.quota || options_.shadow;  // quota never refuses by itself
    const api::Mistakes of_terms = read_rule_terms(said.ours.terms, open_, spec);
    if (of_terms.count() > 0) {
      in_.fail(of_terms);
      return;
    }
    auto applied = said.ours.slots.apply_to(spec);
    spec.mode = said.ours.mode.value_or(bucket::default_mode(spec));
    const auto meaningful = said.ours.mode ? bucket::meaningful : bucket::meaningful_keys;
    applied = applied ? meaningful(spec) : applied;
    if (const auto status = applied ? bucket::validate(spec) : applied; !status) {
      in_.fail(node, status.error().message);
    } else if (++kept_ > kLimitsMax) {
      in_.stop(node, "expected at most 10000 limits");
    }
  }

  const RulesOptions& options_;
  FieldReader in_;
  Rules rules_;
  std::string domain_;
  std::vector<std::string> open_;  // keys of the levels down to here with a bucket for each value
  std::size_t together_ = 0;       // levels with one for all values that fit
  std::size_t count_ = 0;
  std::size_t path_bytes_ = 0;
  std::size_t kept_ = 0;
  std::size_t metadata_room_ = kMetadataValuesMax;
};

}  // namespace

base::Result<Rules> read_rules(std::span<const RulesFile> files, const RulesOptions& options) {
  RulesReader reader(options);
  std::string mistakes;
  for (std::size_t i = 0, wrong = 0; i < files.size() && wrong < kWrongFilesMax; ++i) {
    if (const auto status = reader.read(files[i]); !status) {
      mistakes.append(wrong++ == 0 ? "" : "\n").append(status.error().message);
    }
  }
  if (!mistakes.empty()) {
    return Error{mistakes};
  }
  return reader.take();
}

}  // namespace brigade::envoy
