// A key's layers: how commands change them, and which terms they give (protocol 4.9).
#pragma once

#include <cstdint>
#include <optional>
#include <string_view>

#include "base/result.h"
#include "bucket/limit_spec.h"
#include "node/types/records.h"

namespace brigade::node {

// "calendar", "next", "plan", "override", "timed" or "block". Empty for kNone.
[[nodiscard]] std::string_view layer_name(KeyLayer layer);
[[nodiscard]] base::Result<KeyLayer> parse_layer(std::string_view name);

// Says why these terms cannot lie in the layer that the rule names.
[[nodiscard]] base::Status check_layer(const OverrideRule& rule);
// Whether all have valid terms, and each has a layer of its own, in order.
[[nodiscard]] bool are_valid(const KeyLayers& layers);

// Whether it is an override from before kLayersVersion, which replaces all that lies below it.
[[nodiscard]] inline bool is_old_override(const KeyLayers& layers) {
  return layers.size() == 1 && layers.front().layer == KeyLayer::kNone;
}
// The same layers, with an old override in the layer that it would get today.
[[nodiscard]] KeyLayers converted(KeyLayers layers);

// The one layer that `override set` changes with these terms. Timed terms that repeat the layer
// `override` give it an end; a plan gets one only from a command that names its layer.
[[nodiscard]] KeyLayer own_layer(const OverrideRule& rule, KeyLayers present);

// The layers after a command. With terms it sets the layer that it names. If it names none, the
// terms choose their layer, and those above it are removed. Without terms it removes the layer that
// it names, or those that have ended by its `expires_ms`, or else all. A `start` goes into a
// layer of its own, and removes none. A next plan becomes the plan when its layer has ended, and is
// removed by any command that sets or removes the plan.
[[nodiscard]] KeyLayers after_command(KeyLayers layers, OverrideRule command);

// The terms that hold for a key. They name no plan. Nullopt: those of its limit hold.
[[nodiscard]] std::optional<bucket::KeyTerms> terms_of(const KeyRecord& key,
                                                       const bucket::LimitSpec& limit);
// The plan that those terms are based on. Empty: none.
[[nodiscard]] std::string_view plan_of(const KeyRecord& key, const bucket::LimitSpec& limit);
[[nodiscard]] bucket::KeyStart start_of(const KeyRecord& key);
// The part of a day and a zone that holds in a limit with this window.
[[nodiscard]] bucket::KeyStart start_in_effect(bucket::KeyStart start, bucket::Window window);
// Whether the key has a policy of its own whose rate may come from a plan or a pattern.
[[nodiscard]] bool inherits_rate(const KeyRecord& key);

}  // namespace brigade::node
