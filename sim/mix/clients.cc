#include "sim/mix/clients.h"

#include <algorithm>
#include <chrono>
#include <cmath>
#include <span>
#include <utility>

#include "sim/cluster/machine.h"

namespace brigade::sim::mix {
namespace {

using node::Verdict;

constexpr std::int64_t kPatienceMs = 15'000;
constexpr int kIdTries = 3;
constexpr int kSettleTries = 8;
constexpr double kSettlePause = 0.5;
constexpr double kOtherPartsTake = 0.19;
constexpr double kObeyedMax = 4;  // seconds
constexpr std::int64_t kCrowdAtOnce = 100;
// A client that waits as told gets this much of a spread limit's burst (protocol 6.6).
constexpr double kCollectable = 0.8;
// Seconds in which a node that is cut off gives up on its leaders, and finds out that no peer
// lends.
constexpr double kLeaderlessAfter = 6;
constexpr double kPeersTriedFor = 2;
constexpr double kHeldInARow = 0.3;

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

bool is_spread(const Fields& limit) {
  return std::ranges::any_of(model::tables_of(limit), [](const model::Terms& table) {
    return table.kind == model::Terms::Kind::kSpread;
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
                   .empty_in = in_seconds(decision.empty_in),
                   .retry_after = in_seconds(decision.retry_after),
                   .borrowed = decision.source == node::Source::kBorrowed,
                   .repeated = decision.repeated};
  if (decision.exempt && decision.reason != node::Reason::kServerBusy) {
    told.outcome = "exempt";
  } else if (told.outcome.empty()) {
    told.outcome = decision.admitted()                          ? "admitted"
                   : decision.verdict == Verdict::kUnknownLimit ? "unknown_limit"
                   : decision.verdict == Verdict::kIdCostlier   ? "costlier"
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
  constexpr std::uint64_t kLinesOfBatch = 3;
  lines_ += kLinesOfBatch;
  for (std::int64_t i = 0; i < step.number("times", 1); ++i) {
    Call call{.step = step};
    call.step.set("node", step.number("node") + (step.has("around") ? i : 0));
    const double delay = static_cast<double>(i) * step.seconds("every", 10);
    if (step.has("held")) {
      call.line = lines_ + (step.has("around") ? static_cast<std::uint64_t>(i) % kLinesOfBatch : 0);
      call.held_since = stage_.conditions.now + delay;
    }
    later(delay, [this, call] { begin(call); });
  }
}

// The call leaves out what its limits do not allow now.
void Clients::begin(Call call) {
  const Fields& step = call.step;
  for (const std::string& name : {step.text("limit"), step.text("with"), step.text("and")}) {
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
  call.ask.pause = std::min(step.seconds("pause"), limit.seconds("max_pause"));
  call.ask.remote = step.has("remote");
  call.ask.reserves = step.has("used");
  call.ask.returnable = !alone || step.has("used") || limit.has("in_flight") || limit.has("strict");
  stage_.has_refunded = stage_.has_refunded || call.ask.returnable;
  call.ask.low_priority = step.has("low") && limit.has("priorities.low") && alone;
  const bool is_kept = limit.has("window");
  const bool takes_id = limit.has("strict") && (alone || is_kept) && !call.ask.peek;
  if (!takes_id && !call.id.empty()) {
    return;
  }
  if (step.has("id") && takes_id && call.id.empty()) {
    call.id = "id" + std::to_string(call.parts.front().request);
  }
  call.is_check = step.has("proxy") && is_kept && call.id.empty() && !call.ask.peek &&
                  !call.ask.charge && !call.ask.reserves && call.ask.pause == 0 &&
                  !step.has("wait") && !step.has("served") && !limit.has("in_flight");
  call.ask.returnable = call.ask.returnable || call.is_check;
  stage_.has_refunded = stage_.has_refunded || call.is_check;
  plan_parts(call);
  for (const Part& part : call.parts) {
    model::Key& key = stage_.keys.at(part.bucket);
    key.update();
    call.owed = call.owed && key.disturbances() == call.disturbances;
    call.alone = key.is_quiet();
    key.ask(part.request, part.ask);
    call.disturbances = key.disturbances();
  }
  if (call.line != 0 && !call.is_released && !line_has_room(call.line)) {
    return tell_held(held_.emplace(stage_.world.new_ticket(), std::move(call)).first->first);
  }
  send(std::move(call));
}

void Clients::plan_parts(Call& call) {
  call.begun = stage_.conditions.now;
  call.may_be_joint = stage_.config.key_seed.one_owner &&
                      std::ranges::count_if(
                          call.parts, [](const Part& one) { return !one.bucket.key.empty(); }) > 1;
  for (Part& part : call.parts) {
    const Fields& limit = stage_.limits.at(part.bucket.limit);
    part.is_quota = limit.has("window");
    part.has_id = !call.id.empty() && &part == &call.parts.front();
    part.ask = call.ask;
    // Unless it is strict, a quota holds a waiting request like one for several (protocol 15.3).
    const bool is_held =
        part.is_quota && !limit.has("strict") && limit.has("max_wait") && call.step.has("wait");
    const bool is_withdrawn = call.is_late || call.step.text("served") == "no";
    part.refuses_late = (part.is_quota && limit.has("strict")) || (is_held && is_withdrawn);
    const bool is_part = call.parts.size() > 1 || call.is_check;
    part.ask.with_others = is_part || is_held;
    part.ask.retakes = is_part && call.step.has("wait") && !part.is_quota && !part.has_id;
    part.ask.returnable = part.ask.returnable || is_held;
    part.ask.repeats = call.ask.repeats && part.has_id;
    part.ask.costlier = call.ask.costlier && part.has_id;
    const bool is_closed = is_part && !limit.has("strict") && !call.step.has("stays");
    part.ask.stays_open =
        (call.ask.reserves || is_closed) && !call.ask.charge && !limit.has("in_flight");
    if (limit.has("in_flight") || call.step.has("wait")) {
      call.step.all.erase("stays");  // a real client would settle the slot of a late answer
    }
  }
}

void Clients::send(Call call) {
  const auto machine = stage_.running(call.step.number("node") + call.tries++);
  if (!call.is_late) {
    call.name = std::to_string(call.parts.front().request) + "/" + std::to_string(call.tries);
  }
  if (!machine || call.step.has("unsent")) {
    undecided(call, call.step.text("unsent") != "yet");
    return;
  }
  call.machine = *machine;
  call.life = stage_.life_of(*machine);
  call.sent = stage_.conditions.now;
  call.overlaps_restore = call.overlaps_restore || stage_.conditions.restoring;
  weigh_waiters(call);
  const node::Ticket ticket = stage_.world.new_ticket();
  stage_.world.ask_node(*machine, [&](node::Node& node, Instant now) {
    const std::optional<node::Decision> decision = send_to(node, call, ticket, now);
    if (decision) {
      const bool is_request = !call.step.has("pause");
      stage_.world.add_to_hash(*decision);
      decided(call, ticket, *decision);
      return is_request;
    }
    if (call.step.has("timeout") && call.tries == 1) {
      stage_.after(call.step.seconds("timeout"), [this, ticket, stays = call.step.has("stays")] {
        stop_waiting(ticket, !stays);
      });
    }
    judge_delay(call);
    call.at_once = false;
    calls_.emplace(ticket, std::move(call));
    return false;
  });
}

void Clients::judge_delay(const Call& call) {
  Isolation& alone = stage_.isolations[{call.machine, call.life}];
  const bool is_cut = stage_.world.machine(call.machine).cut;
  const double since = std::min(stage_.host_ran_at, is_cut ? alone.cut_at : model::kEndless);
  const auto borrows = [&](const Part& part) {
    const auto limit = stage_.limits.find(part.bucket.limit);
    return limit != stage_.limits.end() && is_spread(limit->second);
  };
  if (call.sent < since + kLeaderlessAfter || call.step.has("wait") ||
      !std::ranges::all_of(call.parts, borrows)) {
    return;
  }
  if (call.sent > std::exchange(alone.last_held, call.sent) + kHeldInARow) {
    alone.first_held = call.sent;
  }
  if (call.sent > alone.first_held + kPeersTriedFor) {
    stage_.fail("a node reaches no host", "it goes on holding requests for loans that cannot come");
  }
}

void Clients::weigh_waiters(Call& newcomer) {
  if (!stage_.conditions.memory_cap || !newcomer.step.has("wait")) {
    return;
  }
  std::vector<Call*> waiters{&newcomer};
  for (auto& [ticket, call] : calls_) {
    if (call.machine == newcomer.machine && call.step.has("wait")) {
      waiters.push_back(&call);
    }
  }
  for (Call* const call : waiters) {
    model::Company company;
    for (const Call* const other : waiters) {
      bool has_limit = false;
      bool has_key = false;
      for (const Part& own : call->parts) {
        for (const Part& its : other->parts) {
          const bool is_same = other != call && own.bucket.limit == its.bucket.limit;
          has_limit = has_limit || is_same;
          has_key =
              has_key || (is_same && !own.bucket.key.empty() && own.bucket.key == its.bucket.key);
        }
      }
      const auto limits = static_cast<double>(other->parts.size());
      company.all += limits;
      company.of_limit += has_limit ? limits : 0;
      company.of_key += has_key ? limits : 0;
    }
    call->lacked_memory =
        call->lacked_memory || company.may_fill(static_cast<double>(stage_.config.memory_max));
  }
}

std::vector<node::AcquireRequest> Clients::requests_of(const Call& call) {
  const model::Ask& ask = call.ask;
  const bool plain = !ask.peek && !ask.charge;
  std::vector<node::AcquireRequest> requests;
  requests.reserve(call.parts.size());
  const auto tenant = call.step.all.find("tenant");
  const Duration age = base::milliseconds(
      call.line == 0 ? 0 : std::llround(1000 * (stage_.conditions.now - call.held_since)));
  const Duration wait = base::milliseconds(plain ? call.step.number("wait") : 0) - age;
  for (const Part& part : call.parts) {
    const bool has_tenant = part.bucket.key.empty() && tenant != call.step.all.end();
    requests.push_back({.limit = part.bucket.limit,
                        .key = has_tenant ? tenant->second : part.bucket.key,
                        .cost = Tokens::whole(static_cast<std::int64_t>(ask.cost)),
                        .wait = std::max(wait, Duration::zero()),
                        .priority = ask.low_priority ? "low" : "",
                        .reserve = plain && call.step.has("used"),
                        .peek = ask.peek,
                        .id = part.has_id ? call.id : std::string_view(),
                        .charge = ask.charge,
                        .slot_name = call.step.has("named") ? call.name : std::string_view(),
                        .call = call.name,
                        .remote = ask.remote,
                        .repeatable = call.is_check,
                        .arrival = servers_.arrival(call.machine, call.step),
                        .waited = base::milliseconds(call.tries > 1 ? 50 : 0),
                        .holding = {.line = call.line, .age = age, .was_held = call.was_held}});
  }
  return requests;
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
  if (const Bucket& bucket = call.parts.front().bucket; ask.pause > 0) {
    return node.pause({.limit = bucket.limit,
                       .key = bucket.key,
                       .lasts = base::milliseconds(call.step.number("pause"))},
                      ticket, now);
  }
  const std::vector<node::AcquireRequest> requests = requests_of(call);
  return requests.size() == 1 && !call.is_check ? node.acquire(requests.front(), ticket, now)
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
          node.acquire({.limit = limit, .key = key, .remote = true}, stage_.world.new_ticket(),
                       now);
        }
      });
    });
  }
}

