#include "envoy/rules_files.h"

#include <algorithm>
#include <array>
#include <cctype>
#include <cmath>
#include <functional>
#include <optional>
#include <utility>

#include <nlohmann/json.hpp>
#include <yaml-cpp/yaml.h>

#include "api/config/yaml_error.h"
#include "base/did_you_mean.h"
#include "base/number.h"
#include "envoy/utf8.h"

namespace brigade::envoy {
namespace {

using base::Error;
using Path = std::vector<std::pair<std::string, std::string>>;  // keys and values down to a rule

// Anchors of YAML can make much of a short file, without end even.
constexpr std::size_t kDepthMax = 32;
constexpr std::size_t kMergesMax = 200'000;
constexpr std::size_t kMergeDepthMax = 16;
constexpr std::size_t kRulesMax = 100'000;
constexpr std::size_t kMetadataValuesMax = 1'000'000;  // of all rules
constexpr std::size_t kLimitsMax = 10'000;             // as many as a cluster keeps

constexpr std::array<std::pair<std::string_view, Unit>, 7> kUnits{{{"second", Unit::kSecond},
                                                                   {"minute", Unit::kMinute},
                                                                   {"hour", Unit::kHour},
                                                                   {"day", Unit::kDay},
                                                                   {"week", Unit::kWeek},
                                                                   {"month", Unit::kMonth},
                                                                   {"year", Unit::kYear}}};

struct Mistake {
  int line = 1;
  std::string what;
};

std::string shown(const YAML::Node& node) {
  constexpr std::size_t kShown = 40;
  if (node.IsSequence()) {
    return "a list";
  }
  if (node.IsMap()) {
    return "fields";
  }
  const std::string text = node.IsScalar() ? node.Scalar() : std::string();
  return text.empty() ? "nothing" : "'" + text.substr(0, kShown) + "'";
}

// Reads fields of any kind; the first thing that is wrong is kept, and nothing is read after it.
class FieldReader {
 public:
  [[nodiscard]] const std::optional<Mistake>& mistake() const { return mistake_; }

  void fail(const YAML::Node& at, std::string what) {
    if (!mistake_) {
      mistake_ = Mistake{.line = std::max(0, at.Mark().line) + 1, .what = std::move(what)};
    }
  }
  void expected(const YAML::Node& at, const std::string& what) {
    fail(at, "expected " + what + ", got " + shown(at));
  }

  std::string text(const YAML::Node& node, const char* what) {
    if (!node.IsNull() && !node.IsScalar()) {
      expected(node, what);
    }
    return node.IsScalar() ? node.Scalar() : std::string();
  }
  bool flag(const YAML::Node& node) {
    bool value = false;
    if (!node.IsNull() && !YAML::convert<bool>::decode(node, value)) {
      expected(node, "true or false");
    }
    return value;
  }
  std::uint32_t count(const YAML::Node& node, std::uint32_t least) {
    constexpr double kMost = 4'294'967'295.0;
    const auto value = base::read_number(text(node, "a whole number"));
    if (!value || *value != std::floor(*value) || *value < least || *value > kMost) {
      expected(node, "a whole number from " + std::to_string(least) + " to 4294967295");
      return least;
    }
    return static_cast<std::uint32_t>(*value);
  }

