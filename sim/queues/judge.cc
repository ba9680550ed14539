// Judges what the workers saw, by docs/waiting.md. Above all:
//   * No request waits or is refused while all its limits have tokens that no earlier request could
//     use or is saving up for.
//   * A planned restart changes nobody's place, so a drain excuses nothing but a short delay.
// It follows one central queue, which has the same waiting requests and has given the same answers
// so far. So one close decision does not make all later ones differ.
#include <algorithm>
#include <array>
#include <bitset>
#include <cmath>
#include <map>
#include <tuple>
#include <utility>

#include "bucket/limit_kind.h"
#include "sim/queues/judged_bucket.h"
#include "sim/queues/margins.h"
#include "sim/queues/plan.h"

namespace brigade::sim::queues {
namespace {

using node::Verdict;

constexpr std::size_t kLimitsMost = 4;

class Judge {
 public:
  Judge(const Plan& plan, const Record& record)
      : plan_(plan), record_(record), watches_(record.calls.size()) {
    for (const bucket::LimitSpec& spec : plan.limits) {
      const double burst = spec.burst.as_double();
      buckets_.insert(buckets_.end(), kKeyCount,
                      {.spec = &spec,
                       .is_spread = bucket::has_shares(bucket::kind_of(spec)),
                       .burst = burst,
                       .least = burst,
                       .most = burst});
    }
  }

  Finding run() {
    enum What : std::uint8_t { kLook, kAsk, kAdmitted, kRefused, kEnd };  // in order, at one time
    std::vector<std::tuple<double, What, const Call*>> moments;
    for (int tick = 0; tick * kTick < plan_.seconds; ++tick) {
      moments.emplace_back(tick * kTick, kLook, nullptr);
    }
    for (const Call& call : record_.calls) {
      moments.emplace_back(call.asked, kAsk, &call);
      moments.emplace_back(call.answered, call.admitted() ? kAdmitted : kRefused, &call);
      if (call.admitted()) {
        moments.emplace_back(call.answered + call.worker->work - kRounding, kEnd, &call);
      }
    }
    std::ranges::sort(moments);
    finding_.broken = record_.broken;
    for (const auto& [time, what, call] : moments) {
      if (time > plan_.seconds || !finding_.broken.empty()) {
        break;
      }
      advance(time);
      if (what == kLook) {
        std::erase_if(recent_, [&](const Call* one) { return one->answered < now_ - 1; });
        look();
      } else if (what == kAsk) {
        begin(*call);
      } else if (what == kRefused) {
        check_refusal(*call);
      } else {
        what == kEnd ? end(*call) : admit(*call);
      }
    }
    return finding_;
  }

 private:
  struct Watch {
    double due = 0;     // since when the central queue would admit it
    double first = 0;   // since when nobody comes before it
    double behind = 0;  // when an earlier request last came before it
    bool is_weighed = false;
    bool follows_own = false;  // an earlier request with the same buckets waits
    // It joins the queues of shared limits between these times.
    double joins_from = kNever;
    double joins_by = kNever;
    double own_free = 0;                   // since when its own limits surely have room
    std::bitset<kLimitsMost> shared = {};  // by limit
    // By limit: it surely holds the request back now; it may have done so at some time.
    std::bitset<kLimitsMost> holds = {};
    std::bitset<kLimitsMost> may_have_held = {};
  };

