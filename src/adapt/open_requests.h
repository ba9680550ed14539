// Counts the requests that a node has admitted and whose end nobody has reported. A report does not
// name its request, so it ends the oldest one. Allocates nothing.
#pragma once

#include <array>
#include <cstddef>
#include <cstdint>

#include "base/time.h"

namespace brigade::adapt {

class OpenRequests {
 public:
  void add(base::TimePoint now);
  void end_oldest();
  void withdraw_newest();
  // Forgets those older than `age`, whose reports are lost or were never sent.
  void forget_older(base::Duration age, base::TimePoint now);
  [[nodiscard]] std::uint32_t count() const { return count_; }

 private:
  static constexpr std::size_t kGroups = 32;
  // Requests that were admitted at about the same time.
  struct Group {
    base::TimePoint first;
    base::TimePoint last;
    std::uint32_t count = 0;
  };

  Group& at(std::size_t position) { return groups_.at((oldest_ + position) % kGroups); }
  void drop_oldest();

  std::array<Group, kGroups> groups_{};
  std::size_t oldest_ = 0;
  std::size_t used_ = 0;
  std::uint32_t count_ = 0;
  base::Duration width_{0};  // of a group
};

}  // namespace brigade::adapt
