// What the control API needs of the process behind it. Implemented by app::AdminGateway.
//
// Threads: single-threaded; every call and every answer happens on the loop's thread.
#pragma once

#include <functional>
#include <optional>
#include <string>
#include <vector>

#include "api/metrics/cluster_history.h"
#include "node/types/admin.h"

namespace brigade::api {

// What a member says of its keys file (docs/security.md); ids only, newest first.
struct KeyHolder {
  std::string name;
  std::string state;              // alive, suspect, dead, left
  std::vector<std::string> keys;  // none: it speaks in the clear
  bool accepts_plain = false;     // talks in the clear with those who do
  // The key of this node's connection to it, or "plain". Nothing: there is none.
  std::optional<std::string> connection;
};

class AdminService {
 public:
  virtual ~AdminService() = default;

  // Runs the request and later calls `answer` once. `who` is the author in audit events: a user's
  // name, or a client's address.
  virtual void admin(node::AdminRequest request, const std::string& who,
                     std::function<void(node::AdminReply&&)> answer) = 0;
  // Runs `work` on another thread, where it holds up no decision, and afterwards `then` on this
  // one. False: too much work waits already, and neither is called.
  virtual bool in_background(const std::function<void()>& work, const std::function<void()>& then) {
    work();
    then();
    return true;
  }
  // If this node is a guest: the sentence that sends an operator to a storage node.
  [[nodiscard]] virtual std::optional<std::string> refusal_of_guest() const { return {}; }
  // Of every member, this node too.
  [[nodiscard]] virtual std::vector<KeyHolder> key_holders() const { return {}; }
  // What this node saw of its cluster; null before it began to look.
  [[nodiscard]] virtual const ClusterHistory* history() const { return nullptr; }
};

}  // namespace brigade::api
