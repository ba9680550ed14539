#include "sim/mix/console.h"

#include <utility>
#include <variant>

namespace brigade::sim::mix {
namespace {

constexpr double kNoReplyAfter = 60;
constexpr int kInsistTries = 60;

}  // namespace

void Console::call(std::int64_t wanted, const node::AdminRequest& request, Reply reply) {
  // A guest takes no commands.
  std::optional<std::size_t> machine = stage_.running(wanted);
  for (std::size_t tries = stage_.world.machines(); machine && stage_.world.machine(*machine).guest;
       --tries) {
    machine = tries > 0 ? stage_.running(static_cast<std::int64_t>(*machine) + 1) : std::nullopt;
  }
  call_at(machine.value_or(0), request, std::move(reply));
}

void Console::call_at(std::size_t machine, const node::AdminRequest& request, Reply reply) {
  const node::Ticket ticket = stage_.world.new_ticket();
  stage_.outcome.commands.insert(request.index());
  calls_[ticket] = {.machine = machine,
                    .life = stage_.life_of(machine),
                    .sent = stage_.conditions.now,
                    .reply = std::move(reply)};
  const auto send = [&](node::Node& node, Instant now) { node.admin(request, ticket, now); };
  if (!stage_.world.at_node(machine, send)) {
    stage_.after(0.1, [back = std::move(calls_.extract(ticket).mapped().reply)] {
      back(node::Refusal::unavailable("the node does not run"));
    });
  }
}

void Console::insist(const std::function<node::AdminRequest()>& request, const Reply& reply,
                     int tries) {
  call(tries, request(), [=, this](const node::AdminReply& got) {
    const auto* refusal = std::get_if<node::Refusal>(&got);
    if (refusal == nullptr) {
      reply(got);
    } else if (tries < kInsistTries) {
      stage_.after(0.5, [=, this] { insist(request, reply, tries + 1); });
    } else {
      stage_.fail("the operator has tried for long", refusal->message);
    }
  });
}

void Console::when_calm(const std::function<void()>& act) {
  if (stage_.conditions.troubled()) {
    stage_.after(0.1, [this, act] { when_calm(act); });
  } else {
    act();
  }
}

void Console::hear(const node::Actions& actions) {
  for (const node::AdminAnswer& answer : actions.admin) {
    if (auto call = calls_.extract(answer.ticket)) {
      const auto* refusal = std::get_if<node::Refusal>(&answer.reply);
      if (refusal != nullptr && refusal->kind == node::Refusal::Kind::kUnavailable &&
          stage_.conditions.calm_from < call.mapped().sent) {
        stage_.fail("nothing is wrong with the cluster", "a command says: " + refusal->message);
      }
      stage_.after(0, [back = std::move(call.mapped().reply), got = answer.reply] { back(got); });
    }
  }
}

void Console::look_after_calls() {
  std::erase_if(calls_, [&](const auto& one) {
    const Call& call = one.second;
    if (stage_.life_of(call.machine) == call.life) {
      stage_.fail("a command was sent",
                  stage_.conditions.now > call.sent + kNoReplyAfter ? "it got no reply" : "");
      return false;
    }
    node::Refusal lost = node::Refusal::unavailable("the node has ended");
    lost.unconfirmed = true;
    stage_.after(0, [back = call.reply, lost] { back(lost); });
    return true;
  });
}

}  // namespace brigade::sim::mix
