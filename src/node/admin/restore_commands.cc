// The commands that restore a backup, one for each step (protocol 11.2).
#include <algorithm>
#include <iterator>
#include <utility>

#include "node/admin/backup_step.h"
#include "node/admin/commands.h"
#include "node/admin/limit_plan.h"
#include "node/admin/propose_step.h"
#include "node/admin/restore_plan.h"
#include "node/admin/served_versions.h"
#include "node/admin/survey_step.h"
#include "node/cluster/version_check.h"
#include "node/decide/local_limits.h"
#include "node/decide/sessions.h"

namespace brigade::node {
namespace {

constexpr Duration kAdoptionPatience = base::seconds(5);
// The low bits of a restore's number are random, so that two that begin at once differ.
constexpr unsigned kRandomNumberBits = 16;

class RestoreCommand : public ProposingCommand {
 public:
  RestoreCommand(AdminContext& context, RestoreBackup request)
      : ProposingCommand(context), request_(std::move(request)) {}

  std::optional<Refusal> start(Ticket /*ticket*/, Instant now) final {
    auto page = context_.codec().decode_page(request_.page);
    if (!page) {
      return Refusal::bad_request("the body is not a page of a backup: " + page.error().message);
    }
    begin(std::move(*page), now);
    return std::nullopt;
  }

  std::optional<AdminReply> result(Instant now) override {
    auto reply = entries_.result(now);
    return reply && std::holds_alternative<Done>(*reply) ? committed(now) : reply;
  }

 protected:
  virtual void begin(BackupPage page, Instant now) = 0;
  // Called when every proposed entry has committed.
  virtual std::optional<AdminReply> committed(Instant now) = 0;

  void propose_everywhere(const Restore& step, Instant now) {
    for (std::uint32_t shard = 0; shard < context_.shards(); ++shard) {
      entries_.propose(ShardId(shard), Configure{.restore = step}, now);
    }
  }
  [[nodiscard]] const RestoreBackup& request() const { return request_; }

 private:
  RestoreBackup request_;
};

// One round of emptying all shards. The first round begins the restore, after it has checked that
// every shard has a leader and nothing that must be kept.
class ClearCommand final : public RestoreCommand {
 public:
  using RestoreCommand::RestoreCommand;

  void on_backup_reply(const BackupReply& reply) override { summaries_.on_reply(reply); }

  std::optional<AdminReply> result(Instant now) override {
    if (number_ == 0) {
      if (!summaries_.answered()) {
        return summaries_.retry(now);
      }
      if (auto refusal = too_new_ ? too_new_ : would_lose_state()) {
        return refusal;
      }
      clear(next_number(), now);
    }
    return RestoreCommand::result(now);
  }

 private:
  void begin(BackupPage page, Instant now) override {
    if (request().step == RestoreBackup::Step::kBegin) {
      too_new_ = refusal_below(page.version, context_.node, "this backup");
      summaries_.ask_all_for_summaries(now);
    } else {
      clear(request().number, now);
    }
  }

  void clear(std::uint64_t number, Instant now) {
    number_ = number;
    propose_everywhere({.step = Restore::Step::kClear, .number = number}, now);
  }

  // What an interrupted restore has left need not be kept.
  std::optional<Refusal> would_lose_state() {
    bool limits = false;
    bool throttles = false;
    std::string kept;
    for (const auto& [shard, summary] : summaries_.replies()) {
      if (summary.restore.unfinished()) {
        return std::nullopt;
      }
      limits = limits || summary.has_limits;
      throttles = throttles || summary.has_throttles;
      kept = std::max(kept, summary.protected_limit);
    }
    if (request().replace && !kept.empty()) {
      return refusal_of({.limit = kept, .change = "replacing " + kept, .is_protected = true});
    }
    if (request().replace && limits && !request().erase) {
      return would_erase();
    }
    if (request().replace || (!limits && !throttles)) {
      return std::nullopt;
    }
    return Refusal::conflict(std::string("the cluster has ") +
                             (limits ? "limits" : "keys of CL.THROTTLE") +
                             "; to replace them and what they have spent, add --replace");
  }

  [[nodiscard]] std::optional<Refusal> would_erase() const {
    for (std::uint32_t shard = 0; shard < context_.shards(); ++shard) {
      if (!context_.sessions.knows_limits_of(ShardId(shard))) {
        return no_leader_answers(ShardId(shard));
      }
    }
    for (const auto& [name, config] : context_.limits.configs()) {
      if (auto erasure = bucket::erasure_of(config.spec, nullptr)) {
        erasure->change = "replacing " + name;
        return refusal_of(*erasure);
      }
    }
    return std::nullopt;
  }

  std::uint64_t next_number() {
    std::uint64_t latest = context_.node.config.key_seed.generation;
    for (const auto& [shard, summary] : summaries_.replies()) {
      latest = std::max(latest, summary.restore.number);
    }
    return (((latest >> kRandomNumberBits) + 1) << kRandomNumberBits) |
           context_.node.rng.below(std::uint64_t{1} << kRandomNumberBits);
  }

