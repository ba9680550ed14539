// The share of a limit that this node assigns to proxies: who has how much of it.
//
// A proxy refills its own bucket until its assignment's time is over, whatever becomes of this
// node. So each assignment counts until it has certainly ended, also when a smaller one has
// replaced it.
//
// Source: protocol 5.7. Threads: single-threaded (owner: node). Limits: kProxiesMax.
#pragma once

#include <cstddef>
#include <map>
#include <memory>
#include <optional>
#include <vector>

#include "node/lease/demand_forecast.h"
#include "node/lease/share_bucket.h"
#include "node/types/assignment.h"
#include "node/types/rules.h"

namespace brigade::node {

class QuotaShare {
 public:
  static constexpr std::size_t kProxiesMax = 1000;

  QuotaShare(const LedgerId& ledger, const Rules& rules);

  // What a proxy says of its bucket. `limit`: the rate of all shares. False: there are too many.
  bool report(ProxyId proxy, const ProxyUsage& usage, Rate limit, Instant now);
  // What the proxy is to be told; nothing: it keeps what it has, or there is nothing for it.
  // `prolongs`: it has just reported, and hears of its assignment again if it has not changed.
  std::optional<Assignment> assign(ProxyId proxy, bool prolongs, Instant now);
  // Its bucket has ended, or nobody hears of it any more.
  void leave(ProxyId proxy, Instant now);

  // While the limit's rate adapts, proxies are assigned only this part of the share, and the share
  // is asked for accordingly more (protocol 10.1). Requires: 0 < factor <= 1.
  void set_factor(double factor);
  // Its proxies together are assigned no more than this (protocol 10.4).
  void set_ceiling(std::optional<Rate> ceiling) { ceiling_ = ceiling; }
  // Whether it forecasts the demand of all its proxies together.
  void set_predicts(bool predicts);

  // What the proxies admit and refuse in this time, if their demand is as last reported.
  [[nodiscard]] ProxyUsage usage_over(base::Duration elapsed) const;
  [[nodiscard]] bool empty() const { return proxies_.empty(); }
  // What its proxies are asked for; not those that still have what others gave them: taking it from
  // somebody would take longer than that returns.
  [[nodiscard]] Rate lacking(Instant now) const;
  [[nodiscard]] DemandReport demand_report(Instant now);
  ShareBucket& share() { return share_; }
  [[nodiscard]] const ShareBucket& share() const { return share_; }
  [[nodiscard]] const LedgerId& ledger() const { return ledger_; }
  void check_invariants() const;

 private:
  struct Sent {
    Assignment what;
    TimePoint ends;  // slow line: no proxy uses it any more
  };
  // All that one proxy may still use.
  struct Uses {
    std::vector<Sent> sent;
    Assignment most;  // of these: what counts
  };
  struct Proxy {
    std::optional<Rate> demand;  // nothing: it has reported once
    TimePoint reported_at{};     // slow line
    Assignment has;       // what it was told last; a size of 0: nothing that it certainly has
    TimePoint sent_at{};  // fast line
    Uses uses;
    // It goes on with what another session or node gave it. Replaced by less it would admit less.
    Rate keeps;
    TimePoint keeps_until{};  // slow line
  };

  static constexpr std::int64_t kWholeFactor = 1'000'000'000;

  [[nodiscard]] Rate adapted(Rate rate) const { return rate.scaled(factor_, kWholeFactor); }
  void follow_session(Instant now);
  void expire(Instant now);
  static void add(Uses& uses, const Sent& sent);
  static void count(Uses& uses);
  [[nodiscard]] Rate demand_of(const Proxy& proxy) const { return proxy.demand.value_or(guess_); }
  // Of others.
  [[nodiscard]] static bool has_enough(const Proxy& proxy, Instant now);
  // What it should have, of what this node should have.
  [[nodiscard]] Assignment target(const Proxy& proxy, Instant now) const;
  // The nearest to that which can be given now.
  [[nodiscard]] Assignment reachable(const Proxy& proxy, const Assignment& target) const;
  // The room and the rate that all of them take.
  void hold(Instant now);
  void retire(Proxy& proxy);
  void forget_the_silent(Instant now);

  LedgerId ledger_;
  Rules rules_;
  ShareBucket share_;
  Account account_;  // under which all of this was assigned
  std::map<ProxyId, Proxy> proxies_;
  std::vector<Uses> ended_;  // of proxies that are gone, until their time is over
  Rate guess_;               // the demand of a proxy that has reported once
  Assignment all_;           // that counts, of all
  std::int64_t factor_ = kWholeFactor;
  std::optional<Rate> ceiling_;
  TimePoint next_end_ = base::kNever;
  std::unique_ptr<DemandForecast> forecast_;
  std::optional<Rate> expected_;  // as last reported
};

}  // namespace brigade::node
