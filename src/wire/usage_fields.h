// schema/usage.capnp: what the keys of limits with windows have used.
#pragma once

#include <string>
#include <vector>

#include "node/types/usage.h"
#include "wire/common_fields.h"

namespace brigade::wire {

// The year 10000. The number of a window enters the arithmetic of dates.
constexpr std::int64_t kWindowNumberMax = 253'402'300'800'000;

template <class DataReader>
std::string to_key_text(DataReader from, Checks& checks) {
  checks.expect(from.size() <= bucket::kKeyMax, "the text of a key is too long");
  return checks.ok() ? to_blob(from) : std::string();
}

// Leaves an empty list out. `init` makes room for so many items.
template <class Item, class Init>
void put_if_any(EncodeOptions options, const std::vector<Item>& items, const Init& init) {
  if (!items.empty()) {
    put_each(options, init(size_of(items)), items);
  }
}

template <class Builder>
void put_tally(Builder to, const node::Tally& tally) {
  to.setPeriod(tally.period);
  to.setUsed(tally.used.micro());
  to.setBefore(tally.before.micro());
}
template <class Reader>
node::Tally get_tally(Reader from, Checks& checks) {
  return {.period = from.getPeriod(),
          .used = checks.held(from.getUsed()),
          .before = checks.held(from.getBefore())};
}

template <class Builder>
void put(EncodeOptions /*options*/, Builder to, const node::CountedWindow& window) {
  to.setNumber(window.number);
  to.setLosses(window.losses);
  to.setDeducted(window.deducted.micro());
  to.setEstimated(window.estimated);
  to.setRecovered(window.recovered);
  to.setOmitted(window.omitted);
}
template <class Reader>
void get(Reader from, node::CountedWindow& window, Checks& checks) {
  window = {.number = from.getNumber(),
            .losses = from.getLosses(),
            .deducted = checks.held(from.getDeducted()),
            .estimated = from.getEstimated(),
            .recovered = from.getRecovered(),
            .omitted = from.getOmitted()};
  checks.expect(window.number >= 0 && window.number < kWindowNumberMax, "a window is out of range");
}

// ---- records ----

template <class Builder>
void put(EncodeOptions options, Builder to, const node::UsageTableRecord& record) {
  to.setLimit(text(record.limit));
  to.setPerKey(record.per_key);
  to.setKeepsKeys(record.keeps_keys);
  to.setEnded(record.ended);
  to.setPeriod(record.period);
  put(options, to.initPresent(), record.present);
  put(options, to.initPrevious(), record.previous);
  to.setCreditUntil(record.credit_until.count());
  to.setPass(static_cast<decltype(to.getPass())>(record.pass));
  put(options, to.initNext(), record.next);
}
template <class Reader>
void get(Reader from, node::UsageTableRecord& record, Checks& checks) {
  record.limit = to_text(from.getLimit());
  record.per_key = from.getPerKey();
  record.keeps_keys = from.getKeepsKeys();
  record.ended = from.getEnded();
  record.period = from.getPeriod();
  get(from.getPresent(), record.present, checks);
  get(from.getPrevious(), record.previous, checks);
  record.credit_until = checks.span(from.getCreditUntil());
  record.pass = checks.choice(from.getPass(), node::UsageTableRecord::Pass::kTidy, "pass");
  get(from.getNext(), record.next, checks);
}

template <class Builder>
void put(EncodeOptions options, Builder to, const node::UsageRecord& record) {
  put(options, to.initId(), record.id);
  to.setText(blob(record.text));
  put_tally(to, record.tally);
}
template <class Reader>
void get(Reader from, node::UsageRecord& record, Checks& checks) {
  get(from.getId(), record.id, checks);
  record.text = to_key_text(from.getText(), checks);
  record.tally = get_tally(from, checks);
}

// ---- the log ----

template <class Builder>
void put(EncodeOptions options, Builder to, const node::KeyText& one) {
  put(options, to.initId(), one.id);
  to.setText(blob(one.text));
}
template <class Reader>
void get(Reader from, node::KeyText& one, Checks& checks) {
  get(from.getId(), one.id, checks);
  one.text = to_key_text(from.getText(), checks);
}

template <class Builder>
void put(EncodeOptions /*options*/, Builder to, const node::UseCorrection& one) {
  put_hash(to, one.key);
  to.setAmount(one.amount.micro());
}
template <class Reader>
void get(Reader from, node::UseCorrection& one, Checks& checks) {
  one = {.key = get_hash(from), .amount = checks.tokens(from.getAmount())};
}

template <class Builder>
void put(EncodeOptions options, Builder to, const node::WindowCorrections& window) {
  to.setTable(text(window.table));
  put_each(options, to.initKeys(size_of(window.keys)), window.keys);
  to.setIncomplete(window.incomplete);
}
template <class Reader>
void get(Reader from, node::WindowCorrections& window, Checks& checks) {
  window.table = to_text(from.getTable());
  get_each(from.getKeys(), window.keys, checks);
  window.incomplete = from.getIncomplete();
}

// ---- backups ----

template <class Builder>
void put(EncodeOptions /*options*/, Builder to, const node::KeyUse& use) {
  put_hash(to, use.key);
  to.setText(blob(use.text));
  to.setUsed(use.used.micro());
  to.setBefore(use.before.micro());
}
template <class Reader>
void get(Reader from, node::KeyUse& use, Checks& checks) {
  use = {.key = get_hash(from),
         .text = to_key_text(from.getText(), checks),
         .used = checks.held(from.getUsed()),
         .before = checks.held(from.getBefore())};
}

template <class Builder>
void put(EncodeOptions options, Builder to, const node::SavedUsage& saved) {
  to.setLimit(text(saved.limit));
  put(options, to.initPresent(), saved.present);
  put(options, to.initPrevious(), saved.previous);
  put_each(options, to.initKeys(size_of(saved.keys)), saved.keys);
}
template <class Reader>
void get(Reader from, node::SavedUsage& saved, Checks& checks) {
  saved.limit = to_text(from.getLimit());
  get(from.getPresent(), saved.present, checks);
  get(from.getPrevious(), saved.previous, checks);
  get_each(from.getKeys(), saved.keys, checks);
}

// ---- between nodes ----

template <class Builder>
void put(EncodeOptions /*options*/, Builder to, const node::UsageRequest& request) {
  to.setShard(request.shard.value());
  to.setTicket(request.ticket);
  to.setLimit(text(request.limit));
  put_hash(to, request.from);
  to.setMost(request.most);
  to.setAtLeast(request.at_least.micro());
  to.setCalendar(request.calendar);
}
template <class Reader>
void get(Reader from, node::UsageRequest& request, Checks& checks) {
  request = {.shard = base::ShardId(from.getShard()),
             .ticket = from.getTicket(),
             .limit = to_text(from.getLimit()),
             .from = get_hash(from),
             .most = from.getMost(),
             .at_least = checks.held(from.getAtLeast()),
             .calendar = from.getCalendar()};
}

template <class Builder>
void put(EncodeOptions /*options*/, Builder to, const node::PeriodTerms& terms) {
  to.setQuota(terms.quota.micro());
  to.setPlan(text(terms.plan));
}
template <class Reader>
void get(Reader from, node::PeriodTerms& terms, Checks& checks) {
  terms = {.quota = checks.held(from.getQuota()), .plan = to_text(from.getPlan())};
}

template <class Builder>
void put(EncodeOptions options, Builder to, const node::OwnWindows& own) {
  to.setPreviousBeginsMs(own.previous_begins_ms);
  to.setBeginsMs(own.begins_ms);
  to.setEndsMs(own.ends_ms);
  put(options, to.initPresent(), own.present);
  put(options, to.initPrevious(), own.previous);
  to.setLost(own.lost);
}
template <class Reader>
void get(Reader from, node::OwnWindows& own, Checks& checks) {
  own = {.previous_begins_ms = from.getPreviousBeginsMs(),
         .begins_ms = from.getBeginsMs(),
         .ends_ms = from.getEndsMs(),
         .lost = from.getLost()};
  for (const std::int64_t ms : {own.previous_begins_ms, own.begins_ms, own.ends_ms}) {
    checks.expect(ms > -kWindowNumberMax && ms < kWindowNumberMax, "a window is out of range");
  }
  get(from.getPresent(), own.present, checks);
  get(from.getPrevious(), own.previous, checks);
}

template <class Builder>
void put(EncodeOptions options, Builder to, const node::UsageRow& row) {
  put(options, to.initTerms(), row.terms);
  put(options, to.initPreviousTerms(), row.previous_terms);
  if (row.own) {
    put(options, to.initOwn(), *row.own);
  }
  put(options, to.initUse(), row.use);
  to.setExempt(row.exempt);
  to.setHasQuota(row.has_quota);
  to.setQuota(row.quota.micro());
  to.setRemaining(row.remaining.micro());
  put_purse(to, row.purse);
  to.setRenewed(row.renewed.micro());
}
template <class Reader>
void get(Reader from, node::UsageRow& row, Checks& checks) {
  get(from.getUse(), row.use, checks);
  get(from.getTerms(), row.terms, checks);
  get(from.getPreviousTerms(), row.previous_terms, checks);
  if (from.hasOwn()) {
    get(from.getOwn(), row.own.emplace(), checks);
  }
  row.exempt = from.getExempt();
  row.has_quota = from.getHasQuota();
  row.quota = checks.held(from.getQuota());
  row.remaining = checks.tokens(from.getRemaining());
  row.purse = get_purse(from, checks);
  row.renewed = checks.tokens(from.getRenewed());
}

template <class Builder>
void put(EncodeOptions options, Builder to, const node::UsageReply& reply) {
  to.setShard(reply.shard.value());
  to.setTicket(reply.ticket);
  to.setCounts(reply.counts);
  to.setRestoring(reply.restoring);
  to.setRestore(reply.restore);
  put(options, to.initPresent(), reply.present);
  put(options, to.initPrevious(), reply.previous);
  put_each(options, to.initRows(size_of(reply.rows)), reply.rows);
  to.setMore(reply.more);
  to.setLost(reply.lost);
  put_hash(to, reply.next);
}
template <class Reader>
void get(Reader from, node::UsageReply& reply, Checks& checks) {
  reply.shard = base::ShardId(from.getShard());
  reply.ticket = from.getTicket();
  reply.counts = from.getCounts();
  reply.restoring = from.getRestoring();
  reply.restore = from.getRestore();
  get(from.getPresent(), reply.present, checks);
  get(from.getPrevious(), reply.previous, checks);
  get_each(from.getRows(), reply.rows, checks);
  reply.more = from.getMore();
  reply.lost = from.getLost();
  reply.next = get_hash(from);
}

}  // namespace brigade::wire
