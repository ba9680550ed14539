#include "node/types/key_layers.h"

#include <algorithm>
#include <array>
#include <cstddef>
#include <string>
#include <utility>

#include "bucket/key_policy.h"

namespace brigade::node {
namespace {

constexpr std::array<std::string_view, 7> kLayerNames{"",         "calendar", "next", "plan",
                                                      "override", "timed",    "block"};

KeyLayer lasting_layer(const bucket::KeyTerms& terms) {
  if (terms.has_only_start()) {
    return KeyLayer::kCalendar;
  }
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

bool has_calendar(const KeyLayers& layers) {
  return !layers.empty() && layers.front().layer == KeyLayer::kCalendar;
}

void set_calendar(KeyLayers& layers, const OverrideRule& command) {
  if (!has_calendar(layers)) {
    layers.insert(layers.begin(), {.terms = bucket::KeyTerms(), .layer = KeyLayer::kCalendar});
  }
  OverrideRule& layer = layers.front();
  layer.terms->start.set(command.terms->start->over(*layer.terms->start));
  layer.author = command.author;
  layer.reason = command.reason;
}

KeyLayers::const_iterator lowest_with_terms(const KeyLayers& layers) {
  return std::ranges::find_if(layers, gives_terms, &OverrideRule::layer);
}

void remove_layer(KeyLayers& layers, KeyLayer layer) {
  std::erase_if(layers, [&](const OverrideRule& one) {
    return one.layer == layer || (layer == KeyLayer::kPlan && one.layer == KeyLayer::kNext);
  });
}

void put_layer(KeyLayers& layers, OverrideRule rule) {
  remove_layer(layers, rule.layer);
  const auto above = std::ranges::upper_bound(layers, rule.layer, {}, &OverrideRule::layer);
  layers.insert(above, std::move(rule));
}

void end_layers(KeyLayers& layers, std::int64_t wall_ms) {
  const auto has_ended = [&](const OverrideRule& one) {
    return one.expires_ms > 0 && one.expires_ms <= wall_ms;
  };
  const auto next = std::ranges::find(layers, KeyLayer::kNext, &OverrideRule::layer);
  if (next != layers.end() && has_ended(*next)) {
    OverrideRule plan = *next;
    plan.layer = KeyLayer::kPlan;
    plan.expires_ms = 0;
    put_layer(layers, std::move(plan));
  }
  std::erase_if(layers, has_ended);
}

// The terms that are taken whole, before their plan is looked up, and the layers that lie on them.
struct KeyBase {
  const bucket::KeyTerms* terms = nullptr;  // null: the limit's
  KeyLayers::const_iterator above;
};

// A timed plan is a base too, and so hides the lasting override.
KeyBase base_of(const KeyRecord& key, const bucket::LimitSpec& limit) {
  KeyBase base{.terms = key.declared && !key.declared->has_only_start() ? &*key.declared : nullptr,
               .above = lowest_with_terms(key.by_hand)};
  for (auto layer = base.above; layer != key.by_hand.end(); ++layer) {
    if (!layer->terms->plan.empty()) {
      base = {.terms = &*layer->terms, .above = std::next(layer)};
    }
  }
  if (base.terms == nullptr || bucket::resolve(*base.terms, limit) == nullptr) {
    const bucket::Pattern* const pattern = key.key.empty() ? nullptr : limit.match.find(key.key);
    base.terms = pattern != nullptr ? &limit.match.terms_of(*pattern) : nullptr;
  }
  return base;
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
  return base::Error{"expected calendar, next, plan, override, timed or block"};
}

base::Status check_layer(const OverrideRule& rule) {
  if (rule.terms && rule.terms->start && rule.expires_ms > 0) {
    return base::Error{"starts_on and time_zone: expected no expiry beside them"};
  }
  if (!rule.terms || rule.layer == KeyLayer::kNone) {
    return base::ok();
  }
  const KeyLayer lasting = lasting_layer(*rule.terms);
  if (rule.layer == KeyLayer::kNext && lasting == KeyLayer::kPlan) {
    return rule.expires_ms > 0 ? base::ok() : base::Error{"layer: `next` needs an expiry"};
  }
  const bool may_be_timed = lasting != KeyLayer::kBlock && lasting != KeyLayer::kCalendar;
  if (rule.layer == KeyLayer::kTimed && may_be_timed) {
    return rule.expires_ms > 0 ? base::ok() : base::Error{"layer: `timed` needs an expiry"};
  }
  if (rule.layer != lasting) {
    return base::Error{"layer: expected `" + std::string(layer_name(lasting)) +
                       (may_be_timed ? "` or `timed`" : "`") + " for these terms"};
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

KeyLayer own_layer(const OverrideRule& rule, KeyLayers present) {
  std::erase_if(present, [](const OverrideRule& one) { return one.layer != KeyLayer::kOverride; });
  return chosen_layer(rule, present);
}

KeyLayers after_command(KeyLayers layers, OverrideRule command) {
  layers = converted(std::move(layers));
  const bool named = command.layer != KeyLayer::kNone;
  if (!command.terms) {
    if (named) {
      remove_layer(layers, command.layer);
    } else if (command.expires_ms != 0) {
      end_layers(layers, command.expires_ms);
    } else {
      layers.clear();
    }
    return layers;
  }
  if (command.terms->start) {
    set_calendar(layers, command);
    if (command.terms->has_only_start()) {
      return layers;
    }
    command.terms->start = {};
  }
  command.layer = named ? command.layer : chosen_layer(command, layers);
  std::erase_if(layers,
                [&](const OverrideRule& one) { return !named && one.layer > command.layer; });
  put_layer(layers, std::move(command));
  return layers;
}

std::optional<bucket::KeyTerms> terms_of(const KeyRecord& key, const bucket::LimitSpec& limit) {
  if (is_old_override(key.by_hand) && key.in_force()->plan.empty()) {
    return key.in_force();
  }
  auto [unresolved, above] = base_of(key, limit);
  const bucket::KeyTerms* const base =
      unresolved != nullptr ? bucket::resolve(*unresolved, limit) : nullptr;
  std::optional<bucket::KeyTerms> terms = base != nullptr ? std::optional(*base) : std::nullopt;
  for (; above != key.by_hand.end(); ++above) {
    terms = terms ? laid_over(*terms, *above->terms) : *above->terms;
  }
  return terms;
}

std::string_view plan_of(const KeyRecord& key, const bucket::LimitSpec& limit) {
  const bucket::KeyTerms* const base = base_of(key, limit).terms;
  return base != nullptr ? base->plan : std::string_view();
}

bucket::KeyStart start_of(const KeyRecord& key) {
  const bucket::KeyStart declared = key.declared ? *key.declared->start : bucket::KeyStart();
  return has_calendar(key.by_hand) ? key.by_hand.front().terms->start->over(declared) : declared;
}

bucket::KeyStart start_in_effect(bucket::KeyStart start, bucket::Window window) {
  if (start.day_of != window) {
    start = {.zone = start.zone, .rules = start.rules};
  }
  return bucket::validate(start, window) ? start : bucket::KeyStart();
}

bool inherits_rate(const KeyRecord& key) {
  return lowest_with_terms(key.by_hand) != key.by_hand.end() && !is_old_override(key.by_hand) &&
         key.in_force()->in_flight > 0 && !key.in_force()->sets_rate();
}

}  // namespace brigade::node
