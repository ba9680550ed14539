#include "sim/cluster/backup_site.h"

#include <utility>

namespace brigade::sim {

BackupSite::BackupSite(const WorldConfig& config, const node::Codec& codec, TimePoint start,
                       Decided decided)
    : world_(config, codec),
      rng_(config.seed),
      shards_(config.shards),
      shift_(start - world_.now()),
      decided_(std::move(decided)) {
  world_.listen([this](const node::Actions& actions) { hear(actions); });
  world_.set_wall_clocks(wall_ms());
}

std::int64_t BackupSite::wall_ms() const {
  constexpr std::int64_t kNoonMs = 1'773'144'000'000;  // far from the end of a calendar window
  return kNoonMs + now().time_since_epoch() / base::milliseconds(1);
}

void BackupSite::ask(const Bucket& bucket, Tokens cost) {
  const BackupChecker::Request request{.bucket = bucket, .cost = cost, .asked = now()};
  world_.at_node(rng_.below(world_.machines()), [&](node::Node& node, Instant at) {
    const node::Ticket ticket = world_.new_ticket();
    std::optional<node::Decision> decision;
    if (const auto found = throttles_.find(bucket.limit); found != throttles_.end()) {
      node::ThrottleRequest throttle = found->second;
      throttle.key = bucket.key;
      throttle.quantity = cost.floor();
      decision = node.throttle(throttle, ticket, at);
    } else {
      decision = node.acquire({.limit = bucket.limit, .key = bucket.key, .cost = cost}, ticket, at);
    }
    if (decision) {
      decided_(request, *decision);
    } else {
      waiting_.emplace(ticket, request);
    }
  });
}

void BackupSite::repeat(Duration every, const std::function<bool()>& act) {
  world_.at(world_.now() + every, [this, every, act] {
    if (act()) {
      repeat(every, act);
    }
  });
}

void BackupSite::hear(const node::Actions& actions) {
  for (const node::Answer& answer : actions.answers) {
    if (const auto request = waiting_.extract(answer.ticket)) {
      decided_(request.mapped(), answer.decision);
    }
  }
  for (const node::AdminAnswer& answer : actions.admin) {
    if (answer.ticket == command_) {
      reply_ = answer.reply;
    }
  }
}

std::optional<std::uint64_t> BackupSite::life_of(std::size_t machine) {
  std::optional<std::uint64_t> life;
  world_.at_node(machine, [&](const node::Node& node, Instant) { life = node.config().start; });
  return life;
}

node::AdminReply BackupSite::call(const node::AdminRequest& request) {
  constexpr Duration kLookEvery = base::milliseconds(10);
  constexpr Duration kPatience = base::seconds(60);
  const std::size_t machine = rng_.below(world_.machines());
  const auto life = life_of(machine);
  const TimePoint deadline = now() + kPatience;
  command_ = world_.new_ticket();
  reply_.reset();
  world_.at_node(machine, [&](node::Node& node, Instant at) { node.admin(request, command_, at); });
  run(kLookEvery);
  while (life && !reply_ && holds() && now() < deadline &&
         life_of(machine).value_or(*life) == *life) {
    run(kLookEvery);
  }
  return reply_.value_or(node::Refusal::unavailable("the node did not answer"));
}

void BackupSite::run(Duration time) {
  const TimePoint until = world_.now() + time;
  world_.at(until, [] {});  // the world's time stops at its last event
  world_.run(until);
}

}  // namespace brigade::sim