  Bucket& bucket_of(const Part& part) { return buckets_[kKeyCount * part.limit + part.key]; }
  Watch& watch_of(const Call& call) {
    return watches_[static_cast<std::size_t>(&call - record_.calls.data())];
  }
  static bool is_single(const Call& call) { return call.worker->parts.size() == 1; }
  [[nodiscard]] bool waits(const Call& call) const { return call.answered > now_; }
  void require(bool holds, const Call& call, const std::string& otherwise) {
    if (!holds && finding_.broken.empty()) {
      finding_.broken = otherwise + ": call " + std::to_string(&call - record_.calls.data()) +
                        " at " + std::to_string(now_);
    }
  }
  // Whether a phase of these kinds, or the time `after` it, overlaps the time from `from` to now.
  [[nodiscard]] bool had(Phase::Kind first, Phase::Kind last, double after, double from) const {
    return std::ranges::any_of(plan_.phases, [&](const Phase& one) {
      return one.kind >= first && one.kind <= last && one.at <= now_ &&
             from < one.at + one.lasts + after;
    });
  }
  [[nodiscard]] bool is_troubled(double from) const {
    return had(Phase::kCrashLeader, Phase::kLoss, kAftermath, from);
  }
  // Whether a phase other than a drain begins about now.
  [[nodiscard]] bool is_near_phase(double time) const {
    return std::ranges::any_of(plan_.phases, [&](const Phase& one) {
      return one.kind != Phase::kDrain && std::abs(one.at - now_) < time;
    });
  }
  double late_for(const Call& call) {
    const auto is_spread = [&](const Part& part) { return bucket_of(part).is_spread; };
    return kLate + (std::ranges::any_of(call.worker->parts, is_spread) ? kGathering : 0) +
           (plan_.rotates || had(Phase::kDrain, Phase::kDrain, 1, now_) ? kGathering : 0);
  }
  // Its cost, and what its class leaves to others.
  double need_of(const Worker& worker, const Part& part) {
    return static_cast<double>(part.cost) + (worker.is_low ? bucket_of(part).burst / 4 : 0);
  }
  // A cost near a node's share is collected slowly (docs/waiting.md): by a low class, since a full
  // share refills nothing, and while a drain changes the shares. Meanwhile the request holds up the
  // queues of its spread limits (protocol 15.5).
  double time_to_collect(const Call& call) {
    const double shares = std::max(2.0, static_cast<double>(plan_.nodes));
    const double near = had(Phase::kDrain, Phase::kDrain, 0, now_) ? 0.75
                        : call.worker->is_low                      ? 1
                                                                   : kNever;
    double time = 0;
    for (const Part& part : call.worker->parts) {
      if (const Bucket& bucket = bucket_of(part);
          bucket.is_spread && static_cast<double>(part.cost) > near * bucket.burst / shares) {
        time = std::max(time, time_for(bucket, need_of(*call.worker, part)));
      }
    }
    return time;
  }
  // Whether the request also names a tenant's limit within this one.
  bool has_limit_within(const Call& call, const Part& part) {
    const Bucket& bucket = bucket_of(part);
    const bucket::LimitSpec& wide = *bucket.spec;
    return std::ranges::any_of(call.worker->parts, [&](const Part& own) {
      const Bucket& narrow = bucket_of(own);
      return narrow.spec->per_key != wide.per_key
                 ? narrow.spec->per_key
                 : (!wide.per_key || own.key != part.key) && own.cost == part.cost &&
                       narrow.declared > 0 && narrow.declared < bucket.declared;
    });
  }
  bool is_shared(const Call& call, const Bucket& bucket) {
    return watch_of(call).shared[static_cast<std::size_t>(bucket.spec - plan_.limits.data())];
  }
  // The earliest and the latest time by which this bucket's queue may order the request.
  std::pair<double, double> date_of(const Call& call, const Bucket& bucket) {
    if (!is_shared(call, bucket)) {
      return {call.asked, call.asked};
    }
    const Watch& watch = watch_of(call);
    const double from = std::min(watch.joins_from, now_) - kDatedEarly;
    return {std::max(call.asked, from), watch.joins_by};
  }
  // Whether `one` comes before `other` for sure.
  bool precedes(const Call& one, const Call& other, const Bucket& bucket) {
    return one.worker->is_low != other.worker->is_low
               ? other.worker->is_low
               : date_of(one, bucket).second + (bucket.is_spread ? kSpreadOrder : kOrder) <
                     date_of(other, bucket).first;
  }
  // Whether a limit other than this part's is among `limits`.
  static bool has_other(std::bitset<kLimitsMost> limits, const Part& part) {
    return limits.reset(part.limit).any();
  }
  // Whether its tenant's limit has kept the request from this bucket's queue so far.
  bool is_outside(const Call& call, const Bucket& bucket) {
    return watch_of(call).joins_from == kNever && is_shared(call, bucket);
  }
  // Whether the bucket surely has enough for the request and `ahead`.
  bool has_room(const Worker& worker, const Part& part, const Sum& ahead) {
    const Bucket& bucket = bucket_of(part);
    const double slots = bucket.spec->in_flight;
    const double free = slots - bucket.running - (worker.is_low ? std::floor(slots / 4) : 0);
    return !is_troubled(now_) && now_ > bucket.may_close.second &&
           (slots == 0 || free > ahead.count) &&
           time_for(bucket, need_of(worker, part) + ahead.cost - bucket.least) <= 0;
  }
  // The other recent requests for this bucket that `counts`.
  Sum others(const Call& call, const Part& part, const auto& counts) {
    Sum sum;
    for (const Call* one : recent_) {
      for (const Part& its : one->worker->parts) {
        if (its.limit == part.limit && its.key == part.key && one != &call && counts(*one)) {
          sum = {.count = sum.count + 1, .cost = sum.cost + static_cast<double>(its.cost)};
        }
      }
    }
    return sum;
  }
  // Those that may come before it, and were not answered by `time`.
  Sum ahead_of(const Call& call, const Part& part, double time) {
    return others(call, part, [&](const Call& one) {
      return one.answered > time && !is_outside(one, bucket_of(part)) &&
             !precedes(call, one, bucket_of(part));
    });
  }
  // Whether the bucket has room for this request's turn, but a higher class asks before its use.
  bool is_outranked(const Call& call, const Part& contested) {
    const Part& part = *std::ranges::find(call.worker->parts, contested.limit, &Part::limit);
    const Bucket& bucket = bucket_of(part);
    const bucket::LimitSpec& spec = *bucket.spec;
    const bool has_turn =
        (spec.has_only_slots() || bucket.most + kRounding > need_of(*call.worker, part)) &&
        (!spec.has_slots() || bucket.running < spec.in_flight);
    const auto is_same = [&](const Part& its) {
      return its.limit == part.limit && its.key == part.key;
    };
    return has_turn && call.worker->is_low &&
           std::ranges::any_of(record_.calls, [&](const Call& one) {
             return !one.worker->is_low && one.asked >= now_ && one.asked < now_ + kOrder &&
                    std::ranges::any_of(one.worker->parts, is_same);
           });
  }
  // Whether this bucket still has enough for the request, which waits for another limit.
  bool has_enough_left(const Call& call, const Part& contested) {
    const Part& part = *std::ranges::find(call.worker->parts, contested.limit, &Part::limit);
    return !is_single(call) && has_room(*call.worker, part, ahead_of(call, part, now_));
  }
  // How long the bucket takes to get so much more. Negative: it has had it for so long.
  [[nodiscard]] double time_for(const Bucket& bucket, double missing) const {
    if (bucket.rate > 0) {
      return missing / bucket.rate;
    }
    return missing <= 0 || !bucket.spec->has_windows() ? -kNever
           : now_ < kHourEnds                          ? kHourEnds - now_
                                                       : kNever;
  }

