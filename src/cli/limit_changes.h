// What applying a limits file changes, for people and programs.
#pragma once

#include <span>
#include <string>
#include <vector>

#include "api/limit_changes.h"
#include "bucket/erasure.h"
#include "bucket/limit_spec.h"
#include "cli/json_read.h"

namespace brigade::cli {

struct LimitChange {
  std::string name;
  std::vector<api::FieldChange> fields;
};
struct LimitChanges {
  std::vector<LimitChange> created;
  std::vector<LimitChange> changed;
  std::vector<LimitChange> deleted;
  std::vector<bucket::Erasure> erasures;  // of the changed and the deleted

  [[nodiscard]] bool empty() const { return created.empty() && changed.empty() && deleted.empty(); }
};

// Deleted is, with `prune`, what is not in `applied`.
LimitChanges limit_changes(std::span<const bucket::LimitSpec> before,
                           std::span<const bucket::LimitSpec> applied, bool prune);

// The names of what is created and deleted, the fields of what changed; nothing for what stays.
std::string changes_text(const LimitChanges& changes);
// The fields of all of them, a line for each limit.
std::string diff_text(const LimitChanges& changes);
json diff_json(const LimitChanges& changes);

}  // namespace brigade::cli
