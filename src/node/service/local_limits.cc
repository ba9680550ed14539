#include "node/service/local_limits.h"

#include <algorithm>
#include <iterator>
#include <set>
#include <utility>

#include "base/coverage.h"

namespace brigade::node {

Rate ServedLimit::offered(Instant now) const {
  if (has_owner) {
    return demand ? demand->rate(now.slow) : Rate{};
  }
  return shared ? shared->offered(now) : Rate{};
}

LocalLimits::LocalLimits(const NodeContext& node, Sessions& sessions)
    : node_(node), sessions_(sessions), peers_(node.config.home) {}

// ---- requests ----

ServedLimit* LocalLimits::find(std::string_view limit) {
  const auto found = served_.find(limit);
  return found == served_.end() ? nullptr : &found->second;
}

std::optional<Verdict> LocalLimits::refusal(const ServedLimit* served,
                                            const AcquireRequest& request) const {
  if (served == nullptr) {
    // Before its shard's leader has spoken once, this node does not know which limits there are.
    const bool told = sessions_.of(home_of(request.limit)).answered_at() != TimePoint::min();
    return told ? Verdict::kUnknownLimit : Verdict::kNoRights;
  }
  const bucket::LimitSpec& spec = served->config.spec;
  if (served->dropped) {
    return Verdict::kUnknownLimit;
  }
  if (draining_) {
    return Verdict::kDraining;
  }
  if (spec.per_key == request.key.empty()) {
    return spec.per_key ? Verdict::kKeyMissing : Verdict::kKeyUnwanted;
  }
  if (!request.priority.empty() && spec.class_of(request.priority) == 0) {
    return Verdict::kUnknownPriority;
  }
  if (!request.id.empty() && spec.mode != bucket::Mode::kStrict) {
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

bool LocalLimits::acquire(ServedLimit& served, const AcquireRequest& request, Ticket ticket,
                          Instant now, Decision& out) {
  SharedLimit& limit = *served.shared;
  if (limit.acquire(request, now, out) == SharedLimit::Status::kShort &&
      limit.park(request, ticket, peers_, now, out)) {
    parked_[ticket] = {.ledger = limit.ledger(), .cost = request.cost, .reserve = request.reserve};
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
  for (const auto& [limit, shard] : buckets_) {
    if (shard == answer.shard) {
      limit->forbid_lending(std::find(answer.no_lend.begin(), answer.no_lend.end(),
                                      limit->config().spec.name) != answer.no_lend.end());
    }
  }
  if (auto notice = session.adopt(answer, now)) {
    node_.outbox.send(from, std::move(*notice));
  }
  return true;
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
    limit->on(from, back, now);
  }
}

void LocalLimits::on(const TokensFound& found, Instant now) {
  if (SharedLimit* limit = bucket(found.ledger)) {
    limit->on(found, now);
  }
}

LeaseReply LocalLimits::lend(NodeId from, const LeaseRequest& request, Instant now) {
  SharedLimit* const limit = bucket(request.ledger);
  return limit != nullptr && !find(request.ledger.limit)->dropped
             ? limit->lend(from, request, peers_, now)
             : LeaseReply{.ledger = request.ledger, .number = request.number};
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
  for (const auto& [limit, shard] : buckets_) {
    limit->left(peer);  // it has no tokens to lend any more
  }
}

// ---- limits that come and go ----

void LocalLimits::serve(const ConfigRecord& config, Instant now) {
  const std::string& name = config.spec.name;
  configs_[name] = config;
  ServedLimit& served = served_.edit()[name];
  served.config = config;
  served.keys = KeySpace(name, node_.config.key_seed);
  served.dropped = false;
  served.has_owner = !config.spec.is_spread();
  if (served.has_owner && !served.demand) {
    served.demand.emplace(now.slow);
  }
  if (served.shared) {
    // Also when it is not spread any more: its rights then go back by way of the sizing.
    served.shared->configure(config, now, changes_);
  } else if (!served.has_owner) {
    // Also while it drains: it may take part again.
    served.shared = std::make_unique<SharedLimit>(config, node_.config.id, node_.config.rules,
                                                  base::Prng(node_.rng.next()), now);
    served.shared->stop_leasing(draining_);
    sessions_.of(home_of(name)).attach(served.shared->ledger(), served.shared->share(), now);
    index_buckets();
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

void LocalLimits::index_buckets() {
  buckets_.clear();
  for (const auto& [name, served] : served_) {
    if (served.shared) {
      buckets_.push_back({.limit = served.shared.get(), .shard = home_of(name)});
    }
  }
  std::sort(buckets_.begin(), buckets_.end(),
            [](const Bucket& a, const Bucket& b) { return a.limit->ledger() < b.limit->ledger(); });
  awake_.clear();
  awake_.reserve(buckets_.size());
  by_hash_.clear();
  for (std::size_t i = 0; i < buckets_.size(); ++i) {
    by_hash_[PeerTable::hash_of(buckets_[i].limit->ledger())] = buckets_[i].limit;
    buckets_[i].limit->report_to(awake_, i);
  }
}

std::unique_ptr<SharedLimit> LocalLimits::take_out(const LedgerId& id) {
  const SharedLimit* const limit = bucket(id);
  // What holds rights or has somebody waiting is not over.
  if (limit == nullptr || limit->busy() || limit->share().bucket().size() > Tokens{} ||
      std::any_of(parked_.begin(), parked_.end(),
                  [&](const auto& one) { return one.second.ledger == id; })) {
    return nullptr;
  }
  ServedLimit& served = *find(id.limit);
  const bool over = served.dropped || served.has_owner;
  return over ? std::move(served.shared) : nullptr;  // else it was declared again since
}

void LocalLimits::end_closed(const std::vector<LedgerId>& closed, Instant now) {
  std::vector<std::unique_ptr<SharedLimit>> ended;
  for (const LedgerId& id : closed) {
    if (auto limit = take_out(id)) {
      sessions_.of(home_of(id.limit)).detach(id, now);
      ended.push_back(std::move(limit));
      forget_if_dropped(id.limit);
    }
  }
  if (!ended.empty()) {
    index_buckets();
  }
}

// ---- turns ----

void LocalLimits::run(Instant now, Actions& out) {
  std::sort(awake_.begin(), awake_.end());
  for (const std::size_t number : awake_) {
    const auto& [limit, shard] = buckets_[number];
    limit->turn(peers_, node_.outbox.leaders().leader(shard), now, out);
  }
  for (Send& send : out.sends) {
    if (auto* load = std::get_if<LoadNotice>(&send.message)) {
      load->report.pressed = pressed_;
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

void LocalLimits::set_draining(bool draining) {
  draining_ = draining;
  for (const auto& [limit, shard] : buckets_) {
    limit->stop_leasing(draining);
  }
}

bool LocalLimits::lends(ShardId shard) const {
  return std::any_of(awake_.begin(), awake_.end(), [&](std::size_t number) {
    const Bucket& one = buckets_[number];
    return one.shard == shard && !one.limit->share().given().empty();
  });
}

// ---- state ----

// Where there are more than kDemandsMax: half of them those whose demand changed, by how much is
// asked for; the others those that were not reported for longest, so that everyone has its turn.
std::vector<DemandReport> LocalLimits::demands(ShardId shard, Instant now) {
  struct Candidate {
    SharedLimit* limit;
    Rate moved;
  };
  std::vector<Candidate> candidates;
  for (const auto& [limit, where] : buckets_) {
    if (where == shard) {
      const bool moved = limit->load_moved(now);
      candidates.push_back(
          {.limit = limit,
           .moved = moved ? limit->offered(now) + Rate::nano_per_second(1) : Rate{}});
    }
  }
  if (candidates.size() > kDemandsMax) {
    const auto first_half = candidates.begin() + kDemandsMax / 2;
    std::nth_element(candidates.begin(), first_half, candidates.end(),
                     [](const Candidate& a, const Candidate& b) {
                       return a.moved != b.moved ? a.moved > b.moved
                                                 : a.limit->ledger() < b.limit->ledger();
                     });
    std::nth_element(first_half, candidates.begin() + kDemandsMax, candidates.end(),
                     [](const Candidate& a, const Candidate& b) {
                       return a.limit->reported_at() != b.limit->reported_at()
                                  ? a.limit->reported_at() < b.limit->reported_at()
                                  : a.limit->ledger() < b.limit->ledger();
                     });
    candidates.erase(candidates.begin() + kDemandsMax, candidates.end());
  }
  std::vector<DemandReport> reports;
  reports.reserve(candidates.size());
  for (const Candidate& one : candidates) {
    reports.push_back(one.limit->report(now));
    reports.back().pressed = pressed_;
  }
  return reports;
}

std::vector<BucketReport> LocalLimits::buckets(Instant now) {
  std::vector<BucketReport> reports;
  reports.reserve(buckets_.size() + served_.size());
  for (const auto& [limit, shard] : buckets_) {
    reports.push_back(limit->bucket_report(now));
  }
  for (const auto& [name, served] : served_) {
    if (served.has_owner && !served.shared && !served.dropped) {
      reports.push_back({.ledger = {.limit = name, .key = {}},
                         .totals = {.admitted = served.admitted, .refused = served.refused},
                         .offered = served.offered(now),
                         .shadowed = served.shadowed});
    }
  }
  return reports;
}

std::vector<FreeReport> LocalLimits::free(Instant now) {
  std::vector<FreeReport> free;
  free.reserve(buckets_.size());
  for (const auto& [limit, shard] : buckets_) {
    free.push_back(limit->free_report(now));
  }
  // There is room for a few: the leaders of the limits' shards know of all.
  std::sort(free.begin(), free.end(), [](const FreeReport& a, const FreeReport& b) {
    return a.own.level != b.own.level ? a.own.level > b.own.level : a.limit < b.limit;
  });
  free.resize(std::min(free.size(), NodeDigest::kMaxFreeReports));
  return free;
}

Rate LocalLimits::offered(Instant now) const {
  Rate sum;
  for (const auto& [name, served] : served_) {
    sum = capped_sum(sum, served.offered(now));
  }
  return sum;
}

void LocalLimits::check_invariants() const {
  for (const auto& [limit, shard] : buckets_) {
    limit->check_invariants();
  }
}

}  // namespace brigade::node
