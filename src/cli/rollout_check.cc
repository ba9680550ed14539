#include "cli/rollout_check.h"

#include <string>
#include <vector>

namespace brigade::cli {
namespace {

// Asks as the kubelet does: with no token, and whatever the pod's certificate is. The pod tells
// whether it needs TLS, because the update may be the one that changes that.
bool passes_probe(const net::HostPort& pod) {
  constexpr HttpPatience kPatience{.connecting = base::seconds(3), .answering = base::seconds(5)};
  ClientRequest ask{.target = "/readyz?caught_up=true", .body = {}};
  auto reply = http_request(pod, ask, kPatience);
  if (reply && reply->status == 400) {
    ask.trust = secure::ServerTrust::of_anybody();
    reply = http_request(pod, ask, kPatience);
  }
  return reply && reply->status == 200;
}

}  // namespace

Outcome check_rollout(const NodeFlags& flags, std::size_t kept) {
  const auto pods = named_nodes(flags.node);
  if (!pods) {
    return failed(pods.error().message);
  }
  std::string reasons;
  bool later_is_ready = false;
  for (std::size_t i = pods->size(); kept > 0 && i-- > 0;) {
    const bool ready = passes_probe((*pods)[i]);
    if (ready && i >= kept) {
      reasons += "  " + (*pods)[i].host + " would be deleted: first run `brigade leave` there\n";
    } else if (!ready && later_is_ready && i < kept) {
      reasons += "  " + (*pods)[i].host + " is not ready, and a later pod would be stopped\n";
    }
    later_is_ready = later_is_ready || ready;
  }
  return {.exit_code = reasons.empty() ? kOk : kNegative,
          .out = reasons.empty() ? "safe to roll out\n" : "not safe to roll out:\n" + reasons,
          .err = {}};
}

}  // namespace brigade::cli