  void advance(double time) {
    const double passed = time - now_;
    const bool hour_ends = now_ < kHourEnds - kTick && time >= kHourEnds - kTick;
    now_ = time;
    for (std::size_t i = 0; i < buckets_.size(); ++i) {
      Bucket& bucket = buckets_[i];
      const bool is_quota = bucket.spec->has_windows();
      double fastest = bucket.rate = is_quota ? 0 : bucket.spec->declared.amount.as_double();
      // The prices of an adaptive rate are unknown, and so is its level.
      const bool adapts = bucket.spec->adapts_rate();
      bucket.rate = adapts ? bucket.spec->adapt.min_rate.amount.as_double() : bucket.rate;
      bool is_lost = is_troubled(now_) || adapts;
      for (std::size_t k = 0; k < plan_.phases.size() && plan_.phases[k].at <= now_; ++k) {
        const auto& [kind, at, lasts, target] = plan_.phases[k];
        const double confirmed = record_.confirmed[k];
        if (kind == Phase::kRaise && target == i / kKeyCount) {
          fastest *= kRaisedBy;
          bucket.rate *= confirmed <= now_ ? kRaisedBy : 1;
        } else if ((kind == Phase::kPause || kind == Phase::kBlock) && kKeyCount * target == i) {
          bucket.may_close = {at, confirmed + lasts};
          bucket.closed = {confirmed + kAnswer, at + lasts - kTick};
          is_lost = is_lost || (kind == Phase::kBlock && now_ < confirmed + lasts);
        }
      }
      const double full = bucket.burst + fastest * (is_troubled(now_) ? kStaleAnswer : kAnswer);
      bucket.most =
          std::min(bucket.most + passed * fastest * (1 + kDrift), std::max(bucket.most, full)) +
          (is_quota && hour_ends ? bucket.burst : 0);
      bucket.least += is_quota && hour_ends ? bucket.burst : passed * bucket.rate * (1 - kDrift);
      bucket.least = is_lost ? 0 : std::min(bucket.least, bucket.burst);
      bucket.full_at = is_lost || bucket.most >= bucket.burst ? now_ : bucket.full_at;
      bucket.declared = fastest;
    }
  }

