#include "bucket/patterns.h"

#include <algorithm>
#include <bit>
#include <charconv>
#include <map>
#include <tuple>
#include <utility>

namespace brigade::bucket {
namespace {

// Two patterns of one kind are disjoint, or one contains the other. So in their sorted order, all
// that match a key are the last pattern that does not sort after the key, or its ancestors.
constexpr std::uint32_t kNoPattern = UINT32_MAX;

// For each pattern, the position of the narrowest other one that contains it.
template <class Contains>
std::vector<std::uint32_t> parents_of(std::span<const Pattern> sorted, const Contains& contains) {
  std::vector<std::uint32_t> parents(sorted.size(), kNoPattern);
  for (std::uint32_t i = 1; i < sorted.size(); ++i) {
    std::uint32_t parent = i - 1;
    while (parent != kNoPattern && !contains(sorted[parent], sorted[i])) {
      parent = parents[parent];
    }
    parents[i] = parent;
  }
  return parents;
}

// The ranges of one family. Bits is as wide as its addresses.
template <class Bits>
class RangeTable {
 public:
  // `sorted` must outlive this.
  explicit RangeTable(std::span<const Pattern> sorted) : patterns_(sorted) {
    if (sorted.empty()) {
      return;
    }
    const auto parents = parents_of(
        sorted, [](const Pattern& a, const Pattern& b) { return a.range.contains(b.range); });
    nodes_.reserve(sorted.size());
    for (std::size_t i = 0; i < sorted.size(); ++i) {
      const AddressRange& range = sorted[i].range;
      nodes_.push_back({.first = bits_of(range), .parent = parents[i], .length = range.length});
    }
    const Bits lowest = nodes_.front().first;
    const Bits span = nodes_.back().first - lowest;
    // At least two slices, or the shift could reach the width of an address.
    while (span >> shift_ >= std::bit_ceil(nodes_.size() / kRangesPerSlice + 2)) {
      ++shift_;
    }
    slices_.resize(static_cast<std::size_t>(span >> shift_) + 2);
    for (const Node& node : nodes_) {
      ++slices_[static_cast<std::size_t>((node.first - lowest) >> shift_) + 1];
    }
    for (std::size_t i = 1; i < slices_.size(); ++i) {
      slices_[i] += slices_[i - 1];
    }
  }

  [[nodiscard]] const Pattern* find(const AddressRange& key) const {
    const Bits address = bits_of(key);
    if (nodes_.empty() || address < nodes_.front().first) {
      return nullptr;
    }
    for (std::uint32_t at = last_before(address); at != kNoPattern; at = nodes_[at].parent) {
      const Node& node = nodes_[at];
      if (node.length <= key.length &&
          (node.length == 0 || (node.first ^ address) >> (kWidth - node.length) == 0)) {
        return &patterns_[at];
      }
    }
    return nullptr;
  }

 private:
  static constexpr unsigned kWidth = 8 * sizeof(Bits);
  static constexpr std::size_t kRangesPerSlice = 4;  // so that the slices stay in the cache
  struct Node {
    Bits first;
    std::uint32_t parent;
    std::uint8_t length;
  };

  static Bits bits_of(const AddressRange& range) {
    return static_cast<Bits>(range.bits() >> (128 - kWidth));
  }

  // The last range that begins at or before the address. Requires: there is one.
  [[nodiscard]] std::uint32_t last_before(Bits address) const {
    const auto slice = static_cast<std::size_t>(std::min<Bits>(
        (address - nodes_.front().first) >> shift_, static_cast<Bits>(slices_.size() - 2)));
    std::uint32_t at = std::max<std::uint32_t>(slices_[slice], 1) - 1;
    // A binary search whose comparison compiles to a conditional move.
    for (std::uint32_t count = slices_[slice + 1] - at; count > 1;) {
      const std::uint32_t half = count / 2;
      at = nodes_[at + half].first <= address ? at + half : at;
      count -= half;
    }
    return at;
  }

  std::span<const Pattern> patterns_;
  std::vector<Node> nodes_;
  // The addresses from the first range on, in equal slices of 2^shift_: how many ranges begin
  // before each slice.
  std::vector<std::uint32_t> slices_;
  unsigned shift_ = 0;
};

class PrefixTable {
 public:
  // `sorted` must outlive this.
  explicit PrefixTable(std::span<const Pattern> sorted)
      : patterns_(sorted), parents_(parents_of(sorted, [](const Pattern& a, const Pattern& b) {
          return b.prefix.starts_with(a.prefix);
        })) {}

  [[nodiscard]] const Pattern* find(std::string_view key) const {
    const auto after = std::upper_bound(
        patterns_.begin(), patterns_.end(), key,
        [](std::string_view text, const Pattern& pattern) { return text < pattern.prefix; });
    std::uint32_t at = after == patterns_.begin()
                           ? kNoPattern
                           : static_cast<std::uint32_t>(after - patterns_.begin() - 1);
    while (at != kNoPattern && !key.starts_with(patterns_[at].prefix)) {
      at = parents_[at];
    }
    return at == kNoPattern ? nullptr : &patterns_[at];
  }

