// The latest notices of one shard, in the order of their numbers (protocol 6.22).
//
// Threads: single-threaded (owner: CounterTables). Limits: kKeptMax; the oldest is dropped.
#pragma once

#include <cstddef>
#include <cstdint>
#include <functional>
#include <map>
#include <vector>

#include "node/store/pending_writes.h"

namespace brigade::node {

class NoticeFeed {
 public:
  static constexpr std::size_t kKeptMax = 16'384;
  using ByNumber = std::map<std::uint64_t, Notice>;

  [[nodiscard]] const ByNumber& all() const { return all_; }
  [[nodiscard]] std::vector<Notice> read(std::uint64_t after, std::size_t most) const;
  // Visits `most` notices from this number on. False: no others follow.
  bool visit(std::uint64_t& from, std::size_t most, const RecordVisit& visit) const;

  // Gives the notice its number.
  void add(Notice notice);
  // From a backup. It keeps its number, unless that is another notice's.
  void load(Notice notice);
  void forget_texts(const std::function<bool(const LedgerId&)>& is_meant);
  void erase_some(std::size_t most);

  bool restore(const Notice& notice) { return all_.emplace(notice.number, notice).second; }
  [[nodiscard]] PendingWrites& writes() { return writes_; }

 private:
  ByNumber all_;
  PendingWrites writes_;
};

}  // namespace brigade::node
