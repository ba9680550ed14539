// The ballot: proposer and acceptor.
#include <algorithm>

#include "gossip/bootstrap.h"

namespace brigade::gossip {
namespace {

constexpr std::uint32_t kDoublings = 8;

}  // namespace

// ---- acceptor ----

void Bootstrap::on(const Founder& from, const Prepare& prepare, TimePoint now,
                   BootstrapActions& out) {
  highest_round_ = std::max(highest_round_, prepare.ballot.round);
  if (member() || !sightings_.empty()) {
    send(from.address, who_i_am(), out);
    return;
  }
  if (prepare.ballot < record_.promised && config_.bug != BootstrapBug::kPromisesTwice) {
    send(from.address, BallotRejected{record_.promised}, out);
    return;
  }
  // A write for each copy would pile up on a slow disk, ahead of the next step.
  if (prepare.ballot == record_.promised && !pending_.empty()) {
    return yield(now);
  }
  record_.promised = prepare.ballot;
  yield(now);
  persist(Pending::kVote,
          {to(from.address, Promise{.ballot = prepare.ballot, .accepted = record_.accepted})}, out);
}

void Bootstrap::on(const Founder& from, const Accept& accept, TimePoint now,
                   BootstrapActions& out) {
  const Ballot& ballot = accept.vote.ballot;
  highest_round_ = std::max(highest_round_, ballot.round);
  if (member() || !sightings_.empty()) {
    send(from.address, who_i_am(), out);
    return;
  }
  if (ballot < record_.promised && config_.bug != BootstrapBug::kPromisesTwice) {
    send(from.address, BallotRejected{record_.promised}, out);
    return;
  }
  const auto& founders = accept.vote.initial_cluster.founders;
  if (std::none_of(founders.begin(), founders.end(),
                   [&](const Founder& one) { return one.id == config_.self.id; })) {
    return;
  }
  if (record_.accepted && record_.accepted->ballot == ballot && !pending_.empty()) {
    return yield(now);
  }
  record_.promised = ballot;
  record_.accepted = accept.vote;
  yield(now);
  persist(Pending::kVote, {to(from.address, Accepted{ballot})}, out);
}

// Somebody else's ballot is under way: ours gives way for as long as it may take.
void Bootstrap::yield(TimePoint now) {
  lost_rounds_ += round_ ? 1 : 0;
  round_.reset();
  propose_at_ = now + back_off();
}

// ---- proposer ----

Duration Bootstrap::back_off() {
  const auto all = founders();
  const auto self = std::find_if(all.begin(), all.end(), [this](const Founder& founder) {
    return founder.id == config_.self.id;
  });
  const auto rank = std::min<std::ptrdiff_t>(self - all.begin(), 8);
  const Duration base = config_.patience * (1 + rank);
  const Duration stretched = base * (1 << std::min(lost_rounds_, kDoublings));
  return stretched + rng_.between(Duration::zero(), config_.patience);
}

void Bootstrap::consider_proposing(TimePoint now, BootstrapActions& out) {
  if (!founder_ || round_) {
    return;
  }
  const auto all = founders();
  if (all.size() < wanted()) {
    propose_at_ = base::kNever;
    if (unanswered().empty()) {
      refuse(BootstrapObstacle::kTooFewFounders, config_.self.address, out);
    }
    return;
  }
  if (propose_at_ == base::kNever) {
    // The founder with the lowest id begins; the others only if it does not.
    const auto self = std::find_if(all.begin(), all.end(), [this](const Founder& founder) {
      return founder.id == config_.self.id;
    });
    propose_at_ = now + config_.patience * (self - all.begin());
  }
  if (now >= propose_at_) {
    propose(now, out);
  }
}

void Bootstrap::propose(TimePoint now, BootstrapActions& out) {
  Round round{.ballot = {.round = std::max(highest_round_, record_.promised.round) + 1,
                         .proposer = config_.self.id},
              .initial_cluster = {.cluster = {rng_.next(), rng_.next()},
                                  .cluster_name = config_.cluster_name,
                                  .founders = founders(),
                                  .settings = config_.settings},
              .deadline = now + 2 * back_off()};
  for (const Founder& founder : round.initial_cluster.founders) {
    round.needed.emplace(founder.id, founder);
  }
  highest_round_ = round.ballot.round;
  record_.promised = round.ballot;
  std::vector<SendBootstrap> then;
  for (const auto& [id, founder] : round.needed) {
    if (id != config_.self.id) {
      then.push_back(to(founder.address, Prepare{round.ballot}));
    }
  }
  round_ = std::move(round);
  persist(Pending::kOwnPromise, std::move(then), out);
}

// Messages may be lost: whoever has not answered is asked again.
void Bootstrap::repeat_round(BootstrapActions& out) const {
  if (!round_ || !round_->answered.contains(config_.self.id)) {
    return;
  }
  for (const auto& [id, founder] : round_->needed) {
    if (!round_->answered.contains(id)) {
      if (round_->proposing) {
        send(founder.address,
             Accept{{.ballot = round_->ballot, .initial_cluster = round_->initial_cluster}}, out);
      } else {
        send(founder.address, Prepare{round_->ballot}, out);
      }
    }
  }
}

void Bootstrap::on(const Founder& from, const Promise& promise, TimePoint, BootstrapActions& out) {
  if (round_ && !round_->proposing && promise.ballot == round_->ballot &&
      round_->needed.contains(from.id)) {
    promised_by(from, promise.accepted, out);
  }
}

void Bootstrap::promised_by(const Founder& from, const std::optional<Vote>& accepted,
                            BootstrapActions& out) {
  Round& round = *round_;
  round.answered.insert(from.id);
  if (accepted && (!round.highest || round.highest->ballot < accepted->ballot) &&
      config_.bug != BootstrapBug::kIgnoresAccepted) {
    round.highest = accepted;
    // Whoever founds what may have been chosen already must promise as well.
    for (const Founder& founder : accepted->initial_cluster.founders) {
      if (round.needed.emplace(founder.id, founder).second) {
        send(founder.address, Prepare{round.ballot}, out);
      }
    }
  }
  const bool majority = config_.bug == BootstrapBug::kMajorityIsEnough &&
                        2 * round.answered.size() > round.needed.size();
  if (round.answered.size() == round.needed.size() || majority) {
    begin_phase_two(out);
  }
}

void Bootstrap::begin_phase_two(BootstrapActions& out) {
  Round& round = *round_;
  if (round.highest) {
    round.initial_cluster = round.highest->initial_cluster;
  }
  round.proposing = true;
  round.answered.clear();
  round.needed.clear();
  for (const Founder& founder : round.initial_cluster.founders) {
    round.needed.emplace(founder.id, founder);
  }
  if (!round.needed.contains(config_.self.id)) {
    propose_at_ = round.deadline;  // others' cluster: theirs to finish
    round_.reset();
    return;
  }
  record_.accepted = Vote{.ballot = round.ballot, .initial_cluster = round.initial_cluster};
  std::vector<SendBootstrap> then;
  for (const auto& [id, founder] : round.needed) {
    if (id != config_.self.id) {
      then.push_back(to(founder.address, Accept{*record_.accepted}));
    }
  }
  persist(Pending::kOwnVote, std::move(then), out);
}

void Bootstrap::on(const Founder& from, const Accepted& accepted, TimePoint,
                   BootstrapActions& out) {
  if (round_ && round_->proposing && accepted.ballot == round_->ballot &&
      round_->needed.contains(from.id)) {
    voted_by(from.id, out);
  }
}

void Bootstrap::voted_by(NodeId from, BootstrapActions& out) {
  Round& round = *round_;
  round.answered.insert(from);
  const bool majority = config_.bug == BootstrapBug::kMajorityIsEnough &&
                        2 * round.answered.size() > round.needed.size();
  if (round.answered.size() == round.needed.size() || majority) {
    const InitialCluster initial_cluster = round.initial_cluster;
    decide(initial_cluster, out);
  }
}

void Bootstrap::on(const Founder&, const BallotRejected& outbid, TimePoint now, BootstrapActions&) {
  highest_round_ = std::max(highest_round_, outbid.promised.round);
  if (round_ && round_->ballot < outbid.promised) {
    yield(now);
  }
}

}  // namespace brigade::gossip
