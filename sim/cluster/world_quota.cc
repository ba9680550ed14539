// Proxies that admit by themselves (protocol 5.7).
#include <algorithm>
#include <utility>

#include "sim/cluster/checkers/checkers.h"
#include "sim/cluster/machine.h"
#include "sim/cluster/proxy.h"
#include "sim/cluster/world.h"

namespace brigade::sim {
namespace {

constexpr Duration kNewsEvery = base::milliseconds(250);

}  // namespace

void World::add_proxy(const ProxyLoad& load) {
  auto& proxy = *proxies_.emplace_back(std::make_unique<Proxy>());
  proxy.limit = load.limit;
  proxy.per_second = load.per_second;
  proxy.until = load.until;
  proxy.reports_every = load.reports_every;
  proxy.ppm = config_.faults.drift ? static_cast<std::int64_t>(rng_.below(1999)) - 999 : 0;
  proxy.machine = load.machine;
  at(std::max(now_, load.from), [this, &proxy] {
    connect(proxy);
    report(proxy);
    arrive(proxy);
  });
}

void World::set_proxy_load(std::size_t proxy, double per_second) {
  proxies_.at(proxy)->per_second = per_second;
}

void World::disconnect(Proxy& proxy) {
  Machine& machine = *machines_[proxy.machine];
  if (machine.node && machine.life == proxy.life) {
    machine.node->end_assignment(proxy.limit, proxy.id, clock(machine));
  }
}

// A connection ends with its process: another one, perhaps at another machine, is another proxy.
void World::connect(Proxy& proxy) {
  if (proxy.id != 0) {
    disconnect(proxy);
    proxy.machine = rng_.below(machines_.size());
  }
  proxy.life = machines_[proxy.machine]->life;
  proxy.id = ++next_proxy_;
}

void World::report(Proxy& proxy) {
  if (now_ >= proxy.until) {
    return disconnect(proxy);
  }
  const Duration since = now_ - proxy.reported;
  proxy.usage.elapsed = proxy.reported == TimePoint{} ? Duration{0} : since;
  const Machine& machine = *machines_[proxy.machine];
  if (!machine.node || machine.life != proxy.life ||
      rng_.below(1000) < config_.faults.loss_permille) {
    connect(proxy);
  }
  const node::ProxyUsage usage = std::exchange(proxy.usage, {});
  proxy.reported = now_;
  ask_assignment(proxy, usage);
  at(now_ + proxy.reports_every, [this, &proxy] { report(proxy); });
  for (Duration news = kNewsEvery; news < proxy.reports_every; news += kNewsEvery) {
    at(now_ + news, [this, &proxy] { ask_assignment(proxy, std::nullopt); });
  }
}

void World::ask_assignment(Proxy& proxy, const std::optional<node::ProxyUsage>& usage) {
  Machine& machine = *machines_[proxy.machine];
  if (!machine.node || machine.life != proxy.life || now_ < machine.paused_until) {
    return;
  }
  const Instant now = clock(machine);
  const auto reply =
      machine.node->assign({.limit = proxy.limit, .proxy = proxy.id, .usage = usage}, now);
  if (reply.kind == node::AssignmentReply::Kind::kAssigned && now.fast < reply.valid_until) {
    const bool slow = rng_.below(1000) < config_.faults.slow_permille;
    const Duration way = some(slow ? base::milliseconds(4900) : base::milliseconds(20));
    const TimePoint last = proxy.coming.empty() ? now_ : proxy.coming.back().at;
    const TimePoint comes = std::max(last, now_ + way);
    proxy.coming.push_back(
        {.what = reply.assignment,
         .account = std::as_const(machine).node->quota(proxy.limit)->share().account(),
         .at = comes});
    at(comes, [this, &proxy] { assigned(proxy); });
  }
  settle(machine);
}

void World::assigned(Proxy& proxy) {
  const Proxy::AssignmentInFlight come = proxy.coming.front();
  proxy.coming.pop_front();
  const node::Assignment has = now_ < proxy.ends ? proxy.has : node::Assignment{};
  if (!(come.what == has)) {
    const Tokens level = Proxy::refitted(has, proxy.level(now_), come.what);
    proxy.bucket = bucket::TokenBucket(come.what.rate, come.what.size, level, proxy.clock(now_));
  }
  proxy.has = come.what;
  proxy.account = come.account;
  // By its own clock, which may be slow.
  proxy.ends = now_ + config_.assignment + config_.assignment * -proxy.ppm / 1'000'000;
  ++totals_.assignments;
}

void World::arrive(Proxy& proxy) {
  if (now_ >= proxy.until) {
    return;
  }
  at(now_ + exponential(Duration(static_cast<std::int64_t>(1e9 / proxy.per_second))),
     [this, &proxy] { arrive(proxy); });
  const Tokens cost = Tokens::whole(1);
  ++totals_.requests;
  totals_.offered += cost;
  totals_.limits[proxy.limit].offered += cost;
  offer_central(proxy.limit, {}, cost, Duration{0});
  proxy.bucket.mint(proxy.clock(now_));
  if (now_ < proxy.ends && proxy.bucket.take(cost, Tokens{})) {
    proxy.usage.admitted += cost;
    totals_.by_proxies += cost;
    admitted(*machines_[proxy.machine], proxy.limit, cost);
    checkers_->admissions().spent({.limit = proxy.limit, .key = {}}, cost, now_);
  } else {
    proxy.usage.refused += cost;
  }
}

}  // namespace brigade::sim
