// What a leader remembers of each process that talks to it. A term may last for months, and guests
// come and go all the time, so the silent ones are forgotten (protocol 8.11).
//
// Threads: single-threaded (owner: a part of ShardLeader).
#pragma once

#include <cstddef>
#include <cstdint>
#include <unordered_map>

namespace brigade::node {

template <class Value>
class SenderTable {
 public:
  Value& operator[](std::uint64_t sender) {
    Entry& entry = entries_[sender];
    entry.is_fresh = true;
    return entry.value;
  }
  // Null: there is none.
  [[nodiscard]] const Value* find(std::uint64_t sender) const {
    const auto found = entries_.find(sender);
    return found == entries_.end() ? nullptr : &found->second.value;
  }
  // Forgets the entries that operator[] has not returned since the last call.
  void sweep() {
    std::erase_if(entries_, [](const auto& one) { return !one.second.is_fresh; });
    for (auto& [sender, entry] : entries_) {
      entry.is_fresh = false;
    }
  }
  [[nodiscard]] std::size_t size() const { return entries_.size(); }

 private:
  struct Entry {
    Value value = {};
    bool is_fresh = false;
  };
  std::unordered_map<std::uint64_t, Entry> entries_;
};

}  // namespace brigade::node
