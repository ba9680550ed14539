#include "api/one_layer.h"

#include <algorithm>
#include <utility>
#include <variant>

#include "node/admin/override_checks.h"
#include "node/types/key_layers.h"

namespace brigade::api {
namespace {

bool has_failed(const node::AdminReply& reply) {
  const auto* refusal = std::get_if<node::Refusal>(&reply);
  return refusal != nullptr && refusal->kind != node::Refusal::Kind::kNotFound;
}

// One reply for both removals. Requires: the first has not failed.
node::AdminReply both_removals(node::AdminReply lasting, node::AdminReply timed) {
  const auto* const first = std::get_if<node::Done>(&lasting);
  auto* const second = std::get_if<node::Done>(&timed);
  if (first != nullptr && second != nullptr) {
    second->removed.insert(second->removed.begin(), first->removed.begin(), first->removed.end());
  }
  return second != nullptr || has_failed(timed) ? std::move(timed) : std::move(lasting);
}

node::KeyLayers layers_of(const std::string& key, std::span<const node::Override> present) {
  const auto found = std::ranges::find(present, key, &node::Override::key);
  return found != present.end() ? found->layers : node::KeyLayers();
}

bool has_trial(const node::KeyLayers& layers) {
  return std::ranges::any_of(layers, [](const node::OverrideRule& one) {
    return one.layer == node::KeyLayer::kTimed && !one.terms->plan.empty();
  });
}

}  // namespace

std::optional<node::Refusal> name_layer(node::Override& wanted,
                                        std::span<const node::Override> present) {
  if (wanted.key.empty() || !wanted.rule.terms || wanted.rule.layer != node::KeyLayer::kNone) {
    return std::nullopt;
  }
  const node::KeyLayers layers = layers_of(wanted.key, present);
  // Without a name, lasting terms remove the layers above them, of which `timed` is the highest.
  if (!wanted.replaces_timed || wanted.rule.expires_ms != 0 || layers.empty() ||
      layers.back().layer != node::KeyLayer::kTimed) {
    wanted.rule.layer = node::own_layer(wanted.rule, layers);
  }
  if (wanted.rule.layer == node::KeyLayer::kTimed && wanted.rule.terms->plan.empty() &&
      !wanted.replaces_timed && has_trial(layers)) {
    return node::Refusal::conflict("the key " + wanted.key + " has a trial in " + wanted.limit +
                                   ", which a timed override would end: if you want that, add "
                                   "`--layer timed`; nothing was changed");
  }
  return std::nullopt;
}

// The lower layer goes first, so that its terms never come into force in between.
void clear_overrides(AdminService& admin, node::DeleteOverride request,
                     std::span<const node::Override> present, const std::string& who,
                     const std::function<void(node::AdminReply&&)>& answer) {
  node::DeleteOverride timed = request;
  timed.layer = node::KeyLayer::kTimed;
  request.layer = node::KeyLayer::kOverride;
  const auto finish = [request, answer](node::AdminReply reply) {
    if (auto* const refusal = std::get_if<node::Refusal>(&reply);
        refusal != nullptr && refusal->message == node::not_there(request).message) {
      refusal->message =
          node::not_there({.limit = request.limit, .node = {}, .key = request.key}).message +
          "; `brigade plan clear` ends a plan, `brigade unblock` a block, and `--layer timed` a "
          "trial";
    }
    answer(std::move(reply));
  };
  const bool keeps_timed = has_trial(layers_of(request.key, present));
  admin.admin(std::move(request), who, [=, &admin](node::AdminReply&& first) {
    if (keeps_timed || has_failed(first)) {
      finish(std::move(first));
      return;
    }
    admin.admin(timed, who, [first, finish](node::AdminReply&& second) {
      finish(both_removals(first, std::move(second)));
    });
  });
}

}  // namespace brigade::api
