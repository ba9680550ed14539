#include "node/lease/session_client.h"

#include <algorithm>

#include "base/check.h"
#include "base/coverage.h"
#include "node/types/injected_bugs.h"

namespace brigade::node {

namespace {

// Returns that wait for a shard that answers Opens but commits nothing.
constexpr std::size_t kOwedMax = 16;
// A renewal is repeated after this part of tau: time enough to find a new leader before the session
// ends, wherever the last one died.
constexpr int kAskAgainPart = 12;
constexpr base::Duration kLookFurther = base::milliseconds(50);
// News of a leader is followed at most this often: hints that lead nowhere must not chase each
// other.
constexpr base::Duration kHintEvery = base::milliseconds(20);
// How long an unanswered Open or first Renew waits before it is repeated.
constexpr base::Duration kRetryEvery = base::milliseconds(150);

}  // namespace

SessionClient::SessionClient(ShardId shard, Boot boot, std::uint64_t start, const Rules& rules,
                             base::Duration linger)
    : shard_(shard), boot_(boot), start_(start), rules_(rules), linger_(linger) {}

void SessionClient::attach(const LedgerId& id, ShareBucket& own, Instant now) {
  shares_[id] = &own;
  if (account_) {
    own.open(account_, now.slow);
    own.renew(valid_until_);
  }
  hurry(now);
}

void SessionClient::detach(const LedgerId& id, Instant now) {
  if (const auto found = shares_.find(id); found != shares_.end()) {
    detached_ = now.fast;
    shares_.erase(found);
  }
}

void SessionClient::hurry(Instant now) {
  next_due_ = std::min(next_due_, now.slow);
}

void SessionClient::follow_hint(Instant now) {
  next_due_ = std::min(next_due_, std::max(now.slow, next_hint_));
  next_hint_ = std::max(next_hint_, now.slow + kHintEvery);
}

void SessionClient::look_further(Instant now) {
  ask_again_ = std::min(ask_again_, now.slow + kLookFurther);
}

void SessionClient::end_session() {
  if (account_ && linger_ == base::Duration::zero()) {
    ended_account_ = account_;
  }
  for (auto& [id, own] : shares_) {
    own->lapse();
  }
  account_ = Account{};
  detached_ = TimePoint::min();
  confirmed_ = false;
  valid_until_ = TimePoint{};
  ++attempt_;
}

void SessionClient::close() {
  end_session();
  ended_account_ = Account{};
}

void SessionClient::give_back(Account account, Instant now) {
  ReturnSession command{.account = account, .boot = boot_};
  for (auto& [id, own] : shares_) {
    if (own->account() == account) {
      own->mint(now);
      const AckShrink shrunk = own->shrunk().value_or(AckShrink{});
      command.returned.push_back({.ledger = id,
                                  .tokens = own->bucket().level(),
                                  .granted = own->granted_seen(),
                                  .epoch = shrunk.epoch,
                                  .surplus = shrunk.surplus});
    }
  }
  owed_.push_back(std::move(command));
  if (owed_.size() > kOwedMax) {
    owed_.erase(owed_.begin());  // freed by the next start of this node
  }
}

void SessionClient::returned(Account account) {
  std::erase_if(owed_, [&](const ReturnSession& one) { return one.account == account; });
}

void SessionClient::expire(Instant now) {
  if (!account_ || now.fast < valid_until_) {
    return;
  }
  if (rules_.bug == Bug::kLateAnswerRevives) {
    for (auto& [id, own] : shares_) {
      own->renew(TimePoint{});  // as if dead, and waiting for its answer
    }
    return;
  }
  // An account that never had a renewal answered holds nothing, and may still live.
  if (confirmed_) {
    COVERED("a session lapses");
    end_session();
    next_due_ = now.slow;
  }
}

// A leader that lacks a confirmation repeats the rights, and adopt() answers those. Buckets without
// rights are always listed: that is how this node learns that their ledgers are closed.
std::vector<Confirmation> SessionClient::confirmations() {
  const std::size_t count = shares_.size();
  const std::size_t first = next_confirmed_ < count ? next_confirmed_ : 0;
  next_confirmed_ = first + kConfirmedMax;
  std::vector<Confirmation> confirmed;
  std::size_t position = 0;
  for (const auto& [id, own] : shares_) {
    if ((position >= first && position < next_confirmed_) || own->bucket().size() == Tokens{}) {
      confirmed.push_back({.ledger = id, .epoch = own->epoch()});
    }
    ++position;
  }
  return confirmed;
}

std::optional<PeerMessage> SessionClient::due(
    Instant now, const std::function<std::vector<DemandReport>()>& demands) {
  if (now.slow < next_deadline()) {
    return std::nullopt;
  }
  ++unanswered_;
  ask_again_ = base::kNever;
  if (!account_ && !shares_.empty() && !stopped_) {
    next_due_ = now.slow + kRetryEvery;
    return OpenSessionRequest{
        .shard = shard_, .boot = boot_, .start = start_, .attempt = attempt_, .linger = linger_};
  }
  RenewRequest renew{
      .shard = shard_, .account = account_, .boot = boot_, .config_known = config_known_};
  if (account_) {
    renew.sent = now.fast.time_since_epoch().count();
    renew.confirmed = confirmations();
    renew.demands = demands();
  }
  const bool settled =
      answered_at_ != TimePoint::min() && owed_.empty() && (!account_ || confirmed_);
  // Settled sessions renew on a common grid: one turn and one packet for all shards of a leader.
  next_due_ = settled ? base::grid_before(now.slow, rules_.tau / 4) + rules_.tau / 4
                      : now.slow + kRetryEvery;
  ask_again_ = now.slow + rules_.tau / kAskAgainPart;
  return renew;
}

void SessionClient::on(const OpenSessionReply& answer, Instant now) {
  if (account_ || answer.boot != boot_ || answer.attempt != attempt_ || !answer.account) {
    return;
  }
  if (ended_account_) {
    give_back(ended_account_, now);
    ended_account_ = Account{};
  }
  account_ = answer.account;
  unanswered_ = 0;
  confirmed_ = false;
  valid_until_ = TimePoint{};
  for (auto& [id, own] : shares_) {
    own->open(account_, now.slow);
  }
  next_due_ = now.slow;
}

std::optional<ShrunkNotice> SessionClient::adopt(const std::vector<Rights>& rights, TimePoint sent,
                                                 Instant now) {
  ShrunkNotice notice{.shard = shard_, .account = account_};
  for (const Rights& one : rights) {
    const auto found = shares_.find(one.ledger);
    if (found == shares_.end()) {
      continue;  // a limit that this node does not know yet; repeated until confirmed
    }
    if (!found->second->epoch() && detached_ != TimePoint::min() && sent <= detached_) {
      COVERED("rights that may be of a ledger that was closed are ignored");
      continue;  // no epoch here says that they are old; repeated with the next renewal
    }
    if (rules_.bug == Bug::kAckWithoutAdopting && one.size < found->second->bucket().size()) {
      notice.shrunk.push_back(
          {.ledger = one.ledger, .epoch = one.epoch, .size = one.size, .surplus = {}});
      continue;
    }
    Rights told = one;
    if (rules_.bug == Bug::kGrantAddedTwice && one.epoch > found->second->epoch()) {
      told.granted += found->second->granted_seen();
    }
    found->second->adopt(account_, told, now, rules_.drift);
    const auto& shrunk = found->second->shrunk();
    if (shrunk && shrunk->epoch == one.epoch) {
      notice.shrunk.push_back(*shrunk);
    } else if (found->second->epoch() == one.epoch) {
      notice.grown.push_back({.ledger = one.ledger, .epoch = one.epoch});
    }
  }
  if (notice.shrunk.empty() && notice.grown.empty()) {
    return std::nullopt;
  }
  return notice;
}

std::optional<ShrunkNotice> SessionClient::on(const RightsNotice& notice, Instant now) {
  if (!account_ || notice.account != account_) {
    return std::nullopt;
  }
  return adopt(notice.rights, TimePoint::min(), now);
}

std::optional<ShrunkNotice> SessionClient::adopt(const RenewReply& answer, Instant now) {
  if (!account_ || answer.account != account_) {
    return std::nullopt;
  }
  return adopt(answer.rights, TimePoint(base::Duration(answer.sent)), now);
}

SessionEvents SessionClient::on(const RenewReply& answer, Instant now) {
  SessionEvents news;
  if (answer.boot != boot_) {
    return news;
  }
  news.is_back = answered_at_ < now.slow - rules_.tau * 2 / 3;
  answered_at_ = now.slow;
  unanswered_ = 0;
  ask_again_ = base::kNever;
  news.answered = true;
  if (answer.config_version > config_known_) {
    config_known_ = answer.config_version;
    news.limits = true;
  }
  if (!account_ || answer.account != account_) {
    return news;
  }
  if (confirmed_ && now.fast >= valid_until_ && rules_.bug != Bug::kLateAnswerRevives) {
    COVERED("a renewal answered after the session's end revives nothing");
    end_session();
    next_due_ = now.slow;
    return news;
  }
  if (answer.gone) {
    // The account does not exist: whatever it held is void already.
    close();
    next_due_ = now.slow;
    return news;
  }
  if (!answer.live) {
    if (!confirmed_) {
      COVERED("a session that the shard ended before it lived");
      end_session();
    }
    return news;
  }
  const bool from_receipt =
      rules_.bug == Bug::kValidFromReceipt ||
      (rules_.bug == Bug::kLateAnswerRevives && confirmed_ && now.fast >= valid_until_);
  const TimePoint until =
      (from_receipt ? now.fast : TimePoint(base::Duration(answer.sent))) + answer.tau;
  if (now.fast >= until) {
    return news;  // so late that it grants nothing
  }
  confirmed_ = true;
  valid_until_ = std::max(valid_until_, until);
  for (auto& [id, own] : shares_) {
    own->renew(valid_until_);
  }
  return news;
}

void SessionClient::end_and_return(Instant now) {
  stopped_ = true;
  if (account_ && !live(now)) {
    end_session();
  }
  if (const Account account = account_ ? account_ : ended_account_) {
    give_back(account, now);
    close();
    hurry(now);
  }
}

void SessionClient::resume(Instant now) {
  stopped_ = false;
  hurry(now);
}

void SessionClient::check_invariants() const {
  for (const auto& [id, own] : shares_) {
    BRIGADE_CHECK(own->account() == account_);
    BRIGADE_CHECK(own->valid_until() <= valid_until_);
    own->check_invariants();
  }
}

}  // namespace brigade::node