void Clients::hear(const node::Actions& actions) {
  for (const node::Answer& answer : actions.answers) {
    if (const auto call = calls_.extract(answer.ticket)) {
      decided(call.mapped(), answer.ticket, answer.decision);
    } else if (held_.contains(answer.ticket)) {
      refused_while_held(answer.ticket, answer.decision);
    }
  }
  for (const node::Ticket ticket : actions.queued) {
    if (const auto call = held_.find(ticket); call != held_.end()) {
      call->second.was_held = true;
    }
  }
  for (const node::SettleAnswer& answer : actions.settled) {
    if (const auto settlement = settlements_.extract(answer.ticket)) {
      settled(settlement.mapped(), answer.reply);
    }
  }
  reports_.hear(actions);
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
    if (now > call.sent + kPatienceMs / 1000.0 && stage_.conditions.calm_from < call.sent &&
        !call.overlaps_restore) {
      stage_.fail("a request of " + name_of(call.parts.front().bucket), "it gets no answer");
    }
  }
  for (const node::Ticket ticket : over) {
    stop_waiting(ticket, true);
  }
  look_after_held_calls();
  std::erase_if(settlements_, [&](const auto& one) {
    const bool lost = now > one.second.sent + kPatienceMs / 1000.0;
    if (lost) {
      settled(one.second, std::nullopt);
    }
    return lost;
  });
}

