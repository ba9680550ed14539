// What a node that has become ready does with the file of --limits. A cluster without limits gets
// all of them. Any other gets those that have changed in the file since the node last ran, so a
// restart undoes no command. A change that would erase bills or plans is skipped. Other
// differences are logged.
//
// Threads: single-threaded (the loop's).
#pragma once

#include <cstdint>
#include <functional>
#include <optional>
#include <string>
#include <vector>

#include "api/admin_service.h"
#include "bucket/limit_spec.h"

namespace brigade::app {

class StartupLimits {
 public:
  using Limits = std::vector<bucket::LimitSpec>;

  // `earlier_file`: the text to find changes against, if they are to be applied. `done` is called
  // once nothing is left to apply. Requires: `admin` outlives this.
  StartupLimits(api::AdminService& admin, Limits limits,
                const std::optional<std::string>& earlier_file, std::function<void()> done);

  // Takes the next step, if there is one. Call once a second.
  void follow();

 private:
  enum class Step : std::uint8_t { kLook, kApply, kCompare, kNone };

  void choose(const node::StatusView& cluster);
  void applied(const node::AdminReply& reply);
  void warn_of_differences(const node::StatusView& cluster) const;

  api::AdminService& admin_;
  Limits limits_;
  std::optional<Limits> earlier_;
  std::function<void()> done_;
  Limits chosen_;
  std::string refusal_;  // the last one that was logged
  Step step_ = Step::kLook;
  bool asks_ = false;
};

}  // namespace brigade::app
