// Reads and parses the rules of the Envoy port on a thread of its own: thousands of rules take
// longer to parse than Envoy waits for a decision.
//
// Threads: all calls and all callbacks are on the loop's. Limits: one job of each kind at a time.
#pragma once

#include <cstddef>
#include <functional>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include <asio/io_context.hpp>
#include <asio/thread_pool.hpp>

#include "app/envoy/rules_folder.h"
#include "envoy/rules_files.h"
#include "envoy/rules_subscription.h"

namespace brigade::app {

struct LoadedRules {
  std::shared_ptr<const envoy::Rules> rules;  // null: `problem` says why not
  std::string problem;                        // with rules: a warning, or empty
  std::size_t files = 0;
  std::vector<envoy::RulesFile> refused;  // what an xDS server sent, if it is wrong
};

class RulesLoader {
 public:
  // Called when the rules' texts have changed, or cannot be read.
  using Loaded = std::function<void(const LoadedRules&)>;
  using Answered = std::function<void(envoy::RulesSubscription::Answer)>;

  // `xds_node`: how an xDS server knows who asks. Requires: `io` outlives this.
  RulesLoader(asio::io_context& io, envoy::RulesOptions options, std::string xds_node,
              Loaded loaded);

  // Nothing happens while the folder is still being read.
  void read(const RulesFolder& folder);

  // The first message to an xDS server.
  [[nodiscard]] std::string subscribe() const { return subscription_.begin(); }
  // Takes a message of that server. Each has all rules, so one that still waits for its turn is
  // dropped for the next, and is not answered.
  void take_response(std::string response, Answered answered);

  // Frees rules that are out of use, off the loop.
  void discard(std::shared_ptr<const envoy::Rules> rules);

 private:
  struct Response {
    std::string bytes;
    Answered answered;
  };

  void begin_next_response();
  // ---- on the loader's thread ----
  void load_folder(const RulesFolder& folder);
  // False: they are those that were read last.
  bool remember(const std::vector<envoy::RulesFile>& files);
  [[nodiscard]] LoadedRules parse(const std::vector<envoy::RulesFile>& files);
  base::Status load_resources(const std::vector<envoy::RulesFile>& files);
  void tell(LoadedRules loaded);
  void on_loop(std::function<void()> action);

  asio::io_context& io_;
  envoy::RulesOptions options_;
  Loaded loaded_;
  bool reading_ = false;
  bool answering_ = false;
  std::optional<Response> next_response_;
  std::shared_ptr<int> alive_ = std::make_shared<int>(0);

  // Of the loader's thread.
  envoy::RulesSubscription subscription_;
  std::optional<std::vector<envoy::RulesFile>> files_;  // as they were read last
  base::Status verdict_ = base::ok();                   // on them, for the xDS server
  bool had_siblings_ = false;                           // among rules that were right

  asio::thread_pool thread_{1};  // the last member: it ends before what it uses
};

}  // namespace brigade::app
