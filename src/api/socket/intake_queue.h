// The order in which connections get their turn while a node is overloaded (protocol O2, O3).
//
// Single requests go first, and among many those of clients that pause between their requests.
// Pipelines are grouped by their backlog, and the groups take turns, so a flood delays mostly its
// like. Settlements go before those groups. In a crowd, overdue connections are turned away.
//
// Threads: single-threaded. No sockets, no clock: time is handed in.
#pragma once

#include <array>
#include <chrono>
#include <cstddef>
#include <cstdint>
#include <list>
#include <optional>

namespace brigade::api {

class IntakeQueue {
 public:
  using TimePoint = std::chrono::steady_clock::time_point;
  using Duration = std::chrono::steady_clock::duration;

  // Of single requests that wait for longer, the newest goes first: its client is still there.
  static constexpr Duration kStale = std::chrono::milliseconds(30);
  static constexpr Duration kOverdue = std::chrono::milliseconds(250);
  // A client that asks again sooner after an answer is a part of the flood.
  static constexpr Duration kPause = std::chrono::milliseconds(10);
  static constexpr std::size_t kCrowd = 256;  // connections

  // Where a pipeline waits.
  enum class Place : std::uint8_t {
    kBack,
    kFront,       // it goes on with its turn
    kSettlements  // it will only end calls
  };

  class Member {
   public:
    Member() = default;
    Member(const Member&) = delete;
    Member& operator=(const Member&) = delete;
    virtual ~Member() = default;
    // Its turn has come: it runs what it has read.
    virtual void resume() = 0;
    // Whether the client has stopped sending for good, as one does that has given up.
    [[nodiscard]] virtual bool has_left() = 0;
    [[nodiscard]] virtual TimePoint answered_at() const = 0;
    [[nodiscard]] bool is_queued() const { return list_ != nullptr; }

   private:
    friend class IntakeQueue;
    std::list<Member*>* list_ = nullptr;
    std::list<Member*>::iterator place_;
    std::optional<std::list<Member*>::iterator> among_paused_;
    TimePoint since_;
    bool goes_on_ = false;
  };
  struct Turn {
    Member* member = nullptr;
    Duration waited{0};
    bool turned_away = false;
  };

  // `backlog`: about so many more requests have come behind the first. Requires: it is not queued.
  void add(Member& member, std::size_t backlog, TimePoint now, Place place = Place::kBack);
  [[nodiscard]] static bool is_pipeline(std::size_t backlog) { return backlog >= 2; }
  void remove(Member& member);
  // Removes the member whose turn it is. Nullopt: all must wait.
  std::optional<Turn> next(double room_taken, TimePoint now);
  [[nodiscard]] std::size_t size() const { return size_; }

 private:
  Turn take(Member& member, bool turned_away, TimePoint now);
  [[nodiscard]] Member* oldest() const;
  [[nodiscard]] Member& next_pipeline();

  // By the logarithm of the backlog, and last the settlements. The oldest is first, but for kFront.
  std::array<std::list<Member*>, 13> lists_;
  std::list<Member*> paused_;  // among the single requests
  std::size_t size_ = 0;
  std::size_t single_turns_ = 0;  // since a pipeline's
  std::size_t last_list_ = 0;     // of that pipeline
  std::size_t pipeline_turns_ = 0;
  TimePoint next_refusal_;
};

}  // namespace brigade::api
