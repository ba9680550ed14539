// schema/backup.capnp: the pages of a backup, and the messages that fetch them.
#pragma once

#include "node/types/messages.h"
#include "wire/record_fields.h"

namespace brigade::wire {

// Whether it makes sense is for node::validate to say.
void fields(auto io, Is<node::BackupPage> auto& page) {
  FIELD(Version, page.version);
  FIELD(Seed, page.seed);
  FIELD(OneOwner, page.one_owner);
  FIELD(Shards, page.shards);
  FIELD(Shard, page.shard);
  FIELD(TakenMs, page.taken_ms);
  FIELD(Next, page.next);
  LIST(Limits, page.limits);
  LIST(Overrides, page.overrides);
  LIST(Keys, page.keys);
  LIST(Buckets, page.buckets);
  LIST(Ids, page.ids);
  LIST_IF_ANY(Bans, page.bans);
  LIST_IF_ANY(Usage, page.usage);
  LIST_IF_ANY(Counters, page.counters);
  LIST_IF_ANY(Notices, page.notices);
  LIST_IF_ANY(Windows, page.windows);
}

void fields(auto io, Is<node::BackupPosition> auto& position) {
  CHOICE(Part, position.part, node::BackupPosition::Part::kWindows, "part of a backup");
  FIELD(Limit, position.limit);
  BITS(Id, position.key);
}

void fields(auto io, Is<node::BackupRequest> auto& request) {
  FIELD(Shard, request.shard);
  FIELD(Ticket, request.ticket);
  STRUCT(From, request.from);
}

void fields(auto io, Is<node::GrantedTokens> auto& granted) {
  FIELD(Limit, granted.limit);
  FIELD(Tokens, granted.tokens, held);
}

void fields(auto io, Is<node::BackupReply> auto& reply) {
  FIELD(Ticket, reply.ticket);
  STRUCT(Restore, reply.restore);
  STRUCT(Seed, reply.seed);
  FIELD(OneOwner, reply.seed.one_owner);
  FIELD(HasLimits, reply.has_limits);
  FIELD(HasThrottles, reply.has_throttles);
  STRUCT(Page, reply.page);
  LIST(Spread, reply.spread);
  FIELD(More, reply.more);
  STRUCT(Next, reply.next);
  FIELD(ProtectedLimit, reply.protected_limit);
}

}  // namespace brigade::wire
