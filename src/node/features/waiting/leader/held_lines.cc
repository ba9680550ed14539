#include "node/features/waiting/leader/held_lines.h"

#include <algorithm>

namespace brigade::node {

template <class Ends>
void HeldLines::erase_if(const Ends& ends) {
  std::erase_if(told_, ends);
  std::erase_if(by_bucket_, [&](const auto& one) { return !told_.contains(one.second); });
}

void HeldLines::exchange(std::uint64_t process, std::span<const HeldLine> told,
                         std::vector<HeldLine>& answer, base::TimePoint now) {
  if (now >= purges_at_) {
    purges_at_ = now + HeldLine::kLasts;
    erase_if([&](const auto& one) { return one.second.at + HeldLine::kLasts <= now; });
  }
  for (auto line = told.begin(); line != told.end();) {
    const std::uint64_t group = line->group;
    const auto next =
        std::find_if(line, told.end(), [&](const HeldLine& one) { return one.group != group; });
    if (const auto former = told_.extract({group, process})) {
      by_bucket_.erase({former.mapped().lines.front().key, former.key()});
    }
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
      by_bucket_.insert({line->key, {group, process}});
    }
    line = next;
  }
}

void HeldLines::drop(std::uint64_t process) {
  erase_if([&](const auto& one) { return one.first.second == process; });
}

Tokens HeldLines::cost_of(const KeyHash& key, bucket::Permille reserved,
                          base::TimePoint now) const {
  Tokens cost;
  for (auto one = by_bucket_.lower_bound({key, {}}); one != by_bucket_.end() && one->first == key;
       ++one) {
    const Told& told = told_.at(one->second);
    for (const HeldLine& line : told.lines) {
      if (line.reserved <= reserved && now < told.at + HeldLine::kLasts) {
        cost = std::min(cost + line.cost, Tokens::micro(Tokens::kMaxMicro));
      }
    }
  }
  return cost;
}

}  // namespace brigade::node
