#include "sim/cluster/checkers/backup_checker.h"

#include <algorithm>

#include "bucket/limit_kind.h"

namespace brigade::sim {

void BackupChecker::declare(const bucket::LimitSpec& spec) {
  terms_[{.limit = spec.name, .key = {}}] = {.rate = spec.steady_rate(),
                                             .burst = spec.burst,
                                             .spread = bucket::has_shares(bucket::kind_of(spec))};
}

void BackupChecker::set_terms(const Bucket& key, const bucket::KeyTerms& terms) {
  terms_[key] = {.rate = base::Rate::of(terms.rate.amount, terms.rate.period),
                 .burst = terms.burst};
}

const BackupChecker::Terms& BackupChecker::terms_of(const Bucket& bucket) const {
  const auto own = terms_.find(bucket);
  return own != terms_.end() ? own->second : terms_.at({.limit = bucket.limit, .key = {}});
}

void BackupChecker::decided_before(const Request& request, const node::Decision& decision) {
  if (decision.admitted() && begun_ == base::kNever) {
    admitted_.push_back(request);
  }
}

// An admission counts from when it was asked for, which leaves the bucket the most refill.
void BackupChecker::backup_begins(base::TimePoint now) {
  begun_ = now;
  const auto add = [&](const Bucket& bucket, base::Tokens cost, base::TimePoint at) {
    Spent& spent = before_.try_emplace(bucket, Spent{.amount = {}, .at = at}).first->second;
    const base::Tokens minted = terms_of(bucket).rate.over(at - spent.at);
    spent = {.amount = std::max(base::Tokens{}, spent.amount - minted) + cost, .at = at};
  };
  std::ranges::stable_sort(admitted_, {}, &Request::asked);
  for (const Request& request : admitted_) {
    add(request.bucket, request.cost, request.asked);
  }
  for (const auto& [bucket, spent] : before_) {
    add(bucket, {}, now);
  }
}

void BackupChecker::cleared(base::TimePoint now) {
  cleared_ = now;
  after_.clear();
}

base::Tokens BackupChecker::allowed(const Bucket& bucket, base::TimePoint now) const {
  constexpr base::Tokens kRounding = base::Tokens::micro(1000);
  const Terms& terms = terms_of(bucket);
  const auto spent = before_.find(bucket);
  return terms.burst - (spent == before_.end() ? base::Tokens{} : spent->second.amount) +
         terms.rate.over(now - begun_) + kRounding;
}

void BackupChecker::decided_after(const Request& request, const node::Decision& decision,
                                  base::TimePoint now) {
  if (!decision.admitted() && !decision.refused()) {
    return;
  }
  const Bucket& bucket = request.bucket;
  const Terms& terms = terms_of(bucket);
  if (!finishing_ && !terms.spread) {
    fail(bucket, "was decided before the restore had loaded everything");
  }
  const base::Tokens taken = decision.admitted() ? request.cost : base::Tokens{};
  const base::Tokens has = taken + decision.remaining;
  if (has > terms.burst) {
    fail(bucket, "has " + std::to_string(has.as_double()) + " tokens, above its burst");
  }
  base::Tokens& admitted = after_[bucket];
  admitted += request.asked >= cleared_ ? taken : base::Tokens{};
  // The `remaining` of a spread limit is an estimate (protocol 6.28), so only admissions count.
  const base::Tokens shown = std::max(terms.spread ? taken : has, admitted);
  if (const base::Tokens excess = shown - allowed(bucket, now); excess > base::Tokens{}) {
    fail(bucket, "has " + std::to_string(excess.as_double()) + " tokens too many");
  }
}

void BackupChecker::fail(const Bucket& bucket, const std::string& what) {
  if (broken_.empty()) {
    broken_ = "in the restored cluster, " + bucket.limit +
              (bucket.key.empty() ? "" : " of " + bucket.key) + " " + what;
  }
}

}  // namespace brigade::sim
