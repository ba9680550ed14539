#include "node/node.h"

#include <algorithm>
#include <functional>
#include <utility>

#include "base/overloaded.h"
#include "node/shard/replica.h"

namespace brigade::node {
namespace {

// Messages of one settle that this node sends to itself and that cause further ones.
constexpr int kPasses = 16;
constexpr std::size_t kClocksAsked = 4;
constexpr const char* kNoAgreedTime = "most members have not told their time yet";

using base::AnyOf;

// A lease of a key has its leader as the giver; others move between the nodes' shares of a limit.
bool is_of_key(const LedgerId& id) {
  return id.key != KeyHash{};
}

// For an injected bug.
void reclaim_at_once(const Replicas& replicas, NodeId node, Instant now) {
  for (const auto& [shard, replica] : replicas) {
    for (const auto& [account, session] : replica->store().sessions()) {
      if (ShardLeader* const leader = session.node == node ? replica->leading() : nullptr) {
        leader->propose(ReclaimSession{.stamp = leader->stamp(now), .account = account}, now);
      }
    }
  }
}

}  // namespace

Node::Node(NodeConfig config, const Codec& codec, base::Prng rng, Instant now)
    : config_(std::move(config)),
      rng_(rng),
      members_(config_, now.slow),
      outbox_(members_, replicas_, rng_),
      context_{config_, members_, replicas_, outbox_, rng_, now.slow},
      sessions_(context_),
      limits_(context_, sessions_),
      quotas_(context_, limits_),
      key_borrower_(config_.boot.low >> 4U, config_.rules.bug),
      reservations_(context_, limits_, key_borrower_),
      slots_(context_, limits_, reservations_, [this] { return config_.guest || leaving(); }),
      regions_(members_),
      advances_(context_, regions_, reservations_),
      decisions_(context_, {.limits = limits_,
                            .keys = key_borrower_,
                            .reservations = reservations_,
                            .slots = slots_,
                            .regions = regions_,
                            .advances = advances_}),
      deputies_(context_, regions_, limits_, decisions_),
      multi_acquires_(limits_, decisions_, reservations_, slots_, outbox_),
      waiters_(context_, {.limits = limits_, .requests = requests_, .clock = agreed_clock_}),
      reporter_(context_, limits_, quotas_),
      priced_(context_, {.limits = limits_,
                         .reporter = reporter_,
                         .reservations = reservations_,
                         .report = std::bind_front(&Node::report, this)}),
      ceilings_(context_, {.limits = limits_, .quotas = quotas_, .reservations = reservations_}),
      replica_host_(context_, replicas_, codec),
      lifecycle_(context_, replica_host_, sessions_, limits_, decisions_, regions_),
      history_(context_, limits_, wall_clock_),
      path_(context_, limits_, requests_,
            {.ceilings = ceilings_, .waiters = waiters_, .prices = priced_, .takes = takes_},
            history_),
      admin_(
          context_, sessions_, limits_, lifecycle_,
          {.load = load_, .history = history_, .acquire = std::bind_front(&Node::acquire, this)}),
      limit_copies_(context_, sessions_, limits_, ceilings_) {}

Node::~Node() = default;

ReplicaConfig Node::replica_config(ShardId shard, raft::ReplicaId self) const {
  return replica_host_.config_of(shard, self);
}

void Node::admin(AdminRequest request, Ticket ticket, Instant now) {
  const auto is_dated = []<class Request>(const Request&) {
    return AnyOf<Request, PutOverride, AddCredit, ReadBackup, RestoreBackup, ListUsage>;
  };
  if (wall_clock_.awaited && std::visit(is_dated, request)) {
    return outbox_.answer(AdminAnswer{
        .ticket = ticket,
        .reply = Refusal::unavailable(std::string(kNoAgreedTime) +
                                      ": ask another node, or this one in a few seconds")});
  }
  admin_.begin(std::move(request), ticket, now);
}

// ---- the data path ----

std::optional<Decision> Node::pause(const PauseRequest& request, Ticket ticket, Instant now) {
  const ServedLimit* const served = limits_.find(request.limit);
  if (const auto refusal = limits_.refusal(served, {.limit = request.limit, .key = request.key})) {
    return Decision{.verdict = *refusal};
  }
  const bucket::LimitSpec& spec = served->config.spec;
  if (!spec.pauses() || request.lasts <= Duration::zero()) {
    return Decision{.verdict = Verdict::kBadRequest};
  }
  if (!spec.per_key && !request.key.empty()) {
    return Decision{.verdict = Verdict::kKeyUnwanted};  // it names a tenant
  }
  Decision decision;
  return decisions_.pause(*served, request, ticket, now, decision) ? std::optional(decision)
                                                                   : std::nullopt;
}

std::optional<SettleReply> Node::settle_reservation(const SettleRequest& request, Ticket ticket,
                                                    Instant now) {
  if (request.report) {
    return decisions_.report(request, ticket, now);
  }
  // A node that has just started cannot tell yet that there is no such slot.
  if (request.id.is_slot() && !limits_.has_seen_slots() &&
      !std::ranges::all_of(sessions_.all(), [&](const SessionClient& one) {
        return sessions_.knows_limits_of(one.shard());
      })) {
    return SettleReply{.verdict = SettleVerdict::kNoWay};
  }
  if (request.id.sequence == 0 || request.id.is_slot()) {
    return slots_.settle(request, ticket, now);
  }
  return reservations_.settle(request, ticket, now);
}

// ---- peers ----

void Node::seen(const MemberInfo& peer, Instant now) {
  if (peer.id == config_.id) {
    return;
  }
  members_.seen(peer, now.slow);
  regions_.heard(peer.id, now.slow);
  if (peer.live) {
    limits_.peers().joined(peer.id, peer.home);
    sessions_.met_peer(now);
  } else {
    limits_.left(peer.id);
    outbox_.leaders().left(peer.id);
  }
  if (peer.state == "left") {
    limits_.peers().forget(peer.id);
    if (config_.rules.bug == Bug::kMissedGuestReclaimed) {
      reclaim_at_once(replicas_, peer.id, now);
    }
  }
}

void Node::forgotten(NodeId peer) {
  members_.forgotten(peer);
  regions_.heard(peer, base::kNever);
  limits_.left(peer);
  limits_.peers().forget(peer);
  outbox_.leaders().left(peer);
}

void Node::heard(NodeId peer, const NodeDigest& digest, Instant now) {
  members_.heard(peer, digest);
  regions_.heard(peer, now.slow);
  if (!members_.is_guest(peer)) {
    for (const LeadReport& lead : digest.leads) {
      note_leader(lead.shard, peer, lead.term, now);
    }
  }
  limits_.heard(peer, digest, now);
}

void Node::loaded(const LoadReport& load, Instant now) {
  load_ = load;
  members_.count_present(replicas_.empty() ? nullptr : &replicas_.begin()->second->store().nodes(),
                         now.slow);
  overload_.observe(load);
  load_.strained = ceilings_.follow_peers();
  load_.server_request_ms =
      std::chrono::duration<double, std::milli>(ceilings_.latency(now)).count();
  load_.pressed = overload_.pressed() || load_.strained;
  limits_.set_pressed(load_.pressed);
  load_.offered_per_s = limits_.offered(now).as_double();
  load_.clock_offset_ms = agreed_clock_.offset_ms(now);
  const std::set<NodeId> voters = replica_host_.fellow_voters();
  std::vector<LoadReport> others;
  for (const auto& [id, peer] : members_.peers()) {
    const NodeDigest* const digest = members_.digest(id);
    if (digest != nullptr && config_.rules.bug != Bug::kSlowNodeLeads &&
        (replicas_.empty() ? digest->replicas > 0 : voters.contains(id))) {
      others.push_back(digest->load);
    }
  }
  lag_.observe(load_, others, now.slow);
  links_.observe(load_, links_to(voters), now.slow);
  replica_host_.set_load(load_);
  outbox_.backpressure().set_base(
      lag_.usual_sync(), members_.spans_regions() ? Duration::zero() : agreed_clock_.round_trip());
}

std::map<NodeId, Duration> Node::links_to(const std::set<NodeId>& voters) {
  std::map<NodeId, Duration> links;
  for (const auto& [id, peer] : members_.peers()) {
    if (peer.live && !peer.guest && !config_.guest && (voters.contains(id) || links_.matters(id)) &&
        config_.rules.bug != Bug::kSlowNodeLeads) {
      links[id] = limits_.peers().distance(id);
    }
  }
  return links;
}

void Node::wall_clock(std::int64_t wall_ms, Instant now) {
  agreed_clock_.read(wall_ms, now);
  ask_clocks(now);
  follow_agreed_time(now);
}

std::vector<NodeId> Node::clock_sources() const {
  const auto& peers = members_.peers();
  const std::set<NodeId> voters = replica_host_.fellow_voters();
  // Nobody may be left to ask after a recovery.
  const auto votes_alone = [](const auto& one) {
    return one.second->core().membership().voters.ids() == std::set{one.second->core().self()};
  };
  if (config_.rules.bug == Bug::kOwnClockTrusted ||
      (!wall_clock_.known() && std::ranges::any_of(replicas_, votes_alone))) {
    return {};
  }
  std::vector<NodeId> sources(voters.begin(), voters.end());
  // Members without replicas are the last choice of those that live.
  for (const bool votes : {true, false}) {
    for (const auto& [id, peer] : peers) {
      const NodeDigest* const digest = members_.digest(id);
      if (peer.live && !voters.contains(id) &&
          (!peer.guest || config_.rules.bug == Bug::kGuestClocksCount) &&
          votes == (digest != nullptr && digest->replicas > 0)) {
        sources.push_back(id);
      }
    }
  }
  std::ranges::stable_partition(sources,
                                [&](NodeId id) { return peers.contains(id) && peers.at(id).live; });
  return sources;
}

void Node::ask_clocks(Instant now) {
  if (now.slow < agreed_clock_.next_round()) {
    return;
  }
  std::vector<NodeId> sources = clock_sources();
  const bool counts_absent =
      !sources.empty() && !config_.guest && config_.rules.bug != Bug::kAbsentClocksIgnored;
  const std::size_t all = std::max(sources.size(), counts_absent ? members_.expected() : 0);
  const bool are_all = agreed_clock_.needs_all() || all <= kClocksAsked;
  sources.resize(std::min(sources.size(), are_all ? all : kClocksAsked));
  const auto counts = [](const auto& one) { return one.second.live && !one.second.guest; };
  const bool cut_off = replicas_.empty() && std::ranges::none_of(members_.peers(), counts);
  AgreedClock::Round round{
      .others = are_all ? all : sources.size(),
      .are_all = are_all,
      .waits = cut_off,
      .follows = config_.guest,
      .shards = config_.rules.bug == Bug::kOwnVotersSuffice ? 1 : config_.shards};
  if (!wall_clock_.known()) {
    round.not_before_ms = replica_host_.logged_wall_ms();
    round.voters = replica_host_.fellow_voters_by_shard();
  }
  const ClockQuery query = agreed_clock_.begin_round(round, now);
  for (const NodeId id : sources) {
    outbox_.send(id, query);
  }
  if (wall_clock_.awaited) {
    follow_agreed_time(now);
  }
}

std::string Node::clock_wait() const {
  if (!wall_clock_.awaited) {
    return {};
  }
  if (config_.guest || agreed_clock_.clocks() == 1) {
    return "waiting for a member that tells the agreed time";
  }
  std::string silent;
  for (const NodeId id : clock_sources()) {
    if (!agreed_clock_.has_answer_of(id)) {
      silent += (silent.empty() ? ", but not " : ", ") + members_.name_of(id);
    }
  }
  return "waiting for the clocks of most members or of all voters: " +
         std::to_string(agreed_clock_.answers()) + " of " + std::to_string(agreed_clock_.clocks()) +
         " have answered" + silent;
}

void Node::follow_agreed_time(Instant now) {
  wall_clock_ = agreed_clock_.time(now);
  decisions_.wall_clock(wall_clock_);
  reservations_.wall_clock(wall_clock_);
  for (auto& [shard, replica] : replicas_) {
    replica->follow_calendar(wall_clock_, now);
    if (ShardLeader* leader = wall_clock_.known() ? replica->leading() : nullptr) {
      leader->expire_overrides(wall_clock_.ms_at(now), now);
    }
  }
}

void Node::on(NodeId from, const ClockQuery& query, Instant now) {
  // The query may be a probe of the link. No node takes a negative time for a reading.
  outbox_.send(from, agreed_clock_.has_reading() ? agreed_clock_.answer(query, now)
                                                 : ClockReply{.asked = query.asked, .own_ms = -1});
}

void Node::on(NodeId from, const ClockReply& reply, Instant now) {
  if (links_.answered(from, TimePoint(reply.asked), now.slow)) {
    return;
  }
  agreed_clock_.on(from, reply, now);
  if (agreed_clock_.time(now).ms_at(now) != wall_clock_.ms_at(now)) {
    follow_agreed_time(now);
  }
}

bool Node::note_leader(ShardId shard, NodeId leader, std::uint64_t term, Instant now) {
  if (!outbox_.leaders().heard(shard, leader, term)) {
    return false;
  }
  sessions_.of(shard).follow_hint(now);
  decisions_.new_leader(shard, now);
  waiters_.new_leader(shard);
  admin_.new_leader(now);
  reporter_.new_leader(now);
  return true;
}

void Node::on(NodeId from, const LeaderHint& hint, Instant now) {
  outbox_.leaders().doubt(hint.shard, from);
  if (!note_leader(hint.shard, hint.leader, hint.term, now) && sessions_.has(hint.shard)) {
    sessions_.of(hint.shard).look_further(now);
  }
}

// ---- messages ----

template <class Message>
void Node::to_leader(NodeId from, ShardId shard, const Message& message, Instant now) {
  const auto found = replicas_.find(shard);
  constexpr bool kDecides = std::is_same_v<Message, DecisionRequest>;
  // A decision may wait for the outcome of an election.
  if (found != replicas_.end() &&
      (found->second->serves() || (kDecides && found->second->may_serve_soon()))) {
    return found->second->on(from, message, now);
  }
  const LeaderHint hint = other_leader(shard);
  const auto elsewhere = [&](auto reply) {
    reply.elsewhere = true;
    reply.leader = hint.leader;
    outbox_.send(from, std::move(reply));
  };
  if constexpr (kDecides) {
    elsewhere(DecisionReply{.ticket = message.ticket});
  } else if constexpr (std::is_same_v<Message, SettlementRequest>) {
    elsewhere(SettlementReply{.ticket = message.ticket});
  } else if constexpr (AnyOf<Message, SlotSettleRequest, SlotRenewRequest, LastMarksRequest>) {
    elsewhere(SlotSettleReply{.ticket = message.ticket});
  } else if constexpr (std::is_same_v<Message, ProposeRequest>) {
    elsewhere(ProposeReply{.ticket = message.ticket});
  } else if constexpr (std::is_same_v<Message, QueueUpdate>) {
    elsewhere(QueueNews{.shard = shard, .process = message.process});
  } else if (from != config_.id) {
    outbox_.send(from, hint);
  }
}

LeaderHint Node::other_leader(ShardId shard) const {
  LeaderHint hint{.shard = shard};
  if (const auto found = replicas_.find(shard); found != replicas_.end()) {
    hint.leader = found->second->leader();
    hint.term = found->second->core().term().value();
  }
  if (!hint.leader || hint.leader == config_.id) {
    hint.leader = outbox_.leaders().leader(shard);
    hint.term = hint.leader ? outbox_.leaders().term(shard) : 0;
  }
  if (hint.leader == config_.id) {
    hint.leader = NodeId();
  }
  return hint;
}

void Node::received(NodeId from, const PeerMessage& message, Instant now) {
  const auto home_of = [&](const LedgerId& id) {
    return ShardMap::home_of(ShardMap::placement(id.limit), id.key, config_.shards);
  };
  const base::Overloaded handle{
      // Whatever is not named below names its shard, and is for that shard's leader.
      [&](const auto& m) { to_leader(from, m.shard, m, now); },
      [&](const DecisionRequests& m) {
        for (const DecisionRequest& one : m.all) {
          to_leader(from, one.shard, one, now);
        }
      },
      [&](const DecisionReplies& m) {
        for (const DecisionReply& one : m.all) {
          if (!advances_.on(from, one, now)) {
            decisions_.on(from, one, now);
          }
        }
      },
      [&](const AdvanceRecall& m) { advances_.on(m, now); },
      [&](const DeputyRequests& m) { deputies_.on(from, m, now); },
      [&](const DeputyReplies& m) { deputies_.on(from, m, now); },
      [&](const SettlementReply& m) { reservations_.on(from, m, now); },
      [&](const ForwardedSettleRequest& m) { reservations_.on(from, m, now); },
      [&](const ForwardedSettleReply& m) { reservations_.on(from, m, now); },
      [&](const SlotSettleReply& m) { slots_.on(from, m, now); },
      [&](const SlotsQuery& m) { slots_.on(from, m, now); },
      [&](const SlotRenewed& m) { slots_.on(m, now); },
      [&](const SlotsEnded& m) { slots_.on(m); },
      [&](const AdaptNotices& m) { reporter_.on(m, now); },
      [&](const OpenSessionReply& m) {
        sessions_.on(m, now);
        quotas_.on(m, now);
      },
      [&](const AnyOf<RenewReply, LeaderHint, ClockQuery, ClockReply> auto& m) {
        on(from, m, now);
      },
      [&](const ConfigHint& m) { m.served ? admin_.serves(from, m) : sessions_.on(from, m, now); },
      [&](const RightsNotice& m) {
        limits_.on(from, m, now);
        quotas_.on(from, m, now);
      },
      [&](const LoadNotice& m) { to_leader(from, home_of(m.report.ledger), m, now); },
      [&](const LeaseRequest& m) {
        is_of_key(m.ledger) ? to_leader(from, home_of(m.ledger), m, now) : on(from, m, now);
      },
      [&](const LeaseReply& m) { on(from, m, now); },
      [&](const LeaseReturn& m) {
        is_of_key(m.ledger) ? to_leader(from, home_of(m.ledger), m, now) : limits_.on(from, m, now);
      },
      [&](const AnyOf<TokensFound, QueueNotice> auto& m) { limits_.on(m, now); },
      [&](const QueueNews& m) { path_.on(from, m, now); },
      [&](const WaitersMoved& m) { waiters_.on(m, now); },
      [&](const ProposeReply& m) {
        outbox_.on(m);
        sessions_.on(from, m, now);
        lifecycle_.on(from, m);
        admin_.on(from, m, now);
      },
      [&](const SurveyRequest& m) { admin_.on(from, m, now); },
      [&](const SurveyReply& m) { admin_.on(from, m); },
      [&](const BackupReply& m) { admin_.on(m); },
      [&](const UsageReply& m) { admin_.on(m); },
      [&](const TransferRequest& m) { admin_.on(from, m, now); },
      [&](const TransferReply& m) { admin_.on(m, now); },
      [&](const ReplicaGone& m) { replica_host_.on(from, m); },
      [&](const SnapshotPart& m) { replica_host_.on(from, m, now); },
      [&](const SnapshotHave& m) { replica_host_.on(from, m, now); }};
  std::visit(handle, message);
}

void Node::adopt(const KeySeed& seed) {
  if (seed.generation > config_.key_seed.generation) {
    config_.key_seed = seed;
    limits_.follow_seed();
    decisions_.follow_seed();
    key_borrower_.doubt_all();
  }
}

void Node::on(NodeId from, const RenewReply& reply, Instant now) {
  if (reply.answers_copies) {
    return limit_copies_.on(reply, now);
  }
  adopt(reply.seed);
  if (!limits_.on(from, reply, now)) {
    return quotas_.on(from, reply, now);
  }
  reporter_.follow(reply, now);
  if (!reply.limits.empty() || reply.all_limits) {
    ceilings_.follow(reply.limits, now);
  }
  if (!reply.limits.empty()) {
    key_borrower_.doubt_all();
  }
  if (reply.removed && !leaving()) {
    lifecycle_.removed();
  }
}

// The leader of the limit's shard also says who has tokens.
void Node::on(NodeId from, const LeaseRequest& request, Instant now) {
  LeaseReply reply = limits_.lend(from, request, now);
  const auto replica = replicas_.find(ShardMap::home_of(request.ledger.limit, config_.shards));
  if (replica != replicas_.end() && replica->second->serves()) {
    replica->second->leading()->add_lender_hints(from, request, reply, now);
  }
  outbox_.send(from, std::move(reply));
}

void Node::on(NodeId from, const LeaseReply& reply, Instant now) {
  if (is_of_key(reply.ledger)) {
    return key_borrower_.on(from, reply, now);
  }
  admin_.on(from, reply, now);
  limits_.on(from, reply, now);
}

// ---- turns ----

void Node::share_memory(Instant now) {
  MemoryBudget& memory = replica_host_.memory();
  if (!memory.is_due(now.slow)) {
    return;
  }
  MemoryUse use;
  for (const auto& [shard, replica] : replicas_) {
    use.add(replica->store());
    if (const ShardLeader* leader = replica->leading()) {
      leader->add_memory_use(use);
    }
  }
  memory.measured(use, now.slow);
  for (const auto& [shard, replica] : replicas_) {
    if (replica->serves()) {
      replica->leading()->free_memory(now);
    }
  }
}

void Node::run_replicas(Instant now, Actions& out) {
  for (auto& [shard, replica] : replicas_) {
    if (replica->rests(now)) {
      continue;
    }
    replica->follow_calendar(wall_clock_, now);
    replica->settle(now, out);
    adopt(replica->store().meta().seed);
    if (replica->serves()) {
      note_leader(shard, config_.id, replica->core().term().value(), now);
    } else if (replica->leader() && replica->leader() != config_.id) {
      note_leader(shard, replica->leader(), replica->core().term().value(), now);
    }
  }
}

void Node::settle(Instant now, Actions& out) {
  ask_clocks(now);
  for (const NodeId peer : links_.probe(now.slow)) {
    outbox_.send(peer, ClockQuery{.asked = now.slow.time_since_epoch()});
  }
  lifecycle_.run(now);
  sessions_.run(now, [&](ShardId shard) { return limits_.demands(shard, now); });
  quotas_.run(now);
  path_.run(now);
  reporter_.run(now);
  limits_.run(now, out);
  decisions_.run_keys(now);  // leases go back before the requests that need their tokens
  decisions_.run(now);
  advances_.run(now);
  deputies_.run(now);
  multi_acquires_.run(now);
  reservations_.run(now);
  slots_.run(now);
  admin_.run(now);
  limit_copies_.run(now);
  lifecycle_.run_placement(now);
  share_memory(now);
  replica_host_.flush(out);
  std::vector<Send> outward;
  for (int pass = 0; pass < kPasses; ++pass) {
    run_replicas(now, out);
    for (Send& send : std::exchange(out.sends, {})) {
      outbox_.send(send.to, std::move(send.message), send.expires);
    }
    std::vector<Send> mine;
    for (Send& send : outbox_.take_sends()) {
      (send.to == config_.id ? mine : outward).push_back(std::move(send));
    }
    if (mine.empty()) {
      break;
    }
    for (const Send& send : mine) {
      if (now.fast < send.expires) {
        received(config_.id, send.message, now);
      }
    }
    limits_.run(now, out);
  }
  limits_.end_turn(now, out);
  flush(std::move(outward), now, out);
}

void Node::flush(std::vector<Send> outward, Instant now, Actions& out) {
  std::move(outward.begin(), outward.end(), std::back_inserter(out.sends));
  outbox_.flush(out);
  path_.finish(out.answers, now);
  outbox_.flush_queued(out);
  deputies_.collect(out.answers, now);
  std::ranges::move(outbox_.take_sends(), std::back_inserter(out.sends));
  admin_.collect_peeks(out.answers);
  for (const NodeId removed : admin_.take_removed()) {
    out.removed.push_back(removed);
  }
}

TimePoint Node::turn_due(Instant now) const {
  return !outbox_.empty() || limits_.any_awake() ? now.slow : next_deadline(now);
}

TimePoint Node::next_deadline(Instant now) const {
  return std::min(
      {replica_host_.next_deadline(lifecycle_.phase(), now), key_borrower_.next_deadline(),
       sessions_.next_deadline(), quotas_.next_deadline(), limits_.next_deadline(),
       decisions_.next_deadline(), reservations_.next_deadline(), slots_.next_deadline(),
       multi_acquires_.next_deadline(now), admin_.next_deadline(now), reporter_.next_deadline(),
       advances_.next_deadline(), deputies_.next_deadline(), lifecycle_.next_deadline(),
       waiters_.next_deadline(), agreed_clock_.next_round(), links_.next_deadline()});
}

// ---- state ----

bool Node::ready(Instant now) const {
  return !draining() && not_ready_because(now).empty();
}

std::string Node::not_ready_because(Instant now) const {
  if (removed()) {
    return "removed from the cluster for good";
  }
  const std::string missing = sessions_.not_ready_because(now);
  if (wall_clock_.awaited) {
    return missing.empty() ? clock_wait() : missing + "; " + clock_wait();
  }
  return missing.empty() && draining() ? "draining" : missing;
}

std::vector<SlotsStatus> Node::slots(Instant) const {
  return slots_of(replicas_);
}

ClusterVersion Node::version() const {
  ClusterVersion version = MetaRecord().version;
  for (const auto& [shard, replica] : replicas_) {
    version = std::max(version, replica->store().meta().version);
  }
  return version;
}

NodeDigest Node::digest(Instant now) {
  NodeDigest digest{.load = load_, .draining = draining(), .leaving = leaving()};
  for (const auto& [shard, replica] : replicas_) {
    if (replica->serves()) {
      digest.leads.push_back({.shard = shard, .term = replica->core().term().value()});
    }
  }
  digest.replicas = static_cast<std::uint32_t>(replicas_.size());
  digest.leading = static_cast<std::uint32_t>(digest.leads.size());
  for (const SessionClient& session : sessions_.all()) {
    digest.configs.push_back(session.config_known());
  }
  digest.free = limits_.free(now);
  digest.stopping = lifecycle_.phase().stopping;
  digest.late_peers = links_.late_peers();
  return digest;
}

void Node::check_invariants() const {
  for (const auto& [shard, replica] : replicas_) {
    replica->check_invariants();
  }
  sessions_.check_invariants();
  limits_.check_invariants();
  requests_.check_invariants();
  quotas_.check_invariants();
  key_borrower_.check_invariants();
}

}  // namespace brigade::node
