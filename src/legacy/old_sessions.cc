// How release b7c2029 kept sessions and their shares.
#include <algorithm>
#include <map>
#include <vector>

#include "legacy/old_commands.h"

namespace brigade::legacy {
namespace {

constexpr std::size_t kOldSessionsMax = 10'000;
constexpr std::size_t kOldNodesMax = 10'000;
constexpr std::size_t kOldHotKeysMax = 256;

// `spare`: shares with `keep` stay, and so does their session.
void end_session(OldShard& shard, Account account, const std::map<LedgerId, Tokens>& returned,
                 bool spare) {
  std::vector<LedgerId> changed;
  bool kept = false;
  for (auto& [id, ledger] : shard.ledgers) {
    const auto share = ledger.shares.find(account);
    const auto back = returned.find(id);
    if (spare && share != ledger.shares.end() && share->second.held.keep) {
      kept = true;
    } else if (ledger.release(account, back == returned.end() ? Tokens{} : back->second,
                              shard.now)) {
      changed.push_back(id);
    }
  }
  for (const LedgerId& id : changed) {
    erase_if_ended(shard, id);
  }
  if (!kept) {
    shard.sessions.erase(account);
  }
}

}  // namespace

void open_session(OldShard& shard, Account account, old::OpenSession::Reader command) {
  const node::SessionRecord session{
      .account = account,
      .node = NodeId(command.getNode()),
      .boot = {.high = command.getBootHigh(), .low = command.getBootLow()},
      .start = command.getStart(),
      .attempt = command.getAttempt()};
  const bool outdated =
      std::any_of(shard.sessions.begin(), shard.sessions.end(), [&](const auto& one) {
        const node::SessionRecord& other = one.second;
        return other.node == session.node &&
               (other.start > session.start ||
                (other.boot == session.boot && other.attempt >= session.attempt));
      });
  const auto known = shard.nodes.find(session.node);
  if (outdated || shard.sessions.size() >= kOldSessionsMax || !session.node ||
      (known != shard.nodes.end() && known->second.removed)) {
    return;
  }
  // The node's earlier processes are dead, so they keep nothing.
  for (const auto& [earlier, other] : shard.sessions) {
    if (other.node != session.node || other.start >= session.start) {
      continue;
    }
    for (auto& [id, ledger] : shard.ledgers) {
      if (const auto share = ledger.shares.find(earlier); share != ledger.shares.end()) {
        share->second.held.keep = false;
      }
    }
  }
  shard.sessions.emplace(account, session);
}

void return_session(OldShard& shard, old::ReturnSession::Reader command, Checks& checks) {
  const Account account(command.getAccount());
  const base::Boot boot{.high = command.getBootHigh(), .low = command.getBootLow()};
  const auto found = shard.sessions.find(account);
  if (found == shard.sessions.end() || found->second.boot != boot) {
    return;
  }
  std::map<LedgerId, Tokens> returned;
  for (const auto one : command.getSurrendered()) {
    Tokens& tokens = returned[read_id(one.getLedger())];
    tokens = std::max(tokens, checks.tokens(one.getTokens()));
  }
  end_session(shard, account, returned, false);
}

void reclaim_session(OldShard& shard, Account account) {
  if (shard.sessions.contains(account)) {
    end_session(shard, account, {}, true);
  }
}

void remove_node(OldShard& shard, old::RemoveNode::Reader command) {
  const NodeId id(command.getNode());
  if (!id || (shard.nodes.size() >= kOldNodesMax && !shard.nodes.contains(id))) {
    return;
  }
  node::NodeRecord& record = shard.nodes[id];
  record.node = id;
  record.removed = true;
  std::erase_if(shard.overrides, [&](const auto& one) { return one.first.second == id; });
  std::vector<Account> ended;
  for (const auto& [account, session] : shard.sessions) {
    if (command.getCertified() && session.node == id) {
      ended.push_back(account);
    }
  }
  for (const Account account : ended) {
    end_session(shard, account, {}, false);
  }
}

void change_share(OldShard& shard, node::Epoch epoch, old::ChangeShares::Change::Reader change,
                  Checks& checks) {
  const LedgerId id = read_id(change.getLedger());
  const Account account(change.getAccount());
  const auto found = shard.ledgers.find(id);
  if (found == shard.ledgers.end() || !shard.sessions.contains(account)) {
    return;
  }
  OldLedger& ledger = found->second;
  const bucket::LimitSpec* spec = shard.spec_of(id.limit);
  bool done = false;
  if (change.isShrink()) {
    const auto shrink = change.getShrink();
    done = ledger.shrink(account,
                         {.rate = checks.rate(shrink.getRate()),
                          .size = checks.tokens(shrink.getSize()),
                          .keep = shrink.getKeep()},
                         epoch);
  } else if (change.isAcknowledge()) {
    const auto ack = change.getAcknowledge();
    done = ledger.acknowledge(account, node::Epoch(ack.getEpoch()), checks.tokens(ack.getSurplus()),
                              shard.now);
  } else if (change.isGrow() && spec != nullptr) {
    const auto grow = change.getGrow();
    done = ledger.grow({.ledger = id,
                        .account = account,
                        .more_rate = checks.rate(grow.getMoreRate()),
                        .more_size = checks.tokens(grow.getMoreSize()),
                        .tokens = checks.tokens(grow.getTokens())},
                       grow.getKeepMore(), bucket::reserves(*spec), epoch, shard.now);
  }
  if (done) {
    erase_if_ended(shard, id);
  }
}

void open_ledger(OldShard& shard, node::Epoch epoch, old::OpenLedger::Reader command) {
  const LedgerId id = read_id(command.getLedger());
  const Account account(command.getAccount());
  const auto config = shard.limits.find(id.limit);
  const auto hot_keys = std::count_if(shard.ledgers.begin(), shard.ledgers.end(),
                                      [](const auto& one) { return one.first.key != KeyHash{}; });
  if (config == shard.limits.end() ||
      config->second.created != node::Version(command.getCreated()) || id.key == KeyHash{} ||
      static_cast<std::size_t>(hot_keys) >= kOldHotKeysMax || !shard.sessions.contains(account)) {
    return;
  }
  const bucket::LimitSpec& spec = config->second.spec;
  if (!spec.per_key || spec.mode != bucket::Mode::kShared || was_slow(spec)) {
    return;
  }
  const OldShare all{.held = {.rate = spec.rate, .size = spec.burst, .keep = spec.unused_keep},
                     .epoch = epoch,
                     .shrinking = std::nullopt};
  shard.ledgers.try_emplace(id, OldLedger{.rate = spec.rate,
                                          .burst = spec.burst,
                                          .pool = {.level = {}, .refilled = shard.now},
                                          .shares = {{account, all}}});
}

void close_ledger(OldShard& shard, const LedgerId& id) {
  const auto found = shard.ledgers.find(id);
  if (found != shard.ledgers.end() && id.key != KeyHash{} && !found->second.is_held() &&
      found->second.level_at(shard.now) >= found->second.burst) {
    shard.ledgers.erase(found);
  }
}

}  // namespace brigade::legacy
