// The limits and keys of a world as its operator asked for them. The cluster may still have older
// ones. A key with terms of its own counts as one more limit, after the declared ones.
#pragma once

#include <cstddef>
#include <cstdint>
#include <map>
#include <optional>
#include <span>
#include <string>
#include <vector>

#include "bucket/limit_spec.h"
#include "node/store/token_store.h"

namespace brigade::sim {

// A limit's only bucket, or that of one of its keys.
struct Bucket {
  std::string limit;
  std::string key;
  friend auto operator<=>(const Bucket&, const Bucket&) = default;
};

class KnownLimits {
 public:
  explicit KnownLimits(std::uint32_t shards) : shards_(shards) {}

  // Requires: no key has terms of its own yet.
  void declare(bucket::LimitSpec spec);
  // Requires: a limit of this name is declared. Plans, patterns and `keys` are not followed.
  void change(const bucket::LimitSpec& spec);
  // Gives a key terms of its own. Without terms it has its limit's again.
  void change_key(const Bucket& bucket, const std::optional<bucket::KeyTerms>& terms);
  // Remembers the key, so that it is found by its hash.
  void add_key(const Bucket& bucket);

  // Limits are numbered from zero to size().
  [[nodiscard]] std::size_t size() const { return specs_.size(); }
  [[nodiscard]] const bucket::LimitSpec& spec(std::size_t number) const { return specs_[number]; }
  [[nodiscard]] std::span<const bucket::LimitSpec> declared() const {
    return std::span(specs_).first(declared_limits_);
  }
  // Null: no limit has this name.
  [[nodiscard]] const bucket::LimitSpec* find(const std::string& limit) const;
  // The number of a key's own limit, if the key ever had terms of its own.
  [[nodiscard]] std::optional<std::size_t> own_spec(const Bucket& bucket) const;
  [[nodiscard]] const std::map<node::KeyHash, Bucket>& keys() const { return keys_; }
  // The limit as this shard has it. Null: the shard does not have it, or it is a key's own limit
  // and another shard decides the key.
  [[nodiscard]] const node::ConfigRecord* policy_in(const node::TokenStore& store,
                                                    std::size_t spec) const;
  // Whether this is a slow limit of CL.THROTTLE. The log has no configuration of it, and a table
  // only while some key is not full.
  [[nodiscard]] bool is_implicit_prepaid(std::size_t spec) const;
  // The burst that a limit began with; nothing if its burst never changed.
  [[nodiscard]] std::optional<base::Tokens> first_burst(std::size_t spec) const;
  // The highest rate that a limit ever had; zero if the limit never changed.
  [[nodiscard]] base::Rate fastest(std::size_t spec) const;

 private:
  std::uint32_t shards_;
  std::vector<bucket::LimitSpec> specs_;  // declared ones first, then those of single keys
  std::size_t declared_limits_ = 0;
  std::map<Bucket, std::size_t> own_specs_;  // of keys that had terms of their own, in specs_
  std::vector<node::LedgerId> own_ids_;      // of the same, from the first one on
  std::map<node::KeyHash, Bucket> keys_;
  std::map<std::string, base::Tokens> first_bursts_;
  std::map<std::string, base::Rate> fastest_;
};

}  // namespace brigade::sim