void Clients::stop_waiting(node::Ticket ticket, bool hangs_up) {
  const auto found = calls_.extract(ticket);
  if (!found) {
    return;
  }
  const Call& call = found.mapped();
  if (hangs_up && stage_.life_of(call.machine) == call.life) {
    stage_.world.at_node(call.machine,
                         [&](node::Node& node, Instant at) { node.abandon(ticket, at); });
  }
  undecided(call);
}

// As app::Gateway does with an admission that has expired before it was given out.
void Clients::withdraw(const Call& call, node::Ticket ticket, const node::Decision& decision) {
  const auto give_back = [this, ticket, decision](node::Node& node, Instant now) {
    node.abandon(ticket, now);
    for (const node::Decision& one :
         decision.each.empty() ? std::span(&decision, 1) : std::span(decision.each)) {
      const node::ReservationId& id = one.reservation;
      if (id.is_slot() || (id.is_kept() && !node::is_clients({id.node, id.boot}))) {
        node.settle_reservation({.id = id, .actual = Tokens(), .outcome = bucket::Outcome::kIgnore},
                                stage_.world.new_ticket(), now);
      }
    }
  };
  later(0, [this, machine = call.machine, give_back] { stage_.world.at_node(machine, give_back); });
}

// Only a call with an id is sent again. With `served`, quotas are told what became of it.
void Clients::undecided(const Call& call, bool uncharged) {
  const Fields& step = call.step;
  const bool reports =
      step.has("served") && !call.ask.peek && !call.ask.charge && !call.ask.repeats;
  const bool refundable = step.has("used") || call.parts.size() > 1;  // it has been called off
  if (!call.id.empty() && call.tries < kIdTries && !refundable && !reports && !step.has("unsent")) {
    stage_.keys.at(call.parts.front().bucket).retry(call.parts.front().request);
    later(0.1, [this, call] { send(call); });
    return;
  }
  for (const Part& part : call.parts) {
    stage_.tell("the client of " + name_of(part.bucket) + " gives up");
    if (!reports || !part.is_quota || call.tries > 1) {
      stage_.keys.at(part.bucket).give_up(part.request);
      continue;
    }
    const std::int64_t cost = step.number("cost", 1);
    const bool overtakes =
        step.text("unsent") == "yet" && part.refuses_late && &part == &call.parts.front();
    reports_.begin(
        {.bucket = part.bucket,
         .request = part.request,
         .call = call.name,
         .id = part.has_id ? call.id : "",
         .cost = cost,
         .used = step.text("served") == "no" ? 0 : step.number("used", cost),
         .sent = call.begun,
         .uncharged = uncharged,
         .twice = step.text("served") == "twice",
         .machine = step.number("settle_at", step.number("node")),
         .when_answered = overtakes ? [this, call] { send_late(call); } : std::function<void()>()});
  }
}