 private:
  std::span<const Pattern> patterns_;
  std::vector<std::uint32_t> parents_;
};

enum class Family : std::uint8_t { kIpv4, kIpv6, kPrefix };

std::span<const Pattern> patterns_of(std::span<const Pattern> sorted, Family family) {
  return std::ranges::equal_range(sorted, family, {}, [](const Pattern& one) {
    if (!one.is_range()) {
      return Family::kPrefix;
    }
    return one.range.v6 ? Family::kIpv6 : Family::kIpv4;
  });
}

std::size_t bytes_of(std::span<const Pattern> patterns) {
  std::size_t bytes = 0;
  for (const Pattern& one : patterns) {
    bytes += kPatternBytes + one.prefix.size();
  }
  return bytes;
}

std::vector<std::uint32_t> groups_of(std::span<const Pattern> patterns) {
  std::vector<std::uint32_t> groups(patterns.size());
  std::ranges::transform(patterns, groups.begin(), &Pattern::group);
  return groups;
}

// Each value of a joined key follows its length and a colon. Empty if there is no such value.
std::string_view part_of(std::string_view key, std::uint32_t part) {
  std::string_view value;
  for (; part > 0; --part) {
    std::size_t size = 0;
    const auto [end, error] = std::from_chars(key.data(), key.data() + key.size(), size);
    key.remove_prefix(static_cast<std::size_t>(end - key.data()));
    if (error != std::errc{} || !key.starts_with(':') || size >= key.size()) {
      return {};
    }
    value = key.substr(1, size);
    key.remove_prefix(1 + size);
  }
  return value;
}

// The different terms that the patterns use, in the order of their first use.
std::vector<KeyTerms> renumber(std::vector<Pattern>& patterns,
                               const std::vector<KeyTerms>& groups) {
  const auto less = [](const KeyTerms* a, const KeyTerms* b) {
    const auto fields = [](const KeyTerms& t) {
      return std::tie(t.rate.amount, t.rate.period, t.burst, t.in_flight, t.exempt, t.plan);
    };
    return fields(*a) < fields(*b);
  };
  std::map<const KeyTerms*, std::uint32_t, decltype(less)> numbers;
  std::vector<std::uint32_t> renumbered(groups.size(), kNoPattern);
  std::vector<KeyTerms> used;
  for (Pattern& pattern : patterns) {
    std::uint32_t& number = renumbered.at(pattern.group);
    if (number == kNoPattern) {
      const KeyTerms& terms = groups[pattern.group];
      number = numbers.emplace(&terms, static_cast<std::uint32_t>(used.size())).first->second;
      if (number == used.size()) {
        used.push_back(terms);
      }
    }
    pattern.group = number;
  }
  return used;
}

}  // namespace

class Patterns::Index {
 public:
  Index(std::vector<Pattern> sorted, std::vector<KeyTerms> terms, std::uint32_t key_part)
      : patterns(std::move(sorted)),
        groups(std::move(terms)),
        part(key_part),
        bytes(bytes_of(patterns)),
        group_at(groups_of(patterns)),
        ipv4_(patterns_of(patterns, Family::kIpv4)),
        ipv6_(patterns_of(patterns, Family::kIpv6)),
        prefixes_(patterns_of(patterns, Family::kPrefix)) {}
  Index(const Index&) = delete;
  Index& operator=(const Index&) = delete;
  ~Index() = default;

  [[nodiscard]] const Pattern* find(std::string_view key) const {
    key = part == 0 ? key : part_of(key, part);
    const Pattern* found = nullptr;
    if (const auto address = patterns.front().is_range() ? address_of(key) : std::nullopt) {
      found = address->v6 ? ipv6_.find(*address) : ipv4_.find(*address);
    }
    return found != nullptr ? found : prefixes_.find(key);
  }

  const std::vector<Pattern> patterns;
  const std::vector<KeyTerms> groups;
  const std::uint32_t part;
  const std::size_t bytes;
  const std::vector<std::uint32_t> group_at;  // each pattern's `group`, in far fewer cache lines

 private:
  RangeTable<std::uint32_t> ipv4_;
  RangeTable<base::UnsignedWide> ipv6_;
  PrefixTable prefixes_;
};

std::string Pattern::text() const {
  return is_range() ? "range " + range_text(range) : "prefix " + prefix;
}

Patterns::Patterns(std::vector<Pattern> patterns, const std::vector<KeyTerms>& groups,
                   std::uint32_t part) {
  if (patterns.empty()) {
    return;
  }
  const auto less = [](const Pattern& a, const Pattern& b) {
    return std::tie(a.prefix, a.range) < std::tie(b.prefix, b.range);
  };
  if (!std::is_sorted(patterns.begin(), patterns.end(), less)) {
    std::stable_sort(patterns.begin(), patterns.end(), less);
  }
  std::vector<KeyTerms> used = renumber(patterns, groups);
  index_ = std::make_shared<const Index>(std::move(patterns), std::move(used), part);
}

std::span<const Pattern> Patterns::list() const {
  return empty() ? std::span<const Pattern>() : index_->patterns;
}

std::span<const KeyTerms> Patterns::groups() const {
  return empty() ? std::span<const KeyTerms>() : index_->groups;
}

std::uint32_t Patterns::part() const {
  return empty() ? 0 : index_->part;
}

std::size_t Patterns::bytes() const {
  return empty() ? 0 : index_->bytes;
}

const Pattern* Patterns::find(std::string_view key) const {
  return empty() ? nullptr : index_->find(key);
}

std::uint32_t Patterns::group_of(const Pattern* pattern) const {
  return index_->group_at[static_cast<std::size_t>(pattern - index_->patterns.data())];
}

bool operator==(const Patterns& a, const Patterns& b) {
  return a.index_ == b.index_ ||
         (!a.empty() && !b.empty() && a.part() == b.part() &&
          a.index_->groups == b.index_->groups && a.index_->patterns == b.index_->patterns);
}

}  // namespace brigade::bucket
