#include "node/features/waiting/decide/held_calls.h"

#include <algorithm>
#include <chrono>
#include <utility>

#include "base/coverage.h"
#include "node/decide/open_request.h"
#include "node/features/waiting/decide/wait_plan.h"

namespace brigade::node {
namespace {

// A client sends so many calls of a line at a time, so the lines take turns in such rounds.
constexpr std::size_t kRound = 4;
constexpr Duration kJudgedEvery = base::milliseconds(250);
// A long queue is judged less often, so that this takes a small part of the node's time.
constexpr Duration kRestPerCall = std::chrono::microseconds(20);
// But it is judged at once when one in so many of its calls is new.
constexpr std::size_t kNewAmong = 8;
// Calls that come to several nodes within this time share the room alike.
constexpr Duration kFresh = base::seconds(1);
// In the records of the connection, of the gateway and here.
constexpr std::size_t kCallBytes = 640;
constexpr std::size_t kPartBytes = 128;

std::uint64_t group_id_of(const OpenRequest& open) {
  std::uint64_t group = 0;
  for (const RequestPart& part : open.parts) {
    group = with_bucket(group, part.request);
  }
  return group;
}

Duration time_for(double cost, Rate rate) {
  using Seconds = std::chrono::duration<double>;
  const Seconds time(rate > Rate{} ? cost / rate.as_double() : 0);
  return std::chrono::duration_cast<Duration>(
      std::clamp<Seconds>(time, -bucket::kBanTimeMax, bucket::kBanTimeMax));
}

Tokens tokens_of(double cost) {
  return Tokens::micro(static_cast<std::int64_t>(
      std::min(cost * Tokens::kMicro, static_cast<double>(Tokens::kMaxMicro))));
}

// What the lines of other nodes take in their round with that number.
double cost_in_round(std::span<const HeldLine> lines, std::size_t round) {
  double cost = 0;
  for (const HeldLine& line : lines) {
    if (line.calls > round * kRound) {
      const std::size_t calls = std::min(kRound, line.calls - (round * kRound));
      cost += line.cost.as_double() * static_cast<double>(calls) / line.calls;
    }
  }
  return cost;
}

// Returns how many fresh calls of each line fit into a `max_waiting` that holds for the whole
// cluster, so that all nodes share the room alike.
std::size_t fresh_that_fit(std::vector<HeldLine> lines, std::span<const HeldLine> others,
                           std::size_t room) {
  lines.insert(lines.end(), others.begin(), others.end());
  std::ranges::sort(lines, {}, &HeldLine::fresh);
  for (const HeldLine& line : lines) {
    room -= std::min<std::size_t>(room, line.settled);
  }
  for (std::size_t i = 0; i < lines.size(); room -= lines[i++].fresh) {
    if (const std::size_t left = lines.size() - i; lines[i].fresh * left > room) {
      return (room + left - 1) / left;
    }
  }
  return SIZE_MAX;
}

}  // namespace

// What a group waits for. Its times are the shortest that can be foreseen.
struct HeldCalls::Outlook {
  OpenRequest& open;  // its latest request that waits
  const RequestPart& part;
  const bucket::LimitSpec& spec;
  Decision refusal;  // of that part
  Tokens sent;       // the cost of its requests that wait here
  Duration start;    // until all that wait have had their turn
  Rate rate;         // zero: the tokens do not come one by one
  std::span<const HeldLine> others;
  Duration others_age;

