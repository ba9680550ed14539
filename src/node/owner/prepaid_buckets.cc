#include "node/owner/prepaid_buckets.h"

#include <algorithm>
#include <utility>

#include "base/coverage.h"
#include "bucket/limit_kind.h"

namespace brigade::node {
namespace {

constexpr std::int64_t kChunkPermille = 50;
constexpr int kLookedAtForReturns = 8192;  // keys, in one turn
// Finds the buckets of a `per: key` limit.
constexpr KeyHash kSomeKey{.high = 1, .low = 0};

// What is logged ahead of a key at a time.
Tokens chunk_of(Tokens size) {
  return std::max(Tokens::whole(1), size.scaled(kChunkPermille, 1000));
}

BucketTerms implicit_terms(const bucket::LimitSpec* spec) {
  return spec == nullptr ? BucketTerms{} : BucketTerms{.rate = spec->rate, .size = spec->burst};
}

}  // namespace

PrepaidBuckets::PrepaidBuckets(const TokenStore& store, base::Drift drift, Bug bug, Instant now)
    : store_(store),
      drift_(drift),
      bug_(bug),
      clock_(store.meta().stamp, drift, now),
      windows_(store, bug, now),
      next_stamp_(now.slow + kStampEvery) {
  store_.buckets().forget_prepaid();  // of an earlier term
}

std::optional<TokenStore::AheadView> PrepaidBuckets::look(std::string_view limit,
                                                          const KeyHash& key,
                                                          const BucketTerms& implicit,
                                                          Instant now) const {
  auto view = store_.ahead(limit, key, implicit, stamp(now));
  if (view && bug_ == Bug::kSlowForgotten) {
    view->level = std::min(view->level, view->terms.rate.over(clock_.elapsed(now)));
  }
  return view;
}

// ---- credits ----

bucket::Prepaid* PrepaidBuckets::credit_of(const LedgerId& id) const {
  const LoggedBuckets::Limit* limit = store_.buckets().find(id.limit, id.key);
  return limit == nullptr ? nullptr : limit->keys.prepaid(id.key);
}

Tokens PrepaidBuckets::returning(std::string_view limit, const KeyHash& key,
                                 const bucket::Prepaid& credit) const {
  if (!credit.wanted() || returning_.empty()) {
    return Tokens{};
  }
  const auto found = returning_.find({.limit = std::string(limit), .key = key});
  return found == returning_.end() ? Tokens{} : found->second;
}

Tokens PrepaidBuckets::besides(std::string_view limit, const KeyHash& key,
                               const TokenStore::AheadView& view) const {
  if (view.credit == nullptr) {
    return Tokens{};
  }
  return cut(view.credit->left() + returning(limit, key, *view.credit), view);
}

Tokens PrepaidBuckets::cut(Tokens credit, const TokenStore::AheadView& view) const {
  return bug_ == Bug::kCreditUncut ? credit : std::min(credit, view.terms.size - view.level);
}

// Spends from the credit, if it suffices, and asks for the next chunk before it is gone.
bool PrepaidBuckets::pay(const KeyRequest& take, Tokens cost, const TokenStore::AheadView& view) {
  bucket::Prepaid* const credit = view.credit;
  const bool logged = credit != nullptr && cost <= credit->left();
  if (!logged && bug_ != Bug::kSpendBeforeLogged) {
    return false;
  }
  bool next = credit == nullptr;
  if (credit != nullptr) {
    credit->set_left(credit->left() - cost);
    const bool low = credit->left() < chunk_of(view.terms.size).scaled(1, 2);
    const bool ahead = credit->chunks() >= kSteady && low && view.level > Tokens{};
    next = (ahead || !logged) && !credit->wanted();
    credit->set_wanted(credit->wanted() || next);
  }
  if (next) {
    wanted_.emplace(LedgerId{.limit = std::string(take.limit), .key = take.key},
                    implicit_terms(take.implicit));
  }
  return true;
}

// ---- decisions ----

bool PrepaidBuckets::decide(const KeyRequest& take, const bucket::LimitSpec& spec, Instant now,
                            DecisionReply& reply) {
  if (spec.has_windows() && !windows_.is_logged(spec, now)) {
    return false;  // what is left of the last window ends with it, however long it takes
  }
  const auto view = look(take.limit, take.key, implicit_terms(take.implicit), now);
  if (!view) {
    reply.verdict = Verdict::kUnknownLimit;
    return true;
  }
  if (!limits_.contains(take.limit.text)) {
    limits_.emplace(take.limit.text);
  }
  const Tokens size = view->terms.size;
  Tokens ours;
  if (bucket::Prepaid* const credit = view->credit) {
    // What is on its way back has its place in the bucket.
    const Tokens back = returning(take.limit, take.key, *credit);
    Tokens left = cut(credit->left() + back, *view) - back;
    if (bug_ != Bug::kSpendBeforeLogged) {
      left = std::max(left, Tokens{});
    }
    credit->set_left(left);
    ours = left + back;
  }
  const Tokens total = std::min(size, view->level + ours);
  const Tokens floor = spec.kept_from(take.priority, size);
  const auto wait_for = [&](Tokens tokens) {
    return spec.has_windows() ? windows_.wait_for(spec, tokens, now)
                              : view->terms.rate.derated(drift_).time_for(tokens);
  };
  const bool looks = take.peek || take.cost == Tokens{};
  const bool over = take.cost > Tokens{} && total - take.cost < floor;
  // It may be deeper in debt than the limit allows now.
  const Tokens cost =
      over ? std::min(take.cost, std::max(Tokens{}, total + spec.debt())) : take.cost;
  Tokens after = total - cost;
  if (over && !take.charge) {
    reply.verdict = Verdict::kRefused;
    reply.retry_after =
        take.cost + floor > size ? Duration::max() : wait_for(take.cost + floor - total);
    after = total;
  } else if (!view->room ||
             (spec.per_key && view->credit == nullptr && store_.buckets().keys() >= keys_max_)) {
    reply.verdict = Verdict::kTooManyKeys;
    after = total;
  } else if (!looks && !pay(take, cost, *view)) {
    return false;
  } else if (over) {
    reply.overdraft = take.cost - cost;
    reply.retry_after = wait_for(spec.needed({}) + floor - after);
  } else {
    reply.verdict = Verdict::kAdmitted;
  }
  const Tokens left = take.peek ? total : after;
  reply.remaining = spec.charges ? left : std::max(Tokens{}, left);
  return true;
}

void PrepaidBuckets::refund(const LedgerId& id, Tokens amount, Instant now) {
  const auto view = look(id.limit, id.key, {}, now);
  if (!view || amount <= Tokens{}) {
    return;
  }
  bucket::Prepaid* const credit = view->credit;
  if (credit == nullptr) {
    COVERED("a refund of a slow key that is full is of no use");
    return;
  }
  const Tokens back = returning(id.limit, id.key, *credit);
  const Tokens left = std::max(Tokens{}, cut(credit->left() + back, *view) - back);
  credit->set_left(std::max(Tokens{}, cut(left + back + amount, *view) - back));
  if (credit->left() > chunk_of(view->terms.size).scaled(2, 1)) {
    COVERED("a refund goes back into a slow key's bucket");
    credit->set_wanted(true);
    wanted_.emplace(id, BucketTerms{});
  }
}

// ---- the log ----

Tokens PrepaidBuckets::chunk_for(const AheadSpend& need, Tokens missing, Tokens debt, Instant now) {
  const auto view = look(need.ledger.limit, need.ledger.key, need.implicit, now);
  if (!view) {
    return Tokens{};
  }
  const Tokens left = view->credit == nullptr ? Tokens{} : cut(view->credit->left(), *view);
  if (missing == Tokens{} && left > chunk_of(view->terms.size).scaled(2, 1)) {
    return chunk_of(view->terms.size) - left;
  }
  // Whoever waits must find the whole of it, though the bucket mints meanwhile (logged_buckets.h).
  const Tokens over = missing > Tokens{} ? LoggedBuckets::overdraft(view->terms) : Tokens{};
  const Tokens target = std::max(chunk_of(view->terms.size), missing + over);
  return std::clamp(target - left, Tokens{}, std::max(Tokens{}, view->level + over + debt));
}

std::optional<SpendAhead> PrepaidBuckets::flush(const HeldRequests& waiting, Instant now) {
  if (in_flight_) {
    return std::nullopt;
  }
  struct Need {
    BucketTerms implicit;
    Tokens missing;
    Tokens debt = {};
  };
  std::map<LedgerId, Need> needs;
  for (const auto& [who, one] : waiting) {
    const LedgerId id = store_.bucket_of(one.request.ledger);
    Need& need = needs[id];
    if (const ConfigRecord* config = one.request.charge ? store_.limit(id.limit) : nullptr) {
      need.debt = config->spec.debt();
    }
    need.missing = std::min(need.missing + one.request.cost, Tokens::micro(Tokens::kMaxMicro));
    need.implicit = implicit_terms(one.request.implicit.get());
  }
  for (const auto& [id, implicit] : wanted_) {
    needs.try_emplace(id, Need{.implicit = implicit, .missing = {}});
  }
  SpendAhead command{.stamp = stamp(now), .spends = {}};
  windows_.add_due(command.spends, kSpendsMax, now);
  for (auto it = needs.begin(); it != needs.end() && command.spends.size() < kSpendsMax; ++it) {
    AheadSpend spend{.ledger = it->first, .implicit = it->second.implicit, .amount = {}};
    spend.amount = chunk_for(spend, it->second.missing, it->second.debt, now);
    wanted_.erase(spend.ledger);
    asked_.push_back(spend.ledger);
    if (bucket::Prepaid* const credit = credit_of(spend.ledger)) {
      credit->set_wanted(true);
      if (spend.amount < Tokens{}) {
        credit->set_left(credit->left() + spend.amount);  // not ours any more, come what may
        returning_[spend.ledger] = -spend.amount;
      }
    }
    // Also a chunk of nothing: who waits for it is decided again, and refused.
    command.spends.push_back(std::move(spend));
  }
  add_returns(command, now);
  const bool stamp_due = store_.buckets().keys() > 0 && now.slow >= next_stamp_;
  if (command.spends.empty() && !stamp_due) {
    return std::nullopt;
  }
  in_flight_ = true;
  next_stamp_ = now.slow + kStampEvery;
  return command;
}

void PrepaidBuckets::return_credits() {
  if (!std::exchange(returns_credits_, true)) {
    next_return_ = LedgerId{};
  }
}

void PrepaidBuckets::add_returns(SpendAhead& command, Instant now) {
  int looked = 0;
  while (next_return_) {
    if (++looked > kLookedAtForReturns) {
      return;
    }
    const auto name = limits_.lower_bound(next_return_->limit);
    if (name == limits_.end()) {
      next_return_.reset();
      return;
    }
    if (*name != next_return_->limit) {
      next_return_ = LedgerId{.limit = *name, .key = {}};
    }
    const LoggedBuckets::Limit* limit = store_.buckets().find(*name, kSomeKey);
    bool all = true;
    if (limit != nullptr && limit->ahead) {
      limit->keys.walk(next_return_->key, [&](const KeyHash& key) {
        next_return_->key = key;
        all = command.spends.size() < kSpendsMax && ++looked <= kLookedAtForReturns;
        if (all && !limit->keys.prepaid(key)->wanted()) {
          add_return({.limit = *name, .key = key}, *limit, command, now);
        }
        return all;
      });
    }
    if (!all) {
      return;
    }
    next_return_ = LedgerId{.limit = *name + '\0', .key = {}};
  }
}

void PrepaidBuckets::add_return(const LedgerId& id, const LoggedBuckets::Limit& limit,
                                SpendAhead& command, Instant now) {
  const Tokens left = take_back(limit.keys, id.key, now);
  if (left > Tokens{}) {
    limit.keys.prepaid(id.key)->set_wanted(true);
    returning_[id] = left;
    asked_.push_back(id);
    command.spends.push_back({.ledger = id,
                              .implicit = limit.implicit ? limit.keys.terms() : BucketTerms{},
                              .amount = -left});
  }
}

// What was asked for is here, or will never be.
void PrepaidBuckets::answered() {
  in_flight_ = false;
  for (const LedgerId& id : asked_) {
    if (bucket::Prepaid* credit = credit_of(id)) {
      credit->set_wanted(false);
    }
  }
  asked_.clear();
  returning_.clear();
}

void PrepaidBuckets::applied(const SpendAhead& command, const Outcome& outcome, Instant now) {
  answered();
  if (limits_.size() > store_.buckets().limits()) {
    std::erase_if(limits_, [&](const std::string& name) {
      return store_.limit(name) == nullptr && store_.buckets().find(name, kSomeKey) == nullptr;
    });
  }
  for (std::size_t i = 0; i < command.spends.size() && i < outcome.changes.size(); ++i) {
    const AheadSpend& spend = command.spends[i];
    if (spend.window != 0) {
      windows_.applied(spend.ledger.limit);
    }
    if (outcome.changes[i] != Applied::kDone) {
      continue;
    }
    const auto view = look(spend.ledger.limit, spend.ledger.key, spend.implicit, now);
    if (!view || view->credit == nullptr) {
      continue;
    }
    limits_.insert(spend.ledger.limit);
    // The bucket may have filled up since: what no longer fits beside it was never there.
    bucket::Prepaid& credit = *view->credit;
    credit.set_left(cut(credit.left() + std::max(Tokens{}, spend.amount), *view));
    if (spend.amount > Tokens{}) {
      credit.count_chunk();
    }
  }
}

void PrepaidBuckets::failed() {
  answered();
  windows_.failed();
  for (const auto& [id, implicit] : wanted_) {
    if (bucket::Prepaid* credit = credit_of(id)) {
      credit->set_wanted(false);
    }
  }
  wanted_.clear();
}

// The limits that nobody declares are implicit ones, whose names stand for them.
void PrepaidBuckets::follow() {
  std::erase_if(limits_, [&](const std::string& name) {
    const ConfigRecord* config = store_.limit(name);
    return config != nullptr && bucket::kind_of(config->spec) != bucket::LimitKind::kPrepaid;
  });
}

Tokens PrepaidBuckets::take_back(const bucket::KeyBuckets& keys, const KeyHash& key, Instant now) {
  bucket::Prepaid& credit = *keys.prepaid(key);
  Tokens left = credit.left();
  if (left > Tokens{}) {
    left = std::min(left, keys.terms().size - keys.level(key, base::TimePoint(stamp(now))));
  }
  if (bug_ != Bug::kCreditsKept) {
    credit = {};
  }
  return left;
}

Tokens PrepaidBuckets::give_up(const LedgerId& id, Instant now) {
  const LoggedBuckets::Limit* limit = store_.buckets().find(id.limit, id.key);
  wanted_.erase(id);
  return limit != nullptr && limit->ahead && limit->keys.contains(id.key)
             ? take_back(limit->keys, id.key, now)
             : Tokens{};
}

std::vector<LimitCredits> PrepaidBuckets::give_up(const Limits& limits, std::size_t most,
                                                  Instant now) {
  std::vector<LimitCredits> all;
  for (const std::string& name : limits) {
    LimitCredits credits{.limit = name, .keys = {}};
    for (const KeyHash& any : {KeyHash{}, kSomeKey}) {
      const LoggedBuckets::Limit* limit = store_.buckets().find(name, any);
      if (limit == nullptr || !limit->ahead) {
        continue;
      }
      const bucket::KeyBuckets& keys = limit->keys;
      keys.for_each([&](const KeyHash& key) {
        const Tokens left = take_back(keys, key, now);
        if (left > Tokens{} && most == 0) {
          COVERED("there is no room to give every credit back");
        } else if (left > Tokens{}) {
          credits.keys.push_back({.key = key, .amount = left});
          --most;
        }
      });
    }
    if (!credits.keys.empty()) {
      all.push_back(std::move(credits));
    }
    std::erase_if(wanted_, [&](const auto& one) { return one.first.limit == name; });
  }
  return all;
}

base::TimePoint PrepaidBuckets::next_deadline(Instant now) const {
  if (in_flight_) {
    return base::kNever;
  }
  if (!wanted_.empty() || windows_.has_due() || next_return_) {
    return now.slow;
  }
  return store_.buckets().keys() > 0 ? next_stamp_ : base::kNever;
}

// ---- state ----

Tokens PrepaidBuckets::room(std::string_view limit, const KeyHash& key, Instant now) const {
  const auto view = look(limit, key, {}, now);
  if (!view) {
    return Tokens{};
  }
  return std::max(Tokens{}, view->terms.size - view->level - besides(limit, key, *view));
}

Tokens PrepaidBuckets::credit(const LedgerId& id, Instant now) const {
  const auto view = look(id.limit, id.key, {}, now);
  return view ? besides(id.limit, id.key, *view) : Tokens{};
}

Tokens PrepaidBuckets::spendable(const LedgerId& id, Instant now) const {
  const auto view = look(id.limit, id.key, {}, now);
  return view ? view->level + besides(id.limit, id.key, *view) : Tokens{};
}

}  // namespace brigade::node
