#include "sim/cluster/checkers/reservation_tracker.h"

#include <algorithm>
#include <utility>

#include "bucket/limit_kind.h"

namespace brigade::sim {
namespace {

// What no leader has known for so long is spent.
constexpr Duration kLostAfter = std::chrono::minutes(2);

// The request of a new reservation, if its answer waits for the log. Otherwise 0.
node::Ticket withheld_request(const node::Replica& leader, const node::Reservation& made) {
  node::WithheldReplies copy = leader.owned()->quotas().log().replies();
  copy.release_all();
  for (const node::WithheldReplies::Reply& one : copy.take_released()) {
    if (one.since.time_since_epoch() == made.since && one.reply.remaining == made.remaining) {
      return one.reply.ticket;
    }
  }
  return 0;
}

}  // namespace

void ReservationTracker::asked(const Machine& machine, node::Ticket ticket,
                               std::vector<Part> parts) {
  together_[ticket] = {
      .machine = machine.number, .life = machine.life, .parts = std::move(parts), .kept = {}};
}

void ReservationTracker::abandoned(const Machine& machine, node::Ticket ticket) {
  const auto found = together_.extract(ticket);
  for (const node::ReservationId& id : found.mapped().kept) {
    end_kept_here(machine, id.sequence, Tokens{});
  }
}

void ReservationTracker::answered(const Machine& machine, const node::Answer& answer) {
  const auto found = together_.extract(answer.ticket);
  const PendingRequest& together = found.mapped();
  const node::Decision& decision = answer.decision;
  for (std::size_t i = 0; i < together.parts.size(); ++i) {
    const Part& part = together.parts[i];
    const std::uint64_t kept = i < together.kept.size() ? together.kept[i].sequence : 0;
    if (!decision.admitted()) {
      end_kept_here(machine, kept, Tokens{});
      continue;
    }
    const node::ReservationId id =
        (decision.each.empty() ? decision : decision.each[i]).reservation;
    if (!elsewhere(part.bucket.limit) && id.sequence != 0) {
      keep_here(machine, part, id);
    } else if (!elsewhere(part.bucket.limit) && !end_kept_here(machine, kept, part.cost)) {
      admissions_.spent(part.bucket, part.cost, scene_.now());
    }
  }
}

// What was charged to a bucket of this machine counts from when it was.
void ReservationTracker::keep_here(const Machine& machine, const Part& part,
                                   const node::ReservationId& id) {
  const Here here{machine.number, machine.life, id.sequence};
  if (!kept_here_.contains(here)) {
    kept_here_[here] = {.bucket = part.bucket,
                        .entry = admissions_.queue(part.bucket).open(scene_.now(), part.cost),
                        .reserved = part.cost,
                        .asked = part.asked};
  }
}

void ReservationTracker::settle_kept_here(const Machine& machine, std::uint64_t sequence,
                                          Tokens actual) {
  const auto kept = kept_here_.find({machine.number, machine.life, sequence});
  if (kept != kept_here_.end() && kept->second.asked > Tokens{}) {
    actual = actual.scaled(kept->second.reserved.micro(), kept->second.asked.micro());
  }
  end_kept_here(machine, sequence, actual);
}

bool ReservationTracker::end_kept_here(const Machine& machine, std::uint64_t sequence,
                                       Tokens actual) {
  const auto kept = kept_here_.find({machine.number, machine.life, sequence});
  if (kept == kept_here_.end()) {
    return false;
  }
  VirtualQueue& queue = admissions_.queue(kept->second.bucket);
  queue.set(kept->second.entry, std::min(kept->second.reserved, actual));
  queue.close(kept->second.entry);
  kept_here_.erase(kept);
  return true;
}

// What a machine has in its own bucket may be settled for the client of another one.
void ReservationTracker::received(const Machine& machine, const node::PeerMessage& message) {
  const auto* ask = std::get_if<node::ForwardedSettleRequest>(&message);
  if (ask == nullptr || ask->reservation.boot != machine.node->config().boot.low) {
    return;
  }
  const std::uint64_t sequence = ask->reservation.sequence;
  const auto kept = kept_here_.find({machine.number, machine.life, sequence});
  if (kept == kept_here_.end()) {
    return;
  }
  const node::SharedLimit* limit =
      machine.node->bucket({.limit = kept->second.bucket.limit, .key = {}});
  if (limit == nullptr ||
      limit->share().reservations().find({.high = 0, .low = sequence}) == nullptr) {
    settle_kept_here(machine, sequence, ask->actual);
  }
}

void ReservationTracker::crashed(const Machine& machine) {
  std::erase_if(together_, [&](const auto& one) { return one.second.machine == machine.number; });
  for (auto it = kept_here_.begin(); it != kept_here_.end();) {
    if (std::get<0>(it->first) != machine.number) {
      ++it;
      continue;
    }
    admissions_.queue(it->second.bucket).set(it->second.entry, it->second.reserved);
    admissions_.queue(it->second.bucket).close(it->second.entry);
    it = kept_here_.erase(it);
  }
}

bool ReservationTracker::elsewhere(const std::string& limit) const {
  const bucket::LimitSpec* spec = limits_.find(limit);
  return spec != nullptr && !bucket::has_shares(bucket::kind_of(*spec));
}

// ---- what reservations count after every event ----

// A number that changes whenever a leader's reservations, or its authority over them, do.
std::uint64_t ReservationTracker::reservations_now() {
  std::uint64_t seen = 0;
  const auto mix = [&](std::uint64_t value) { seen = (seen ^ value) * 0x100000001b3ULL; };
  for (const Machine* machine : view_.leaders()) {
    for (const node::Replica* replica : view_.replicas(*machine)) {
      if (const node::OwnedBuckets* owned = replica == nullptr ? nullptr : replica->owned()) {
        mix(machine->number);
        mix(machine->life);
        mix(replica->core().term().value());
        mix(owned->reservations().revision() * 2 +
            (owned->in_authority(scene_.clock(*machine)) ? 1 : 0));
      }
    }
  }
  for (const auto& [shard, applied_ledgers] : view_.applied_ledgers()) {
    mix(applied_ledgers.reservations.empty() ? 0 : applied_ledgers.applied.value());
  }
  return seen;
}

void ReservationTracker::update() {
  note_together();
  note_kept_here();
  if (const std::uint64_t seen = reservations_now(); seen != reservations_seen_ || has_withheld_) {
    reservations_seen_ = seen;
    note_leaders_reservations();
  }
}

void ReservationTracker::note_leaders_reservations() {
  has_withheld_ = false;
  for (auto& [id, one] : kept_) {
    one.known = false;
  }
  for (const Machine* machine : scene_.machines()) {
    const Instant now = scene_.clock(*machine);
    for (const node::Replica* replica : view_.replicas(*machine)) {
      if (const node::OwnedBuckets* owned = replica == nullptr ? nullptr : replica->owned()) {
        const ReservationOwner reservation_owner{.machine = machine->number,
                                                 .life = machine->life,
                                                 .replica = replica,
                                                 .term = replica->core().term().value()};
        for (const auto& [id, one] : owned->reservations().all()) {
          if (owned->reservations().is_pinned(one)) {
            continue;  // an advance counts when its holder spends it
          }
          // One that was made in the moment of a handover is new to its next leader, too.
          const bool decides = owned->in_authority(now);
          const bool fresh = decides && one.since == now.slow.time_since_epoch();
          note_reservation(reservation_owner, one, fresh, decides);
        }
        if (owned->in_authority(now)) {
          note_withheld(reservation_owner, owned->quotas().log().replies());
        }
      }
    }
  }
  for (const auto& [shard, applied_ledgers] : view_.applied_ledgers()) {
    for (const auto& [id, one] : applied_ledgers.reservations) {
      note_reservation({}, one, false, true);
    }
  }
  for (auto it = kept_.begin(); it != kept_.end();) {
    Kept& one = it->second;
    VirtualQueue& queue = admissions_.queue(one.bucket);
    if (!one.known) {
      queue.set(one.entry, one.cost_if_lost());
    }
    one.seen = one.known ? scene_.now() : one.seen;
    const bool lost = scene_.now() - one.seen > kLostAfter;
    if (lost || one.settled) {
      queue.close(one.entry);
    }
    it = lost ? kept_.erase(it) : std::next(it);
  }
}

void ReservationTracker::note_withheld(const ReservationOwner& reservation_owner,
                                       const node::WithheldReplies& replies) {
  for (auto& [id, one] : kept_) {
    if (one.withheld != 0 && one.reservation_owner == reservation_owner) {
      one.withheld = replies.holds(one.withheld) ? one.withheld : 0;
      has_withheld_ = has_withheld_ || one.withheld != 0;
    }
  }
}

// One that a leader, or the log of a shard, keeps. `fresh`: it was charged in this event.
void ReservationTracker::note_reservation(const ReservationOwner& reservation_owner,
                                          const node::Reservation& one, bool fresh, bool counts) {
  if (one.reserved == Tokens{}) {
    return;
  }
  auto known = kept_.find(one.id);
  const bool logged = reservation_owner == ReservationOwner{};
  const auto key = limits_.keys().find(one.bucket.key);
  const Bucket bucket =
      key == limits_.keys().end() ? Bucket{.limit = one.bucket.limit, .key = {}} : key->second;
  const bool again =
      known != kept_.end() && fresh && known->second.reservation_owner != reservation_owner;
  if (ever_seen_.insert(one.id).second || again) {
    admissions_.note_taken(bucket, one.reserved);
  }
  if (known == kept_.end() && !fresh && !logged) {
    return;  // lost long ago
  }
  if (known == kept_.end() || again) {
    if (known != kept_.end()) {  // another leader charged it before: that stays spent
      admissions_.queue(known->second.bucket)
          .set(known->second.entry, known->second.cost_if_lost());
      admissions_.queue(known->second.bucket).close(known->second.entry);
    }
    // What is in the log was decided when it was stamped.
    const node::LedgerId id{.limit = bucket.limit, .key = one.bucket.key};
    const TimePoint taken = logged ? view_.stamped(id, one.since) : scene_.now();
    known = kept_
                .insert_or_assign(
                    one.id,
                    Kept{.bucket = bucket,
                         .entry = admissions_.queue(bucket).open(taken, one.reserved),
                         .reserved = one.reserved,
                         .withheld = logged ? 0 : withheld_request(*reservation_owner.replica, one),
                         .seen = scene_.now()})
                .first;
  }
  Kept& kept = known->second;
  kept.reservation_owner = reservation_owner;
  if (!counts) {
    return;
  }
  kept.known = true;
  kept.settled = one.settled;
  admissions_.queue(kept.bucket)
      .set(kept.entry,
           one.settled ? std::min(one.reserved, one.actual) : one.reserved - one.refundable);
}

// The parts here of acquires that are asking for the others.
void ReservationTracker::note_together() {
  for (auto& [ticket, one] : together_) {
    const Machine& machine = *scene_.machines()[one.machine];
    if (!machine.node || machine.life != one.life) {
      continue;
    }
    // A refusal gives them back at once, and is answered when it has looked at the other parts.
    if (!one.kept.empty() && machine.node->keeping(ticket).empty()) {
      for (const node::ReservationId& id : std::exchange(one.kept, {})) {
        end_kept_here(machine, id.sequence, Tokens{});
      }
    }
    if (!one.kept.empty()) {
      continue;
    }
    one.kept = machine.node->keeping(ticket);
    for (std::size_t i = 0; i < one.kept.size(); ++i) {
      if (one.kept[i].sequence != 0) {
        keep_here(machine, one.parts[i], one.kept[i]);
      }
    }
  }
}

// Reservations on shared limits. The bucket knows what is refundable of all together; it
// counts for the newest first.
void ReservationTracker::note_kept_here() {
  std::map<const node::SharedLimit*, Tokens> left;
  for (auto it = kept_here_.rbegin(); it != kept_here_.rend(); ++it) {
    const auto& [place, life, sequence] = it->first;
    const Machine& machine = *scene_.machines()[place];
    Tokens refundable;
    const node::SharedLimit* limit =
        machine.node && machine.life == life
            ? machine.node->bucket({.limit = it->second.bucket.limit, .key = {}})
            : nullptr;
    if (limit != nullptr && limit->share().valid(scene_.clock(machine))) {
      if (const auto* one = limit->share().reservations().find({.high = 0, .low = sequence})) {
        Tokens& rest = left.try_emplace(limit, limit->share().refundable_at(scene_.clock(machine)))
                           .first->second;
        refundable = std::min(rest, one->refundable);
        rest -= refundable;
      }
    }
    admissions_.queue(it->second.bucket).set(it->second.entry, it->second.reserved - refundable);
  }
}

}  // namespace brigade::sim
