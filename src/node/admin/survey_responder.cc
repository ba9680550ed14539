#include "node/admin/survey_responder.h"

#include <algorithm>
#include <iterator>
#include <map>
#include <set>
#include <string_view>
#include <utility>

#include "node/admin/key_commands.h"
#include "node/admin/limit_views.h"
#include "node/shard/replica.h"

namespace brigade::node {
namespace {

// After a stall, each node of a large cluster has a closed breaker with a history for most others.
std::vector<BreakerReport> worth_telling(std::vector<BreakerReport> breakers) {
  constexpr std::size_t kClosedMost = 16;
  std::size_t closed = 0;
  std::erase_if(breakers, [&](const BreakerReport& one) {
    return one.state == base::Breaker::State::kClosed && ++closed > kClosedMost;
  });
  return breakers;
}

std::vector<BanRecord> pauses_of_limits(const Replicas& replicas) {
  std::vector<BanRecord> pauses;
  for (const auto& [shard, replica] : replicas) {
    if (!replica->serves()) {
      continue;
    }
    const TokenStore& store = replica->store();
    for (const auto& [limit, count] : store.bans().counts()) {
      if (const ConfigRecord* config = store.limit(limit);
          config != nullptr && !config->spec.per_key) {
        std::ranges::move(store.bans().select({.most = 1, .limit = limit}),
                          std::back_inserter(pauses));
      }
    }
  }
  keep_first_bans(pauses, BansQuery::kMost);
  return pauses;
}

}  // namespace

std::vector<SlotsStatus> slots_of(const Replicas& replicas, std::string_view only) {
  std::map<std::string, SlotsStatus> by_limit;
  for (const auto& [shard, replica] : replicas) {
    replica->add_slots(by_limit, only);
  }
  std::vector<SlotsStatus> all;
  for (auto& [limit, status] : by_limit) {
    status.limit = limit;
    all.push_back(std::move(status));
  }
  return all;
}

void keep_first_bans(std::vector<BanRecord>& bans, std::size_t most) {
  const auto key_of = [](const BanRecord& ban) { return ban.id.key; };
  std::ranges::sort(bans, {}, key_of);
  bans.erase(std::ranges::unique(bans, {}, key_of).begin(), bans.end());
  bans.resize(std::min({bans.size(), most, std::size_t{BansQuery::kMost}}));
}

void SurveyResponder::report_limits(const SurveyRequest& request, Instant now,
                                    SurveyReply& answer) {
  if (!request.partial) {
    answer.buckets = limits_.buckets(now);
  } else if (request.busiest > 0) {
    answer.buckets = busiest_buckets(limits_.buckets(now), request.busiest);
  }
  if (request.partial && request.limits.empty()) {
    return;
  }
  const std::set<std::string_view> named(request.limits.begin(), request.limits.end());
  for (const std::string_view limit : named) {
    if (auto bucket = request.partial ? limits_.bucket_report(limit, now) : std::nullopt) {
      answer.buckets.push_back(*std::move(bucket));
    }
  }
  // Each of these reports looks at all limits, and a command about a customer asks for each limit.
  const auto some_may = [&](bool (*has)(const bucket::LimitSpec&)) {
    return !request.partial || std::ranges::any_of(request.limits, [&](const std::string& name) {
      const auto found = limits_.configs().find(name);
      return found == limits_.configs().end() || has(found->second.spec);
    });
  };
  const bool has_pool = some_may([](const bucket::LimitSpec& spec) { return !spec.per_key; });
  const bool adapts = some_may(
      [](const bucket::LimitSpec& spec) { return spec.adapts_slots() || spec.adapts_rate(); });
  const std::string_view only = request.partial && named.size() == 1 ? *named.begin() : "";
  if (some_may([](const bucket::LimitSpec& spec) { return spec.has_slots(); })) {
    answer.slots = slots_of(replicas_, only);
  }
  std::erase_if(answer.slots, [&](const SlotsStatus& one) {
    return request.partial && !named.contains(one.limit);
  });
  for (const auto& [shard, replica] : replicas_) {
    for (PoolReport& pool : has_pool ? replica->pools(now) : std::vector<PoolReport>()) {
      if (!request.partial || named.contains(pool.ledger.limit)) {
        answer.pools.push_back(std::move(pool));
      }
    }
    for (WatchStatus& watch : replica->watches(now)) {
      if (!request.partial || named.contains(watch.limit)) {
        answer.watches.push_back(std::move(watch));
      }
    }
    for (AdaptStatus& status : adapts ? replica->adapting(now, only) : std::vector<AdaptStatus>()) {
      if (!request.partial || named.contains(status.limit)) {
        answer.adapting.push_back(std::move(status));
      }
    }
  }
}

void SurveyResponder::report_history(const SurveyRequest& request, Instant now,
                                     SurveyReply& answer) {
  if (!request.users.empty()) {
    answer.users = history_.largest_users(request.users, request.users_since_ms, now);
  }
  if (request.explain.empty()) {
    return;
  }
  answer.explained = history_.last_refusal(request.explain, request.explain_key, now);
  if (answer.explained.last.reason == Reason::kNone && !KeySpace::is_whole(request.only.key)) {
    const ExplainReport redacted =
        history_.last_refusal(request.explain, request.only.key.low, now);
    answer.explained.last = redacted.last;
  }
  for (const auto& [shard, replica] : replicas_) {
    if (replica->serves() && replica->store().is_home(request.explain)) {
      answer.explained.shares = replica->leading()->shares().planned(request.explain);
    }
    std::ranges::move(replica->resizes(request.explain, now),
                      std::back_inserter(answer.explained.resizes));
    if (replica->serves()) {
      std::ranges::move(replica->leading()->advances().list(request.only.key, now),
                        std::back_inserter(answer.explained.advances));
    }
    const auto* const table = replica->store().counters().counting(request.explain);
    if (const auto purse = replica->serves() && table != nullptr
                               ? table->stored(request.only.key).purse
                               : base::Boxed<bucket::Purse>()) {
      answer.explained.purse = *purse;
    }
  }
}

SurveyReply SurveyResponder::answer(const SurveyRequest& request, Instant now) {
  SurveyReply answer;
  report_limits(request, now, answer);
  report_history(request, now, answer);
  answer.changes = changes_.events();
  answer.throttle = limits_.throttled().report(now.slow);
  answer.throttle.requests = history_.throttle_requests();
  answer.breakers = worth_telling(limits_.peers().breakers(now.slow));
  if (!request.refused.empty()) {
    answer.refused = limits_.refused_keys().report(request.refused, now.slow);
  }
  for (const auto& [shard, replica] : replicas_) {
    answer.replicas.push_back(replica->report(now));
    if (replica->serves()) {
      std::ranges::move(replica->store().bans().select(request.bans),
                        std::back_inserter(answer.bans));
      for (const auto& [name, value] : replica->store().overrides()) {
        answer.overrides.push_back(value);
      }
      if (const NoticesQuery& query = request.notices; shard.value() < query.after.size()) {
        answer.notices.push_back({.shard = shard,
                                  .notices = replica->store().counters().notices().read(
                                      query.after[shard.value()], query.most)});
      }
      if (request.keys) {
        add_wanted_keys(replica->store(), key_seed_, request, answer);
      }
    }
  }
  keep_first_bans(answer.bans, request.bans.most);
  if (request.bans.most == 0) {
    answer.bans = pauses_of_limits(replicas_);
  }
  return answer;
}

}  // namespace brigade::node
