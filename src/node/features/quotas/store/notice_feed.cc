#include "node/features/quotas/store/notice_feed.h"

#include <algorithm>
#include <utility>

namespace brigade::node {

std::vector<Notice> NoticeFeed::read(std::uint64_t after, std::size_t most) const {
  std::vector<Notice> page;
  for (auto one = all_.upper_bound(after); one != all_.end() && page.size() < most; ++one) {
    page.push_back(one->second);
  }
  return page;
}

bool NoticeFeed::visit(std::uint64_t& from, std::size_t most, const RecordVisit& visit) const {
  auto one = all_.lower_bound(from);
  for (; one != all_.end() && most > 0; ++one, --most) {
    visit(one->second);
  }
  from = one != all_.end() ? one->first : 0;
  return one != all_.end();
}

// Numbers follow the clock, so a shard that goes on from an older copy uses none again.
void NoticeFeed::add(Notice notice) {
  constexpr std::uint64_t kNumbersPerMs = 1024;
  notice.after = all_.empty() ? 0 : all_.rbegin()->first;
  notice.number =
      std::max(notice.after + 1, static_cast<std::uint64_t>(notice.at_ms) * kNumbersPerMs);
  load(std::move(notice));
}

void NoticeFeed::load(Notice notice) {
  for (auto same = all_.find(notice.number); same != all_.end();
       same = all_.find(++notice.number)) {
    if (same->second == notice) {
      return;  // a step of the restore is repeated
    }
  }
  writes_.touch(notice);
  all_.emplace(notice.number, std::move(notice));
  erase_some(all_.size() - std::min(all_.size(), kKeptMax));
}

void NoticeFeed::forget_texts(const std::function<bool(const LedgerId&)>& is_meant) {
  for (auto& [number, notice] : all_) {
    if (!notice.key.empty() && is_meant(notice.id)) {
      notice.key.clear();
      writes_.touch(notice);
    }
  }
}

void NoticeFeed::erase_some(std::size_t most) {
  for (; most > 0 && !all_.empty(); --most) {
    writes_.drop(all_.extract(all_.begin()).mapped());
  }
}

}  // namespace brigade::node
