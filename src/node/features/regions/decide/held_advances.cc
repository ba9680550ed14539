#include "node/features/regions/decide/held_advances.h"

#include <algorithm>
#include <utility>
#include <vector>

#include "base/coverage.h"
#include "node/types/injected_bugs.h"

namespace brigade::node {
namespace {

// Two round trips between regions, and a commit.
constexpr Duration kAdvanceAwaited = base::milliseconds(1500);
// After a request that brought nothing, and after a recall.
constexpr Duration kAdvancePause = base::seconds(1);
constexpr Duration kAdvanceRedirected = base::milliseconds(50);
constexpr Duration kAdvanceMargin = base::milliseconds(250);  // An admission needs time to leave.
constexpr Duration kKeyStaysWarm = base::seconds(60);
constexpr int kLeastRequests = 10;

SettlementRequest settlement_of(const DecisionRequest& request, const KeyHash& id) {
  return {.shard = request.shard, .ledger = request.ledger, .id = id, .melted = Tokens{}};
}

}  // namespace

Duration HeldAdvances::Key::fill_time() const {
  const Duration longest = 2 * bucket::kAdvanceLasts;
  return is_quota ? longest : std::min(terms.rate.time_for(terms.size), longest);
}

Duration HeldAdvances::Key::margin() const {
  constexpr int kParts = 20;
  return std::min(kAdvanceMargin, fill_time() / kParts);
}

// ---- requests ----

bool HeldAdvances::ask(const Question& question, Instant now) {
  const auto& [spec, keys, request, implicit, never, patience, ban, pass] = question;
  const KeyHash hash = keys.hash(request.key);
  const bool is_covered = covers(question, now);
  ++(is_covered ? totals_.decided : totals_.missed);
  if (keys_.size() >= kMost && !keys_.contains(hash)) {
    return false;
  }
  const auto [found, is_new] = keys_.try_emplace(hash);
  Key& key = found->second;
  if (!key.held && key.request.ticket == 0) {
    key.request = {.shard = keys.home(hash, node_.config.shards),
                   .ledger = {.limit = spec.name, .key = hash},
                   .priority = std::string(request.priority),
                   .implicit = implicit != nullptr ? implicit->spec : nullptr,
                   .reserve = true,
                   .seed_generation = node_.config.key_seed.generation};
    key.request.key_text = request.key.substr(0, spec.needs_key_text() ? bucket::kKeyMax : 0);
    key.is_quota = spec.has_windows();
    key.terms = {.rate = spec.rate, .size = spec.burst};
  }
  key.is_repeated = !is_new;
  key.unit = request.cost;
  key.offered = std::min(key.offered + request.cost, Tokens::micro(Tokens::kMaxMicro));
  key.used = now.fast;
  const bool runs_low = !is_covered || key.held->spendable(now.fast) - request.cost <= key.low;
  if (is_new || (runs_low && key.request.ticket == 0 && now.fast >= key.ask_again)) {
    due_.set(hash, now.slow);
  }
  return is_covered;
}

Tokens HeldAdvances::spendable(const KeyHash& key, TimePoint at) const {
  const auto found = keys_.find(key);
  return found != keys_.end() && found->second.held ? found->second.held->spendable(at) : Tokens{};
}

bool HeldAdvances::covers(const Question& question, Instant now) const {
  const auto found = keys_.find(question.keys.hash(question.request.key));
  return found != keys_.end() && found->second.held &&
         found->second.held->spendable(now.fast + found->second.margin()) >= question.request.cost;
}

void HeldAdvances::take(const Question& question, Instant now, Decision& out) {
  Key& key = keys_.at(question.keys.hash(question.request.key));
  bucket::Advance& held = *key.held;
  out.valid_until = now.fast + key.margin();
  held.spend(question.request.cost, out.valid_until);
  out.verdict = Verdict::kAdmitted;
  out.source = Source::kBorrowed;
  out.burst = key.terms.size;
  out.rate = key.terms.rate;
  // As if no other region spent.
  const Tokens refilled = held.rate.over(now.fast - held.sent);
  out.remaining = std::min(key.terms.size - question.request.cost,
                           key.level + held.amount - held.spent + refilled);
  out.window_left = key.is_quota ? key.window_ends - now.fast : Duration::zero();
}

void HeldAdvances::complete(const KeyHash& key, Instant now, Decision& told) const {
  // With credit, more than the burst can remain.
  if ((told.admitted() || told.verdict == Verdict::kRefused) && told.remaining < told.burst) {
    told.remaining = std::min(told.burst, told.remaining + spendable(key, now.fast));
  }
}

// ---- messages ----

// The largest of: kLeastRequests requests, the key's demand over one fill time, and for a rate its
// refill over half of that. It is not capped here, since only the owner surely knows the key's
// burst.
Tokens HeldAdvances::wanted(const Key& key, Instant now) {
  const Duration life = std::max(key.fill_time() / 2, base::milliseconds(1));
  const Duration since = std::clamp(now.fast - key.asked, life / 4, 2 * life);
  const Tokens most = Tokens::micro(Tokens::kMaxMicro / kLeastRequests);
  return std::max({std::min(key.unit, most).scaled(kLeastRequests, 1),
                   std::min(key.offered, most).scaled(2 * life.count(), since.count()),
                   key.is_quota ? Tokens{} : std::min(key.terms.rate.over(life), most)});
}

// Settlements pile up while a shard cannot be reached. Those of clients must still find room,
// and other shards' keys get their advances.
bool HeldAdvances::may_ask(const Key& key) const {
  const bool piles_up = reservations_.settling(key.request.shard) >= ShardCounts::kOwn / 2;
  return !reservations_.is_settling(key.call_off) &&
         (piles_up ? reservations_.settling() : 0) + awaited_.size() + holding_ <
             ReservationClient::kSettlementsMax / 2;
}

void HeldAdvances::send_request(Key& key, Instant now) {
  const NodeConfig& self = node_.config;
  DecisionRequest& request = key.request;
  request.ticket = node_.outbox.new_ticket();
  request.cost = wanted(key, now);
  request.id = nodes_id({node_.rng.next(), node_.rng.next()});
  // Under a sender id of its own. Otherwise the owner, having refused an advance, would take the
  // earlier requests of this node's clients for outdated.
  request.attempt = {.sender = self.boot.high};
  request.round = {.number = ++requests_, .term = node_.outbox.term_of(request.shard)};
  request.advance.set({.unit = key.unit, .holder = self.name + " in " + self.home.region});
  key.asked = now.fast;
  awaited_.emplace(request.ticket, request.ledger.key);
  node_.outbox.send_to_leader(request.shard, request);
}

// The owner may have given it, or may yet.
void HeldAdvances::cancel_request(Key& key, Instant now) {
  if (awaited_.erase(std::exchange(key.request.ticket, 0)) != 0) {
    key.call_off =
        reservations_.settle_unasked(settlement_of(key.request, key.request.id), false, now);
  }
}

void HeldAdvances::settle(Key& key, Instant now) {
  if (const auto held = std::exchange(key.held, std::nullopt)) {
    --holding_;
    SettlementRequest request = settlement_of(key.request, key.held_id);
    bucket::Advance lasting = *held;
    lasting.ends = base::kNever;  // tokens whose time is over have not melted
    request.actual = held->spent;
    request.melted = held->amount - held->spent - lasting.spendable(now.fast);
    reservations_.settle_unasked(std::move(request), false, now);
  }
}

bool HeldAdvances::on(NodeId from, const DecisionReply& reply, Instant now) {
  const auto awaited = awaited_.empty() ? awaited_.end() : awaited_.find(reply.ticket);
  if (awaited == awaited_.end()) {
    return false;
  }
  Key& key = keys_.at(awaited->second);
  const ShardId shard = key.request.shard;
  due_.set(awaited->second, now.slow);
  if (reply.elsewhere || reply.unknown) {
    node_.outbox.note_term(shard, reply.round.term);
    const bool is_pointed =
        reply.round.number != 0 ||
        (reply.leader != from && node_.outbox.leaders().redirected(shard, from, reply.leader));
    key.ask_again = now.fast + (is_pointed ? kAdvanceRedirected : kAdvancePause);
    if (!reply.unknown) {
      awaited_.erase(awaited);
    }
    cancel_request(key, now);
    return true;
  }
  const AdvanceGrant& grant = reply.advance;
  awaited_.erase(std::exchange(key.request.ticket, 0));
  key.offered = {};
  if (grant.amount == Tokens{}) {
    key.ask_again = now.fast + kAdvancePause;
    return true;
  }
  const Tokens returned = key.held ? key.held->spendable(now.fast) : Tokens{};
  settle(key, now);
  const Bug bug = node_.config.rules.bug;
  const TimePoint sent = bug == Bug::kAdvanceFromReceipt ? now.fast : key.asked;
  key.terms = reply.own;
  key.is_quota = reply.window_left > Duration::zero();
  key.held = {.amount = grant.amount,
              .cover = grant.cover,
              .rate = key.is_quota || bug == Bug::kAdvanceNeverMelts ? Rate{} : key.terms.rate,
              .sent = sent,
              .ends = sent + std::min(grant.lasts, bucket::kAdvanceLasts)};
  ++holding_;
  key.held_id = key.request.id;
  key.low = key.held->spendable(now.fast).scaled(1, 2);
  key.level = reply.remaining + returned;
  key.window_ends = now.fast + reply.window_left;
  // One that has nearly melted on its way is not worth another at once.
  key.ask_again = now.fast + (key.low < grant.amount.scaled(1, 8) ? kAdvancePause : Duration(0));
  return true;
}

void HeldAdvances::on(const AdvanceRecall& recall, Instant now) {
  for (const KeyHash& hash : recall.keys) {
    if (const auto found = keys_.find(hash); found != keys_.end()) {
      cancel_request(found->second, now);
      settle(found->second, now);
      found->second.ask_again = now.fast + kAdvancePause;
      found->second.offered = {};
    }
  }
}

// ---- turns ----

void HeldAdvances::settle_all(Instant now) {
  std::vector<KeyHash> all;
  all.reserve(keys_.size());
  for (const auto& [hash, key] : keys_) {
    all.push_back(hash);
  }
  std::ranges::sort(all);  // the same order in every run
  on({.keys = std::move(all)}, now);
  keys_.clear();
  due_ = {};
}

void HeldAdvances::step(Key& key, Instant now) {
  if (key.request.ticket != 0 && now.fast >= key.asked + kAdvanceAwaited) {
    COVERED("a request for an advance is not answered");
    cancel_request(key, now);
  }
  if (key.held && key.held->spendable(now.fast + key.margin()) == Tokens{}) {
    settle(key, now);
  }
  const TimePoint cools = key.used + std::min(kKeyStaysWarm, 2 * key.fill_time());
  TimePoint next = key.held ? key.held->falls_to({}) - key.margin() : cools;
  // A key that has had one request gets one advance.
  if (key.request.ticket == 0 && now.fast < cools &&
      (key.offered > Tokens{} || (key.held && key.is_repeated))) {
    const TimePoint runs_low =
        key.held ? std::min(key.held->falls_to(std::max(key.low, key.unit - Tokens::micro(1))),
                            key.held->sent + (key.held->ends - key.held->sent) / 2)
                 : now.fast;
    if (now.fast >= std::max(runs_low, key.ask_again) && may_ask(key)) {
      send_request(key, now);
    } else if (now.fast >= std::max(runs_low, key.ask_again)) {
      key.ask_again = now.fast + kAdvancePause;
    }
    next = key.request.ticket == 0 ? std::min(next, std::max(runs_low, key.ask_again)) : next;
  }
  const KeyHash hash = key.request.ledger.key;
  if (key.request.ticket != 0) {
    next = key.held ? std::min(next, key.asked + kAdvanceAwaited) : key.asked + kAdvanceAwaited;
  } else if (!key.held && now.fast >= cools) {
    keys_.erase(hash);
    return;
  }
  due_.set(hash, now.slow + std::max(next - now.fast, kAdvanceRedirected));
}

void HeldAdvances::run(Instant now) {
  while (const auto hash = due_.pop(now.slow)) {
    step(keys_.at(*hash), now);
  }
}

}  // namespace brigade::node
