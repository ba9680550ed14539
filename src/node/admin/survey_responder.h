// Answers surveys: reports this node's buckets and replicas, and what it knows as a shard's leader.
//
// Threads: single-threaded (owner: AdminOperations).
#pragma once

#include "node/admin/change_log.h"
#include "node/cluster/outbox.h"
#include "node/decide/decision_history.h"

namespace brigade::node {

// By limit: the slots that these replicas own, and their totals.
[[nodiscard]] std::vector<SlotsStatus> slots_of(const Replicas& replicas,
                                                std::string_view only = {});

// Sorts bans by their keys' hashes, and keeps the first `most` different ones.
void keep_first_bans(std::vector<BanRecord>& bans, std::size_t most);

class SurveyResponder {
 public:
  // All must outlive this.
  SurveyResponder(const Replicas& replicas, const KeySeed& key_seed, LocalLimits& limits,
                  const ChangeLog& changes, DecisionHistory& history)
      : replicas_(replicas),
        key_seed_(key_seed),
        limits_(limits),
        changes_(changes),
        history_(history) {}

  [[nodiscard]] SurveyReply answer(const SurveyRequest& request, Instant now);

 private:
  void report_limits(const SurveyRequest& request, Instant now, SurveyReply& answer);
  void report_history(const SurveyRequest& request, Instant now, SurveyReply& answer);

  const Replicas& replicas_;
  const KeySeed& key_seed_;
  LocalLimits& limits_;
  const ChangeLog& changes_;
  DecisionHistory& history_;
};

}  // namespace brigade::node
