// Gives the limits of a declaration their customers' plans and blocks (api/customer_copies.h),
// before the declaration is answered. It serves every way of declaring: HTTP, --limits and Envoy's
// rules.
//
// Only this node knows which limits were new, so it goes on by itself with a copy that has failed.
//
// Threads: the loop's.
#pragma once

#include <cstddef>
#include <functional>
#include <memory>
#include <string>
#include <vector>

#include "api/admin_service.h"
#include "api/customer_copies.h"

namespace brigade::app {

class CustomerCopier {
 public:
  using Answer = std::function<void(node::AdminReply&&)>;

  // Requires: both outlive this.
  CustomerCopier(api::AdminService& admin, const node::ConfigsByName& limits)
      : admin_(admin), limits_(limits) {}

  // Returns what takes the node's reply to `request`, makes the copies, and then calls `answer`.
  Answer after(const node::PutLimits& request, const std::string& who, Answer answer);
  // Tries a failed copy again. Call once a second.
  void follow();

 private:
  struct Job {
    std::vector<api::CopyTarget> targets = {};
    std::function<bool(const std::string&)> may_copy_from;
    std::string who;
    // Of the present attempt:
    api::CustomerCopies copies = {};
    std::function<void(const node::Refusal*)> done = {};
  };
  using SharedJob = std::shared_ptr<Job>;

  void answer_after_copy(const SharedJob& job, node::Done done, Answer answer);
  void begin(const SharedJob& job);
  void send_step(const SharedJob& job, std::size_t step);
  void end(const SharedJob& job, const node::Refusal* refusal);

  api::AdminService& admin_;
  const node::ConfigsByName& limits_;
  std::vector<SharedJob> failed_;
};

}  // namespace brigade::app
