#include "node/decide/local_limits.h"

#include <algorithm>
#include <functional>
#include <iterator>
#include <set>
#include <tuple>
#include <utility>

#include "base/coverage.h"
#include "bucket/limit_kind.h"
#include "node/types/capped_totals.h"

namespace brigade::node {
namespace {

// Requires: the limit has just lent nothing for this transfer, and the node does not drain.
LoanRefusal why_nothing_was_lent(const SharedLimit& limit, const LeaseRequest& request, Drift drift,
                                 Instant now) {
  const ShareBucket& share = limit.share();
  const Tokens reserve = limit.config().spec.lend.reserve;
  if (limit.lending_forbidden()) {
    return LoanRefusal::kNoLend;
  }
  if (request.version != limit.config().version) {
    return LoanRefusal::kOtherVersion;
  }
  if (!share.valid(now) || share.bucket().size() == Tokens{}) {
    return LoanRefusal::kNoShare;
  }
  if (reserve > Tokens{} && share.bucket().level() <= reserve) {
    return LoanRefusal::kReserved;
  }
  if (now.fast + drift.outlast(kByHand * bucket::kLeaseLasts) > share.valid_until()) {
    return LoanRefusal::kSessionEnds;
  }
  return LoanRefusal::kNothingToSpare;
}

// Call after whatever the peer said: `before` is what the bucket had lent in all until then.
void count_loan(ServedLimit& served, NodeId peer, Tokens before) {
  if (const Tokens more = served.shared->share().totals().lent - before; more != Tokens{}) {
    served.lent_to[peer] += more;
  }
}

// The leader keeps the share below it.
std::optional<Rate> ceiling_to_report(const LocalLimits& limits, const LedgerId& id, Instant now) {
  const SharedLimit* const limit = limits.bucket(id);
  return limit != nullptr && limit->is_fallback(now) ? std::nullopt : limits.ceiling_of(id.limit);
}

std::vector<Loan> largest_loans(const ServedLimit& served) {
  std::vector<Loan> loans;
  for (const auto& [peer, amount] : served.lent_to) {
    if (amount > Tokens{}) {
      loans.push_back({.to = peer, .amount = amount});
    }
  }
  std::ranges::stable_sort(loans, std::greater(), &Loan::amount);
  loans.resize(std::min(loans.size(), Loan::kListedMax));
  return loans;
}

}  // namespace

Rate ServedLimit::offered(Instant now) const {
  if (costs) {
    return costs->demand.rate(now.slow);
  }
  const Rate turned_away = ceiling ? LocalCeiling::as_rate(ceiling->rule.refused_rate()) : Rate{};
  if (has_owner) {
    return capped_sum(demand ? demand->rate(now.slow) : Rate{}, turned_away);
  }
  return capped_sum(shared ? shared->offered(now) : Rate{}, turned_away);
}

LocalLimits::LocalLimits(const NodeContext& node, Sessions& sessions)
    : node_(node), sessions_(sessions), peers_(node.config.home, node.config.breaker) {}

// ---- requests ----

ServedLimit* LocalLimits::find(std::string_view limit) {
  const auto found = served_.find(limit);
  return found == served_.end() ? nullptr : &found->second;
}

std::optional<Verdict> LocalLimits::refusal(const ServedLimit* served,
                                            const AcquireRequest& request) const {
  if (served == nullptr) {
    return sessions_.knows_limits_of(home_of(request.limit)) ? Verdict::kUnknownLimit
                                                             : Verdict::kNoRights;
  }
  const bucket::LimitSpec& spec = served->config.spec;
  if (served->dropped) {
    return Verdict::kUnknownLimit;
  }
  if (draining_) {
    return Verdict::kDraining;
  }
  if (spec.per_key == request.key.empty() && !spec.has_tenants()) {
    return spec.per_key ? Verdict::kKeyMissing : Verdict::kKeyUnwanted;
  }
  if (!request.priority.empty() && spec.class_of(request.priority) == 0) {
    return Verdict::kUnknownPriority;
  }
  if (!request.id.empty() && bucket::kind_of(spec) != bucket::LimitKind::kStrict) {
    return Verdict::kIdUnwanted;  // who sends an id relies on it
  }
  if (request.charge && !spec.charges) {
    return Verdict::kChargeUnwanted;
  }
  if (request.cost < Tokens{}) {
    return Verdict::kBadRequest;
  }
  return std::nullopt;
}

bool LocalLimits::is_alone(const SharedLimit& limit, const AcquireRequest& request,
                           const Decision& lack, Instant now) const {
  return lack.verdict == Verdict::kNoRights && request.wait == Duration::zero() &&
         is_leaderless(home_of(request.limit)) && !limit.has_lender(peers_, now);
}

bool LocalLimits::acquire(ServedLimit& served, const AcquireRequest& request, Ticket ticket,
                          Instant now, Decision& out) {
  SharedLimit& limit = *served.shared;
  if (limit.acquire(request, now, out) == SharedLimit::Status::kShort &&
      !is_alone(limit, request, out, now) && limit.park(request, ticket, peers_, now, out)) {
    parked_[ticket] = {.ledger = limit.ledger(),
                       .cost = request.cost,
                       .reserve = request.reserve && !request.peek};
    return false;
  }
  return true;
}

std::optional<LocalLimits::QueuedRequest> LocalLimits::unpark(Ticket ticket) {
  auto found = parked_.extract(ticket);
  return found ? std::optional(std::move(found.mapped())) : std::nullopt;
}

void LocalLimits::abandon(Ticket ticket) {
  if (const auto parked = unpark(ticket)) {
    bucket(parked->ledger)->cancel(ticket);
  }
}

bool LocalLimits::end_wait(Ticket ticket) {
  const auto parked = parked_.find(ticket);
  return parked != parked_.end() && bucket(parked->second.ledger)->cancel(ticket);
}

void LocalLimits::count_refusal(const AcquireRequest& request, Instant now) {
  ServedLimit* const served = find(request.limit);
  if (served == nullptr) {
    return;
  }
  add_to_total(served->has_owner ? served->refused : served->shared->share().totals().refused,
               request.cost);
  if (!request.key.empty()) {
    refused_keys_.note(served->config.spec.name, served->keys.hash(request.key), request.key,
                       now.slow);
  }
}

std::optional<Rate> LocalLimits::ceiling_of(std::string_view limit) const {
  const auto found = served_.find(limit);
  const bool holds =
      found != served_.end() && found->second.ceiling && !found->second.config.spec.shadow;
  return holds ? found->second.ceiling->rate() : std::nullopt;
}

SharedLimit* LocalLimits::bucket(const LedgerId& id) const {
  const auto found = served_.find(id.limit);
  return found == served_.end() || id.key != KeyHash{} ? nullptr : found->second.shared.get();
}

// ---- messages ----

bool LocalLimits::on(NodeId from, const RenewReply& answer, Instant now) {
  if (!sessions_.has(answer.shard)) {
    return false;
  }
  SessionClient& session = sessions_.of(answer.shard);
  const SessionEvents news = session.on(answer, now);
  if (!news.answered) {
    return false;
  }
  sessions_.tell_served(answer.shard);
  node_.outbox.leaders().heard(answer.shard, from, node_.outbox.leaders().term(answer.shard));
  if (news.limits && answer.all_limits) {
    stop_serving_others(answer.shard, answer.limits);
  }
  end_closed(answer.closed, now);
  for (std::size_t i = 0; news.limits && i < answer.limits.size(); ++i) {
    serve(answer.limits[i], now);
  }
  for (std::size_t i = 0; news.is_back && i < buckets_.size(); ++i) {
    if (buckets_[i].shard == answer.shard) {
      buckets_[i].limit->note_leader_back(now);
    }
  }
  follow_leader(from, answer, now);
  if (auto notice = session.adopt(answer, now)) {
    node_.outbox.send(from, std::move(*notice));
  }
  return true;
}

// A new leader, and a new session, know nothing of this node's buckets. If one renewal has no room
// for all reports that are due, the next one follows at once.
void LocalLimits::follow_leader(NodeId leader, const RenewReply& answer, Instant now) {
  const std::pair listener(leader, answer.account);
  const bool is_new = std::exchange(reported_to_[answer.shard], listener) != listener;
  const std::set<std::string_view> no_lend(answer.no_lend.begin(), answer.no_lend.end());
  const std::set<std::string_view> no_borrow(answer.no_borrow.begin(), answer.no_borrow.end());
  const std::set<std::string_view> contended(answer.contended.begin(), answer.contended.end());
  std::map<std::string_view, const ClusterLevel*> levels;
  for (const ClusterLevel& level : answer.levels) {
    levels.emplace(level.limit, &level);
  }
  std::map<std::string_view, Tokens> assured;
  for (const AssuredShare& share : answer.assured) {
    assured.emplace(share.limit, share.size);
  }
  std::size_t count = 0;
  bool due = false;
  for (Bucket& one : buckets_) {
    if (one.shard == answer.shard) {
      const std::string& name = one.limit->ledger().limit;
      one.limit->forbid_lending(no_lend.contains(name));
      one.limit->forbid_borrowing(no_borrow.contains(name));
      one.limit->assure(assured.contains(name) ? assured.at(name) : Tokens{});
      if (!is_new) {  // a new leader has not yet heard that an overload lasts
        one.limit->set_contended(contended.contains(name));
      }
      const auto level = levels.find(name);
      one.limit->told(level == levels.end() ? nullptr : level->second, peers_, now);
      one.report_due = one.report_due || is_new;
      due = due || one.report_due;
      ++count;
    }
  }
  if (answer.live && due && count > kDemandsMax) {
    sessions_.of(answer.shard).hurry(now);
  }
}

void LocalLimits::on(NodeId from, const RightsNotice& notice, Instant now) {
  if (sessions_.has(notice.shard)) {
    if (auto shrunk = sessions_.of(notice.shard).on(notice, now)) {
      node_.outbox.send(from, std::move(*shrunk));
    }
  }
}

void LocalLimits::on(NodeId from, const LeaseReply& reply, Instant now) {
  if (SharedLimit* limit = bucket(reply.ledger)) {
    limit->on(from, reply, peers_, now);
  }
}

void LocalLimits::on(NodeId from, const LeaseReturn& back, Instant now) {
  if (SharedLimit* limit = bucket(back.ledger)) {
    const Tokens lent = limit->share().totals().lent;
    limit->on(from, back, now);
    count_loan(*find(back.ledger.limit), from, lent);
  }
}

void LocalLimits::on(const TokensFound& found, Instant now) {
  if (SharedLimit* limit = bucket(found.ledger)) {
    limit->on(found, now);
  }
}

void LocalLimits::on(const QueueNotice& notice, Instant now) {
  if (SharedLimit* limit = bucket({.limit = notice.limit, .key = {}})) {
    return limit->on(notice, now);
  }
  COVERED("the notice of a queue overtakes its limit");
  std::erase_if(early_notices_, [&](const auto& one) { return !one.second.is_closed(now.slow); });
  early_notices_[notice.limit].on(notice, now.slow);
}

LeaseReply LocalLimits::lend(NodeId from, const LeaseRequest& request, Instant now) {
  SharedLimit* const limit = bucket(request.ledger);
  // Leases would keep the shares of a limit that is no longer spread from going back.
  ServedLimit* const served = find(request.ledger.limit);
  if (limit == nullptr || served->dropped || served->has_owner) {
    return {.ledger = request.ledger,
            .number = request.number,
            .refusal = request.by_hand ? LoanRefusal::kOtherVersion : LoanRefusal::kUnstated};
  }
  const Tokens lent = limit->share().totals().lent;
  LeaseReply reply = limit->lend(from, request, peers_, now);
  count_loan(*served, from, lent);
  if (request.by_hand && reply.amount == Tokens{}) {
    reply.refusal = draining_
                        ? LoanRefusal::kDraining
                        : why_nothing_was_lent(*limit, request, node_.config.rules.drift, now);
  }
  return reply;
}

void LocalLimits::heard(NodeId peer, const NodeDigest& digest, Instant now) {
  for (const FreeReport& free : digest.free) {
    if (const auto limit = by_hash_.find(free.limit); limit != by_hash_.end()) {
      limit->second->heard(peer, free.own, now);
    }
  }
  peers_.pressed(peer, digest.load.pressed);
}

void LocalLimits::left(NodeId peer) {
  peers_.left(peer);
  for (const Bucket& one : buckets_) {
    one.limit->left(peer);  // it has no tokens to lend any more
    find(one.limit->ledger().limit)->lent_to.erase(peer);
  }
}

// ---- limits that come and go ----

void LocalLimits::serve(const ConfigRecord& config, Instant now) {
  const std::string& name = config.spec.name;
  ServedLimit& served = served_.edit()[name];
  if (!served.dropped && served.config.version == config.version &&
      served.config.spec == config.spec) {
    return;  // after a deletion all limits of the shard are told again
  }
  configs_[name] = config;
  served.config = config;
  served.keys = KeySpace(name, node_.config.key_seed);
  served.dropped = false;
  served.history.counts_keys =
      (config.spec.per_key || config.spec.has_tenants()) && !config.spec.has_windows();
  first_limit_at_ = std::min(first_limit_at_, now.slow);
  seen_slots_ = seen_slots_ || config.spec.has_slots();
  served.has_owner = !bucket::has_shares(bucket::kind_of(config.spec));
  if (served.has_owner && !served.demand) {
    served.demand.emplace(now.slow);
  }
  if (served.shared) {
    // Also when it is not spread any more: its rights then go back by way of the sizing.
    served.shared->configure(config, now, changes_);
    buckets_[served.position].report_due = true;
  } else if (!served.has_owner) {
    add_bucket(served, now);  // also while it drains: it may take part again
  }
  follow_prices(served, now);
}

void LocalLimits::follow_prices(ServedLimit& served, Instant now) {
  if (served.config.spec.adapts_rate() && !served.costs) {
    const BucketReport seen = *bucket_report(served.config.spec.name, now);
    served.costs = std::make_unique<CostTotals>(CostTotals{.demand = bucket::DemandMeter(now.slow),
                                                           .admitted = seen.totals.admitted,
                                                           .refused = seen.totals.refused,
                                                           .shadowed = seen.shadowed});
    served.busy = served.busy_shadowed = Tokens{};  // they are in those totals now
  } else if (!served.config.spec.adapts_rate() && served.costs) {
    const std::unique_ptr<CostTotals> costs = std::move(served.costs);
    served.admitted = costs->admitted;
    served.refused = costs->refused;
    served.shadowed = costs->shadowed;
    if (served.shared) {
      served.shared->set_totals(costs->admitted, costs->refused, costs->shadowed);
    }
  }
}

// These are all limits of the shard: others were deleted. Their buckets stay attached: their rights
// shrink to nothing by the ordinary way, until their leaders say that the ledgers are closed.
void LocalLimits::stop_serving_others(ShardId shard, const std::vector<ConfigRecord>& limits) {
  std::set<std::string_view> there;
  for (const ConfigRecord& config : limits) {
    there.insert(config.spec.name);
  }
  for (auto it = configs_.begin(); it != configs_.end();) {
    const std::string& name = it->first;
    if (home_of(name) != shard || there.contains(name)) {
      ++it;
      continue;
    }
    find(name)->dropped = true;
    refused_keys_.forget(name);
    forget_if_dropped(name);
    it = configs_.erase(it);
  }
}

void LocalLimits::forget_if_dropped(const std::string& limit) {
  const auto found = served_.find(limit);
  if (found != served_.end() && found->second.dropped && !found->second.shared) {
    COVERED("nothing is left of a deleted limit");
    served_.erase(found);
  }
}

void LocalLimits::add_bucket(ServedLimit& served, Instant now) {
  served.shared = std::make_unique<SharedLimit>(served.config, node_.config.id, node_.config.rules,
                                                base::Prng(node_.rng.next()), now);
  SharedLimit& limit = *served.shared;
  const ShardId shard = home_of(limit.ledger().limit);
  limit.stop_leasing(draining_);
  if (const auto early = early_notices_.extract(limit.ledger().limit)) {
    limit.set_gate(early.mapped());
  }
  sessions_.of(shard).attach(limit.ledger(), limit.share(), now);
  by_hash_[PeerTable::hash_of(limit.ledger())] = &limit;
  served.position = buckets_.size();
  buckets_.push_back({.limit = &limit, .shard = shard});
  awake_.reserve(buckets_.capacity());  // a request that wakes a bucket must not allocate
  limit.report_to(awake_, served.position);
}

// The last bucket takes its position.
void LocalLimits::remove_bucket(ServedLimit& served, Instant now) {
  const std::unique_ptr<SharedLimit> limit = std::move(served.shared);
  const std::size_t freed = served.position;
  const std::size_t last = buckets_.size() - 1;
  sessions_.of(buckets_[freed].shard).detach(limit->ledger(), now);
  by_hash_.erase(PeerTable::hash_of(limit->ledger()));
  std::erase_if(awake_, [&](std::size_t one) { return one == freed || one == last; });
  buckets_[freed] = buckets_[last];
  buckets_.pop_back();
  if (freed != last) {
    SharedLimit& moved = *buckets_[freed].limit;
    find(moved.ledger().limit)->position = freed;
    moved.report_to(awake_, freed);
  }
}

bool LocalLimits::is_over(const LedgerId& id) {
  const SharedLimit* const limit = bucket(id);
  // What holds rights or has somebody waiting is not over.
  if (limit == nullptr || limit->busy() || limit->share().bucket().size() > Tokens{} ||
      std::any_of(parked_.begin(), parked_.end(),
                  [&](const auto& one) { return one.second.ledger == id; })) {
    return false;
  }
  const ServedLimit& served = *find(id.limit);
  return served.dropped || served.has_owner;  // else it was declared again since
}

void LocalLimits::end_closed(const std::vector<LedgerId>& closed, Instant now) {
  for (const LedgerId& id : closed) {
    if (is_over(id)) {
      remove_bucket(*find(id.limit), now);
      forget_if_dropped(id.limit);
    }
  }
}

// ---- turns ----

void LocalLimits::run(Instant now, Actions& out) {
  std::sort(awake_.begin(), awake_.end());
  for (const std::size_t number : awake_) {
    const Bucket& one = buckets_[number];
    const NodeId leader = node_.outbox.leaders().leader(one.shard);
    one.limit->turn(peers_, leader, now, out);
    const ShareBucket& share = one.limit->share();
    if (const Rights* rights = share.shrink_due(); rights != nullptr && leader) {
      // As if the leader had repeated its notice. The share lends nothing until it has shrunk.
      on(leader, RightsNotice{.shard = one.shard, .account = share.account(), .rights = {*rights}},
         now);
    }
  }
  for (Send& send : out.sends) {
    if (auto* load = std::get_if<LoadNotice>(&send.message)) {
      load->report.pressed = peers_.is_pressed_here();
      load->report.ceiling = ceiling_to_report(*this, load->report.ledger, now);
    }
  }
}

void LocalLimits::end_turn(Instant now, Actions& out) {
  std::erase_if(awake_, [&](std::size_t one) { return !buckets_[one].limit->stays_awake(now); });
  std::move(changes_.answers.begin(), changes_.answers.end(), std::back_inserter(out.answers));
  changes_.clear();
}

TimePoint LocalLimits::next_deadline() const {
  TimePoint next = base::kNever;
  for (const std::size_t number : awake_) {
    next = std::min(next, buckets_[number].limit->next_deadline());
  }
  return next;
}

void LocalLimits::follow_seed() {
  for (auto& [name, served] : served_) {
    served.keys = KeySpace(name, node_.config.key_seed);
  }
}

void LocalLimits::set_draining(bool draining) {
  draining_ = draining;
  for (const Bucket& one : buckets_) {
    one.limit->stop_leasing(draining);
  }
}

bool LocalLimits::lends(ShardId shard) const {
  return std::any_of(awake_.begin(), awake_.end(), [&](std::size_t number) {
    const Bucket& one = buckets_[number];
    return one.shard == shard && !one.limit->share().given().empty();
  });
}

// ---- state ----

// Where there are more than kDemandsMax, half of them are chosen by their load: first those whose
// demand changed, by how much is asked for, then those that have any. The others are those that are
// due, then those that were not reported for longest, so that each has its turn. Limits that have
// nothing new to say take turns in a smaller room, so that an idle node does bounded work.
std::vector<DemandReport> LocalLimits::demands(ShardId shard, Instant now) {
  struct Candidate {
    Rate moved;
    bool idle = false;
    bool quiet = false;
    std::tuple<bool, TimePoint, std::size_t> turn;  // the lowest is next; ends with its position
  };
  std::vector<Candidate> candidates;
  std::vector<decltype(Candidate::turn)> quiet_turns;
  for (std::size_t i = 0; i < buckets_.size(); ++i) {
    if (const Bucket& one = buckets_[i]; one.shard == shard) {
      const Rate offered = one.limit->offered(now);
      const bool moved = one.limit->load_moved(now);
      candidates.push_back(
          {.moved = moved ? offered + Rate::nano_per_second(1) : Rate{},
           .idle = offered == Rate{},
           .quiet = offered == Rate{} && !moved && !one.report_due && !one.limit->is_awake(),
           .turn = {!one.report_due, one.limit->reported_at(), i}});
      if (candidates.back().quiet) {
        quiet_turns.push_back(candidates.back().turn);
      }
    }
  }
  if (const std::size_t room = std::max(kQuietDemands, kDemandsMax / node_.config.shards);
      quiet_turns.size() > room) {
    const auto beyond = quiet_turns.begin() + static_cast<std::ptrdiff_t>(room);
    std::nth_element(quiet_turns.begin(), beyond, quiet_turns.end());
    std::erase_if(candidates,
                  [&](const Candidate& one) { return one.quiet && one.turn >= *beyond; });
  }
  if (candidates.size() > kDemandsMax) {
    const auto first_half = candidates.begin() + kDemandsMax / 2;
    std::nth_element(candidates.begin(), first_half, candidates.end(),
                     [](const Candidate& a, const Candidate& b) {
                       return std::tie(b.moved, a.idle, a.turn) < std::tie(a.moved, b.idle, b.turn);
                     });
    std::nth_element(first_half, candidates.begin() + kDemandsMax, candidates.end(),
                     [](const Candidate& a, const Candidate& b) { return a.turn < b.turn; });
    candidates.erase(candidates.begin() + kDemandsMax, candidates.end());
  }
  std::vector<DemandReport> reports;
  reports.reserve(candidates.size());
  for (const Candidate& chosen : candidates) {
    Bucket& one = buckets_[std::get<std::size_t>(chosen.turn)];
    one.report_due = false;
    reports.push_back(one.limit->report(now));
    reports.back().pressed = peers_.is_pressed_here();
    reports.back().ceiling = ceiling_to_report(*this, one.limit->ledger(), now);
  }
  return reports;
}

std::optional<BucketReport> LocalLimits::bucket_report(std::string_view limit, Instant now) {
  const ServedLimit* const served = find(limit);
  if (served == nullptr) {
    return std::nullopt;
  }
  BucketReport report =
      served->shared
          ? served->shared->bucket_report(now)
          : BucketReport{.ledger = {.limit = std::string(limit), .key = {}},
                         .totals = {.admitted = served->admitted, .refused = served->refused},
                         .offered = served->offered(now),
                         .shadowed = served->shadowed};
  if (const CostTotals* const costs = served->costs.get()) {
    report.totals.admitted = costs->admitted;
    report.totals.refused = costs->refused;
    report.shadowed = costs->shadowed;
  }
  report.offered = served->costs || served->ceiling ? served->offered(now) : report.offered;
  report.totals.refused += served->busy;
  report.shadowed += served->busy_shadowed;
  // Peers reject a report with more, and the rest must not look like real refusals.
  const Tokens excess = std::max(Tokens{}, report.shadowed - Tokens::micro(Tokens::kMaxMicro));
  report.shadowed -= excess;
  report.totals.refused -= excess;
  if (const LocalCeiling* const ceiling = served->ceiling.get()) {
    report.ceiling = {.status = ceiling->status(now.slow),
                      .refused = ceiling->refused,
                      .problem = ceiling->problem};
  }
  report.requests = served->history.requests;
  report.loans = largest_loans(*served);
  report.waits = waiting_.report(limit, now.slow);
  return report;
}

std::vector<BucketReport> LocalLimits::buckets(Instant now) {
  std::vector<BucketReport> reports;
  reports.reserve(configs_.size());
  for (const bool spread : {true, false}) {
    for (const auto& [name, config] : configs_) {
      if (bucket::has_shares(bucket::kind_of(config.spec)) == spread) {
        reports.push_back(*bucket_report(name, now));
      }
    }
  }
  return reports;
}

std::vector<FreeReport> LocalLimits::free(Instant now) {
  std::vector<FreeReport> free;
  free.reserve(buckets_.size());
  for (const Bucket& one : buckets_) {
    free.push_back(one.limit->free_report(now));
  }
  // There is room for a few: the leaders of the limits' shards know of all.
  const auto most = static_cast<std::ptrdiff_t>(std::min(free.size(), NodeDigest::kMaxFreeReports));
  std::partial_sort(
      free.begin(), free.begin() + most, free.end(), [](const FreeReport& a, const FreeReport& b) {
        return a.own.level != b.own.level ? a.own.level > b.own.level : a.limit < b.limit;
      });
  return {free.begin(), free.begin() + most};
}

Rate LocalLimits::offered(Instant now) const {
  Rate sum = throttled_.report(now.slow).offered;
  for (const auto& [name, served] : served_) {
    sum = capped_sum(sum, served.offered(now));
  }
  return sum;
}

void LocalLimits::check_invariants() const {
  for (const Bucket& one : buckets_) {
    one.limit->check_invariants();
  }
}

}  // namespace brigade::node