void Clients::send_late(const Call& reported) {
  Call late{.step = reported.step, .name = reported.name, .is_late = true};
  for (const char* field : {"unsent", "served", "id", "proxy"}) {
    late.step.all.erase(field);
  }
  later(0, [this, late] { begin(late); });
}

void Clients::judge_late(const Call& call, node::Ticket ticket, const node::Decision& decision) {
  using model::Outlook;
  if (!decision.admitted()) {
    return call_off(call, [](const Part&) { return true; });
  }
  const Part& first = call.parts.front();
  const Outlook& outlook = stage_.keys.at(first.bucket).outlook(first.request);
  if (first.refuses_late && outlook.is_surely_limited() && !outlook.may_be(Outlook::kShadow) &&
      !outlook.may_be(Outlook::kChange) && !outlook.may_be(Outlook::kTrouble)) {
    stage_.fail("a request of " + name_of(first.bucket), "it is admitted after its report");
  }
  withdraw(call, ticket, decision);
  undecided(call);
}

void Clients::call_off(const Call& call, bool (*goes_back)(const Part&)) {
  for (const Part& part : call.parts) {
    if (goes_back(part)) {
      judge(call, part, {.outcome = "returned"});
    } else {
      stage_.keys.at(part.bucket).give_up(part.request);
    }
  }
}

