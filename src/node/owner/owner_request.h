// A request at the leader of its bucket's shard. leader/owner_path.cc tells its way.
#pragma once

#include <cstddef>
#include <cstdint>
#include <optional>
#include <vector>

#include "node/store/engine.h"
#include "node/types/messages.h"

namespace brigade::node {

// Why the leader refuses a request, whatever its bucket has.
struct HeldBack {
  base::Duration wait{0};
  Reason reason = Reason::kNone;  // kBlocked: it only tells when the key's block ends
  Tokens ahead = {};              // the cost of the requests that come first
  bool stays_blocked = false;     // for this request, even if the log ends the block before it
};

// What the leader has found out about a request. It stays true while the request is held.
struct Screening {
  enum class Ban : std::uint8_t {
    kUnconcerned,  // its key cannot be banned
    kWatched,      // its refusal may begin a ban
    kBanned
  };

  Ban ban = Ban::kUnconcerned;
  bool has_paused = false;  // the pause or BLOCK that it asks for has begun
  bool is_spared = false;   // another part of its joint request was or may be refused
  bool refusal_counts_towards_ban = false;  // although it only peeks
  std::optional<HeldBack> held_back = {};
  std::optional<Tokens> advance = {};  // what the leader gives of an advance, or waits for

  [[nodiscard]] bool is_banned() const { return ban == Ban::kBanned; }
  [[nodiscard]] bool is_behind_queue() const {
    return held_back && held_back->reason != Reason::kBlocked;
  }
  [[nodiscard]] bool forbids_taking() const {
    return is_banned() || is_behind_queue() || is_spared || (held_back && held_back->stays_blocked);
  }
};

struct OwnerRequest {
  OwnerRequest(const DecisionRequest& request, NodeId sender = {}, const KeyEngine& engine = {},
               const Screening& so_far = {})
      : asked(request), from(sender), found(engine), screening(so_far) {}

  const DecisionRequest& asked;
  NodeId from;
  KeyEngine found;
  Screening screening;
  std::vector<OwnerRequest> others;  // one for each of `asked.others`
  std::size_t waits_at = 0;          // of a joint request that is held: the part that waits

  // Its bucket only says what it would answer.
  [[nodiscard]] bool peeks() const { return asked.peek || screening.forbids_taking(); }
  [[nodiscard]] bool reserves() const { return asked.reserve && !screening.forbids_taking(); }
  [[nodiscard]] bool counts_towards_ban() const {
    return asked.ban.counts || screening.refusal_counts_towards_ban;
  }
  // The key's terms. Null: the limit is unknown.
  [[nodiscard]] const bucket::LimitSpec* spec() const {
    return found.policy != nullptr ? &found.policy->spec : asked.implicit.get();
  }
  [[nodiscard]] Tokens cost() const { return screening.advance.value_or(asked.cost); }
};

}  // namespace brigade::node
