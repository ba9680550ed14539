// The safety rules of backup and restore (protocol 11), judged by what clients see of two clusters:
//
// * A restored bucket has at most what it had when the backup began, plus the refill since.
// * A blocked key stays blocked, and a key keeps its own burst.
// * Until a restore is told to finish, only spread limits decide.
//
// All times are on one line that both clusters share.
#pragma once

#include <map>
#include <string>
#include <vector>

#include "node/types/decision.h"
#include "sim/cluster/checkers/known_limits.h"

namespace brigade::sim {

class BackupChecker {
 public:
  struct Request {
    Bucket bucket;
    base::Tokens cost;
    base::TimePoint asked;
  };

  void declare(const bucket::LimitSpec& spec);
  // Requires: the key's limit is declared, and the key has spent nothing yet.
  void set_terms(const Bucket& key, const bucket::KeyTerms& terms);

  // ---- the cluster that is backed up ----

  void decided_before(const Request& request, const node::Decision& decision);
  // Later admissions of that cluster do not count.
  void backup_begins(base::TimePoint now);

  // ---- the cluster that is restored ----

  // A restore has emptied it. That forgets what it admitted during an interrupted restore.
  void cleared(base::TimePoint now);
  void finishing() { finishing_ = true; }
  void decided_after(const Request& request, const node::Decision& decision, base::TimePoint now);

  // The first rule that was broken; empty while all hold.
  [[nodiscard]] const std::string& broken() const { return broken_; }

 private:
  struct Terms {
    base::Rate rate;
    base::Tokens burst;
    bool spread = false;
  };
  struct Spent {
    base::Tokens amount;
    base::TimePoint at;
  };

  [[nodiscard]] const Terms& terms_of(const Bucket& bucket) const;
  // The most that the bucket can have had and gained until now, not capped by its burst.
  [[nodiscard]] base::Tokens allowed(const Bucket& bucket, base::TimePoint now) const;
  void fail(const Bucket& bucket, const std::string& what);

  std::map<Bucket, Terms> terms_;   // of limits under the empty key, and of keys with their own
  std::vector<Request> admitted_;   // by the old cluster
  std::map<Bucket, Spent> before_;  // when the backup began
  std::map<Bucket, base::Tokens> after_;  // admitted by the new cluster since `cleared_`
  base::TimePoint begun_ = base::kNever;
  base::TimePoint cleared_ = base::kNever;
  bool finishing_ = false;
  std::string broken_;
};

}  // namespace brigade::sim
