// Where a shard's leader logs counters, converts quotas to them, and lists them
// (protocol 6.15, 6.16 and 6.18).
#include <algorithm>
#include <utility>

#include "node/leader/counter_reader.h"
#include "node/leader/shard_leader.h"
#include "node/types/key_space.h"

namespace brigade::node {
namespace {

constexpr std::size_t kConvertedAtOnce = 64;  // limits

}  // namespace

// A change may reset a key, so no counter from before it may follow it in the log.
bool ShardLeader::may_log_counters() const {
  return !rotating() && !owned_.change_under_way() && !context_.store.meta().restore.unfinished();
}

void ShardLeader::flush_counters(Instant now) {
  OwnedCounters& counters = owned_.counters();
  if (auto entry = may_log_counters()
                       ? counters.log().flush(stamp(now), !counters.is_paused(now), now)
                       : std::nullopt) {
    propose(*std::move(entry), {.counters = true}, now);
  }
}

base::TimePoint ShardLeader::counters_deadline(Instant now) const {
  const OwnedCounters& counters = owned_.counters();
  return std::min(
      may_log_counters() ? counters.log().next_deadline(!counters.is_paused(now)) : base::kNever,
      !held_for_counters_.empty() && owned_.in_authority(now) ? next_counted_ : base::kNever);
}

void ShardLeader::send_released(Instant now) {
  for (auto& [to, reply, since] : owned_.counters().log().replies().take_released()) {
    const bool is_slot = reply.slots.allowed > 0;
    reply.slots.hold -= std::min(reply.slots.hold, now.slow - since);
    send(to, reply, is_slot ? owned_.until() : base::kNever);
  }
}

// Nobody knows whether the spends of those that wait for the log will be in it.
void ShardLeader::refuse_counted() {
  WithheldReplies& withheld = owned_.counters().log().replies();
  withheld.release_all();
  for (const WithheldReplies::Reply& one : withheld.take_released()) {
    send(one.to, not_here<DecisionReply>(one.reply.ticket, true));
  }
  held_.merge(held_for_counters_);
}

bool ShardLeader::has_logged_window(const bucket::LimitSpec& policy, const KeyHash& key,
                                    Instant now) {
  const auto* const table = context_.store.counters().counting(TableId(policy.name).limit());
  return table != nullptr ? owned_.counters().is_logged(*table, key, now)
                          : owned_.ahead().windows().is_logged(policy, now);
}

// `ledgers`: how many the store had before the command.
void ShardLeader::look_for_quotas(const Command& command, std::size_t ledgers) {
  const auto* const change = std::get_if<Configure>(&command);
  const auto lacks_counters = [&](const bucket::LimitSpec& spec) {
    return owned_.counters().lacks_counters(spec);
  };
  may_lack_counters_ = may_lack_counters_ || context_.store.ledgers().size() < ledgers ||
                       std::holds_alternative<RaiseVersion>(command) ||
                       (change != nullptr && std::ranges::any_of(change->limits, lacks_counters));
}

// Quotas lack counters after an upgrade, and when a spread limit has got its shares back.
void ShardLeader::convert_quotas() {
  if (!may_lack_counters_ || !changes_.empty() || !may_log_counters()) {
    return;
  }
  Configure change;
  for (const auto& [name, config] : context_.store.limits()) {
    if (change.counted.size() < kConvertedAtOnce && owned_.counters().lacks_counters(config.spec)) {
      change.counted.push_back(name);
    }
  }
  may_lack_counters_ = !change.counted.empty();
  if (may_lack_counters_) {
    changes_.emplace_back(std::nullopt, std::move(change));
  }
}

void ShardLeader::list_counters(const CounterTables::Table& table, const UsageRequest& request,
                                std::size_t room, UsageReply& reply) const {
  const CounterReader reader(context_.store, owned_.counters(), table,
                             context_.rules.bug != Bug::kUseFromLog);
  reply.present = table.head.own.present;
  reply.previous = table.head.own.previous;
  reply.lost = table.head.own.age.lost;
  if (!table.head.per_key) {
    if (context_.store.is_home(request.limit)) {
      reply.rows.push_back(
          reader.row_of(reader.key_of(LoggedBuckets::whole_of(request.limit).key)));
    }
    return;
  }
  std::vector<KeyCounter> keys;
  const auto next = reader.read(request.from, room, keys);
  reply.more = next.has_value();
  reply.next = next.value_or(KeyHash{});
  for (KeyCounter& key : keys) {
    const bucket::Counter& counter = key.counter;
    if (counter.used >= request.at_least &&
        (counter.used + counter.previous > Tokens{} || counter.purse) &&
        !KeySpace::is_whole(key.key)) {
      reply.rows.push_back(reader.row_of(std::move(key)));
    }
  }
}

}  // namespace brigade::node
