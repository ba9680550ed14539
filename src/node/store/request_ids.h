// The ids of strict acquires that were admitted: one effect per id for as long as it is remembered
// (protocol 6.7). Part of the token store's replicated state.
//
// Threads: single-threaded (owner: token store). Limits: ids are forgotten after kWindow; beyond
// `most` of either kind, the oldest before. Memory: 75 to 100 bytes per id (request_ids_test.cc).
#pragma once

#include <array>
#include <cstddef>
#include <deque>
#include <functional>
#include <optional>
#include <vector>

#include "base/key_map.h"
#include "node/types/key_space.h"
#include "node/types/records.h"

namespace brigade::node {

class RequestIds {
 public:
  // In shard time; as long as a reservation can be settled.
  static constexpr base::Duration kWindow = Reservations::kWindow;
  struct Most {
    std::size_t of_clients = 1'000'000;
    std::size_t of_nodes = 262'144;
  };

  explicit RequestIds(Most most) : lines_{Line{most.of_nodes, {}}, Line{most.of_clients, {}}} {}
  RequestIds() : RequestIds(Most{}) {}

  [[nodiscard]] std::optional<StrictIdRecord> find(const KeyHash& id) const;
  void prefetch(const KeyHash& id) const { ids_.prefetch(id); }
  // False when the id is known.
  bool add(const StrictIdRecord& record);
  // What this id was charged is given back, once: when that was. Nothing: it was not charged, and
  // never will be.
  std::optional<ShardTime> give_back(const KeyHash& id, ShardTime now);
  // In place of what is known of this id. Requires: it is known.
  void replace(const StrictIdRecord& record);
  // The same with an equal `applied`, which is quicker.
  void update(const StrictIdRecord& record);
  // Requires: it is known.
  void erase(const KeyHash& id);
  // Takes out ids that are too old now, or too many; about `most` of them, the others stay until
  // the next time.
  std::vector<StrictIdRecord> take_old(ShardTime now, std::size_t most = SIZE_MAX);
  // From this one on, in the order of the ids, which is the same on every replica, until `visit`
  // returns false.
  void walk(const KeyHash& from, const std::function<bool(const StrictIdRecord&)>& visit) const;
  [[nodiscard]] std::size_t count() const { return ids_.size(); }
  // Whether ids from `since` on may be forgotten early: none is older, and half the room is used.
  [[nodiscard]] bool is_crowded_since(ShardTime since) const;
  // Bytes that all of it takes, about.
  [[nodiscard]] std::size_t memory() const;
  // The part of that for ids with an overdraft, credit or overage, or with a CallEnd.
  [[nodiscard]] std::size_t details_memory() const {
    return (details_.empty() ? 0 : details_.memory()) + (ends_.empty() ? 0 : ends_.memory());
  }
  void check_invariants() const;

 private:
  struct Effect {
    ShardTime applied{0};
    Tokens remaining;
    std::uint64_t call = 0;
    Tokens cost = {};
  };
  struct Details {
    bool refused = false;
    Tokens overdraft;
    bucket::Drawn drawn;
    ToldRequests told;
  };
  struct Line {
    std::size_t most;
    std::deque<KeyHash> oldest_first;
    bool sorted = true;
    std::size_t holes = 0;  // places of erased ids, which keep only their time
  };

  [[nodiscard]] Line& line_of(const KeyHash& id) { return lines_.at(is_clients(id) ? 1 : 0); }
  // Of an id in a line, or of a hole.
  [[nodiscard]] ShardTime applied(const KeyHash& id) const;
  void sort(Line& line) const;
  void note_details(const StrictIdRecord& record);
  void erase_details(const KeyHash& id);

  base::KeyMap<Effect> ids_;
  base::KeyMap<Details> details_;  // of the few ids that have any
  base::KeyMap<CallEnd> ends_;     // likewise
  std::array<Line, 2> lines_;
};

}  // namespace brigade::node
