#include "node/owner/prepaid_buckets.h"

#include <algorithm>
#include <utility>

#include "base/coverage.h"
#include "bucket/limit_kind.h"

namespace brigade::node {
namespace {

constexpr int kLookedAtForReturns = 8192;  // keys, in one turn

BucketTerms implicit_terms(const bucket::LimitSpec* spec) {
  return spec == nullptr ? BucketTerms{} : BucketTerms{.rate = spec->rate, .size = spec->burst};
}

BucketTerms implicit_terms(const TokenStore& store, std::string_view limit, const KeyHash& key) {
  const LoggedBuckets::Limit* const table = store.buckets().find(limit, key);
  return table != nullptr && table->implicit ? table->keys.terms() : BucketTerms{};
}

}  // namespace

PrepaidBuckets::PrepaidBuckets(const TokenStore& store, base::Drift drift, Bug bug, Instant now,
                               std::shared_ptr<MemoryBudget> memory)
    : store_(store),
      drift_(drift),
      bug_(bug),
      clock_(store.meta().stamp, drift, now),
      allowances_(store, bug, now),
      moves_(store),
      next_stamp_(now.slow + kStampEvery),
      memory_(std::move(memory)) {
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
  const bucket::Prepaid* const credit = view.credit;
  return credit == nullptr ? Tokens{} : cut(credit->left() + returning(limit, key, *credit), view);
}

Tokens PrepaidBuckets::cut(Tokens credit, const TokenStore::AheadView& view) const {
  return bug_ == Bug::kCreditUncut ? credit : std::min(credit, view.terms.size - view.level);
}

Tokens PrepaidBuckets::largest_chunk(std::string_view limit, const BucketTerms& terms) const {
  const Allowance* allowance = allowances_.find(limit);
  return largest_loss(terms.size) - (allowance != nullptr ? allowance->amount() : Tokens{});
}

// Spends from the credit, if it suffices, and asks for the next chunk before it is gone.
bool PrepaidBuckets::pay(const KeyRequest& take, Tokens cost, const TokenStore::AheadView& view) {
  bucket::Prepaid* const credit = view.credit;
  const bool logged = credit != nullptr && cost <= credit->left();
  if (!logged && bug_ != Bug::kSpendBeforeLogged) {
    return false;
  }
  if (take.is_trial()) {
    return true;
  }
  bool next = credit == nullptr;
  if (credit != nullptr) {
    credit->set_left(credit->left() - cost);
    const bool ahead = credit->chunks() >= kSteady && view.level > Tokens{} &&
                       credit->left() < chunks_.last(take.key).scaled(1, 2);
    next = (ahead || !logged) && !credit->wanted();
    credit->set_wanted(credit->wanted() || next);
  }
  if (next) {
    wanted_.emplace(LedgerId{.limit = std::string(take.limit), .key = take.key},
                    implicit_terms(take.implicit));
  }
  return true;
}

bool PrepaidBuckets::pay_from_allowance(const KeyRequest& take, Tokens cost, const Holding& key,
                                        const TokenStore::AheadView& view, Instant now) {
  // A return raises the level in the log, perhaps only after this leader has gone (A3).
  if (key.allowance == nullptr || key.returning) {
    return false;
  }
  const bool is_new = !key.listed && view.credit == nullptr;
  // What the log mints into a full bucket pays what the key owes. It cannot refill a spend as well.
  if ((!key.listed && view.owes) ||
      (is_new && !allowances_.fits_new_key(*key.allowance, asked_.size()))) {
    return false;
  }
  const Tokens after = key.total - cost;
  if (take.is_trial()) {
    return key.allowance->covers(view.level, after);
  }
  const auto listed = key.listed ? std::optional(key.total) : std::nullopt;
  if (!key.allowance->spend(take.key, listed, view.level, after, key.stamp)) {
    return false;
  }
  if (view.credit != nullptr) {
    view.credit->set_left(Tokens{});
  }
  if (key.listed && view.level - after > key.allowance->amount().scaled(1, 2)) {
    log_soon({.limit = std::string(take.limit), .key = take.key}, implicit_terms(take.implicit),
             now);
  }
  return true;
}

void PrepaidBuckets::log_soon(LedgerId id, const BucketTerms& implicit, Instant now) {
  soon_.try_emplace(std::move(id), implicit);
  soon_at_ = std::min(soon_at_, next_on_grid(now.slow, kGatherFor));
}

// ---- decisions ----

PrepaidBuckets::Holding PrepaidBuckets::holding(const KeyRequest& take,
                                                const TokenStore::AheadView& view, Instant now) {
  Holding key{
      .stamp = stamp(now), .total = view.level, .allowance = allowances_.find(take.limit.text)};
  if (key.allowance != nullptr && key.allowance->levels().contains(take.key)) {
    key.total = key.allowance->levels().level(take.key, base::TimePoint(key.stamp));
    key.listed = true;
  } else if (bucket::Prepaid* const credit = view.credit) {
    // What is on its way back has its place in the bucket.
    const Tokens back = returning(take.limit, take.key, *credit);
    Tokens left = cut(credit->left() + back, view) - back;
    if (bug_ != Bug::kSpendBeforeLogged) {
      left = std::max(left, Tokens{});
    }
    credit->set_left(left);
    key.total = std::min(view.terms.size, view.level + left + back);
    key.returning = back > Tokens{};
  }
  return key;
}

bool PrepaidBuckets::decide(const KeyRequest& take, const bucket::LimitSpec& spec, Instant now,
                            DecisionReply& reply) {
  if (allowances_.inherited(take.limit.text) > Tokens{}) {
    return false;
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
  const Holding key = holding(take, *view, now);
  const Tokens total = key.total;
  const Tokens floor = spec.kept_from(take.priority, size);
  const auto wait_for = [&](Tokens tokens) {
    return view->terms.rate.derated(drift_).time_for(tokens);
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
  } else if (!key.listed && view->credit == nullptr && !(view->room && claim_memory(take, key))) {
    reply.verdict = Verdict::kTooManyKeys;
    reply.retry_after = room_waits(now).of(spec, take.limit.text, take.key);
    after = total;
  } else if (!looks && (key.listed || !pay(take, cost, *view)) &&
             !pay_from_allowance(take, cost, key, *view, now)) {
    return false;
  } else if (over) {
    reply.overdraft = take.cost - cost;
    reply.retry_after = wait_for(spec.needed({}) + floor - after);
  } else {
    reply.verdict = Verdict::kAdmitted;
  }
  const Tokens left = take.peek || take.is_trial() ? total : after;
  reply.remaining = spec.may_owe() ? left : std::max(Tokens{}, left);
  return true;
}

void PrepaidBuckets::refund(const LedgerId& id, Tokens amount, Instant now) {
  const BucketTerms implicit = implicit_terms(store_, id.limit, id.key);
  const auto view = look(id.limit, id.key, implicit, now);
  if (!view || amount <= Tokens{}) {
    return;
  }
  Allowance* const allowance = allowances_.find(id.limit);
  if (allowance == nullptr || !allowance->refund(id.key, amount, stamp(now))) {
    bucket::Prepaid* const credit = view->credit;
    if (credit == nullptr) {
      COVERED("a refund of a slow key that is full is of no use");
      return;
    }
    const Tokens back = returning(id.limit, id.key, *credit);
    const Tokens left = std::max(Tokens{}, cut(credit->left() + back, *view) - back);
    credit->set_left(std::max(Tokens{}, cut(left + back + amount, *view) - back));
  }
  const Tokens beyond_log = total(id.limit, id.key, *view, now) - view->level;
  if (beyond_log > Tokens{}) {
    limits_.insert(id.limit);  // the reservation may be the last leader's
    chunks_.note_credit(id, now.slow);
  }
  if (beyond_log > largest_loss(view->terms.size)) {
    COVERED("a refund goes back into a slow key's bucket");
    wanted_.emplace(id, implicit);
  } else if (beyond_log >
             largest_chunk(id.limit, view->terms) + LoggedBuckets::overdraft(view->terms)) {
    log_soon(id, implicit, now);
  }
}

// ---- the log ----

Tokens PrepaidBuckets::chunk_for(const LedgerId& id, const Need& need, Tokens unlogged,
                                 Instant now) {
  const auto view = look(id.limit, id.key, need.implicit, now);
  if (!view) {
    return Tokens{};
  }
  const Tokens left = view->credit == nullptr ? Tokens{} : cut(view->credit->left(), *view);
  const Tokens most = largest_chunk(id.limit, view->terms);
  const Tokens chunk = chunks_.next(id,
                                    {.size = view->terms.size,
                                     .most = most,
                                     .credit = left,
                                     .unlogged = unlogged,
                                     .waiting = need.missing},
                                    now.slow);
  const Tokens overdraft = LoggedBuckets::overdraft(view->terms);
  if (need.missing == Tokens{} && left > most + overdraft) {
    return chunk - left;
  }
  // Whoever waits must find the whole of it, though the bucket mints meanwhile (logged_buckets.h).
  const Tokens over = need.missing > Tokens{} ? overdraft : Tokens{};
  const Tokens target = need.missing + std::max(chunk, over);
  return std::clamp(target - left, Tokens{},
                    std::max(Tokens{}, view->level - unlogged + over + need.debt));
}

std::map<LedgerId, PrepaidBuckets::Need> PrepaidBuckets::needs(const HeldRequests& waiting,
                                                               Instant now) {
  std::map<LedgerId, Need> all;
  const auto add = [&](const DecisionRequest& request, std::optional<Tokens> advance) {
    const Tokens cost = advance.value_or(request.cost);
    const LedgerId id = store_.bucket_of(request.ledger, request.key_text);
    if (moves_.holds_back(request, id, stamp(now))) {
      return;
    }
    Need& need = all[id];
    if (const ConfigRecord* config = request.charge ? store_.limit(id.limit) : nullptr) {
      need.debt = config->spec.debt();
    }
    need.missing = std::min(need.missing + cost, Tokens::micro(Tokens::kMaxMicro));
    need.cheapest = std::min(need.cheapest.value_or(cost), cost);
    need.implicit = implicit_terms(request.implicit.get());
  };
  const auto is_slow = [&](const DecisionRequest& part) {
    const ConfigRecord* policy =
        store_.policy_of(part.ledger.limit, part.ledger.key, part.key_text);
    return policy != nullptr && spends_tokens(policy->spec) && !policy->spec.has_windows() &&
           bucket::kind_of(policy->spec) == bucket::LimitKind::kPrepaid;
  };
  for (const auto& [who, one] : waiting) {
    // Refill cuts a chunk that has to wait, so all slow parts of a joint request get theirs at
    // once.
    for (std::size_t i = 0; i <= one.request.others.size(); ++i) {
      if (i == one.waits_at || is_slow(part_at(one.request, i))) {
        add(part_at(one.request, i), one.screening_of(i).advance);
      }
    }
  }
  for (const DecisionRequest& charge : std::exchange(excesses_, {})) {
    add(charge, std::nullopt);
  }
  if (!all.empty() || !wanted_.empty() || now.slow >= soon_at_) {
    wanted_.merge(std::exchange(soon_, {}));
    soon_at_ = base::kNever;
  }
  for (const auto& [id, implicit] : wanted_) {
    all.try_emplace(id, Need{.implicit = implicit});
  }
  return all;
}

void PrepaidBuckets::add_chunk(const LedgerId& id, const Need& need, SpendAhead& command,
                               Instant now) {
  wanted_.erase(id);
  Allowance* const allowance = allowances_.find(id.limit);
  if (allowance != nullptr && credit_of(id) == nullptr &&
      !allowance->level(id.key, command.stamp) &&
      !allowances_.fits_new_key(*allowance, asked_.size()) && allowance->keys() > 0) {
    return;  // the keys that were admitted already get their places first
  }
  AheadSpend spend{.ledger = id, .implicit = need.implicit, .amount = {}};
  spend.amount = chunk_for(id, need, allowances_.add_unlogged(id, command), now);
  asked_.push_back(id);
  if (bucket::Prepaid* const credit = credit_of(id)) {
    credit->set_wanted(true);
    if (spend.amount < Tokens{}) {
      credit->set_left(credit->left() + spend.amount);  // not ours any more, come what may
      returning_[id] = -spend.amount;
    }
  }
  // Also a chunk of nothing: who waits for it is decided again, and refused.
  command.spends.push_back(std::move(spend));
}

std::optional<SpendAhead> PrepaidBuckets::flush(const HeldRequests& waiting, Instant now) {
  if (in_flight_) {
    return std::nullopt;
  }
  SpendAhead command{.stamp = stamp(now), .spends = {}};
  moves_.begin_entry();
  if (!allowances_.add_deductions(command)) {
    const std::map<LedgerId, Need> all = needs(waiting, now);
    allowances_.add_handed(command, now);
    for (const auto& [id, need] : all) {
      if (need.cheapest) {
        allowances_.note_wait(id, need.implicit, *need.cheapest, command, now);
      }
    }
    for (auto it = all.begin(); it != all.end() && command.spends.size() < kSpendsMax; ++it) {
      add_chunk(it->first, it->second, command, now);
    }
    // Chunks from before an allowance may be too large beside it.
    for (const AllowanceChange& opening : command.allowances) {
      chunks_.list(opening.limit, idle_);
    }
    add_moves(command, now);
    add_returns(command, now);
    add_idle_returns(command, now);
    allowances_.add_batch(command, now);
  }
  const bool stamp_due = (keeps_time() && now.slow >= next_stamp_) || moves_.needs_entry();
  if (command.spends.empty() && command.spent.empty() && command.allowances.empty() && !stamp_due) {
    return std::nullopt;
  }
  in_flight_ = true;
  next_stamp_ =
      next_on_grid(now.slow, store_.buckets().usage().has_work() ? kPassStampEvery : kStampEvery);
  return command;
}

void PrepaidBuckets::add_moves(SpendAhead& command, Instant now) {
  for (const auto& [from, planned] : moves_.planned()) {
    command.moves.push_back(planned.move);
    if (const bucket::Prepaid* credit = credit_of(from); credit != nullptr && !credit->wanted()) {
      add_return(from, *store_.buckets().find(from.limit, from.key), command, now);
    }
  }
}

void PrepaidBuckets::add_idle_returns(SpendAhead& command, Instant now) {
  chunks_.take_idle(now.slow, idle_);
  for (; !idle_.empty() && command.spends.size() < kSpendsMax; idle_.pop_back()) {
    const LedgerId& id = idle_.back();
    const LoggedBuckets::Limit* limit = store_.buckets().find(id.limit, id.key);
    const bucket::Prepaid* credit = credit_of(id);
    if (credit != nullptr && limit->ahead && !credit->wanted() &&
        credit->left() > LoggedBuckets::overdraft(limit->keys.terms())) {
      COVERED("an idle key's credit goes back into its bucket");
      add_return(id, *limit, command, now);
    }
  }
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
    const LoggedBuckets::Limit* limit = store_.buckets().find(TableId(*name));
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
  allowances_.applied(command);
  if (limits_.size() > store_.buckets().limits()) {
    std::erase_if(limits_, [&](const std::string& name) {
      return store_.limit(name) == nullptr && store_.buckets().find(TableId(name)) == nullptr;
    });
  }
  for (std::size_t i = 0; i < command.spends.size() && i < outcome.changes.size(); ++i) {
    const AheadSpend& spend = command.spends[i];
    const bool listed = allowances_.settle(spend.ledger, stamp(now));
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
    if (!listed) {
      credit.set_left(cut(credit.left() + std::max(Tokens{}, spend.amount), *view));
    }
    if (spend.amount > Tokens{}) {
      credit.count_chunk();
    }
    if (credit.left() > largest_loss(view->terms.size) + LoggedBuckets::overdraft(view->terms)) {
      idle_.push_back(spend.ledger);  // the requests that it was logged for may be refused or gone
    }
  }
  // Last, or a key with a chunk in this entry would be credited twice.
  for (const LimitCredits& spent : command.spent) {
    allowances_.settle(spent, stamp(now));
  }
}

void PrepaidBuckets::failed() {
  answered();
  allowances_.failed();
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
  soon_.erase(id);
  return limit != nullptr && limit->ahead && limit->keys.contains(id.key)
             ? take_back(limit->keys, id.key, now)
             : Tokens{};
}

std::vector<LimitCredits> PrepaidBuckets::give_up(const Limits& limits, std::size_t most,
                                                  Instant now) {
  std::vector<LimitCredits> all;
  for (const std::string& name : limits) {
    LimitCredits credits{.limit = name, .keys = {}};
    for (const bool per_key : {false, true}) {
      const LoggedBuckets::Limit* limit = store_.buckets().find(TableId(name, per_key));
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
    std::erase_if(soon_, [&](const auto& one) { return one.first.limit == name; });
  }
  return all;
}

base::TimePoint PrepaidBuckets::next_deadline(Instant now) const {
  if (in_flight_) {
    return base::kNever;
  }
  if (!wanted_.empty() || next_return_ || !idle_.empty()) {
    return now.slow;
  }
  return std::min(
      {keeps_time() ? next_stamp_ : base::kNever, soon_at_, allowances_.next_deadline(now)});
}

// ---- state ----

Tokens PrepaidBuckets::room(std::string_view limit, const KeyHash& key, Instant now) const {
  const auto view = look(limit, key, implicit_terms(store_, limit, key), now);
  return view ? std::max(Tokens{}, view->terms.size - total(limit, key, *view, now)) : Tokens{};
}

Tokens PrepaidBuckets::total(std::string_view limit, const KeyHash& key,
                             const TokenStore::AheadView& view, Instant now) const {
  const Allowance* allowance = allowances_.find(limit);
  if (const auto own = allowance != nullptr ? allowance->level(key, stamp(now)) : std::nullopt) {
    return *own;
  }
  const Tokens deducted = std::clamp(view.level, Tokens{}, allowances_.inherited(limit));
  return view.level - deducted + besides(limit, key, view);
}

Tokens PrepaidBuckets::credit(const LedgerId& id, Instant now) const {
  const auto view = look(id.limit, id.key, {}, now);
  return view ? besides(id.limit, id.key, *view) : Tokens{};
}

Tokens PrepaidBuckets::spendable(const LedgerId& id, Instant now) const {
  const auto view = look(id.limit, id.key, implicit_terms(store_, id.limit, id.key), now);
  return view ? total(id.limit, id.key, *view, now) : Tokens{};
}

}  // namespace brigade::node
