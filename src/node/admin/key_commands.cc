#include "node/admin/key_commands.h"

#include <algorithm>
#include <utility>

#include "bucket/limit_kind.h"
#include "node/store/request_ids.h"
#include "node/store/token_store.h"
#include "node/types/key_layers.h"

namespace brigade::node {

void KeyCommands::declare(Configure& command, ShardId shard) const {
  for (bucket::LimitSpec& limit : command.limits) {
    const KeySpace space(limit.name, seed_);
    for (bucket::NamedKeyTerms& one : limit.keys) {
      const KeyHash key = space.hash(one.key);
      if (space.home(key, shards_) == shard) {
        command.keys.push_back({.act = KeyChange::Act::kDeclare,
                                .id = {.limit = limit.name, .key = key},
                                .key = std::move(one.key),
                                .rule = {.terms = one.terms}});
      }
    }
    limit.keys.clear();
    if (limit.per_key) {
      command.keys_of.push_back(limit.name);
    }
  }
}

KeyCommands::ForShard KeyCommands::one(KeyChange change, const std::string& limit) const {
  const KeySpace space(limit, seed_);
  change.id = {.limit = limit, .key = space.hash(change.key)};
  ForShard made{.shard = space.home(change.id.key, shards_), .command = {}};
  made.command.keys.push_back(std::move(change));
  return made;
}

KeyCommands::ForShard KeyCommands::set(const Override& wanted) const {
  return one({.act = KeyChange::Act::kOverride, .key = wanted.key, .rule = wanted.rule},
             wanted.limit);
}

KeyCommands::ForShard KeyCommands::reset(const ResetBucket& wanted, const KeyHash& request) const {
  return one({.act = KeyChange::Act::kReset,
              .key = wanted.key,
              .request = nodes_id(request),
              .by_client = wanted.by_client},
             wanted.limit);
}

KeyCommands::ForShard KeyCommands::forget(const std::string& limit, const std::string& key) const {
  return one({.act = KeyChange::Act::kForget, .key = key}, limit);
}

LedgerId KeyCommands::only(const ListOverrides& wanted) const {
  return {.limit = wanted.limit,
          .key = wanted.key.empty() ? KeyHash{} : KeySpace(wanted.limit, seed_).hash(wanted.key)};
}

void add_wanted_keys(const TokenStore& store, const KeySeed& seed, const SurveyRequest& request,
                     SurveyReply& reply) {
  const KeyLimits& keys = store.key_limits();
  if (request.filter == KeyFilter::kUneven && seed.one_owner && keys.is_even(store.limits())) {
    return;
  }
  const LedgerId& only = request.only;
  if (only.key != KeyHash{}) {
    const KeyRecord* const one = keys.record(only.key);
    if (one != nullptr && (only.limit.empty() || one->id.limit == only.limit)) {
      reply.keys.push_back(*one);
    }
    return;
  }
  // Passing over a key is far cheaper than sending it.
  constexpr std::size_t kSendCost = 16;
  const std::size_t room =
      request.keys_per_shard == 0 ? SIZE_MAX : kSendCost * request.keys_per_shard;
  std::size_t used = 0;
  const auto add = [&](const KeyRecord& one) {
    if (!only.limit.empty() && one.id.limit != only.limit) {
      return false;
    }
    if (used >= room) {
      reply.keys_end = reply.has_more_keys() ? std::min(reply.keys_end, one.id) : one.id;
      return false;
    }
    const bool wanted = !request.only_overrides || !one.by_hand.empty();
    used += wanted ? kSendCost * std::max<std::size_t>(1, one.by_hand.size()) : 1;
    if (wanted) {
      reply.keys.push_back(one);
    }
    return true;
  };
  keys.walk(std::max(only, request.keys_from), add, request.filter);
}

std::optional<Refusal> mistake_in_key(const std::string& limit, const bucket::LimitSpec* spec) {
  if (spec == nullptr) {
    return Refusal::not_found("no limit is named " + limit);
  }
  if (spec->has_only_ceilings()) {
    return Refusal::bad_request(limit + " has no rate, so it has no bucket and no keys");
  }
  if (!spec->per_key) {
    return Refusal::bad_request(limit +
                                " has one bucket for all: only limits with `per: key` have keys");
  }
  return std::nullopt;
}

std::optional<Refusal> mistake_in(const ResetBucket& reset, const bucket::LimitSpec* spec) {
  if (reset.by_client && spec != nullptr && !spec->client_reset) {
    return Refusal::bad_request(reset.limit +
                                " lets no client reset a key: declare `client_reset: true`");
  }
  if (spec == nullptr || !reset.key.empty() || spec->has_only_ceilings()) {
    return mistake_in_key(reset.limit, spec);
  }
  if (spec->per_key) {
    return Refusal::bad_request(reset.limit +
                                " has a bucket for each key: expected one of them (--key)");
  }
  if (bucket::has_shares(bucket::kind_of(*spec))) {
    return Refusal::bad_request(reset.limit +
                                " is spread over the nodes and cannot be reset; only limits that "
                                "their shard's leader decides can be reset");
  }
  return std::nullopt;
}

void add_overrides(const std::vector<KeyRecord>& keys, std::vector<Override>& out) {
  for (const KeyRecord& one : keys) {
    if (const KeyLayers layers = converted(one.by_hand); !layers.empty()) {
      out.push_back({.limit = one.id.limit,
                     .node = {},
                     .rule = layers.back(),
                     .key = one.key,
                     .layers = layers});
    }
  }
}

}  // namespace brigade::node
