// Looks up host names for everything that runs on one io_context, so that a name whose look-up
// hangs delays neither another name nor the end of the process.
//
// Each name has at most one look-up under way, on a thread of its own that nobody joins. Answers
// and failures are remembered for a short time. The last good addresses of a name stay in use for
// as long as its look-ups fail or are slow.
//
// Threads: single-threaded (the io_context's), but for the look-ups.
#pragma once

#include <chrono>
#include <cstddef>
#include <deque>
#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include <asio/io_context.hpp>
#include <asio/ip/address.hpp>
#include <asio/steady_timer.hpp>

#include "base/result.h"
#include "base/time.h"

namespace brigade::net {

using Addresses = std::vector<asio::ip::address>;

// An IPv4 address as a dual-stack socket reports it, made an IPv4 address again.
asio::ip::address unmapped(const asio::ip::address& address);

// Use asio::use_service<Resolver>(io).
class Resolver final : public asio::io_context::service {
 public:
  static inline asio::io_context::id id;  // by which Asio finds it

  static constexpr std::size_t kThreadsMax = 64;
  static constexpr std::size_t kNamesMax = 4096;

  struct Answer {
    Addresses addresses;  // the last good ones; empty if there never were any
    std::string problem;  // with the latest look-up, as a sentence that names DNS; empty: none
  };
  using Done = std::function<void(const Answer&)>;

  struct Settings {
    // Blocks; runs on any thread, and perhaps after the resolver is gone. Empty: getaddrinfo.
    std::function<base::Result<Addresses>(const std::string& host)> look_up;
    // Told when a name gets a problem or another one, and with an empty one when it resolves again.
    std::function<void(const std::string& host, const std::string& problem)> changed;
    // How long an answer is remembered. A failure that took longer is remembered for as long as it
    // took.
    base::Duration remember = base::seconds(1);
    // How long callers wait for a look-up if there is an earlier answer, and if there is none.
    base::Duration refresh_patience = base::milliseconds(200);
    base::Duration patience = base::seconds(2);
  };

  explicit Resolver(asio::io_context& io);
  void configure(Settings settings) { settings_ = std::move(settings); }

  // `host` is a name or a numeric address. Calls `done` once, from the loop and never from within,
  // after `patience` at the latest.
  void resolve(const std::string& host, Done done);
  // What is known now, without waiting. Starts a look-up if that is older than `max_age`.
  Answer known(const std::string& host, base::Duration max_age);

 private:
  using Clock = std::chrono::steady_clock;
  struct Name {
    explicit Name(asio::io_context& io) : timer(io) {}
    Answer answer;
    std::optional<Clock::time_point> answered;  // when the last look-up ended
    base::Duration failure_took{0};
    std::optional<Clock::time_point> asked;  // a look-up is under way or queued since then
    bool overdue = false;                    // callers do not wait for it any more
    std::vector<Done> waiting;
    asio::steady_timer timer;
  };
  struct Mailbox;

  void shutdown() override;
  // Null: too many names are being looked up.
  Name* refreshed(const std::string& host, base::Duration max_age);
  void watch(const std::string& host, Name& name, base::Duration patience);
  void start_threads();
  void start_thread(const std::string& host, bool failing);
  void finish(const std::string& host, const base::Result<Addresses>& result);
  void set_problem(const std::string& host, Name& name, const std::string& reason);
  static void answer_waiting(Name& name);

  asio::io_context& io_;
  Settings settings_;
  std::map<std::string, Name> names_;
  // Hosts that wait for a thread. Those whose last look-up failed get half of the threads at most.
  std::deque<std::string> queued_;
  std::deque<std::string> queued_failing_;
  std::size_t threads_ = 0;
  std::size_t failing_threads_ = 0;
  std::shared_ptr<Mailbox> mailbox_;
};

}  // namespace brigade::net