  void begin(const Call& call) {
    Watch& watch = watch_of(call) = {.due = now_, .first = now_, .own_free = now_};
    for (const Part& part : call.worker->parts) {
      watch.shared[part.limit] = has_limit_within(call, part);
    }
    recent_.push_back(&call);
    if (!is_single(call)) {
      follow(call, watch);
    }
  }

  void admit(const Call& call) {
    for (const Part& part : call.worker->parts) {
      Bucket& bucket = bucket_of(part);
      const auto cost = static_cast<double>(part.cost);
      bucket.least = std::max(0.0, bucket.least - cost);
      bucket.most -= call.worker->refunds ? 0 : cost;
      bucket.running += 1;
      require(bucket.most > -kRounding || bucket.spec->has_only_slots(), call, "beyond the bound");
      require(bucket.running <= bucket.spec->in_flight || !bucket.spec->has_slots(), call,
              "beyond the slots");
      require(now_ < bucket.closed.first || now_ > bucket.closed.second, call,
              "admitted during a pause");
      // Two turns may be used in any order. If the later one is first, the other can still lose
      // its tokens to a pause, a fault, a higher class, or a request that waited elsewhere.
      const double late = late_for(call);
      const auto is_passed = [&](const Call& one) {
        const auto intrudes = [&](const Call& third) {
          return third.answered > now_ - kAnswer && !is_outside(third, bucket) &&
                 !precedes(one, third, bucket) &&
                 (!is_single(third) || third.asked > now_ - kAnswer);
        };
        return !has_other(watch_of(one).may_have_held, part) && precedes(one, call, bucket) &&
               one.asked + kSpreadOrder < now_ && one.answered > now_ + late &&
               others(one, part, intrudes).count == 0 && !is_outranked(one, part) &&
               !has_enough_left(one, part);
      };
      require(is_troubled(now_) || is_near_phase(late) || others(call, part, is_passed).count == 0,
              call, "passed an earlier request");
    }
  }

  void end(const Call& call) {
    for (std::size_t i = 0; i < call.refunded.size(); ++i) {
      const Part& part = call.worker->parts[i];
      Bucket& bucket = bucket_of(part);
      const double back = call.refunded[i];
      const bool is_of_last_hour = bucket.spec->has_windows() &&
                                   call.answered < kHourEnds + kAnswer && now_ > kHourEnds - kTick;
      // Only the bound is a reason to refund less. A node's share may be full before the limit is.
      // With slots, every running call is a reservation, and the oldest yields (protocol 6.11).
      const auto is_later = [&](const Call& one) {
        return bucket.spec->has_slots() && one.admitted() && !waits(one) &&
               one.answered > call.answered && one.answered + one.worker->work > now_;
      };
      const double missing = bucket.burst - bucket.most - others(call, part, is_later).cost;
      const bool is_owed = call.worker->refunds && !bucket.is_spread && !is_of_last_hour &&
                           bucket.full_at < call.answered - kAnswer &&
                           now_ + kLate < plan_.seconds && time_for(bucket, missing) > kGathering &&
                           !is_near_phase(kGathering);
      require(!is_owed || back + kRounding > static_cast<double>(part.cost), call,
              "refunded too little");
      bucket.running -= 1;
      bucket.least += is_of_last_hour ? 0 : back;
      bucket.refunded = back + (now_ < bucket.refunded_at + kSettling ? bucket.refunded : 0);
      bucket.refunded_at = now_;
    }
  }

