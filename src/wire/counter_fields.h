// schema/counters.capnp: the counters of calendar quotas.
#pragma once

#include <cstdint>
#include <vector>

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
void put(EncodeOptions /*options*/, Builder to, const bucket::FormerWindow& window) {
  to.setNumber(window.number);
  put_window_start(to, window.start);
}
template <class Reader>
void get(Reader from, bucket::FormerWindow& window, Checks& checks) {
  window = {.number = to_window_number(from.getNumber(), checks),
            .start = get_window_start(from, checks)};
}

template <class Builder>
void put(EncodeOptions options, Builder to, const bucket::CounterPast& past) {
  to.setHasTerms(past.terms.has_value());
  to.setQuota(past.terms.value_or(bucket::BilledTerms()).quota.micro());
  to.setPlan(past.terms.value_or(bucket::BilledTerms()).plan);
  put(options, to.initBegan(), past.began);
  put(options, to.initPreviousBegan(), past.previous_began);
  to.setHasFormer(past.former.has_value());
  to.setFormerQuota(past.former.value_or(bucket::BilledTerms()).quota.micro());
  to.setFormerPlan(past.former.value_or(bucket::BilledTerms()).plan);
  to.setRefusedQuota(past.refused_quota.micro());
}
template <class Reader>
bucket::CounterPast get_past(Reader from, Checks& checks) {
  bucket::CounterPast past;
  if (from.getHasTerms()) {
    past.terms = {.quota = checks.held(from.getQuota()), .plan = from.getPlan()};
  }
  get(from.getBegan(), past.began, checks);
  get(from.getPreviousBegan(), past.previous_began, checks);
  if (from.getHasFormer()) {
    past.former = {.quota = checks.held(from.getFormerQuota()), .plan = from.getFormerPlan()};
  }
  past.refused_quota = checks.held(from.getRefusedQuota());
  return past;
}

template <class Builder>
void put_counter(Builder to, const base::KeyHash& key, const bucket::Counter& counter) {
  put_hash(to, key);
  to.setUsed(counter.used.micro());
  to.setPrevious(counter.previous.micro());
  to.setUnspent((counter.used - counter.spent).micro());
  to.setDebt(counter.debt.micro());
  to.setQuota(counter.quota.floor());
  to.setQuotaRest(static_cast<std::uint32_t>(counter.quota.micro() % base::Tokens::kMicro));
  to.setPlan(counter.plan);
  to.setCalendar(counter.calendar);
  to.setPeriod(counter.period);
  to.setGroup(counter.group);
  to.setEpoch(counter.epoch);
  to.setCleared(counter.cleared);
  to.setNoticed(counter.noticed);
  to.setResets(counter.resets);
  to.setRearmed(counter.rearmed);
  to.setKeepsEnded(counter.keeps_ended);
}
template <class Reader>
bucket::Counter get_counter(Reader from, Checks& checks, std::int64_t usual_quota) {
  const base::Tokens used = checks.held(from.getUsed());
  const std::int64_t quota = checks.held(from.getQuota() ^ usual_quota).micro();
  checks.expect(quota <= base::Tokens::kMaxMicro / base::Tokens::kMicro, "a quota is too large");
  return {
      .used = used,
      .previous = checks.held(from.getPrevious()),
      .spent = checks.held((used - checks.tokens(from.getUnspent())).micro()),
      .debt = checks.held(from.getDebt()),
      .quota = checks.held(checks.ok() ? quota * base::Tokens::kMicro + from.getQuotaRest() : 0),
      .plan = from.getPlan(),
      .period = from.getPeriod(),
      .group = from.getGroup(),
      .epoch = from.getEpoch(),
      .calendar = from.getCalendar(),
      .cleared = from.getCleared(),
      .noticed = from.getNoticed(),
      .resets = from.getResets(),
      .rearmed = from.getRearmed(),
      .keeps_ended = from.getKeepsEnded()};
}