  [[nodiscard]] Tokens cost_of(const Call& call) const { return call.costs[open.index_of(part)]; }
  // What it adds to the waits of other calls.
  [[nodiscard]] double weight_of(const Call& call, TimePoint now) const {
    return now < call.weighs_from ? 0 : cost_of(call).as_double();
  }
  [[nodiscard]] Decision refusal_as(Verdict verdict, Reason reason, Duration wait) const {
    Decision own = refusal;
    own.verdict = verdict;
    own.reason = reason;
    own.retry_after = wait > Duration::zero() ? wait : Duration(base::seconds(1));
    return own;
  }
};

// ---- calls and requests come and go ----

bool HeldCalls::add(std::span<const AcquireRequest> parts, Ticket ticket, TimePoint now) {
  const Holding& holding = parts.front().holding;
  const bool has_moved = holding.was_held && node_.config.rules.bug != Bug::kMovedCallsCountTwice;
  Call call{.costs = {},
            .since = now - holding.age,
            .until = now,
            .fresh_until = holding.was_held ? TimePoint{} : now + kFresh,
            .weighs_from = has_moved ? now + HeldLine::kLasts : now,
            .was_held = holding.was_held};
  std::size_t bytes = kCallBytes;
  std::uint64_t id = 0;
  for (const AcquireRequest& part : parts) {
    const ServedLimit* const served = limits_.find(part.limit);
    if (limits_.refusal(served, part)) {
      return false;  // it will be told why when it is sent
    }
    const Duration most = served->config.spec.queue.max_wait - holding.age;
    call.until = std::max(call.until, now + std::min(part.wait, most));
    call.costs.push_back(part.cost);
    bytes += kPartBytes + (2 * part.limit.size());
    id = with_bucket(id, part);
  }
  const std::size_t memory_max = node_.config.memory_max;
  if (calls_.size() >= kMost || (memory_max > 0 && bytes_ + bytes > memory_max / 8)) {
    return false;
  }
  call.ends_sooner = call.until < now + parts.front().wait;
  call.bytes = static_cast<std::uint32_t>(bytes);
  bytes_ += bytes;
  calls_[ticket] = {.group = id, .line = holding.line};
  Group& group = groups_[id];
  group.lines[holding.line].emplace(ticket, std::move(call));
  const std::size_t fresh = ++group.calls - group.counted;
  plan(id, group, now + kRestPerCall * (group.calls - std::min(group.calls, kNewAmong * fresh)));
  return true;
}

void HeldCalls::erase(Ticket ticket) {
  const auto found = calls_.empty() ? calls_.end() : calls_.find(ticket);
  if (found == calls_.end()) {
    return;
  }
  const Where where = found->second;
  calls_.erase(found);
  Group& group = groups_.at(where.group);
  Line& line = group.lines.at(where.line);
  const Call call = std::move(line.extract(ticket).mapped());
  if (line.empty()) {
    group.lines.erase(where.line);
  }
  bytes_ -= call.bytes;
  --group.calls;
  if (call.is_counted) {
    --group.counted;
    recount(group);
  }
  drop_if_unused(where.group, group);
}

void HeldCalls::note_waiting(OpenRequest& open, std::uint32_t part, bool is_queued) {
  const std::uint64_t id = group_id_of(open);
  Group& group = groups_[id];
  group.waiting[open.ticket] = {.open = &open, .part = part, .is_queued = is_queued};
  if (group.calls > 0 && group.due == base::kNever) {
    plan(id, group, TimePoint{});
  }
}

void HeldCalls::note_end(const OpenRequest& open) {
  if (const auto found = groups_.find(group_id_of(open)); found != groups_.end()) {
    found->second.waiting.erase(open.ticket);
    drop_if_unused(found->first, found->second);
  }
}

void HeldCalls::plan(std::uint64_t id, Group& group, TimePoint due) {
  if (due < group.due) {
    due_.set(id, group.due = due);
  }
}

void HeldCalls::drop_if_unused(std::uint64_t id, Group& group) {
  if (group.calls > 0) {
    return;
  }
  if (const auto shard = std::exchange(group.told_to, std::nullopt)) {
    queues_.tell_held(*shard, id, {});
  }
  if (group.waiting.empty()) {
    due_.erase(id);
    groups_.erase(id);
  }
}

void HeldCalls::recount(Group& group) {
  limits_.waiting().remove(*group.stay);
  group.stay->held = group.counted;
  if (group.counted == 0) {
    group.stay.reset();
  } else {
    limits_.waiting().add(*group.stay);
  }
}

// ---- other nodes ----

std::vector<HeldLine> HeldCalls::lines_of(std::uint64_t id, const Group& group,
                                          const Outlook& outlook, TimePoint now) {
  std::vector<HeldLine> lines;
  std::size_t settled = group.waiting.size() + group.calls;
  const WaiterPlace& place = outlook.open.place_of(outlook.part);
  for (const auto& [connection, calls] : group.lines) {
    HeldLine line{.group = id,
                  .calls = static_cast<std::uint32_t>(calls.size()),
                  .key = place.is_shared ? KeyHash() : place.told.id.key,
                  .reserved = outlook.spec.reserved(outlook.part.request.priority)};
    double cost = 0;
    for (const auto& [ticket, call] : calls) {
      cost += outlook.weight_of(call, now);
      line.fresh += call.fresh_until == TimePoint{} ? 0U : 1U;
    }
    line.cost = tokens_of(cost);
    settled -= line.fresh;
    lines.push_back(line);
  }
  lines.front().sent = outlook.sent;
  lines.front().settled = static_cast<std::uint32_t>(settled);
  return lines;
}

void HeldCalls::on(std::span<const HeldLine> others, TimePoint now) {
  for (auto line = others.begin(); line != others.end();) {
    const auto next = std::find_if(line, others.end(),
                                   [&](const HeldLine& one) { return one.group != line->group; });
    if (const auto found = groups_.find(line->group); found != groups_.end()) {
      Group& group = found->second;
      if (group.others.empty() && group.calls > 0) {
        plan(line->group, group, now);
      }
      group.others.assign(line, next);
      group.others_at = now - std::ranges::max(group.others, {}, &HeldLine::age).age;
    }
    line = next;
  }
}

// ---- judging ----

HeldCalls::Outlook HeldCalls::outlook_of(Group& group, const ServedLimit& served, TimePoint now) {
  const Waiting& latest = group.waiting.rbegin()->second;
  const Waiter& waiter = *latest.open->waiter;
  const RequestPart& part = latest.open->parts[latest.part];
  const bucket::LimitSpec& spec = served.config.spec;
  Decision refusal = latest.open->of_part(waiter.refusal, part);
  refusal.each.clear();
  for (Duration* const left : {&refusal.ban_left, &refusal.window_left}) {
    *left = std::max(Duration::zero(), *left - (now - waiter.refused_at));
  }
  refusal.refused_by = 0;
  double sent = 0;
  for (const auto& [ticket, one] : group.waiting) {
    sent += one.open->parts[latest.part].cost.as_double();
  }
  // The tokens of the first request may all be there, at each node.
  const double first = group.waiting.begin()->second.open->parts[latest.part].cost.as_double();
  // More may be there, for requests that must borrow them or wait for another limit.
  double before = sent - std::max(first, refusal.remaining.as_double());
  const bool has_others = latest.is_queued && now < group.others_at + HeldLine::kLasts;
  const std::span others = has_others ? std::span(group.others) : std::span<HeldLine>();
  for (const HeldLine& line : others) {
    before += std::max(0.0, line.sent.as_double() - first);
  }
  // A tenant's request also waits for a turn at its own limit if that has tokens (protocol 15.9).
  const bool is_lacked = lacks(*latest.open, part, waiter.refusal);
  const bool refills = is_lacked && refusal.why() == Reason::kEmpty && !spec.has_windows();
  const Rate rate = refills ? refusal.rate : Rate{};
  // A share tells its own wait, and nobody knows when a slot will be free.
  const bool tells_time = is_lacked && served.has_owner && refusal.why() != Reason::kNoSlot;
  const Duration told =
      tells_time ? std::min(refusal.retry_after, bucket::kBanTimeMax) - (now - waiter.refused_at)
                 : Duration::min();
  // A sliding window may give all its tokens at once, and so be one length ahead of its rate.
  const Duration lead = spec.sliding ? time_for(refusal.burst.as_double(), rate) : Duration::zero();
  return {.open = *latest.open,
          .part = part,
          .spec = spec,
          .refusal = std::move(refusal),
          .sent = tokens_of(sent),
          .start = std::max(told, time_for(before, rate)) - lead,
          .rate = rate,
          .others = others,
          .others_age = has_others ? now - group.others_at : Duration::zero()};
}

// `ahead`: the cost of the held calls that come before it.
std::optional<Decision> HeldCalls::refusal_of(Group& group, Ticket ticket, Call& call,
                                              const Outlook& outlook, double ahead, TimePoint now) {
  const Tokens cost = outlook.cost_of(call);
  if (outlook.rate > Rate{} && cost > outlook.refusal.burst) {
    return outlook.refusal_as(Verdict::kNever, Reason::kNone, {});
  }
  // An adaptive rate may rise again, so its low moments refuse no call that was let in.
  const bool may_rise = (call.is_counted || call.was_held) && outlook.spec.adapts_rate();
  const Duration wait = may_rise || cost == Tokens{}
                            ? Duration::zero()
                            : outlook.start + time_for(ahead + cost.as_double(), outlook.rate);
  // At the end of its own wait, the client sends the call for its last try.
  const bool is_hopeless =
      now < call.until ? wait - outlook.others_age > call.until - now : call.ends_sooner;
  if (is_hopeless && node_.config.rules.bug != Bug::kHeldCallsUnjudged) {
    COVERED("a held call cannot get its turn in time");
    return outlook.refusal_as(Verdict::kRefused, outlook.refusal.reason,
                              wait > Duration::zero() ? wait : outlook.refusal.retry_after);
  }
  if (call.is_counted) {
    return std::nullopt;
  }
  const WaiterPlace& place = outlook.open.place_of(outlook.part);
  WaitingCounts::Stay stay{.ledger = place.ledger(), .since = call.since, .held = 1};
  stay.rooms += call.was_held ? 1 + (2 * node_.members.peers().size()) : 0;
  stay.is_shared = place.is_shared;
  if (!place.is_shared && limits_.waiting().is_full(outlook.spec, stay)) {
    COVERED("a held call finds its queue full");
    return outlook.refusal_as(Verdict::kRefused, Reason::kQueueFull, outlook.start);
  }
  call.is_counted = true;
  node_.outbox.tell_queued(ticket);
  ++group.counted;
  if (group.stay) {
    recount(group);
  } else {
    limits_.waiting().add(group.stay.emplace(std::move(stay)));
  }
  return std::nullopt;
}

void HeldCalls::refuse(Ticket ticket, const Call& call, const Decision& own, const Outlook& outlook,
                       Instant now, const Refused& refused) {
  // A call whose time is over gets a last try, and only the owner counts towards a ban.
  if ((now.slow >= call.until || outlook.spec.ban.enabled()) && own.reason != Reason::kQueueFull) {
    return node_.outbox.answer(Answer{.ticket = ticket, .decision = {.verdict = kSendAtOnce}});
  }
  Decision decision = call.costs.size() > 1 ? outlook.open.refusal_by(outlook.part, own) : own;
  AcquireRequest asked = outlook.part.request;
  asked.cost = outlook.cost_of(call);
  limits_.count_refusal(asked, now);
  refused(outlook.open, decision);
  node_.outbox.answer(Answer{.ticket = ticket, .decision = std::move(decision)});
}

// Only calls that this node has let in compete, or room would be left for some that are refused.
void HeldCalls::share_room(std::uint64_t id, Group& group, const Outlook& outlook, Instant now,
                           const Refused& refused) {
  const bool competes = bounds_whole_queue(outlook.spec) &&
                        group.waiting.rbegin()->second.is_queued &&
                        !outlook.open.place_of(outlook.part).is_shared;
  const bool knows_others = competes && !outlook.others.empty();
  const std::size_t fit = knows_others
                              ? fresh_that_fit(lines_of(id, group, outlook, now.slow),
                                               outlook.others, outlook.spec.queue.max_waiting)
                              : SIZE_MAX;
  // A call stays fresh until the other nodes have made room for it, since they may hear of it late.
  const bool has_room = std::ranges::all_of(
      outlook.others, [fit](const HeldLine& line) { return line.fresh <= fit; });
  const bool settles = !competes || (knows_others && has_room);
  const Decision full = outlook.refusal_as(Verdict::kRefused, Reason::kQueueFull, {});
  std::vector<Ticket> ended;
  for (auto& [connection, line] : group.lines) {
    std::size_t fresh = 0;
    for (auto& [ticket, call] : line) {
      if (call.fresh_until != TimePoint{} && ++fresh > fit) {
        refuse(ticket, call, full, outlook, now, refused);
        ended.push_back(ticket);
      } else if (settles && call.fresh_until <= now.slow - outlook.others_age) {
        call.fresh_until = {};
      }
    }
  }
  for (const Ticket ticket : ended) {
    erase(ticket);
  }
}

void HeldCalls::judge(std::uint64_t id, Group& group, Instant now, const Refused& refused) {
  const Waiting& latest = group.waiting.rbegin()->second;
  const ServedLimit* const served = limits_.find(latest.open->parts[latest.part].request.limit);
  if (served == nullptr) {
    return;
  }
  const Outlook outlook = outlook_of(group, *served, now.slow);
  const WaiterPlace& place = outlook.open.place_of(outlook.part);
  struct Rest {
    Line::iterator next;
    Line::iterator end;
  };
  std::vector<Rest> lines;
  TimePoint since = now.slow;
  for (auto& [connection, line] : group.lines) {
    lines.push_back({.next = line.begin(), .end = line.end()});
    since = std::min(since, line.begin()->second.since);
  }
  if (group.stay) {  // with several limits, the group may now wait for another
    limits_.waiting().remove(*group.stay);
    group.stay = {.ledger = place.ledger(), .since = since, .held = group.counted};
    group.stay->is_shared = place.is_shared;
    limits_.waiting().add(*group.stay);
  }
  std::vector<Ticket> ended;
  double ahead = 0;
  for (std::size_t round = 0; !lines.empty(); ++round) {
    double of_round = cost_in_round(outlook.others, round);
    for (auto& [next, end] : lines) {
      double own = 0;
      for (std::size_t staying = 0; staying < kRound && next != end; ++next) {
        auto& [ticket, call] = *next;
        if (const auto refusal = refusal_of(group, ticket, call, outlook, ahead + own, now.slow)) {
          refuse(ticket, call, *refusal, outlook, now, refused);
          ended.push_back(ticket);
        } else {
          own += outlook.weight_of(call, now.slow);
          ++staying;
        }
      }
      of_round += own;
    }
    ahead += of_round;
    std::erase_if(lines, [](const Rest& rest) { return rest.next == rest.end; });
  }
  for (const Ticket ticket : ended) {
    erase(ticket);  // the group stays, since a request waits
  }
  if (group.calls > 0) {
    share_room(id, group, outlook, now, refused);
  }
  if (group.calls == 0) {
    return;
  }
  if (latest.is_queued && (outlook.rate > Rate{} || !place.is_shared) &&
      now.slow >= group.tells_at) {
    group.tells_at = now.slow + kJudgedEvery / 2;
    std::vector<HeldLine> told = lines_of(id, group, outlook, now.slow);
    told.resize(std::min(told.size(), HeldLine::kMostOfGroup));
    queues_.tell_held(group.told_to.emplace(place.shard), id, std::move(told));
  }
  plan(id, group, now.slow + std::max<Duration>(kJudgedEvery, kRestPerCall * group.calls));
}

void HeldCalls::judge(Instant now, const Refused& refused) {
  while (const auto id = due_.pop(now.slow)) {
    Group& group = groups_.at(*id);
    group.due = base::kNever;
    if (group.calls > 0 && !group.waiting.empty()) {
      judge(*id, group, now, refused);
    }
  }
}

}  // namespace brigade::node
