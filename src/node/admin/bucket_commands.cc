// Commands that change one bucket by hand: overrides, resets and transfers.
#include <utility>

#include "bucket/key_policy.h"
#include "bucket/limit_kind.h"
#include "bucket/sliding_log.h"
#include "node/admin/commands.h"
#include "node/admin/override_checks.h"
#include "node/admin/propose_step.h"
#include "node/admin/survey_step.h"
#include "node/admin/transfer_receiver.h"
#include "node/cluster/version_check.h"
#include "node/types/key_layers.h"

namespace brigade::node {
namespace {

// Sets a key's own terms, or clears them if the rule has none.
std::optional<Refusal> propose_key_override(const AdminContext& context, const Override& wanted,
                                            ProposeStep& entries, Instant now) {
  auto [shard, command] = context.keys().set(wanted);
  entries.propose(shard, std::move(command), now);
  const bucket::LimitSpec* spec = context.declared(wanted.limit);
  if (spec != nullptr && spec->per_key && wanted.rule.terms) {
    if (const auto status = bucket::check_terms(*wanted.rule.terms, *spec); !status) {
      return Refusal::bad_request(wanted.limit + ": " + status.error().message);
    }
    if (auto early = bucket::is_large_window(*spec, *wanted.rule.terms)
                         ? refusal_below(kRealCostVersion, context.node,
                                         wanted.limit + ": this sliding window")
                         : std::nullopt) {
      return early;
    }
  }
  if (const auto status = check_layer(wanted.rule); !status) {
    return Refusal::bad_request(wanted.limit + ": " + status.error().message);
  }
  return mistake_in_key(wanted.limit, spec);
}

// Sets or clears a pin in every shard that may have a controller of the limit.
void propose_pin(const AdminContext& context, const std::string& limit, const Command& command,
                 ProposeStep& entries, Instant now) {
  const bucket::LimitSpec* spec = context.declared(limit);
  for (std::uint32_t number = 0; number < context.shards(); ++number) {
    if ((spec != nullptr && spec->per_key) || ShardId(number) == context.home_of(limit)) {
      entries.propose(ShardId(number), command, now);
    }
  }
}

// Spreads a limit that only its size keeps from being spread. False: there is nothing to propose.
bool propose_spreading(const AdminContext& context, const std::string& limit, ProposeStep& entries,
                       Instant now) {
  const bucket::LimitSpec* spec = context.declared(limit);
  if (spec == nullptr || !bucket::spreads_on_request(*spec)) {
    return false;
  }
  Configure command{.limits = {*spec}};
  command.limits.front().spread = bucket::Spread::kOnRequest;
  entries.propose(context.home_of(limit), std::move(command), now);
  return true;
}

class PutOverrideCommand final : public ProposingCommand {
 public:
  PutOverrideCommand(AdminContext& context, PutOverride request)
      : ProposingCommand(context), wanted_(std::move(request.override_)) {}

  std::optional<Refusal> start(Ticket /*ticket*/, Instant now) override {
    if (!wanted_.key.empty()) {
      return propose_key_override(context_, wanted_, entries_, now);
    }
    if (wanted_.node.empty()) {
      propose_pin(context_, wanted_.limit,
                  SetOverride{.limit = wanted_.limit, .node = {}, .rule = wanted_.rule}, entries_,
                  now);
      return mistake_in_pin(wanted_, context_.declared(wanted_.limit));
    }
    node_ = context_.node.members.named(wanted_.node);
    spreading_ = propose_spreading(context_, wanted_.limit, entries_, now);
    if (!spreading_) {
      propose_override(now);
    }
    return mistake_in(wanted_, context_.declared(wanted_.limit), node_);
  }

  std::optional<AdminReply> result(Instant now) override {
    std::optional<AdminReply> reply = entries_.result(now);
    if (reply && std::holds_alternative<Done>(*reply) && std::exchange(spreading_, false)) {
      propose_override(now);
      return entries_.result(now);
    }
    return reply;
  }

 private:
  void propose_override(Instant now) {
    entries_.propose(context_.home_of(wanted_.limit),
                     SetOverride{.limit = wanted_.limit, .node = node_, .rule = wanted_.rule}, now);
  }

  Override wanted_;
  NodeId node_;
  bool spreading_ = false;
};

class DeleteOverrideCommand final : public ProposingCommand {
 public:
  DeleteOverrideCommand(AdminContext& context, DeleteOverride request)
      : ProposingCommand(context), request_(std::move(request)) {}

  std::optional<Refusal> start(Ticket /*ticket*/, Instant now) override {
    if (!request_.key.empty()) {
      const Override cleared{
          .limit = request_.limit, .rule = {.layer = request_.layer}, .key = request_.key};
      return propose_key_override(context_, cleared, entries_, now);
    }
    if (request_.node.empty()) {
      propose_pin(context_, request_.limit, ClearOverride{.limit = request_.limit, .node = {}},
                  entries_, now);
      return std::nullopt;
    }
    // The override of a forgotten member is listed under its id.
    const NodeId named = context_.node.members.named(request_.node);
    const NodeId node = named ? named : context_.node.members.gone(request_.node);
    entries_.propose(context_.home_of(request_.limit),
                     ClearOverride{.limit = request_.limit, .node = node}, now);
    return mistake_in(request_, context_.declared(request_.limit), node);
  }

