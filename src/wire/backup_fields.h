// schema/backup.capnp: the pages of a backup, and the messages that fetch them.
#pragma once

#include "node/types/messages.h"
#include "wire/record_fields.h"

namespace brigade::wire {

template <class Builder>
void put(EncodeOptions options, Builder to, const node::BackupPage& page) {
  to.setVersion(page.version);
  to.setSeed(page.seed);
  to.setShards(page.shards);
  to.setShard(page.shard.value());
  to.setTakenMs(page.taken_ms);
  to.setNext(text(page.next));
  put_each(options, to.initLimits(size_of(page.limits)), page.limits);
  put_each(options, to.initOverrides(size_of(page.overrides)), page.overrides);
  put_each(options, to.initKeys(size_of(page.keys)), page.keys);
  put_each(options, to.initBuckets(size_of(page.buckets)), page.buckets);
  put_each(options, to.initIds(size_of(page.ids)), page.ids);
  if (!page.bans.empty()) {
    put_each(options, to.initBans(size_of(page.bans)), page.bans);
  }
  put_if_any(options, page.usage, [&](unsigned n) { return to.initUsage(n); });
  put_if_any(options, page.counters, [&](unsigned n) { return to.initCounters(n); });
  put_if_any(options, page.notices, [&](unsigned n) { return to.initNotices(n); });
}
// Whether it makes sense is for node::validate to say.
template <class Reader>
void get(Reader from, node::BackupPage& page, Checks& checks) {
  page.version = from.getVersion();
  page.seed = from.getSeed();
  page.shards = from.getShards();
  page.shard = base::ShardId(from.getShard());
  page.taken_ms = from.getTakenMs();
  page.next = to_text(from.getNext());
  get_each(from.getLimits(), page.limits, checks);
  get_each(from.getOverrides(), page.overrides, checks);
  get_each(from.getKeys(), page.keys, checks);
  get_each(from.getBuckets(), page.buckets, checks);
  get_each(from.getIds(), page.ids, checks);
  get_each(from.getBans(), page.bans, checks);
  get_each(from.getUsage(), page.usage, checks);
  get_each(from.getCounters(), page.counters, checks);
  get_each(from.getNotices(), page.notices, checks);
}

template <class Builder>
void put(EncodeOptions /*options*/, Builder to, const node::BackupPosition& position) {
  to.setPart(static_cast<decltype(to.getPart())>(position.part));
  to.setLimit(text(position.limit));
  put_hash(to, position.key);
}
template <class Reader>
void get(Reader from, node::BackupPosition& position, Checks& checks) {
  position.part =
      checks.choice(from.getPart(), node::BackupPosition::Part::kNotices, "part of a backup");
  position.limit = to_text(from.getLimit());
  position.key = get_hash(from);
}

template <class Builder>
void put(EncodeOptions options, Builder to, const node::BackupRequest& request) {
  to.setShard(request.shard.value());
  to.setTicket(request.ticket);
  put(options, to.initFrom(), request.from);
}
template <class Reader>
void get(Reader from, node::BackupRequest& request, Checks& checks) {
  request.shard = base::ShardId(from.getShard());
  request.ticket = from.getTicket();
  get(from.getFrom(), request.from, checks);
}

template <class Builder>
void put(EncodeOptions /*options*/, Builder to, const node::GrantedTokens& granted) {
  to.setLimit(text(granted.limit));
  to.setTokens(granted.tokens.micro());
}
template <class Reader>
void get(Reader from, node::GrantedTokens& granted, Checks& checks) {
  granted = {.limit = to_text(from.getLimit()), .tokens = checks.held(from.getTokens())};
}

template <class Builder>
void put(EncodeOptions options, Builder to, const node::BackupReply& reply) {
  to.setTicket(reply.ticket);
  put(options, to.initRestore(), reply.restore);
  put(options, to.initSeed(), reply.seed);
  to.setHasLimits(reply.has_limits);
  to.setHasThrottles(reply.has_throttles);
  put(options, to.initPage(), reply.page);
  put_each(options, to.initSpread(size_of(reply.spread)), reply.spread);
  to.setMore(reply.more);
  put(options, to.initNext(), reply.next);
}
template <class Reader>
void get(Reader from, node::BackupReply& reply, Checks& checks) {
  reply.ticket = from.getTicket();
  get(from.getRestore(), reply.restore, checks);
  get(from.getSeed(), reply.seed, checks);
  reply.has_limits = from.getHasLimits();
  reply.has_throttles = from.getHasThrottles();
  get(from.getPage(), reply.page, checks);
  get_each(from.getSpread(), reply.spread, checks);
  reply.more = from.getMore();
  get(from.getNext(), reply.next, checks);
}

}  // namespace brigade::wire
