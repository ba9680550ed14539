#include "node/store/session_table.h"

#include <algorithm>

namespace brigade::node {

std::optional<Outcome> SessionTable::rejection(const OpenSession& command,
                                               const NodeTable& nodes) const {
  const auto same = [&](const auto& entry) {
    const SessionRecord& session = entry.second;
    return session.node == command.node && session.boot == command.boot &&
           (session.attempt >= command.attempt || bug_ == Bug::kAccountReused);
  };
  const auto found = std::find_if(sessions_.begin(), sessions_.end(), same);
  if (found != sessions_.end()) {
    const bool mine = found->second.attempt == command.attempt || bug_ == Bug::kAccountReused;
    return Outcome{.applied = mine ? Applied::kDuplicate : Applied::kRefused,
                   .account = mine ? found->first : Account{}};
  }
  const auto stale = [&](const auto& entry) {
    return entry.second.node == command.node && entry.second.start > command.start;
  };
  if (std::any_of(sessions_.begin(), sessions_.end(), stale)) {
    return Outcome{.applied = Applied::kRefused};  // of a process that is certainly dead
  }
  if (sessions_.size() >= kMaxSessions || !command.node || nodes.removed(command.node) ||
      command.linger > kMaxLinger) {
    return Outcome{.applied = Applied::kRefused};
  }
  return std::nullopt;
}

Account SessionTable::open(std::uint64_t index, const OpenSession& command) {
  const Account account(index);
  const SessionRecord session{.account = account,
                              .node = command.node,
                              .boot = command.boot,
                              .start = command.start,
                              .attempt = command.attempt,
                              .linger = command.linger};
  sessions_.emplace(account, session);
  writes_.touch(session);
  return account;
}

void SessionTable::close(Account account) {
  const auto session = sessions_.find(account);
  writes_.drop(session->second);
  sessions_.erase(session);
}

const SessionRecord* SessionTable::find(Account account) const {
  const auto found = sessions_.find(account);
  return found == sessions_.end() ? nullptr : &found->second;
}

const SessionRecord* SessionTable::oldest_of(NodeId node) const {
  const auto found = std::find_if(sessions_.begin(), sessions_.end(),
                                  [&](const auto& entry) { return entry.second.node == node; });
  return found == sessions_.end() ? nullptr : &found->second;
}

}  // namespace brigade::node
