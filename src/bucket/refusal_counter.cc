#include "bucket/refusal_counter.h"

#include <ranges>

namespace brigade::bucket {

bool RefusalCounter::count(const base::KeyHash& key, const BanSpec& ban, base::TimePoint now,
                           std::uint64_t limit) {
  Key counted = take(key);
  counted.limit = limit;
  std::erase_if(counted.runs, [&](const Run& run) { return run.ends <= now; });
  const base::TimePoint ends = now + ban.within;
  // A change of `within` can leave more runs than usual.
  const bool joins =
      counted.runs.size() > kRuns ||
      (ban.after > kRuns && !counted.runs.empty() && ends >= counted.runs.back().ends &&
       ends - counted.runs.back().ends < ban.within / kRuns);
  if (!joins) {
    counted.runs.push_back({.ends = ends});
  }
  ++counted.runs.back().count;
  counted.total = 0;
  for (const Run& run : counted.runs) {
    counted.total += run.count;
  }
  if (counted.total >= ban.after) {
    return true;
  }
  put(key, std::move(counted), now);
  return false;
}

void RefusalCounter::forget(const base::KeyHash& key) {
  take(key);
}

void RefusalCounter::forget_limit(std::uint64_t limit) {
  for (auto next = keys_.begin(); next != keys_.end();) {
    if (const auto one = next++; one->second.limit == limit) {
      take(base::KeyHash(one->first));
    }
  }
}

RefusalCounter::Key RefusalCounter::take(const base::KeyHash& key) {
  auto found = keys_.extract(key);
  if (!found) {
    return {};
  }
  const base::TimePoint ends = found.mapped().runs.back().ends;
  by_end_.erase({ends, found.key()});
  by_total_.erase({found.mapped().total, ends, found.key()});
  return std::move(found.mapped());
}

void RefusalCounter::put(const base::KeyHash& key, Key counted, base::TimePoint now) {
  if (!by_end_.empty() && by_end_.begin()->first <= now) {
    take(by_end_.begin()->second);
  } else if (keys_.size() >= most_keys_) {
    take(std::get<base::KeyHash>(*by_total_.begin()));
  }
  by_end_.emplace(counted.runs.back().ends, key);
  by_total_.emplace(counted.total, counted.runs.back().ends, key);
  keys_.emplace(key, std::move(counted));
}

std::vector<CountedRefusals> RefusalCounter::list(std::size_t most, base::TimePoint now) const {
  std::vector<CountedRefusals> listed;
  for (const auto& [total, ends, key] : std::views::reverse(by_total_)) {
    for (const Run& run : keys_.at(key).runs) {
      if (listed.size() == most) {
        return listed;
      }
      if (run.ends > now) {
        listed.push_back(
            {.key = key, .count = run.count, .left = run.ends - now, .limit = keys_.at(key).limit});
      }
    }
  }
  return listed;
}

void RefusalCounter::load(const std::vector<CountedRefusals>& listed, base::TimePoint now) {
  for (const CountedRefusals& one : listed) {
    Key counted = take(one.key);
    counted.limit = one.limit;
    if (counted.runs.size() <= kRuns) {
      counted.runs.push_back({.ends = now + one.left, .count = one.count});
      counted.total += one.count;
    }
    put(one.key, std::move(counted), now);
  }
}

}  // namespace brigade::bucket
