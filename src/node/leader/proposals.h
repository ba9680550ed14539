// A leader's entries between their proposal and their application, with the requests that wait for
// each.
#pragma once

#include <cstdint>
#include <map>
#include <optional>
#include <utility>
#include <vector>

#include "node/owner/held_requests.h"
#include "raft/ids.h"

namespace brigade::node {

// What waits for one entry.
struct Proposal {
  // The part of the leader that hears how the entry ends.
  enum class Kind : std::uint8_t {
    kOther,
    kChange,    // of limits
    kRotation,  // a Handover or its cancellation
    kAhead,     // of the prepaid buckets
    kMarks,     // of slots
    kBans,
    kCounters
  };

  std::optional<Requester> submitted;
  std::vector<Requester> takes;  // of strict limits
  std::vector<Requester> settles;
  raft::Term term;
  Kind kind = Kind::kOther;
};

class Proposals {
 public:
  void add(std::uint64_t ticket, Proposal proposal) {
    proposed_.emplace(ticket, std::move(proposal));
  }
  // Notes the place that Raft gave the entry in the log.
  void accepted(std::uint64_t ticket, const raft::EntryId& entry) {
    if (auto found = proposed_.extract(ticket)) {
      found.mapped().term = entry.term;
      accepted_.insert_or_assign(entry.index, std::move(found.mapped()));
    }
  }
  // Removes a proposal that Raft refused.
  std::optional<Proposal> take_refused(std::uint64_t ticket) { return take(proposed_, ticket); }
  // Removes the proposal that had this place. Another term's entry may have replaced it.
  std::optional<Proposal> take_at(raft::Index index) { return take(accepted_, index); }
  std::vector<Proposal> take_all() {
    std::vector<Proposal> all;
    for (auto& [ticket, proposal] : std::exchange(proposed_, {})) {
      all.push_back(std::move(proposal));
    }
    for (auto& [index, proposal] : std::exchange(accepted_, {})) {
      all.push_back(std::move(proposal));
    }
    return all;
  }

 private:
  template <class Key>
  static std::optional<Proposal> take(std::map<Key, Proposal>& from, Key key) {
    auto found = from.extract(key);
    return found ? std::optional(std::move(found.mapped())) : std::nullopt;
  }

  std::map<std::uint64_t, Proposal> proposed_;  // by ticket, not accepted yet
  std::map<raft::Index, Proposal> accepted_;
};

}  // namespace brigade::node
