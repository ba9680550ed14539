// schema/bans.capnp: bans in the log, in backups, in decisions and in surveys.
#pragma once

#include "bucket/refusal_counter.h"
#include "node/types/bans.h"
#include "wire/common_fields.h"
#include "wire/slot_fields.h"

namespace brigade::wire {

void fields(auto io, Is<node::BanRecord> auto& ban) {
  STRUCT(Ledger, ban.id);
  FIELD(Key, ban.key, key_text);
  FIELD(BeganMs, ban.began_ms, ban_time);
  FIELD(EndsMs, ban.ends_ms, ban_time);
  FIELD(KeptMs, ban.kept_ms, ban_time);
  FIELD(Over, ban.over);
}

void fields(auto io, Is<node::ChangeBans> auto& command) {
  FIELD(EndedByMs, command.ended_by_ms);
  LIST(Lifted, command.lifted);
  LIST(Begun, command.begun);
}

void fields(auto io, Is<bucket::CountedRefusals> auto& counted) {
  BITS(Id, counted.key);
  FIELD(Count, counted.count);
  FIELD(Left, counted.left, span);
  FIELD(Limit, counted.limit);
}

void fields(auto io, Is<node::BanAsk> auto& ask) {
  FIELD(Wait, ask.wait, span);
  FIELD(Counts, ask.counts);
  FIELD(Block, ask.block, span);
}

void fields(auto io, Is<node::BansQuery> auto& query) {
  STRUCT(Hash, query.hash);
  FIELD(Most, query.most);
  FIELD(Limit, query.limit);
  FIELD(Key, query.key);
  BITS(Id, query.after);
  FIELD(WallMs, query.wall_ms);
}

}  // namespace brigade::wire
