#include "api/http/explanation_text.h"

namespace brigade::api {
namespace {

struct CauseWords {
  const char* name;
  const char* sentence;
};

CauseWords words_of(node::ShareCause cause) {
  using node::ShareCause;
  switch (cause) {
    case ShareCause::kDemand:
      return {"demand", "The limit has enough for all, so the share follows the node's demand."};
    case ShareCause::kIdle:
      return {"idle", "The limit is hardly used, so the node keeps its share."};
    case ShareCause::kProportional:
      return {"proportional",
              "Demand exceeds the limit, which is divided in proportion to demand."};
    case ShareCause::kMaxMin:
      return {"maxmin", "Demand exceeds the limit, so nodes get equal shares, up to their demand."};
    case ShareCause::kPinned:
      return {"pinned", "An override pins the share."};
    case ShareCause::kFrozen:
      return {"frozen", "An override freezes the share."};
    case ShareCause::kOverrideMin:
      return {"override_min", "The share is at the minimum of an override."};
    case ShareCause::kOverrideMax:
      return {"override_max", "The share is at the maximum of an override."};
    case ShareCause::kLimitMin:
      return {"limit_min", "The share is at the limit's bucket.min."};
    case ShareCause::kLimitMax:
      return {"limit_max", "The share is at the limit's bucket.max."};
    case ShareCause::kPressed:
      break;
  }
  return {"pressed", "The node is overloaded, so its share does not grow."};
}

std::string undecided_sentence(const node::Explanation& explanation) {
  if (explanation.drained) {
    return "This node is drained and cannot look at the bucket. Ask another node.";
  }
  const std::string shard = "shard " + std::to_string(explanation.shard.value_or(0));
  if (explanation.leader.empty()) {
    return "No leader of " + shard +
           " answers, so requests get no decision, and what is left is not known. "
           "See `brigade shards`.";
  }
  return "The leader of " + shard + ", " + explanation.leader +
         ", gave no decision in time. Try again, and see `brigade shards`.";
}

// Empty: a request is admitted.
std::string_view refusal_clause(const node::Explanation& explanation) {
  switch (explanation.refusing) {
    case node::Reason::kEmpty:
      return "too few tokens are left";
    case node::Reason::kBlocked:
      return explanation.terms->source == node::ExplainedTerms::Source::kLimit
                 ? "the limit is blocked"
                 : "the key is blocked";
    case node::Reason::kBanned:
      return "the key is banned. `brigade unban` lifts the ban";
    case node::Reason::kTooCostly:
      return "the burst is less than one token";
    case node::Reason::kNoSlot:
      return "no slot is free";
    case node::Reason::kTooManyKeys:
      return "the key is new, and the limit is at `max_keys` or its node at `--memory-max`";
    case node::Reason::kQueueFull:
      return "too many requests wait";
    case node::Reason::kUnavailable:
    case node::Reason::kNone:
      break;
  }
  return {};
}

}  // namespace

std::string summary_sentence(const node::Explanation& explanation) {
  if (explanation.refusing == node::Reason::kUnavailable) {
    return undecided_sentence(explanation);
  }
  if (!explanation.terms) {
    return "Each CL.THROTTLE command brings its own terms, so only the last refusal is known.";
  }
  const bucket::LimitSpec& policy = explanation.terms->policy;
  if (!explanation.shares.empty() && explanation.leader.empty()) {
    return "No leader of shard " + std::to_string(explanation.shard.value_or(0)) +
           " answers. The nodes stop deciding when their shares expire. See `brigade shards`.";
  }
  if (const std::string_view clause = refusal_clause(explanation); !clause.empty()) {
    return (policy.shadow ? "Only shadow mode admits requests: " : "Requests are refused: ") +
           std::string(clause) + ".";
  }
  if (policy.exempt) {
    return "The key is exempt: all its requests are admitted.";
  }
  return explanation.shard ? "A request of cost 1 is admitted now."
                           : "Each key has its own bucket. Name a key to see what it has left.";
}

std::string share_sentence(const node::ExplainedShare& share) {
  if (!share.planned) {
    return "The shard's leader has reported no plan for this node.";
  }
  std::string text = words_of(share.planned->cause).sentence;
  if (share.planned->has_rest && share.planned->cause == node::ShareCause::kDemand) {
    text += " It also holds what no node needs, and lends it.";
  }
  // Smaller differences are usual: they are not worth a log entry.
  if (share.size > share.planned->size.scaled(3, 2) + base::Tokens::whole(1)) {
    text += " It keeps more than planned until another node needs it.";
  } else if (share.size + base::Tokens::whole(1) < share.planned->size.scaled(2, 3)) {
    text += " It has less than planned so far.";
  }
  return text;
}

const char* cause_name(node::ShareCause cause) {
  return words_of(cause).name;
}

}  // namespace brigade::api
