// The lines of held calls that nodes have told a leader of (protocol 15.10). The leader passes
// them on, since each node judges its own calls, and adds their cost to the retry time of others.
//
// Threads: single-threaded (owner: QueueServer). Limits: each node bounds its own held calls.
#pragma once

#include <cstdint>
#include <map>
#include <set>
#include <span>
#include <utility>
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
  // The cost of the calls that are held for this bucket, in this class and in higher ones.
  [[nodiscard]] Tokens cost_of(const KeyHash& key, bucket::Permille reserved,
                               base::TimePoint now) const;

 private:
  using Teller = std::pair<std::uint64_t, std::uint64_t>;  // a group and a process
  struct Told {
    std::vector<HeldLine> lines;
    base::TimePoint at;
  };

  template <class Ends>
  void erase_if(const Ends& ends);

  std::map<Teller, Told> told_;
  std::set<std::pair<KeyHash, Teller>> by_bucket_;
  base::TimePoint purges_at_;
};

}  // namespace brigade::node
