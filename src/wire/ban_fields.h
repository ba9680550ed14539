// schema/bans.capnp: bans in the log, in backups, in decisions and in surveys.
#pragma once

#include "bucket/refusal_counter.h"
#include "node/types/bans.h"
#include "wire/common_fields.h"
#include "wire/slot_fields.h"

namespace brigade::wire {

// Bounded, so that the difference of two cannot overflow.
inline std::int64_t ban_time(std::int64_t wall_ms, Checks& checks) {
  constexpr std::int64_t kFarthest = std::int64_t{1} << 62U;
  checks.expect(wall_ms > -kFarthest && wall_ms < kFarthest, "the time of a ban is out of range");
  return checks.ok() ? wall_ms : 0;
}

template <class Builder>
void put(EncodeOptions options, Builder to, const node::BanRecord& ban) {
  put(options, to.initLedger(), ban.id);
  to.setKey(blob(ban.key));
  to.setBeganMs(ban.began_ms);
  to.setEndsMs(ban.ends_ms);
  to.setKeptMs(ban.kept_ms);
  to.setOver(ban.over);
}
template <class Reader>
void get(Reader from, node::BanRecord& ban, Checks& checks) {
  get(from.getLedger(), ban.id, checks);
  ban.key = to_blob(from.getKey());
  checks.expect(ban.key.size() <= bucket::kKeyMax, "the text of a key is too long");
  ban.began_ms = ban_time(from.getBeganMs(), checks);
  ban.ends_ms = ban_time(from.getEndsMs(), checks);
  ban.kept_ms = ban_time(from.getKeptMs(), checks);
  ban.over = from.getOver();
}

template <class Builder>
void put(EncodeOptions options, Builder to, const node::ChangeBans& command) {
  to.setEndedByMs(command.ended_by_ms);
  put_each(options, to.initLifted(size_of(command.lifted)), command.lifted);
  put_each(options, to.initBegun(size_of(command.begun)), command.begun);
}
template <class Reader>
void get(Reader from, node::ChangeBans& command, Checks& checks) {
  command.ended_by_ms = from.getEndedByMs();
  get_each(from.getLifted(), command.lifted, checks);
  get_each(from.getBegun(), command.begun, checks);
}

template <class Builder>
void put(EncodeOptions /*options*/, Builder to, const bucket::CountedRefusals& counted) {
  put_hash(to, counted.key);
  to.setCount(counted.count);
  to.setLeft(counted.left.count());
  to.setLimit(counted.limit);
}
template <class Reader>
void get(Reader from, bucket::CountedRefusals& counted, Checks& checks) {
  counted = {.key = get_hash(from),
             .count = from.getCount(),
             .left = checks.span(from.getLeft()),
             .limit = from.getLimit()};
}

template <class Builder>
void put(EncodeOptions /*options*/, Builder to, const node::BanAsk& ask) {
  to.setWait(ask.wait.count());
  to.setCounts(ask.counts);
  to.setBlock(ask.block.count());
}
template <class Reader>
void get(Reader from, node::BanAsk& ask, Checks& checks) {
  ask = {.wait = checks.span(from.getWait()),
         .counts = from.getCounts(),
         .block = checks.span(from.getBlock())};
}

template <class Builder>
void put(EncodeOptions options, Builder to, const node::BansQuery& query) {
  put(options, to.initHash(), query.hash);
  to.setMost(query.most);
  to.setLimit(text(query.limit));
  to.setKey(blob(query.key));
  put_hash(to, query.after);
  to.setWallMs(query.wall_ms);
}
template <class Reader>
void get(Reader from, node::BansQuery& query, Checks& checks) {
  query = {.most = from.getMost(),
           .limit = to_text(from.getLimit()),
           .key = to_blob(from.getKey()),
           .after = get_hash(from),
           .wall_ms = from.getWallMs()};
  get(from.getHash(), query.hash, checks);
}

}  // namespace brigade::wire
