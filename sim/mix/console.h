// Sends an operator's requests to the nodes, and calls back with their replies.
#pragma once

#include <cstddef>
#include <cstdint>
#include <functional>
#include <map>

#include "sim/mix/stage.h"

namespace brigade::sim::mix {

class Console {
 public:
  using Reply = std::function<void(const node::AdminReply&)>;

  // `stage` must outlive this.
  explicit Console(Stage& stage) : stage_(stage) {}

  // Asks the first running machine from `wanted` on. If its process ends before it replies, the
  // reply is an unconfirmed refusal. Never calls back before it returns.
  void call(std::int64_t wanted, const node::AdminRequest& request, Reply reply);
  // Asks this machine, also if it drains.
  void call_at(std::size_t machine, const node::AdminRequest& request, Reply reply);
  // Repeats the request until it is not refused, or fails the story.
  void insist(const std::function<node::AdminRequest()>& request, const Reply& reply,
              int tries = 0);
  // Calls `act` once no fault is left.
  void when_calm(const std::function<void()>& act);

  void hear(const node::Actions& actions);
  void look_after_calls();
  [[nodiscard]] bool idle() const { return calls_.empty(); }
  [[nodiscard]] std::int64_t wall_ms() const {
    return static_cast<std::int64_t>((stage_.wall_at_start + stage_.conditions.now) * 1000);
  }

 private:
  struct Call {
    std::size_t machine = 0;
    std::uint64_t life = 0;
    double sent = 0;
    Reply reply;
  };

  Stage& stage_;
  std::map<node::Ticket, Call> calls_;
};

}  // namespace brigade::sim::mix
