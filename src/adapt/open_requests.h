// Counts the requests that a node has admitted and whose answer nobody has reported. A report finds
// its request by the time of its admission. Times are in seconds. Allocates nothing.
#pragma once

#include <array>
#include <cstddef>
#include <cstdint>

namespace brigade::adapt {

class OpenRequests {
 public:
  void add(double now);
  // Ends the request nearest to `began`. Returns how many were open then, itself included.
  double end(double began);
  // Stops counting streams, and requests whose reports are lost.
  void forget_before(double time);
  [[nodiscard]] double forgotten_before() const { return forgotten_before_; }
  [[nodiscard]] std::uint32_t count() const { return count_; }
  [[nodiscard]] std::uint32_t count_between(double from, double to) const;

 private:
  static constexpr std::size_t kGroups = 64;
  // Requests that were admitted at about the same time.
  struct Group {
    double first = 0;
    double last = 0;
    double ahead = 0;  // the sum of count() after each admission
    std::uint32_t size = 0;
    std::uint32_t open = 0;
  };

  void merge_nearest();

  std::array<Group, kGroups> groups_{};  // oldest first
  std::size_t used_ = 0;
  std::uint32_t count_ = 0;
  double forgotten_before_ = 0;
};

}  // namespace brigade::adapt
