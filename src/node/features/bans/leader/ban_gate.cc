#include "node/features/bans/leader/ban_gate.h"

#include <algorithm>
#include <chrono>
#include <utility>
#include <variant>

#include "base/coverage.h"
#include "bucket/limit_kind.h"
#include "node/owner/owner_term.h"

namespace brigade::node {
namespace {

constexpr std::size_t kBansInEntry = 512;
// Also the pause before an entry that Raft refused is proposed again.
constexpr Duration kBanEntriesApart = base::milliseconds(1);
constexpr Duration kBanSweepsApart = base::seconds(1);
constexpr std::int64_t kLongestMs = bucket::kBanTimeMax / base::milliseconds(1);

// Whether the limit's bucket or its slots said no, and the client will hear of it.
bool is_final_refusal(const OwnerRequest& request, const DecisionReply& reply, Drift drift) {
  // Its node compares the wait that it would tell the client (protocol 6.6).
  const bool as_declared = request.asked.strict || reply.retry_after == Duration::max();
  const Duration told =
      wait_to_tell(as_declared ? reply.retry_after : drift.derate(reply.retry_after), drift);
  const bool waits =
      request.asked.ban.wait > Duration::zero() &&
      (reply.reason == Reason::kNoSlot || reply.has_place || told <= request.asked.ban.wait);
  return reply.verdict == Verdict::kRefused && !waits && !reply.is_late &&
         (!request.peeks() || request.counts_towards_ban());
}

}  // namespace

BanGate::BanGate(const LeaderContext& context, const Handover* handover, Instant now)
    : context_(context) {
  if (handover != nullptr) {
    levels_lost_ = now.slow - handover->unbroken;
  } else if (!OwnerTerm{.begins = context.core.first_of_term().value()}.is_first()) {
    levels_lost_ = now.slow;
  }
  for (const auto& [name, config] : context.store.limits()) {
    if (config.spec.has_bans() && context.rules.bug != Bug::kBanForgotten) {
      mark(name);
      banning_.insert(name);
    }
  }
  for (const auto& [key, ban] : context.store.bans().all()) {
    if (ban.id.limit.starts_with(bucket::kImplicitNames)) {
      mark(ban.id.limit);
    }
  }
  if (handover != nullptr) {
    inherited_ = {.counts = handover->refusals, .listed_ms = handover->refusals_at_ms, .at = now};
  }
}

// All nodes may have been stopped since the Handover.
void BanGate::follow_clock(const WallClock& clock) {
  clock_ = clock;
  if (inherited_.counts.empty() || !clock.known()) {
    return;
  }
  const std::int64_t now_ms = clock.ms_at(inherited_.at);
  const Duration age = base::milliseconds(
      inherited_.listed_ms <= 0
          ? 0
          : std::clamp<std::int64_t>(now_ms - inherited_.listed_ms, 0, kLongestMs));
  for (bucket::CountedRefusals& counted : inherited_.counts) {
    counted.left -= age;
  }
  counter_.load(std::exchange(inherited_.counts, {}), inherited_.at.slow);
}

// ---- decisions ----

Duration BanGate::left_of(const KeyHash& key, Instant now) const {
  const auto fresh = unlogged_.find(key);
  const BanRecord* ban =
      fresh != unlogged_.end() ? &fresh->second : context_.store.bans().find(key);
  if (ban == nullptr) {
    return Duration::zero();
  }
  return base::milliseconds(
      std::clamp<std::int64_t>(ban->ends_ms - clock_.ms_at(now), 0, kLongestMs));
}

bool BanGate::watches(const LedgerId& id, const bucket::LimitSpec* implicit, Instant now) const {
  if (const ConfigRecord* declared = context_.store.limit(id.limit)) {
    return declared->spec.has_bans() && context_.rules.bug != Bug::kBannedKeyLent;
  }
  return (implicit != nullptr && implicit->ban.enabled()) ||
         left_of(id.key, now) > Duration::zero();
}

bool BanGate::was_admitted(const KeyHash& strict_id) const {
  return context_.store.strict().has_admitted(strict_id);
}

void BanGate::screen_closely(OwnerRequest& request, Instant now) {
  const DecisionRequest& asked = request.asked;
  const ConfigRecord* const policy = request.found.policy;
  Screening& screening = request.screening;
  if (screening.is_banned() || asked.charge || asked.only_counts) {
    return;
  }
  // A strict limit decides in the log, where the key's block may have ended and its ban not.
  const bool may_resume = policy != nullptr && policy->spec.blocked() &&
                          bucket::kind_of(policy->spec) == bucket::LimitKind::kStrict &&
                          left_of(asked.ledger.key, now) > Duration::zero();
  if (policy != nullptr && !applies_to(policy->spec) && !may_resume) {
    screening.ban = Screening::Ban::kUnconcerned;
    return;
  }
  const Duration block =
      std::exchange(screening.has_paused, true) ? Duration::zero() : asked.ban.block;
  // A pause never shortens another.
  if (const Duration lasts = policy != nullptr ? std::min(block, policy->spec.max_pause) : block;
      lasts > (policy != nullptr ? left_of(asked.ledger.key, now) : Duration::zero())) {
    begin(asked, {.lasts = lasts}, now);
  }
  // A strict limit repeats its answer to an id that it has admitted.
  const bool is_banned =
      left_of(asked.ledger.key, now) > Duration::zero() && !was_admitted(asked.id);
  screening.ban = is_banned ? Screening::Ban::kBanned : Screening::Ban::kWatched;
}

void BanGate::review_closely(const OwnerRequest& request, DecisionReply& reply, bool excused,
                             Instant now) {
  const DecisionRequest& asked = request.asked;
  const bool was_banned = request.screening.is_banned();
  const KeyHash& key = asked.ledger.key;
  if (reply.verdict == Verdict::kRefused && request.found.policy != nullptr &&
      request.spec()->blocked() &&
      (reply.retry_after == Duration::max() || reply.reason == Reason::kBlocked)) {
    return;
  }
  if (!was_banned && !excused && is_final_refusal(request, reply, context_.rules.drift) &&
      left_of(key, now) == Duration::zero() && !may_be_due_to_crash(request, reply, now)) {
    count(asked, now);
  }
  // A screened request took nothing, so it is refused even if its ban has just ended.
  const Duration left =
      std::max(left_of(key, now), was_banned ? base::milliseconds(1) : Duration::zero());
  if (left > Duration::zero() && (was_banned || reply.verdict == Verdict::kRefused)) {
    overrule(asked.ledger.limit, reply, left);
  }
}

void BanGate::overrule(std::string_view limit, DecisionReply& reply, Duration left) const {
  const bool refused = reply.verdict == Verdict::kRefused;
  if (!refused && reply.verdict != Verdict::kAdmitted && reply.verdict != Verdict::kTooManyKeys) {
    return;
  }
  COVERED("a banned key is refused");
  reply.verdict = Verdict::kRefused;
  const ConfigRecord* const declared = context_.store.limit(limit);
  reply.reason = declared != nullptr && declared->spec.pauses() ? Reason::kPaused : Reason::kBanned;
  reply.banned_for = left;
  reply.retry_after = std::max(left, refused ? reply.retry_after : Duration::zero());
  reply.remaining = std::min(reply.remaining, Tokens{});
}

// After a crash, in-memory buckets start empty (protocol 6.8). That is not their keys' fault.
bool BanGate::may_be_due_to_crash(const OwnerRequest& request, const DecisionReply& reply,
                                  Instant now) const {
  if (!levels_lost_ || reply.reason == Reason::kNoSlot || reply.retry_after == Duration::max()) {
    return false;
  }
  const bucket::LimitSpec* const spec = request.spec();
  return spec != nullptr && bucket::kind_of(*spec) == bucket::LimitKind::kInMemory &&
         context_.rules.drift.derate(now.slow - *levels_lost_) < spec->rate.time_for(spec->burst);
}

void BanGate::count(const DecisionRequest& request, Instant now) {
  const ConfigRecord* declared = context_.store.limit(request.ledger.limit);
  const bucket::LimitSpec* spec = declared != nullptr ? &declared->spec : request.implicit.get();
  const KeyHash ticket{.high = request.ticket, .low = request.ticket};
  if (spec == nullptr || !spec->ban.enabled() || counted_.contains(ticket)) {
    return;
  }
  counted_.add(ticket, now.slow);
  if (counter_.count(request.ledger.key, spec->ban, now.slow,
                     base::HashedName(request.ledger.limit).hash)) {
    begin(request, spec->ban, now);
  }
}

Duration BanGate::repeated_length(const KeyHash& key, Instant now) const {
  const auto fresh = unlogged_.find(key);
  const BanRecord* ban =
      fresh != unlogged_.end() ? &fresh->second : context_.store.bans().latest(key);
  if (ban == nullptr || ban->kept_ms <= clock_.ms_at(now) ||
      context_.rules.bug == Bug::kEndedBanDropped) {
    return Duration::zero();
  }
  return base::milliseconds(std::clamp<std::int64_t>(ban->ends_ms - ban->began_ms, 0, kLongestMs));
}

void BanGate::begin(const DecisionRequest& request, const bucket::BanSpec& rule, Instant now) {
  const LedgerId& id = request.ledger;
  const BanTable& table = context_.store.bans();
  const ConfigRecord* declared = context_.store.limit(id.limit);
  if (!BanTable::may_ban(id.limit, declared)) {
    return;
  }
  if (table.find(id.key) == nullptr && !unlogged_.contains(id.key) &&
      !(table.has_room(id.limit, unlogged_.size()) &&
        context_.memory->claim_ban(request.key_text, unlogged_.size()))) {
    ++context_.totals.bans.skipped;
    return;
  }
  ++context_.totals.bans.begun;
  counter_.forget(id.key);
  mark(id.limit);
  const bool keeps_text = declared == nullptr || declared->spec.keep_keys;
  const std::int64_t wall_ms = clock_.ms_at(now);
  const auto in_ms = [](Duration time) {
    return std::chrono::ceil<std::chrono::milliseconds>(std::min(time, bucket::kBanTimeMax))
        .count();
  };
  const std::int64_t ends_ms = wall_ms + in_ms(rule.length_after(repeated_length(id.key, now)));
  unlogged_.insert_or_assign(
      id.key, BanRecord{.id = id,
                        .key = keeps_text ? request.key_text : "",
                        .began_ms = wall_ms,
                        .ends_ms = ends_ms,
                        .kept_ms = rule.grows() ? ends_ms + in_ms(rule.longest) : 0});
}

// ---- the log ----

std::optional<ChangeBans> BanGate::next_entry(Instant now) {
  if (proposed_ || now.slow < next_entry_) {
    return std::nullopt;
  }
  ChangeBans entry{.ended_by_ms = std::max<std::int64_t>(0, clock_.ms_at(now))};
  if (unlogged_.empty() &&
      (now.slow < next_sweep_ || !context_.store.bans().has_ended(entry.ended_by_ms))) {
    return std::nullopt;
  }
  for (auto ban = unlogged_.begin(); ban != unlogged_.end() && entry.begun.size() < kBansInEntry;
       ++ban) {
    entry.begun.push_back(ban->second);
  }
  proposed_ = true;
  next_entry_ = now.slow + kBanEntriesApart;
  next_sweep_ = now.slow + kBanSweepsApart;
  return entry;
}

bool BanGate::has_unlogged(const std::vector<KeyHash>& keys) const {
  return std::ranges::any_of(keys, [&](const KeyHash& key) { return unlogged_.contains(key); });
}

base::TimePoint BanGate::next_deadline() const {
  return !proposed_ && !unlogged_.empty() ? next_entry_ : base::kNever;
}

void BanGate::applied(const Command& command, bool ours) {
  proposed_ = proposed_ && !ours;
  if (const auto* entry = std::get_if<ChangeBans>(&command)) {
    for (const KeyHash& key : entry->lifted) {
      forget(key);
    }
    logged(entry->begun);
  } else if (const auto* handover = std::get_if<Handover>(&command)) {
    logged(handover->bans);
  } else if (const auto* change = std::get_if<Configure>(&command)) {
    follow(*change);
  }
}

// BLOCK may have replaced a ban since it was proposed: that one is still to be logged.
void BanGate::logged(const std::vector<BanRecord>& bans) {
  for (const BanRecord& ban : bans) {
    if (const auto found = unlogged_.find(ban.id.key);
        found != unlogged_.end() && found->second == ban) {
      unlogged_.erase(found);
    }
  }
}

void BanGate::forget(const KeyHash& key) {
  counter_.forget(key);
  unlogged_.erase(key);
}

void BanGate::follow(const Configure& change) {
  for (const bucket::LimitSpec& spec : change.limits) {
    if (spec.has_bans()) {
      mark(spec.name);
      banning_.insert(spec.name);
    }
  }
  for (const KeyChange& one : change.keys) {
    if (one.act == KeyChange::Act::kReset) {
      forget(one.id.key);
    }
  }
  if (change.restore && context_.store.meta().restore.unfinished()) {
    counter_ = bucket::RefusalCounter(kCountedKeys);
    unlogged_.clear();
    for (const BanRecord& ban : change.restore->bans) {
      mark(ban.id.limit);
    }
  }
  std::erase_if(banning_, [&](const std::string& limit) {
    const bool over = !BanTable::may_ban(limit, context_.store.limit(limit));
    if (over) {
      counter_.forget_limit(base::HashedName(limit).hash);
    }
    return over;
  });
  std::erase_if(unlogged_, [&](const auto& one) {
    const std::string& limit = one.second.id.limit;
    return !BanTable::may_ban(limit, context_.store.limit(limit));
  });
}

void BanGate::hand_over(Handover& handover, Instant now) const {
  handover.refusals = counter_.list(kHandedOver, now.slow);
  if (!handover.refusals.empty()) {
    handover.refusals_at_ms = clock_.ms_at(now);
  }
  for (auto ban = unlogged_.begin(); ban != unlogged_.end() && handover.bans.size() < kBansInEntry;
       ++ban) {
    handover.bans.push_back(ban->second);
  }
}

}  // namespace brigade::node