  std::optional<AdminReply> committed(Instant /*now*/) override {
    Restored reply{.number = number_};
    for (const ShardId shard : entries_.unfinished()) {
      reply.pending.push_back("shard " + std::to_string(shard.value()));
    }
    return reply;
  }

  BackupStep summaries_{context_, timer_};
  std::optional<Refusal> too_new_;
  std::uint64_t number_ = 0;
};

// Loads one page. Its limits commit in their home shards first, and are then copied to the others
// with the versions that they got there (protocol 4.8).
class LoadCommand final : public RestoreCommand {
 public:
  using RestoreCommand::RestoreCommand;

 private:
  void begin(BackupPage page, Instant now) override {
    bring_forward(page, request().wall_ms, context_.node.config.rules.drift);
    page.overrides = for_members_here(std::move(page.overrides));
    for (auto& [shard, entry] : load_steps(page, request().number, context_.shards())) {
      entries_.propose(shard, std::move(entry), now);
    }
    uncopied_ = std::move(page.limits);
    overrides_ = std::move(page.overrides);
    timer_.wake_at = now.slow;
  }

  std::vector<SavedOverride> for_members_here(std::vector<SavedOverride> saved) {
    std::vector<SavedOverride> kept;
    for (SavedOverride& one : saved) {
      one.node = one.member.empty() ? NodeId() : context_.node.members.named(one.member);
      if (one.node || one.member.empty()) {
        kept.push_back(std::move(one));
      } else {
        skipped_.push_back("the override of " + one.limit + " on " + one.member +
                           ", because no member has that name");
      }
    }
    return kept;
  }

  // Every shard needs the pin of a limit with keys.
  [[nodiscard]] Configure copies_for(ShardId shard) const {
    Configure copy;
    Restore step{.step = Restore::Step::kLoad, .number = request().number};
    for (const bucket::LimitSpec& limit : uncopied_) {
      if (const ShardId home = context_.home_of(limit.name); home != shard) {
        copy.limits.push_back(limit);
        copy.versions.push_back(entries_.versions().at(home));
        std::ranges::copy_if(overrides_, std::back_inserter(step.overrides),
                             [&](const SavedOverride& one) {
                               return limit.per_key && !one.node && one.limit == limit.name;
                             });
      }
    }
    copy.restore = std::move(step);
    return copy;
  }

  std::optional<AdminReply> committed(Instant now) override {
    if (uncopied_.empty()) {
      skipped_.insert(skipped_.end(), entries_.omissions().begin(), entries_.omissions().end());
      return Restored{.number = request().number, .skipped = std::move(skipped_)};
    }
    for (std::uint32_t number = 0; number < context_.shards(); ++number) {
      if (Configure copy = copies_for(ShardId(number)); !copy.limits.empty()) {
        entries_.propose(ShardId(number), std::move(copy), now);
      }
    }
    uncopied_.clear();
    timer_.wake_at = now.slow;
    return std::nullopt;
  }

  std::vector<bucket::LimitSpec> uncopied_;
  std::vector<SavedOverride> overrides_;
  std::vector<std::string> skipped_;
};

// Resumes decisions, and waits until the members have the seed and the limits.
class FinishCommand final : public RestoreCommand {
 public:
  using RestoreCommand::RestoreCommand;

  void on_limits_served(NodeId member, const ConfigHint& hint) override {
    served_.note(member, hint);
  }

 private:
  void begin(BackupPage page, Instant now) override {
    propose_everywhere({.step = Restore::Step::kFinish,
                        .number = request().number,
                        .seed = page.seed,
                        .one_owner = page.one_owner,
                        .age = age_of(page, request().wall_ms, context_.node.config.rules.drift)},
                       now);
  }

  std::optional<AdminReply> committed(Instant now) override {
    if (!std::exchange(waits_, true)) {
      timer_.start(kAdoptionPatience, now);
    }
    std::vector<std::string> laggards = served_.laggards(entries_.versions(), context_);
    if (!laggards.empty() && !timer_.expired(now)) {
      timer_.poll(now);
      return std::nullopt;
    }
    return Restored{.number = request().number, .pending = std::move(laggards)};
  }

  ServedVersions served_;
  bool waits_ = false;
};

}  // namespace

CommandPtr make_command(AdminContext& context, const RestoreBackup& request) {
  switch (request.step) {
    case RestoreBackup::Step::kBegin:
    case RestoreBackup::Step::kClear:
      return std::make_unique<ClearCommand>(context, request);
    case RestoreBackup::Step::kLoad:
      return std::make_unique<LoadCommand>(context, request);
    case RestoreBackup::Step::kFinish:
      break;
  }
  return std::make_unique<FinishCommand>(context, request);
}

}  // namespace brigade::node