void Clients::decided(const Call& call, node::Ticket ticket, const node::Decision& decision) {
  if (call.is_late) {
    return judge_late(call, ticket, decision);
  }
  const model::Told whole = told_of(decision);
  const bool stalls = call.step.has("stalls") && call.parts.size() > 1 && call.id.empty() &&
                      decision.valid_until != base::kNever;
  const bool expired =
      decision.admitted() &&
      (stalls ||
       stage_.world.machine(call.machine).clock(stage_.world.now()).fast >= decision.valid_until);
  if (expired) {
    withdraw(call, ticket, decision);
  }
  for (std::size_t i = 0; i < call.parts.size() && decision.admitted(); ++i) {
    servers_.serve(call.machine, call.parts[i].bucket.limit, call.step,
                   i < decision.each.size() ? decision.each[i] : decision);
  }
  if (expired && stalls && !call.overlaps_restore && !stage_.conditions.restoring) {
    return call_off(call, [](const Part& part) { return part.is_quota; });  // protocol 3.5
  }
  // An id that was counted in shadow is told that it is admitted when it is repeated.
  const Part& first = call.parts.front();
  const bool may_act_yet =
      call.tries > 1 &&
      (whole.outcome != "admitted" ||
       stage_.keys.at(first.bucket).outlook(first.request).may_be(model::Outlook::kShadow));
  if (call.overlaps_restore || stage_.conditions.restoring || expired || may_act_yet ||
      (whole.outcome == "unavailable" && (!call.id.empty() || call.step.has("served")))) {
    undecided(call, decision.verdict == Verdict::kNoRights && call.parts.size() == 1);
    return;
  }
  Call admitted = call;
  const bool is_excused =
      call.may_be_joint && std::ranges::any_of(call.parts, [&](const Part& part) {
        return stage_.keys.at(part.bucket).outlook(part.request).may_be(model::Outlook::kChange);
      });
  for (std::size_t i = 0; i < call.parts.size(); ++i) {
    const node::Decision& own = i < decision.each.size() ? decision.each[i] : decision;
    const Part& part = call.parts[i];
    model::Told told = told_of_part(call, i, decision);
    // A change of any limit of a joint request can leave all of it undecided (protocol 6.1).
    told.outcome = told.outcome == "unavailable" && is_excused ? "returned" : told.outcome;
    judge(call, part, told);
    if (!own.admitted() || !decision.admitted() || own.reservation.sequence == 0) {
      continue;
    }
    if (part.ask.repeats && call.reservation && own.reservation.is_kept()) {
      *call.reservation = own.reservation;
    } else if (!part.ask.repeats && call.step.has("after")) {
      const auto id = std::make_shared<node::ReservationId>(own.reservation);
      admitted.reservation = i == 0 ? id : admitted.reservation;
      plan_settlement(call, part, id);
    }
  }
  follow_up(call, decision);
  repeat(admitted, decision);
}

