// What the connections of one protocol hold in memory for their clients, together: unfinished
// requests and unread answers. Each connection alone has its bounds; ten thousand at their bounds
// would still be gigabytes. Over the budget, a connection that holds more than its small part has
// to go.
#pragma once

#include <cstddef>
#include <memory>
#include <utility>

namespace brigade::api {

class MemoryBudget {
 public:
  // What a connection may always hold: honest clients' requests and answers are smaller.
  static constexpr std::size_t kSmall = std::size_t{32} << 10U;

  explicit MemoryBudget(std::size_t budget) : budget_(budget) {}

  // One connection's part; given back when it ends.
  class Part {
   public:
    explicit Part(std::shared_ptr<MemoryBudget> budget) : budget_(std::move(budget)) {}
    ~Part() { budget_->held_ -= held_; }
    Part(const Part&) = delete;
    Part& operator=(const Part&) = delete;

    // It holds this many bytes now. False: it has to go.
    [[nodiscard]] bool hold(std::size_t bytes) {
      budget_->held_ = budget_->held_ - held_ + bytes;
      held_ = bytes;
      return bytes <= kSmall || budget_->held_ <= budget_->budget_;
    }
    [[nodiscard]] std::size_t held() const { return held_; }
    // Whether it may take more than it needs: up to half of the budget, and while a quarter stays
    // for others' needs.
    [[nodiscard]] bool may_grow() const {
      return held_ <= budget_->budget_ / 2 && budget_->held_ <= budget_->budget_ / 4 * 3;
    }

   private:
    std::shared_ptr<MemoryBudget> budget_;  // a connection may outlive its server
    std::size_t held_ = 0;
  };

  [[nodiscard]] std::size_t held() const { return held_; }

 private:
  std::size_t budget_;
  std::size_t held_ = 0;
};

}  // namespace brigade::api
