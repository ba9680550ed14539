#include "api/http/explanation_text.h"

#include <optional>

#include "api/load_text.h"
#include "api/rounded_text.h"

namespace brigade::api {
namespace {

constexpr std::int64_t kHardlyAny = 100;  // of 1000 of a share

struct CauseWords {
  const char* name;
  const char* text;     // a sentence, or the name of a bound
  const char* resized;  // why it made the share change
};

CauseWords words_of(node::ShareCause cause) {
  using node::ShareCause;
  switch (cause) {
    case ShareCause::kDemand:
      return {"demand", "The limit has enough for all, so the share follows the node's demand.",
              "it followed the node's demand"};
    case ShareCause::kIdle:
      return {"idle", "The node has hardly any demand, and keeps its share.",
              "there was hardly any demand to follow"};
    case ShareCause::kProportional:
      return {"proportional",
              "Peak demand exceeds the limit, which is divided in proportion to demand.",
              "a peak of demand exceeded the limit, which was divided in proportion to demand"};
    case ShareCause::kMaxMin:
      return {
          "maxmin",
          "Peak demand exceeds the limit, so each node in use gets at least an equal share, "
          "and lends what it does not need.",
          "a peak of demand exceeded the limit, so each node in use got at least an equal share"};
    case ShareCause::kPriority:
      return {"priority",
              "Peak demand exceeds the limit, and a higher priority gets its demand first.",
              "a peak of demand exceeded the limit, and a higher priority got its demand first"};
    case ShareCause::kPinned:
      return {"pinned", "An override pins the share.", "an override pinned it"};
    case ShareCause::kFrozen:
      return {"frozen", "An override freezes the share.", "an override froze it"};
    case ShareCause::kOverrideMin:
      return {"override_min", "the minimum of an override", "it was below an override's minimum"};
    case ShareCause::kOverrideMax:
      return {"override_max", "the maximum of an override", "an override's maximum bounded it"};
    case ShareCause::kLimitMin:
      return {"limit_min", "the limit's bucket.min", "it was below bucket.min"};
    case ShareCause::kLimitMax:
      return {"limit_max", "the limit's bucket.max", "bucket.max bounded it"};
    case ShareCause::kCeiling:
      return {"ceiling", "The node's server is in trouble, so the share follows its ceiling.",
              "the node's ceiling bounded it"};
    case ShareCause::kPressed:
      break;
  }
  return {"pressed", "While the limit is used up, nodes with room get its tokens first.",
          "the node was busy, and nodes with room came first"};
}

struct ResizeWords {
  const char* name;
  std::string clause;
};

ResizeWords words_of(const node::ShareResize& resize) {
  using node::ResizeTrigger;
  const auto crossed = [&](const std::string& what, const char* side, const char* field) {
    return "its " + what + ", " + rounded_text(resize.demand.as_double()) + "/s, was " + side +
           " " + rounded_text(resize.threshold / 10.0) + "% of its rate, " +
           rounded_text(resize.rate.as_double()) + "/s (bucket." + field + ")";
  };
  switch (resize.trigger) {
    case ResizeTrigger::kFirst:
      return {"first", "it is the node's first share"};
    case ResizeTrigger::kAboveHigh:
      return {"threshold_high", crossed("peak demand", "above", "threshold_high")};
    case ResizeTrigger::kForecast:
      return {"forecast", crossed("forecast", "above", "threshold_high")};
    case ResizeTrigger::kBelowLow:
      return {"threshold_low",
              crossed("demand", "below", "threshold_low") + ", and another node needed more"};
    case ResizeTrigger::kNeededElsewhere:
      return {"needed_elsewhere", "another node needed more"};
    case ResizeTrigger::kLowered:
      return {"lowered", "the limit was lowered"};
    case ResizeTrigger::kEvened:
      return {"evened", "with hardly any demand to follow, the node got an even share"};
    case ResizeTrigger::kRest:
      return {"rest", "it got what no node needed, to lend it"};
    case ResizeTrigger::kRoom:
      return {"rate", "its size followed its rate"};
    case ResizeTrigger::kPlan:
      break;
  }
  return {words_of(resize.cause).name, words_of(resize.cause).resized};
}

// The bound that set the planned size, if one did.
std::optional<base::Tokens> bound_of(const node::ExplainedShare& share,
                                     const bucket::SizingSpec& sizing) {
  const node::OverrideRule rule = share.by_hand.value_or(node::OverrideRule());
  switch (share.planned->cause) {
    case node::ShareCause::kOverrideMin:
      return rule.min.value_or(share.planned->size);
    case node::ShareCause::kOverrideMax:
      return rule.max.value_or(share.planned->size);
    case node::ShareCause::kLimitMin:
      return sizing.min;
    case node::ShareCause::kLimitMax:
      return sizing.max;
    default:
      return std::nullopt;
  }
}

// A share is moved only when that is worth a log entry, so it may stay beside its bound.
std::string bound_sentence(const node::ExplainedShare& share, base::Tokens bound) {
  const std::string name = words_of(share.planned->cause).text;
  const std::string named = name + ", " + rounded_text(bound.as_double());
  const base::Tokens slack = bound.scaled(1, 1000);
  if (share.size >= bound - slack && share.size <= bound + slack) {
    return "The share is at " + name + ".";
  }
  if (share.planned->size < bound - slack) {
    return "The limit has too little to give the node " + named + ".";
  }
  if (share.size > bound) {
    return "The plan is " + named + ". The node keeps more until another node needs it.";
  }
  return "The plan is " + named +
         (share.size < bound.scaled(2, 3) ? ". The node has less so far."
                                          : ". The node has less: the gap is not worth a resize.");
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
      // Those that wait come first, so a request can be refused although tokens are there.
      return explanation.level && explanation.level->remaining >= base::Tokens::whole(1)
                 ? "the tokens that are left are for the requests that wait"
                 : "too few tokens are left";
    case node::Reason::kBlocked:
      return explanation.terms->source == node::ExplainedTerms::Source::kLimit
                 ? "the limit is blocked"
                 : "the key is blocked";
    case node::Reason::kBanned:
      return "the key is banned. `brigade unban` lifts the ban";
    case node::Reason::kPaused:
      return explanation.terms->policy.per_key
                 ? "a client has paused the key. `brigade unban` lifts the pause"
                 : "a client has paused the limit. `brigade unban` lifts the pause";
    case node::Reason::kTooCostly:
      return "the burst is less than one token";
    case node::Reason::kNoSlot:
      return "no slot is free";
    case node::Reason::kTooManyKeys:
      return "the key is new, and the limit is at `max_keys` or its node at `--memory-max`";
    case node::Reason::kQueueFull:
      return "too many requests wait";
    case node::Reason::kServerBusy:
      return "the node's server is busy";
    case node::Reason::kUnavailable:
    case node::Reason::kNone:
      break;
  }
  return {};
}

// What the nodes' ceilings add to the limit's own answer. It names one of them, the lowest.
std::string ceilings_sentence(const node::Explanation& explanation) {
  if (!explanation.view) {
    return {};
  }
  std::string lowest;
  double least = 0;
  int throttled = 0;
  for (const auto& [node, report, lent_to] : explanation.view->buckets) {
    const adapt::CeilingStatus status = report.ceiling.value_or(node::CeilingReport()).status;
    if (status.rate && (throttled++ == 0 || *status.rate < least)) {
      least = *status.rate;
      lowest = node + " is busy (" + ceiling_clause(status) + ")";
    }
  }
  if (throttled == 0) {
    return {};
  }
  return (explanation.shard ? " But the server of " : " The server of ") + lowest +
         ", so that node " + (explanation.view->spec.shadow ? "would refuse" : "refuses") +
         " what exceeds " + rounded_text(least) + "/s." +
         (throttled > 1 ? " In all, " + std::to_string(throttled) + " nodes have a ceiling." : "");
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
  if (policy.has_only_ceilings()) {
    return "The limit has no rate: only a busy server refuses requests." +
           ceilings_sentence(explanation);
  }
  const char* const own = policy.exempt ? "The key is exempt: all its requests are admitted."
                          : explanation.shard
                              ? "A request of cost 1 is admitted now."
                              : "Each key has its own bucket. Name a key to see what it has left.";
  return own + ceilings_sentence(explanation);
}

std::string share_sentence(const node::ExplainedShare& share,
                           const node::Explanation& explanation) {
  if (!share.planned) {
    return "The shard's leader has reported no plan for this node.";
  }
  const bucket::LimitSpec* const spec = explanation.view ? &explanation.view->spec : nullptr;
  if (const auto bound = bound_of(share, spec != nullptr ? spec->sizing : bucket::SizingSpec())) {
    return bound_sentence(share, *bound);
  }
  std::string text = words_of(share.planned->cause).text;
  // The plan follows the last moments, and the table shows the last seconds.
  if (share.planned->cause == node::ShareCause::kIdle &&
      share.offered > share.rate.scaled(kHardlyAny, 1000)) {
    text = "The node's requests have just paused, and it keeps its share.";
  }
  base::Rate offered;
  for (const node::ExplainedShare& one : explanation.shares) {
    offered = capped_sum(offered, one.offered);
  }
  if (share.planned->cause == node::ShareCause::kDemand && spec != nullptr &&
      offered > spec->rate) {
    text = "Demand has just dropped below the limit, so the share follows the node's demand.";
  }
  if (share.planned->cause == node::ShareCause::kPressed) {
    const std::string why = share.load ? pressed_clause(*share.load) : "";
    text = "The node is busy" + (why.empty() ? "" : ": " + why) + ". " + text;
  }
  // Smaller differences are usual: they are not worth a log entry.
  const bool has_less = share.size + base::Tokens::whole(1) < share.planned->size.scaled(2, 3);
  if (share.planned->has_rest && share.planned->cause == node::ShareCause::kDemand && !has_less) {
    text += " It also holds what no node needs, and lends it.";
  }
  if (share.size > share.planned->size.scaled(3, 2) + base::Tokens::whole(1)) {
    text += " It keeps more than planned until another node needs it.";
  } else if (has_less) {
    text += " It has less than planned so far.";
  }
  return text;
}

const char* cause_name(node::ShareCause cause) {
  return words_of(cause).name;
}

std::string resize_clause(const node::ShareResize& resize) {
  return words_of(resize).clause;
}

std::string wanted_clause(const node::ShareResize& resize) {
  const std::string wanted = rounded_text(resize.wanted.as_double());
  const double factor = resize.factor / 1000.0;
  const auto product = [&](const std::string& field) {
    if (resize.factor == 0) {
      return std::string();
    }
    // One resize may have taken several steps.
    const std::string before = rounded_text(resize.wanted.as_double() / factor);
    return wanted +
           (before == rounded_text(resize.from.as_double()) ? ": " : " in its last step: ") +
           before + " x " + rounded_text(factor) + " (bucket." + field + ")";
  };
  switch (resize.rule) {
    case bucket::SizingRule::kGrowth:
      return product("growth");
    case bucket::SizingRule::kShrink:
      return product("shrink");
    case bucket::SizingRule::kDemand:
      return wanted + ", which puts that load midway between the thresholds";
    case bucket::SizingRule::kNone:
      break;
  }
  return {};
}

const char* resize_reason_name(const node::ShareResize& resize) {
  return words_of(resize).name;
}

}  // namespace brigade::api
