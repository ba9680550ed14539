#include "node/types/key_layers.h"

#include <algorithm>
#include <array>
#include <cstddef>
#include <string>
#include <utility>

#include "bucket/key_policy.h"

namespace brigade::node {
namespace {

constexpr std::array<std::string_view, 5> kLayerNames{"", "plan", "override", "timed", "block"};

KeyLayer lasting_layer(const bucket::KeyTerms& terms) {
  if (terms.blocked()) {
    return KeyLayer::kBlock;
  }
  return terms.plan.empty() ? KeyLayer::kOverride : KeyLayer::kPlan;
}

// Timed terms that repeat a lasting layer give that layer an end.
KeyLayer chosen_layer(const OverrideRule& rule, const KeyLayers& present) {
  const KeyLayer lasting = lasting_layer(*rule.terms);
  const bool repeats = std::ranges::any_of(present, [&](const OverrideRule& one) {
    return one.layer == lasting && one.terms == rule.terms;
  });
  const bool lasts = rule.expires_ms == 0 || lasting == KeyLayer::kBlock || repeats;
  return lasts ? lasting : KeyLayer::kTimed;
}

// Rate and burst are one field. `in_flight` alone ends an exemption, or it would have no effect.
bucket::KeyTerms laid_over(const bucket::KeyTerms& below, bucket::KeyTerms above) {
  if (!above.sets_rate() && !above.exempt && below.sets_rate()) {
    above.rate = below.rate;
    above.burst = below.burst;
  }
  above.in_flight = above.in_flight > 0 ? above.in_flight : below.in_flight;
  above.overage = below.overage;
  return above;
}

}  // namespace

std::string_view layer_name(KeyLayer layer) {
  return kLayerNames.at(static_cast<std::size_t>(layer));
}

base::Result<KeyLayer> parse_layer(std::string_view name) {
  for (std::size_t i = 1; i < kLayerNames.size(); ++i) {
    if (kLayerNames[i] == name) {
      return static_cast<KeyLayer>(i);
    }
  }
  return base::Error{"expected plan, override, timed or block"};
}

base::Status check_layer(const OverrideRule& rule) {
  if (!rule.terms || rule.layer == KeyLayer::kNone) {
    return base::ok();
  }
  const KeyLayer lasting = lasting_layer(*rule.terms);
  if (rule.layer == KeyLayer::kTimed && lasting != KeyLayer::kBlock) {
    return rule.expires_ms > 0 ? base::ok() : base::Error{"layer: `timed` needs an expiry"};
  }
  if (rule.layer != lasting) {
    return base::Error{"layer: expected `" + std::string(layer_name(lasting)) +
                       (lasting == KeyLayer::kBlock ? "`" : "` or `timed`") + " for these terms"};
  }
  return base::ok();
}

bool are_valid(const KeyLayers& layers) {
  KeyLayer below = KeyLayer::kNone;
  return std::ranges::all_of(layers, [&](const OverrideRule& one) {
    const bool in_order = one.layer > std::exchange(below, one.layer) || is_old_override(layers);
    return in_order && one.terms && bucket::validate(*one.terms) && check_layer(one);
  });
}

KeyLayers converted(KeyLayers layers) {
  if (is_old_override(layers)) {
    layers.front().layer = chosen_layer(layers.front(), {});
  }
  return layers;
}

KeyLayers after_command(KeyLayers layers, OverrideRule command) {
  layers = converted(std::move(layers));
  const bool named = command.layer != KeyLayer::kNone;
  if (!command.terms) {
    std::erase_if(layers, [&](const OverrideRule& one) {
      const bool ended = one.expires_ms > 0 && one.expires_ms <= command.expires_ms;
      return named ? one.layer == command.layer : command.expires_ms == 0 || ended;
    });
    return layers;
  }
  command.layer = named ? command.layer : chosen_layer(command, layers);
  std::erase_if(layers, [&](const OverrideRule& one) {
    return named ? one.layer == command.layer : one.layer >= command.layer;
  });
  const auto above = std::ranges::upper_bound(layers, command.layer, {}, &OverrideRule::layer);
  layers.insert(above, std::move(command));
  return layers;
}

std::optional<bucket::KeyTerms> terms_of(const KeyRecord& key, const bucket::LimitSpec& limit) {
  if (is_old_override(key.by_hand) && key.in_force()->plan.empty()) {
    return key.in_force();
  }
  // The base is taken whole. A timed plan is one too, and so hides the lasting override.
  const bucket::KeyTerms* base = key.declared ? &*key.declared : nullptr;
  auto above = key.by_hand.begin();
  for (auto layer = above; layer != key.by_hand.end(); ++layer) {
    if (!layer->terms->plan.empty()) {
      base = &*layer->terms;
      above = std::next(layer);
    }
  }
  base = base != nullptr ? bucket::resolve(*base, limit) : nullptr;
  if (const bucket::Pattern* pattern =
          base != nullptr || key.key.empty() ? nullptr : limit.match.find(key.key)) {
    base = bucket::resolve(limit.match.terms_of(*pattern), limit);
  }
  std::optional<bucket::KeyTerms> terms = base != nullptr ? std::optional(*base) : std::nullopt;
  for (; above != key.by_hand.end(); ++above) {
    terms = terms ? laid_over(*terms, *above->terms) : *above->terms;
  }
  return terms;
}

bool inherits_rate(const KeyRecord& key) {
  return !key.by_hand.empty() && !is_old_override(key.by_hand) && key.in_force()->in_flight > 0 &&
         !key.in_force()->sets_rate();
}

}  // namespace brigade::node
