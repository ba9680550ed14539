// How one replica keeps its counters on disk: as numbered pages (protocol 6.13).
//
// The counters that a turn has changed go into a new page, and a start replays all pages in order.
// Once most of what the pages hold is outdated, a checkpoint copies the present counters into new
// pages, a few in each turn. Then the pages from before it are deleted, the oldest first.
//
// Threads: single-threaded (owner: CounterTables). Limits: the work of a turn is in proportion to
// its changes, and the pages hold at most about five counters for each key.
#pragma once

#include <cstddef>
#include <cstdint>
#include <functional>
#include <map>
#include <optional>
#include <string>
#include <vector>

#include "node/types/injected_bugs.h"
#include "node/types/records.h"

namespace brigade::node {

class CounterPages {
 public:
  static constexpr std::size_t kKeysMax = 256;  // in a page
  using Visit = std::function<void(CounterPage&&)>;
  // Visits `most` of the present counters from a position on. False: no others follow.
  using Walk = std::function<bool(RecordPosition::Bucket& from, std::size_t most, const Visit&)>;

  explicit CounterPages(Bug bug) : bug_(bug) {}

  // A blank counter says that the key was erased.
  void changed(const std::string& limit, KeyCounter key);
  // The pages may hold texts that must not be kept.
  void want_checkpoint() { is_wanted_ = true; }
  // Notes a page that is on disk already. False: it is out of order.
  bool restore(const CounterPage& page);
  // `keys` is the number of counters that `walk` has.
  void take_writes(std::size_t keys, const Walk& walk, const Codec& codec,
                   std::vector<RecordWrite>& writes);

 private:
  struct Checkpoint {
    std::uint64_t first_page = 0;
    RecordPosition::Bucket next = {};
  };

  void erase_outdated(std::size_t most, std::vector<RecordWrite>& writes);

  Bug bug_;
  std::map<std::string, std::vector<CounterPage>, std::less<>> changed_;
  std::vector<std::string> of_snapshot_;  // the record keys of the pages with number 0
  std::uint64_t oldest_ = 1;              // the other pages on disk are from here to before `next_`
  std::uint64_t next_ = 1;
  std::uint64_t needed_from_ = 0;  // the first page of the last whole checkpoint
  std::size_t written_ = 0;        // counters in the pages since the last checkpoint began
  bool is_wanted_ = false;
  std::optional<Checkpoint> checkpoint_;
};

}  // namespace brigade::node
