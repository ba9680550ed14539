// What one descriptor of a request comes to: the limit that counts it, and that limit's decision.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <vector>

#include "envoy/messages.h"
#include "envoy/request_facts.h"
#include "envoy/rules.h"
#include "node/types/decision.h"

namespace brigade::envoy {

// Whether a verdict says that there are not enough tokens. A full queue, of requests or of keys, is
// one of a limit that is asked for too much.
bool refuses(node::Verdict verdict);

struct CallPart {
  enum class Kind : std::uint8_t {
    kFree,       // no rule matches, or another limit replaces it
    kUnlimited,  // its rule says so
    kClosed,     // a limit of zero
    kRule,       // the limit of a rule
    kSent,       // a limit that Envoy sent along in the descriptor
    kEnded,      // the limit of a rule is told that a request has ended; nothing is taken
  };

  Kind kind = Kind::kFree;
  const RuleLimit* limit = nullptr;  // null for a limit that was sent along
  CurrentLimit told;
  std::string key;
  std::uint64_t hits = 1;
  bool charged_after = false;              // its hits are known after the response
  std::int64_t sent_burst = 0;             // of kSent
  std::optional<node::Decision> decision;  // nullopt: not known
  bool unanswered = false;                 // it was asked in vain
  bool paid = false;                       // its hits were taken
  std::uint8_t counts = 0;                 // tries to take them although the call is refused
  RequestFacts facts;
  std::uint64_t user = 0;  // who asks (access::Caller::number)
  bool looks = false;      // no request depends on it, so it counts as no refusal
  std::string to_save;     // saved_entries(), if `facts` asks for that
  // Of kSent: the rule whose limit it replaces, and the key there.
  Rules::Match replaced;

  [[nodiscard]] bool has_bucket() const { return kind == Kind::kRule || kind == Kind::kSent; }
  [[nodiscard]] bool takes_slot() const { return kind == Kind::kRule && limit->spec->has_slots(); }
  // Its hits were used already, and are charged whatever other limits say.
  [[nodiscard]] bool charges() const { return has_bucket() && charged_after && hits > 0; }
  // The slot that it took; sequence 0 if none.
  [[nodiscard]] node::ReservationId slot() const;
  // Whether it is above its limit, whatever that means for the request.
  [[nodiscard]] bool is_over() const;

  // What to ask the node; with `peek`, nothing is taken. The views point into this part.
  [[nodiscard]] node::AcquireRequest rule_request(bool peek) const;
  [[nodiscard]] node::ThrottleRequest sent_request(bool peek) const;
  // Keeps the node's answer to one of these.
  void decide(const node::Decision& answer);
  // Turns the admission of 0 hits into a refusal if no token is left.
  void refuse_if_empty();
  // Of kSent: the limit of its rule decides after all.
  void return_to_rule();
};

// One part for each descriptor, in their order. The parts point into `rules`.
std::vector<CallPart> parts_of(const RateLimitRequest& request, const Rules& rules,
                               std::uint64_t user, MatchBudget& budget);

}  // namespace brigade::envoy
