#include "node/features/waiting/leader/held_lines.h"

#include <algorithm>

namespace brigade::node {

void HeldLines::exchange(std::uint64_t process, std::span<const HeldLine> told,
                         std::vector<HeldLine>& answer, base::TimePoint now) {
  if (now >= purges_at_) {
    purges_at_ = now + HeldLine::kLasts;
    std::erase_if(told_, [&](const auto& one) { return one.second.at + HeldLine::kLasts <= now; });
  }
  for (auto line = told.begin(); line != told.end();) {
    const std::uint64_t group = line->group;
    const auto next =
        std::find_if(line, told.end(), [&](const HeldLine& one) { return one.group != group; });
    told_.erase({group, process});
    if (line->calls > 0) {
      const std::size_t first = answer.size();
      const auto end = told_.upper_bound({group, UINT64_MAX});
      for (auto other = told_.lower_bound({group, 0}); other != end; ++other) {
        for (HeldLine one : other->second.lines) {
          one.age = now - other->second.at;
          if (one.age < HeldLine::kLasts && answer.size() < first + HeldLine::kMostOfGroup) {
            answer.push_back(one);
          }
        }
      }
      if (answer.size() == first) {
        answer.push_back({.group = group});
      }
      told_[{group, process}] = {.lines = {line, next}, .at = now};
    }
    line = next;
  }
}

void HeldLines::drop(std::uint64_t process) {
  std::erase_if(told_, [&](const auto& one) { return one.first.second == process; });
}

}  // namespace brigade::node
