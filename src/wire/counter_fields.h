// schema/counters.capnp: the counters of calendar quotas.
#pragma once

#include <cstdint>

#include "node/types/counters.h"
#include "wire/usage_fields.h"

namespace brigade::wire {

inline std::int64_t to_window_number(std::int64_t number, Checks& checks) {
  checks.expect(number >= 0 && number < kWindowNumberMax, "a window is out of range");
  return checks.ok() ? number : 0;
}

template <class Builder>
void put(EncodeOptions /*options*/, Builder to, const bucket::CounterAge& age) {
  to.setPeriod(age.period);
  to.setEpoch(age.epoch);
  to.setLost(age.lost);
}
template <class Reader>
void get(Reader from, bucket::CounterAge& age, Checks& /*checks*/) {
  age = {.period = from.getPeriod(), .epoch = from.getEpoch(), .lost = from.getLost()};
}

template <class Builder>
void put_counter(Builder to, const base::KeyHash& key, const bucket::Counter& counter) {
  put_hash(to, key);
  to.setUsed(counter.used.micro());
  to.setPrevious(counter.previous.micro());
  to.setUnspent((counter.used - counter.spent).micro());
  to.setDebt(counter.debt.micro());
  to.setPeriod(counter.period);
  to.setGroup(counter.group);
  to.setEpoch(counter.epoch);
  to.setCleared(counter.cleared);
  to.setResets(counter.resets);
}
template <class Reader>
bucket::Counter get_counter(Reader from, Checks& checks) {
  const base::Tokens used = checks.held(from.getUsed());
  return {.used = used,
          .previous = checks.held(from.getPrevious()),
          .spent = checks.held((used - checks.tokens(from.getUnspent())).micro()),
          .debt = checks.held(from.getDebt()),
          .period = from.getPeriod(),
          .group = from.getGroup(),
          .epoch = from.getEpoch(),
          .cleared = from.getCleared(),
          .resets = from.getResets()};
}

// ---- records ----

template <class Builder>
void put(EncodeOptions options, Builder to, const node::CounterTableRecord& head) {
  to.setLimit(text(head.limit));
  to.setCounting(head.counting);
  to.setPerKey(head.per_key);
  to.setKeepsKeys(head.keeps_keys);
  to.setWindow(static_cast<decltype(to.getWindow())>(head.window));
  put_window_start(to, head.window_start);
  put(options, to.initAge(), head.age);
  put(options, to.initPresent(), head.present);
  put(options, to.initPrevious(), head.previous);
  to.setAllowanceOpen(head.allowance_open);
  to.setPreviousOpen(head.previous_open);
  to.setEpochSince(head.epoch_since.count());
  to.setWindowSince(head.window_since.count());
  to.setResetAt(head.reset_at.count());
  to.setPass(static_cast<decltype(to.getPass())>(head.pass));
  put_hash(to, head.next);
  put(options, to.initSourceAge(), head.source.age);
  to.setSourceWindow(head.source.window);
  to.setSourceIsUse(head.source.is_use);
}
template <class Reader>
void get(Reader from, node::CounterTableRecord& head, Checks& checks) {
  head.limit = to_text(from.getLimit());
  head.counting = from.getCounting();
  head.per_key = from.getPerKey();
  head.keeps_keys = from.getKeepsKeys();
  head.window = checks.choice(from.getWindow(), bucket::kLastWindow, "window");
  head.window_start = get_window_start(from, checks);
  checks.expect(head.window != bucket::Window::kNone &&
                    bucket::validate(head.window_start, head.window).has_value(),
                "counters have no calendar");
  get(from.getAge(), head.age, checks);
  get(from.getPresent(), head.present, checks);
  get(from.getPrevious(), head.previous, checks);
  head.allowance_open = from.getAllowanceOpen();
  head.previous_open = from.getPreviousOpen();
  head.epoch_since = checks.span(from.getEpochSince());
  head.window_since = checks.span(from.getWindowSince());
  head.reset_at = checks.span(from.getResetAt());
  head.pass = checks.choice(from.getPass(), node::CounterTableRecord::Pass::kConvert, "pass");
  head.next = get_hash(from);
  get(from.getSourceAge(), head.source.age, checks);
  head.source.window = to_window_number(from.getSourceWindow(), checks);
  head.source.is_use = from.getSourceIsUse();
}

template <class Builder>
void put(EncodeOptions /*options*/, Builder to, const node::PastTopUp& one) {
  to.setId(one.id);
  to.setAtMs(one.at_ms);
  to.setAmount(one.amount.micro());
  to.setThisWindow(one.this_window);
}
template <class Reader>
void get(Reader from, node::PastTopUp& one, Checks& checks) {
  one = {.id = from.getId(),
         .at_ms = to_window_number(from.getAtMs(), checks),
         .amount = checks.tokens(from.getAmount()),
         .this_window = from.getThisWindow()};
}

template <class Builder>
void put(EncodeOptions options, Builder to, const node::KeyCounter& one) {
  put_counter(to, one.key, one.counter);
  if (one.counter.purse) {
    put_purse(to, *one.counter.purse);
  }
  put_if_any(options, one.top_ups, [&](unsigned size) { return to.initTopUps(size); });
  if (!one.text.empty()) {
    to.setText(blob(one.text));
  }
}
template <class Reader>
void get(Reader from, node::KeyCounter& one, Checks& checks) {
  one = {.key = get_hash(from),
         .counter = get_counter(from, checks),
         .text = to_key_text(from.getText(), checks)};
  if (from.hasPurse()) {
    one.counter.purse.set(get_purse(from, checks));
  }
  if (from.hasTopUps()) {
    get_each(from.getTopUps(), one.top_ups, checks);
  }
}

template <class Builder>
void put(EncodeOptions options, Builder to, const node::CounterPage& page) {
  to.setNumber(page.number);
  to.setLimit(text(page.limit));
  put_each(options, to.initKeys(size_of(page.keys)), page.keys);
  to.setCheckpoint(page.checkpoint);
  to.setKeysOfTable(page.keys_of_table);
}
template <class Reader>
void get(Reader from, node::CounterPage& page, Checks& checks) {
  page.number = from.getNumber();
  page.limit = to_text(from.getLimit());
  get_each(from.getKeys(), page.keys, checks);
  page.checkpoint = from.getCheckpoint();
  page.keys_of_table = from.getKeysOfTable();
}

// ---- the log ----

template <class Builder>
void put(EncodeOptions options, Builder to, const node::TopUp& top_up) {
  put(options, to.initKey(), top_up.key);
  to.setText(blob(top_up.text));
  put(options, to.initOrder(), top_up.order);
}
template <class Reader>
void get(Reader from, node::TopUp& top_up, Checks& checks) {
  get(from.getKey(), top_up.key, checks);
  top_up.text = to_key_text(from.getText(), checks);
  get(from.getOrder(), top_up.order, checks);
}

template <class Builder>
void put(EncodeOptions options, Builder to, const node::CounterUpdate& update) {
  to.setLimit(text(update.limit));
  put_each(options, to.initKeys(size_of(update.keys)), update.keys);
  to.setEndsPrevious(update.ends_previous);
  to.setAct(static_cast<decltype(to.getAct())>(update.act));
  to.setWindow(update.window);
}
template <class Reader>
void get(Reader from, node::CounterUpdate& update, Checks& checks) {
  update.limit = to_text(from.getLimit());
  get_each(from.getKeys(), update.keys, checks);
  update.ends_previous = from.getEndsPrevious();
  update.act = checks.choice(from.getAct(), node::CounterUpdate::Act::kDrop, "act");
  update.window = to_window_number(from.getWindow(), checks);
}

template <class Builder>
void put(EncodeOptions options, Builder to, const node::LogCounters& command) {
  to.setStamp(command.stamp.count());
  put_each(options, to.initUpdates(size_of(command.updates)), command.updates);
}
template <class Reader>
void get(Reader from, node::LogCounters& command, Checks& checks) {
  command.stamp = checks.span(from.getStamp());
  get_each(from.getUpdates(), command.updates, checks);
}

// ---- backups ----

template <class Builder>
void put(EncodeOptions options, Builder to, const node::SavedCounters& saved) {
  put(options, to.initTable(), saved.table);
  put_each(options, to.initKeys(size_of(saved.keys)), saved.keys);
}
template <class Reader>
void get(Reader from, node::SavedCounters& saved, Checks& checks) {
  get(from.getTable(), saved.table, checks);
  get_each(from.getKeys(), saved.keys, checks);
}

}  // namespace brigade::wire