  // Calls `read(name, value)` for each field; the names must be among `known`, each once.
  using Read = std::function<void(const std::string& name, const YAML::Node& value)>;
  void fields(const YAML::Node& map, std::span<const std::string> known, const Read& read) {
    if (!map.IsMap()) {
      expected(map, "fields such as `" + known.front() + ": ...`");
      return;
    }
    std::vector<std::string> seen;
    std::vector<YAML::Node> merged;
    for (const auto& entry : map) {
      const std::string name = entry.first.IsScalar() ? entry.first.Scalar() : std::string();
      if (name == "<<") {
        merged.push_back(entry.second);
        continue;
      }
      if (std::find(known.begin(), known.end(), name) == known.end()) {
        fail(entry.first, unknown(name, known));
      } else if (std::find(seen.begin(), seen.end(), name) != seen.end()) {
        fail(entry.first, "'" + name + "' is given twice");
      }
      if (mistake_) {
        return;
      }
      seen.push_back(name);
      read(name, entry.second);
    }
    for (const YAML::Node& other : merged) {
      merge(other, known, seen, read);
    }
  }
  // `<<: *other`, or a list of such (YAML 1.1): what is said already wins.
  void merge(const YAML::Node& from, std::span<const std::string> known,
             std::vector<std::string>& seen, const Read& read) {
    if (mistake_ || ++merges_ > kMergesMax || depth_ >= kMergeDepthMax) {
      fail(from, "expected fewer merge keys, and none that names itself");
      return;
    }
    ++depth_;
    merge_fields(from, known, seen, read);
    --depth_;
  }
  void merge_fields(const YAML::Node& from, std::span<const std::string> known,
                    std::vector<std::string>& seen, const Read& read) {
    if (from.IsSequence()) {
      items(from, [&](const YAML::Node& one) { merge(one, known, seen, read); });
      return;
    }
    std::vector<std::string> before = seen;
    fields(from, known, [&](const std::string& name, const YAML::Node& value) {
      if (std::find(before.begin(), before.end(), name) == before.end()) {
        before.push_back(name);
        seen.push_back(name);
        read(name, value);
      }
    });
  }
  template <class ReadItem>
  void items(const YAML::Node& list, const ReadItem& read) {
    if (list.IsNull()) {
      return;
    }
    if (!list.IsSequence()) {
      expected(list, "a list");
      return;
    }
    for (const YAML::Node& item : list) {
      if (mistake_) {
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

  std::optional<Mistake> mistake_;
  std::size_t merges_ = 0;
  std::size_t depth_ = 0;  // of merge keys within others
};

// ---- a rule's limit ----

void read_replaces(FieldReader& in, const YAML::Node& list, RuleLimit& limit) {
  static const std::vector<std::string> kKnown{"name"};
  in.items(list, [&](const YAML::Node& item) {
    std::string name;
    in.fields(item, kKnown, [&](const std::string&, const YAML::Node& value) {
      name = in.text(value, "a limit's name");
    });
    if (name.empty()) {
      in.fail(item, "replaces: expected `name:` and the name of another limit");
    }
    limit.replaces.push_back(std::move(name));
  });
}

Unit read_unit(FieldReader& in, const YAML::Node& node) {
  std::string word = in.text(node, "a unit");
  std::transform(word.begin(), word.end(), word.begin(),
                 [](unsigned char c) { return static_cast<char>(std::tolower(c)); });
  for (const auto& [name, unit] : kUnits) {
    if (name == word) {
      return unit;
    }
  }
  in.expected(node, "second, minute, hour, day, week, month or year");
  return Unit::kUnknown;
}

std::unique_ptr<RuleLimit> read_limit(FieldReader& in, const YAML::Node& node) {
  static const std::vector<std::string> kKnown{"requests_per_unit", "unit",     "unit_multiplier",
                                               "unlimited",         "replaces", "name"};
  auto limit = std::make_unique<RuleLimit>();
  in.fields(node, kKnown, [&](const std::string& name, const YAML::Node& value) {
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
};

// Quotas of a day and longer are those of the calendar, as in the reference.
bucket::Window window_of(const CurrentLimit& limit) {
  switch (limit.multiplier == 1 ? limit.unit : Unit::kUnknown) {
    case Unit::kDay:
      return bucket::Window::kDay;
    case Unit::kWeek:
      return bucket::Window::kWeek;
    case Unit::kMonth:
      return bucket::Window::kMonth;
    case Unit::kYear:
      return bucket::Window::kYear;
    default:
      return bucket::Window::kNone;
  }
}

// `metadata` may hold anything; what is under `brigade` is ours.
Metadata read_metadata(FieldReader& in, const YAML::Node& node) {
  static const std::vector<std::string> kKnown{"burst", "charge", "window"};
  Metadata ours;
  if (!node.IsMap()) {
    if (!node.IsNull()) {
      in.expected(node, "fields");
    }
    return ours;
  }
  for (const auto& entry : node) {
    if (entry.first.IsScalar() && entry.first.Scalar() == "brigade") {
      in.fields(entry.second, kKnown, [&](const std::string& name, const YAML::Node& value) {
        if (name == "burst") {
          ours.burst = in.count(value, 1);
          return;
        }
        const std::string only = name == "charge" ? "after" : "none";
        (name == "charge" ? ours.charges : ours.steady) = true;
        if (in.text(value, "a word") != only) {
          in.expected(value, std::string("`").append(name).append(": ").append(only).append("`"));
        }
      });
    }
  }
  return ours;
}

// Nullopt when it is nested too deeply, or has more values than `room`, which is counted down.
std::optional<nlohmann::json> json_of(const YAML::Node& node, std::size_t depth,
                                      std::size_t& room) {
  if (depth > kDepthMax || room == 0) {
    return std::nullopt;
  }
  --room;
  if (node.IsScalar()) {
    const bool plain = node.Tag() == "?";  // not in quotes
    const auto number = plain ? base::read_number(node.Scalar()) : std::nullopt;
    if (bool flag = false; plain && YAML::convert<bool>::decode(node, flag)) {
      return nlohmann::json(flag);
    }
    if (!number) {
      return nlohmann::json(as_utf8(node.Scalar()));
    }
    const bool whole = *number == std::floor(*number) && std::abs(*number) < 1e15;
    return whole ? nlohmann::json(static_cast<std::int64_t>(*number)) : nlohmann::json(*number);
  }
  nlohmann::json all = node.IsMap()        ? nlohmann::json::object()
                       : node.IsSequence() ? nlohmann::json::array()
                                           : nlohmann::json();
  for (const auto& item : node) {
    auto value = json_of(node.IsMap() ? item.second : YAML::Node(item), depth + 1, room);
    if (!value) {
      return std::nullopt;
    }
    if (node.IsMap()) {
      all[as_utf8(item.first.Scalar())] = *std::move(value);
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

  void read(const YAML::Node& root) {
    static const std::vector<std::string> kKnown{"domain", "descriptors"};
    domain_.clear();
    YAML::Node list;
    in_.fields(root, kKnown, [&](const std::string& name, const YAML::Node& value) {
      if (name == "domain") {
        domain_ = in_.text(value, "a domain");
      } else {
        list.reset(value);
      }
    });
    if (domain_.empty()) {
      in_.fail(root, "expected `domain: NAME`, as Envoy's filter names it");
    } else if (rules_.has_domain(domain_) && !options_.merge_domains) {
      in_.fail(root, "another file has the same domain '" + domain_ + "'");
    } else {
      read_list(list, rules_.domain(domain_), {});
    }
  }
  [[nodiscard]] const std::optional<Mistake>& mistake() const { return in_.mistake(); }
  [[nodiscard]] Rules take() { return std::move(rules_); }

 private:
  // What a rule says besides its place in the tree.
  struct RuleBody {
    std::unique_ptr<RuleLimit> limit;
    Metadata ours;
    std::shared_ptr<const nlohmann::json> metadata;
    YAML::Node below;
    bool shadow = false;
    bool quota = false;
  };

  void read_list(const YAML::Node& list, Rule& above, const Path& path) {
    in_.items(list, [&](const YAML::Node& item) { read_rule(item, above, path); });
  }

  void read_rule(const YAML::Node& node, Rule& above, Path path) {
    auto rule = std::make_unique<Rule>();
    RuleBody said = read_fields(node, *rule);
    check(node, *rule, above, path.size());
    if (in_.mistake()) {
      return;
    }
    path.emplace_back(rule->key, rule->value);
    const std::size_t open_above = open_.size();
    if (rule->is_open()) {
      open_.push_back(rule->key);
    }
    together_ += rule->together ? 1 : 0;
    said.ours.charges = said.ours.charges || is_named_as_charged(path);
    rule->charged_after = said.ours.charges;
    rule->burst = said.ours.burst;
    if (said.limit) {
      rule->limit = &keep(node, said, path);
    }
    read_list(said.below, *rule, path);
    open_.resize(open_above);
    together_ -= rule->together ? 1 : 0;
    above.add(std::move(rule));
  }

  RuleBody read_fields(const YAML::Node& node, Rule& rule) {
    static const std::vector<std::string> kKnown{
        "key",        "value",           "rate_limit",      "descriptors",     "shadow_mode",
        "quota_mode", "detailed_metric", "value_to_metric", "share_threshold", "metadata"};
    RuleBody said;
    in_.fields(node, kKnown, [&](const std::string& name, const YAML::Node& value) {
      if (name == "key") {
        rule.key = in_.text(value, "a key");
      } else if (name == "value") {
        rule.value = in_.text(value, "a value");
      } else if (name == "rate_limit") {
        said.limit = value.IsNull() ? nullptr : read_limit(in_, value);
      } else if (name == "descriptors") {
        said.below.reset(value);
      } else if (name == "metadata") {
        said.ours = read_metadata(in_, value);
        said.metadata = options_.keep_metadata && value.IsMap() ? whole_metadata(value) : nullptr;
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

  std::shared_ptr<const nlohmann::json> whole_metadata(const YAML::Node& node) {
    auto all = json_of(node, 0, metadata_room_);
    if (!all) {
      in_.fail(node, "metadata: expected at most 32 levels, and a million values in all rules");
      return nullptr;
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

  void check(const YAML::Node& node, Rule& rule, const Rule& above, std::size_t depth) {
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
    } else if (depth >= kDepthMax || ++count_ > kRulesMax) {
      in_.fail(node, "expected at most 32 levels and 100000 descriptors");
    }
  }

  RuleLimit& keep(const YAML::Node& node, RuleBody& said, const Path& path) {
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
    if (!limit.unlimited && !period) {
      in_.fail(node, "unit_multiplier: expected at most a hundred years");
    }
    if (limit.unlimited || limit.limit.requests_per_unit == 0 || !period) {
      return limit;
    }
    const auto requests = base::Tokens::whole(limit.limit.requests_per_unit);
    bucket::LimitSpec& spec = limit.spec.emplace();
    spec.name = limit.name;
    spec.burst = said.ours.burst ? base::Tokens::whole(*said.ours.burst) : requests;
    spec.charges = said.ours.charges;
    if (!said.ours.burst && !said.ours.steady) {
      spec.window = window_of(limit.limit);
    }
    spec.set_rate({.amount = requests, .period = *period});
    spec.per_key = !open_.empty();
    // What is quota never refuses by itself.
    spec.shadow = limit.shadow || limit.quota || options_.shadow;
    if (const auto status = bucket::validate(spec); !status) {
      in_.fail(node, status.error().message);
    } else if (++kept_ > kLimitsMax) {
      in_.fail(node, "expected at most 10000 limits");
    }
    return limit;
  }

  const RulesOptions& options_;
  FieldReader in_;
  Rules rules_;
  std::string domain_;
  std::vector<std::string> open_;  // keys of the levels down to here with a bucket for each value
  std::size_t together_ = 0;       // levels with one for all values that fit
  std::size_t count_ = 0;
  std::size_t kept_ = 0;
  std::size_t metadata_room_ = kMetadataValuesMax;
};

}  // namespace

// yaml-cpp's exceptions end here.
base::Result<Rules> read_rules(std::span<const RulesFile> files, const RulesOptions& options) {
  RulesReader reader(options);
  for (const RulesFile& file : files) {
    try {
      reader.read(YAML::Load(file.text));
    } catch (const YAML::Exception& error) {
      return Error{api::yaml_error(file.name, file.text, error.msg, error.mark.line)};
    }
    if (const auto& mistake = reader.mistake()) {
      return Error{file.name + ":" + std::to_string(mistake->line) + ": " + mistake->what};
    }
  }
  return reader.take();
}

}  // namespace brigade::envoy
