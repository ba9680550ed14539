#include "node/lease/quota_share.h"

#include <algorithm>
#include <utility>

#include "base/check.h"
#include "base/coverage.h"
#include "node/types/injected_bugs.h"

namespace brigade::node {
namespace {

// So much stays here for proxies that come, and fills up buckets that are to be larger.
constexpr std::int64_t kSpare = 250;     // of 1000
constexpr std::int64_t kSpareBusy = 40;  // the same when more is asked for than there is
constexpr std::int64_t kEvenly = 50;     // of 1000: is divided evenly, the rest by demand
constexpr std::int64_t kTremor = 850;    // of 1000: smaller changes are not worth telling
constexpr std::size_t kSentMax = 8;
// Proxies that have just come ask for so much together, as far as anybody can know.
constexpr std::int64_t kGuess = 250;  // of 1000
// What proxies are told is a multiple of this: a token in 100 seconds.
constexpr std::int64_t kToldGrain = 10'000'000;
// What is less than a proxy has comes so long before the end of that.
constexpr base::Duration kBeforeEnd = base::seconds(1);
// So long before that, the share is asked for it.
constexpr base::Duration kAskBefore = base::seconds(2);
// Envoy's; what it has is at least so old when it first reports to another node.
constexpr base::Duration kReportsEvery = base::seconds(5);

// What one proxy is believed to be asked for: sums of it have room in a Rate.
Rate most_of(Rate limit) {
  constexpr std::int64_t kMost = Rate::kMaxNano / (8 * QuotaShare::kProxiesMax);
  return Rate::nano_per_second(4 * std::min(limit.nano_per_second(), kMost));
}

void add_up(Tokens& total, Tokens more) {
  total = std::min(total + more, Tokens::micro(Tokens::kMaxMicro));
}

Assignment larger(const Assignment& a, const Assignment& b) {
  return {.rate = std::max(a.rate, b.rate), .size = std::max(a.size, b.size)};
}

}  // namespace

QuotaShare::QuotaShare(const LedgerId& ledger, const Rules& rules)
    : ledger_(ledger), rules_(rules), share_(1, rules.drift, rules.bug) {}

// ---- what proxies may still use ----

void QuotaShare::count(Uses& uses) {
  uses.most = {};
  for (const Sent& one : uses.sent) {
    uses.most = larger(uses.most, one.what);
  }
}

void QuotaShare::add(Uses& uses, const Sent& sent) {
  std::erase_if(uses.sent, [&](const Sent& one) {
    return one.what.rate <= sent.what.rate && one.what.size <= sent.what.size;
  });
  if (uses.sent.size() >= kSentMax) {
    Sent& last = uses.sent.back();
    last = {.what = larger(last.what, sent.what), .ends = sent.ends};
  } else {
    uses.sent.push_back(sent);
  }
  count(uses);
}

void QuotaShare::hold(Instant now) {
  all_ = {};
  next_end_ = base::kNever;
  const auto sum = [&](const Uses& uses) {
    all_.rate += uses.most.rate;
    all_.size += uses.most.size;
    for (const Sent& one : uses.sent) {
      next_end_ = std::min(next_end_, one.ends);
    }
  };
  for (const auto& [id, proxy] : proxies_) {
    sum(proxy.uses);
  }
  std::for_each(ended_.begin(), ended_.end(), sum);
  const bool injected = rules_.bug == Bug::kAssignedUncharged;
  share_.assign(all_.rate, injected ? Tokens{} : all_.size, now);
}

void QuotaShare::expire(Instant now) {
  if (now.slow < next_end_) {
    return;
  }
  const auto end = [&](Uses& uses) {
    std::erase_if(uses.sent, [&](const Sent& one) { return one.ends <= now.slow; });
    count(uses);
  };
  for (auto& [id, proxy] : proxies_) {
    end(proxy.uses);
  }
  std::for_each(ended_.begin(), ended_.end(), end);
  std::erase_if(ended_, [](const Uses& uses) { return uses.sent.empty(); });
  share_.mint(now);
  hold(now);
}

// What was assigned under a session that is over counts in its account, until that has ended.
void QuotaShare::follow_session(Instant now) {
  if (share_.account() == account_) {
    return;
  }
  account_ = share_.account();
  for (auto& [id, proxy] : proxies_) {
    if (proxy.has.size > Tokens{}) {
      proxy.keeps = proxy.has.rate;
      proxy.keeps_until = now.slow - (now.fast - proxy.sent_at) + rules_.assignment - kBeforeEnd;
    }
    proxy.has = {};
    proxy.uses = {};
  }
  ended_.clear();
  hold(now);
}

void QuotaShare::retire(Proxy& proxy) {
  if (!proxy.uses.sent.empty()) {
    ended_.push_back(std::exchange(proxy.uses, {}));
  }
  proxy.has = {};
}

// ---- proxies ----

bool QuotaShare::report(ProxyId id, const ProxyUsage& usage, Rate limit, Instant now) {
  const bool comes = !proxies_.contains(id);
  if (comes && proxies_.size() >= kProxiesMax) {
    return false;
  }
  Proxy& proxy = proxies_[id];
  const bool measured = usage.elapsed > base::Duration::zero();
  // Envoy cuts off parts of a second.
  const base::Duration elapsed = comes ? usage.elapsed : now.slow - proxy.reported_at;
  proxy.reported_at = now.slow;
  if (measured && elapsed > base::Duration::zero()) {
    proxy.demand =
        std::min(most_of(limit), Rate::of(usage.admitted + usage.refused, elapsed).whole_nano());
  }
  if (comes && measured && usage.admitted > Tokens{}) {
    COVERED("a proxy comes with an assignment of another node");
    proxy.keeps = Rate::of(usage.admitted, usage.elapsed).whole_nano();
    proxy.keeps_until = now.slow + rules_.assignment - kReportsEvery - kBeforeEnd;
  } else if (measured && usage.admitted == Tokens{} && usage.refused > Tokens{}) {
    proxy.keeps_until = {};  // it has nothing any more
  }
  const auto fresh = std::count_if(proxies_.begin(), proxies_.end(),
                                   [](const auto& one) { return !one.second.demand; });
  guess_ = adapted(limit).scaled(kGuess, 1000 * std::max<std::int64_t>(1, fresh));
  if (forecast_) {
    forecast_->set_demand(lacking(now), now.slow);
  }
  add_up(share_.totals().admitted, usage.admitted);
  add_up(share_.totals().refused, usage.refused);
  return true;
}

// Their machines may be gone: connections do not tell.
void QuotaShare::forget_the_silent(Instant now) {
  for (auto one = proxies_.begin(); one != proxies_.end();) {
    if (now.slow - one->second.reported_at > 4 * kReportsEvery) {
      COVERED("a proxy is not heard of any more");
      retire(one->second);
      one = proxies_.erase(one);
    } else {
      ++one;
    }
  }
}

void QuotaShare::leave(ProxyId id, Instant now) {
  follow_session(now);
  if (auto proxy = proxies_.extract(id)) {
    retire(proxy.mapped());
  }
}

bool QuotaShare::has_enough(const Proxy& proxy, Instant now) {
  return now.slow + kAskBefore < proxy.keeps_until;
}

Rate QuotaShare::lacking(Instant now) const {
  Rate sum;
  for (const auto& [id, proxy] : proxies_) {
    sum += has_enough(proxy, now) ? Rate{} : demand_of(proxy);
  }
  return sum;
}

Assignment QuotaShare::target(const Proxy& proxy, Instant now) const {
  const Rate whole = std::max(share_.told_rate(), Rate::nano_per_second(1));
  const Rate all = std::min(adapted(share_.told_rate()), ceiling_.value_or(whole));
  const Tokens room =
      ceiling_ ? share_.told_size().scaled(all.nano_per_second(), whole.nano_per_second())
               : share_.told_size().scaled(factor_, kWholeFactor);
  const auto proxies = static_cast<std::int64_t>(proxies_.size());
  const Rate evenly = all.scaled(kEvenly, 1000 * proxies) + Rate::nano_per_second(1);
  const Rate asked = lacking(now) + (has_enough(proxy, now) ? demand_of(proxy) : Rate{});
  const bool busy = std::max(asked, expected_.value_or(Rate{})) > all.scaled(1, 2);
  const std::int64_t part = 1000 - (busy ? kSpareBusy : kSpare);
  const std::int64_t weight = (demand_of(proxy) + evenly).nano_per_second();
  const std::int64_t weights = (asked + evenly.scaled(proxies, 1)).nano_per_second();
  const Tokens size = room.scaled(part, 1000).scaled(weight, weights);
  Assignment wanted{.rate = all.scaled(part, 1000).scaled(weight, weights),
                    .size = Tokens::whole(size.floor())};
  if (wanted.size == Tokens{} && share_.told_size() >= share_.bucket().size()) {
    wanted.size = Tokens::whole(1);  // unless the share is to be smaller than what is assigned
  }
  return wanted;
}

// A bucket that becomes larger keeps the part of it that is full: its new room may come with as
// many tokens. One that becomes smaller may do so at once, and counts as before until its time is
// over.
Assignment QuotaShare::reachable(const Proxy& proxy, const Assignment& target) const {
  const Assignment& most = proxy.uses.most;
  const Rate free = std::max(Rate{}, share_.rate() - all_.rate);
  const Tokens tokens = Tokens::whole(share_.bucket().level().floor());
  return {.rate = std::min(target.rate, most.rate + free),
          .size = std::min(target.size, proxy.has.size + tokens)};
}

std::optional<Assignment> QuotaShare::assign(ProxyId id, bool prolongs, Instant now) {
  const auto found = proxies_.find(id);
  follow_session(now);
  if (found == proxies_.end() || !share_.valid(now)) {
    return std::nullopt;
  }
  share_.mint(now);
  expire(now);
  Proxy& proxy = found->second;
  // An assignment that comes when the last one has ended begins with a full bucket.
  const Drift drift = rules_.drift;
  const base::Duration surely =
      drift.derate(drift.derate(rules_.assignment) - rules_.assignment_way);
  if (proxy.has.size > Tokens{} && now.fast - proxy.sent_at >= surely &&
      rules_.bug != Bug::kAssignedAgain) {
    if (!prolongs) {
      return std::nullopt;
    }
    retire(proxy);
  }
  const Assignment wanted = target(proxy, now);
  Assignment next = reachable(proxy, wanted);
  const auto near = [](auto a, auto b) { return a <= b && a >= b.scaled(kTremor, 1000); };
  const bool shrinks =
      share_.told_rate() < share_.rate() || share_.told_size() < share_.bucket().size();
  const Assignment& has = proxy.has;
  const bool as_before = has.size > Tokens{} &&
                         (near(has.rate, next.rate) || (!shrinks && near(next.rate, has.rate))) &&
                         (near(has.size, next.size) || (!shrinks && near(next.size, has.size)));
  if (as_before) {
    // A report is answered anyway, so a proxy that refuses requests gets even a small raise.
    // Such raises leave half of the spare rate, or noisy demand would use it all up.
    const bool raises =
        prolongs && demand_of(proxy) > has.rate && next.rate > has.rate &&
        all_.rate + next.rate - has.rate <= share_.rate().scaled(1000 - kSpareBusy / 2, 1000);
    next = {.rate = raises ? next.rate : has.rate, .size = has.size};
  }
  const Rate told = Rate::nano_per_second(next.rate.derated(rules_.drift).nano_per_second() /
                                          kToldGrain * kToldGrain);
  const bool worse = !ceiling_ && next.rate < proxy.keeps && now.slow < proxy.keeps_until;
  if (next.size <= Tokens{} || told <= Rate{} || worse || (as_before && !prolongs)) {
    return std::nullopt;
  }
  const Tokens more = std::max(Tokens{}, next.size - has.size);
  if (rules_.bug != Bug::kAssignedUncharged && !share_.take(more, Tokens{})) {
    return std::nullopt;
  }
  proxy.has = next;
  proxy.sent_at = now.fast;
  proxy.keeps_until = {};
  if (rules_.bug == Bug::kAssignedTwice) {
    proxy.uses = {};
  }
  add(proxy.uses,
      {.what = next,
       .ends = now.slow + rules_.drift.outlast(rules_.assignment + rules_.assignment_way)});
  hold(now);
  return Assignment{.rate = told, .size = next.size};
}

void QuotaShare::set_factor(double factor) {
  factor_ = std::max<std::int64_t>(1, static_cast<std::int64_t>(factor * kWholeFactor));
}

// A report tells of demand late, and another node's assignments must end before this one has more.
void QuotaShare::set_predicts(bool predicts) {
  if (predicts != bool(forecast_)) {
    const base::Duration lead = 2 * kReportsEvery + rules_.assignment + rules_.assignment_way;
    forecast_ = predicts ? std::make_unique<DemandForecast>(lead) : nullptr;
    expected_.reset();
  }
}

// ---- state ----

ProxyUsage QuotaShare::usage_over(base::Duration elapsed) const {
  ProxyUsage usage{.admitted = {}, .refused = {}, .elapsed = elapsed};
  for (const auto& [id, proxy] : proxies_) {
    const Rate demand = demand_of(proxy);
    const Rate admitted =
        std::min(demand, proxy.has.size > Tokens{} ? proxy.has.rate : proxy.keeps);
    add_up(usage.admitted, admitted.over(elapsed));
    add_up(usage.refused, (demand - admitted).over(elapsed));
  }
  return usage;
}

DemandReport QuotaShare::demand_report(Instant now) {
  follow_session(now);
  forget_the_silent(now);
  share_.mint(now);
  expire(now);
  if (forecast_) {
    forecast_->set_demand(lacking(now), now.slow);
    expected_ = forecast_->expected(now.slow);
  }
  const auto priced = [&](Rate rate) {
    return std::min(rate.scaled(kWholeFactor, factor_), Rate::nano_per_second(Rate::kMaxNano / 2));
  };
  const bool valid = share_.valid(now);
  return {.ledger = ledger_,
          .own = {.level = valid ? share_.bucket().level() : Tokens{},
                  .most = valid ? share_.bucket().size() - share_.bucket().held() : Tokens{},
                  .rate = valid ? share_.rate() : Rate{},
                  .demand = priced(lacking(now))},
          .totals = share_.totals(),
          .forecast = expected_ ? std::optional(priced(*expected_)) : std::nullopt,
          .ceiling = ceiling_};
}

void QuotaShare::check_invariants() const {
  share_.check_invariants();
}

}  // namespace brigade::node