model::Told Clients::told_of_part(const Call& call, std::size_t index,
                                  const node::Decision& decision) const {
  const node::Decision& own = index < decision.each.size() ? decision.each[index] : decision;
  const std::string whole = told_of(decision).outcome;
  model::Told told = told_of(own);
  told.nearly_waited =
      call.step.has("wait") &&
      (own.why() == node::Reason::kEmpty
           ? in_seconds(own.retry_after) <= model::kWaitStretch * call.step.seconds("wait")
           : own.why() == node::Reason::kNoSlot && call.parts.size() > 1);
  told.first_try =
      decision.each.empty() && call.parts.size() == 1 && decision.waited == Duration::zero();
  if (call.parts.size() > 1 && !decision.admitted() &&
      (index >= decision.each.size() || own.had_enough())) {
    // A refusal does not wait long for the other limits.
    const bool has_asked = whole == "empty" && call.parts[index].has_id &&
                           stage_.conditions.now < call.sent + kOtherPartsTake;
    told = {.outcome = whole == "server_busy" && call.at_once ? "unasked" : "returned",
            .repeated = has_asked ? std::optional(decision.repeated) : std::nullopt};
  }
  told.at_once = call.at_once;
  told.lacked_memory = call.lacked_memory;
  told.calm_for = stage_.conditions.now - stage_.conditions.calm_from;
  told.healthy_for = servers_.healthy_for(call.machine);
  return told;
}

void Clients::plan_settlement(const Call& call, const Part& part,
                              const std::shared_ptr<node::ReservationId>& id) {
  const Fields& step = call.step;
  Settlement settlement{
      .part = part,
      .request = {.id = *id,
                  .actual = Tokens::whole(step.number("used", step.number("cost", 1))),
                  .outcome =
                      step.has("overload") ? bucket::Outcome::kOverload : bucket::Outcome::kOk},
      .machine = step.number("settle_at", static_cast<std::int64_t>(call.machine))};
  if (part.has_id && step.text("id") == "anew" && step.number("used") == 0 && part.is_quota &&
      id->is_kept()) {
    Call& anew = settlement.anew.emplace(Call{.step = step, .id = call.id});
    anew.step.set("used", step.number("cost", 1));
    anew.step.set("id", "once");
  }
  if (id->is_slot()) {
    settlement.slot_name = step.has("named") ? call.name : "";
    settlement.key = part.bucket.key.empty() ? step.text("tenant") : part.bucket.key;
    settlement.twice = step.has("settles_twice");
  }
  if (id->is_slot() && step.has("stranger")) {
    node::ReservationId stolen = *id;
    ++stolen.user;
    settle_in_vain(stolen, settlement.machine);
  }
  const std::int64_t every = id->is_slot() || step.has("so_far") ? step.number("renew") : 0;
  for (std::int64_t at = every; every > 0 && at < step.number("after"); at += every) {
    const Tokens so_far =
        settlement.request.actual->scaled(step.number("so_far") * at, 100 * step.number("after"));
    later(static_cast<double>(at) / 1000,
          [this, settlement, so_far] { renew(settlement, so_far); });
  }
  later(step.seconds("after"), [this, settlement, id]() mutable {
    settlement.request.id = *id;
    settle(std::move(settlement));
  });
}

void Clients::judge(const Call& call, const Part& part, const model::Told& told) {
  model::Key& key = stage_.keys.at(part.bucket);
  const std::string subject = describe(call.ask, part.bucket, told);
  const model::Range left = key.outlook(part.request).left;
  stage_.tell(subject + (told.shadow ? " in shadow" : "") + " by n" +
              std::to_string(call.machine + 1) + ", " + model::to_text(told.remaining.value_or(0)) +
              " remain; the model had " + model::to_text(left));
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

// A client may come back when it was told to.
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
  }
}

// A client may repeat the id of a call that was admitted, also with a larger cost.
void Clients::repeat(const Call& call, const node::Decision& decision) {
  const Part& first = call.parts.front();
  const node::Decision& own = decision.each.empty() ? decision : decision.each.front();
  const bool costlier =
      call.step.text("id") == "larger" && first.is_quota && call.parts.size() == 1;
  const bool stays_billed =
      !call.step.has("used") || (first.is_quota && call.step.number("used") > 0);
  if ((call.step.text("id") != "twice" && !costlier) || !first.has_id || !decision.admitted() ||
      own.source != node::Source::kStrict || own.exempt || call.ask.repeats || !stays_billed ||
      call.ask.charge || !stage_.keys.at(first.bucket).is_quiet()) {
    return;
  }
  Call next{.step = call.step,
            .ask = {.repeats = true, .costlier = costlier},
            .id = call.id,
            .reservation = call.reservation};
  next.step.all.erase("obey");
  next.step.set("node", static_cast<std::int64_t>(call.machine) + 1);
  next.step.set("cost", call.step.number("cost", 1) + (costlier ? 1 : 0));
  later(0, [this, next] { begin(next); });
}

