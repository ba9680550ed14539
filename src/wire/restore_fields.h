// schema/commands.capnp and schema/records.capnp: what a restore logs and stores.
#pragma once

#include "node/types/restore.h"
#include "wire/ban_fields.h"
#include "wire/common_fields.h"
#include "wire/notice_fields.h"
#include "wire/usage_fields.h"

namespace brigade::wire {

void fields(auto io, Is<node::KeySeed> auto& seed) {
  FIELD(Generation, seed.generation);
  FIELD(Value, seed.value);
}

void fields(auto io, Is<node::RestoreState> auto& state) {
  FIELD(Number, state.number);
  CHOICE(Phase, state.phase, node::RestoreState::Phase::kLoading, "phase of a restore");
}

void fields(auto io, Is<node::KeptKey> auto& kept) {
  BITS(Key, kept.key);
  FIELD(Minted, kept.minted, held);
}

void fields(auto io, Is<node::SavedBuckets> auto& saved) {
  FIELD(Limit, saved.limit);
  FIELD(PerKey, saved.per_key);
  FIELD(Implicit, saved.implicit);
  FIELD(Ahead, saved.ahead);
  FIELD(OwnTerms, saved.own_terms);
  FIELD(Group, saved.group);
  EXACT_RATE(Rate, saved.terms.rate);
  FIELD(Size, saved.terms.size, held);
  CHOICE(Window, saved.window, bucket::kLastWindow, "window");
  STRUCT_IF_ANY(WindowStart, saved.window_start);
  FIELD(WindowBeganMs, saved.window_began_ms);
  FIELD(FreshSpent, saved.buckets.fresh.spent, held);
  FIELD(FreshOwed, saved.buckets.fresh.owed, held);
  LIST(Keys, saved.buckets.keys);
  LIST_IF_ANY(Kept, saved.kept);
}

void fields(auto io, Is<node::SavedId> auto& saved) {
  BITS(Id, saved.id);
  FIELD(Age, saved.age, span);
  FIELD(Remaining, saved.remaining, tokens);
}

void override_fields(auto io, Is<node::SavedOverride> auto& saved) {
  FIELD(Limit, saved.limit);
  FIELD(Node, saved.node);
  fields(io, saved.rule);
}

void fields(auto io, Is<node::SavedOverride> auto& saved) {
  FIELD(Member, saved.member);
  STRUCT_BY(Override, saved, override_fields);
}

void fields(auto io, Is<node::WindowEntry> auto& entry) {
  STRUCT(Id, entry.id);
  FIELD(Ends, entry.ends, span);
  FIELD(Length, entry.length, span);
  FIELD(Cost, entry.cost, held);
}

void fields(auto io, Is<node::Restore> auto& step) {
  CHOICE(Step, step.step, node::Restore::Step::kFinish, "step of a restore");
  FIELD(Number, step.number);
  FIELD(Seed, step.seed);
  FIELD(OneOwner, step.one_owner);
  FIELD(Age, step.age, span);
  LIST(Buckets, step.buckets);
  LIST(Ids, step.ids);
  LIST(Overrides, step.overrides);
  LIST_IF_ANY(Bans, step.bans);
  LIST_IF_ANY(Usage, step.usage);
  LIST_IF_ANY(Counters, step.counters);
  LIST_IF_ANY(Notices, step.notices);
  LIST_IF_ANY(Windows, step.windows);
}

}  // namespace brigade::wire
