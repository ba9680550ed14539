// A bound on the requests in flight of one queue, and the experiment that tests it (protocol 10.4).
// It goes in rounds, each of the requests admitted since the last. If a round with fewer requests
// ahead is quicker, there is a queue. If it is not, refusing cures nothing, and the bound ends.
//
// Times are in seconds. Allocates nothing.
#pragma once

#include <cstdint>
#include <limits>

#include "adapt/answers.h"
#include "adapt/workers.h"

namespace brigade::adapt {

class Bound {
 public:
  static constexpr double kUnknownWork = 0.25;
  static constexpr double kLately = 2;

  enum class State : std::uint8_t {
    kOnTrial,       // no round has shown a queue yet
    kContradicted,  // one round has shown none, but a flood gets a second
    kProven,        // fewer requests were quicker
    kEnded,
  };

  // What a rule of judge() has concluded.
  struct Start {
    bool is_older = false;  // the queue was there before the first request
    double pace = 0;        // of the queue, in requests per second
    double work = 0;
    double usual_at_most = std::numeric_limits<double>::infinity();
    double patience = 0;  // 0: not known
  };

  // The queue at present.
  struct Sight {
    const Answers* answers = nullptr;
    const Typical* newest = nullptr;
    double acceptable = 0;  // a latency that is no trouble
    bool has_lower = false;
    bool is_flooded = false;
    double reported_at = 0;
  };

  Bound(const Start& start, const Typical& newest, Workers& workers, double now);

  // Work and wait together. `part`: how much of the wait the request's class may use.
  // `bound` may be null.
  [[nodiscard]] static double allowed_latency(const Bound* bound, double part, const Sight& sight,
                                              const Workers& workers);
  [[nodiscard]] double most_in_flight(double part, const Sight& sight,
                                      const Workers& workers) const;
  void refuse(double now) { refused_at_ = now; }
  // Takes in new answers.
  void follow(const Sight& sight, Workers& workers);

  [[nodiscard]] State state() const { return state_; }
  [[nodiscard]] bool is_older() const { return is_older_; }
  [[nodiscard]] double began() const { return began_; }
  [[nodiscard]] double pace() const { return pace_; }
  [[nodiscard]] bool throttles(double now) const { return now - refused_at_ < kLately; }
  // Requests end at their timeout, so the server may have many more than are in flight.
  [[nodiscard]] static bool is_blind(const Sight& sight, const Workers& workers);

 private:
  enum class Round : std::uint8_t {
    kPlain,
    kProbe,       // it admits at most `round_size_`
    kFirstProbe,  // likewise, but not of the highest class, as shedding the lower may be enough
    kWidened,     // it admits at least `round_size_`, since workers were idle
  };

  void judge_round(const Typical& round, const Sight& sight, Workers& workers);
  void prove(double quicker, double now, Workers& workers);
  void probe(const Typical& round, bool spares_highest);
  void end(double work, Workers& workers);

  State state_ = State::kOnTrial;
  bool is_older_;
  double began_;
  double pace_;
  bool is_in_flood_ = false;
  double refused_at_ = kLongAgo;

  Round round_ = Round::kPlain;
  double round_size_ = 0;
  double round_began_;
  Typical before_;  // the round with which this one is compared
  double tested_at_;
};

}  // namespace brigade::adapt
