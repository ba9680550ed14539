// schema/usage.capnp: what the keys of limits with windows have used.
#pragma once

#include "node/types/usage.h"
#include "wire/common_fields.h"

namespace brigade::wire {

// It lies flat in its struct.
void fields(auto io, Is<node::Tally> auto& tally) {
  FIELD(Period, tally.period);
  FIELD(Used, tally.used, held);
  FIELD(Before, tally.before, held);
}

void fields(auto io, Is<node::CountedWindow> auto& window) {
  FIELD(Number, window.number, window_number);
  FIELD(Losses, window.losses);
  FIELD(Deducted, window.deducted, held);
  FIELD(Estimated, window.estimated);
  FIELD(Recovered, window.recovered);
  FIELD(Omitted, window.omitted);
}

// ---- records ----

void fields(auto io, Is<node::UsageTableRecord> auto& record) {
  FIELD(Limit, record.limit);
  FIELD(PerKey, record.per_key);
  FIELD(KeepsKeys, record.keeps_keys);
  FIELD(Ended, record.ended);
  FIELD(Period, record.period);
  STRUCT(Present, record.present);
  STRUCT(Previous, record.previous);
  FIELD(CreditUntil, record.credit_until, span);
  CHOICE(Pass, record.pass, node::UsageTableRecord::Pass::kTidy, "pass");
  STRUCT(Next, record.next);
}

void fields(auto io, Is<node::UsageRecord> auto& record) {
  STRUCT(Id, record.id);
  FIELD(Text, record.text, key_text);
  fields(io, record.tally);
}

// ---- the log ----

void fields(auto io, Is<node::KeyText> auto& one) {
  STRUCT(Id, one.id);
  FIELD(Text, one.text, key_text);
}

void fields(auto io, Is<node::UseCorrection> auto& one) {
  BITS(Id, one.key);
  FIELD(Amount, one.amount, tokens);
}

void fields(auto io, Is<node::WindowCorrections> auto& window) {
  FIELD(Table, window.table);
  LIST(Keys, window.keys);
  FIELD(Incomplete, window.incomplete);
}

// ---- backups ----

void fields(auto io, Is<node::KeyUse> auto& use) {
  BITS(Id, use.key);
  FIELD(Text, use.text, key_text);
  FIELD(Used, use.used, held);
  FIELD(Before, use.before, held);
}

void fields(auto io, Is<node::SavedUsage> auto& saved) {
  FIELD(Limit, saved.limit);
  STRUCT(Present, saved.present);
  STRUCT(Previous, saved.previous);
  LIST(Keys, saved.keys);
}

// ---- between nodes ----

void fields(auto io, Is<node::UsageRequest> auto& request) {
  FIELD(Shard, request.shard);
  FIELD(Ticket, request.ticket);
  FIELD(Limit, request.limit);
  BITS(Id, request.from);
  FIELD(Most, request.most);
  FIELD(AtLeast, request.at_least, held);
  FIELD(Calendar, request.calendar);
}

void fields(auto io, Is<node::PeriodTerms> auto& terms) {
  FIELD(Quota, terms.quota, held);
  FIELD(Plan, terms.plan);
}

void fields(auto io, Is<node::OwnWindows> auto& own) {
  FIELD(PreviousBeginsMs, own.previous_begins_ms, window_edge);
  FIELD(BeginsMs, own.begins_ms, window_edge);
  FIELD(EndsMs, own.ends_ms, window_edge);
  STRUCT(Present, own.present);
  STRUCT(Previous, own.previous);
  FIELD(Lost, own.lost);
}

void fields(auto io, Is<node::UsageRow> auto& row) {
  STRUCT(Terms, row.terms);
  STRUCT(PreviousTerms, row.previous_terms);
  OPTIONAL(Own, row.own);
  STRUCT(Use, row.use);
  FIELD(Exempt, row.exempt);
  FIELD(HasQuota, row.has_quota);
  FIELD(Quota, row.quota, held);
  FIELD(Remaining, row.remaining, tokens);
  STRUCT_IF_ANY(Purse, row.purse);
  FIELD(Renewed, row.renewed, tokens);
}

void fields(auto io, Is<node::UsageReply> auto& reply) {
  FIELD(Shard, reply.shard);
  FIELD(Ticket, reply.ticket);
  FIELD(Counts, reply.counts);
  FIELD(Restoring, reply.restoring);
  FIELD(Restore, reply.restore);
  STRUCT(Present, reply.present);
  STRUCT(Previous, reply.previous);
  LIST(Rows, reply.rows);
  FIELD(More, reply.more);
  FIELD(Lost, reply.lost);
  BITS(Id, reply.next);
}

}  // namespace brigade::wire
