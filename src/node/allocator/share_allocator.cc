#include "node/allocator/share_allocator.h"

#include <algorithm>
#include <set>
#include <utility>

#include "base/coverage.h"
#include "bucket/limit_kind.h"
#include "node/allocator/share_measures.h"

namespace brigade::node {
namespace {

constexpr base::Duration kSizingEvery = base::milliseconds(250);
constexpr base::Duration kSizingPace = base::milliseconds(20);
// Limits are sized so far apart, not all in one turn.
constexpr base::Duration kApart = base::milliseconds(2);
// A report of load that is older than this says nothing any more.
constexpr base::Duration kReportAgeMax = base::seconds(4);
// Assignments of proxies take seconds to end: an account that has some is asked again after this.
constexpr base::Duration kAssignmentsAgain = base::seconds(1);
// How long a lowering waits for nodes to say what they have. They report when they hear of it.
constexpr base::Duration kLevelsWithin = base::seconds(1);
// A burst is over by then. In bursts, `maxmin` would keep tokens for nodes that do not ask.
constexpr base::Duration kOverloadLasts = base::seconds(2);
// Requests come in clumps, so one plan between two clumps does not show that an overload is over.
constexpr base::Duration kOverloadPause = kSizingEvery;

std::pair<const LedgerId&, Account> subject_of(const ShareChange& change) {
  return std::visit(
      [](const auto& one) { return std::pair<const LedgerId&, Account>(one.ledger, one.account); },
      change);
}

}  // namespace

ShareAllocator::ShareAllocator(NodeId self, const Rules& rules, const TokenStore& store,
                               base::TimePoint now)
    : self_(self), rules_(rules), store_(store), next_sample_(now + kSizingEvery) {}

bool ShareAllocator::Limit::has_load() const {
  return std::any_of(reports.begin(), reports.end(),
                     [](const auto& one) { return one.second.load > Rate{}; });
}

// Never sooner than kSizingPace after the last time.
void ShareAllocator::look_soon(const LedgerId& id, Limit& limit, base::TimePoint at) {
  if (limit.sized_at != base::TimePoint::min()) {
    at = std::max(at, limit.sized_at + kSizingPace);
  }
  if (at < limit.due) {
    due_.erase({limit.due, id});
    due_.emplace(at, id);
    limit.due = at;
  }
}

void ShareAllocator::look_anew(const LedgerId& id, base::TimePoint now) {
  Limit& limit = limits_[id];
  limit.active = true;
  limit.whole = {};
  limit.sized_at = base::TimePoint::min();
  look_soon(id, limit, now);
}

void ShareAllocator::forget(const LedgerId& id) {
  resizes_.forget(id.limit);
  contended_.erase(id.limit);
  if (const auto limit = limits_.find(id); limit != limits_.end()) {
    due_.erase({limit->second.due, id});
    limits_.erase(limit);
  }
}

void ShareAllocator::follow_store(base::TimePoint now) {
  forget_the_gone();
  resizes_.forget_outdated(store_);
  for (const auto& [id, ledger] : store_.ledgers()) {
    look_anew(id, now);
  }
}

void ShareAllocator::look_again(const std::string& limit, base::TimePoint now) {
  const LedgerId id{.limit = limit, .key = {}};
  store_.ledger(id) != nullptr ? look_anew(id, now) : forget(id);
}

// ---- what nodes say ----

void ShareAllocator::confirmed(Account account, const Confirmation& confirmation,
                               base::TimePoint now) {
  if (!store_.ledgers().contains(confirmation.ledger) || !store_.sessions().contains(account)) {
    return;
  }
  Limit& limit = limits_[confirmation.ledger];
  Epoch& epoch = limit.confirmed[account];
  if (confirmation.epoch > epoch) {
    epoch = confirmation.epoch;
    look_soon(confirmation.ledger, limit, now);  // its next change may follow
  }
}

void ShareAllocator::heard(NodeId from, Account account, const LedgerId& id,
                           const bucket::BucketState& own, base::TimePoint now) {
  Limit& limit = limits_[id];
  if (!lingers(account)) {
    limit.index.heard(from, own, now);
  }
  if (!store_.sessions().contains(account)) {
    return;
  }
  limit.whole.heard(own);
  const Ledger& ledger = *store_.ledger(id);
  const bool moved = note(limit.reports[account], own, ledger.rate(), now);
  limit.active = limit.active || moved || limit.reports[account].load > Rate{};
  if (moved || ledger.pool().size < Tokens{}) {
    look_soon(id, limit, now);  // what changes little waits for the next sample
  }
}

void ShareAllocator::reported(NodeId from, Account account, const DemandReport& report,
                              base::TimePoint now, std::vector<Send>& sends) {
  const ConfigRecord* config = store_.limit(report.ledger.limit);
  if (!store_.ledgers().contains(report.ledger) || !store_.sessions().contains(account)) {
    return;
  }
  heard(from, account, report.ledger, report.own, now);
  Limit& limit = limits_[report.ledger];
  Reported& known = limit.reports[account];
  const bool moved = note_details(known, report, store_.ledger(report.ledger)->rate());
  if (std::exchange(known.pressed, report.pressed) != report.pressed || moved) {
    limit.active = true;
    look_soon(report.ledger, limit, now);
  }
  limit.fairness.reported(account, report.totals);
  if (config == nullptr || lingers(account)) {
    return;
  }
  // A node that claims its part has been told that the overload lasts. A new leader believes that
  // until the other nodes have had time to report.
  if (report.claims_part && !contended_.contains(config->spec.name)) {
    if (limit.overloaded_until == base::TimePoint::min()) {
      limit.overloaded_until = now + kOverloadLasts;
    }
    limit.contended_from = now;
    follow_overload(config->spec, limit, now);
  }
  for (const NodeId other : limit.index.found_at(from, config->spec.rate, now)) {
    COVERED("a node that lacks tokens hears where some have turned up");
    sends.push_back({.to = other,
                     .message = TokensFound{.ledger = report.ledger,
                                            .peer = limit.index.bucket_of(from, now)}});
  }
}

void ShareAllocator::asked(NodeId from, const LeaseRequest& request, base::TimePoint now,
                           LeaseReply& reply) {
  const ConfigRecord* config = store_.limit(request.ledger.limit);
  if (config == nullptr || !store_.ledgers().contains(request.ledger)) {
    return;
  }
  heard(from, request.account, request.ledger, request.own, now);
  Limit& limit = limits_[request.ledger];
  if (const auto report = limit.reports.find(request.account);
      report != limit.reports.end() && request.wants.unit > Tokens{}) {
    report->second.unit = std::max(request.wants.unit, request.wants.least);
  }
  if (from != self_) {
    limit.index.heard(self_, reply.own, now);
  }
  const auto target = limit.plan.targets.find(request.account);
  const bool fair =
      target != limit.plan.targets.end() && request.own.rate > target->second.rate.scaled(7, 10);
  limit.index.answer({.from = from,
                      .rate = config->spec.rate,
                      .unit = request.wants.unit,
                      .load_moved = request.load_moved,
                      .served = limit.plan.overloaded && fair,
                      .reserves = bucket::reserves_of(config->spec, request.priority)},
                     now, reply);
}

void ShareAllocator::shrunk(const AckShrink& ack, base::TimePoint now) {
  const Ledger* ledger = store_.ledger(ack.ledger);
  if (ledger == nullptr) {
    return;
  }
  Limit& limit = limits_[ack.ledger];
  const auto share = ledger->shares().find(ack.account);
  if (limit.proposed.contains(ack.account) || share == ledger->shares().end() ||
      share->second.epoch != ack.epoch) {
    return;
  }
  confirmed(ack.account, {.ledger = ack.ledger, .epoch = ack.epoch}, now);
  if (!share->second.shrinking) {
    return;  // it was acknowledged before, perhaps to the last leader
  }
  if (ack.size > share->second.shrinking->size || ack.rate > share->second.shrinking->rate) {
    limit.leased_until[ack.account] =
        now + (lingers(ack.account) ? kAssignmentsAgain : bucket::kLeaseLasts / 2);
  }
  limit.proposed.insert(ack.account);
  limit.acks.emplace_back(ack);
  limit.sized_at = base::TimePoint::min();  // somebody waits for what comes back
  look_soon(ack.ledger, limit, now);
}

// ---- what the log says ----

void ShareAllocator::applied(const ChangeShares& command, const Outcome& outcome,
                             base::TimePoint now, std::vector<Send>& sends) {
  std::map<Account, std::vector<Rights>> told;
  for (std::size_t i = 0; i < command.changes.size(); ++i) {
    const auto& [id, account] = subject_of(command.changes[i]);
    const Ledger* ledger = store_.ledger(id);
    const bool done = i < outcome.changes.size() && outcome.changes[i] == Applied::kDone;
    if (const auto* ack = std::get_if<AckShrink>(&command.changes[i]);
        ack != nullptr && done && (ledger == nullptr || !ledger->shares().contains(account))) {
      // The share of a deleted limit is gone, and the next one counts its grants from zero. The
      // node must do so too, or it takes the first grant for one that it had (protocol 4.1).
      told[account].push_back({.ledger = id, .epoch = Epoch(ack->epoch.value() + 1)});
    }
    if (ledger == nullptr) {
      forget(id);
      continue;
    }
    if (const auto open = unconfirmed_.find(account); open != unconfirmed_.end()) {
      open->second.insert(id);
    }
    Limit& limit = limits_[id];
    limit.proposed.erase(account);
    if (!done) {
      look_soon(id, limit, now);
      continue;
    }
    if (std::holds_alternative<AckShrink>(command.changes[i])) {
      limit.shrinking_since.erase(account);
      look_soon(id, limit, now);
      continue;
    }
    resizes_.applied(id.limit, account, *ledger, now);
    if (std::holds_alternative<ShrinkShare>(command.changes[i])) {
      limit.shrinking_since[account] = now;
    }
    const auto session = store_.sessions().find(account);
    if (const auto* grow = std::get_if<GrowShare>(&command.changes[i]);
        grow != nullptr && session != store_.sessions().end() && !lingers(account)) {
      limit.index.granted(session->second.node, *grow, now);
      if (const auto report = limit.reports.find(account); report != limit.reports.end()) {
        report->second.own.level += grow->tokens;
      }
    }
    if (const auto share = ledger->shares().find(account); share != ledger->shares().end()) {
      told[account].push_back(share->second.rights(id));
    }
  }
  for (auto& [account, rights] : told) {
    if (const auto session = store_.sessions().find(account); session != store_.sessions().end()) {
      sends.push_back(
          {.to = session->second.node,
           .message = RightsNotice{
               .shard = store_.shard(), .account = account, .rights = std::move(rights)}});
    }
  }
}

void ShareAllocator::forget_the_gone() {
  const auto gone = [&](const auto& entry) { return !store_.sessions().contains(entry.first); };
  std::erase_if(unconfirmed_, gone);
  std::set<NodeId> nodes;
  for (const auto& [account, session] : store_.sessions()) {
    nodes.insert(session.node);
  }
  for (auto one = limits_.begin(); one != limits_.end();) {
    Limit& limit = one->second;
    for (const auto& [account, reported] : limit.reports) {
      if (!store_.sessions().contains(account)) {
        limit.fairness.left(account);
      }
    }
    limit.index.forget([&](NodeId node) { return !nodes.contains(node); });
    std::erase_if(limit.reports, gone);
    std::erase_if(limit.confirmed, gone);
    std::erase_if(limit.shrinking_since, gone);
    std::erase_if(limit.leased_until, gone);
    std::erase_if(limit.proposed,
                  [&](Account account) { return !store_.sessions().contains(account); });
    if (store_.ledgers().contains(one->first)) {
      ++one;
    } else {
      due_.erase({limit.due, one->first});
      contended_.erase(one->first.limit);
      one = limits_.erase(one);
    }
  }
}

void ShareAllocator::resume() {
  for (auto& [id, limit] : limits_) {
    limit.proposed.clear();
    limit.acks.clear();
  }
}

// ---- planning ----

bool ShareAllocator::settled(const LedgerId& id, Account account, const Share& share) const {
  const auto limit = limits_.find(id);
  if (limit == limits_.end()) {
    return false;
  }
  const auto seen = limit->second.confirmed.find(account);
  return seen != limit->second.confirmed.end() && seen->second >= share.epoch;
}

std::vector<Rights> ShareAllocator::unconfirmed(Account account) {
  const auto [open, fresh] = unconfirmed_.try_emplace(account);
  if (fresh) {
    for (const auto& [id, ledger] : store_.ledgers()) {
      open->second.insert(open->second.end(), id);
    }
  }
  std::vector<Rights> rights;
  std::erase_if(open->second, [&](const LedgerId& id) {
    const Ledger* ledger = store_.ledger(id);
    if (ledger == nullptr || !ledger->shares().contains(account)) {
      return true;
    }
    const Share& share = ledger->shares().at(account);
    const bool done = settled(id, account, share) && !share.shrinking;
    if (!done) {
      rights.push_back(share.rights(id));
    }
    return done;
  });
  return rights;
}

std::vector<Account> ShareAllocator::busy(const LedgerId& id, const Limit& limit,
                                          const SessionExpiry& sessions,
                                          base::TimePoint now) const {
  std::vector<Account> list;
  const Ledger* ledger = store_.ledger(id);
  for (const auto& [account, session] : store_.sessions()) {
    const auto share = ledger->shares().find(account);
    const bool has = share != ledger->shares().end();
    const auto leased = limit.leased_until.find(account);
    // A Grow is in flight until its holder confirms the epoch.
    if (limit.proposed.contains(account) || !sessions.may_renew(account) ||
        (leased != limit.leased_until.end() && now < leased->second) ||
        (has && (share->second.shrinking ||
                 (share->second.epoch && !settled(id, account, share->second))))) {
      list.push_back(account);
    }
  }
  return list;
}

Account ShareAllocator::own_account() const {
  Account newest;
  for (const auto& [account, session] : store_.sessions()) {
    newest = session.node == self_ && !lingers(account) ? account : newest;
  }
  return newest;
}

const OverrideRule* ShareAllocator::rule_of(const std::string& limit, Account account) const {
  const auto session = store_.sessions().find(account);
  if (store_.overrides().empty() || session == store_.sessions().end() || lingers(account)) {
    return nullptr;
  }
  const auto found = store_.overrides().find({limit, session->second.node});
  return found == store_.overrides().end() ? nullptr : &found->second.rule;
}

SharePlan ShareAllocator::plan(const LedgerId& id, Limit& limit, const Ledger& ledger,
                               base::TimePoint now) {
  const ConfigRecord* config = store_.limit(id.limit);
  if (config == nullptr || !bucket::has_shares(bucket::kind_of(config->spec))) {
    return plan_return(ledger);
  }
  std::map<Account, Reported> fresh;
  for (const auto& [account, reported] : limit.reports) {
    // A node with thousands of limits seldom repeats that one is idle, but says when that ends.
    const bool idle = reported.load == Rate{} && !lingers(account);
    if (idle || now - reported.at <= kReportAgeMax) {
      Reported& one = fresh.emplace(account, reported).first->second;
      one.predicted = reported.load;
      one.rule = rule_of(id.limit, account);
      one.for_proxies = lingers(account);
    }
  }
  // What no share may hold would lie in the pool, out of reach for requests that no ceiling stops.
  // So would what goes to a node that does not lend.
  if (std::ranges::all_of(fresh, [](const auto& one) {
        const OverrideRule* const rule = one.second.rule;
        return one.second.ceiling || one.second.for_proxies || (rule != nullptr && rule->no_lend);
      })) {
    for (auto& [account, reported] : fresh) {
      reported.ceiling.reset();
    }
  }
  const std::tuple basis(config->version, ledger.rate(), store_.sessions().size());
  const bool has_changed = std::exchange(limit.basis, basis).value_or(basis) != basis;
  limit.settles = limit.settles || has_changed || std::ranges::any_of(fresh, [&](const auto& one) {
                    return !held_share(ledger, one.first).epoch;
                  });
  const PlanInput input{.spec = config->spec,
                        .ledger = ledger,
                        .reports = fresh,
                        .leader = own_account(),
                        .nodes = store_.sessions().size(),
                        .now = now,
                        .is_contended = contended_.contains(id.limit),
                        .settles = limit.settles};
  SharePlan plan = plan_shares(input);
  limit.settles =
      limit.settles &&
      (in_pool(ledger) < Rate{} || in_pool(ledger) > ledger.rate().scaled(kDust, 1000) ||
       std::ranges::any_of(plan.targets, [](const auto& one) { return one.second.lacks; }));
  bound_steps(plan, input);
  for (const auto& [account, target] : plan.targets) {
    Reported& reported = limit.reports.at(account);
    reported.begins = reported.begins && target.lacks;
  }
  return plan;
}

void ShareAllocator::follow_overload(const bucket::LimitSpec& spec, Limit& limit,
                                     base::TimePoint now) {
  if (limit.plan.overloaded) {
    limit.overloaded_until = now + kOverloadPause;
  }
  // A queue promises an order, and nodes with their own parts would let newcomers pass it.
  if (now >= limit.overloaded_until || !spec.fair_in_overload ||
      spec.queue.max_wait > base::Duration::zero()) {
    limit.contended_from = base::kNever;
  } else if (limit.contended_from == base::kNever) {
    limit.contended_from = now + kOverloadLasts;
  }
  if (now >= limit.contended_from) {
    contended_.insert(spec.name);
  } else {
    contended_.erase(spec.name);
  }
}

// Whose room comes back first depends on who has tokens now (share_division.cc, keep_tokens).
bool ShareAllocator::knows_levels(Limit& limit, const Ledger& ledger, base::TimePoint now) {
  if (ledger.pool().size >= Tokens{} || ledger.burst() == Tokens{}) {
    limit.lowered_at = base::TimePoint{};
    return true;
  }
  if (limit.lowered_at == base::TimePoint{} || limit.lowered_to != ledger.burst()) {
    limit.lowered_at = now;
    limit.lowered_to = ledger.burst();
  }
  return now >= limit.lowered_at + kLevelsWithin ||
         std::all_of(ledger.shares().begin(), ledger.shares().end(), [&](const auto& one) {
           const auto report = limit.reports.find(one.first);
           return report != limit.reports.end() && report->second.at > limit.lowered_at;
         });
}

// What comes back with an ack is handed out in the same entry: nobody mints a share while it moves.
void ShareAllocator::size(const LedgerId& id, Limit& limit, base::TimePoint now, ShardTime stamp,
                          const SessionExpiry& sessions, std::vector<ShareChange>& changes) {
  Ledger ledger = *store_.ledger(id);
  for (const ShareChange& one : limit.acks) {
    ledger.acknowledge(std::get<AckShrink>(one), stamp);
  }
  std::move(limit.acks.begin(), limit.acks.end(), std::back_inserter(changes));
  limit.acks.clear();
  limit.sized_at = now;
  limit.plan = plan(id, limit, ledger, now);
  if (const ConfigRecord* const config = store_.limit(id.limit)) {
    follow_overload(config->spec, limit, now);
  }
  std::vector<ShareChange> steps;
  const bool stays = rules_.bug == Bug::kNeverLowered && ledger.pool().size < Tokens{};
  if (knows_levels(limit, ledger, now) && !stays) {
    steps = plan_steps(id, ledger, stamp, limit.plan, busy(id, limit, sessions, now));
  }
  for (ShareChange& step : steps) {
    const Account account = subject_of(step).second;
    const auto share = ledger.shares().find(account);
    const bool first = share == ledger.shares().end() || !share->second.epoch;
    if (const auto report = limit.reports.find(account); report != limit.reports.end()) {
      report->second.begins = report->second.begins || first;
      report->second.stepped = now;
    }
    note_resize(id, limit, ledger, account, step);
    limit.proposed.insert(account);
    changes.push_back(std::move(step));
  }
  const bool moves = std::any_of(limit.plan.targets.begin(), limit.plan.targets.end(),
                                 [](const auto& one) { return one.second.lacks; });
  limit.active = limit.has_load() || moves || !limit.proposed.empty() ||
                 !limit.shrinking_since.empty() || ledger.pool().rate != Rate{} ||
                 ledger.pool().size != Tokens{};
}

void ShareAllocator::observe_load(base::TimePoint now, SessionExpiry& sessions,
                                  std::vector<Send>& sends) {
  next_sample_ = std::max(next_sample_ + kSizingEvery, now + kSizingEvery / 2);
  // Not all in one turn: of a limit with a thousand nodes it takes more than a millisecond.
  const auto active = std::count_if(limits_.begin(), limits_.end(),
                                    [](const auto& one) { return one.second.active; });
  const base::Duration apart = std::min(kApart, kSizingEvery / std::max<std::int64_t>(active, 1));
  base::TimePoint next = now;
  for (auto& [id, limit] : limits_) {
    limit.fairness.age();
    const Ledger* ledger = limit.active ? store_.ledger(id) : nullptr;
    if (ledger == nullptr) {
      continue;
    }
    look_soon(id, limit, next);
    next += apart;
    for (const auto& [account, since] : limit.shrinking_since) {
      if (now - since > rules_.tau && !limit.proposed.contains(account)) {
        COVERED("a shrink unconfirmed for tau stops the session's renewal");
        sessions.stop_renewing(account);
      }
      // The notice may be lost, or its holder waits for leases to end.
      const auto share = ledger->shares().find(account);
      if (share != ledger->shares().end() && share->second.shrinking) {
        sends.push_back({.to = store_.sessions().at(account).node,
                         .message = RightsNotice{.shard = store_.shard(),
                                                 .account = account,
                                                 .rights = {share->second.rights(id)}}});
      }
    }
  }
}

std::vector<ShareChange> ShareAllocator::tick(base::TimePoint now, ShardTime stamp,
                                              SessionExpiry& sessions, std::vector<Send>& sends) {
  if (std::exchange(changed_, false)) {
    follow_store(now);
  }
  if (now >= next_sample_) {
    observe_load(now, sessions, sends);
  }
  std::vector<ShareChange> changes;
  for (std::size_t sized = 0; now >= next_slice_ && !due_.empty() && due_.begin()->first <= now;) {
    if (++sized == kSizedMax) {
      next_slice_ = now + kApart;
    }
    const LedgerId id = due_.extract(due_.begin()).value().second;
    Limit& limit = limits_[id];
    limit.due = base::kNever;
    if (store_.ledger(id) != nullptr) {
      size(id, limit, now, stamp, sessions, changes);
    }
  }
  return changes;
}

base::TimePoint ShareAllocator::next_deadline() const {
  if (store_.ledgers().empty()) {
    return base::kNever;
  }
  const base::TimePoint due =
      due_.empty() ? base::kNever : std::max(due_.begin()->first, next_slice_);
  return changed_ ? base::TimePoint::min() : std::min(next_sample_, due);
}

std::vector<ClusterLevel> ShareAllocator::levels(const RenewRequest& renew, base::TimePoint now,
                                                 ShardTime stamp) {
  std::vector<ClusterLevel> levels;
  for (const DemandReport& report : renew.demands) {
    const auto found = limits_.find(report.ledger);
    if (found == limits_.end() || !found->second.whole.is_news(now) || lingers(renew.account)) {
      continue;
    }
    Limit& limit = found->second;
    const Ledger* const ledger = store_.ledger(report.ledger);
    const auto own = limit.reports.find(renew.account);
    if (ledger == nullptr || own == limit.reports.end()) {
      continue;
    }
    const auto lends = [&](Account account) {
      const OverrideRule* const rule = rule_of(report.ledger.limit, account);
      return !lingers(account) && (rule == nullptr || !rule->no_lend);
    };
    limit.whole.update(
        {.ledger = *ledger, .reports = limit.reports, .lends = lends, .stamp = stamp}, now);
    levels.push_back({.limit = report.ledger.limit,
                      .level = limit.whole.level(),
                      .demand = std::max(Rate{}, limit.whole.demand() - own->second.load)});
  }
  return levels;
}

FairnessMeter::Figures ShareAllocator::fairness(const LedgerId& id) const {
  const auto found = limits_.find(id);
  return found == limits_.end() ? FairnessMeter::Figures{} : found->second.fairness.figures();
}

}  // namespace brigade::node
