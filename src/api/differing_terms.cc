#include "api/differing_terms.h"

#include <compare>
#include <span>
#include <tuple>
#include <utility>
#include <vector>

namespace brigade::api {
namespace {

template <class Entry>
struct Differing {
  std::vector<Entry> before;
  std::vector<Entry> after;
  std::size_t left_out = 0;
};

// Walks two sorted lists. `order` compares the names of two entries, and `same` their terms.
template <class Entry, class Order, class Same>
Differing<Entry> differing_entries(std::span<const Entry> before, std::span<const Entry> after,
                                   std::size_t most, const Order& order, const Same& same) {
  Differing<Entry> found;
  while (!before.empty() || !after.empty()) {
    const std::strong_ordering first = before.empty()  ? std::strong_ordering::greater
                                       : after.empty() ? std::strong_ordering::less
                                                       : order(before.front(), after.front());
    const std::size_t old_size = std::is_lteq(first) ? 1 : 0;
    const std::size_t new_size = std::is_gteq(first) ? 1 : 0;
    const bool differs = std::is_neq(first) || !same(before.front(), after.front());
    if (differs && most == 0) {
      ++found.left_out;
    } else if (differs) {
      --most;
      found.before.insert(found.before.end(), before.data(), before.data() + old_size);
      found.after.insert(found.after.end(), after.data(), after.data() + new_size);
    }
    before = before.subspan(old_size);
    after = after.subspan(new_size);
  }
  return found;
}

bucket::LimitSpec with_terms(bucket::LimitSpec limit, std::vector<bucket::NamedKeyTerms> keys,
                             std::vector<bucket::Pattern> patterns, bool with_part) {
  const auto groups = limit.match.groups();
  limit.keys = std::move(keys);
  limit.match = bucket::Patterns(std::move(patterns), {groups.begin(), groups.end()},
                                 with_part ? limit.match.part() : 0);
  return limit;
}

}  // namespace

DifferingTerms differing_terms(const bucket::LimitSpec* before, const bucket::LimitSpec* after,
                               std::size_t most) {
  const bucket::LimitSpec none;
  const bucket::LimitSpec& from = before != nullptr ? *before : none;
  const bucket::LimitSpec& to = after != nullptr ? *after : none;
  auto keys = differing_entries<bucket::NamedKeyTerms>(
      from.keys, to.keys, most, [](const auto& a, const auto& b) { return a.key <=> b.key; },
      [](const auto& a, const auto& b) { return a.terms == b.terms; });
  // Under another part all patterns mean something else. The same part is left out.
  const bool same_part = from.match.part() == to.match.part();
  auto patterns = differing_entries<bucket::Pattern>(
      from.match.list(), to.match.list(), most,
      [](const auto& a, const auto& b) {
        return std::tie(a.prefix, a.range) <=> std::tie(b.prefix, b.range);
      },
      [&](const auto& a, const auto& b) {
        return same_part && from.match.terms_of(a) == to.match.terms_of(b);
      });
  DifferingTerms result{.before = {}, .after = {}, .left_out = keys.left_out + patterns.left_out};
  if (before != nullptr) {
    result.before =
        with_terms(from, std::move(keys.before), std::move(patterns.before), !same_part);
  }
  if (after != nullptr) {
    result.after = with_terms(to, std::move(keys.after), std::move(patterns.after), !same_part);
  }
  return result;
}

}  // namespace brigade::api