// ---- records ----

// These two leave out `of_keys`.
template <class Builder>
void put_calendar(EncodeOptions options, Builder to, const node::LoggedCalendar& calendar) {
  put_window_start(to, calendar.start);
  put(options, to.initAge(), calendar.age);
  put(options, to.initPresent(), calendar.present);
  put(options, to.initPrevious(), calendar.previous);
  to.setPreviousOpen(calendar.previous_open);
  to.setWindowSince(calendar.since.count());
  to.setChangedMs(calendar.changed_ms);
}
template <class Reader>
void get_calendar(Reader from, node::LoggedCalendar& calendar, Checks& checks) {
  calendar.start = get_window_start(from, checks);
  get(from.getAge(), calendar.age, checks);
  get(from.getPresent(), calendar.present, checks);
  get(from.getPrevious(), calendar.previous, checks);
  calendar.previous_open = from.getPreviousOpen();
  calendar.since = checks.span(from.getWindowSince());
  calendar.changed_ms = std::max<std::int64_t>(0, from.getChangedMs());
}

template <class Builder>
void put(EncodeOptions options, Builder to, const node::LoggedCalendar& calendar) {
  put(options, to.initOfKeys(), calendar.of_keys);
  put_calendar(options, to, calendar);
}
template <class Reader>
void get(Reader from, node::LoggedCalendar& calendar, Checks& checks) {
  calendar.of_keys = get_key_start(from.getOfKeys(), checks);
  get_calendar(from, calendar, checks);
}

template <class Builder>
void put(EncodeOptions options, Builder to, const node::CounterTableRecord& head) {
  to.setLimit(text(head.limit));
  to.setCounting(head.counting);
  to.setPerKey(head.per_key);
  to.setKeepsKeys(head.keeps_keys);
  to.setWindow(static_cast<decltype(to.getWindow())>(head.window));
  put_calendar(options, to, head.own);
  put_if_any(options, head.of_keys, [&](unsigned size) { return to.initCalendars(size); });
  put_texts(to.initFormerPlans(size_of(head.former_plans)), head.former_plans);
  put_numbers(head.notify_at, [&](unsigned size) { return to.initNotifyAt(size); });
  to.setAllowanceOpen(head.allowance_open);
  to.setEpochSince(head.epoch_since.count());
  to.setMovedAt(head.moved_at.count());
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
  get_calendar(from, head.own, checks);
  get_each(from.getCalendars(), head.of_keys, checks);
  checks.expect(head.window != bucket::Window::kNone && head.of_keys.size() < UINT16_MAX,
                "counters have no calendar");
  for (std::uint16_t id = 0; id < head.calendars(); ++id) {
    checks.expect(bucket::validate(head.logged(id).start, head.window).has_value(),
                  "counters have no calendar");
  }
  get_texts(from.getFormerPlans(), head.former_plans, checks);
  get_numbers(from.getNotifyAt(), head.notify_at, checks);
  head.allowance_open = from.getAllowanceOpen();
  head.epoch_since = checks.span(from.getEpochSince());
  head.moved_at = checks.span(from.getMovedAt());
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
  to.setUnapplied(one.unapplied.micro());
}
template <class Reader>
void get(Reader from, node::PastTopUp& one, Checks& checks) {
  one = {.id = from.getId(),
         .at_ms = to_window_number(from.getAtMs(), checks),
         .amount = checks.tokens(from.getAmount()),
         .this_window = from.getThisWindow(),
         .unapplied = checks.tokens(from.getUnapplied())};
}

