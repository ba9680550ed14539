// schema/counters.capnp: the counters of calendar quotas.
#pragma once

#include <cstdint>
#include <vector>

#include "node/types/counters.h"
#include "wire/usage_fields.h"

namespace brigade::wire {

void fields(auto io, Is<bucket::CounterAge> auto& age) {
  FIELD(Period, age.period);
  FIELD(Epoch, age.epoch);
  FIELD(Lost, age.lost);
}

void fields(auto io, Is<bucket::FormerWindow> auto& window) {
  FIELD(Number, window.number, window_number);
  STRUCT_IF_ANY(WindowStart, window.start);
}

void fields(auto io, Is<bucket::CounterPast> auto& past) {
  FLAG(HasTerms, past.terms);
  if (past.terms) {
    FIELD(Quota, past.terms->quota, held);
    FIELD(Plan, past.terms->plan);
  }
  STRUCT(Began, past.began);
  STRUCT(PreviousBegan, past.previous_began);
  FLAG(HasFormer, past.former);
  if (past.former) {
    FIELD(FormerQuota, past.former->quota, held);
    FIELD(FormerPlan, past.former->plan);
  }
  FIELD(RefusedQuota, past.refused_quota, held);
}

// Without the purse and the past.
void fields(auto io, Is<bucket::Counter> auto& counter, std::int64_t usual_quota) {
  FIELD(Used, counter.used, held);
  FIELD(Previous, counter.previous, held);
  FIELD(Debt, counter.debt, held);
  FIELD(Plan, counter.plan);
  FIELD(Calendar, counter.calendar);
  FIELD(Period, counter.period);
  FIELD(Group, counter.group);
  FIELD(Epoch, counter.epoch);
  FIELD(Cleared, counter.cleared);
  FIELD(Noticed, counter.noticed);
  FIELD(Resets, counter.resets);
  FIELD(Rearmed, counter.rearmed);
  FIELD(KeepsEnded, counter.keeps_ended);
  if constexpr (io.kWrites) {
    io.at.setUnspent((counter.used - counter.spent).micro());
    io.at.setQuota(counter.quota.floor() ^ usual_quota);
    io.at.setQuotaRest(static_cast<std::uint32_t>(counter.quota.micro() % base::Tokens::kMicro));
  } else {
    Checks& checks = io.checks;
    counter.spent = checks.held((counter.used - checks.tokens(io.at.getUnspent())).micro());
    const std::int64_t quota = checks.held(io.at.getQuota() ^ usual_quota).micro();
    checks.expect(quota <= base::Tokens::kMaxMicro / base::Tokens::kMicro, "a quota is too large");
    counter.quota =
        checks.held(checks.ok() ? quota * base::Tokens::kMicro + io.at.getQuotaRest() : 0);
  }
}

void fields(auto io, Is<bucket::Counter> auto& counter) {
  fields(io, counter, 0);
  OPTIONAL(Purse, counter.purse);
  OPTIONAL(Past, counter.past);
}

// ---- records ----

void fields(auto io, Is<node::BeforeSkip> auto& kept) {
  STRUCT(Age, kept.age);
  STRUCT(Present, kept.present);
  STRUCT(Previous, kept.previous);
  FIELD(SkippedAt, kept.skipped_at, span);
}

// Without `of_keys`.
void calendar_fields(auto io, Is<node::LoggedCalendar> auto& calendar) {
  STRUCT_IF_ANY(WindowStart, calendar.start);
  STRUCT(Age, calendar.age);
  STRUCT(Present, calendar.present);
  STRUCT(Previous, calendar.previous);
  FIELD(PreviousOpen, calendar.previous_open);
  FIELD(WindowSince, calendar.since, span);
  FIELD(ChangedMs, calendar.changed_ms, since_1970);
  OPTIONAL(BeforeSkip, calendar.before_skip);
}

void fields(auto io, Is<node::LoggedCalendar> auto& calendar) {
  STRUCT(OfKeys, calendar.of_keys);
  calendar_fields(io, calendar);
}

void fields(auto io, Is<node::CounterTableRecord> auto& head) {
  FIELD(Limit, head.limit);
  FIELD(Counting, head.counting);
  FIELD(PerKey, head.per_key);
  FIELD(KeepsKeys, head.keeps_keys);
  CHOICE(Window, head.window, bucket::kLastWindow, "window");
  calendar_fields(io, head.own);
  LIST_IF_ANY(Calendars, head.of_keys);
  if constexpr (io.kReads) {
    EXPECT(head.window != bucket::Window::kNone && head.of_keys.size() < UINT16_MAX,
           "counters have no calendar");
    for (std::uint16_t id = 0; id < head.calendars(); ++id) {
      EXPECT(bucket::validate(head.logged(id).start, head.window).has_value(),
             "counters have no calendar");
    }
  }
  LIST(FormerPlans, head.former_plans);
  LIST_IF_ANY(NotifyAt, head.notify_at);
  FIELD(AllowanceOpen, head.allowance_open);
  FIELD(EpochSince, head.epoch_since, span);
  FIELD(MovedAt, head.moved_at, span);
  FIELD(ResetAt, head.reset_at, span);
  CHOICE(Pass, head.pass, node::CounterTableRecord::Pass::kConvert, "pass");
  BITS(Id, head.next);
  STRUCT(SourceAge, head.source.age);
  FIELD(SourceWindow, head.source.window, window_number);
  FIELD(SourceIsUse, head.source.is_use);
}

void fields(auto io, Is<node::PastTopUp> auto& one) {
  FIELD(Id, one.id);
  FIELD(AtMs, one.at_ms, window_number);
  FIELD(Amount, one.amount, tokens);
  FIELD(ThisWindow, one.this_window);
  FIELD(Unapplied, one.unapplied, tokens);
}

void fields(auto io, Is<node::KeyCounter> auto& one, std::int64_t usual_quota = 0) {
  BITS(Id, one.key);
  fields(io, one.counter, usual_quota);
  OPTIONAL(Purse, one.counter.purse);
  OPTIONAL(Past, one.counter.past);
  LIST_IF_ANY(TopUps, one.top_ups);
  FIELD_IF_ANY(Text, one.text, key_text);
  OPTIONAL(BeforeSkip, one.before_skip);
}

// Most keys of a limit have the same quota. Written as zero, it packs to nothing.
void keys_fields(auto io, Is<std::vector<node::KeyCounter>> auto& keys) {
  std::int64_t usual = keys.empty() ? 0 : keys.front().counter.quota.floor();
  FIELD(UsualQuota, usual);
  LIST(Keys, keys, usual);
}

void fields(auto io, Is<node::CounterPage> auto& page) {
  FIELD(Number, page.number);
  FIELD(Limit, page.limit);
  keys_fields(io, page.keys);
  FIELD(Checkpoint, page.checkpoint);
  FIELD(KeysOfTable, page.keys_of_table);
}

// ---- the log ----

void fields(auto io, Is<node::TopUp> auto& top_up) {
  STRUCT(Key, top_up.key);
  FIELD(Text, top_up.text, key_text);
  STRUCT(Order, top_up.order);
}

void fields(auto io, Is<node::BegunWindow> auto& window) {
  FIELD(Calendar, window.calendar);
  FIELD(Number, window.number, window_number);
  CHOICE(Step, window.step, node::BegunWindow::Step::kConfirm, "step");
}

void fields(auto io, Is<node::WaitedCall> auto& call) {
  BITS(Id, call.id);
  FIELD(Number, call.number);
  CHOICE(End, call.end, node::CallEnd::By::kDoubt, "end of a call");
  FIELD(Cost, call.cost, held);
  STRUCT_IF_ANY(Drawn, call.drawn);
  FIELD(OnlyUse, call.only_use);
  FIELD(Counted, call.counted, span);
}

void fields(auto io, Is<node::CounterUpdate> auto& update) {
  FIELD(Limit, update.limit);
  keys_fields(io, update.keys);
  FIELD(EndsPrevious, update.ends_previous);
  CHOICE(Act, update.act, node::CounterUpdate::Act::kDrop, "act");
  LIST_IF_ANY(Windows, update.windows);
  LIST_IF_ANY(Calls, update.calls);
}

void fields(auto io, Is<node::LogCounters> auto& command) {
  FIELD(Stamp, command.stamp, span);
  LIST(Updates, command.updates);
  FIELD(WallMs, command.wall_ms, window_number);
}

// ---- backups ----

void fields(auto io, Is<node::SavedCounters> auto& saved) {
  STRUCT(Table, saved.table);
  LIST(Keys, saved.keys);
}

}  // namespace brigade::wire
