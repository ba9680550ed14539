// All that a node knows of a request that it has not answered yet. A request has one part for each
// limit that it names. Each stage keeps its state here, and has no copy of the request.
#pragma once

#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>
#include <vector>

#include "node/decide/hold.h"
#include "node/decide/stage.h"
#include "node/features/waiting/decide/waiter.h"

namespace brigade::node {

enum class CeilingPass : std::uint8_t {
  kNone,  // no ceiling counts the part
  kPassed,
  kShadowed,  // the ceiling had no room, but the limit is in shadow mode
};

// How a part of an adaptive rate was priced in its last try.
struct Quote {
  double factor = 1;
  bool is_capped = false;  // the bucket cannot hold its whole price
  bool is_paced = false;   // this node's pacer has counted it
};

// One part in one try of MultiAcquires.
struct PartTake {
  enum class From : std::uint8_t {
    kNowhere,  // its limit has only ceilings
    kShare,    // of a spread limit, at this node
    kOwner,    // or from an advance of its owner
  };

  From from = From::kNowhere;
  bool is_offered = false;  // its share has counted it as demand
  Ticket message = 0;       // in flight
  Decision decision = {};
  Hold hold = {};
  base::TimePoint taken_at = base::kNever;
};

struct RequestPart {
  explicit RequestPart(const AcquireRequest& asked)
      : request(asked), cost(asked.cost), wait(asked.wait) {}

  // What the limit is asked. The stages change its cost and its wait.
  AcquireRequest request;
  // These two are the client's.
  Tokens cost;
  Duration wait;

  CeilingPass ceiling = CeilingPass::kNone;
  std::optional<Quote> quote;
  PartWait queue;  // valid while the request has a Waiter
  PartTake take;
};

// One try of MultiAcquires.
struct Taking {
  enum class Phase : std::uint8_t {
    kShares,       // a share is short, and borrows; no share is held
    kOwners,       // the shares are held, and the owners are asked
    kOwnersFirst,  // the owners are asked, and kShares follows
    kRefusing,     // nothing is held; the other parts' replies only refine the refusal
  };

  Phase phase = Phase::kShares;
  std::vector<RequestPart*> owned = {};      // the parts to ask owners for, in that order
  std::vector<RequestPart*> advanced = {};   // moved out of `owned`: advances here cover them
  std::vector<RequestPart*> held = {};       // at owners, in the order of taking
  std::size_t asked = 0;                     // so many at the start of `owned` have been asked
  std::size_t one_by_one = 0;                // so many there are asked one at a time
  std::size_t in_flight = 0;                 // parts that have a message
  const RequestPart* last = nullptr;         // a strict quota that is asked when all others admit
  const RequestPart* refused = nullptr;      // in kRefusing: the first part that was refused
  base::TimePoint answer_by = base::kNever;  // in kRefusing: then silent owners are left out
  base::TimePoint begun = {};
  base::TimePoint borrows_from = {};  // when kShares began, or a wait at a turn ended
  base::TimePoint taken = {};         // fast line: when tokens were last taken on this node
  std::uint8_t retakes = 0;
};

struct OpenRequest {
  enum class Form : std::uint8_t {
    kOne,
    kSeveral,   // its decision has `each`, even for one part
    kThrottle,  // CL.THROTTLE: its part has only a key and a cost
  };

  Ticket ticket = 0;
  Form form = Form::kOne;
  Stage stage = Stage::kCeiling;  // it has entered this one and all before it
  bool is_abandoned = false;      // its client has gone
  bool is_sent_away = false;      // it must not wait on, because a ceiling refuses others
  bool refusal_is_final = false;  // no wait would have helped
  std::vector<RequestPart> parts;
  std::string texts;             // the parts' views point here once the request is kept
  std::optional<Waiter> waiter;  // while it may wait
  Taking taking;

  [[nodiscard]] std::size_t text_bytes() const;
  [[nodiscard]] std::uint32_t index_of(const RequestPart& part) const {
    return static_cast<std::uint32_t>(&part - parts.data());
  }
  // Requires: it has been refused, and may wait.
  [[nodiscard]] WaiterPlace& place_of(const RequestPart& part) {
    return waiter->places[part.queue.place];
  }
  // Whether the request may wait, but not for this part's limit, whose refusal is therefore final.
  [[nodiscard]] bool cannot_await(const RequestPart& part) const {
    return waiter && part.queue.until == waiter->begun;
  }
  // What a decision of this request says about the part.
  [[nodiscard]] auto& of_part(auto& decision, const RequestPart& part) const {
    return decision.each.empty() ? decision : decision.each[index_of(part)];
  }
  // The request's decision if this part is refused before any limit is asked.
  [[nodiscard]] Decision refusal_by(const RequestPart& part, const Decision& own) const {
    Decision refusal = own;
    refusal.refused_by = index_of(part);
    if (form == Form::kSeveral) {
      refusal.each.resize(parts.size());
      refusal.each[refusal.refused_by] = own;
    }
    return refusal;
  }
};

}  // namespace brigade::node
