#include "node/lease/token_borrower.h"

#include <algorithm>
#include <utility>

#include "base/coverage.h"
#include "node/types/injected_bugs.h"

namespace brigade::node {
namespace {

// Rounds in a row that bring little before requests stop waiting for loans.
constexpr int kTries = 3;
// After so many of them, a node that believes the limit to have tokens collects.
constexpr int kLeanRounds = 2;  // Ordinary rounds can miss the tokens of a full limit.
// A higher class goes on while peers say that they have tokens: they may be about to shrink (L19).
constexpr int kTriesOfHigherClass = 12;
// After the leader has said that nobody has tokens: doubled each time.
constexpr base::Duration kDryMin = base::milliseconds(5);
constexpr base::Duration kDryMax = base::milliseconds(160);
// Otherwise: until peers may have minted what is wanted.
constexpr base::Duration kPauseMin = base::milliseconds(2);
constexpr base::Duration kPauseMax = base::milliseconds(10);
// How long a jump of the load makes what peers said of theirs doubtful.
constexpr base::Duration kDoubtful = base::milliseconds(20);
constexpr base::Duration kLongestLease = 10 * bucket::kLeaseLasts;
// A node that did not ask for so long begins anew.
constexpr base::Duration kLongAgo = base::milliseconds(250);
// Longer than any session, so that could_not_ask() has no use for an older timeout.
constexpr base::Duration kSilenceKept = base::seconds(60);

bool is_little(Tokens got, Tokens want) {
  return got <= Tokens{} || got < want.scaled(1, 4);
}

int ring_of(NodeId peer, const PeerTable& peers, TimePoint now) {
  return peers.candidate(peer, now).value_or(bucket::Candidate{}).ring();
}

int most_tries(bucket::Reserves reserves) {
  return reserves.own < reserves.largest ? kTriesOfHigherClass : kTries;
}

}  // namespace

TokenBorrower::TokenBorrower(LedgerId ledger, std::uint64_t first_request, Bug bug)
    : ledger_(std::move(ledger)), next_request_(first_request), bug_(bug) {}

void TokenBorrower::heard(NodeId peer, const bucket::BucketState& state, base::Duration age,
                          TimePoint now) {
  const auto [known, fresh] = known_.try_emplace(peer, Known{.state = state, .at = now - age});
  if (!fresh && now - age >= known->second.at) {
    known->second = {.state = state, .at = now - age};
  }
}

void TokenBorrower::forget(NodeId peer) {
  const auto has_share = [](const auto& one) { return one.second.state.most > Tokens{}; };
  if (const auto gone = known_.extract(peer); gone && gone.mapped().state.most > Tokens{}) {
    lost_lenders_ = std::ranges::none_of(known_, has_share);
  }
}

bool TokenBorrower::could_not_ask(base::Duration lately, TimePoint now) const {
  // A request's wait may end just before that of the round which it began.
  const bool is_overdue = awaited_ > 0 && now + kBorrowTimeout / 2 >= answers_by_;
  return lost_lenders_ || is_overdue ||
         std::ranges::any_of(silent_, [&](const auto& one) { return now < one.second + lately; });
}

bool TokenBorrower::hopeful(Tokens lacks, Rate demand, TimePoint now) const {
  return awaited_ > 0 || collection_.active() || now >= next_round_ ||
         demand > demand_.scaled(2, 1) ||
         (!dry_ && tries_ < most_tries(reserves_) && promised(lacks, next_round_));
}

bool TokenBorrower::promised(Tokens amount, TimePoint now) const {
  Tokens all;
  for (const auto& [id, known] : known_) {
    all += bucket::expected_level(known.state, now - known.at, false, reserves_);
  }
  return known_.empty() || all >= std::max(amount, Tokens::micro(1));
}

Tokens TokenBorrower::below_reserves(bucket::Permille reserve, Tokens least) const {
  Tokens all;
  for (const auto& [id, known] : known_) {
    const bucket::BucketState& peer = known.state;
    const Tokens kept = std::max(least, peer.most.scaled(reserve, 1000));
    // A bucket that is no larger than what it keeps refills for nobody else.
    const Tokens lacks = kept >= peer.most ? peer.most : std::max(Tokens{}, kept - peer.level);
    all = std::min(Tokens::micro(Tokens::kMaxMicro), all + lacks);
  }
  return all;
}

bool TokenBorrower::knows_fuller(Tokens level, Tokens size) const {
  return size > Tokens{} && std::ranges::any_of(known_, [&](const auto& one) {
           return one.second.state.level >
                  one.second.state.most.scaled(level.micro(), size.micro());
         });
}

bool TokenBorrower::knows_lender(const PeerTable& peers, base::Duration lately,
                                 TimePoint now) const {
  return std::ranges::any_of(known_, [&](const auto& one) {
    const auto& [state, at] = one.second;
    return state.most > Tokens{} && now < at + lately && peers.candidate(one.first, now);
  });
}

// ---- asking ----

std::vector<bucket::Candidate> TokenBorrower::candidates(const PeerTable& peers,
                                                         TimePoint now) const {
  std::vector<bucket::Candidate> list;
  const bool moved = now < load_moved_ + kDoubtful;
  for (const auto& [id, known] : known_) {
    if (auto one = peers.candidate(id, now)) {
      one->expected = bucket::expected_level(known.state, now - known.at, moved, reserves_);
      list.push_back(*one);
    }
  }
  return list;
}

void TokenBorrower::begin(const Needs& needs, Tokens want, TimePoint now) {
  const bool moved = needs.own.demand > demand_.scaled(2, 1) || now > next_round_ + kLongAgo;
  load_moved_ = moved ? now : load_moved_;
  lean_ = collection_.active() || now > next_round_ + kLongAgo ? 0 : lean_;
  // What is answered so late is over when it comes.
  while (!open_.empty() && open_.begin()->second.sent.slow + kLongestLease < now) {
    open_.erase(open_.begin());
  }
  ++round_;
  answers_by_ = now;
  want_ = want;
  got_ = Tokens{};
  first_ = needs.first;
  unit_ = needs.unit;
  reserves_ = {.own = needs.reserve, .largest = needs.largest_reserve};
  demand_ = std::max(needs.own.demand, needs.own.rate.scaled(1, 100));
  dry_ = dry_ && collection_.active() && collection_.crowded(now);
}

void TokenBorrower::ask(const bucket::LenderChoice& choice, const Needs& needs,
                        bucket::HeldLeases& held, const PeerTable& peers, Instant now,
                        std::vector<Send>& sends) {
  answers_by_ = std::max(answers_by_, now.slow + kBorrowTimeout + peers.distance(choice.id));
  const std::uint64_t number = next_request_++;
  open_[number] = {.lender = choice.id,
                   .sent = now,
                   .want = choice.want,
                   .reserve = needs.reserve,
                   .round = round_};
  if (open_.size() > kOpenMost) {
    open_.erase(open_.begin());
  }
  ++awaited_;
  sends.push_back({.to = choice.id,
                   .message = LeaseRequest{.ledger = ledger_,
                                           .version = needs.version,
                                           .number = number,
                                           .account = needs.account,
                                           .wants = {.want = choice.want,
                                                     .least = choice.part ? Tokens{} : needs.first,
                                                     .unit = choice.part ? Tokens{} : needs.unit},
                                           .priority = needs.priority,
                                           .waits = needs.first > Tokens{},
                                           .load_moved = now.slow < load_moved_ + kDoubtful,
                                           .own = needs.own,
                                           .reports = held.take_reports(choice.id),
                                           .served = needs.served}});
}

void TokenBorrower::consider(const Needs& needs, bucket::HeldLeases& held, PeerTable& peers,
                             Instant now, std::vector<Send>& sends) {
  if (awaited_ > 0) {
    return;
  }
  if (needs.first > Tokens{} && outranks_last(needs.reserve)) {
    COVERED("a higher class borrows although a lower one got nothing");
    reserves_.own = needs.reserve;
    fell_short_at_ = TimePoint::min();
    collection_.stop();
    end_pause(now.slow);
  }
  choose_way(needs, held, peers, now, sends);
  if (collection_.active()) {
    collect(needs, held, peers, now, sends);
  }
  collects_at_ = collection_.active()     ? collection_.resumes_at()
                 : needs.first > Tokens{} ? collection_.due(needs.shortage)
                                          : base::kNever;
}

void TokenBorrower::choose_way(const Needs& needs, bucket::HeldLeases& held, PeerTable& peers,
                               Instant now, std::vector<Send>& sends) {
  const TokenCollection::Shortage& shortage = needs.shortage;
  const bool lacks = needs.first > Tokens{};
  const bool plenty = lacks && needs.plenty;
  const Tokens all_lack = std::max(needs.first, needs.waiting - needs.has);
  // An admission does not end a patient collection. If it did, the trickle of a limit that is used
  // up would keep it from ever failing.
  owed_ = std::min(owed_, all_lack);
  if (collection_.is_patient() ? !plenty || owed_ <= Tokens{}
                               : !lacks || now.slow < shortage.admitted_at + shortage.quiet) {
    collection_.stop();
  }
  if (collection_.active()) {
    return;
  }
  const bool due = lacks && now.slow >= collection_.due(shortage);
  // An ordinary round needs fewer messages, so it has one try if peers seem to have enough.
  const bool failed = now.slow < fell_short_at_ + shortage.quiet;
  const bool lean = plenty && lean_ >= kLeanRounds && now.slow < next_round_ + kLongAgo;
  if (!lean && (!due || (!failed && promised(needs.first, now.slow)))) {
    borrow(needs, held, peers, now, sends);
  }
  // Only the collection can prove the belief wrong.
  gave_up_ = gave_up_ && !plenty;
  if (awaited_ == 0 && plenty) {
    COVERED("a node collects tokens that the limit is believed to have");
    collection_.begin_patiently(now.slow);
    owed_ = all_lack;
  } else if (awaited_ == 0 && due) {
    COVERED("a quiet node collects tokens from all its peers");
    collection_.begin(shortage, now.slow);
  }
}

void TokenBorrower::collect(const Needs& needs, bucket::HeldLeases& held, PeerTable& peers,
                            Instant now, std::vector<Send>& sends) {
  gave_up_ = false;
  if (now.slow < collection_.resumes_at()) {
    return;
  }
  std::vector<bucket::Candidate> list = peers.candidates(now.slow);
  for (bucket::Candidate& one : list) {
    if (const auto known = known_.find(one.id); known != known_.end()) {
      one.expected = bucket::expected_level(known->second.state, now.slow - known->second.at, true);
    }
  }
  const Tokens want = collection_.is_patient() ? std::max(owed_, needs.first) : needs.first;
  while (awaited_ == 0) {
    std::vector<bucket::LenderChoice> chosen = collection_.next(list, want);
    if (chosen.empty()) {
      collection_.end_pass(needs.shortage, needs.own.rate, now.slow);
      if (!collection_.active()) {
        pause(now.slow);
        gave_up_ = true;
      }
      return;
    }
    begin(needs, want, now.slow);
    for (const bucket::LenderChoice& one : chosen) {
      if (peers.admit(one.id, now.slow)) {
        ask(one, needs, held, peers, now, sends);
      }
    }
  }
}

void TokenBorrower::borrow(const Needs& needs, bucket::HeldLeases& held, PeerTable& peers,
                           Instant now, std::vector<Send>& sends) {
  const bool paused = now.slow < next_round_ && needs.own.demand <= demand_.scaled(2, 1);
  if (paused || (needs.idle && needs.waiting == Tokens{})) {
    return;
  }
  // Unless a lease covers its next request, the node pays that from its own share.
  const Tokens want = bucket::borrow_want({.has = needs.spares_own ? held.available(0) : needs.has,
                                           .waiting = needs.spares_own ? needs.unit : needs.waiting,
                                           .demand = needs.own.demand - needs.lower_demand,
                                           .rate = needs.spares_own ? Rate{} : needs.own.rate,
                                           .rtt = peers.rtt_p99(),
                                           .ahead = needs.ahead});
  if (want <= Tokens{}) {
    return;
  }
  // Where there were no tokens the shard's leader hears first that there are.
  const bool index = dry_ && needs.leader && needs.own.demand <= demand_.scaled(2, 1);
  begin(needs, want, now.slow);
  std::vector<bucket::LenderChoice> chosen;
  if (!index) {
    chosen = bucket::whom_to_ask(candidates(peers, now.slow),
                                 {.want = want, .first = needs.first, .unit = needs.unit});
  }
  Tokens sum;
  bool leader = false;
  int ring = 0;
  for (const bucket::LenderChoice& one : chosen) {
    if (peers.admit(one.id, now.slow)) {
      ask(one, needs, held, peers, now, sends);
      sum += one.want;
      leader = leader || one.id == needs.leader;
      ring = std::max(ring, ring_of(one.id, peers, now.slow));
    }
  }
  const bool unsure = sum < want || now.slow == load_moved_;
  if (needs.leader && !leader && (index || unsure)) {
    // Beside nearer peers it lends only what they lack. It still says who has tokens.
    const bool farther = ring_of(needs.leader, peers, now.slow) > ring;
    ask({.id = needs.leader, .want = farther ? std::max(Tokens{}, want - sum) : want}, needs, held,
        peers, now, sends);
  }
  if (awaited_ == 0) {
    pause(now.slow);
  }
}

bool TokenBorrower::pull(NodeId lender, Tokens amount, const Needs& needs, bucket::HeldLeases& held,
                         const PeerTable& peers, Instant now, std::vector<Send>& sends) {
  if (awaited_ > 0) {
    return false;
  }
  begin(needs, amount, now.slow);
  ask({.id = lender, .want = amount}, needs, held, peers, now, sends);
  auto& request = std::get<LeaseRequest>(sends.back().message);
  request.by_hand = true;
  request.wants = {.want = amount, .least = {}, .unit = {}};
  return true;
}

// ---- answers ----

Tokens TokenBorrower::would_add(const LeaseReply& reply, Instant now) const {
  const auto open = open_.find(reply.number);
  const bool in_time = open != open_.end() && now.fast < open->second.sent.fast + reply.lasts;
  return in_time ? reply.amount : Tokens{};
}

Tokens TokenBorrower::on(NodeId from, const LeaseReply& reply, bucket::HeldLeases& held,
                         PeerTable& peers, Instant now) {
  heard(from, reply.own, base::Duration::zero(), now.slow);
  silent_.erase(from);
  for (const PeerBucket& other : reply.others) {
    heard(other.node, other.state, other.age, now.slow);
  }
  const auto found = open_.find(reply.number);
  if (found == open_.end() || found->second.lender != from) {
    COVERED("an answer that nobody waits for adds nothing");
    return Tokens{};
  }
  const Open open = found->second;
  if (bug_ != Bug::kAnsweredTwice) {
    open_.erase(found);
  }
  peers.answered(from, now.slow - open.sent.slow, now.slow);
  const Instant dated = bug_ == Bug::kLeaseFromReceipt ? now : open.sent;
  const TimePoint until = dated.fast + std::min(reply.lasts, kLongestLease);
  Tokens got;
  if (reply.amount > Tokens{} && now.fast < until) {
    got = reply.amount;
    held.add({.giver = from,
              .number = reply.lease,
              .amount = got,
              .left = got,
              .until = until,
              .reserve = open.reserve,
              .urgent = reply.urgent});
    peers.borrowed(from, got);
  }
  if (open.want > Tokens{}) {
    ++(got >= open.want ? counts_.granted : got > Tokens{} ? counts_.partly : counts_.refused);
  }
  owed_ = std::max(Tokens{}, owed_ - got);
  if (open.round == round_ && awaited_ > 0) {
    got_ += got;
    dry_ = dry_ || reply.dry;
    collection_.answered(reply.own.rate);
    if (--awaited_ == 0) {
      end_round(now.slow);
    }
  }
  return got;
}

void TokenBorrower::on(const TokensFound& found, Instant now) {
  heard(found.peer.node, found.peer.state, found.peer.age, now.slow);
  pause_ = base::Duration::zero();
  end_pause(now.slow);
}

void TokenBorrower::end_pause(TimePoint now) {
  dry_ = false;
  next_round_ = now;
  tries_ = 0;
}

void TokenBorrower::end_round(TimePoint now) {
  lean_ = first_ > Tokens{} && is_little(got_, want_) ? lean_ + 1 : 0;
  if (got_ < first_) {
    fell_short_at_ = now;
  }
  // A collection goes on in this turn. On a crowded node its success does not end the back-off.
  if (collection_.active() && (got_ < first_ || collection_.crowded(now))) {
    return;
  }
  const Tokens lacked = first_ > Tokens{} ? first_ - std::min(first_, got_) : unit_;
  if ((first_ > Tokens{} && got_ >= first_) || !is_little(got_, want_)) {
    tries_ = 0;
    pause_ = base::Duration::zero();
    next_round_ = now;
  } else if (!dry_ && tries_ + 1 < kTries && promised(lacked, now)) {
    // Who was just named, or has just said what it has, is asked at once.
    ++tries_;
    next_round_ = now;
  } else {
    pause(now);
  }
}

void TokenBorrower::pause(TimePoint now) {
  if (dry_) {
    pause_ = std::clamp(2 * pause_, kDryMin, kDryMax);
  } else {
    Rate spare;
    for (const auto& [id, known] : known_) {
      spare += std::max(Rate{}, known.state.rate - known.state.demand);
    }
    pause_ = std::clamp(spare.time_for(want_), kPauseMin, kPauseMax);
  }
  next_round_ = now + pause_;
  ++tries_;
  given_up_reserve_ = reserves_.own;
  // What is minted here meanwhile is for whoever comes then: waiting is for what others have.
  gave_up_ = dry_ || tries_ >= most_tries(reserves_) ||
             !promised(first_ > Tokens{} ? first_ : unit_, next_round_);
}

void TokenBorrower::expire(PeerTable& peers, Instant now) {
  if (awaited_ == 0 || now.slow < answers_by_) {
    return;
  }
  COVERED("a lender does not answer in time");
  std::erase_if(silent_, [&](const auto& one) { return one.second + kSilenceKept < now.slow; });
  for (const auto& [number, open] : open_) {
    if (open.round == round_) {
      peers.failed(open.lender, now.slow);
      silent_[open.lender] = now.slow;
      ++counts_.timed_out;
    }
  }
  awaited_ = 0;
  end_round(now.slow);
}

}  // namespace brigade::node
