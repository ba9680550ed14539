// schema/common.capnp: what several schemas share.
#pragma once

#include "bucket/lease_policy.h"
#include "bucket/limit_spec.h"
#include "node/types/rights.h"
#include "wire/fields.h"
#include "wire/purse_fields.h"
#include "wire/terms_fields.h"
#include "zones/database.h"

namespace brigade::wire {

// Also for other types with these two members.
void ledger_fields(auto io, auto& id) {
  FIELD(Limit, id.limit);
  BITS(Key, id.key);
}

void fields(auto io, Is<node::LedgerId> auto& id) {
  ledger_fields(io, id);
}

void fields(auto io, Is<node::Rights> auto& rights) {
  STRUCT(Ledger, rights.ledger);
  FIELD(Rate, rights.rate, rate);
  FIELD(Size, rights.size, tokens);
  FIELD(Granted, rights.granted, tokens);
  FIELD(Epoch, rights.epoch);
}

// They lie flat in their struct.
void fields(auto io, Is<node::BucketTotals> auto& totals) {
  FIELD(Admitted, totals.admitted, total);
  FIELD(Refused, totals.refused, total);
  FIELD(Lent, totals.lent, total);
  FIELD(Borrowed, totals.borrowed, total);
}

// ---- LimitSpec; whether it makes sense is for bucket::validate to say ----
void fields(auto io, Is<bucket::SizingSpec> auto& sizing) {
  FIELD(Min, sizing.min, tokens);
  FIELD(Max, sizing.max, tokens);
  FIELD(ThresholdHigh, sizing.threshold_high);
  FIELD(ThresholdLow, sizing.threshold_low);
  FIELD(Growth, sizing.growth);
  FIELD(Shrink, sizing.shrink);
}

void fields(auto io, Is<bucket::LendSpec> auto& lend) {
  FIELD(Enabled, lend.enabled);
  FIELD(Reserve, lend.reserve, tokens);
  FIELD(UnusedShare, lend.unused_share);
}

void fields(auto io, Is<bucket::PrioritySpec> auto& priority) {
  FIELD(Name, priority.name);
  FIELD(Reserved, priority.reserved);
}

void fields(auto io, Is<bucket::BanSpec> auto& ban) {
  FIELD(After, ban.after);
  FIELD(Within, ban.within, span);
  FIELD(Lasts, ban.lasts, span);
  FIELD(Grow, ban.grow);
  FIELD(Longest, ban.longest, span);
}

void fields(auto io, Is<bucket::AdaptSpec> auto& adapt) {
  FIELD(MinSlots, adapt.min_slots);
  FIELD(MinAmount, adapt.min_rate.amount, held);
  FIELD(MinPeriod, adapt.min_rate.period, span);
  FIELD(Latency, adapt.latency, span);
  FIELD(Watch, adapt.watch);
}

void fields(auto io, Is<bucket::WindowStart> auto& start) {
  FIELD(Zone, start.zone);
  FIELD(Day, start.day);
  EXPECT(start.day >= 1 && start.day <= 31, "a window starts on no day");
  if constexpr (io.kReads) {
    start.rules = zones::find(start.zone);
  }
}

void fields(auto io, Is<bucket::LimitSpec> auto& spec) {
  FIELD(Name, spec.name);
  FIELD(Rate, spec.rate, rate);
  FIELD(RateAmount, spec.declared.amount, held);
  FIELD(RatePeriod, spec.declared.period, span);
  if constexpr (io.kReads) {
    if (const bucket::DeclaredRate declared = spec.declared;
        declared.period > base::Duration::zero()) {
      spec.set_rate(declared);
      EXPECT(spec.rate.nano_per_second() == io.at.getRate(), "a rate is not what it says");
    }
  }
  FIELD(Burst, spec.burst, tokens);
  FIELD(PerKey, spec.per_key);
  CHOICE(Mode, spec.mode, bucket::Mode::kStrict, "mode");
  CHOICE(Spread, spec.spread, bucket::Spread::kOnRequest, "spread");
  STRUCT(Sizing, spec.sizing);
  STRUCT(Lend, spec.lend);
  CHOICE(Fairness, spec.fairness, bucket::Fairness::kUnused, "fairness");
  LIST(Priorities, spec.priorities);
  FIELD(MaxWait, spec.queue.max_wait, span);
  FIELD(MaxWaiting, spec.queue.max_waiting);
  FIELD(Shadow, spec.shadow);
  FIELD(MaxKeys, spec.max_keys);
  FIELD(KeepKeys, spec.keep_keys);
  FIELD(Overage, spec.overage, held);
  LIST_IF_ANY(NotifyAt, spec.notify_at);
  FIELD(CountAll, spec.count_all);
  FIELD(Protect, spec.protect);
  FIELD(ClientReset, spec.client_reset);
  FIELD(KeepInMemory, spec.keep_in_memory);
  FIELD(SlowBelowOne, spec.slow_below_one);
  FIELD(ChargesExcess, spec.charges_excess);
  FIELD(FairInOverload, spec.fair_in_overload);
  FIELD(StatedGrowth, spec.stated.growth);
  FIELD(StatedShrink, spec.stated.shrink);
  FIELD(Regional, spec.regional);
  FIELD(Predict, spec.sizing.predict);
  FIELD(Charges, spec.charges);
  FIELD(UnusedKeep, spec.unused_keep);
  CHOICE(Window, spec.window, bucket::kLastWindow, "window");
  STRUCT_IF_ANY(WindowStart, spec.window_start);
  FIELD(Sliding, spec.sliding);
  FIELD(InFlight, spec.in_flight);
  FIELD(Hold, spec.hold, span);
  STRUCT_IF_ANY(Ban, spec.ban);
  STRUCT_IF_ANY(Adapt, spec.adapt);
  FIELD(AdaptPerNode, spec.adapt.per_node);
  if constexpr (io.kWrites) {
    io.at.setMaxPauseMs(static_cast<std::uint32_t>(spec.max_pause / base::milliseconds(1)));
  } else {
    spec.max_pause = base::milliseconds(io.at.getMaxPauseMs());
  }
  if constexpr (io.kWrites) {
    LIST_IF_ANY(Plans, spec.plans.list());
  } else {
    std::vector<bucket::Plan> plans;
    LIST(Plans, plans);
    spec.plans = bucket::Plans(std::move(plans));
  }
  STRUCT_IF(Match, spec.match, !spec.match.empty());
}

void fields(auto io, Is<bucket::BucketState> auto& state) {
  FIELD(Level, state.level, held);
  FIELD(Most, state.most, held);
  FIELD(Rate, state.rate, demand);
  FIELD(Demand, state.demand, demand);
}

// What strict and other decisions tell alike.
void own_fields(auto io, auto& told) {
  EXACT_RATE(OwnRate, told.own.rate);
  FIELD(OwnSize, told.own.size, held);
  FIELD(Overdraft, told.overdraft, held);
}

}  // namespace brigade::wire
