#include "api/socket/intake_queue.h"

#include <deque>

#include <doctest/doctest.h>

namespace brigade::api::intake_queue_test {

struct Client final : IntakeQueue::Member {
  void resume() override {}
  bool has_left() override { return false; }
  [[nodiscard]] IntakeQueue::TimePoint answered_at() const override { return answered; }
  IntakeQueue::TimePoint answered = IntakeQueue::TimePoint::max();
};
constexpr IntakeQueue::TimePoint kStart{std::chrono::hours(1)};

IntakeQueue::Turn next(IntakeQueue& queue, double taken, IntakeQueue::Duration after = {}) {
  return queue.next(taken, kStart + after).value_or(IntakeQueue::Turn());
}

TEST_CASE("a single request overtakes pipelines, also when they have filled the room") {
  IntakeQueue queue;
  std::deque<Client> clients(3);
  queue.add(clients[0], 500, kStart);
  queue.add(clients[1], 20, kStart);
  queue.add(clients[2], 0, kStart);
  CHECK(next(queue, 3).member == nullptr);
  CHECK(next(queue, 1.1).member == &clients[2]);
  CHECK(next(queue, 1.1).member == nullptr);
  CHECK(next(queue, 0.9).member == &clients[1]);
  queue.remove(clients[0]);
  CHECK(queue.size() == 0);
}

TEST_CASE("single requests without end do not starve a pipeline") {
  IntakeQueue queue;
  Client pipeline;
  Client single;
  queue.add(pipeline, 500, kStart);
  for (int i = 0; i < 20 && pipeline.is_queued(); ++i) {
    queue.add(single, 0, kStart + IntakeQueue::kOverdue);
    CHECK(!next(queue, 0, IntakeQueue::kOverdue).turned_away);
  }
  CHECK(!pipeline.is_queued());
}

TEST_CASE("a pipeline goes on with its turn, and settlements overtake it without starving it") {
  using Place = IntakeQueue::Place;
  IntakeQueue queue;
  Client waiting;
  Client running;
  Client settling;
  queue.add(waiting, 500, kStart);
  queue.add(running, 500, kStart, Place::kFront);
  queue.add(settling, 500, kStart, Place::kSettlements);
  CHECK(next(queue, 0).member == &settling);
  for (int i = 0; i < 20 && running.is_queued(); ++i) {
    queue.add(settling, 500, kStart, Place::kSettlements);
    next(queue, 0);
  }
  CHECK(!running.is_queued());
  CHECK(waiting.is_queued());
}

TEST_CASE("in a crowd the newest request goes first, and overdue ones are turned away") {
  IntakeQueue queue;
  std::deque<Client> clients(IntakeQueue::kCrowd + 12);
  for (Client& one : clients) {
    queue.add(one, 0, kStart);
  }
  CHECK(next(queue, 0).member == &clients.front());
  CHECK(next(queue, 0, IntakeQueue::kStale).member == &clients.back());
  CHECK(next(queue, 3, IntakeQueue::kStale).member == nullptr);
  while (const auto turn = queue.next(3, kStart + IntakeQueue::kOverdue)) {
    CHECK(turn->turned_away);
  }
  CHECK(queue.size() == IntakeQueue::kCrowd);
}

TEST_CASE("a client that pauses between its requests is not buried under a flood") {
  for (const bool has_paused : {true, false}) {
    CAPTURE(has_paused);
    IntakeQueue queue;
    std::deque<Client> clients(100);
    Client& modest = clients[50];
    modest.answered = kStart - IntakeQueue::kPause / (has_paused ? 1 : 2);
    for (Client& one : clients) {
      queue.add(one, 0, kStart);
    }
    next(queue, 0, IntakeQueue::kStale);
    next(queue, 0, IntakeQueue::kStale);
    CHECK(modest.is_queued() == !has_paused);
    CHECK(!clients.back().is_queued());
  }
}

}  // namespace brigade::api::intake_queue_test
