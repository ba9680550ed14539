// schema/counters.capnp: notices, and how a survey reads them.
#pragma once

#include "node/types/notices.h"
#include "wire/counter_fields.h"

namespace brigade::wire {

template <class Builder>
void put(EncodeOptions options, Builder to, const node::Notice& notice) {
  to.setNumber(notice.number);
  to.setAfter(notice.after);
  to.setAtMs(notice.at_ms);
  put(options, to.initId(), notice.id);
  to.setKey(blob(notice.key));
  to.setPercent(notice.percent);
  to.setUsed(notice.used.micro());
  to.setQuota(notice.quota.micro());
  to.setWindow(static_cast<decltype(to.getWindow())>(notice.window));
  put_window_start(to, notice.start);
  to.setWindowNumber(notice.window_number);
  to.setRound(notice.round);
}
template <class Reader>
void get(Reader from, node::Notice& notice, Checks& checks) {
  notice = {.number = from.getNumber(),
            .after = from.getAfter(),
            .at_ms = to_window_number(from.getAtMs(), checks),
            .key = to_key_text(from.getKey(), checks),
            .percent = from.getPercent(),
            .used = checks.held(from.getUsed()),
            .quota = checks.held(from.getQuota()),
            .window = checks.choice(from.getWindow(), bucket::kLastWindow, "window"),
            .start = get_window_start(from, checks),
            .window_number = to_window_number(from.getWindowNumber(), checks),
            .round = from.getRound()};
  get(from.getId(), notice.id, checks);
  checks.expect(bucket::validate(notice.start, notice.window).has_value(),
                "a notice has no calendar");
}

template <class Builder>
void put(EncodeOptions /*options*/, Builder to, const node::NoticesQuery& query) {
  to.setMost(query.most);
  put_numbers(query.after, [&](unsigned size) { return to.initAfter(size); });
}
template <class Reader>
void get(Reader from, node::NoticesQuery& query, Checks& checks) {
  query.most = from.getMost();
  get_numbers(from.getAfter(), query.after, checks);
}

template <class Builder>
void put(EncodeOptions options, Builder to, const node::ShardNotices& one) {
  to.setShard(one.shard.value());
  put_each(options, to.initNotices(size_of(one.notices)), one.notices);
}
template <class Reader>
void get(Reader from, node::ShardNotices& one, Checks& checks) {
  one.shard = base::ShardId(from.getShard());
  get_each(from.getNotices(), one.notices, checks);
}

}  // namespace brigade::wire
