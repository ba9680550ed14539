#include "app/node_metrics.h"

#include <chrono>
#include <map>
#include <set>
#include <string>
#include <utility>

#include "api/load_text.h"
#include "app/adaptation_metrics.h"
#include "app/ban_metrics.h"
#include "node/shard/replica.h"

namespace brigade::app {
namespace {

api::SampledFamily gauge(const char* name, const char* help,
                         std::vector<api::SampledFamily::Sample> samples) {
  return {.name = name, .help = help, .counter = false, .samples = std::move(samples)};
}

using BucketReports = std::vector<node::BucketReport>;

// Most samples of thousands of limits would be dropped from the page, so they are only counted.
void add_of_limit(api::SampledFamily& family, const std::string& limit, double value,
                  const char* label = nullptr, const char* text = nullptr) {
  if (family.samples.size() >= api::DecisionMetrics::kSamplesMax) {
    ++family.left_out;
    return;
  }
  family.samples.push_back({.labels = {{"limit", limit}}, .value = value});
  if (label != nullptr) {
    family.samples.back().labels.emplace_back(label, text);
  }
}

api::SampledFamily tokens(const BucketReports& buckets) {
  api::SampledFamily family{.name = "brigade_tokens",
                            .help =
                                "Tokens of this node's bucket: its size and level now; the "
                                "other kinds since the node's start.",
                            .counter = false,
                            .samples = {}};
  for (const node::BucketReport& bucket : buckets) {
    const auto add = [&](const char* kind, base::Tokens amount) {
      add_of_limit(family, bucket.ledger.limit, amount.as_double(), "kind", kind);
    };
    add("size", bucket.size);
    add("level", bucket.level);
    add("lent", bucket.totals.lent);
    add("borrowed", bucket.totals.borrowed);
  }
  // Last, so that they are the first to be left out: brigade_tokens_total has them too.
  for (const node::BucketReport& bucket : buckets) {
    add_of_limit(family, bucket.ledger.limit, bucket.totals.admitted.as_double(), "kind",
                 "admitted");
    add_of_limit(family, bucket.ledger.limit, bucket.totals.refused.as_double(), "kind", "refused");
  }
  return family;
}

api::SampledFamily refunds_dropped(node::Node& node) {
  api::SampledFamily family{.name = "brigade_refunds_dropped_total",
                            .help =
                                "Tokens of a rate that were reserved here and not used, but did "
                                "not fit back into the bucket.",
                            .counter = true,
                            .samples = {}};
  for (const auto& [name, config] : node.limits()) {
    if (const double dropped = node.refunds_dropped(name); dropped > 0) {
      add_of_limit(family, name, dropped);
    }
  }
  return family;
}

// What is declared.
void add_limits(const node::Node& node, std::vector<api::SampledFamily>& families) {
  api::SampledFamily rate = gauge("brigade_limit_rate", "Tokens per second, as declared.", {});
  api::SampledFamily total =
      gauge("brigade_limit_total_rate", "The rate of limits with one bucket and no window.", {});
  api::SampledFamily burst = gauge("brigade_limit_burst", "Burst in tokens, as declared.", {});
  api::SampledFamily shadow =
      gauge("brigade_limit_shadow", "1 for limits in shadow, which refuse nothing.", {});
  double unknown_zones = 0;
  for (const auto& [name, config] : node.limits()) {
    const bucket::WindowStart& start = config.spec.window_start;
    unknown_zones += !start.zone.empty() && start.rules == nullptr ? 1 : 0;
    if (config.spec.has_tokens()) {
      add_of_limit(rate, name, config.spec.rate.as_double());
      add_of_limit(burst, name, config.spec.burst.as_double());
    }
    if (!config.spec.per_key && config.spec.steady_rate() > base::Rate{}) {
      add_of_limit(total, name, config.spec.rate.as_double());
    }
    add_of_limit(shadow, name, config.spec.shadow ? 1 : 0);
  }
  families.push_back(std::move(rate));
  families.push_back(std::move(total));
  families.push_back(std::move(burst));
  families.push_back(std::move(shadow));
  families.push_back(gauge("brigade_limits_with_unknown_zone",
                           "Limits whose time zone this program lacks.",
                           {{.labels = {}, .value = unknown_zones}}));
}

// Above zero: others live on what this node could spare.
api::SampledFamily lend_balance(const BucketReports& buckets) {
  api::SampledFamily family =
      gauge("brigade_lend_balance", "Tokens lent less tokens borrowed since the node's start.", {});
  for (const node::BucketReport& bucket : buckets) {
    add_of_limit(family, bucket.ledger.limit,
                 (bucket.totals.lent - bucket.totals.borrowed).as_double());
  }
  return family;
}

api::SampledFamily lend_peers(const node::Node& node) {
  api::SampledFamily family =
      gauge("brigade_lend_peer_tokens",
            "Tokens of all limits that this node lent to each peer and borrowed from it since it "
            "last came to know it as alive.",
            {});
  for (const auto& [id, peer] : node.peers()) {
    const node::PeerTable::LeaseTotals traded = node.peer_table().traded(id);
    const auto add = [&](const char* kind, base::Tokens amount) {
      family.samples.push_back(
          {.labels = {{"peer", peer.name}, {"kind", kind}}, .value = amount.as_double()});
    };
    if (peer.live && !peer.guest) {
      add("lent", traded.lent);
      add("borrowed", traded.borrowed);
    }
  }
  return family;
}

void add_breakers(const node::Node& node, base::Instant now,
                  std::vector<api::SampledFamily>& families) {
  using State = base::Breaker::State;
  std::map<node::NodeId, node::BreakerReport> reports;
  for (const node::BreakerReport& report : node.peer_table().breakers(now.slow)) {
    reports[report.peer] = report;
  }
  std::map<std::string, node::BreakerReport> by_name;  // a live member may have a dead one's
  for (const auto& [id, peer] : node.peers()) {
    // A series for each pair of guests would flood Prometheus with every deploy.
    if (peer.guest && reports[id].opened == 0) {
      continue;
    }
    if (peer.live || (peer.state != "left" && !by_name.contains(peer.name))) {
      by_name[peer.name] = reports[id];
    }
  }
  api::SampledFamily state =
      gauge("brigade_breaker_state",
            "This node's circuit breaker for each peer: 0 closed, 1 half-open, 2 open.", {});
  api::SampledFamily opened{.name = "brigade_breaker_opened_total",
                            .help = "How often this node's circuit breaker for each peer opened.",
                            .counter = true,
                            .samples = {}};
  for (const auto& [name, report] : by_name) {
    const double number = report.state == State::kOpen ? 2 : report.state == State::kClosed ? 0 : 1;
    state.samples.push_back({.labels = {{"peer", name}}, .value = number});
    opened.samples.push_back(
        {.labels = {{"peer", name}}, .value = static_cast<double>(report.opened)});
  }
  families.push_back(std::move(state));
  families.push_back(std::move(opened));
}

api::SampledFamily borrows(const node::Node& node) {
  api::SampledFamily family{.name = "brigade_borrow_total",
                            .help = "Requests for tokens of other nodes, by outcome.",
                            .counter = true,
                            .samples = {}};
  for (const auto& [name, config] : node.limits()) {
    const node::SharedLimit* limit = node.bucket({.limit = name, .key = {}});
    if (limit == nullptr) {
      continue;
    }
    const auto add = [&](const char* result, std::uint64_t count) {
      add_of_limit(family, limit->ledger().limit, static_cast<double>(count), "result", result);
    };
    const node::BorrowCounts& counts = limit->borrower().counts();
    add("granted", counts.granted);
    add("partly", counts.partly);
    add("refused", counts.refused);
    add("timed_out", counts.timed_out);
  }
  return family;
}

api::SampledFamily hot_keys(const node::Node& node) {
  const auto leased = static_cast<double>(node.key_borrower().count());
  return gauge("brigade_hot_keys",
               "Busy keys that this node decides locally with tokens leased from their owner.",
               {{.labels = {{"kind", "lease"}}, .value = leased}});
}

// On the leader of a limit's shard.
api::SampledFamily fairness(const node::Node& node, base::Instant now) {
  api::SampledFamily family = gauge(
      "brigade_fairness",
      "How fair tokens were divided lately, at the leader of the limit's shard: Jain's index "
      "of admitted / offered per node, and the worst shortfall against the max-min fair part.",
      {});
  for (const auto& [shard, replica] : node.replicas()) {
    for (const node::PoolReport& pool : replica->pools(now)) {
      add_of_limit(family, pool.ledger.limit, pool.jain / 1000.0, "figure", "jain");
      add_of_limit(family, pool.ledger.limit, pool.max_min_gap / 1000.0, "figure", "max_min_gap");
    }
  }
  return family;
}

api::SampledFamily raft(const node::Node& node, base::Instant now, const char* name,
                        const char* help, double (*value)(const node::ReplicaReport&)) {
  api::SampledFamily family{.name = name, .help = help, .counter = false, .samples = {}};
  for (const auto& [shard, replica] : node.replicas()) {
    family.samples.push_back({.labels = {{"shard", std::to_string(shard.value())}},
                              .value = value(replica->report(now))});
  }
  return family;
}

api::SampledFamily decided(const node::Node& node) {
  return {.name = "brigade_leader_decisions_total",
          .help =
              "Requests that this node decided as the leader of their shard, for itself and for "
              "other nodes.",
          .counter = true,
          .samples = {{.labels = {}, .value = static_cast<double>(node.decided())}}};
}

api::SampledFamily offered(const BucketReports& buckets) {
  api::SampledFamily family =
      gauge("brigade_load_offered",
            "Tokens per second that clients ask this node for: admitted, refused and waiting.", {});
  for (const node::BucketReport& bucket : buckets) {
    add_of_limit(family, bucket.ledger.limit, bucket.offered.as_double());
  }
  return family;
}

void add_waiting(const node::Node& node, const BucketReports& buckets,
                 std::vector<api::SampledFamily>& families) {
  api::SampledFamily waiting =
      gauge("brigade_waiting_requests", "Requests that wait in a queue at this node now.", {});
  api::SampledFamily longest = gauge("brigade_longest_wait_seconds",
                                     "How long the oldest of the waiting requests has waited.", {});
  for (const node::BucketReport& bucket : buckets) {
    const std::string& limit = bucket.ledger.limit;
    if (bucket.waits.waiting > 0 ||
        node.limits().at(limit).spec.queue.max_wait > base::Duration::zero()) {
      add_of_limit(waiting, limit, bucket.waits.waiting);
      add_of_limit(longest, limit, std::chrono::duration<double>(bucket.waits.longest).count());
    }
  }
  families.push_back(std::move(waiting));
  families.push_back(std::move(longest));
}

void add_ceilings(const BucketReports& buckets, std::vector<api::SampledFamily>& families) {
  api::SampledFamily rate = gauge(
      "brigade_ceiling_rate",
      "The most tokens per second that this node admits; absent while it has no ceiling.", {});
  api::SampledFamily cause =
      gauge("brigade_ceiling_cause", "1 for why this node has a ceiling.", {});
  api::SampledFamily refused{
      .name = "brigade_ceiling_refused_total",
      .help = "Requests that this node's ceiling refused, or would have refused in shadow mode.",
      .counter = true,
      .samples = {}};
  for (const node::BucketReport& bucket : buckets) {
    if (!bucket.ceiling) {
      continue;
    }
    const std::string& limit = bucket.ledger.limit;
    add_of_limit(refused, limit, static_cast<double>(bucket.ceiling->refused));
    if (const adapt::CeilingStatus& status = bucket.ceiling->status; status.rate) {
      add_of_limit(rate, limit, *status.rate);
      add_of_limit(cause, limit, 1, "cause", std::string(adapt::to_text(status.cause)).c_str());
    }
  }
  families.push_back(std::move(rate));
  families.push_back(std::move(cause));
  families.push_back(std::move(refused));
}

void add_gates(const BucketReports& buckets, std::vector<api::SampledFamily>& families) {
  api::SampledFamily wait = gauge("brigade_gate_wait_seconds",
                                  "The mean wait at a pool's gate, over the last few seconds.", {});
  api::SampledFamily checkouts{
      .name = "brigade_gate_checkouts_total",
      .help =
          "Checkouts that a pool's gate let in or refused. Shadow mode counts as if it refused.",
      .counter = true,
      .samples = {}};
  for (const node::BucketReport& bucket : buckets) {
    for (std::size_t i = 0; bucket.ceiling && i < bucket.ceiling->status.gates.size(); ++i) {
      const adapt::GateStatus& gate = bucket.ceiling->status.gates[i];
      const std::string& limit = bucket.ledger.limit;
      add_of_limit(wait, limit, adapt::to_seconds(gate.wait), "gate", gate.name.c_str());
      for (const auto& [event, count] :
           {std::pair("entered", gate.entered), std::pair("refused", gate.refused)}) {
        add_of_limit(checkouts, limit, static_cast<double>(count), "gate", gate.name.c_str());
        if (checkouts.left_out == 0) {
          checkouts.samples.back().labels.emplace_back("event", event);
        }
      }
    }
  }
  families.push_back(std::move(wait));
  families.push_back(std::move(checkouts));
}

// A learner never stands for election, so it does not notice that its leader is gone.
api::SampledFamily has_leader(const node::Node& node) {
  api::SampledFamily family = gauge(
      "brigade_raft_has_leader", "1 where this node votes in the shard and knows its leader.", {});
  for (const auto& [shard, replica] : node.replicas()) {
    const bool knows = replica->leader() && replica->votes_with(node.config().id);
    family.samples.push_back(
        {.labels = {{"shard", std::to_string(shard.value())}}, .value = knows ? 1.0 : 0.0});
  }
  return family;
}

// A node that was stopped counts too, though gossip does not call it dead.
api::SampledFamily missing_voters(const node::Node& node, base::Instant now) {
  std::set<node::NodeId> missing;
  for (const auto& [shard, replica] : node.replicas()) {
    for (const node::NodeId voter : replica->report(now).voters) {
      const auto peer = node.peers().find(voter);
      if (voter != node.config().id && (peer == node.peers().end() || !peer->second.live)) {
        missing.insert(voter);
      }
    }
  }
  return gauge("brigade_voters_missing",
               "Nodes that vote in this node's shards, and are stopped, dead or unknown.",
               {{.labels = {}, .value = static_cast<double>(missing.size())}});
}

void add_guests(const node::Node& node, std::vector<api::SampledFamily>& families) {
  double guests = 0;
  std::map<std::string, double> by_trouble;
  const auto count = [&](const node::LoadReport& load, double weight) {
    guests += weight;
    for (const auto& [trouble, has] : api::load_troubles(load)) {
      by_trouble[trouble] += has ? weight : 0;
    }
  };
  count(node.load(), node.config().guest ? 1 : 0);
  for (const auto& [id, peer] : node.peers()) {
    if (peer.live && peer.guest) {
      const node::NodeDigest* const digest = node.digest_of(id);
      count(digest != nullptr ? digest->load : node::LoadReport{}, 1);
    }
  }
  families.push_back(gauge("brigade_guests", "Guests that run, as far as this node knows.",
                           {{.labels = {}, .value = guests}}));
  families.push_back(gauge("brigade_guests_troubled", "Guests that report this trouble.", {}));
  for (const auto& [trouble, troubled] : by_trouble) {
    families.back().samples.push_back({.labels = {{"trouble", trouble}}, .value = troubled});
  }
}

api::SampledFamily region_count(const node::Node& node) {
  std::set<std::string> regions{node.config().home.region};
  for (const auto& [id, peer] : node.peers()) {
    if (peer.state != "left") {
      regions.insert(peer.home.region);
    }
  }
  return gauge("brigade_regions", "Regions of the members that have not left.",
               {{.labels = {}, .value = static_cast<double>(regions.size())}});
}

// The load monitoring agent's last sample.
void add_load(const node::LoadReport& load, std::vector<api::SampledFamily>& families) {
  families.push_back(gauge("brigade_load_cpu", "CPU in use, of the cores allowed: 0 to 1.",
                           {{.labels = {}, .value = load.cpu}}));
  families.push_back(gauge(
      "brigade_load_memory_bytes",
      "Memory in use: of the container if it is limited, else of this process; and its limit.",
      {{.labels = {{"kind", "used"}}, .value = static_cast<double>(load.memory_bytes)},
       {.labels = {{"kind", "limit"}}, .value = static_cast<double>(load.memory_limit_bytes)}}));
  families.push_back(gauge(
      "brigade_load_net_bytes_per_second", "Network traffic, loopback not counted.",
      {{.labels = {{"direction", "in"}}, .value = static_cast<double>(load.net_in_bps) / 8},
       {.labels = {{"direction", "out"}}, .value = static_cast<double>(load.net_out_bps) / 8}}));
  families.push_back(gauge("brigade_load_request_p99_seconds",
                           "Time to answer a request in the last second, by protocol.",
                           {{.labels = {{"door", "redis"}}, .value = load.redis_ms_p99 / 1000},
                            {.labels = {{"door", "http"}}, .value = load.http_ms_p99 / 1000}}));
  families.push_back(gauge("brigade_load_queue_seconds",
                           "How long work waited for the node's loop in the last second, at worst.",
                           {{.labels = {}, .value = load.queue_ms / 1000}}));
  families.push_back(gauge("brigade_load_server",
                           "The use of each resource of the server around this node, from 0 to 1.",
                           {{.labels = {{"resource", "cpu"}}, .value = load.server.cpu},
                            {.labels = {{"resource", "memory"}}, .value = load.server.memory},
                            {.labels = {{"resource", "network"}}, .value = load.server.network},
                            {.labels = {{"resource", "stalls"}}, .value = load.server.stalls}}));
  families.push_back(
      gauge("brigade_load_pressed",
            "1 while the node is busy: when a limit is used up, nodes with room come first.",
            {{.labels = {}, .value = load.pressed ? 1.0 : 0.0}}));
  families.push_back(gauge("brigade_overloaded",
                           "1 while requests wait at their connections, or are turned away.",
                           {{.labels = {}, .value = load.overloaded ? 1.0 : 0.0}}));
  families.push_back(
      gauge("brigade_disk_sync_seconds",
            "How long a synced write waits for the disk: the median of the last second.",
            {{.labels = {}, .value = load.sync_ms / 1000}}));
  families.push_back(gauge(
      "brigade_slow", "1 while the disk or the event loop lags so far that the node leads nothing.",
      {{.labels = {}, .value = load.is_slow() ? 1.0 : 0.0}}));
  families.push_back(gauge(
      "brigade_clock_offset_seconds", "How far the wall clock is ahead of the cluster's time.",
      {{.labels = {}, .value = static_cast<double>(load.clock_offset_ms) / 1000}}));
}

}  // namespace

std::vector<api::SampledFamily> sample(node::Node& node, base::Instant now) {
  std::vector<api::SampledFamily> families;
  const node::HeldAdvances::Totals& regional = node.advances().totals();
  families.push_back(
      {.name = "brigade_regional_requests_total",
       .help = "Requests of regional limits, by whether an advance here or the key's owner decided "
               "them.",
       .counter = true,
       .samples = {{.labels = {{"by", "advance"}}, .value = static_cast<double>(regional.decided)},
                   {.labels = {{"by", "owner"}}, .value = static_cast<double>(regional.missed)}}});
  add_limits(node, families);
  add_adaptation_metrics(node, now, families);
  add_ban_metrics(node, families);
  const BucketReports buckets = node.buckets(now);
  families.push_back(tokens(buckets));
  families.push_back(refunds_dropped(node));
  families.push_back(offered(buckets));
  add_waiting(node, buckets, families);
  add_ceilings(buckets, families);
  add_gates(buckets, families);
  families.push_back(borrows(node));
  families.push_back(lend_balance(buckets));
  families.push_back(lend_peers(node));
  add_breakers(node, now, families);
  families.push_back(hot_keys(node));
  families.push_back(fairness(node, now));
  add_load(node.load(), families);
  families.push_back(decided(node));
  families.push_back(has_leader(node));
  families.push_back(missing_voters(node, now));
  families.push_back(region_count(node));
  add_guests(node, families);
  families.push_back(raft(node, now, "brigade_raft_term", "Term of the shard's replica here.",
                          [](const auto& r) { return static_cast<double>(r.term); }));
  families.push_back(raft(node, now, "brigade_raft_leader", "1 where this node leads the shard.",
                          [](const auto& r) { return r.leads ? 1.0 : 0.0; }));
  families.push_back(raft(node, now, "brigade_raft_commit_index", "Last committed entry.",
                          [](const auto& r) { return static_cast<double>(r.commit); }));
  families.push_back(raft(node, now, "brigade_raft_applied_index", "Last applied entry.",
                          [](const auto& r) { return static_cast<double>(r.applied); }));
  families.push_back(
      raft(node, now, "brigade_raft_copy_broken",
           "1 where this node's copy of the shard stands still or differs from others: `brigade "
           "shards` says why.",
           [](const auto& r) { return r.problem.empty() ? 0.0 : 1.0; }));
  return families;
}

}  // namespace brigade::app
