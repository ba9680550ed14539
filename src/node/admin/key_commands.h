// What operators say of single keys, as commands for the shards of these keys (protocol 4.9).
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "node/types/admin.h"
#include "node/types/commands.h"
#include "node/types/key_space.h"
#include "node/types/messages.h"

namespace brigade::node {

class TokenStore;

// Where keys live, in this cluster.
class KeyCommands {
 public:
  KeyCommands(const KeySeed& key_seed, std::uint32_t shards) : seed_(key_seed), shards_(shards) {}

  // A limit's keys as a file declares them become changes, in a command for this shard only those
  // of its own keys.
  void declare(Configure& command, ShardId shard) const;

  // One command, and the shard that it is for.
  struct ForShard {
    ShardId shard;
    Configure command;
  };
  // Without `terms`: clears what was set.
  [[nodiscard]] ForShard set(const Override& wanted) const;
  // `request`: random.
  [[nodiscard]] ForShard reset(const ResetBucket& wanted, const KeyHash& request) const;
  [[nodiscard]] ForShard forget(const std::string& limit, const std::string& key) const;

  // Which keys a survey is to tell of.
  [[nodiscard]] LedgerId only(const ListOverrides& wanted) const;

 private:
  [[nodiscard]] ForShard one(KeyChange change, const std::string& limit) const;

  KeySeed seed_;
  std::uint32_t shards_;
};

// Adds the keys of one shard that a survey asks for.
void add_wanted_keys(const TokenStore& store, const KeySeed& seed, const SurveyRequest& request,
                     SurveyReply& reply);
// Why it is refused; nullopt: it is not. Null: no such limit is declared.
std::optional<Refusal> mistake_in_key(const std::string& limit, const bucket::LimitSpec* spec);
std::optional<Refusal> mistake_in(const ResetBucket& reset, const bucket::LimitSpec* spec);
// As operators see what was said by hand.
void add_overrides(const std::vector<KeyRecord>& keys, std::vector<Override>& out);

}  // namespace brigade::node
