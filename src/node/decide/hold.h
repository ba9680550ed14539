// What one part of a request has taken while its other parts are undecided. It cannot be copied,
// and only Holds ends it, so the tokens are spent or given back exactly once.
#pragma once

#include <cstdint>
#include <utility>
#include <variant>

#include "base/check.h"
#include "node/types/messages.h"

namespace brigade::node {

class Hold {
 public:
  // Tokens of this node's share. If they are reserved, the part's decision has the id.
  struct InShare {
    Account account;
  };
  // Tokens or a slot at a shard's leader.
  struct AtOwner {
    SettlementRequest settle;
    bool ours = true;        // charged by this request, not by another one with the same id
    bool asked_once = true;  // no copy of its request is still in flight
    std::uint64_t call = 0;  // as in DecisionReply
    bool is_reserved = true;
  };

  Hold() = default;
  explicit Hold(InShare share) : what_(share) {}
  explicit Hold(AtOwner&& owned) : what_(std::move(owned)) {}
  Hold(Hold&& other) noexcept : what_(other.release()) {}
  Hold& operator=(Hold&& other) noexcept {
    BRIGADE_CHECK(empty());
    what_ = std::move(other.what_);
    other.what_ = std::monostate();
    return *this;
  }

  [[nodiscard]] bool empty() const { return what_.index() == 0; }

 private:
  friend class Holds;
  using What = std::variant<std::monostate, InShare, AtOwner>;

  What release() { return std::exchange(what_, std::monostate()); }

  What what_;
};

}  // namespace brigade::node
