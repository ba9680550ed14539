#include "app/skipped_changes.h"

#include <utility>

#include <spdlog/spdlog.h>

#include "envoy/rules.h"

namespace brigade::app {

void SkippedChanges::forget(const node::PutLimits& request) {
  for (const bucket::LimitSpec& limit : request.limits) {
    skipped_.erase(limit.name);
  }
}

void SkippedChanges::add(const node::ChangedLimits& changed, const std::string& source) {
  for (const auto& [name, why] : changed.skipped) {
    // Nodes declare the limit of a rule again once it is gone.
    node::SkippedView view{.limit = name,
                           .source = source,
                           .reason = why,
                           .command = name.starts_with(envoy::kLimitNames)
                                          ? "brigade limit delete " + name + " --yes"
                                          : "brigade limit apply FILE --yes"};
    spdlog::error("{}: {} keeps its stored terms: {}. Undo the edit, or complete it with `{}`",
                  source, name, why, view.command);
    if (const auto stored = limits_.find(name); stored != limits_.end()) {
      skipped_.insert_or_assign(name, Skipped{stored->second.spec, std::move(view)});
    }
  }
}

std::vector<node::SkippedView> SkippedChanges::listed() const {
  std::vector<node::SkippedView> all;
  for (const auto& [name, one] : skipped_) {
    if (const auto stored = limits_.find(name);
        stored != limits_.end() && stored->second.spec == one.stored) {
      all.push_back(one.view);
    }
  }
  return all;
}

}  // namespace brigade::app
