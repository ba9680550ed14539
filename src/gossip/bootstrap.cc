#include "gossip/bootstrap.h"

#include <algorithm>

#include "base/check.h"

namespace brigade::gossip {
namespace {

// Strangers that may speak to us before there is a cluster.
constexpr std::size_t kPeersMax = 256;
constexpr std::size_t kAskedInTurn = 5;
// A seed that was silent for so long while others answered no longer speaks for its cluster.
constexpr Duration kSightingLasts = base::seconds(5);

bool includes(const InitialCluster& initial_cluster, NodeId id) {
  return std::any_of(initial_cluster.founders.begin(), initial_cluster.founders.end(),
                     [id](const Founder& founder) { return founder.id == id; });
}

}  // namespace

Bootstrap::Bootstrap(BootstrapConfig config, BootstrapRecord record, base::Prng rng, TimePoint now)
    : config_(std::move(config)), record_(std::move(record)), rng_(rng), ask_at_(now) {
  BRIGADE_CHECK(config_.expect == 0 || std::size_t{2} * config_.expect > config_.seeds.size());
  use_seeds(config_.seeds);
  highest_round_ = record_.promised.round;
}

void Bootstrap::use_seeds(std::vector<std::string> seeds) {
  config_.seeds = std::move(seeds);
  std::sort(config_.seeds.begin(), config_.seeds.end());
  config_.seeds.erase(std::unique(config_.seeds.begin(), config_.seeds.end()), config_.seeds.end());
  founder_ = !config_.guest && config_.seeds.size() >= config_.seeds_min &&
             (config_.seeds.empty() || may_found(config_.self.address));
}

// ---- inputs ----

void Bootstrap::step(const BootstrapInput& input, TimePoint now, BootstrapActions& out) {
  if (const auto* received = std::get_if<BootstrapReceived>(&input)) {
    const BootstrapMessage& message = received->message;
    if (well_formed(message) && message.from.id != config_.self.id && meet(message, out)) {
      std::visit([&](const auto& body) { on(message.from, body, now, out); }, message.body);
    }
  } else if (const auto* persisted = std::get_if<BootstrapPersisted>(&input)) {
    while (!pending_.empty() && pending_.begin()->first <= persisted->sequence) {
      const Pending pending = pending_.begin()->second;
      pending_.erase(pending_.begin());
      durable(pending, out);
    }
  } else if (const auto* changed = std::get_if<SeedsChanged>(&input)) {
    use_seeds(changed->seeds);
    ask_at_ = now;
  }
  time_passes(now, out);
}

TimePoint Bootstrap::next_deadline() const {
  TimePoint next = ask_at_;
  if (member()) {
    return next;
  }
  if (!sightings_.empty()) {
    return std::min(next, survey_ends_);
  }
  return std::min(next, round_ ? round_->deadline : founder_ ? propose_at_ : base::kNever);
}

void Bootstrap::time_passes(TimePoint now, BootstrapActions& out) {
  if (member()) {
    // A restart: what is durable is told again, to this process for the first time.
    if (!told_ && pending_.empty() && record_.founded) {
      told_ = true;
      out.emplace_back(ClusterFounded{*record_.founded});
    }
    // One that only joined still needs somebody to learn the initial cluster from.
    if (told_ || record_.founded) {
      ask_at_ = base::kNever;
    } else if (now >= ask_at_) {
      ask(out);
      ask_at_ = now + config_.ask_interval;
    }
    return;
  }
  if (now >= ask_at_) {
    ask(out);
    repeat_round(out);
    ask_at_ = now + config_.ask_interval;
  }
  if (!sightings_.empty()) {
    consider_joining(now, out);
    return;
  }
  if (round_ && now >= round_->deadline) {
    out.emplace_back(base::TraceEvent{"founding-round-lost", round_->ballot.round});
    ++lost_rounds_;
    round_.reset();
    propose_at_ = now + back_off();
  }
  consider_proposing(now, out);
}

// Remembers who spoke; false when the message must not be looked at.
bool Bootstrap::meet(const BootstrapMessage& message, BootstrapActions& out) {
  const Founder& from = message.from;
  const bool refusal = std::holds_alternative<BootstrapRefusal>(message.body);
  if (message.cluster_name != config_.cluster_name) {
    if (!refusal) {
      send(from.address, BootstrapRefusal{BootstrapObstacle::kOtherClusterName}, out);
    }
    if (is_seed(from.address)) {
      refuse(BootstrapObstacle::kOtherClusterName, from.address, out);
    }
    return false;
  }
  if (from.name == config_.self.name && !member()) {
    if (!refusal) {
      send(from.address, BootstrapRefusal{BootstrapObstacle::kNameTaken}, out);
    }
    if (is_seed(from.address)) {
      refuse(BootstrapObstacle::kNameTaken, from.address, out);
    }
    return false;
  }
  // Founders take a seed that answers for one of them.
  if (config_.guest && !told_ && !refusal && !std::holds_alternative<IdentityReply>(message.body)) {
    return false;
  }
  if (is_seed(from.address) || peers_.contains(from.address) || peers_.size() < kPeersMax) {
    peers_[from.address].founder = from;
  }
  return true;
}

void Bootstrap::on(const Founder& from, const IdentityRequest&, TimePoint, BootstrapActions& out) {
  send(from.address, who_i_am(), out);
}

void Bootstrap::on(const Founder& from, const IdentityReply& answer, TimePoint now,
                   BootstrapActions& out) {
  const auto peer = peers_.find(from.address);
  if (peer != peers_.end()) {
    peer->second.votes = answer.stage != BootstrapStage::kInitialised;
    peer->second.stage = answer.stage;
  }
  if (answer.stage != BootstrapStage::kInitialised) {
    return;
  }
  if (member()) {
    if (!told_ && record_.joined == answer.cluster) {
      join_address_ = from.address;
      join(answer.cluster, from.address, out);
    }
    return;
  }
  // A chosen initial cluster has our vote, if we are in it: nobody else's word is needed.
  if (record_.accepted && record_.accepted->initial_cluster.cluster == answer.cluster) {
    decide(record_.accepted->initial_cluster, out);
  } else if (answer.initial_cluster && includes(*answer.initial_cluster, config_.self.id)) {
    out.emplace_back(base::TraceEvent{"founding-strange-charter"});
  } else if (!is_seed(from.address)) {
    return;
  } else if (record_.accepted && !includes(record_.accepted->initial_cluster, from.id)) {
    refuse(BootstrapObstacle::kVotedElsewhere, from.address, out);
  } else {
    // If we voted for an initial cluster with this seed in it, that one was not chosen and never
    // will be: it needs the vote of a node that is a member of another cluster.
    sighted(from.address, answer.cluster, now, out);
  }
}

// ---- joining ----

void Bootstrap::sighted(const std::string& seed, ClusterId cluster, TimePoint now,
                        BootstrapActions& out) {
  if (sightings_.empty()) {
    round_.reset();
    survey_ends_ = now + config_.survey;
    for (const std::string& other : unheard()) {
      send(other, IdentityRequest{}, out);
    }
  }
  sightings_[seed] = {.cluster = cluster, .at = now};
  std::erase_if(sightings_, [&](const auto& one) { return now - one.second.at > kSightingLasts; });
}

// Of the first kFoundersMax seeds.
std::vector<std::string> Bootstrap::unheard() const {
  std::vector<std::string> silent;
  for (const std::string& seed : config_.seeds) {
    const auto peer = peers_.find(seed);
    if (may_found(seed) && seed != config_.self.address &&
        (peer == peers_.end() || !peer->second.stage)) {
      silent.push_back(seed);
    }
  }
  return silent;
}

void Bootstrap::consider_joining(TimePoint now, BootstrapActions& out) {
  if (now >= survey_ends_ || unheard().empty()) {
    survey_ends_ = base::kNever;
  }
  const auto& [address, first] = *sightings_.begin();
  for (const auto& [other, sighting] : sightings_) {
    if (sighting.cluster != first.cluster) {
      refuse(BootstrapObstacle::kDifferentClusters, other, out);
      return;
    }
  }
  if (survey_ends_ == base::kNever) {
    join(first.cluster, address, out);
  }
}

void Bootstrap::on(const Founder& from, const BootstrapRefusal& refusal, TimePoint,
                   BootstrapActions& out) {
  if (!member() && is_seed(from.address)) {
    refuse(refusal.reason, from.address, out);
  }
}

// ---- this node ----

bool Bootstrap::member() const {
  return record_.founded.has_value() || record_.joined != ClusterId();
}

IdentityReply Bootstrap::who_i_am() const {
  // Only what is durable is said: a decision that is being written may still be lost.
  if (member() && pending_.empty()) {
    return record_.founded ? IdentityReply{.stage = BootstrapStage::kInitialised,
                                           .cluster = record_.founded->cluster,
                                           .initial_cluster = record_.founded}
                           : IdentityReply{.stage = BootstrapStage::kInitialised,
                                           .cluster = record_.joined,
                                           .initial_cluster = std::nullopt};
  }
  return {.stage = founder_ ? BootstrapStage::kFounder : BootstrapStage::kJoining,
          .cluster = {},
          .initial_cluster = std::nullopt};
}

void Bootstrap::decide(const InitialCluster& initial_cluster, BootstrapActions& out) {
  round_.reset();
  record_.founded = initial_cluster;
  std::vector<SendBootstrap> then;
  for (const Founder& founder : initial_cluster.founders) {
    if (founder.id != config_.self.id) {
      then.push_back(to(founder.address, IdentityReply{.stage = BootstrapStage::kInitialised,
                                                       .cluster = initial_cluster.cluster,
                                                       .initial_cluster = initial_cluster}));
    }
  }
  persist(Pending::kDecision, std::move(then), out);
}

void Bootstrap::join(ClusterId cluster, const std::string& address, BootstrapActions& out) {
  round_.reset();
  record_.joined = cluster;
  join_address_ = address;
  persist(Pending::kDecision, {}, out);
}

void Bootstrap::refuse(BootstrapObstacle reason, const std::string& address,
                       BootstrapActions& out) {
  if (refusals_told_.emplace(address, reason).second) {
    out.emplace_back(BootstrapRefused{.reason = reason, .address = address});
  }
}

void Bootstrap::persist(Pending pending, std::vector<SendBootstrap> then, BootstrapActions& out) {
  if (config_.bug == BootstrapBug::kSpeaksBeforeDurable) {
    for (SendBootstrap& message : then) {
      out.emplace_back(std::move(message));
    }
    then.clear();
  }
  pending_.emplace(next_sequence_, pending);
  out.emplace_back(
      PersistBootstrap{.sequence = next_sequence_++, .record = record_, .then = std::move(then)});
}

void Bootstrap::durable(Pending pending, BootstrapActions& out) {
  switch (pending) {
    case Pending::kVote:
      return;
    case Pending::kOwnPromise:
      if (round_ && !round_->proposing && round_->ballot == record_.promised) {
        promised_by(config_.self, record_.accepted, out);
      }
      return;
    case Pending::kOwnVote:
      if (round_ && round_->proposing && record_.accepted &&
          record_.accepted->ballot == round_->ballot) {
        voted_by(config_.self.id, out);
      }
      return;
    case Pending::kDecision:
      if (!told_) {
        told_ = true;
        if (record_.founded) {
          out.emplace_back(ClusterFounded{*record_.founded});
        } else {
          out.emplace_back(JoinCluster{.cluster = record_.joined, .address = join_address_});
        }
      }
      return;
  }
}

// ---- others ----

bool Bootstrap::is_seed(const std::string& address) const {
  return std::binary_search(config_.seeds.begin(), config_.seeds.end(), address);
}

bool Bootstrap::may_found(const std::string& address) const {
  const auto end = config_.seeds.begin() +
                   static_cast<std::ptrdiff_t>(std::min(config_.seeds.size(), kFoundersMax));
  return std::binary_search(config_.seeds.begin(), end, address);
}

SendBootstrap Bootstrap::to(const std::string& address,
                            decltype(BootstrapMessage::body) body) const {
  return {.address = address,
          .message = {
              .from = config_.self, .cluster_name = config_.cluster_name, .body = std::move(body)}};
}

void Bootstrap::send(const std::string& address, decltype(BootstrapMessage::body) body,
                     BootstrapActions& out) const {
  out.emplace_back(to(address, std::move(body)));
}

// A founder asks all founders each time. Who else is asked, or asks, has its turn: a hundred nodes
// that wait would keep those few from founding anything.
void Bootstrap::ask(BootstrapActions& out) {
  const std::size_t always = founder_ ? std::min(config_.seeds.size(), kFoundersMax) : 0;
  const std::size_t others = config_.seeds.size() - always;
  for (std::size_t i = 0; i < always + std::min(others, kAskedInTurn); ++i) {
    const std::string& seed = config_.seeds[i < always ? i : always + asked_in_turn_++ % others];
    if (seed != config_.self.address) {
      send(seed, IdentityRequest{}, out);
    }
  }
  // In a long list their turn would come after kSightingLasts.
  if (!member() && others > kAskedInTurn) {
    for (const auto& [seed, sighting] : sightings_) {
      send(seed, IdentityRequest{}, out);
    }
  }
}

std::vector<std::string> Bootstrap::unanswered() const {
  std::vector<std::string> missing;
  for (const std::string& seed : config_.seeds) {
    const auto peer = peers_.find(seed);
    if (may_found(seed) && seed != config_.self.address &&
        (peer == peers_.end() || !peer->second.votes)) {
      missing.push_back(seed);
    }
  }
  return missing;
}

std::vector<Founder> Bootstrap::founders() const {
  std::map<NodeId, Founder> distinct;
  distinct.emplace(config_.self.id, config_.self);
  for (const auto& [address, peer] : peers_) {
    if (peer.votes && may_found(address)) {
      distinct.emplace(peer.founder.id, peer.founder);
    }
  }
  std::vector<Founder> all;
  all.reserve(distinct.size());
  for (auto& [id, founder] : distinct) {
    all.push_back(std::move(founder));
  }
  return all;
}

std::size_t Bootstrap::wanted() const {
  const std::size_t all = std::clamp<std::size_t>(config_.seeds.size(), 1, kFoundersMax);
  return config_.expect == 0 ? all : std::min<std::size_t>(all, config_.expect);
}

BootstrapProgress Bootstrap::progress() const {
  BootstrapProgress progress{.founder = founder_,
                             .present = {},
                             .wanted = wanted(),
                             .unanswered = unanswered(),
                             .undecided = {},
                             .clusters = {}};
  for (const auto& [address, peer] : peers_) {
    if (peer.stage && may_found(address)) {
      progress.present.push_back({.seed = peer.founder, .stage = *peer.stage});
    }
  }
  if (member()) {
    progress.phase =
        told_ ? BootstrapProgress::Phase::kDone : BootstrapProgress::Phase::kPersisting;
    progress.unanswered.clear();
  } else if (!sightings_.empty()) {
    for (const auto& [seed, sighting] : sightings_) {
      progress.clusters[sighting.cluster].push_back(seed);
    }
  } else if (round_) {
    progress.phase = round_->proposing ? BootstrapProgress::Phase::kProposing
                                       : BootstrapProgress::Phase::kPreparing;
    for (const auto& [id, founder] : round_->needed) {
      if (!round_->answered.contains(id)) {
        progress.undecided.push_back(founder);
      }
    }
  } else if (propose_at_ != base::kNever) {
    progress.phase = BootstrapProgress::Phase::kListening;
  }
  return progress;
}

void Bootstrap::check_invariants() const {
  BRIGADE_CHECK(!record_.founded || includes(*record_.founded, config_.self.id));
  BRIGADE_CHECK(!record_.founded || record_.joined == ClusterId());
  BRIGADE_CHECK(!round_ || !member());
  if (config_.bug == BootstrapBug::kNone) {
    BRIGADE_CHECK(!record_.accepted || record_.accepted->ballot <= record_.promised);
    BRIGADE_CHECK(!round_ || record_.promised == round_->ballot);
  }
}

}  // namespace brigade::gossip
