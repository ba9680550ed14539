// schema/peer.capnp, first part: sessions and rights.
#pragma once

#include "node/types/messages.h"
#include "wire/record_fields.h"

namespace brigade::wire {

constexpr base::Duration kTauMax = base::seconds(86'400);

// ---- sessions ----
void fields(auto io, Is<node::OpenSessionRequest> auto& message) {
  FIELD(Start, message.start);
  FIELD(Shard, message.shard);
  BITS(Boot, message.boot);
  FIELD(Attempt, message.attempt);
  FIELD(Linger, message.linger, span);
}

void fields(auto io, Is<node::OpenSessionReply> auto& message) {
  FIELD(Shard, message.shard);
  BITS(Boot, message.boot);
  FIELD(Attempt, message.attempt);
  FIELD(Account, message.account);
}

void fields(auto io, Is<node::Confirmation> auto& confirmation) {
  STRUCT(Ledger, confirmation.ledger);
  FIELD(Epoch, confirmation.epoch);
}

void fields(auto io, Is<node::DemandReport> auto& report) {
  STRUCT(Ledger, report.ledger);
  STRUCT(Own, report.own);
  fields(io, report.totals);
  FIELD(Pressed, report.pressed);
  if constexpr (io.kWrites) {
    LIST_IF_ANY(Classes, report.classes);
  } else {
    const auto classes = io.at.getClasses();
    report.classes.resize(io.checks.items(classes.size()));
    for (unsigned i = 0; i < report.classes.size(); ++i) {
      report.classes[i] = io.checks.demand(classes[i]);
    }
  }
  FLAGGED(Forecast, report.forecast, demand);
  FLAGGED(Ceiling, report.ceiling, demand);
  FIELD(ClaimsPart, report.claims_part);
}

// Most renewals say nothing new. An empty list would still take 7 bytes.
void fields(auto io, Is<node::RenewRequest> auto& message) {
  FIELD(Shard, message.shard);
  FIELD(Account, message.account);
  BITS(Boot, message.boot);
  FIELD(Sent, message.sent);
  FIELD(ConfigKnown, message.config_known);
  LIST_IF_ANY(Confirmed, message.confirmed);
  LIST_IF_ANY(Demands, message.demands);
  LIST_IF_ANY(Missing, message.missing);
}

void fields(auto io, Is<node::ClusterLevel> auto& level) {
  FIELD(Limit, level.limit);
  FIELD(Level, level.level, held);
  FIELD(Demand, level.demand, demand);
}

void fields(auto io, Is<node::AssuredShare> auto& share) {
  FIELD(Limit, share.limit);
  FIELD(Size, share.size, held);
}

void fields(auto io, Is<node::RenewReply> auto& message) {
  FIELD(Shard, message.shard);
  FIELD(Account, message.account);
  BITS(Boot, message.boot);
  FIELD(Sent, message.sent);
  FIELD(Live, message.live);
  FIELD(Gone, message.gone);
  FIELD(Removed, message.removed);
  FIELD(Tau, message.tau, span);
  EXPECT(message.tau <= kTauMax, "tau is out of range");
  FIELD(ConfigVersion, message.config_version);
  FIELD(AllLimits, message.all_limits);
  LIST_IF_ANY(Limits, message.limits);
  LIST_IF_ANY(Rights, message.rights);
  LIST_IF_ANY(NoLend, message.no_lend);
  LIST_IF_ANY(Closed, message.closed);
  STRUCT_IF_ANY(Seed, message.seed);
  FIELD(OneOwner, message.seed.one_owner);
  LIST_IF_ANY(NoBorrow, message.no_borrow);
  LIST_IF_ANY(Levels, message.levels);
  LIST_IF_ANY(Assured, message.assured);
  LIST_IF_ANY(Copies, message.copies);
  FIELD(AnswersCopies, message.answers_copies);
  LIST_IF_ANY(Contended, message.contended);
}

void fields(auto io, Is<node::ConfigHint> auto& message) {
  FIELD(Shard, message.shard);
  FIELD(Version, message.version);
  FIELD(Served, message.served);
}

void fields(auto io, Is<node::LeaderHint> auto& message) {
  FIELD(Shard, message.shard);
  FIELD(Leader, message.leader);
  FIELD(Term, message.term);
}

// ---- rights ----
void fields(auto io, Is<node::RightsNotice> auto& message) {
  FIELD(Shard, message.shard);
  FIELD(Account, message.account);
  LIST(Rights, message.rights);
}

void fields(auto io, Is<node::AckShrink> auto& report) {
  STRUCT(Ledger, report.ledger);
  FIELD(Account, report.account);
  FIELD(Epoch, report.epoch);
  FIELD(Size, report.size, held);
  FIELD(Surplus, report.surplus, tokens);
  FIELD(Rate, report.rate, rate);
}

void fields(auto io, Is<node::ShrunkNotice> auto& message) {
  FIELD(Shard, message.shard);
  FIELD(Account, message.account);
  LIST(Shrunk, message.shrunk);
  LIST(Grown, message.grown);
}

}  // namespace brigade::wire
