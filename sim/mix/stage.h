// What the clients, the operator and the faults of one story share: the cluster, the model of each
// key, and the first thing that went wrong.
#pragma once

#include <array>
#include <cstddef>
#include <cstdint>
#include <functional>
#include <map>
#include <optional>
#include <set>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "sim/cluster/checkers/known_limits.h"
#include "sim/cluster/world.h"
#include "sim/mix/story.h"
#include "sim/model/key.h"
#include "wire/store_codec.h"

namespace brigade::sim::mix {

// The keys that the model follows in every limit. The empty one is the bucket of a limit without
// `per`, and only the audit at the end asks for the last.
constexpr std::array<std::string_view, 8> kKeys{"",      "ann",      "bob",     "t-cat",
                                                "t-dan", "10.0.0.1", "5:t-eve", "unseen"};
// Stories call CL.THROTTLE as if it were a limit of this name.
constexpr std::string_view kThrottle = "throttle";

struct RunOptions {
  node::Bug bug = node::Bug::kNone;
  // Gets a line for each step, answer and change of leader.
  std::function<void(const std::string&)> trace = {};
};

struct Outcome {
  std::string wrong;  // empty: everything held
  double ended = 0;   // seconds
  std::uint64_t events = 0;
  std::uint64_t hash = 0;          // of all answers and messages, and their times
  std::set<std::size_t> commands;  // the alternatives of node::AdminRequest that were sent
  std::uint64_t judged = 0;        // answers that told a level
  std::uint64_t exact = 0;         // those for which the model allowed less than a token of doubt
};

// Of a process that is cut off from all others, or has only guests left.
struct Isolation {
  double cut_at = model::kEndless;
  // The first and the last of the latest requests that it has held, one soon after the other.
  double first_held = 0;
  double last_held = 0;
};

class Stage {
 public:
  // `cluster`: the fields of the story's first step.
  Stage(const Fields& cluster, RunOptions run_options);

  // Adds the keys of a limit to the model, unless it has them.
  void follow(const std::string& limit);
  // Calls `visit` for the keys of this limit, or of all.
  void each_key(const std::string& limit,
                const std::function<void(const Bucket&, model::Key&)>& visit);
  [[nodiscard]] node::KeySpace keys_of(std::string_view limit) const {
    return node::KeySpace(limit, config.key_seed);
  }
  [[nodiscard]] node::ShardId shard_of(const Bucket& bucket) const;
  [[nodiscard]] node::ThrottleRequest throttle_request() const;

  // Brings the model's clocks to the present.
  void read_clocks();
  [[nodiscard]] double wall_of(std::size_t machine) const;
  void after(double seconds, std::function<void()> act);
  // The first machine from `wanted` on whose process runs and takes requests.
  [[nodiscard]] std::optional<std::size_t> running(std::int64_t wanted) const;
  // The members that are no guests, whether or not they run.
  [[nodiscard]] std::vector<std::size_t> hosts() const;
  // Counts the starts of a machine's process; 0 while it is down.
  [[nodiscard]] std::uint64_t life_of(std::size_t machine) const;
  // A fault lasts for so long from now.
  void trouble(double seconds);
  // The same for a fault by which a process may be lost, with the slots that it holds.
  void lose_process(double seconds);

  void tell(const std::string& line) const;
  // Does nothing if `wrong` is empty.
  void fail(const std::string& subject, const std::string& wrong);

  const wire::StoreCodec codec{};
  RunOptions options;
  WorldConfig config;
  World world;
  model::Conditions conditions;
  std::map<Bucket, model::Key> keys;
  std::map<Bucket, model::Key> saved_keys;            // as the latest backup has them
  std::map<std::string, Fields, std::less<>> limits;  // as the operator last declared them
  bool shares_by_hand = false;  // some limit has had a node override or a transfer
  // Some limit has slots or in-memory keys, of which one entry may list 32,768.
  bool lists_keys = false;
  bool estimates = false;        // some use may be estimated or missing, beyond its stated error
  bool has_protected = false;    // some limit was declared with `protect`
  bool repeats_windows = false;  // a key may be in one window twice, by a restore or a calendar
  bool has_refunded = false;     // some request may have got tokens back
  std::set<std::string> forgotten_keys;
  double midnight_at = -model::kEndless;  // the latest that the wall clocks jumped to
  double crowd_at = -model::kEndless;
  double host_ran_at = 0;  // the last time that a node other than a guest ran
  double wall_at_start;    // Unix time
  std::map<std::pair<std::size_t, std::uint64_t>, Isolation> isolations;  // by machine and life
  std::map<std::size_t, double> clock_errors;
  // The largest of those errors, which nodes may have agreed on until the cluster is calm.
  model::Range agreed_error;
  bool has_wrong_clock = false;                // one, of which the model knows no more
  double clock_step_until = -model::kEndless;  // all clocks are wrong: the exception `clock-step`
  bool copying = false;                        // a backup or a restore is under way
  double withheld = 0;                         // the part of each burst that a recovery takes
  std::set<node::ShardId> lost_shards;         // that have ever lost a leader
  Outcome outcome;

 private:
  TimePoint start_;
};

}  // namespace brigade::sim::mix
