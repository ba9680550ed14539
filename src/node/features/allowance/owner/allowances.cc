#include "node/features/allowance/owner/allowances.h"

#include <algorithm>
#include <utility>

#include "base/coverage.h"
#include "node/types/key_space.h"

namespace brigade::node {
namespace {

using Phase = Allowance::Phase;

// Longer than the pause between two calls of close_all().
constexpr base::Duration kStaysClosed = base::milliseconds(250);
// Keys that a pass looks at in one turn.
constexpr std::size_t kLooksMax = 8192;
// Limits whose waits are counted at a time.
constexpr std::size_t kWaitsMax = 4096;

}  // namespace

Allowances::Allowances(const TokenStore& store, Bug bug, Instant now)
    : store_(store), bug_(bug), next_pass_(now.slow), next_review_(now.slow + kReviewEvery) {
  for (AllowanceChange& left_open : store.buckets().allowances()) {
    COVERED("a leader finds an allowance open");
    std::string limit = left_open.limit;
    inherited_.emplace(std::move(limit), std::move(left_open));
  }
}

const LoggedBuckets::Limit* Allowances::logged(const AllowanceChange& of) const {
  return store_.buckets().find(TableId(of.limit, of.per_key));
}

Tokens Allowances::inherited(std::string_view limit) const {
  const auto found = inherited_.find(limit);
  return found == inherited_.end() ? Tokens{} : found->second.amount;
}

bool Allowances::fits_new_key(Allowance& allowance, std::size_t coming) {
  const AllowanceChange& of = allowance.opening();
  const LoggedBuckets::Limit* log = logged(of);
  const std::size_t keys = allowance.keys() + (log != nullptr ? log->keys.size() : 0);
  if (!of.per_key || keys + coming < store_.max_keys(of.limit)) {
    return true;
  }
  COVERED("an allowance is closed because its limit is close to max_keys");
  kept_.erase(of.limit);
  close(allowance);
  return false;
}

// ---- opening and closing ----

bool Allowances::add_deductions(SpendAhead& command) const {
  for (auto it = inherited_.begin();
       it != inherited_.end() && command.allowances.size() < kChangesMax; ++it) {
    command.allowances.push_back({.limit = it->first,
                                  .per_key = it->second.per_key,
                                  .implicit = {},
                                  .amount = {},
                                  .deduct = bug_ != Bug::kAllowanceNotDeducted});
  }
  return !inherited_.empty();
}

void Allowances::note_wait(const LedgerId& id, const BucketTerms& implicit, Tokens cost,
                           SpendAhead& command, Instant now) {
  const std::string& limit = id.limit;
  if (open_.find(limit) != open_.end()) {
    return;
  }
  const auto view = store_.ahead(limit, id.key, implicit, command.stamp);
  if (!view || cost > Allowance::amount_for(view->terms)) {
    return;
  }
  if (waits_.size() >= kWaitsMax) {
    waits_.clear();
  }
  Waits& waits = waits_[limit];
  if (waits.count == 0 || now.slow - waits.since > kBusyWithin) {
    waits = {.count = 0, .since = now.slow};
  }
  if ((++waits.count >= kBusy || may_keep(limit, view->terms)) && may_open(limit, command, now)) {
    waits_.erase(limit);
    open({.limit = limit,
          .per_key = !KeySpace::is_whole(id.key),
          .implicit = implicit,
          .amount = {}},
         view->terms, command);
  }
}

void Allowances::add_handed(SpendAhead& command, Instant now) {
  for (AllowanceChange& one : std::exchange(handed_, {})) {
    const LoggedBuckets::Limit* log = logged(one);
    const BucketTerms terms = log != nullptr ? log->keys.terms() : one.implicit;
    if (find(one.limit) == nullptr && may_keep(one.limit, terms) &&
        may_open(one.limit, command, now)) {
      COVERED("a leader opens the allowance that the last one kept");
      open(std::move(one), terms, command);
    }
  }
}

bool Allowances::may_open(const std::string& limit, const SpendAhead& command, Instant now) const {
  const bool is_closed = now.slow < closed_until_ && TableId(limit).limit() == closed_limit_;
  return !changing_ && !is_closed && now.slow >= opens_from_ &&
         command.allowances.size() < kChangesMax;
}

bool Allowances::may_keep(const std::string& limit, const BucketTerms& terms) const {
  return terms.size > Tokens{} &&
         Allowance::amount_for(terms) <= terms.rate.over(kKeptIfRefillsIn) &&
         (kept_.size() < kChangesMax || kept_.contains(limit));
}

void Allowances::open(AllowanceChange opening, const BucketTerms& terms, SpendAhead& command) {
  opening.amount = Allowance::amount_for(terms);
  const LoggedBuckets::Limit* log = logged(opening);
  const std::size_t max_keys = store_.max_keys(opening.limit);
  if (opening.per_key && log != nullptr && log->keys.size() >= max_keys - max_keys / 4) {
    return;  // fits_new_key() would soon close it again
  }
  // An implicit limit without a table gets one from this entry.
  const bucket::KeyBuckets fresh(terms, bucket::Spent{}, base::TimePoint(command.stamp));
  open_.edit().try_emplace(opening.limit, opening, log != nullptr ? log->keys.base() : fresh.base(),
                           bug_);
  if (may_keep(opening.limit, terms)) {
    kept_.insert_or_assign(opening.limit, opening);
  }
  command.allowances.push_back(std::move(opening));
}

// Closes an allowance that is used too little. A limit of CL.THROTTLE cannot be dropped while its
// allowance is open (A7), so there even a kept one closes when it is unused.
void Allowances::review(Allowance& allowance, bool on_time) {
  const AllowanceChange& of = allowance.opening();
  const std::size_t uses = allowance.take_uses();
  const bool stays =
      kept_.contains(of.limit) ? uses > 0 || of.implicit.size == Tokens{} : uses >= kBusy;
  if (!stays && on_time) {
    COVERED("a quiet limit's allowance is closed");
    kept_.erase(of.limit);
    close(allowance);
  }
}

void Allowances::close(Allowance& allowance) {
  if (allowance.phase() == Phase::kOpen) {
    allowance.set_phase(allowance.keys() > kSpendsMax ? Phase::kDraining : Phase::kStopped);
    closes_ = true;
  }
}

bool Allowances::close_all(Instant now) {
  opens_from_ = now.slow + kStaysClosed;
  for (auto& [limit, allowance] : open_) {
    close(allowance);
  }
  return empty();
}

bool Allowances::close_of(const std::string& limit, Instant now) {
  closed_limit_ = limit;
  closed_until_ = now.slow + kStaysClosed;
  bool closed = inherited_.empty();
  for (auto& [table, allowance] : open_) {
    if (TableId(table).limit() == limit) {
      close(allowance);
      closed = false;
    }
  }
  return closed;
}

// The change may delete a limit, or give it other terms.
void Allowances::set_changing(bool changing) {
  changing_ = changing;
  std::erase_if(kept_, [&](const auto& one) { return find(one.first) == nullptr; });
}

void Allowances::hand_over(Handover& handover) const {
  for (const auto& [limit, opening] : kept_) {
    handover.allowances.push_back(opening);
  }
}

// ---- logging spends ----

Tokens Allowances::add_unlogged(const LedgerId& id, SpendAhead& command) {
  Allowance* const allowance = find(id.limit);
  const LoggedBuckets::Limit* log = allowance != nullptr ? logged(allowance->opening()) : nullptr;
  const Tokens unlogged =
      log != nullptr ? allowance->take_unlogged(id.key, log->keys, command.stamp) : Tokens{};
  if (unlogged > Tokens{}) {
    if (command.spent.empty() || command.spent.back().limit != id.limit) {
      command.spent.push_back({.limit = id.limit, .keys = {}});
    }
    command.spent.back().keys.push_back({.key = id.key, .amount = unlogged});
  }
  return unlogged;
}

void Allowances::begin_pass(Instant now) {
  if (now.slow >= next_review_) {
    // A review that is late follows a time without allowances: these have just been opened.
    const bool on_time = now.slow < next_review_ + kReviewEvery / 10;
    next_review_ = now.slow + kReviewEvery;
    for (auto& [limit, allowance] : open_) {
      review(allowance, on_time);
    }
  }
  pass_ = LedgerId{};
  closes_ = false;
  next_pass_ = next_on_grid(now.slow, kPassEvery);
}

void Allowances::add_batch(SpendAhead& command, Instant now) {
  if (open_.map().empty()) {
    pass_.reset();
    closes_ = false;
    return;
  }
  if (!pass_ && (closes_ || now.slow >= next_pass_)) {
    begin_pass(now);
  }
  Allowance::Budget budget{.looks = kLooksMax, .spends = kSpendsMax};
  while (pass_) {
    const auto next = open_.edit().lower_bound(pass_->limit);
    if (next == open_.end()) {
      pass_.reset();
      return;
    }
    if (next->first != pass_->limit) {
      pass_ = LedgerId{.limit = next->first, .key = {}};
    }
    if (!pass(next->second, pass_->key, budget, command)) {
      return;
    }
    pass_ = LedgerId{.limit = next->first + '\0', .key = {}};
  }
}

bool Allowances::pass(Allowance& allowance, KeyHash& from, Allowance::Budget& budget,
                      SpendAhead& command) {
  if (allowance.phase() == Phase::kOpening) {
    return true;
  }
  const AllowanceChange& of = allowance.opening();
  const LoggedBuckets::Limit* log = logged(of);
  const bool early = bug_ == Bug::kAllowanceClosedEarly && allowance.phase() != Phase::kOpen;
  if (log != nullptr && !early) {
    LimitCredits spent{.limit = of.limit, .keys = {}};
    const bool finished = allowance.pass(from, budget, log->keys, command.stamp, spent.keys);
    if (!spent.keys.empty()) {
      command.spent.push_back(std::move(spent));
    }
    if (!finished) {
      return false;
    }
  }
  if (allowance.phase() == Phase::kOpen && log != nullptr) {
    return true;
  }
  // A key stays listed until its spend is applied, so nothing is unlogged when this closes (A5).
  const bool all_logged = allowance.keys() == 0 || log == nullptr || early;
  if (all_logged && command.allowances.size() < kChangesMax) {
    allowance.set_phase(Phase::kClosing);
    command.allowances.push_back(
        {.limit = of.limit, .per_key = of.per_key, .implicit = {}, .amount = {}, .deduct = false});
  } else {
    allowance.set_phase(Phase::kStopped);
    closes_ = true;
  }
  return true;
}

void Allowances::applied(const SpendAhead& command) {
  for (const AllowanceChange& change : command.allowances) {
    inherited_.erase(change.limit);
    const auto found = open_.find(change.limit);
    if (found == open_.end()) {
      continue;
    }
    const LoggedBuckets::Limit* log = logged(change);
    if (change.amount > Tokens{} && log != nullptr && log->allowance == change.amount) {
      found->second.set_phase(Phase::kOpen);
    } else {
      open_.erase(found);
    }
  }
  if (awaits_refill_ || !command.allowances.empty()) {
    awaits_refill_ = std::ranges::any_of(open_.map(), [&](const auto& one) {
      const LoggedBuckets::Limit* log = logged(one.second.opening());
      return log != nullptr && log->keys.fresh(base::TimePoint(command.stamp)) != bucket::Spent{};
    });
  }
}

void Allowances::settle(const LimitCredits& spent, ShardTime now) {
  Allowance* const allowance = find(spent.limit);
  const LoggedBuckets::Limit* log = allowance != nullptr ? logged(allowance->opening()) : nullptr;
  if (log != nullptr) {
    allowance->entry_ended();
    for (const KeyCredit& one : spent.keys) {
      allowance->settle(one.key, log->keys, now);
    }
  }
}

bool Allowances::settle(const LedgerId& id, ShardTime now) {
  Allowance* const allowance = find(id.limit);
  const LoggedBuckets::Limit* log = allowance != nullptr ? logged(allowance->opening()) : nullptr;
  return log != nullptr && allowance->settle(id.key, log->keys, now);
}

void Allowances::failed() {
  std::erase_if(open_.edit(),
                [](const auto& one) { return one.second.phase() == Phase::kOpening; });
  for (auto& [limit, allowance] : open_) {
    allowance.entry_ended();
    if (allowance.phase() == Phase::kClosing) {
      allowance.set_phase(Phase::kStopped);
      closes_ = true;
    }
  }
}

// ---- state ----

base::TimePoint Allowances::next_deadline(Instant now) const {
  return !inherited_.empty() || !handed_.empty() || pass_ || closes_ ? now.slow : base::kNever;
}

std::size_t Allowances::keys() const {
  std::size_t sum = 0;
  for (const auto& [limit, allowance] : open_) {
    sum += allowance.keys();
  }
  return sum;
}

}  // namespace brigade::node
