// What happens to a request, which has one part for each limit that it names. It enters these
// stages in order, until one decides it. The decision then leaves through the same stages in
// reverse, and so does a request whose client hangs up.
//
//   stage     on the way in                           on the way out
//   kCeiling  refuses if this node's server is busy   counts an admitted request as in flight
//   kQueue    notes when it came, and its deadline    keeps it if refused, until its turn
//   kPrice    raises the cost of an adaptive rate     restates the decision in the client's cost
//   kTake     takes all parts' tokens, or none        reserves borrowed tokens, if asked to
//
// The stages after kQueue are one try, which a waiting request repeats at its turn. Only the last
// decision is counted. CL.THROTTLE and plain requests (is_plain) go straight to the take.
//
// A stage keeps a request by returning Flow::kLater. It later calls for resume(), or puts a
// decision into the outbox, as the take does when another node answers. The node passes every such
// late answer through finish() before it is sent.
//
// A stage knows no other, and keeps its state in the OpenRequest. To add one, name it in `Stage`,
// give it a case in enter() and leave(), and say in is_plain() which requests need it. A stage that
// keeps requests also needs an event that resumes them, as in run(), and a case in send_away().
#include "node/decide/request_path.h"

#include <utility>

#include "base/flatten.h"
#include "node/decide/open_request.h"

