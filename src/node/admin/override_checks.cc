#include "node/admin/override_checks.h"

#include "bucket/limit_kind.h"
#include "node/types/key_layers.h"

namespace brigade::node {
namespace {

Refusal no_limit(const std::string& name) {
  return Refusal::not_found("no limit is named " + name);
}

Refusal no_member(const std::string& name) {
  return Refusal::not_found("no member is named " + name);
}

// Only of a limit that all share does a member have a bucket that stays: `so` says what follows.
std::optional<Refusal> without_buckets(const bucket::LimitSpec& spec, const std::string& so) {
  switch (bucket::kind_of(spec)) {
    case bucket::LimitKind::kSpread:
      return std::nullopt;
    case bucket::LimitKind::kStrict:
      return Refusal::bad_request(
          spec.name + " is strict: its shard decides, no member has a bucket of it" + so);
    case bucket::LimitKind::kOnlyCeilings:
      return Refusal::bad_request(spec.name + " has no rate: no member has a share of it" + so);
    case bucket::LimitKind::kInMemory:
    case bucket::LimitKind::kPrepaid:
    case bucket::LimitKind::kOnlySlots:
      break;
  }
  if (bucket::spreads_on_request(spec)) {
    return std::nullopt;
  }
  if (spec.per_key) {
    return Refusal::bad_request(spec.name +
                                " has a bucket for each key, kept by the leader of the key's " +
                                "shard: no member has one of it" + so);
  }
  return Refusal::bad_request(
      spec.name + " is not spread: the leader of its shard decides for all, no member " +
      "has a share of it" + so);
}

}  // namespace

std::optional<Refusal> mistake_in(const DeleteLimit& erase, const bucket::LimitSpec* spec) {
  return spec == nullptr ? std::optional(no_limit(erase.name)) : std::nullopt;
}

std::optional<Refusal> mistake_in(const Override& o, const bucket::LimitSpec* spec, NodeId node) {
  if (!node) {
    return no_member(o.node);
  }
  if (spec == nullptr) {
    return no_limit(o.limit);
  }
  return without_buckets(*spec, " to override");
}

std::optional<Refusal> mistake_in(const DeleteOverride& clear, const bucket::LimitSpec* spec,
                                  NodeId node) {
  if (!node) {
    return no_member(clear.node);
  }
  return spec == nullptr ? std::optional(no_limit(clear.limit)) : std::nullopt;
}

std::optional<Refusal> mistake_in(const Transfer& move, const bucket::LimitSpec* spec, NodeId from,
                                  NodeId to) {
  if (spec == nullptr) {
    return no_limit(move.limit);
  }
  if (!from || !to) {
    return no_member(from ? move.to : move.from);
  }
  if (from == to) {
    return Refusal::bad_request(move.from + " is both --from and --to: expected two members");
  }
  if (auto mistake = without_buckets(*spec, " to move tokens from or to")) {
    return mistake;
  }
  if (!spec->lend.enabled) {
    return Refusal::conflict(move.limit +
                             " has `lend.enabled: false`, so no node lends its tokens");
  }
  return std::nullopt;
}

std::optional<Refusal> mistake_in_pin(const Override& pin, const bucket::LimitSpec* spec) {
  if (spec == nullptr) {
    return no_limit(pin.limit);
  }
  if (spec->has_only_ceilings()) {
    return Refusal::bad_request(pin.limit + " has no rate to pin: each node finds its own ceiling");
  }
  if (spec->has_ceilings()) {
    return Refusal::bad_request(
        pin.limit + " adapts at each node: expected a member (--node) or a key (--key)");
  }
  if (!spec->adapts_slots() && !spec->adapts_rate()) {
    return Refusal::bad_request(
        pin.limit + " has no `adapt` to pin: expected a member (--node) or a key (--key)");
  }
  const OverrideRule& rule = pin.rule;
  if (!rule.pin || rule.no_lend || rule.no_borrow) {
    return Refusal::bad_request("expected only pin without a member or a key");
  }
  if (spec->adapts_rate()) {
    if (*rule.pin <= Tokens{} || Rate::of(*rule.pin, base::seconds(1)) > spec->rate) {
      return Refusal::bad_request(
          "pin: expected tokens per second, above 0 and at most the rate of " + pin.limit);
    }
  } else if (*rule.pin < Tokens::whole(1) || *rule.pin > Tokens::whole(spec->in_flight) ||
             rule.pin->micro() % Tokens::whole(1).micro() != 0) {
    return Refusal::bad_request("pin: expected a whole number of slots from 1 to `in_flight`, " +
                                std::to_string(spec->in_flight));
  }
  return std::nullopt;
}

Refusal not_there(const DeleteOverride& clear) {
  if (clear.node.empty() && clear.key.empty()) {
    return Refusal::not_found(clear.limit + " is not pinned");
  }
  if (clear.layer != KeyLayer::kNone) {
    return Refusal::not_found("the key " + clear.key + " of " + clear.limit + " has no layer `" +
                              std::string(layer_name(clear.layer)) + "`");
  }
  return Refusal::not_found(
      "no override of " + clear.limit +
      (clear.key.empty() ? " on " + clear.node : " for the key " + clear.key) + " is set");
}

}  // namespace brigade::node
