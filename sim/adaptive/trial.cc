#include "sim/adaptive/trial.h"

#include <algorithm>
#include <deque>
#include <memory>
#include <utility>

#include "sim/adaptive/dice.h"
#include "sim/adaptive/server.h"

namespace brigade::sim::adaptive {
namespace {

constexpr std::size_t kMomentsPerPhase = 60;
constexpr std::size_t kWarmUpMoments = 40;

class Trial {
 public:
  Trial(const Scenario& scenario, Limiter& limiter, std::uint64_t seed);
  Score run();

 private:
  struct Attempt {
    Server* server = nullptr;
    std::size_t retries_left = 0;
    double sent = 0;
    Limiter::Report report = {};  // empty once the attempt has ended
  };
  // Of one server in the present phase.
  struct Potential {
    double demand = 0;
    double capacity = 0;
  };

  [[nodiscard]] bool scored(double time) const {
    return time >= kWarmUpMoments * moment_length_ && time < scenario_.length();
  }
  void arrive();
  void attempt(Server& server, std::size_t retries_left);
  void call(const std::shared_ptr<Attempt>& attempt);
  void end(Attempt& attempt, bool ok);
  void retry(Server& server, std::size_t retries_left);
  void end_moment();
  void end_phase();

  const Scenario& scenario_;
  Limiter& limiter_;
  const double moment_length_;
  // Separate dice give every limiter the same arrivals.
  Dice arrivals_;
  Dice work_;
  Dice clients_;
  std::deque<Server> servers_;
  std::size_t phase_ = 0;

  std::vector<Potential> potentials_;
  double possible_ = 0;
  double admitted_ = 0;
  double in_time_ = 0;
  std::vector<float> latencies_;  // of unanswered requests: the deadline
  Moment moment_;
  double answers_in_moment_ = 0;
  Score score_;
};

Trial::Trial(const Scenario& scenario, Limiter& limiter, std::uint64_t seed)
    : scenario_(scenario),
      limiter_(limiter),
      moment_length_(scenario.phase_length / kMomentsPerPhase),
      arrivals_(seed),
      work_(seed + (1ULL << 32U)),
      clients_(seed + (2ULL << 32U)),
      potentials_(scenario.servers) {
  for (std::size_t number = 0; number < scenario.servers; ++number) {
    servers_.emplace_back(number, scenario, limiter, work_);
  }
}

void Trial::arrive() {
  for (std::size_t i = 0; i < scenario_.batch; ++i) {
    Server& server = servers_[arrivals_.index(servers_.size())];
    potentials_[server.number()].demand += scored(limiter_.now()) ? 1 - scenario_.errors : 0;
    attempt(server, scenario_.retries);
  }
  const double per_second =
      scenario_.phases[phase_].demand * scenario_.capacity() * static_cast<double>(servers_.size());
  limiter_.after(arrivals_.exponential(static_cast<double>(scenario_.batch) / per_second),
                 [this] { arrive(); });
}

void Trial::attempt(Server& server, std::size_t retries_left) {
  limiter_.ask(
      server, [this, &server, retries_left, sent = limiter_.now()](Limiter::Report report) {
        if (report) {
          call(std::make_shared<Attempt>(Attempt{&server, retries_left, sent, std::move(report)}));
        } else {
          retry(server, retries_left);
        }
      });
}

void Trial::call(const std::shared_ptr<Attempt>& attempt) {
  if (const double part = scenario_.phases[phase_].hanging; part > 0 && clients_.chance(part)) {
    return;
  }
  const double deadline = scenario_.deadline * scenario_.work;
  const double unloaded = attempt->server->unloaded_latency();
  std::optional<std::size_t> index;
  if (scored(attempt->sent)) {
    admitted_ += 1;
    index = latencies_.size();
    latencies_.push_back(static_cast<float>(deadline / unloaded));
  }
  limiter_.after(std::max(0.0, attempt->sent + deadline - limiter_.now()),
                 [this, attempt] { end(*attempt, false); });
  attempt->server->serve([this, attempt, unloaded, index](bool ok) {
    const double latency = limiter_.now() - attempt->sent;
    if (index) {
      latencies_[*index] = static_cast<float>(latency / unloaded);
    }
    answers_in_moment_ += 1;
    moment_.latency += (latency - moment_.latency) / answers_in_moment_;
    end(*attempt, ok);
  });
}

void Trial::end(Attempt& attempt, bool ok) {
  const Limiter::Report report = std::exchange(attempt.report, nullptr);
  if (!report) {
    return;
  }
  if (!scenario_.phases[phase_].mute && !clients_.chance(scenario_.unreported)) {
    report(ok, limiter_.now() - attempt.sent);
  }
  if (ok) {
    in_time_ += scored(attempt.sent) ? 1 : 0;
    moment_.in_time += 1 / moment_length_;
  } else {
    retry(*attempt.server, attempt.retries_left);
  }
}

void Trial::retry(Server& server, std::size_t retries_left) {
  if (retries_left > 0) {
    limiter_.after(scenario_.work * clients_.uniform(0.5, 1.5),
                   [this, &server, retries_left] { attempt(server, retries_left - 1); });
  }
}

void Trial::end_moment() {
  const bool warm = score_.moments.size() >= kWarmUpMoments;
  for (const Server& server : servers_) {
    moment_.capacity += server.capacity();
    potentials_[server.number()].capacity += warm ? server.capacity() * moment_length_ : 0;
  }
  moment_.end = limiter_.now();
  moment_.workers = static_cast<double>(servers_.front().workers());
  moment_.status = limiter_.status();
  score_.moments.push_back(std::exchange(moment_, {}));
  answers_in_moment_ = 0;
  if (score_.moments.size() % kMomentsPerPhase == 0) {
    end_phase();
  }
}

void Trial::end_phase() {
  for (Potential& potential : potentials_) {
    possible_ += std::min(potential.demand, potential.capacity);
    potential = {};
  }
  if (phase_ + 1 < scenario_.phases.size()) {
    servers_.front().enter(scenario_.phases[++phase_]);
    if (scenario_.leader_crashes) {
      limiter_.crash_leader();
    }
  }
}

Score Trial::run() {
  for (std::size_t i = 1; i <= kMomentsPerPhase * scenario_.phases.size(); ++i) {
    limiter_.after(static_cast<double>(i) * moment_length_, [this] { end_moment(); });
  }
  arrive();
  score_.broken = limiter_.run_until(scenario_.length() + scenario_.deadline * scenario_.work);
  if (!latencies_.empty()) {
    const auto p99 = latencies_.begin() + static_cast<std::ptrdiff_t>(latencies_.size() * 99 / 100);
    std::ranges::nth_element(latencies_, p99);
    score_.p99 = *p99;
    score_.goodput = 100 * in_time_ / possible_;
    score_.failed = 100 * (1 - in_time_ / admitted_);
  }
  return std::move(score_);
}

}  // namespace

Score run_trial(const Scenario& scenario, Limiter& limiter, std::uint64_t seed) {
  return Trial(scenario, limiter, seed).run();
}

}  // namespace brigade::sim::adaptive
