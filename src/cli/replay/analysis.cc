#include "cli/replay/analysis.h"

#include <algorithm>
#include <cstddef>
#include <unordered_map>
#include <utility>

#include "base/check.h"
#include "base/int128.h"

namespace brigade::replay {
namespace {

using base::Wide;
using Indices = std::vector<std::uint32_t>;

// A token bucket that is never late.
class IdealBucket {
 public:
  explicit IdealBucket(const Terms& terms)
      : rate_(terms.rate),
        size_(static_cast<Wide>(terms.burst.micro()) * kPerMicro),
        level_(size_) {}

  bool take(Tokens cost) {
    const Wide units = static_cast<Wide>(cost.micro()) * kPerMicro;
    const bool enough = level_ >= units;
    level_ -= enough ? units : 0;
    return enough;
  }
  // Requires: `now` does not go back.
  void mint(Duration now) {
    level_ = std::min(
        size_, level_ + static_cast<Wide>(rate_.nano_per_second()) * (now - minted_until_).count());
    minted_until_ = now;
  }

 private:
  Rate rate_;
  Wide size_;  // in 1e-18 tokens, as the level
  Wide level_;
  Duration minted_until_{0};
};

// One ideal bucket per key and node, or fewer: `split` keeps nodes apart.
class Buckets {
 public:
  Buckets(const Terms& terms, bool split) : terms_(terms), split_(split) {}

  // The bucket of that attempt, as it is at `now`.
  IdealBucket& at(const Attempt& attempt, Duration now) {
    const std::uint64_t key = terms_.per_key ? attempt.key : 0;
    const std::uint64_t id = (key << 16U) | (split_ ? attempt.node : 0U);
    IdealBucket& bucket = buckets_.try_emplace(id, terms_).first->second;
    bucket.mint(now);
    return bucket;
  }