void Clients::settle_in_vain(const node::ReservationId& id, std::int64_t machine) {
  later(0, [this, id, machine] {
    stage_.world.at_node(stage_.running(machine).value_or(0), [&](node::Node& node, Instant now) {
      node.settle_reservation({.id = id}, stage_.world.new_ticket(), now);
    });
  });
}

void Clients::renew(Settlement renewal, Tokens so_far) {
  model::Key& key = stage_.keys.at(renewal.part.bucket);
  if (so_far > Tokens{}) {
    key.settle(renewal.part.request, renewal.request.actual->as_double());
  }
  renewal.slot_name.clear();
  renewal.request = {.id = renewal.request.id,
                     .actual = so_far > Tokens{} ? std::optional(so_far) : std::nullopt,
                     .renews = true};
  key.prolong(renewal.part.request);
  if (renewal.request.id.is_slot()) {
    key.renew(renewal.part.request);
  }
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
  node::SettleRequest request = settlement.request;
  if (!settlement.slot_name.empty()) {
    request.id = {};
    request.limit = settlement.part.bucket.limit;
    request.key = settlement.key;
    request.slot_name = settlement.slot_name;
  }
  stage_.world.at_node(*machine, [&](node::Node& node, Instant now) {
    const node::Ticket ticket = stage_.world.new_ticket();
    if (const auto reply = node.settle_reservation(request, ticket, now)) {
      stage_.world.add_to_hash(*reply);
      settled(settlement, reply);
    } else {
      settlements_.emplace(ticket, settlement);
    }
  });
}

void Clients::settled(const Settlement& settlement, const std::optional<node::SettleReply>& reply) {
  const Part& part = settlement.part;
  if (settlement.request.renews && !settlement.request.id.is_slot()) {
    return stage_.tell("a reservation of " + name_of(part.bucket) + " may be renewed");
  }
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
  using Ending = model::Settlement::Verdict;
  const node::SettleVerdict verdict = reply ? reply->verdict : node::SettleVerdict::kNoWay;
  const bool is_lost = verdict == node::SettleVerdict::kNoWay;
  if (is_lost && settlement.request.id.is_kept() && settlement.tries < kSettleTries) {
    Settlement again = settlement;
    again.machine += ++again.tries % 2 == 0 ? 1 : 0;
    return later(kSettlePause, [this, again] { send(again); });
  }
  const bool may_repeat = verdict == node::SettleVerdict::kConflict && settlement.tries > 0;
  model::Settlement told{.verdict = may_repeat ? Ending::kDoneBefore : Ending::kRefused};
  if (stage_.conditions.restoring || (is_lost && stage_.conditions.calm_from > settlement.sent)) {
    told.verdict = Ending::kUnanswered;
  } else if (verdict == node::SettleVerdict::kSettled) {
    told = {Ending::kDone, reply->refunded.as_double(), reply->overdraft.as_double()};
  }
  const bool is_done = told.verdict == Ending::kDone;
  const std::string subject = "a request of " + name_of(part.bucket) + " was settled with " +
                              model::to_text(settlement.request.actual->as_double());
  stage_.tell(subject + (is_done ? ", refunded " + model::to_text(told.refunded) + ", overdraft " +
                                       model::to_text(told.overdraft)
                         : may_repeat ? " before"
                                      : ", unconfirmed"));
  stage_.fail(subject, stage_.keys.at(part.bucket).settled(part.request, told));
  if (is_done && settlement.twice) {
    settle_in_vain(settlement.request.id, settlement.machine + 1);
  }
  if (is_done && settlement.anew && told.refunded > 0) {
    later(0, [this, anew = *settlement.anew] { begin(anew); });
  }
}

}  // namespace brigade::sim::mix