  std::optional<AdminReply> result(Instant now) override {
    if (entries_.had_no_effect()) {
      return not_there(request_);
    }
    return entries_.result(now);
  }

 private:
  DeleteOverride request_;
};

class ResetBucketCommand final : public ProposingCommand {
 public:
  ResetBucketCommand(AdminContext& context, ResetBucket request)
      : ProposingCommand(context), request_(std::move(request)) {}

  std::optional<Refusal> start(Ticket /*ticket*/, Instant now) override {
    base::Prng& rng = context_.node.rng;
    auto [shard, command] = context_.keys().reset(request_, {rng.next(), rng.next()});
    entries_.propose(shard, std::move(command), now);
    if (request_.by_client) {
      entries_.keep_quiet();
    }
    return mistake_in(request_, context_.declared(request_.limit));
  }

  std::optional<AdminReply> result(Instant now) override {
    std::optional<AdminReply> reply = entries_.result(now);
    if (Done* const done = reply ? std::get_if<Done>(&*reply) : nullptr) {
      done->only_ban = !entries_.omissions().empty();
    }
    return reply;
  }

 private:
  ResetBucket request_;
};

// Asks the receiving member to borrow the tokens (TransferReceiver), and waits for its reply.
class TransferCommand final : public ProposingCommand {
 public:
  TransferCommand(AdminContext& context, Transfer request)
      : ProposingCommand(context), request_(std::move(request)) {}

  std::optional<Refusal> start(Ticket ticket, Instant now) override {
    ticket_ = ticket;
    from_ = context_.node.members.named(request_.from);
    to_ = context_.node.members.named(request_.to);
    if (auto mistake = mistake_in(request_, context_.declared(request_.limit), from_, to_)) {
      return mistake;
    }
    spreading_ = propose_spreading(context_, request_.limit, entries_, now);
    if (!spreading_) {
      ask_receiver(now);
    }
    return std::nullopt;
  }

  void on_transfer_reply(const TransferReply& reply) override {
    reply_ = reply;
    if (reply.amount > Tokens{} || shares_due_ == TimePoint{}) {
      timer_.wake_at = TimePoint{};  // else the next poll asks again
    }
  }

  std::optional<AdminReply> result(Instant now) override {
    if (spreading_) {
      std::optional<AdminReply> reply = entries_.result(now);
      if (!reply || !std::holds_alternative<Done>(*reply)) {
        return reply;
      }
      spreading_ = false;
      shares_due_ = now.slow + kSharesTime;
      ask_receiver(now);
    }
    if (reply_ && reply_->amount > Tokens{}) {
      return Transferred{.amount = reply_->amount};
    }
    if (reply_ && now.slow < shares_due_) {
      ask_receiver(now);
    }
    if (reply_) {
      return Refusal::conflict(reply_->reason.empty() ? "nothing could be moved" : reply_->reason);
    }
    if (timer_.expired(now)) {
      return Refusal::unavailable(request_.to + ", which was to get the tokens, did not answer");
    }
    timer_.poll(now);
    return std::nullopt;
  }

 private:
  // How long the members of a limit that was just spread may need to get their shares.
  static constexpr Duration kSharesTime = base::seconds(2);

  void ask_receiver(Instant now) {
    reply_.reset();
    timer_.start(TransferReceiver::kTimeout + SurveyStep::kRoundTimeout, now);
    context_.node.outbox.send(
        to_,
        TransferRequest{
            .ticket = ticket_, .limit = request_.limit, .from = from_, .amount = request_.amount});
  }

  Transfer request_;
  Ticket ticket_ = 0;
  NodeId from_;
  NodeId to_;
  bool spreading_ = false;
  TimePoint shares_due_;
  std::optional<TransferReply> reply_;
};

}  // namespace

CommandPtr make_command(AdminContext& context, const PutOverride& request) {
  return std::make_unique<PutOverrideCommand>(context, request);
}

CommandPtr make_command(AdminContext& context, const DeleteOverride& request) {
  return std::make_unique<DeleteOverrideCommand>(context, request);
}

CommandPtr make_command(AdminContext& context, const ResetBucket& request) {
  const bool of_throttle =
      request.limit.starts_with(bucket::kImplicitNames) ||
      (request.limit == bucket::kThrottleName && context.declared(request.limit) == nullptr);
  if (request.only_ban || (of_throttle && !request.by_client)) {
    return make_unban(context, request);
  }
  return std::make_unique<ResetBucketCommand>(context, request);
}

CommandPtr make_command(AdminContext& context, const Transfer& request) {
  return std::make_unique<TransferCommand>(context, request);
}

}  // namespace brigade::node
