// The fixture of the tests of slow keys at their leader.
#pragma once

#include <doctest/doctest.h>

#include "node/owner/prepaid_buckets.h"

namespace brigade::node::prepaid {

constexpr KeyHash kAlice{.high = 1, .low = 2};
constexpr base::Drift kNoDrift{.ppm = 0};

inline bucket::LimitSpec hourly() {
  bucket::LimitSpec spec;
  spec.name = "hourly";
  spec.per_key = true;
  spec.rate = Rate::of(Tokens::whole(3600), base::seconds(3600));
  spec.burst = Tokens::whole(1000);  // a chunk is at most 50, an allowance 10
  return spec;
}

// A store, its leader's owner, and a log that applies when the test says so.
class Leader {
 public:
  explicit Leader(bucket::LimitSpec spec = hourly(), Bug bug = Bug::kNone)
      : spec_(std::move(spec)), bug_(bug) {
    store_.apply(++index_, RaiseVersion{.version = kNewestVersion});
    configure(spec_);
    elect();
  }

  void configure(const bucket::LimitSpec& spec) {
    spec_ = spec;
    Configure entry{.stamp = {}, .limits = {spec}};
    if (owner_) {
      entry.credits = owner_->give_up({spec.name}, 10, now());
    }
    store_.apply(++index_, entry);
    if (owner_) {
      owner_->follow();
    }
  }
  // A new leader; what the old one had in memory is gone.
  void elect() { owner_.emplace(store_, kNoDrift, bug_, now(), memory_); }
  void pass(base::Duration time) { time_ += time; }

  std::optional<DecisionReply> take(std::int64_t cost, bool peek = false,
                                    std::string_view priority = {}) {
    return decide({.limit = base::HashedName(spec_.name),
                   .key = kAlice,
                   .cost = Tokens::whole(cost),
                   .priority = priority,
                   .peek = peek});
  }
  std::optional<DecisionReply> decide(const KeyRequest& request) {
    DecisionReply reply;
    const bool decided = owner_->decide(request, spec_, now(), reply);
    return decided ? std::optional(reply) : std::nullopt;
  }
  void wait(Ticket ticket, std::int64_t cost, const KeyHash& key = kAlice) {
    waiting_.insert_or_assign({NodeId(1), ticket},
                              HeldRequest{.request = {.ticket = ticket,
                                                      .ledger = {.limit = spec_.name, .key = key},
                                                      .cost = Tokens::whole(cost)},
                                          .since = now().slow});
  }
  // Logs what the owner wants logged; whole tokens of the key that were taken, -1: nothing to log.
  std::int64_t log() {
    const auto command = flush();
    return command ? apply(*command) : -1;
  }
  std::optional<SpendAhead> flush() { return owner_->flush(waiting_, now()); }
  // Whoever waited is decided then.
  std::int64_t apply(const SpendAhead& command) {
    owner_->applied(command, store_.apply(++index_, command), now());
    waiting_.clear();
    return command.spends.empty() ? 0 : command.spends.front().amount.floor();
  }
  // A request that waits for its chunk and is decided then.
  DecisionReply taken(std::int64_t cost) {
    auto told = take(cost);
    if (!told) {
      wait(7, cost);
      log();
      told = take(cost);
    }
    REQUIRE(told);
    return *told;
  }
  // Leaves the key with 50 tokens of credit, and takes `cost` from them.
  void taken_from_chunk(std::int64_t cost) {
    wait(7, 49);
    REQUIRE(log() == 50);
    REQUIRE(take(cost));
  }
  [[nodiscard]] const bucket::LimitSpec& spec() const { return spec_; }
  [[nodiscard]] Tokens credit() const { return owner_->credit(id(), now()); }
  [[nodiscard]] Tokens total() const { return owner_->spendable(id(), now()); }
  [[nodiscard]] LedgerId id() const { return {.limit = spec_.name, .key = kAlice}; }
  [[nodiscard]] Instant now() const { return {.slow = time_, .fast = time_}; }
  PrepaidBuckets& owner() { return *owner_; }
  MemoryBudget& memory() { return *memory_; }
  TokenStore& store() { return store_; }

 private:
  bucket::LimitSpec spec_;
  Bug bug_;
  TokenStore store_{ShardId(0), 1};
  std::shared_ptr<MemoryBudget> memory_ = std::make_shared<MemoryBudget>();
  std::optional<PrepaidBuckets> owner_;
  HeldRequests waiting_;
  std::uint64_t index_ = 0;
  base::TimePoint time_{base::seconds(1000)};
};

}  // namespace brigade::node::prepaid
