// What a power failure leaves at the end of RocksDB's write-ahead logs and MANIFEST: any page that
// was not synced yet may hold zeros or garbage, and later pages may be intact. RocksDB reports that
// as corruption, or skips the hole and replays what follows it.
//
// Disk cuts such a file behind its last whole record, but only after a trial copy of the store has
// shown that no durable turn goes with the tail. The promise file may be out of date after a power
// failure, so each turn also notes in the log which turn was durable when it was written: the
// intact records behind a hole then tell whether the hole had been synced.
//
// Source: RocksDB's db/log_format.h. A file is a sequence of 32 KiB blocks.
//   fragment := checksum length type payload; it never crosses the end of a block
//   checksum := u32 le, masked CRC-32C of type and payload; length := u16 le; type := u8
#pragma once

#include <cstddef>
#include <cstdint>
#include <string>
#include <string_view>
#include <vector>

#include "base/result.h"

namespace brigade::storage {

// How many bytes at the beginning of such a file are whole records.
std::size_t whole_records_size(std::string_view file);

// Says that this turn is durable. It goes into the log only, never into a table.
std::string durable_note(std::uint64_t turn);
// The highest turn of all notes in these bytes; 0 if there is none.
std::uint64_t highest_noted_turn(std::string_view bytes);

struct TornTail {
  std::string name;           // of a file in the store
  std::size_t keep = 0;       // bytes before the tail
  std::uint64_t durable = 0;  // the highest turn that the tail notes as durable
};

// The logs of this store in which something other than zeros follows the last whole record.
base::Result<std::vector<TornTail>> find_torn_tails(const std::string& store);
// Makes `copy` a store of its own without these tails. Opening it changes nothing in `store`.
base::Status copy_without_tails(const std::string& store, const std::vector<TornTail>& tails,
                                const std::string& copy);
// Cuts the tails off, durably.
base::Status cut_tails(const std::string& store, const std::vector<TornTail>& tails);

}  // namespace brigade::storage
