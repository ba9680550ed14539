// What declaring a limit again changes of its keys, and why the cluster cannot take that
// (protocol 4.9).
#pragma once

#include <cstddef>
#include <map>
#include <optional>
#include <set>
#include <string>
#include <vector>

#include "node/types/admin.h"
#include "node/types/commands.h"
#include "node/types/key_space.h"

namespace brigade::node {

// A key as its shard has it.
struct KnownKey {
  KeyHash hash;
  std::optional<bucket::KeyTerms> declared;
  std::vector<bucket::KeyTerms> by_hand;
};
using KnownKeys = std::map<std::string, KnownKey>;  // of one limit, by their text

// A limit with plans changes its keys in steps if it has more than these, before or afterwards.
// It is also the size of a step.
constexpr std::size_t kKeysPerStep = 1024;

struct KeyDifferences {
  std::vector<KeyChange> ended;      // were declared and are no more
  std::vector<std::size_t> changed;  // positions in the limit's `keys`; those with a plan first
};

class KeyPlan {
 public:
  // Both must outlive this. Requires: the keys of `after` are sorted.
  KeyPlan(const bucket::LimitSpec& after, const KnownKeys& known, const KeySeed& key_seed,
          std::uint32_t shards)
      : after_(after), known_(known), space_(after.name, key_seed), shards_(shards) {}

  // The declared keys as they are now, sorted. The keys of `silent` shards count as unchanged: no
  // audit event may invent a change.
  [[nodiscard]] std::vector<bucket::NamedKeyTerms> keys_before(
      const std::set<ShardId>& silent) const;
  [[nodiscard]] KeyDifferences differences() const;

  // Keys that were set by hand stay, and take places beside those of the file.
  [[nodiscard]] std::optional<Refusal> check_count() const;
  // An override may still name a plan that `before` has and the limit loses.
  [[nodiscard]] std::optional<Refusal> check_plans(const bucket::LimitSpec& before,
                                                   const std::set<ShardId>& silent) const;

 private:
  // Calls visit(text, wanted, known) for each key of either side, in order. One may be null.
  template <class Visit>
  void for_each_key(const Visit& visit) const;

  const bucket::LimitSpec& after_;
  const KnownKeys& known_;
  KeySpace space_;
  std::uint32_t shards_;
};

// The limit without its keys.
[[nodiscard]] bucket::LimitSpec without_keys(bucket::LimitSpec& limit);
// The plans of `after`, and those that only `before` has.
[[nodiscard]] bucket::Plans plans_of_both(const bucket::LimitSpec& before,
                                          const bucket::LimitSpec& after);

}  // namespace brigade::node
