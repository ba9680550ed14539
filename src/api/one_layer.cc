#include "api/one_layer.h"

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

}  // namespace

void name_layer(node::Override& wanted, std::span<const node::Override> present) {
  if (wanted.key.empty() || !wanted.rule.terms || wanted.rule.layer != node::KeyLayer::kNone) {
    return;
  }
  const bool is_known = !present.empty() && present.front().key == wanted.key;
  const node::KeyLayers layers = is_known ? present.front().layers : node::KeyLayers();
  // Without a name, lasting terms remove the layers above them, of which `timed` is the highest.
  if (!wanted.replaces_timed || wanted.rule.expires_ms != 0 || layers.empty() ||
      layers.back().layer != node::KeyLayer::kTimed) {
    wanted.rule.layer = node::own_layer(wanted.rule, layers);
  }
}

// The lower layer goes first, so that its terms never come into force in between.
void clear_overrides(AdminService& admin, node::DeleteOverride request, const std::string& who,
                     const std::function<void(node::AdminReply&&)>& answer) {
  node::DeleteOverride timed = request;
  timed.layer = node::KeyLayer::kTimed;
  request.layer = node::KeyLayer::kOverride;
  const auto finish = [request, answer](node::AdminReply reply) {
    if (auto* const refusal = std::get_if<node::Refusal>(&reply);
        refusal != nullptr && refusal->message == node::not_there(request).message) {
      refusal->message =
          node::not_there({.limit = request.limit, .node = {}, .key = request.key}).message +
          "; `brigade plan clear` ends a plan, and `brigade unblock` a block";
    }
    answer(std::move(reply));
  };
  admin.admin(std::move(request), who, [&admin, timed, who, finish](node::AdminReply&& first) {
    if (has_failed(first)) {
      finish(std::move(first));
      return;
    }
    admin.admin(timed, who, [first, finish](node::AdminReply&& second) {
      finish(both_removals(first, std::move(second)));
    });
  });
}

}  // namespace brigade::api
