// How DecisionClient has all limits of a key decided in one step (protocol 6.30).
#include <algorithm>
#include <array>
#include <cstdint>
#include <utility>

#include "base/coverage.h"
#include "node/cluster/version_check.h"
#include "node/decide/decision_client.h"
#include "node/types/injected_bugs.h"

namespace brigade::node {
namespace {

Question question_of(const DecisionClient::JointPart& part, Pass pass) {
  return {.spec = part.served->config.spec,
          .keys = part.served->keys,
          .request = part.request,
          .pass = pass};
}

// The order in which MultiAcquires hears of the parts. It must know what to give back before it
// hears of a refusal, and of a refusal before it hears of the parts that were spared for it.
enum class Ending : std::uint8_t { kPassed, kRefused, kSpared };

Ending ending_of(const PendingDecision& part, const DecisionReply& reply) {
  if (reply.spared) {
    return Ending::kSpared;
  }
  const bool passes = reply.verdict == Verdict::kAdmitted || part.request.is_excused(reply.verdict);
  return passes ? Ending::kPassed : Ending::kRefused;
}

}  // namespace

// ---- at the owner ----

bool DecisionClient::try_jointly(const JointPart& part, Instant now, Decision& out) {
  const Pass pass = node_.config.rules.bug == Bug::kPartTakenEarly ? Pass::kOnly : Pass::kTrial;
  if (!local_.decide_as_owner(question_of(part, pass), now, out)) {
    return false;
  }
  if (!out.admitted() && !(part.served->config.spec.shadow && cast_shadow(out))) {
    count(*part.served, out, part.request.cost, part.request.key,
          part.request.wait > Duration::zero(), now);
  }
  return true;
}

void DecisionClient::take_jointly(const JointPart& part, Instant now, Decision& trial,
                                  SettlementRequest& kept) {
  if (trial.source != Source::kShadow && node_.config.rules.bug != Bug::kPartTakenEarly) {
    trial = {.verdict = Verdict::kNoRights};
    local_.decide_as_owner(question_of(part, Pass::kAfterTrial), now, trial, &kept);
  }
  count(*part.served, trial, part.request.cost, part.request.key, false, now);
}

// ---- as a message ----

bool DecisionClient::log_decides_jointly() const {
  return !refusal_below(kJointTakesVersion, node_, {});
}

bool DecisionClient::acquire_jointly(std::span<const JointPart> parts, Instant now) {
  const auto pending_of = [&](const JointPart& part) {
    AcquireRequest reserving = part.request;
    reserving.reserve = true;  // a strict part needs its names if the request is disbanded
    PendingDecision one = pending_for(
        {.spec = part.served->config.spec, .keys = part.served->keys, .request = reserving}, now);
    // The client may leave before the answer (J5). The log cancels a strict part by its id.
    one.request.reserve = one.terms.source == Source::kStrict
                              ? part.request.reserve
                              : node_.config.rules.bug != Bug::kJointUnreserved;
    one.request.strict = one.terms.source == Source::kStrict;
    one.request.shadow = one.terms.shadow;
    one.request.ticket = part.id.ticket;
    one.multi = part.id.multi;
    one.part = part.id.index;
    one.is_last = !one.request.reserve;
    one.is_joint = true;
    one.asked = now.fast;
    return one;
  };
  PendingDecision joint = pending_of(parts.front());
  joint.others.reserve(parts.size() - 1);
  for (const JointPart& part : parts.subspan(1)) {
    const PendingDecision& other = joint.others.emplace_back(pending_of(part));
    joint.deadline = std::max(joint.deadline, other.deadline);
    joint.in_memory = joint.in_memory && other.in_memory;
  }
  return !begin(std::move(joint), now);
}

void DecisionClient::ask_alone(PendingDecision& part, Instant now) {
  COVERED("a part of a joint request goes on by itself");
  part.request.reserve = true;
  part.is_last = false;
  const Ticket ticket = part.request.ticket;
  counts_.add(part.request.shard);
  ask_at(pending_.emplace(ticket, std::move(part)).first->second, now.slow);
}

void DecisionClient::disband(PendingDecision& joint, Instant now) {
  for (PendingDecision& other : std::exchange(joint.others, {})) {
    joint.request.reserve = true;
    joint.is_last = false;
    ask_alone(other, now);
  }
}

void DecisionClient::finish_jointly(Ticket ticket, NodeId from, const DecisionReply& reply,
                                    Instant now) {
  const auto entry = take_out(ticket);
  PendingDecision& joint = entry.mapped();
  if (reply.others.size() != joint.others.size()) {
    return give_up(joint, now);
  }
  std::array<Ending, kRequestLimitsMax> endings{};
  for (std::size_t i = 0; i <= joint.others.size(); ++i) {
    endings[i] = ending_of(part_at(joint, i), part_at(reply, i));
  }
  // Without a refusal, parts were spared for a strict one that has fitted after all.
  const bool is_refused = std::ranges::contains(endings, Ending::kRefused);
  std::vector<PendingDecision> others = std::exchange(joint.others, {});
  for (const Ending ending : {Ending::kPassed, Ending::kRefused, Ending::kSpared}) {
    for (std::size_t i = 0; i <= others.size(); ++i) {
      PendingDecision& part = i == 0 ? joint : others[i - 1];
      if (endings[i] == ending && ending == Ending::kSpared && !is_refused) {
        ask_alone(part, now);
      } else if (endings[i] == ending) {
        finish_part(part, from, part_at(reply, i), now);
      }
    }
  }
}

void DecisionClient::finish_part(PendingDecision& part, NodeId from, const DecisionReply& reply,
                                 Instant now) {
  bool repeats = false;
  Decision decision = decision_from(part, from, reply, repeats, now);
  if (!reply.spared) {
    settle_refusal(part, reply, decision, now);
  } else {
    // A lost leader may have charged it, for a copy that was admitted there (J3).
    if (node_.config.rules.bug != Bug::kSparedPartKept) {
      settle_doubt(part, decision, now, true);
    }
    part.request.peek = true;
    part.terms.count_all = false;
  }
  finish(part, std::move(decision), !repeats, now);
}

}  // namespace brigade::node