  void check_refusal(const Call& call) {
    // An idle leader ends a block within a second.
    const bool meets_block = call.worker->wait == 0 && call.reason == node::Reason::kBlocked &&
                             had(Phase::kBlock, Phase::kBlock, 1 + kLate, now_);
    if (meets_block || is_troubled(call.asked)) {
      return;
    }
    require(call.verdict == Verdict::kRefused, call, "no decision");
    const double late = late_for(call);
    const auto is_recent = [&](const Call& one) { return one.answered > now_ - late; };
    bool is_full = false;
    double wait = -kNever;
    for (const Part& part : call.worker->parts) {
      const Bucket& bucket = bucket_of(part);
      const bucket::LimitSpec& spec = *bucket.spec;
      is_full = is_full || others(call, part, is_recent).count >= spec.queue.max_waiting;
      // While it waited for another limit, a later request may have got the turn here.
      const Sum ahead = others(call, part, [&](const Call& one) {
        const bool has_turn = bucket.is_spread || one.answered < now_ + kAnswer;
        return is_recent(one) && !is_outside(one, bucket) &&
               (!precedes(call, one, bucket) || (!is_single(call) && has_turn));
      });
      const double need = need_of(*call.worker, part) + ahead.cost;
      const double closed = bucket.may_close.second - now_;
      const double unseen = now_ < bucket.refunded_at + kSettling ? bucket.refunded : 0;
      wait = std::max({wait, time_for(bucket, need + unseen - bucket.least),
                       spec.has_windows() && need > bucket.burst ? kNever : -kNever,
                       closed > -late ? closed + std::max(0.0, time_for(bucket, need)) : -kNever,
                       spec.has_slots() || ahead.count > 0 ? 0 : -kNever});
    }
    if (call.reason == node::Reason::kQueueFull) {
      require(is_full, call, "told that a queue with room is full");
      require(call.moved < call.asked + late, call, "lost its room in a drain");
    } else {
      require(now_ + wait + late > call.asked + call.worker->wait, call,
              "refused although its turn would have come");
      weigh_claims();
      require(call.worker->wait == 0 || watch_of(call).holds.any() || !is_idle_for(call), call,
              "refused by idle limits");
    }
  }

