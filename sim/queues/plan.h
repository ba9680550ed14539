// A world of workers that wait for limits, and what they saw in it. Times are in seconds.
#pragma once

#include <cstddef>
#include <cstdint>
#include <limits>
#include <string>
#include <vector>

#include "bucket/limit_spec.h"
#include "node/types/decision.h"
#include "node/types/injected_bugs.h"

namespace brigade::sim::queues {

constexpr double kNever = std::numeric_limits<double>::infinity();
constexpr double kHourEnds = 9;  // of the quotas
constexpr double kWorkMost = 0.3;
constexpr double kHold = 2;
constexpr int kRaisedBy = 5;
constexpr std::size_t kKeyCount = 6;

struct Part {
  std::size_t limit = 0;
  std::int64_t cost = 1;
  std::size_t key = 0;
};

// It asks, waits for the answer, works if it is admitted, rests, and asks again. If its node
// drains or stops, it goes on waiting at the next.
struct Worker {
  std::size_t node = 0;
  std::vector<Part> parts;
  double wait = 0;
  double rest = 0.02;  // on average
  double work = 0;
  bool is_low = false;   // its class
  bool refunds = false;  // it reserves, and uses nothing
};

struct Phase {
  enum Kind : std::uint8_t { kCalm, kRaise, kPause, kBlock, kDrain, kCrashLeader, kCrash, kLoss };
  Kind kind = kCalm;
  double at = 0;
  double lasts = 0;
  std::size_t target = 0;  // a limit and its key 0, a node, or a shard
};

struct Plan {
  std::uint64_t seed = 1;
  std::size_t nodes = 3;
  std::size_t guests = 0;  // the last of those
  std::uint32_t shards = 1;
  bool rotates = false;           // leaders hand over every few seconds
  bool restarts = false;          // a node that drains also stops, and starts again
  bool outlives_crashes = false;  // a call goes on at the next node after a crash too
  std::vector<bucket::LimitSpec> limits = {};
  std::vector<Worker> workers = {};
  std::vector<Phase> phases = {};
  double seconds = 26;
  double reconnecting = 0.001;  // from the answer of a draining node to the next request
};

struct Call {
  const Worker* worker = nullptr;
  std::size_t node = 0;
  double asked = 0;
  double answered = kNever;
  node::Verdict verdict = node::Verdict::kUncertain;
  node::Reason reason = node::Reason::kNone;
  std::vector<double> refunded = {};  // by part, as its settlement was told
  double moved = -kNever;             // when it last went to another node

  [[nodiscard]] bool admitted() const { return verdict == node::Verdict::kAdmitted; }
};

struct Record {
  std::vector<Call> calls;        // in the order of asking
  std::vector<double> confirmed;  // when each phase's command was answered
  std::uint64_t messages = 0;
  std::uint64_t admissions = 0;
  std::uint64_t hash = 0;
  std::string broken;  // by the checkers of every cluster
};

struct Finding {
  std::string broken;  // the first rule that was; empty: all held
  double latest = 0;   // the most that a request waited longer than in the central queue
};

// A limit with a queue and the class `low`.
bucket::LimitSpec limit_of(std::string name, std::int64_t rate, std::int64_t burst);
// Declares a multiple of the rate, and makes the former one the floor.
void make_adaptive(bucket::LimitSpec& spec, std::int64_t times);
Plan draw_plan(std::uint64_t seed);
// The record points into the plan.
Record play(const Plan& plan, node::Bug bug = node::Bug::kNone);
Finding judge(const Plan& plan, const Record& record);

}  // namespace brigade::sim::queues
