#include "node/shard/record_pages.h"

#include <algorithm>
#include <iterator>
#include <string>

#include "base/coverage.h"
#include "base/packed_pairs.h"

namespace brigade::node {
namespace {

// The first letters of the records' keys, as record_key() has them.
constexpr std::string_view kPagedKinds = "bfiy";
constexpr std::size_t kRecordPageBytes = std::size_t{64} << 10U;
// A checkpoint begins when so many pairs are stored for each record, and a few more.
constexpr std::size_t kPairsPerRecord = 3;
constexpr std::size_t kPairsAnyway = 64;
// It copies so many for each change, so that it ends before they have all changed. A start begins
// it anew, so it also ends within a bounded number of writes.
constexpr std::size_t kCopiesPerChange = 2;
constexpr std::size_t kCheckpointWrites = 1024;

bool is_paged(std::string_view key) {
  return kPagedKinds.contains(key.front());
}

std::string record_page_key(std::uint64_t number) {
  std::string key(1, RecordPages::kTag);
  base::append_be(key, number);
  return key;
}

}  // namespace

void RecordPages::append(char kind, std::string_view key, std::string_view value,
                         std::vector<RecordWrite>& pages) {
  if (pages.empty() || pages.back().key.back() != kind ||
      pages.back().value->size() >= kRecordPageBytes) {
    pages.push_back({.key = record_page_key(stored_.next++) + kind, .value = std::string()});
  }
  base::append_pair(*pages.back().value, key, value);
  ++stored_.pairs;
}

void RecordPages::take_writes(TokenStore& store, const Codec& codec,
                              std::vector<RecordWrite>& writes) {
  std::vector<RecordWrite> pages;
  const std::size_t before = stored_.pairs;
  for (RecordWrite& write : store.take_writes(codec)) {
    if (store.meta().version >= kRecordPagesVersion && is_paged(write.key)) {
      append(kChanges, write.key, write.value ? *write.value : std::string_view(), pages);
    } else {
      writes.push_back(std::move(write));
    }
  }
  const std::size_t changes = stored_.pairs - before;
  const std::size_t records = store.busy_records();
  if (changes > 0 && !checkpoint_ && stored_.pairs > kPairsPerRecord * records + kPairsAnyway) {
    checkpoint_ = Checkpoint{.first_page = stored_.next};
    stored_.pairs = 0;
  }
  if (checkpoint_) {
    copy(store, kCopiesPerChange * changes + records / kCheckpointWrites + 1, codec, pages);
  }
  std::ranges::move(pages, std::back_inserter(writes));
}

void RecordPages::copy(const TokenStore& store, std::size_t most, const Codec& codec,
                       std::vector<RecordWrite>& pages) {
  const bool more = store.visit_busy_records(checkpoint_->next, most, [&](const StateRecord& one) {
    if (const std::string key = record_key(one); is_paged(key)) {
      append(kCopies, key, codec.encode(one), pages);
    }
  });
  if (more && bug_ != Bug::kRecordsNotCopied) {
    return;
  }
  COVERED("a checkpoint of record pages ends");
  const std::uint64_t first = std::exchange(checkpoint_, std::nullopt)->first_page;
  pages.push_back({.key = record_page_key(std::exchange(stored_.oldest, first)),
                   .until = record_page_key(first)});
  for (const char kind : std::exchange(may_have_singles_, false) ? kPagedKinds : "") {
    pages.push_back({.key = {kind}, .until = {static_cast<char>(kind + 1)}});
  }
}

bool RecordPages::unpack(std::string_view page, StoredPairs& pairs) {
  base::FieldReader fields(page);
  while (!fields.rest().empty()) {
    const std::string_view key = fields.bytes(fields.le<std::uint32_t>());
    pairs.emplace_back(key, fields.bytes(fields.le<std::uint32_t>()));
  }
  return fields.ok();
}

bool RecordPages::read(StoredPairs stored, const Codec& codec, ReplicaState& state) {
  const auto first_page =
      std::ranges::find_if(stored, [](const auto& one) { return one.first.starts_with(kTag); });
  const StoredPairs pages(first_page, stored.end());
  stored.erase(first_page, stored.end());
  const auto singles = std::ssize(stored);
  for (const auto& [key, page] : pages) {
    if (key.size() != record_page_key(0).size() + 1 || !unpack(page, stored)) {
      return false;
    }
    const auto number = base::load_be<std::uint64_t>(key, 1);
    state.pages.oldest = state.pages.next == 0 ? number : state.pages.oldest;
    state.pages.next = number + 1;
  }
  const auto by_key = [](const auto& one, const auto& other) { return one.first < other.first; };
  std::stable_sort(stored.begin() + singles, stored.end(), by_key);
  std::inplace_merge(stored.begin(), stored.begin() + singles, stored.end(), by_key);
  const auto is_current = [&](std::size_t i) {
    return !stored[i].second.empty() &&
           (i + 1 == stored.size() || stored[i + 1].first != stored[i].first);
  };
  std::size_t current = 0;
  for (std::size_t i = 0; i < stored.size(); ++i) {
    current += is_current(i) ? 1 : 0;
    state.pages.pairs += !stored[i].first.empty() && is_paged(stored[i].first) ? 1 : 0;
  }
  state.records.reserve(current);
  for (std::size_t i = 0; i < stored.size(); ++i) {
    if (is_current(i) && !codec.decode(stored[i].second, state.records.emplace_back())) {
      return false;
    }
  }
  return true;
}

}  // namespace brigade::node
