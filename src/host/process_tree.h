// A process and its descendants, such as a database with a process for each connection.
//
// Single-threaded. Each reading lists /proc, but opens only processes that are new or in the tree.
#pragma once

#include <cstdint>
#include <filesystem>
#include <map>
#include <optional>
#include <set>
#include <utility>

#include "host/proc_text.h"

namespace brigade::host {

class ProcessTree {
 public:
  // Resident pages that no file on a disk backs.
  struct Memory {
    std::uint64_t bytes = 0;
    bool is_exact = true;  // false: what forks share may count once for each
  };
  struct Reading {
    std::uint64_t started = 0;  // of the root: tells it from a later process with the same pid
    std::uint64_t ticks = 0;    // of CPU time so far
    std::uint64_t threads = 0;
    Memory memory = {};
    double waited_seconds = 0;  // for a CPU so far, summed over all threads
  };

  ProcessTree(std::filesystem::path proc, std::uint64_t root)
      : proc_(std::move(proc)), root_(root) {}

  [[nodiscard]] std::uint64_t root() const { return root_; }
  // Returns nothing if the root process has ended.
  std::optional<Reading> read();

 private:
  using Members = std::map<std::uint64_t, ProcessStat>;  // by pid

  Members find_members(const ProcessStat& root);
  void add_waits(const Members& members);
  void measure_memory(const Members& members);

  std::filesystem::path proc_;
  std::uint64_t root_;
  std::set<std::uint64_t> outsiders_;              // pids that do not descend from the root
  std::map<std::uint64_t, std::uint64_t> delays_;  // by thread: nanoseconds at the last reading
  double waited_seconds_ = 0;
  Memory memory_;
  std::uint64_t memory_rests_ = 0;  // readings until it is measured again
};

}  // namespace brigade::host