template <class Builder>
void put(EncodeOptions options, Builder to, const node::KeyCounter& one) {
  put_counter(to, one.key, one.counter);
  if (one.counter.purse) {
    put_purse(to, *one.counter.purse);
  }
  if (one.counter.past) {
    put(options, to.initPast(), *one.counter.past);
  }
  put_if_any(options, one.top_ups, [&](unsigned size) { return to.initTopUps(size); });
  if (!one.text.empty()) {
    to.setText(blob(one.text));
  }
}
template <class Reader>
void get(Reader from, node::KeyCounter& one, Checks& checks, std::int64_t usual_quota = 0) {
  one = {.key = get_hash(from),
         .counter = get_counter(from, checks, usual_quota),
         .text = to_key_text(from.getText(), checks)};
  if (from.hasPurse()) {
    one.counter.purse.set(get_purse(from, checks));
  }
  if (from.hasPast()) {
    one.counter.past.set(get_past(from.getPast(), checks));
  }
  if (from.hasTopUps()) {
    get_each(from.getTopUps(), one.top_ups, checks);
  }
}

// Most keys of a limit have the same quota. Written as zero, it packs to nothing.
template <class Builder>
void put_keys(EncodeOptions options, Builder to, const std::vector<node::KeyCounter>& keys) {
  const std::int64_t usual = keys.empty() ? 0 : keys.front().counter.quota.floor();
  to.setUsualQuota(usual);
  auto list = to.initKeys(size_of(keys));
  put_each(options, list, keys);
  for (auto one : list) {
    one.setQuota(one.getQuota() ^ usual);
  }
}
template <class Reader>
void get_keys(Reader from, std::vector<node::KeyCounter>& keys, Checks& checks) {
  const auto list = from.getKeys();
  const std::size_t count = checks.items(list.size());
  keys.reserve(count);
  for (unsigned i = 0; i < count && checks.ok(); ++i) {
    get(list[i], keys.emplace_back(), checks, from.getUsualQuota());
  }
}

template <class Builder>
void put(EncodeOptions options, Builder to, const node::CounterPage& page) {
  to.setNumber(page.number);
  to.setLimit(text(page.limit));
  put_keys(options, to, page.keys);
  to.setCheckpoint(page.checkpoint);
  to.setKeysOfTable(page.keys_of_table);
}
template <class Reader>
void get(Reader from, node::CounterPage& page, Checks& checks) {
  page.number = from.getNumber();
  page.limit = to_text(from.getLimit());
  get_keys(from, page.keys, checks);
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
void put(EncodeOptions /*options*/, Builder to, const node::BegunWindow& window) {
  to.setCalendar(window.calendar);
  to.setNumber(window.number);
}
template <class Reader>
void get(Reader from, node::BegunWindow& window, Checks& checks) {
  window = {.calendar = from.getCalendar(), .number = to_window_number(from.getNumber(), checks)};
}

template <class Builder>
void put(EncodeOptions options, Builder to, const node::CounterUpdate& update) {
  to.setLimit(text(update.limit));
  put_keys(options, to, update.keys);
  to.setEndsPrevious(update.ends_previous);
  to.setAct(static_cast<decltype(to.getAct())>(update.act));
  put_if_any(options, update.windows, [&](unsigned size) { return to.initWindows(size); });
}
template <class Reader>
void get(Reader from, node::CounterUpdate& update, Checks& checks) {
  update.limit = to_text(from.getLimit());
  get_keys(from, update.keys, checks);
  update.ends_previous = from.getEndsPrevious();
  update.act = checks.choice(from.getAct(), node::CounterUpdate::Act::kDrop, "act");
  get_each(from.getWindows(), update.windows, checks);
}

template <class Builder>
void put(EncodeOptions options, Builder to, const node::LogCounters& command) {
  to.setStamp(command.stamp.count());
  put_each(options, to.initUpdates(size_of(command.updates)), command.updates);
  to.setWallMs(command.wall_ms);
}
template <class Reader>
void get(Reader from, node::LogCounters& command, Checks& checks) {
  command.stamp = checks.span(from.getStamp());
  get_each(from.getUpdates(), command.updates, checks);
  command.wall_ms = to_window_number(from.getWallMs(), checks);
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
