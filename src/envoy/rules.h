// Which limit a descriptor of Envoy's means: the rules of the reference's configuration files as a
// tree (https://github.com/envoyproxy/ratelimit#configuration).
#pragma once

#include <cstddef>
#include <cstdint>
#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <set>
#include <span>
#include <string>
#include <string_view>
#include <unordered_map>
#include <utility>
#include <vector>

#include <nlohmann/json_fwd.hpp>

#include "api/limit_names.h"
#include "base/time.h"
#include "bucket/limit_spec.h"
#include "envoy/messages.h"

namespace brigade::envoy {

// So many units; a month has 30 days, a year 365. Nullopt for no unit, none of them, and more than
// a hundred years.
std::optional<base::Duration> period_of(Unit unit, std::uint32_t multiplier);
// Quotas of a day and longer are those of the calendar, as in the reference.
bucket::Window window_of(const CurrentLimit& limit);

// What a rule says of the requests that it is for.
struct RuleLimit {
  std::size_t index = 0;  // among Rules::limits()
  std::string name;       // limit_name(), also where there is no `spec`
  std::string domain;
  std::vector<std::string> path;  // "key" or "key_value" of each level, as the reference counts it
  std::vector<std::string> open_keys;  // of the levels whose values make up a bucket's key
  bool unlimited = false;
  CurrentLimit limit;  // as it is told to clients
  std::vector<std::string> replaces;
  bool shadow = false;
  bool quota = false;
  std::shared_ptr<const nlohmann::json> metadata;  // with RulesOptions::keep_metadata; may be null
  // The limit that Brigade keeps for it; nullopt when there is nothing to count: it is unlimited,
  // or refuses everything.
  std::optional<bucket::LimitSpec> spec;

  [[nodiscard]] bool refuses_all() const { return !unlimited && !spec; }
  // Domain and path, as GET /rlconfig begins its line.
  [[nodiscard]] std::string full_name() const;
};

// Bounds the work that one request causes in patterns. A step is about one byte that is compared.
class MatchBudget {
 public:
  // False once they are too many: then the match that asked for them does not count.
  bool take(std::size_t steps) {
    taken_ += steps;
    return !is_exceeded();
  }
  [[nodiscard]] std::size_t taken() const { return taken_; }
  [[nodiscard]] bool is_exceeded() const { return taken_ > kSteps; }

 private:
  static constexpr std::size_t kSteps = std::size_t{16} << 20U;
  std::size_t taken_ = 0;
};

// One descriptor of the files, and those below it.
struct Rule {
  // The values that it is for: exactly `value`, those that fit it as a pattern, or all.
  enum class Values : std::uint8_t { kOne, kPattern, kAll };

  std::string key;
  std::string value;
  Values values = Values::kAll;
  bool together = false;  // a pattern's values share one limit
  const RuleLimit* limit = nullptr;
  // These hold for limits that Envoy sends along, too, even where the rule has none of its own.
  bool charged_after = false;  // hits are known after the response
  std::optional<std::uint32_t> burst;
  std::vector<std::unique_ptr<Rule>> below;

  // The rule below this one that such an entry leads to.
  [[nodiscard]] const Rule* find(const Entry& entry, MatchBudget& budget) const;
  // Requires: no rule below this one is for the same key and value.
  void add(std::unique_ptr<Rule> rule);
  [[nodiscard]] bool has(std::string_view other_key, std::string_view other_value) const;
  // Whether each value has a bucket of its own.
  [[nodiscard]] bool is_open() const { return values != Values::kOne && !together; }

 private:
  // The first in the file that fits.
  [[nodiscard]] const Rule* find_pattern(const Entry& entry, MatchBudget& budget) const;

  using Name = std::pair<std::string_view, std::string_view>;  // views into `below`
  std::map<Name, const Rule*> named_;                          // kAll under an empty value
  // Ascending positions in `below`, by the key and by what the pattern has before its first star.
  std::map<Name, std::vector<std::size_t>> patterns_;
  std::set<std::size_t> head_sizes_;  // of those beginnings
};

class Rules {
 public:
  struct Match {
    const Rule* rule = nullptr;        // null: no rule is for it
    const RuleLimit* limit = nullptr;  // null: or that rule has no limit
    std::string key;                   // of the bucket; empty when the limit has only one
  };

  [[nodiscard]] bool has_domain(std::string_view domain) const { return domains_.contains(domain); }
  [[nodiscard]] Match match(std::string_view domain, std::span<const Entry> entries,
                            MatchBudget& budget) const;
  // The same for entries in any order: the first one, by the alphabet, in which some limit is for
  // them.
  [[nodiscard]] Match match_any_order(std::string_view domain, std::span<const Entry> entries,
                                      MatchBudget& budget) const;
  [[nodiscard]] std::span<const std::unique_ptr<RuleLimit>> limits() const { return limits_; }
  [[nodiscard]] bool has_domains() const { return !domains_.empty(); }
  // By RuleLimit::name; null when there is none.
  [[nodiscard]] const RuleLimit* find_limit(std::string_view name) const;
  // What Brigade has to keep for them.
  [[nodiscard]] std::vector<bucket::LimitSpec> specs() const;
  // One line for each limit, for people.
  [[nodiscard]] std::string text() const;

  // Begins a domain, or goes on with it.
  Rule& domain(const std::string& name) { return domains_[name]; }
  // Requires: it has its name.
  RuleLimit& add_limit(std::unique_ptr<RuleLimit> limit);

 private:
  std::map<std::string, Rule, std::less<>> domains_;
  std::vector<std::unique_ptr<RuleLimit>> limits_;
  std::unordered_map<std::string_view, const RuleLimit*> by_name_;  // views into `limits_`
};

// How the names of limits that rules have begin.
constexpr std::string_view kLimitNames = api::kEnvoyLimitPrefix;

// The name of the limit that Brigade keeps for a rule: readable, and another one for other rules.
// Each part is a key and its value.
std::string limit_name(std::string_view domain,
                       std::span<const std::pair<std::string, std::string>> path);

// Whether `text` fits `pattern`, in which each '*' stands for any characters, also none.
bool fits(std::string_view pattern, std::string_view text);

// One text for several: other texts never give the same one.
std::string joined(std::span<const std::string_view> texts);

}  // namespace brigade::envoy