  // Notes which of its limits hold the request back. Those with the same buckets keep their order.
  void follow(const Call& call, Watch& watch) {
    const Worker& worker = *call.worker;
    const auto is_same = [](const Part& a, const Part& b) {
      return a.limit == b.limit && a.key == b.key;
    };
    const auto is_before = [&](const Call& one) {
      return one.answered > now_ + kAnswer && one.asked + kSpreadOrder < call.asked &&
             one.worker->is_low == worker.is_low &&
             std::ranges::equal(one.worker->parts, worker.parts, is_same);
    };
    std::array<Sum, kLimitsMost> before_it{};
    for (const Call* one : recent_) {
      if (is_before(*one)) {
        for (const Part& its : one->worker->parts) {
          before_it.at(its.limit).count += 1;
          before_it.at(its.limit).cost += static_cast<double>(its.cost);
        }
      }
    }
    watch.follows_own = before_it.at(worker.parts.front().limit).count > 0;
    bool is_kept_out = false;
    for (const Part& part : worker.parts) {
      const Bucket& bucket = bucket_of(part);
      const Sum before = before_it[part.limit];
      const double wait = bucket.spec->adapts_rate()
                              ? 0
                              : time_for(bucket, need_of(worker, part) + before.cost - bucket.most);
      const bool lacks = wait > 0 ||
                         (bucket.spec->has_slots() && before.count >= bucket.spec->in_flight) ||
                         (now_ > bucket.closed.first && now_ < bucket.closed.second);
      watch.holds[part.limit] = before.count > 0 ? lacks : wait > kSaving;
      watch.may_have_held[part.limit] =
          watch.may_have_held[part.limit] ||
          !has_room(worker, part, others(call, part, [&](const Call& one) { return waits(one); }));
      if (!is_shared(call, bucket) && watch.shared.any() && watch.joins_by == kNever) {
        is_kept_out = is_kept_out || (lacks && !bucket.is_spread && !is_troubled(now_));
        watch.own_free =
            !lacks && has_room(worker, part, ahead_of(call, part, now_)) ? watch.own_free : now_;
      }
    }
    watch.joins_from = std::min(watch.joins_from, is_kept_out ? kNever : now_);
    watch.joins_by =
        std::min(watch.joins_by, now_ > watch.own_free + late_for(call) ? now_ : kNever);
  }

  // Adds the request to the claims on the buckets that it could use, or takes it out.
  void claim(const Call& call, double sign) {
    for (const Part& part : call.worker->parts) {
      if (!has_other(watch_of(call).holds, part)) {
        bucket_of(part).claims.count += sign;
        bucket_of(part).claims.cost += sign * static_cast<double>(part.cost);
      }
    }
  }
  // Notes whether all the worker's limits have room for it beside the claims.
  void note_spare(const Worker& worker) {
    if (!std::ranges::all_of(worker.parts, [&](const Part& part) {
          return has_room(worker, part, bucket_of(part).claims);
        })) {
      contested_at_[&worker] = now_;
    }
  }
  bool is_idle_for(const Call& call) { return now_ > contested_at_[call.worker] + kSaving; }

  void weigh_claims() {
    std::vector<const Call*> open(plan_.workers.size());
    for (Bucket& bucket : buckets_) {
      bucket.claims = {};
    }
    for (const Call* one : recent_) {
      if (waits(*one)) {
        open[static_cast<std::size_t>(one->worker - plan_.workers.data())] = one;
        claim(*one, 1);
      }
    }
    for (std::size_t i = 0; i < open.size(); ++i) {
      if (open[i] == nullptr) {
        note_spare(plan_.workers[i]);
      } else if (watch_of(*open[i]).holds.any()) {
        contested_at_[&plan_.workers[i]] = now_;
      } else {
        claim(*open[i], -1);
        note_spare(plan_.workers[i]);
        claim(*open[i], 1);
      }
    }
  }

  void look() {
    for (const Call* one : recent_) {
      if (waits(*one) && !is_single(*one)) {
        follow(*one, watch_of(*one));
      }
    }
    weigh_claims();
    for (const Call* one : recent_) {
      look_at(*one, watch_of(*one));
    }
  }

