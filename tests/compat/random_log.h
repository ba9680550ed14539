// Makes a log of random commands, and notes what this program's store makes of them. Most commands
// fit the store's state; the others are late, repeated or refused. Add each new command here.
#pragma once

#include <cstddef>
#include <cstdint>
#include <string>
#include <vector>

#include "base/prng.h"
#include "node/store/token_store.h"
#include "tests/compat/recorded_log.h"

namespace brigade::compat {

class RandomLog {
 public:
  explicit RandomLog(std::uint64_t seed);

  // Raises the cluster version, and adds about this many entries. Requires: kOldestVersion or
  // later.
  void extend(node::ClusterVersion version, std::size_t entries);
  [[nodiscard]] const Log& log() const { return log_; }

 private:
  // A key of a declared limit, or the only bucket of a limit without keys.
  struct Key {
    node::LedgerId id;
    std::string text;
    bucket::LimitSpec policy;  // named like the key's table

    [[nodiscard]] node::LedgerId bucket() const { return {.limit = policy.name, .key = id.key}; }
  };

  void step();
  // Leaves out a command that the cluster version does not permit, or that no replica could read.
  bool add(const node::Command& command);
  void add_entry(const std::string& command);
  [[nodiscard]] node::ShardTime later();
  [[nodiscard]] base::Tokens part_of(base::Tokens whole);
  [[nodiscard]] node::NodeId some_node();
  [[nodiscard]] node::KeyHash some_request();
  [[nodiscard]] Key key_of(const bucket::LimitSpec& limit);
  [[nodiscard]] std::vector<std::string> tables_of(const bucket::LimitSpec& limit) const;

  bool declare(const bucket::LimitSpec& spec, node::Configure command);
  void change_limit(const bucket::LimitSpec& usual);
  void add_leaders_memory(const bucket::LimitSpec& limit, node::Configure& command);
  void change_keys(const bucket::LimitSpec& limit);
  void use(const bucket::LimitSpec& limit);
  void change_shares(const bucket::LimitSpec& limit);
  void take_strictly(const bucket::LimitSpec& limit);
  void spend_ahead(const bucket::LimitSpec& limit);
  void mark_slots(const bucket::LimitSpec& limit);
  [[nodiscard]] bool lacks_counters(const bucket::LimitSpec& limit) const;
  void convert(const bucket::LimitSpec& limit);
  void begin_window(const bucket::LimitSpec& limit);
  void sell(const Key& key);
  void count(const bucket::LimitSpec& limit, const Key& key);
  [[nodiscard]] bool keeps_calls(const bucket::LimitSpec& limit) const;
  void follow_call(const bucket::LimitSpec& limit);
  void add_to_call(node::StrictTake take, node::StrictBatch& batch);
  void change_bans(const bucket::LimitSpec& limit);
  void change_leader(const bucket::LimitSpec& limit);
  void change_override(const bucket::LimitSpec& limit);
  void change_session();
  void throttle(std::uint64_t keys);
  void save(const bucket::LimitSpec& limit, node::Configure& step);
  void save_use(const bucket::LimitSpec& limit, node::Restore& step);
  void restore();

  base::Prng rng_;
  node::TokenStore store_{kShard, kShards};
  std::vector<bucket::LimitSpec> usual_;
  Log log_;
  Records stored_;
  Records pages_;
  node::ShardTime now_{0};
  std::int64_t window_ = 20'000 * bucket::kMsPerDay;
  std::uint64_t requests_ = 8;
};

}  // namespace brigade::compat