 private:
  const Terms& terms_;
  bool split_;
  std::unordered_map<std::uint64_t, IdealBucket> buckets_;
};

// When a request counts as offered: at its send, or when it should have been.
Duration offered_at(const Attempt& attempt) {
  return was_sent(attempt.outcome) ? attempt.sent : attempt.due;
}

Quantiles quantiles(std::vector<Duration> values) {
  if (values.empty()) {
    return {};
  }
  std::sort(values.begin(), values.end());
  const auto rank = [&](std::size_t permille) {
    const std::size_t nearest = (values.size() * permille + 999) / 1000;
    return values[std::max<std::size_t>(1, nearest) - 1];
  };
  return {.p50 = rank(500), .p99 = rank(990), .p999 = rank(999)};
}

void count(const std::vector<Attempt>& attempts, ReplayResult& results) {
  std::vector<Duration> latencies;
  std::vector<Duration> lags;
  std::vector<std::vector<Duration>> by_node(results.nodes.size());
  Duration first = Duration::max();
  Duration last{0};
  for (const Attempt& attempt : attempts) {
    if (attempt.outcome == Outcome::kNotSent) {
      continue;
    }
    BRIGADE_CHECK(attempt.node < results.nodes.size());
    results.counts.add(attempt);
    results.nodes[attempt.node].counts.add(attempt);
    first = std::min(first, attempt.due);
    last = std::max(last, offered_at(attempt));
    if (attempt.outcome == Outcome::kAdmitted) {
      results.admitted_by_source.at(static_cast<std::size_t>(attempt.source)).add(attempt.cost);
    }
    if (was_sent(attempt.outcome)) {
      lags.push_back(attempt.sent - attempt.due);
    }
    if (was_answered(attempt.outcome)) {
      latencies.push_back(attempt.received - attempt.sent);
      by_node[attempt.node].push_back(latencies.back());
      last = std::max(last, attempt.received);
    }
  }
  results.latency = quantiles(std::move(latencies));
  results.lag = quantiles(std::move(lags));
  for (std::size_t i = 0; i < by_node.size(); ++i) {
    results.nodes[i].latency = quantiles(std::move(by_node[i]));
  }
  results.duration = first == Duration::max() ? Duration(0) : last - first;
}

// The yardsticks: runs the attempts in the order in which they were offered.
void compare(const std::vector<Attempt>& attempts, const Terms& terms, std::int64_t nodes,
             ReplayResult& results) {
  Indices order;
  for (std::size_t i = 0; i < attempts.size(); ++i) {
    if (attempts[i].outcome != Outcome::kNotSent) {
      order.push_back(static_cast<std::uint32_t>(i));
    }
  }
  std::sort(order.begin(), order.end(), [&](std::uint32_t a, std::uint32_t b) {
    return std::pair(offered_at(attempts[a]), a) < std::pair(offered_at(attempts[b]), b);
  });
  const Terms part{.rate = terms.rate.scaled(1, nodes),
                   .burst = terms.burst.scaled(1, nodes),
                   .per_key = terms.per_key};
  Buckets central(terms, false);
  Buckets central_of_all(terms, false);
  Buckets fixed_parts(part, true);
  for (const std::uint32_t i : order) {
    const Attempt& attempt = attempts[i];
    const Duration now = offered_at(attempt);
    const auto ask = [&](Buckets& buckets, Count& admitted) {
      if (buckets.at(attempt, now).take(attempt.cost)) {
        admitted.add(attempt.cost);
      }
    };
    ask(central_of_all, results.central_admitted_of_all);
    if (!was_answered(attempt.outcome)) {
      continue;
    }
    ask(central, results.central_admitted);
    ask(fixed_parts, results.static_admitted);
  }
}

void find_worst(const std::vector<Attempt>& attempts, const Terms& terms, ReplayResult& results) {
  Indices admitted;
  for (std::size_t i = 0; i < attempts.size(); ++i) {
    // A limit in shadow lets through what it would refuse.
    if (attempts[i].outcome == Outcome::kAdmitted && attempts[i].source != Source::kShadow) {
      admitted.push_back(static_cast<std::uint32_t>(i));
    }
  }
  if (terms.per_key) {
    std::sort(admitted.begin(), admitted.end(), [&](std::uint32_t a, std::uint32_t b) {
      return std::pair(attempts[a].key, a) < std::pair(attempts[b].key, b);
    });
  }
  results.worst = worst_over_admission({}, terms.rate, terms.burst);
  for (std::size_t begin = 0; begin < admitted.size();) {
    const std::uint32_t key = attempts[admitted[begin]].key;
    std::vector<Admission> group;
    std::size_t end = begin;
    for (; end < admitted.size(); ++end) {
      const Attempt& attempt = attempts[admitted[end]];
      if (terms.per_key && attempt.key != key) {
        break;
      }
      group.push_back({.sent = attempt.sent, .received = attempt.received, .cost = attempt.cost});
    }
    const OverAdmission worst = worst_over_admission(std::move(group), terms.rate, terms.burst);
    if (worst.over > results.worst.over) {
      results.worst = worst;
      results.worst_key = key;
    }
    begin = end;
  }
}

}  // namespace

Count OutcomeCounts::errors() const {
  Count sum;
  for (const Count& part : {error_replies, unanswered, node_down, overflow}) {
    sum.requests += part.requests;
    sum.tokens += part.tokens;
  }
  return sum;
}

void OutcomeCounts::add(const Attempt& attempt) {
  offered.add(attempt.cost);
  switch (attempt.outcome) {
    case Outcome::kNotSent:
      break;
    case Outcome::kAdmitted:
      admitted.add(attempt.cost);
      break;
    case Outcome::kRefused:
      refused.add(attempt.cost);
      break;
    case Outcome::kErrorReply:
      error_replies.add(attempt.cost);
      break;
    case Outcome::kUnanswered:
      unanswered.add(attempt.cost);
      break;
    case Outcome::kNodeDown:
      node_down.add(attempt.cost);
      break;
    case Outcome::kOverflow:
      overflow.add(attempt.cost);
      break;
  }
}

ReplayResult analyse(const std::vector<Attempt>& attempts, std::size_t nodes, const Terms& terms,
                     std::size_t cluster_nodes) {
  BRIGADE_CHECK(nodes > 0);
  ReplayResult results;
  results.nodes.resize(nodes);
  count(attempts, results);
  compare(attempts, terms, static_cast<std::int64_t>(std::max(nodes, cluster_nodes)), results);
  find_worst(attempts, terms, results);
  return results;
}

}  // namespace brigade::replay
