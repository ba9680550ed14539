#include "envoy/rules.h"

#include <algorithm>
#include <array>
#include <cstring>

#include "base/hex.h"
#include "base/key_hash.h"

namespace brigade::envoy {
namespace {

constexpr std::size_t kNameMax = 128;  // of a limit
constexpr std::uint64_t kNameSeed = 0x656e766f79;
// What a MatchBudget is charged beside the bytes.
constexpr std::size_t kLookUpSteps = 128;
constexpr std::size_t kPatternSteps = 16;

// What a part of a limit's name may be made of, so that the parts can be told apart.
bool is_plain(char c) {
  return (c >= 'a' && c <= 'z') || (c >= 'A' && c <= 'Z') || (c >= '0' && c <= '9') || c == '_' ||
         c == '-' || c == '.';
}

}  // namespace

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

std::optional<base::Duration> period_of(Unit unit, std::uint32_t multiplier) {
  constexpr std::array<std::int64_t, 8> kSeconds{0,      1,         60,         3600,
                                                 86'400, 2'592'000, 31'536'000, 604'800};
  constexpr std::int64_t kMost = 100 * kSeconds[static_cast<std::size_t>(Unit::kYear)];
  const std::int64_t length = kSeconds.at(static_cast<std::size_t>(unit));
  if (length == 0 || multiplier == 0 || multiplier > kMost / length) {
    return std::nullopt;
  }
  return base::seconds(length * multiplier);
}

// Only the pieces between two stars are searched for, each at its first place.
bool fits(std::string_view pattern, std::string_view text) {
  const std::size_t first = pattern.find('*');
  if (first == std::string_view::npos) {
    return pattern == text;
  }
  const std::size_t last = pattern.rfind('*');
  const std::string_view tail = pattern.substr(last + 1);
  if (text.size() < first + tail.size() || !text.starts_with(pattern.substr(0, first)) ||
      !text.ends_with(tail)) {
    return false;
  }
  text = text.substr(first, text.size() - first - tail.size());
  for (std::size_t at = first + 1; at < last;) {
    const std::size_t size = pattern.find('*', at) - at;
    if (size > 0) {
      // Unlike string_view::find, memmem takes linear time.
      const void* const found =
          text.empty() ? nullptr : memmem(text.data(), text.size(), &pattern[at], size);
      if (found == nullptr) {
        return false;
      }
      text.remove_prefix(static_cast<std::size_t>(static_cast<const char*>(found) - text.data()) +
                         size);
    }
    at += size + 1;
  }
  return true;
}

std::string joined(std::span<const std::string_view> texts) {
  std::string all;
  for (const std::string_view text : texts) {
    all += std::to_string(text.size());
    all += ':';
    all += text;
  }
  return all;
}

std::string limit_name(std::string_view domain,
                       std::span<const std::pair<std::string, std::string>> path) {
  std::string name(kLimitNames.substr(0, kLimitNames.size() - 1));
  std::vector<std::string_view> parts{domain};
  bool exact = true;
  const auto add = [&](char before, std::string_view part) {
    name += before;
    for (const char c : part) {
      const bool plain = is_plain(c);
      exact = exact && plain;
      name += plain || c == '/' || c == ':' ? c : '_';
    }
  };
  add('/', domain);
  for (const auto& [key, value] : path) {
    add('/', key);
    if (!value.empty()) {
      add(':', value);
    }
    parts.insert(parts.end(), {key, value});
  }
  if (exact && name.size() <= kNameMax) {
    return name;
  }
  const std::string mark = "." + base::hex(base::hash_key(joined(parts), kNameSeed).low, 12);
  return name.substr(0, kNameMax - mark.size()) + mark;
}

// ---- the tree ----

bool Rule::has(std::string_view other_key, std::string_view other_value) const {
  return named_.contains({other_key, other_value});
}

void Rule::add(std::unique_ptr<Rule> rule) {
  const Rule* const added = below.emplace_back(std::move(rule)).get();
  if (added->values == Values::kPattern) {
    const std::string_view pattern = added->value;
    const std::string_view head = pattern.substr(0, pattern.find('*'));
    patterns_[Name(added->key, head)].push_back(below.size() - 1);
    head_sizes_.insert(head.size());
  }
  named_.emplace(Name(added->key, added->value), added);
}

const Rule* Rule::find_pattern(const Entry& entry, MatchBudget& budget) const {
  std::size_t first = below.size();
  for (const std::size_t size : head_sizes_) {
    if (size > entry.value.size() || !budget.take(kLookUpSteps + size)) {
      break;
    }
    const auto found = patterns_.find({entry.key, entry.value.substr(0, size)});
    if (found == patterns_.end()) {
      continue;
    }
    for (const std::size_t index : found->second) {
      const std::string_view pattern = below[index]->value;
      const std::size_t searched = pattern.rfind('*') > size ? entry.value.size() : 0;
      if (index > first || !budget.take(kPatternSteps + pattern.size() + searched)) {
        break;
      }
      first = fits(pattern, entry.value) ? index : first;
    }
  }
  return first < below.size() ? below[first].get() : nullptr;
}

const Rule* Rule::find(const Entry& entry, MatchBudget& budget) const {
  if (!entry.value.empty()) {
    const auto exact = named_.find({entry.key, entry.value});
    if (exact != named_.end() && exact->second->values != Values::kPattern) {
      return exact->second;
    }
  }
  if (const Rule* const pattern = find_pattern(entry, budget)) {
    return pattern;
  }
  const auto all = named_.find({entry.key, std::string_view()});
  return all == named_.end() ? nullptr : all->second;
}

namespace {

// Puts the entries into an order in which rules below this one lead to a limit.
bool put_in_order(const Rule& rule, std::span<Entry> entries, MatchBudget& budget) {
  for (std::size_t i = 0; i < entries.size(); ++i) {
    const auto one = entries.begin() + static_cast<std::ptrdiff_t>(i);
    std::rotate(entries.begin(), one, one + 1);
    const Rule* const below = rule.find(entries.front(), budget);
    if (below != nullptr && put_in_order(*below, entries.subspan(1), budget)) {
      return true;
    }
    std::rotate(entries.begin(), entries.begin() + 1, one + 1);
  }
  return entries.empty() && rule.limit != nullptr;
}

}  // namespace

Rules::Match Rules::match_any_order(std::string_view domain, std::span<const Entry> entries,
                                    MatchBudget& budget) const {
  const auto found = domains_.find(domain);
  std::vector<Entry> ordered(entries.begin(), entries.end());
  std::sort(ordered.begin(), ordered.end(), [](const Entry& a, const Entry& b) {
    return std::pair(a.key, a.value) < std::pair(b.key, b.value);
  });
  return found != domains_.end() && put_in_order(found->second, ordered, budget)
             ? match(domain, ordered, budget)
             : Match{};
}

RuleLimit& Rules::add_limit(std::unique_ptr<RuleLimit> limit) {
  limit->index = limits_.size();
  by_name_.emplace(limit->name, limit.get());
  return *limits_.emplace_back(std::move(limit));
}

const RuleLimit* Rules::find_limit(std::string_view name) const {
  const auto found = by_name_.find(name);
  return found == by_name_.end() ? nullptr : found->second;
}

Rules::Match Rules::match(std::string_view domain, std::span<const Entry> entries,
                          MatchBudget& budget) const {
  const auto found = domains_.find(domain);
  const Rule* rule = found == domains_.end() || entries.empty() ? nullptr : &found->second;
  std::vector<std::string_view> open;
  for (const Entry& entry : entries) {
    rule = rule == nullptr ? nullptr : rule->find(entry, budget);
    if (rule == nullptr) {
      return {};
    }
    if (rule->is_open()) {
      open.push_back(entry.value);
    }
  }
  if (rule == nullptr || rule->limit == nullptr) {
    return {.rule = rule, .limit = nullptr, .key = {}};
  }
  Match match{.rule = rule, .limit = rule->limit, .key = {}};
  if (open.size() == 1 && !open.front().empty()) {
    match.key = open.front();  // as people know it
  } else if (!open.empty()) {
    match.key = joined(open);
  }
  return match;
}

std::vector<bucket::LimitSpec> Rules::specs() const {
  std::vector<bucket::LimitSpec> specs;
  for (const auto& limit : limits_) {
    if (limit->spec) {
      specs.push_back(*limit->spec);
    }
  }
  return specs;
}

std::string RuleLimit::full_name() const {
  std::string full = domain;
  for (const std::string& part : path) {
    full += '.' + part;
  }
  return full;
}

std::string Rules::text() const {
  std::string text;
  for (const auto& one : limits_) {
    text += one->full_name();
    text += std::string(": unit=") + kUnitNames.at(static_cast<std::size_t>(one->limit.unit)) +
            " requests_per_unit=" + std::to_string(one->limit.requests_per_unit);
    text += one->limit.multiplier == 1
                ? ""
                : " unit_multiplier=" + std::to_string(one->limit.multiplier);
    if (one->spec && one->spec->has_slots()) {
      text += " in_flight=" + std::to_string(one->spec->in_flight);
    }
    text += one->unlimited ? ", unlimited: true" : "";
    text += std::string(", shadow_mode: ") + (one->shadow ? "true" : "false");
    text += std::string(", quota_mode: ") + (one->quota ? "true" : "false");
    text += one->spec ? ", limit: " + one->spec->name + "\n" : "\n";
  }
  return text;
}

}  // namespace brigade::envoy
