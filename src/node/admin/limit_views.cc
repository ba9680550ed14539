#include "node/admin/limit_views.h"

#include <algorithm>
#include <tuple>

#include "bucket/fairness.h"
#include "node/types/key_space.h"

namespace brigade::node {
namespace {

// What was asked of a limit, at one node or at several.
struct Usage {
  double offered = 0;  // per second, now
  double admitted = 0;
  double refused = 0;
  double waiting = 0;  // requests, now
  bool paused = false;

  void add(const BucketReport& bucket) {
    offered += bucket.offered.as_double();
    admitted += bucket.totals.admitted.as_double();
    refused += bucket.totals.refused.as_double();
    waiting += bucket.waits.waiting;
  }
  // The higher, the busier. After the pause comes an estimate of what is refused per second.
  [[nodiscard]] std::tuple<bool, double, double, double, double, double> rank() const {
    return {paused,  refused > 0 ? offered * refused / (admitted + refused) : 0,
            waiting, offered,
            refused, admitted};
  }
};

Usage usage_of(const BucketReport& bucket) {
  Usage usage;
  usage.add(bucket);
  return usage;
}

}  // namespace

std::optional<ChosenLimits> matching_limits(const GetStatus& request, const ConfigsByName& limits) {
  ChosenLimits chosen;
  if (!request.limit.empty()) {
    chosen.names.push_back(request.limit);
    chosen.total = limits.count(request.limit);
    return chosen;
  }
  if (!request.matches && request.most == SIZE_MAX && request.buckets) {
    return std::nullopt;
  }
  if (!request.matches && request.most == 0) {
    chosen.total = limits.size();
    return chosen;
  }
  for (const auto& [name, config] : limits) {
    if (!request.matches || request.matches(name)) {
      chosen.names.push_back(name);
    }
  }
  chosen.total = chosen.names.size();
  return chosen;
}

std::vector<BucketReport> busiest_buckets(std::vector<BucketReport> buckets, std::size_t most) {
  std::erase_if(buckets,
                [](const BucketReport& one) { return usage_of(one).rank() == Usage().rank(); });
  if (buckets.size() > most) {
    const auto end = buckets.begin() + static_cast<std::ptrdiff_t>(most);
    std::nth_element(buckets.begin(), end, buckets.end(),
                     [](const BucketReport& a, const BucketReport& b) {
                       return std::pair(usage_of(b).rank(), std::string_view(a.ledger.limit)) <
                              std::pair(usage_of(a).rank(), std::string_view(b.ledger.limit));
                     });
    buckets.erase(end, buckets.end());
  }
  return buckets;
}

void keep_busiest(ChosenLimits& chosen, const Surveys& surveys, std::size_t most) {
  std::vector<std::string>& names = chosen.names;
  std::vector<std::pair<Usage, std::size_t>> ranked(names.size());  // with the name's position
  for (std::size_t i = 0; i < names.size(); ++i) {
    ranked[i].second = i;
  }
  for (const auto& [member, survey] : surveys) {
    for (const BucketReport& bucket : survey.buckets) {
      const auto name = std::lower_bound(names.begin(), names.end(), bucket.ledger.limit);
      if (name != names.end() && *name == bucket.ledger.limit) {
        ranked[static_cast<std::size_t>(name - names.begin())].first.add(bucket);
      }
    }
    for (const BanRecord& pause : survey.bans) {
      const auto name = std::ranges::lower_bound(names, pause.id.limit);
      if (name != names.end() && *name == pause.id.limit) {
        ranked[static_cast<std::size_t>(name - names.begin())].first.paused = true;
      }
    }
  }
  const auto end = ranked.begin() + static_cast<std::ptrdiff_t>(std::min(most, ranked.size()));
  std::partial_sort(ranked.begin(), end, ranked.end(), [](const auto& a, const auto& b) {
    return std::pair(b.first.rank(), a.second) < std::pair(a.first.rank(), b.second);
  });
  std::vector<std::string> busiest;
  for (auto one = ranked.begin(); one != end; ++one) {
    busiest.push_back(std::move(names[one->second]));
  }
  std::sort(busiest.begin(), busiest.end());
  names = std::move(busiest);
}

void LimitViews::read(NodeId member, const SurveyReply& survey) {
  for (const PoolReport& pool : survey.pools) {
    reports_[pool.ledger.limit].pool = &pool;
  }
  for (const BanRecord& pause : survey.bans) {
    reports_[pause.id.limit].paused_until_ms = pause.ends_ms;
  }
  for (const SlotsStatus& slots : survey.slots) {
    reports_[slots.limit].slots.add(slots);
  }
  for (const WatchStatus& watch : survey.watches) {
    reports_[watch.limit].watch = watch;
  }
  for (const AdaptStatus& status : survey.adapting) {
    if (std::optional<AdaptStatus>& known = reports_[status.limit].adapt) {
      known->merge(status);
    } else {
      known = status;
    }
  }
  for (const BucketReport& bucket : survey.buckets) {
    reports_[bucket.ledger.limit].buckets.emplace_back(member, &bucket);
  }
}

void LimitViews::add(const bucket::LimitSpec& spec) {
  LimitView& limit = views_.emplace_back(
      LimitView{.spec = spec,
                .shard = ShardMap::home_of(spec.name, members_.self().shards).value(),
                .pool = {.effective_rate = spec.rate, .effective_burst = spec.burst}});
  limit.slots = {.limit = spec.name, .allowed = spec.per_key ? 0 : spec.in_flight};
  const auto found = reports_.extract(spec.name);
  if (!found) {
    return;
  }
  const Reports& reports = found.mapped();
  limit.pool = reports.pool != nullptr ? *reports.pool : limit.pool;
  limit.adapt = reports.adapt;
  limit.watch = reports.watch;
  limit.paused_until_ms = reports.paused_until_ms;
  if (reports.adapt && spec.has_slots() && !spec.per_key) {
    limit.slots.allowed = static_cast<std::uint64_t>(reports.adapt->lowest.limit);
  }
  limit.slots.allowed = reports.slots.keys > 0 ? 0 : limit.slots.allowed;  // else it is idle
  limit.slots.add(reports.slots);
  limit.buckets.reserve(reports.buckets.size());
  std::uint64_t waiting = 0;  // a leader does not count the calls that clients hold
  for (const auto& [id, bucket] : reports.buckets) {
    waiting += spec.has_slots() ? bucket->waits.waiting : 0;
    limit.slots.waiting = std::max(limit.slots.waiting, waiting);
    const bucket::LendFlow flow{.lent = bucket->totals.lent, .borrowed = bucket->totals.borrowed};
    limit.lend_balance = std::max(limit.lend_balance, bucket::lend_imbalance(flow));
    limit.buckets.push_back({.node = members_.name_of(id), .report = *bucket});
    for (const Loan& loan : bucket->loans) {
      limit.buckets.back().lent_to.emplace_back(members_.name_of(loan.to), loan.amount);
    }
  }
  std::sort(limit.buckets.begin(), limit.buckets.end(),
            [](const BucketView& a, const BucketView& b) { return a.node < b.node; });
}

bool LimitViews::build(const ConfigsByName& limits, std::size_t& left) {
  for (; unread_ != surveys_.end(); ++unread_) {
    if (left == 0) {
      return false;
    }
    read(unread_->first, unread_->second);
    left -= std::min(left, unread_->second.buckets.size());
  }
  views_.reserve(chosen_ ? chosen_->names.size() : limits.size());
  if (chosen_) {
    const std::vector<std::string>& names = chosen_->names;
    auto name = std::upper_bound(names.begin(), names.end(), last_);
    for (; name != names.end() && left > 0; ++name, --left) {
      last_ = *name;
      if (const auto found = limits.find(*name); found != limits.end()) {
        add(found->second.spec);
      }
    }
    return name == names.end();
  }
  auto limit = limits.upper_bound(last_);
  for (; limit != limits.end() && left > 0; ++limit, --left) {
    last_ = limit->first;
    add(limit->second.spec);
  }
  return limit == limits.end();
}

void LimitViews::move_to(StatusView& status) {
  status.limits = std::move(views_);
  if (chosen_) {
    status.limits_total = chosen_->total;
  }
}

}  // namespace brigade::node
