// The lines of held calls that nodes have told a leader of (protocol 15.10). The leader only
// passes them on: each node judges its own calls.
//
// Threads: single-threaded (owner: QueueServer). Limits: each node bounds its own held calls.
#pragma once

#include <cstdint>
#include <map>
#include <span>
#include <vector>

#include "node/types/queues.h"

namespace brigade::node {

class HeldLines {
 public:
  // Replaces that process's lines of each group in `told`, and adds those of other processes to
  // `answer`. A group without any gets a line without calls.
  void exchange(std::uint64_t process, std::span<const HeldLine> told,
                std::vector<HeldLine>& answer, base::TimePoint now);
  void drop(std::uint64_t process);

 private:
  struct Told {
    std::vector<HeldLine> lines;
    base::TimePoint at;
  };

  std::map<std::pair<std::uint64_t, std::uint64_t>, Told> told_;  // by group and process
  base::TimePoint purges_at_;
};

}  // namespace brigade::node
