#include "base/did_you_mean.h"

#include <algorithm>
#include <cstddef>
#include <vector>

#include "base/value_text.h"

namespace brigade::base {
namespace {

constexpr std::size_t kLongest = 64;
constexpr std::size_t kBeginning = 3;

std::size_t distance(std::string_view a, std::string_view b) {
  std::vector<std::size_t> before(b.size() + 1);
  std::vector<std::size_t> last(b.size() + 1);
  std::vector<std::size_t> now(b.size() + 1);
  for (std::size_t j = 0; j <= b.size(); ++j) {
    last[j] = j;
  }
  for (std::size_t i = 1; i <= a.size(); ++i) {
    now[0] = i;
    for (std::size_t j = 1; j <= b.size(); ++j) {
      const std::size_t changed = last[j - 1] + (a[i - 1] == b[j - 1] ? 0 : 1);
      now[j] = std::min({last[j] + 1, now[j - 1] + 1, changed});
      if (i > 1 && j > 1 && a[i - 1] == b[j - 2] && a[i - 2] == b[j - 1]) {
        now[j] = std::min(now[j], before[j - 2] + 1);
      }
    }
    before.swap(last);
    last.swap(now);
  }
  return last[b.size()];
}

}  // namespace

std::string nearest(std::string_view word, std::span<const std::string> known) {
  std::string found;
  if (word.size() > kLongest) {
    return found;
  }
  std::size_t best = std::max<std::size_t>(1, word.size() / 3) + 1;
  const std::string lower = ascii_lower(word);
  for (const std::string& one : known) {
    const bool begins = word.size() >= kBeginning && one.starts_with(word);
    const std::size_t away = begins || ascii_lower(one) == lower ? 1 : distance(word, one);
    if (away < best && away < one.size()) {
      best = away;
      found = one;
    }
  }
  return found;
}

std::string did_you_mean(std::string_view word, std::span<const std::string> known) {
  const std::string meant = nearest(word, known);
  return meant.empty() ? "" : "; did you mean `" + meant + "`?";
}

}  // namespace brigade::base