namespace brigade::node {
namespace {

constexpr Stage kFirstStage{};

Stage stage_after(Stage stage, int steps = 1) {
  return static_cast<Stage>(static_cast<int>(stage) + steps);
}

// Whether only the take has anything to do with the request.
bool is_plain(const ServedLimit& served, const AcquireRequest& request) {
  return !served.ceiling && !served.costs && request.wait == Duration::zero() &&
         !(request.reserve && request.cost == Tokens{});
}

// An estimate of 0 would pass a bucket that earlier settlements have emptied, so it needs the least
// that can be counted. A slot's cost of 0 means that its request needs no tokens.
void raise_estimate(LocalLimits& limits, RequestPart& part) {
  if (!part.request.reserve || part.request.cost != Tokens{}) [[likely]] {
    return;
  }
  const ServedLimit* const served = limits.find(part.request.limit);
  if (served != nullptr && served->config.spec.charges_excess && !served->config.spec.has_slots()) {
    part.cost = part.request.cost = Tokens::micro(1);
  }
}

}  // namespace

// ---- the stages ----

Flow RequestPath::enter(OpenRequest& open, Decision& out, Instant now) {
  switch (open.stage) {
    case Stage::kCeiling:
      return stages_.ceilings.enter(open, out, now);
    case Stage::kQueue:
      return stages_.waiters.enter(open, now);
    case Stage::kPrice:
      return stages_.prices.enter(open, out, now);
    case Stage::kTake:  // the last stage, which never says Flow::kGoOn
      break;
  }
  return stages_.takes.enter(open, out, now);
}

Flow RequestPath::leave(OpenRequest& open, Decision& decision, Instant now) {
  switch (open.stage) {
    case Stage::kTake:
      stages_.takes.leave(open, decision, now);
      break;
    case Stage::kPrice:
      stages_.prices.leave(open, decision);
      break;
    case Stage::kQueue:
      return stages_.waiters.leave(open, decision, now);
    case Stage::kCeiling:
      stages_.ceilings.leave(open, decision, now);
      break;
  }
  return Flow::kGoOn;
}

bool RequestPath::advance(OpenRequest& open, Stage first, Decision& out, Instant now) {
  for (open.stage = first;; open.stage = stage_after(open.stage)) {
    if (const Flow flow = enter(open, out, now); flow != Flow::kGoOn) {
      return flow == Flow::kDecided;
    }
  }
}

bool RequestPath::conclude(OpenRequest& open, Stage last, Decision& decision, Instant now) {
  for (; leave(open, decision, now) == Flow::kGoOn; open.stage = stage_after(open.stage, -1)) {
    if (open.stage == last) {
      return true;
    }
  }
  return false;
}

// ---- a request arrives ----

// These three return nothing if the answer comes later.
//
// A plain request gets a record only if its answer comes later. Its decision is written once, in
// the place where the caller gets it: a copy takes as long as the bucket's arithmetic. All that
// this calls is inlined, except what is marked noinline.
BRIGADE_FLATTEN std::optional<Decision> RequestPath::acquire(const AcquireRequest& request,
                                                             Ticket ticket, Instant now) {
  std::optional<Decision> decision(std::in_place);
  ServedLimit* const served = limits_.find(request.limit);
  if (const auto refusal = limits_.refusal(served, request)) {
    decision->verdict = *refusal;
  } else if (!is_plain(*served, request)) [[unlikely]] {
    if (!start(request, ticket, *decision, now)) {
      decision.reset();
    }
    return decision;
  } else if (!stages_.takes.take(*served, request, ticket, now, *decision)) {
    decision.reset();
    keep_plain(request, ticket);
    return decision;
  }
  if (served != nullptr) {
    history_.note(*served, request, *decision, now);
  }
  return decision;
}

BRIGADE_FLATTEN std::optional<Decision> RequestPath::throttle(const ThrottleRequest& request,
                                                              Ticket ticket, Instant now) {
  std::optional<Decision> decision(std::in_place);
  if (limits_.draining()) {
    decision->verdict = Verdict::kDraining;
  } else if (!stages_.takes.throttle(request, node_.config.regional_throttle, ticket, now,
                                     *decision)) {
    decision.reset();
    const AcquireRequest part{.key = request.key,
                              .cost = Tokens::whole(request.quantity),
                              .peek = request.peek || request.quantity == 0};
    keep_plain(part, ticket).form = OpenRequest::Form::kThrottle;
    return decision;
  }
  history_.note(request, *decision, now);
  return decision;
}

std::optional<Decision> RequestPath::acquire_all(std::span<const AcquireRequest> parts,
                                                 Ticket ticket, Instant now) {
  std::optional<Decision> decision(std::in_place);
  if (parts.empty() || parts.size() > kRequestLimitsMax) {
    decision->verdict = Verdict::kBadRequest;
    return decision;
  }
  OpenRequest& draft = requests_.draft(parts, ticket);
  draft.form = OpenRequest::Form::kSeveral;
  if (!start(draft, *decision, now)) {
    decision.reset();
  }
  return decision;
}

[[gnu::noinline]] bool RequestPath::start(const AcquireRequest& request, Ticket ticket,
                                          Decision& out, Instant now) {
  return start(requests_.draft({&request, 1}, ticket), out, now);
}

// False: a stage has kept the request. Its draft, which the next request would reuse, then becomes
// a lasting record, and the stages that look requests up add it to their indexes.
bool RequestPath::start(OpenRequest& draft, Decision& out, Instant now) {
  for (RequestPart& part : draft.parts) {
    raise_estimate(limits_, part);
  }
  if (!advance(draft, kFirstStage, out, now) || !conclude(draft, kFirstStage, out, now)) {
    requests_.keep_draft();
    stages_.ceilings.track(draft);
    stages_.waiters.track(draft);
    return false;
  }
  count(draft, out, now);
  if (out.reason == Reason::kServerBusy) {
    // Requests that wait for tokens would only add to the busy server's queue.
    for (const Ticket ticket : stages_.ceilings.take_displaced()) {
      send_away(*requests_.find(ticket), now);
    }
    if (node_.config.rules.bug == Bug::kBusyTakesTokens && !out.admitted()) {  // only in tests
      const AcquireRequest& part = draft.parts[out.refused_by].request;
      Decision unseen;
      stages_.takes.take(*limits_.find(part.limit), part, draft.ticket, now, unseen);
    }
  }
  return true;
}

// Only the history will read the key, so the record keeps no more of it than the history does.
[[gnu::noinline]] OpenRequest& RequestPath::keep_plain(const AcquireRequest& request,
                                                       Ticket ticket) {
  OpenRequest& open = requests_.draft({&request, 1}, ticket);
  open.parts.front().request.key = request.key.substr(0, DecisionHistory::kKeyBytes);
  open.stage = Stage::kTake;
  requests_.keep_draft();
  return open;
}

// ---- it waits, and is tried again ----

void RequestPath::on(NodeId from, const QueueNews& news, Instant now) {
  if (!stages_.waiters.on(from, news, now)) {
    return;
  }
  for (const QueueNews::One& word : news.words) {
    if (OpenRequest* const open = stages_.waiters.hear(news.shard, word, now)) {
      resume(*open, now);
    }
  }
}

void RequestPath::run(Instant now) {
  while (OpenRequest* const open = stages_.waiters.next_due(now)) {
    resume(*open, now);
  }
  stages_.waiters.held().judge(now, [&](const OpenRequest& like, const Decision& refusal) {
    history_.note(like, refusal, now);
  });
  stages_.waiters.send(now);
}

// finish() takes the decision on from the stage that kept the request. So that stage's leave() sees
// it twice, and must let it pass the second time.
void RequestPath::resume(OpenRequest& open, Instant now) {
  const Stage keeper = open.stage;
  Decision decision;
  if (advance(open, stage_after(keeper), decision, now) && conclude(open, keeper, decision, now)) {
    node_.outbox.answer(Answer{.ticket = open.ticket, .decision = std::move(decision)});
  }
}

// Ends the wait of a request that a ceiling has displaced. The request's next refusal is final.
void RequestPath::send_away(OpenRequest& open, Instant now) {
  if (std::exchange(open.is_sent_away, true)) {
    return;
  }
  if (open.stage == Stage::kQueue) {
    stages_.waiters.end_wait(open, now);
  } else if (stages_.takes.end_wait(open)) {
    node_.outbox.answer(Answer{.ticket = open.ticket, .decision = {}});
  }
}

// ---- it ends ----

void RequestPath::finish(std::vector<Answer>& answers, Instant now) {
  auto to_send = answers.begin();
  for (Answer& answer : answers) {
    if (OpenRequest* const open = requests_.find(answer.ticket)) {
      if (!conclude(*open, kFirstStage, answer.decision, now)) {
        continue;
      }
      count(*open, answer.decision, now);
      requests_.close(*open);
    }
    if (&*to_send != &answer) {
      *to_send = std::move(answer);
    }
    ++to_send;
  }
  answers.erase(to_send, answers.end());
}

void RequestPath::count(const OpenRequest& open, const Decision& answer, Instant now) {
  stages_.prices.count(open, answer, now);
  history_.note(open, answer, now);
}

void RequestPath::abandon(Ticket ticket, Instant now) {
  OpenRequest* const open = requests_.find(ticket);
  // Also without a record: an admission that has not reached its client must give its tokens back,
  // and a client's call to pause a limit must end.
  stages_.takes.cancel(ticket, now);
  if (open != nullptr) {
    open->is_abandoned = true;
    Decision none;
    conclude(*open, kFirstStage, none, now);
    requests_.close(*open);
  } else {
    stages_.waiters.held().erase(ticket);
  }
}

}  // namespace brigade::node
