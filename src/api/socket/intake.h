// Lets the connections of all client ports begin only as many requests as the node has room for,
// and for a short slice of each pass of the loop, so that peers and timers are never far behind
// (protocol O2). A connection that waits is not read.
//
// Threads: single-threaded (the io_context's).
#pragma once

#include <cstddef>
#include <memory>

#include <asio/io_context.hpp>
#include <asio/steady_timer.hpp>

#include "api/decision_service.h"
#include "api/socket/intake_queue.h"

namespace brigade::api {

class Intake {
 public:
  using Member = IntakeQueue::Member;

  // Requires: both outlive this, and this outlives its members' places in it.
  Intake(asio::io_context& io, DecisionService& service) : io_(io), service_(service), timer_(io) {}

  // Whether a connection may run what it has just read. If not, it must wait().
  [[nodiscard]] bool lets_in();
  // Its resume() is called later, unless it is removed. See IntakeQueue::add().
  void wait(Member& member, std::size_t backlog,
            IntakeQueue::Place place = IntakeQueue::Place::kBack);
  void remove(Member& member) { queue_.remove(member); }
  // Call when answers may have made room.
  void wake();

  [[nodiscard]] std::size_t waiting() const { return queue_.size(); }
  // Whether long waits add up to half of the time since the last call.
  [[nodiscard]] bool take_overloaded();

 private:
  void run();

  asio::io_context& io_;
  DecisionService& service_;
  IntakeQueue queue_;
  asio::steady_timer timer_;
  bool posted_ = false;
  bool timed_ = false;
  unsigned let_in_ = 0;  // since run()
  IntakeQueue::TimePoint slice_ends_;
  IntakeQueue::TimePoint sampled_at_ = std::chrono::steady_clock::now();
  IntakeQueue::Duration waited_{0};  // the long waits since then
  std::shared_ptr<int> alive_ = std::make_shared<int>(0);
};

}  // namespace brigade::api
