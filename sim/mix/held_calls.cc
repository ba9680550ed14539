// The clients of a story send only the first calls of a batch, and hold the rest (protocol 16.4).
#include <algorithm>
#include <utility>

#include "sim/mix/clients.h"

namespace brigade::sim::mix {

bool Clients::line_has_room(std::uint64_t line) const {
  constexpr std::ptrdiff_t kWidth = 2;
  return std::ranges::count_if(calls_, [&](const auto& one) { return one.second.line == line; }) <
         kWidth;
}

void Clients::tell_held(node::Ticket ticket) {
  Call& call = held_.at(ticket);
  const auto machine = stage_.running(call.step.number("node"));
  call.machine = machine.value_or(0);
  call.life = machine ? stage_.life_of(*machine) : UINT64_MAX;
  call.at_once = false;
  if (machine) {
    stage_.world.at_node(*machine, [&](node::Node& node, Instant now) {
      node.hold(requests_of(call), ticket, now);
    });
  }
}

// A paused node reads it later.
void Clients::cancel_held(std::size_t machine, std::uint64_t life, node::Ticket ticket) {
  const auto cancel = [&](node::Node& node, Instant now) { node.abandon(ticket, now); };
  if (stage_.life_of(machine) == life && !stage_.world.at_node(machine, cancel)) {
    later(0.1, [this, machine, life, ticket] { cancel_held(machine, life, ticket); });
  }
}

// While it was held it took nothing. To the model, it is a new call once it is sent.
void Clients::release(node::Ticket ticket, bool may_wait) {
  const Call call = std::move(held_.extract(ticket).mapped());
  cancel_held(call.machine, call.life, ticket);
  for (const Part& part : call.parts) {
    judge(call, part, {.outcome = "unasked", .at_once = true});
  }
  Call sent{
      .step = call.step, .line = call.line, .held_since = call.held_since, .is_released = true};
  sent.was_held = call.was_held;
  if (!may_wait) {
    sent.step.all.erase("wait");
  }
  begin(std::move(sent));
}

void Clients::refused_while_held(node::Ticket ticket, const node::Decision& decision) {
  if (decision.verdict == node::kSendAtOnce) {
    return later(0, [this, ticket] {
      if (held_.contains(ticket)) {
        release(ticket, false);
      }
    });
  }
  const Call call = std::move(held_.extract(ticket).mapped());
  stage_.fail("a held call", decision.admitted() ? "it is admitted" : "");
  for (std::size_t i = 0; i < call.parts.size(); ++i) {
    model::Told told = told_of_part(call, i, decision);
    told.remaining.reset();  // as the request before it was told
    told.was_held = true;
    const bool is_judged =
        i == decision.refused_by && !call.overlaps_restore && !stage_.conditions.restoring;
    judge(call, call.parts[i],
          is_judged ? told : model::Told{.outcome = "unasked", .at_once = true});
  }
}

void Clients::look_after_held_calls() {
  // A node may refuse any of them meanwhile.
  node::Ticket ticket = 0;
  for (auto next = held_.begin(); next != held_.end(); next = held_.upper_bound(ticket)) {
    ticket = next->first;
    Call& call = next->second;
    call.overlaps_restore = call.overlaps_restore || stage_.conditions.restoring;
    const bool may_wait = stage_.conditions.now < call.held_since + call.step.seconds("wait");
    if (!may_wait || line_has_room(call.line)) {
      release(ticket, may_wait);
    } else if (stage_.life_of(call.machine) != call.life) {
      tell_held(ticket);
    }
  }
}

}  // namespace brigade::sim::mix
