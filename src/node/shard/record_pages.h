// How a replica stores the records that requests change: ids, refunds, window entries and buckets
// (protocol 6.7).
//
// Most of them live for seconds. As keys of their own, each would be sorted into the storage
// engine and compacted out again, which costs more than its decision. So the changes of one write
// are appended as a numbered page, and a start replays the pages over the single records that a
// snapshot or an older release has left. Once most of what is stored is outdated, a checkpoint
// copies the present records into new pages, some with each write. Then all from before it goes.
// None of these records has the text of a key, so `forget` needs no checkpoint.
//
//   key   := 'z' number kind    number: u64 be; kind: kChanges or kCopies
//   value := base/packed_pairs.h, of records' keys and values; an empty value erases the record
//
// Threads: single-threaded (owner: Replica). Limits: a write copies twice its changes and a
// thousandth of the records, and the pages hold at most about five pairs for each record.
#pragma once

#include <cstddef>
#include <cstdint>
#include <optional>
#include <string_view>
#include <utility>
#include <vector>

#include "node/store/token_store.h"
#include "node/types/actions.h"

namespace brigade::node {

// Keys and values as they are on disk.
using StoredPairs = std::vector<std::pair<std::string_view, std::string_view>>;

class RecordPages {
 public:
  static constexpr char kTag = 'z';
  static constexpr char kChanges = 'c';
  static constexpr char kCopies = 'k';

  RecordPages(const StoredPages& stored, Bug bug) : stored_(stored), bug_(bug) {}

  // Takes the store's changes, and adds what storage must write for them.
  void take_writes(TokenStore& store, const Codec& codec, std::vector<RecordWrite>& writes);

  // Adds the pairs of a page. False: it is cut short.
  static bool unpack(std::string_view page, StoredPairs& pairs);
  // Sets the records and pages of `state` from all that a shard has stored, which must be in the
  // order of the keys. False: some of it cannot be read.
  static bool read(StoredPairs stored, const Codec& codec, ReplicaState& state);

 private:
  struct Checkpoint {
    std::uint64_t first_page = 0;
    RecordPosition next = {.part = RecordPosition::Part::kIds};
  };

  // Adds a pair to the last write if that is a page of this kind with room, or else to a new page.
  void append(char kind, std::string_view key, std::string_view value,
              std::vector<RecordWrite>& pages);
  // Goes on with the checkpoint, and ends it behind the last record.
  void copy(const TokenStore& store, std::size_t most, const Codec& codec,
            std::vector<RecordWrite>& pages);

  StoredPages stored_;
  Bug bug_;
  std::optional<Checkpoint> checkpoint_;
  bool may_have_singles_ = true;
};

}  // namespace brigade::node
