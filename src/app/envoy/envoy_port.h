// The Envoy port of a node (docs/envoy.md): its addresses, the rules of its files, which are read
// again when they change, or of an xDS server, and the limits that the cluster keeps for them.
//
// Every node declares the limits of its own rules, so that the same rules need no order. Threads:
// single-threaded (the io_context's); rules are read and parsed by a RulesLoader.
#pragma once

#include <chrono>
#include <cstddef>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include <asio/io_context.hpp>
#include <asio/ip/tcp.hpp>
#include <asio/steady_timer.hpp>

#include "api/admin_service.h"
#include "api/decision_service.h"
#include "api/metrics/decision_metrics.h"
#include "app/envoy/envoy_server.h"
#include "app/envoy/rules_loader.h"
#include "app/envoy/xds_client.h"
#include "app/options.h"
#include "envoy/differing_limits.h"
#include "envoy/rate_limit_service.h"
#include "envoy/rules_files.h"

namespace brigade::app {

class EnvoyPort {
 public:
  // Requires: `io` and both services outlive this.
  EnvoyPort(asio::io_context& io, api::DecisionService& decisions, api::AdminService& admin,
            EnvoyOptions options);
  EnvoyPort(const EnvoyPort&) = delete;
  EnvoyPort& operator=(const EnvoyPort&) = delete;

  // Serves this address as well.
  void listen(asio::ip::tcp::acceptor acceptor, const EnvoyLimits& limits);
  [[nodiscard]] std::size_t connections() const;
  void stop_accepting();
  [[nodiscard]] std::vector<api::SampledFamily> metrics() const;
  // The descriptor keys whose values make up the keys of this limit, in order (envoy::joined).
  // Empty when no rule in force has the limit.
  [[nodiscard]] std::vector<std::string> open_levels(std::string_view limit) const;

 private:
  using TimePoint = std::chrono::steady_clock::time_point;
  using SharedRules = std::shared_ptr<const envoy::Rules>;

  void look();
  void look_again(std::chrono::milliseconds after);
  void take(const LoadedRules& loaded);
  // The flag that says where rules come from.
  [[nodiscard]] const char* source() const;
  void complain(const std::string& problem);
  [[nodiscard]] std::vector<bucket::LimitSpec> limits_to_declare() const;
  void declare();
  void declared(const SharedRules& rules, const node::AdminReply& reply);
  void compare_limits(TimePoint now);
  void find_old();
  void drop_old(TimePoint now);

  api::DecisionService& decisions_;
  api::AdminService& admin_;
  bool is_guest_;  // it waits until the storage nodes have declared the limits
  EnvoyOptions options_;
  envoy::RateLimitService service_;
  std::vector<std::unique_ptr<EnvoyServer>> servers_;
  asio::steady_timer timer_;
  std::string complaint_;     // the last one
  SharedRules wanted_;        // of the last files that were right
  SharedRules in_force_;      // once the cluster has their limits
  bool declares_all_ = true;  // the cluster may lack any of them
  bool declaring_ = false;
  bool knows_old_ = false;  // the cluster was asked for limits of rules from before this process
  TimePoint declared_at_{};
  std::uint64_t restore_ = 0;  // the last one that was heard of
  envoy::DifferingLimits differing_;
  TimePoint compare_at_{};
  std::map<std::string, TimePoint>
      old_;  // limits that the rules have no more, until they are deleted
  std::size_t loads_ = 0;
  std::size_t errors_ = 0;
  TimePoint warn_at_;  // if there are no rules by then
  RulesLoader loader_;
  std::optional<XdsClient> xds_;
  std::shared_ptr<int> alive_ = std::make_shared<int>(0);
};

}  // namespace brigade::app
