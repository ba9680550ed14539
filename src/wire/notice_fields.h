// schema/counters.capnp: notices, and how a survey reads them.
#pragma once

#include "node/types/notices.h"
#include "wire/counter_fields.h"

namespace brigade::wire {

void fields(auto io, Is<node::Notice> auto& notice) {
  FIELD(Number, notice.number);
  FIELD(After, notice.after);
  FIELD(AtMs, notice.at_ms, window_number);
  STRUCT(Id, notice.id);
  FIELD(Key, notice.key, key_text);
  FIELD(Percent, notice.percent);
  FIELD(Used, notice.used, held);
  FIELD(Quota, notice.quota, held);
  CHOICE(Window, notice.window, bucket::kLastWindow, "window");
  STRUCT_IF_ANY(WindowStart, notice.start);
  FIELD(WindowNumber, notice.window_number, window_number);
  FIELD(Round, notice.round);
  EXPECT(bucket::validate(notice.start, notice.window).has_value(), "a notice has no calendar");
}

void fields(auto io, Is<node::NoticesQuery> auto& query) {
  FIELD(Most, query.most);
  LIST_IF_ANY(After, query.after);
}

void fields(auto io, Is<node::ShardNotices> auto& one) {
  FIELD(Shard, one.shard);
  LIST(Notices, one.notices);
}

}  // namespace brigade::wire
