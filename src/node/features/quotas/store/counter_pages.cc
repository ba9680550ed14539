#include "node/features/quotas/store/counter_pages.h"

#include <utility>

#include "base/coverage.h"

namespace brigade::node {
namespace {

// A checkpoint begins when the pages hold so many counters for each key, and a few more.
constexpr std::size_t kWrittenPerKey = 3;
constexpr std::size_t kWrittenAnyway = 16;
// It copies so many for each one that changes meanwhile, so it ends before they have all changed.
constexpr std::size_t kCopiedPerChange = 2;
constexpr std::size_t kPagesErasedAnyway = 256;  // in a turn

}  // namespace

void CounterPages::changed(const std::string& limit, KeyCounter key) {
  std::vector<CounterPage>& pages = changed_[limit];
  if (!pages.empty() && pages.back().keys.back().key == key.key) {
    pages.back().keys.pop_back();
  } else if (pages.empty() || pages.back().keys.size() == kKeysMax) {
    pages.push_back({.limit = limit});
  }
  pages.back().keys.push_back(std::move(key));
}

bool CounterPages::restore(const CounterPage& page) {
  written_ += page.keys.size();
  const bool is_first = oldest_ == next_;
  if (page.number == 0) {
    of_snapshot_.push_back(record_key(page));
    return is_first;
  }
  // The last checkpoint goes on where it was. If it had ended, it soon ends again.
  if (page.checkpoint != 0 && !page.keys.empty()) {
    written_ = checkpoint_ && checkpoint_->first_page == page.checkpoint ? written_ : 0;
    checkpoint_ = {.first_page = page.checkpoint,
                   .next = {.limit = page.limit, .begun = true, .key = page.keys.back().key}};
  }
  oldest_ = is_first ? page.number : oldest_;
  return std::exchange(next_, page.number + 1) == page.number || is_first;
}

void CounterPages::take_writes(std::size_t keys, const Walk& walk, const Codec& codec,
                               std::vector<RecordWrite>& writes) {
  const auto write = [&](CounterPage&& page) {
    page.number = next_++;
    written_ += page.keys.size();
    writes.push_back(write_of(std::move(page), codec));
  };
  const auto copy = [&](CounterPage&& page) {
    page.checkpoint = checkpoint_->first_page;
    write(std::move(page));
  };
  const std::uint64_t first_of_turn = next_;
  std::size_t changes = 0;
  for (auto& [limit, pages] : std::exchange(changed_, {})) {
    for (CounterPage& page : pages) {
      changes += page.keys.size();
      write(std::move(page));
    }
  }
  if (!checkpoint_ &&
      (std::exchange(is_wanted_, false) || written_ > kWrittenPerKey * keys + kWrittenAnyway)) {
    checkpoint_ = Checkpoint{.first_page = next_};
    written_ = 0;
  }
  const std::size_t copies = changes > 0 ? kCopiedPerChange * changes : kKeysMax;
  if (checkpoint_ && (!walk(checkpoint_->next, copies, copy) || bug_ == Bug::kCheckpointCutShort)) {
    COVERED("a checkpoint of counters ends");
    needed_from_ = checkpoint_->first_page;
    checkpoint_.reset();
  }
  erase_outdated(kPagesErasedAnyway + (next_ - first_of_turn), writes);
}

// An erased key would come back if the page that erases it went before an older one.
void CounterPages::erase_outdated(std::size_t most, std::vector<RecordWrite>& writes) {
  for (; most > 0 && needed_from_ > 0 && !of_snapshot_.empty(); --most) {
    writes.push_back({.key = std::move(of_snapshot_.back()), .value = std::nullopt});
    of_snapshot_.pop_back();
  }
  for (; most > 0 && oldest_ < needed_from_; --most) {
    writes.push_back({.key = record_key(CounterPage{.number = oldest_++}), .value = std::nullopt});
  }
}

}  // namespace brigade::node
