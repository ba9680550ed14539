// schema/commands.capnp: the token store's commands.
#pragma once

#include <algorithm>
#include <array>
#include <variant>

#include "node/types/commands.h"
#include "wire/advance_fields.h"
#include "wire/ban_fields.h"
#include "wire/charge_fields.h"
#include "wire/common_fields.h"
#include "wire/queue_fields.h"
#include "wire/reservation_fields.h"
#include "wire/restore_fields.h"
#include "wire/slot_fields.h"
#include "wire/state_check_fields.h"
#include "wire/strict_fields.h"
#include "wire/usage_fields.h"

namespace brigade::wire {

// ---- sessions ----
void fields(auto io, Is<node::OpenSession> auto& command) {
  FIELD(Node, command.node);
  BITS(Boot, command.boot);
  FIELD(Start, command.start);
  FIELD(Attempt, command.attempt);
  FIELD(Linger, command.linger, span);
}

void fields(auto io, Is<node::ReturnedTokens> auto& returned) {
  STRUCT(Ledger, returned.ledger);
  FIELD(Tokens, returned.tokens, tokens);
  FIELD(Granted, returned.granted, held);
  FIELD(Epoch, returned.epoch);
  FIELD(Surplus, returned.surplus, held);
}

void fields(auto io, Is<node::ReturnSession> auto& command) {
  FIELD(Stamp, command.stamp, span);
  FIELD(Account, command.account);
  BITS(Boot, command.boot);
  LIST(Returned, command.returned);
}

void fields(auto io, Is<node::ReclaimSession> auto& command) {
  FIELD(Stamp, command.stamp, span);
  FIELD(Account, command.account);
}

// ---- shares ----
// All changes have these two, outside their groups.
void share_fields(auto io, auto& change) {
  STRUCT(Ledger, change.ledger);
  FIELD(Account, change.account);
}

void fields(auto io, Is<node::ShrinkShare> auto& change) {
  FIELD(Rate, change.rate, rate);
  FIELD(Size, change.size, tokens);
}

// A ShrunkNotice has the same type in other fields.
void acknowledge_fields(auto io, Is<node::AckShrink> auto& change) {
  FIELD(Epoch, change.epoch);
  FIELD(Kept, change.size, held);
  FIELD(Surplus, change.surplus, tokens);
  FIELD(KeptRate, change.rate, rate);
}

void fields(auto io, Is<node::GrowShare> auto& change) {
  FIELD(MoreRate, change.more_rate, rate);
  FIELD(MoreSize, change.more_size, tokens);
  FIELD(Tokens, change.tokens, tokens);
}

void group_fields(auto io, Is<node::ShareChange> auto& change) {
  CASE(Shrink, change, node::ShrinkShare);
  CASE(Grow, change, node::GrowShare);
  if (auto* acknowledge = PICK(Acknowledge, change, node::AckShrink)) {
    STRUCT_BY(Acknowledge, *acknowledge, acknowledge_fields);
    return;
  }
  unknown_case(io, "change of shares");
}

void fields(auto io, Is<node::ShareChange> auto& change) {
  group_fields(io, change);
  std::visit([&io](auto& one) { share_fields(io, one); }, change);
}

void fields(auto io, Is<node::ChangeShares> auto& command) {
  FIELD(Stamp, command.stamp, span);
  LIST(Changes, command.changes);
}

// ---- buckets that an owner has in memory ----
void fields(auto io, Is<bucket::KeyListing::Key> auto& key) {
  BITS(Key, key.key);
  FIELD(Spent, key.spent.spent, held);
  FIELD(Owed, key.spent.owed, held);
}

void fields(auto io, Is<node::LimitBuckets> auto& limit) {
  FIELD(Limit, limit.limit);
  FIELD(PerKey, limit.per_key);
  FIELD(Implicit, limit.implicit);
  FIELD(Rate, limit.terms.rate, rate);
  FIELD(Size, limit.terms.size, held);
  EXPECT(limit.terms.rate >= base::Rate{}, "a limit mints backwards");
  FIELD(FreshSpent, limit.buckets.fresh.spent, held);
  FIELD(FreshOwed, limit.buckets.fresh.owed, held);
  LIST(Keys, limit.buckets.keys);
  FIELD(Part, limit.part);
}

void fields(auto io, Is<node::KeyCredit> auto& credit) {
  BITS(Key, credit.key);
  FIELD(Amount, credit.amount, held);
}

void fields(auto io, Is<node::LimitCredits> auto& credits) {
  FIELD(Limit, credits.limit);
  LIST(Keys, credits.keys);
}

// ---- what operators say, also of single keys ----

// In the order of the schema.
constexpr std::array kLayersOnWire{node::KeyLayer::kNone,     node::KeyLayer::kPlan,
                                   node::KeyLayer::kOverride, node::KeyLayer::kTimed,
                                   node::KeyLayer::kBlock,    node::KeyLayer::kCalendar,
                                   node::KeyLayer::kNext};

void fields(auto io, Is<node::OverrideRule> auto& rule) {
  FLAGGED(Pin, rule.pin, tokens);
  FLAGGED(Min, rule.min, tokens);
  FLAGGED(Max, rule.max, tokens);
  FIELD(Freeze, rule.freeze);
  FIELD(NoLend, rule.no_lend);
  FIELD(NoBorrow, rule.no_borrow);
  OPTIONAL(Terms, rule.terms);
  FIELD(Author, rule.author);
  FIELD(Reason, rule.reason);
  FIELD(ExpiresMs, rule.expires_ms);
  auto place = std::ranges::find(kLayersOnWire, rule.layer) - kLayersOnWire.begin();
  CHOICE(Layer, place, std::ssize(kLayersOnWire) - 1, "layer");
  if constexpr (io.kReads) {
    rule.layer = kLayersOnWire.at(static_cast<std::size_t>(place));
  }
}

void expect_terms(auto io, const node::KeyLayers& layers) {
  for ([[maybe_unused]] const node::OverrideRule& layer : layers) {
    EXPECT(layer.terms.has_value(), "a layer has no terms");
  }
}

void fields(auto io, Is<node::KeyChange> auto& change) {
  CHOICE(Act, change.act, node::KeyChange::Act::kForget, "change of a key");
  STRUCT(Id, change.id);
  FIELD(Key, change.key);
  STRUCT(Rule, change.rule);
  BITS(Id, change.request);
  FIELD(ByClient, change.by_client);
}

// ---- limits ----
void fields(auto io, Is<node::Configure> auto& command) {
  FIELD(Stamp, command.stamp, span);
  LIST(Limits, command.limits);
  LIST(Versions, command.versions);
  LIST(Dropped, command.dropped);
  FIELD(Prune, command.prune);
  LIST(Buckets, command.buckets);
  LIST(Credits, command.credits);
  LIST(Keys, command.keys);
  LIST(KeysOf, command.keys_of);
  FIELD(WallMs, command.wall_ms, since_1970);
  OPTIONAL(TopUp, command.top_up);
  LIST_IF_ANY(Counted, command.counted);
  OPTIONAL(Restore, command.restore);
}

// ---- overrides ----
void fields(auto io, Is<node::SetOverride> auto& command) {
  FIELD(Limit, command.limit);
  FIELD(Node, command.node);
  fields(io, command.rule);
}

void fields(auto io, Is<node::ClearOverride> auto& command) {
  FIELD(Limit, command.limit);
  FIELD(Node, command.node);
  FIELD(ExpiresMs, command.expires_ms);
}

// ---- slow keys ----
void fields(auto io, Is<node::AheadSpend> auto& spend) {
  STRUCT(Ledger, spend.ledger);
  EXACT_RATE(ImplicitRate, spend.implicit.rate);
  FIELD(ImplicitSize, spend.implicit.size, held);
  FIELD(Amount, spend.amount, tokens);
  FIELD(Window, spend.window);
}

void fields(auto io, Is<node::AllowanceChange> auto& change) {
  FIELD(Limit, change.limit);
  FIELD(PerKey, change.per_key);
  FIELD(Deduct, change.deduct);
  FIELD(Amount, change.amount, held);
  EXACT_RATE(ImplicitRate, change.implicit.rate);
  FIELD(ImplicitSize, change.implicit.size, held);
}

void fields(auto io, Is<node::KeyMove> auto& move) {
  STRUCT(From, move.from);
  FIELD(To, move.to);
}

void fields(auto io, Is<node::SpendAhead> auto& command) {
  FIELD(Stamp, command.stamp, span);
  LIST(Spends, command.spends);
  LIST(Spent, command.spent);
  LIST(Allowances, command.allowances);
  LIST_IF_ANY(Corrections, command.corrections);
  LIST_IF_ANY(Texts, command.texts);
  LIST_IF_ANY(Moves, command.moves);
}

// ---- planned rotation ----
void fields(auto io, Is<node::HandoverSession> auto& session) {
  FIELD(Account, session.account);
  FIELD(Remaining, session.remaining, span);
}

void fields(auto io, Is<node::Handover> auto& command) {
  FIELD(Stamp, command.stamp, span);
  LIST(Sessions, command.sessions);
  LIST(Limits, command.limits);
  FIELD(Unbroken, command.unbroken, span);
  FIELD(RefusalsAtMs, command.refusals_at_ms);
  LIST(Reservations, command.reservations);
  LIST(Credits, command.credits);
  LIST(Slots, command.slots);
  LIST_IF_ANY(Refusals, command.refusals);
  LIST_IF_ANY(Bans, command.bans);
  LIST_IF_ANY(Charges, command.charges);
  LIST_IF_ANY(Forgotten, command.forgotten);
  LIST_IF_ANY(Advances, command.advances);
  LIST_IF_ANY(Queues, command.queues);
  LIST_IF_ANY(Allowances, command.allowances);
}

void fields(auto io, Is<node::RemoveNode> auto& command) {
  FIELD(Stamp, command.stamp, span);
  FIELD(Node, command.node);
}

// ---- Command ----
void fields(auto io, Is<node::Command> auto& command) {
  CASE(OpenSession, command, node::OpenSession);
  CASE(ReturnSession, command, node::ReturnSession);
  CASE(ReclaimSession, command, node::ReclaimSession);
  CASE(ChangeShares, command, node::ChangeShares);
  CASE(Configure, command, node::Configure);
  CASE(StrictBatch, command, node::StrictBatch);
  CASE(SetOverride, command, node::SetOverride);
  CASE(ClearOverride, command, node::ClearOverride);
  CASE(Handover, command, node::Handover);
  CASE(CancelHandover, command, node::CancelHandover);
  CASE(RemoveNode, command, node::RemoveNode);
  CASE(SpendAhead, command, node::SpendAhead);
  CASE(CheckState, command, node::CheckState);
  CASE(StateChecked, command, node::StateChecked);
  CASE(MarkSlots, command, node::MarkSlots);
  CASE(ChangeBans, command, node::ChangeBans);
  CASE(LogCounters, command, node::LogCounters);
  if (auto* raise = PICK(RaiseVersion, command, node::RaiseVersion)) {
    FIELD(RaiseVersion, raise->version);
    return;
  }
  unknown_case(io, "command");
}

}  // namespace brigade::wire
