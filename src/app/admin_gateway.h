// Connects the control API to the node: submits admin requests, delivers their answers, records
// audit events, and feeds the cluster's history.
//
// Threads: the loop's, plus one for in_background(). Order: the owner settles the node soon after
// Calls::touch, and passes the answers to deliver().
#pragma once

#include <cstddef>
#include <functional>
#include <map>
#include <optional>
#include <string>
#include <vector>

#include <asio/thread_pool.hpp>

#include "api/adapt_events.h"
#include "api/admin_service.h"
#include "app/ceiling_warnings.h"
#include "app/customer_copier.h"
#include "app/skipped_changes.h"
#include "host/clock.h"
#include "node/node.h"

namespace brigade::app {

// What only the process knows of itself.
struct ProcessFacts {
  std::string version;
  base::ClusterId cluster;
  std::string cluster_name;
};

class AdminGateway final : public api::AdminService {
 public:
  // What this asks of the process around it.
  struct Calls {
    std::function<void()> touch;               // the node has something to settle now
    std::function<void()> invalidate_metrics;  // a request may change what they show
    std::function<std::string()> not_ready_because;
    std::function<std::vector<api::KeyHolder>()> key_holders;
    std::function<bool()> accepts_exposed_key;        // a cluster key that a guest has had
    std::function<void(std::function<void()>)> post;  // runs it on the loop; called on any thread
  };

  AdminGateway(host::Clock& clock, Calls calls, bool is_guest = false);

  // From now on requests go to this node. Requires: it outlives this gateway.
  void serve(node::Node& node, ProcessFacts facts);
  // Delivers the answers of a settled turn.
  void deliver(std::vector<node::AdminAnswer>& answers);
  // Answers what was asked while there was no node.
  void deliver_early();
  // Reports damaged replicas in the log and as audit events.
  void report(const std::vector<node::CopyProblem>& problems);
  // Once a second: the history goes on, also when nobody asks how the cluster stands.
  void follow_cluster();

  // ---- api::AdminService ----
  void admin(node::AdminRequest request, const std::string& who,
             std::function<void(node::AdminReply&&)> answer) override;
  bool in_background(const std::function<void()>& work, const std::function<void()>& then) override;
  [[nodiscard]] std::optional<std::string> refusal_of_guest() const override;
  [[nodiscard]] std::vector<api::KeyHolder> key_holders() const override {
    return calls_.key_holders();
  }
  [[nodiscard]] const api::ClusterHistory* history() const override { return &history_; }

  // The agreed time; this machine's while there is none.
  [[nodiscard]] std::int64_t wall_ms() const;

 private:
  using AdminDone = std::function<void(node::AdminReply&&)>;

  void submit(node::AdminRequest request, AdminDone done);
  void add_key_troubles(node::StatusView& view) const;
  // Returns what completes a declaration after the node's reply, and then calls `done`.
  AdminDone after_declaring(const node::PutLimits& request, const std::string& who, AdminDone done);
  // Submits the request and records what it changed. `before` holds the overrides that it replaces.
  void submit_audited(node::AdminRequest request, const std::vector<node::Override>& before,
                      const std::string& who, AdminDone done);
  // Logs the events and tells them to all members.
  void record(std::vector<node::ChangeEvent> events, const std::string& who);
  // Records what has become of the adaptive limits that this node leads, and logs its ceilings.
  void follow_adaptive_limits();

  host::Clock& clock_;
  Calls calls_;
  bool is_guest_;
  node::Node* node_ = nullptr;
  ProcessFacts facts_;
  api::ClusterHistory history_;
  api::AdaptEvents adapt_events_;
  CeilingWarnings ceiling_warnings_;
  std::optional<CustomerCopier> copier_;  // these two begin with the node
  std::optional<SkippedChanges> skipped_;
  node::Ticket next_ticket_ = 1;
  std::map<node::Ticket, AdminDone> admins_;
  std::vector<node::AdminAnswer> early_;
  std::size_t background_jobs_ = 0;
  std::optional<asio::thread_pool> background_;  // begins with the first job; ends first
};

}  // namespace brigade::app
