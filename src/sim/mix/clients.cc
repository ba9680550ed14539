#include "sim/mix/clients.h"

#include <algorithm>
#include <chrono>
#include <utility>

#include "sim/cluster/machine.h"

namespace brigade::sim::mix {
namespace {

using node::Verdict;

constexpr std::int64_t kPatienceMs = 15'000;
constexpr int kIdTries = 3;
constexpr double kObeyedMax = 4;  // seconds
constexpr std::int64_t kCrowdAtOnce = 100;
// A client that waits as told gets this much of a spread limit's burst (protocol 6.6).
constexpr double kCollectable = 0.8;

double in_seconds(Duration time) {
  return std::chrono::duration<double>(time).count();
}

// Without an allowance, each idle key keeps a sliver of credit, which the next change lists. A
// strict key keeps a record of what it may be refunded, which a change may delete.
bool change_may_touch_all_keys(const Fields& limit) {
  constexpr double kLeastBurstWithAllowance = 200;
  return std::ranges::any_of(model::tables_of(limit), [](const model::Terms& table) {
    using Kind = model::Terms::Kind;
    return !table.quota && (table.kind == Kind::kStrict ||
                            (table.kind == Kind::kSlow && table.burst < kLeastBurstWithAllowance));
  });
}

std::string name_of(const Bucket& bucket) {
  return bucket.limit + (bucket.key.empty() ? "" : "/" + bucket.key);
}

std::string describe(const model::Ask& ask, const Bucket& bucket, const model::Told& told) {
  return (ask.peek     ? "a peek at "
          : ask.charge ? "a charge of "
                       : "a request for ") +
         model::to_text(ask.cost) + " of " + name_of(bucket) + " was told " + told.outcome;
}

// No answer tells the level of a spread limit, so its shares are added up, with their leases.
std::string missing_from_shares(Stage& stage, const Bucket& bucket, const model::Outlook& outlook) {
  using model::Outlook;
  if (!outlook.is_surely_limited() || !outlook.may_be(Outlook::kHideLevel) || outlook.priced ||
      outlook.may_be(Outlook::kChange) || outlook.may_be(Outlook::kTrouble)) {
    return {};
  }
  Tokens level;
  Tokens size;
  for (std::size_t i = 0; i < stage.world.machines(); ++i) {
    const Machine& machine = stage.world.machine(i);
    if (const auto* limit =
            machine.node ? machine.node->bucket({.limit = bucket.limit, .key = {}}) : nullptr) {
      level +=
          limit->share().level_at(machine.clock(stage.world.now())) + limit->share().given().out();
      size += limit->share().bucket().size();
    }
  }
  const double in_transit = outlook.burst.most - size.as_double();
  const double slack = 1 + outlook.burst.most / 50;  // a moving share is not refilled
  return level.as_double() + in_transit + slack >= outlook.left.least
             ? ""
             : "its shares hold " + model::to_text(level.as_double()) + ", expected " +
                   model::to_text(outlook.left);
}

}  // namespace

model::Told told_of(const node::Decision& decision) {
  model::Told told{.outcome = std::string(node::to_text(decision.why())),
                   .shadow = decision.source == node::Source::kShadow,
                   .remaining = decision.remaining.as_double(),
                   .burst = decision.burst.as_double(),
                   .ban_left = in_seconds(decision.ban_left),
                   .window_left = in_seconds(decision.window_left),
                   .borrowed = decision.source == node::Source::kBorrowed};
  if (decision.exempt) {
    told.outcome = "exempt";
  } else if (told.outcome.empty()) {
    told.outcome = decision.admitted()                          ? "admitted"
                   : decision.verdict == Verdict::kUnknownLimit ? "unknown_limit"
                                                                : "rejected";
  }
  if (decision.overdraft) {
    told.overdraft = decision.overdraft->as_double();
  }
  return told;
}

void Clients::later(double seconds, std::function<void()> act) {
  ++due_;
  stage_.after(seconds, [this, act = std::move(act)] {
    --due_;
    act();
  });
}

void Clients::ask(const Fields& step) {
  for (std::int64_t i = 0; i < step.number("times", 1); ++i) {
    Call call{.step = step};
    call.step.set("node", step.number("node") + (step.has("around") ? i : 0));
    later(static_cast<double>(i) * step.seconds("every", 10), [this, call] { begin(call); });
  }
}

// The call leaves out what its limits do not allow now.
void Clients::begin(Call call) {
  const Fields& step = call.step;
  for (const std::string& name : {step.text("limit"), step.text("with")}) {
    const auto limit = stage_.limits.find(name);
    const bool joins = call.parts.empty() || (name != step.text("limit") && name != kThrottle &&
                                              step.text("limit") != kThrottle);
    if (limit != stage_.limits.end() && joins) {
      const std::string key = step.has("key") ? step.text("key") : "ann";
      call.parts.push_back({.bucket = {.limit = name, .key = limit->second.has("per") ? key : ""},
                            .request = next_request_++});
    }
  }
  const auto is_followed = [&](const Part& part) { return stage_.keys.contains(part.bucket); };
  if (call.parts.empty() || !std::ranges::all_of(call.parts, is_followed)) {
    return;
  }
  const Fields& limit = stage_.limits.at(call.parts.front().bucket.limit);
  const bool alone = call.parts.size() == 1;
  call.ask.cost = static_cast<double>(step.number("cost", 1));
  call.ask.peek = step.has("peek") && alone;
  call.ask.charge = step.has("charge") && limit.has("charge") && alone && !call.ask.peek;
  call.ask.reserves = step.has("used");
  call.ask.returnable = !alone || step.has("used") || limit.has("in_flight") || limit.has("strict");
  stage_.has_refunded = stage_.has_refunded || call.ask.returnable;
  call.ask.low_priority = step.has("low") && limit.has("priorities.low") && alone;
  if (step.has("id") && limit.has("strict") && alone && !call.ask.peek && call.id.empty()) {
    call.id = "id" + std::to_string(call.parts.front().request);
  }
  for (const Part& part : call.parts) {
    model::Key& key = stage_.keys.at(part.bucket);
    key.update();
    call.owed = call.owed && key.disturbances() == call.disturbances;
    call.alone = key.is_quiet();
    key.ask(part.request, call.ask);
    call.disturbances = key.disturbances();
  }
  send(std::move(call));
}

void Clients::send(Call call) {
  const auto machine = stage_.running(call.step.number("node") + call.tries++);
  if (!machine) {
    undecided(call);
    return;
  }
  call.machine = *machine;
  call.life = stage_.life_of(*machine);
  call.sent = stage_.conditions.now;
  call.overlaps_restore = call.overlaps_restore || stage_.conditions.restoring;
  const node::Ticket ticket = stage_.world.new_ticket();
  stage_.world.at_node(*machine, [&](node::Node& node, Instant now) {
    const std::optional<node::Decision> decision = send_to(node, call, ticket, now);
    if (decision) {
      decided(call, *decision);
    } else {
      calls_.emplace(ticket, std::move(call));
    }
  });
}

std::optional<node::Decision> Clients::send_to(node::Node& node, const Call& call,
                                               node::Ticket ticket, Instant now) {
  const model::Ask& ask = call.ask;
  if (call.parts.front().bucket.limit == kThrottle) {
    node::ThrottleRequest request = stage_.throttle_request();
    request.key = call.parts.front().bucket.key;
    request.quantity = static_cast<std::int64_t>(ask.cost);
    request.peek = ask.peek;
    return node.throttle(request, ticket, now);
  }
  const bool plain = !ask.peek && !ask.charge;
  std::vector<node::AcquireRequest> requests;
  requests.reserve(call.parts.size());
  for (const Part& part : call.parts) {
    requests.push_back({.limit = part.bucket.limit,
                        .key = part.bucket.key,
                        .cost = Tokens::whole(static_cast<std::int64_t>(ask.cost)),
                        .wait = base::milliseconds(plain ? call.step.number("wait") : 0),
                        .priority = ask.low_priority ? "low" : "",
                        .reserve = plain && call.step.has("used"),
                        .peek = ask.peek,
                        .id = call.id,
                        .charge = ask.charge});
  }
  return requests.size() == 1 ? node.acquire(requests.front(), ticket, now)
                              : node.acquire_all(requests, ticket, now);
}

void Clients::crowd(const Fields& step) {
  const std::string limit = step.text("limit");
  stage_.conditions.crowded = true;
  stage_.crowd_at = std::max(stage_.crowd_at, stage_.conditions.now);
  for (std::int64_t sent = 0; sent < step.number("keys"); sent += kCrowdAtOnce) {
    const std::int64_t count = std::min(kCrowdAtOnce, step.number("keys") - sent);
    later(static_cast<double>(sent) / 5000, [this, limit, count] {
      if (!stage_.limits.contains(limit) || !stage_.limits.at(limit).has("per")) {
        return;  // as tenants, they would spend from a bucket that the model follows
      }
      if (change_may_touch_all_keys(stage_.limits.at(limit))) {
        stage_.crowd_at = model::kEndless;
      }
      stage_.world.at_node(stage_.running(0).value_or(0), [&](node::Node& node, Instant now) {
        for (std::int64_t i = 0; i < count; ++i) {
          const std::string key = "crowd" + std::to_string(crowd_keys_++);
          node.acquire({.limit = limit, .key = key}, stage_.world.new_ticket(), now);
        }
      });
    });
  }
}

void Clients::hear(const node::Actions& actions) {
  for (const node::Answer& answer : actions.answers) {
    if (const auto call = calls_.extract(answer.ticket)) {
      decided(call.mapped(), answer.decision);
    }
  }
  for (const node::SettleAnswer& answer : actions.settled) {
    if (const auto settlement = settlements_.extract(answer.ticket)) {
      settled(settlement.mapped(), answer.reply);
    }
  }
}

void Clients::look_after_calls() {
  const double now = stage_.conditions.now;
  std::vector<node::Ticket> over;
  for (auto& [ticket, call] : calls_) {
    call.overlaps_restore = call.overlaps_restore || stage_.conditions.restoring;
    if (stage_.life_of(call.machine) != call.life ||
        now > call.sent + call.step.seconds("patience", kPatienceMs)) {
      over.push_back(ticket);
    }
  }
  for (const node::Ticket ticket : over) {
    if (const auto found = calls_.extract(ticket)) {
      const Call& call = found.mapped();
      if (stage_.life_of(call.machine) == call.life) {
        stage_.world.at_node(call.machine,
                             [&](node::Node& node, Instant at) { node.abandon(ticket, at); });
      }
      undecided(call);
    }
  }
  std::erase_if(settlements_, [&](const auto& one) {
    const bool lost = now > one.second.sent + kPatienceMs / 1000.0;
    if (lost) {
      settled(one.second, std::nullopt);
    }
    return lost;
  });
}

// Only a call with an id is sent again.
void Clients::undecided(const Call& call) {
  const bool refundable = call.step.has("used");  // giving it up has called it off
  if (!call.id.empty() && call.tries < kIdTries && !refundable) {
    later(0.1, [this, call] { send(call); });
    return;
  }
  for (const Part& part : call.parts) {
    stage_.tell("the client of " + name_of(part.bucket) + " gives up");
    stage_.keys.at(part.bucket).give_up(part.request);
  }
}

void Clients::decided(const Call& call, const node::Decision& decision) {
  const model::Told whole = told_of(decision);
  const bool expired =
      decision.admitted() &&
      stage_.world.machine(call.machine).clock(stage_.world.now()).fast >= decision.valid_until;
  // An id that was counted in shadow is told that it is admitted when it is repeated.
  const Part& first = call.parts.front();
  const bool may_act_yet =
      call.tries > 1 &&
      (whole.outcome != "admitted" ||
       stage_.keys.at(first.bucket).outlook(first.request).may_be(model::Outlook::kShadow));
  if (call.overlaps_restore || stage_.conditions.restoring || expired || may_act_yet ||
      (whole.outcome == "unavailable" && !call.id.empty())) {
    undecided(call);
    return;
  }
  for (std::size_t i = 0; i < call.parts.size(); ++i) {
    const node::Decision& own = i < decision.each.size() ? decision.each[i] : decision;
    model::Told told = told_of(own);
    told.nearly_waited = call.step.has("wait") && own.why() == node::Reason::kEmpty &&
                         in_seconds(own.retry_after) <= call.step.seconds("wait");
    if (call.parts.size() > 1 && !decision.admitted() &&
        (i >= decision.each.size() || own.had_enough())) {
      told = {.outcome = "returned"};
    }
    judge(call, call.parts[i], told);
    if (own.admitted() && decision.admitted() && own.reservation.sequence != 0 &&
        call.step.has("after") && !call.ask.repeats) {
      const Settlement settlement{
          .part = call.parts[i],
          .request = {.id = own.reservation,
                      .actual =
                          Tokens::whole(call.step.number("used", call.step.number("cost", 1))),
                      .outcome = call.step.has("overload") ? bucket::Outcome::kOverload
                                                           : bucket::Outcome::kOk},
          .machine = call.step.number("settle_at", static_cast<std::int64_t>(call.machine))};
      const std::int64_t every = own.reservation.is_slot() ? call.step.number("renew") : 0;
      for (std::int64_t at = every; every > 0 && at < call.step.number("after"); at += every) {
        later(static_cast<double>(at) / 1000, [this, settlement] { renew(settlement); });
      }
      later(call.step.seconds("after"), [this, settlement] { settle(settlement); });
    }
  }
  follow_up(call, decision);
}

void Clients::judge(const Call& call, const Part& part, const model::Told& told) {
  model::Key& key = stage_.keys.at(part.bucket);
  const std::string subject = describe(call.ask, part.bucket, told);
  const model::Range left = key.outlook(part.request).left;
  stage_.tell(subject + (told.shadow ? " in shadow" : "") + " by n" +
              std::to_string(call.machine + 1) + ", " + model::to_text(told.remaining.value_or(0)) +
              " remain; the model had " + model::to_text(left));
  stage_.outcome.hash =
      base::hash_key(subject + model::to_text(stage_.conditions.now), stage_.outcome.hash).low;
  if (told.outcome == "admitted" || told.outcome == "empty") {
    ++stage_.outcome.judged;
    stage_.outcome.exact += left.most - left.least < 1 ? 1 : 0;
  }
  if (call.owed && told.outcome == "empty" && key.disturbances() == call.disturbances) {
    stage_.fail(subject, "it had waited as told, and nobody else had spent");
  }
  if (call.ask.peek && part.bucket.key.empty()) {
    stage_.fail(subject, missing_from_shares(stage_, part.bucket, key.outlook(part.request)));
  }
  stage_.fail(subject, key.answer(part.request, told));
}

// A client may come back when it was told to, or repeat the id of a call that was admitted.
void Clients::follow_up(const Call& call, const node::Decision& decision) {
  Call next{.step = call.step};
  next.step.all.erase("obey");
  next.step.set("node", static_cast<std::int64_t>(call.machine));
  const double wait = in_seconds(decision.retry_after);
  model::Key& key = stage_.keys.at(call.parts.front().bucket);
  if (call.step.has("obey") && call.parts.size() == 1 && decision.why() == node::Reason::kEmpty &&
      !decision.admitted() && !call.ask.charge && wait < kObeyedMax) {
    const Fields& limit = stage_.limits.at(call.parts.front().bucket.limit);
    const bool has_shares = decision.source == node::Source::kLocal;
    next.owed = call.alone && key.disturbances() == call.disturbances && !limit.has("adapt") &&
                !(has_shares && (limit.has("lend") || stage_.shares_by_hand || call.ask.peek ||
                                 call.ask.low_priority || key.has_just_changed() ||
                                 call.ask.cost > kCollectable * decision.burst.as_double()));
    next.disturbances = key.disturbances();
    later(wait, [this, next] { begin(next); });
  } else if (call.step.text("id") == "twice" && !call.id.empty() && decision.admitted() &&
             decision.source == node::Source::kStrict && !decision.exempt && !call.ask.repeats &&
             !call.step.has("used") && !call.ask.charge && key.is_quiet()) {
    next.id = call.id;
    next.ask.repeats = true;
    next.step.set("node", static_cast<std::int64_t>(call.machine) + 1);
    later(0, [this, next] { begin(next); });
  }
}

void Clients::renew(Settlement renewal) {
  renewal.request = {.id = renewal.request.id, .renews = true};
  stage_.keys.at(renewal.part.bucket).renew(renewal.part.request);
  send(std::move(renewal));
}

void Clients::settle(Settlement settlement) {
  stage_.keys.at(settlement.part.bucket)
      .settle(settlement.part.request, settlement.request.actual->as_double());
  send(std::move(settlement));
}

void Clients::send(Settlement settlement) {
  settlement.sent = stage_.conditions.now;
  const auto machine = stage_.running(settlement.machine);
  if (!machine) {
    settled(settlement, std::nullopt);
    return;
  }
  stage_.world.at_node(*machine, [&](node::Node& node, Instant now) {
    const node::Ticket ticket = stage_.world.new_ticket();
    if (const auto reply = node.settle_reservation(settlement.request, ticket, now)) {
      settled(settlement, reply);
    } else {
      settlements_.emplace(ticket, settlement);
    }
  });
}

void Clients::settled(const Settlement& settlement, const std::optional<node::SettleReply>& reply) {
  const Part& part = settlement.part;
  if (settlement.request.renews) {
    const bool is_told = reply && !stage_.conditions.restoring &&
                         (reply->verdict == node::SettleVerdict::kSettled ||
                          reply->verdict == node::SettleVerdict::kUnknown);
    const auto confirmed =
        is_told ? std::optional(reply->verdict == node::SettleVerdict::kSettled) : std::nullopt;
    const std::string subject = "a slot of " + name_of(part.bucket) +
                                (!confirmed   ? " may be renewed"
                                 : *confirmed ? " was renewed"
                                              : " was gone");
    stage_.tell(subject);
    return stage_.fail(
        subject, stage_.keys.at(part.bucket).renewed(part.request, settlement.sent, confirmed));
  }
  const std::string subject = "a request of " + name_of(part.bucket) + " was settled with " +
                              model::to_text(settlement.request.actual->as_double());
  std::optional<model::Settlement> confirmed;
  if (reply && reply->verdict == node::SettleVerdict::kSettled && !stage_.conditions.restoring) {
    confirmed = {.refunded = reply->refunded.as_double(),
                 .overdraft = reply->overdraft.as_double()};
  }
  stage_.tell(subject + (confirmed ? ", refunded " + model::to_text(confirmed->refunded) +
                                         ", overdraft " + model::to_text(confirmed->overdraft)
                                   : ", unconfirmed"));
  stage_.fail(subject, stage_.keys.at(part.bucket).settled(part.request, confirmed));
}

}  // namespace brigade::sim::mix
