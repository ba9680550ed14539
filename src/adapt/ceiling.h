// The most that one node admits of one limit, by the state of its own server (protocol 10.4). It
// has two parts, and a healthy server has neither. One keeps the server's queues short, and needs
// reports. The other is a rate, which follows the server's resources where nobody reports, and
// memory that keeps rising.
//
// Amounts are tokens, and times but the arguments are in seconds.
#pragma once

#include <cstdint>
#include <memory>
#include <optional>

#include "adapt/ceiling_status.h"
#include "adapt/gates.h"
#include "adapt/visit.h"
#include "adapt/watch_rule.h"
#include "base/time.h"

namespace brigade::adapt {

class ServerQueues;

class Ceiling {
 public:
  explicit Ceiling(base::TimePoint now);
  Ceiling(const Ceiling&) = delete;
  Ceiling(Ceiling&& other) noexcept;
  Ceiling& operator=(const Ceiling&) = delete;
  Ceiling& operator=(Ceiling&& other) noexcept;
  ~Ceiling();

  // `floor`: so many tokens per second always pass. Requires: floor > 0.
  void configure(double floor, base::Duration acceptable_latency);

  // How long a request must wait for room. Zero: it has room now.
  [[nodiscard]] base::Duration wait_for(const Visit& visit, base::TimePoint now);
  // That request had no room.
  Shed refuse(const Visit& visit);
  // A request had room. One of the next two calls follows, when the limit has decided.
  void enter(double cost);
  void admitted(double cost, std::uint32_t route, base::TimePoint now);
  void withdraw(double cost);
  // Requests that were decided elsewhere, as by a proxy with an assignment.
  void count(double admitted, double refused);

  // Call advance() after a batch of them.
  void report(const VisitEnd& end, base::TimePoint now);
  void report(const GateReport& gate, base::TimePoint now);
  // The server's load since the last sample.
  void sampled(const ServiceLoad& load, base::TimePoint now);
  // Whether the other servers are in trouble too, so that refused requests have nowhere to go.
  void set_all_troubled(bool all) { all_troubled_ = all; }
  void advance(base::TimePoint now);

  // The server is in trouble, whether or not the ceiling refuses anything.
  [[nodiscard]] bool strained() const { return trouble_ || has_full_gate_ || rate(); }
  // Tokens per second. Missing: the server is not throttled.
  [[nodiscard]] std::optional<double> rate() const;
  // Tokens per second that it refuses.
  [[nodiscard]] double refused_rate() const { return refusing_; }
  [[nodiscard]] CeilingStatus status() const;

 private:
  static constexpr double kLongAgo = 1e9;

  [[nodiscard]] double rate_wait(double cost, double part) const;
  void follow_use(double seconds);
  void follow_load(double seconds);
  void follow_memory(double seconds);
  // The CPU or the network, by the last sample.
  [[nodiscard]] bool is_full() const;
  [[nodiscard]] std::optional<Reason> find_trouble() const;
  // How far this trouble may lower the rate. Missing: not at all.
  [[nodiscard]] std::optional<double> least_for(Reason trouble) const;
  void move_rate(double seconds);

  std::unique_ptr<ServerQueues> queues_;
  Gates gates_;
  double gate_wait_ = gate_wait(0);
  bool has_full_gate_ = false;
  double floor_ = 1;
  bool all_troubled_ = false;
  base::TimePoint advanced_at_;
  base::TimePoint sampled_at_;
  base::TimePoint paced_at_;

  double rate_ = 0;         // 0: none
  double ahead_ = 0;        // tokens that have passed ahead of the rate
  double floor_ahead_ = 0;  // and ahead of the floor
  std::optional<Reason> trouble_;
  Reason cause_ = Reason::kGrowth;  // of the rate

  // Sums since the last advance(), and their moving averages per second.
  double used_ = 0;
  double refused_ = 0;
  double use_ = 0;
  double refusing_ = 0;
  double calm_use_ = 0;  // while the server had room
  double calm_work_ = 0;
  // Tokens admitted, and seconds of a full CPU or network. Their ratio is the capacity.
  double use_sum_ = 0;
  double work_sum_ = 0;

  std::optional<ServiceLoad> latest_;
  ServiceLoad load_;        // smoothed
  double slow_memory_ = 0;  // follows a full memory slowly, to tell how fast it rises
  double memory_peak_ = 0;
  double memory_rises_ = 0;  // new peaks in a row
  bool foreign_ = false;     // the CPU or the network was full without any request

  // Timers.
  double used_for_ = 0;  // since the first admission
  double full_for_ = 0;  // the CPU or the network
  double stalling_for_ = 0;
  double since_memory_check_ = 0;
  double cut_for_ = 0;
  double throttled_for_ = 0;
  double since_refusal_ = kLongAgo;  // by the rate
};

}  // namespace brigade::adapt