  void look_at(const Call& call, Watch& watch) {
    if (!waits(call)) {
      return;
    }
    const double late = late_for(call);
    const double left = call.asked + call.worker->wait - now_;
    require(left > -(is_troubled(call.asked) ? kAftermath : late), call, "not answered in time");
    if (watch.is_weighed && watch.follows_own && watch.holds.any()) {
      watch.due = watch.first = watch.behind = now_;
      return;
    }
    const bool is_calm = !is_troubled(now_);
    const bool weighs = call.asked + late < now_ && !std::exchange(watch.is_weighed, true) &&
                        !is_troubled(call.asked);
    double refills = 0;
    double collecting = time_to_collect(call);
    for (const Part& part : call.worker->parts) {
      const Bucket& bucket = bucket_of(part);
      const double need = need_of(*call.worker, part);
      // A later request keeps a spread limit's turn when this one comes from another queue.
      const Sum ahead = bucket.is_spread && !is_single(call)
                            ? others(call, part, [&](const Call& one) { return waits(one); })
                            : ahead_of(call, part, now_);
      const double slots = bucket.spec->in_flight;
      const bool is_open = is_calm && now_ > bucket.may_close.second;
      const bool has_tokens = time_for(bucket, need + ahead.cost - bucket.least) <= 0;
      // A turn that is kept holds up a spread limit, whatever its level (protocol 15.6).
      const auto may_keep_turn = [&](const Call& one) {
        return bucket.is_spread && waits(one) && !is_single(one) && !precedes(call, one, bucket);
      };
      const bool is_due =
          has_room(*call.worker, part, ahead) && others(call, part, may_keep_turn).count == 0;
      others(call, part, [&](const Call& one) {
        const bool holds_up =
            bucket.is_spread && one.answered > watch.due && !precedes(call, one, bucket);
        collecting = std::max(collecting, holds_up ? time_to_collect(one) : 0);
        return false;
      });
      watch.due = is_due ? watch.due : now_;
      watch.behind = ahead_of(call, part, now_ - kTick).count > 0 ? now_ : watch.behind;
      // Whoever came while it waited elsewhere may keep a spread limit's turn (protocol 15.5).
      const auto has_passed = [&](const Call& one) {
        return bucket.is_spread && !is_single(call) && waits(one) && one.asked < watch.behind;
      };
      const bool is_first = watch.behind < now_ && others(call, part, has_passed).count == 0;
      watch.first = is_open && is_first && (has_tokens || bucket.rate > 0) ? watch.first : now_;
      refills += (bucket.rate > 0 ? need / bucket.rate : 0) + (slots > 0 ? kWorkMost : 0);
      if (weighs) {
        weigh(call, part, left + late);
      }
    }
    require(now_ < call.asked + 2 * late + collecting || !is_idle_for(call), call,
            "waits for idle limits");
    finding_.latest = std::max(finding_.latest, now_ - watch.due);
    require(now_ - watch.due <= late + collecting, call, "waits longer than in a central queue");
    require(now_ - watch.first <= 4 * refills + late, call, "starves");
  }

  // A request that has not been refused at once must have room, and hope within `time`.
  void weigh(const Call& call, const Part& part, double time) {
    const Bucket& bucket = bucket_of(part);
    const auto stays = [&](const Call& one) {
      return waits(one) && is_single(one) && one.asked + kSpreadOrder < call.asked;
    };
    const Sum before = others(
        call, part, [&](const Call& one) { return stays(one) && precedes(one, call, bucket); });
    const auto has_taken = [&](const Call& one) {
      return one.admitted() && one.answered > call.asked && !waits(one);
    };
    // No node knows the level of a spread limit, or of a key while it is blocked.
    const double level = bucket.is_spread ? std::max(bucket.most, bucket.burst)
                                          : bucket.most + others(call, part, has_taken).cost;
    const bool is_known = is_single(call) && !bucket.spec->adapts_rate() &&
                          !had(Phase::kBlock, Phase::kBlock, 1, call.asked);
    require(!is_known || time_for(bucket, need_of(*call.worker, part) + before.cost - level) < time,
            call, "waits without hope");
    require(call.asked < bucket.closed.first || now_ + time > bucket.closed.second, call,
            "waits for a pause that outlasts it");
    const auto is_beside = [&](const Call& one) {
      return stays(one) && std::max(one.moved, call.moved) < call.asked;
    };
    require(
        !is_single(call) || others(call, part, is_beside).count < bucket.spec->queue.max_waiting,
        call, "waits in a full queue");
  }

  const Plan& plan_;
  const Record& record_;
  std::vector<Bucket> buckets_;                   // by limit and key
  std::vector<Watch> watches_;                    // by call
  std::vector<const Call*> recent_;               // those that wait, or did in the last second
  std::map<const Worker*, double> contested_at_;  // when its limits last had nothing to spare
  double now_ = 0;
  Finding finding_;
};

}  // namespace

Finding judge(const Plan& plan, const Record& record) {
  return Judge(plan, record).run();
}

}  // namespace brigade::sim::queues
