// Judges what the workers saw by protocol 15. It follows one central queue, which has the same
// waiting requests and has given the same answers so far. So one close decision does not make all
// later ones differ.
#include <algorithm>
#include <cmath>
#include <map>
#include <tuple>
#include <utility>

#include "bucket/limit_kind.h"
#include "sim/queues/plan.h"

namespace brigade::sim::queues {
namespace {

using node::Verdict;

constexpr double kTick = 0.01;
constexpr double kRounding = 1e-6;
constexpr double kDrift = 0.003;
// From a take to its answer. During a fault, W5 allows more.
constexpr double kAnswer = 0.05;
constexpr double kStaleAnswer = 0.3;
// From the end of a request until its refund is at the bucket.
constexpr double kSettling = 0.02;
// Arrivals that are closer than this have no order.
constexpr double kOrder = 0.01;
constexpr double kSpreadOrder = 0.06;
// What a turn and its try may take, and what gathering tokens or a Handover adds to that.
constexpr double kLate = 0.1;
constexpr double kGathering = 0.15;
// Elections, sessions and lost slots take so long after a fault.
constexpr double kAftermath = 3.5 + kHold;

struct Bucket {
  const bucket::LimitSpec* spec = nullptr;
  bool is_spread = false;
  double rate = 0;  // that is confirmed
  double burst = 0;
  double least = 0;  // its level lies between these
  double most = 0;
  double reserved = 0;
  double refunded = 0;  // lately, so it may not have arrived
  double refunded_at = -kNever;
  double running = 0;  // admitted requests that still work
  // A pause or a block: it may hold in the first span, and does in the second.
  std::pair<double, double> may_close = {};
  std::pair<double, double> closed = {};
};

class Judge {
 public:
  Judge(const Plan& plan, const Record& record) : plan_(plan), record_(record) {
    for (const bucket::LimitSpec& spec : plan.limits) {
      const double burst = spec.burst.as_double();
      buckets_.insert(buckets_.end(), 2,
                      {.spec = &spec,
                       .is_spread = bucket::has_shares(bucket::kind_of(spec)),
                       .burst = burst,
                       .least = burst,
                       .most = burst});
    }
  }

  Finding run() {
    enum What : std::uint8_t { kLook, kAsk, kAnswered, kEnd };
    std::vector<std::tuple<double, What, const Call*>> moments;
    for (int tick = 0; tick * kTick < plan_.seconds; ++tick) {
      moments.emplace_back(tick * kTick, kLook, nullptr);
    }
    for (const Call& call : record_.calls) {
      moments.emplace_back(call.asked, kAsk, &call);
      moments.emplace_back(call.answered, kAnswered, &call);
      if (call.verdict == Verdict::kAdmitted) {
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
        std::erase_if(recent_, [&](const auto& one) { return one.first->answered < now_ - 1; });
        for (auto& [one, watch] : recent_) {
          look_at(*one, watch);
        }
      } else if (what == kAsk) {
        recent_[call] = {.due = now_, .first = now_};
      } else if (call->verdict != Verdict::kAdmitted) {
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
  };
  struct Sum {
    double count = 0;
    double cost = 0;
  };

  Bucket& bucket_of(const Part& part) { return buckets_[2 * part.limit + part.key]; }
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
  double late_for(const Call& call) {
    const auto is_spread = [&](const Part& part) { return bucket_of(part).is_spread; };
    return kLate + (std::ranges::any_of(call.worker->parts, is_spread) ? kGathering : 0) +
           (plan_.rotates || had(Phase::kDrain, Phase::kDrain, 1, now_) ? kGathering : 0);
  }
  // Its cost, and what its class leaves to others.
  double need_of(const Call& call, const Part& part) {
    return static_cast<double>(part.cost) + (call.worker->is_low ? bucket_of(part).burst / 4 : 0);
  }
  // Whether `one` comes before `other` for sure.
  static bool precedes(const Call& one, const Call& other, const Bucket& bucket) {
    return one.worker->is_low != other.worker->is_low
               ? other.worker->is_low
               : one.asked + (bucket.is_spread ? kSpreadOrder : kOrder) < other.asked;
  }
  // The other recent requests for this bucket that `counts`.
  Sum others(const Call& call, const Part& part, const auto& counts) {
    Sum sum;
    for (const auto& [one, watch] : recent_) {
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
      return one.answered > time && !precedes(call, one, bucket_of(part));
    });
  }
  // Whether the bucket has room for this request's turn, but a higher class asks before its use.
  bool is_outranked(const Call& call) {
    const Part& part = call.worker->parts.front();
    const Bucket& bucket = bucket_of(part);
    const bucket::LimitSpec& spec = *bucket.spec;
    const bool has_turn =
        (spec.has_only_slots() || bucket.most + kRounding > need_of(call, part)) &&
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
      bool is_lost = is_troubled(now_);
      for (std::size_t k = 0; k < plan_.phases.size() && plan_.phases[k].at <= now_; ++k) {
        const auto& [kind, at, lasts, target] = plan_.phases[k];
        const double confirmed = record_.confirmed[k];
        if (kind == Phase::kRaise && target == i / 2) {
          fastest *= kRaisedBy;
          bucket.rate *= confirmed <= now_ ? kRaisedBy : 1;
        } else if ((kind == Phase::kPause || kind == Phase::kBlock) && 2 * target == i) {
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
      bucket.least = is_lost ? 0 : std::min(bucket.least, bucket.burst - bucket.reserved);
    }
  }

  void admit(const Call& call) {
    for (const Part& part : call.worker->parts) {
      Bucket& bucket = bucket_of(part);
      const auto cost = static_cast<double>(part.cost);
      bucket.least = std::max(0.0, bucket.least - cost);
      bucket.most -= call.worker->refunds ? 0 : cost;
      bucket.reserved += call.worker->refunds ? cost : 0;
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
          return third.answered > now_ - kAnswer && !precedes(one, third, bucket) &&
                 (!is_single(third) || third.asked > now_ - kAnswer);
        };
        return is_single(one) && precedes(one, call, bucket) && one.asked + kSpreadOrder < now_ &&
               one.answered > now_ + late && others(one, part, intrudes).count == 0 &&
               !is_outranked(one);
      };
      // A node that has drained gets no notices.
      const bool is_cut_short = std::ranges::any_of(plan_.phases, [&](const Phase& one) {
        return std::abs(one.at + (one.kind == Phase::kDrain ? one.lasts : 0) - now_) < late;
      });
      require(is_troubled(now_) || is_cut_short || others(call, part, is_passed).count == 0, call,
              "passed an earlier request");
    }
  }

  void end(const Call& call) {
    for (const Part& part : call.worker->parts) {
      Bucket& bucket = bucket_of(part);
      const double back = call.worker->refunds ? static_cast<double>(part.cost) : 0;
      const bool is_of_last_hour = call.answered < kHourEnds + kAnswer && now_ > kHourEnds - kTick;
      bucket.running -= 1;
      bucket.reserved -= back;
      // What a node has borrowed need not fit into its share (protocol 6.11).
      bucket.least += is_of_last_hour || bucket.is_spread ? 0 : back;
      bucket.refunded = back + (now_ < bucket.refunded_at + kSettling ? bucket.refunded : 0);
      bucket.refunded_at = now_;
    }
  }

  void check_refusal(const Call& call) {
    // An idle leader ends a block within a second.
    const bool meets_block = call.worker->wait == 0 && call.reason == node::Reason::kBlocked &&
                             had(Phase::kBlock, Phase::kBlock, 1 + kLate, now_);
    if (meets_block || is_troubled(call.asked) || had(Phase::kDrain, Phase::kDrain, kLate, now_)) {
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
      const auto takes_room = [&](const Call& one) {
        return is_recent(one) && (spec.has_slots() || one.node == call.node);
      };
      is_full = is_full || ((spec.has_slots() || !spec.per_key) &&
                            others(call, part, takes_room).count >= spec.queue.max_waiting);
      // While it waited for another limit, a later request may have got the turn here.
      const Sum ahead = others(call, part, [&](const Call& one) {
        const bool has_turn = bucket.is_spread || one.answered < now_ + kAnswer;
        return is_recent(one) && (!precedes(call, one, bucket) || (!is_single(call) && has_turn));
      });
      const double need = need_of(call, part) + ahead.cost;
      const double closed = bucket.may_close.second - now_;
      const double unseen = now_ < bucket.refunded_at + kSettling ? bucket.refunded : 0;
      wait = std::max({wait, time_for(bucket, need + unseen - bucket.least),
                       spec.has_windows() && need > bucket.burst ? kNever : -kNever,
                       closed > -late ? closed + std::max(0.0, time_for(bucket, need)) : -kNever,
                       spec.has_slots() || ahead.count > 0 ? 0 : -kNever});
    }
    if (call.reason == node::Reason::kQueueFull) {
      require(is_full, call, "told that a queue with room is full");
    } else {
      require(now_ + wait + late > call.asked + call.worker->wait, call,
              "refused although its turn would have come");
    }
  }

  void look_at(const Call& call, Watch& watch) {
    if (!waits(call)) {
      return;
    }
    const double late = late_for(call);
    const double left = call.asked + call.worker->wait - now_;
    require(left > -(is_troubled(call.asked) ? kAftermath : late), call, "not answered in time");
    const bool is_calm = !is_troubled(now_);
    const bool weighs = call.asked + late < now_ && !std::exchange(watch.is_weighed, true) &&
                        !is_troubled(call.asked);
    double refills = 0;
    double collecting = 0;
    for (const Part& part : call.worker->parts) {
      const Bucket& bucket = bucket_of(part);
      const double need = need_of(call, part);
      // A later request keeps a spread limit's turn when this one comes from another queue.
      const Sum ahead = bucket.is_spread && !is_single(call)
                            ? others(call, part, [&](const Call& one) { return waits(one); })
                            : ahead_of(call, part, now_);
      const double slots = bucket.spec->in_flight;
      const double free =
          slots - bucket.running - (call.worker->is_low ? std::floor(slots / 4) : 0);
      const bool is_open = is_calm && now_ > bucket.may_close.second;
      const bool has_tokens = time_for(bucket, need + ahead.cost - bucket.least) <= 0;
      // A turn that is kept holds up a spread limit, whatever its level (protocol 15.6).
      const auto may_keep_turn = [&](const Call& one) {
        return bucket.is_spread && waits(one) && !is_single(one) && !precedes(call, one, bucket);
      };
      const bool is_due = is_open && has_tokens && (slots == 0 || free > ahead.count) &&
                          others(call, part, may_keep_turn).count == 0;
      // This needs nearly all shares to be full, and a full one refills nothing (protocol 6.6).
      if (bucket.is_spread && call.worker->is_low && need > 0.75 * bucket.burst) {
        collecting = std::max(collecting, time_for(bucket, need));
      }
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
      return one.verdict == Verdict::kAdmitted && one.answered > call.asked && !waits(one);
    };
    // No node knows the level of a spread limit, or of a key while it is blocked.
    const double level = bucket.is_spread ? std::max(bucket.most, bucket.burst)
                                          : bucket.most + others(call, part, has_taken).cost;
    const bool is_known = is_single(call) && !had(Phase::kBlock, Phase::kBlock, 1, call.asked);
    require(!is_known || time_for(bucket, need_of(call, part) + before.cost - level) < time, call,
            "waits without hope");
    require(call.asked < bucket.closed.first || now_ + time > bucket.closed.second, call,
            "waits for a pause that outlasts it");
    const auto is_beside = [&](const Call& one) { return stays(one) && one.node == call.node; };
    require(bucket.spec->per_key || !is_single(call) ||
                others(call, part, is_beside).count < bucket.spec->queue.max_waiting,
            call, "waits in a full queue");
  }

  const Plan& plan_;
  const Record& record_;
  std::vector<Bucket> buckets_;          // two for each limit
  std::map<const Call*, Watch> recent_;  // those that wait, or did in the last second
  double now_ = 0;
  Finding finding_;
};

}  // namespace

Finding judge(const Plan& plan, const Record& record) {
  return Judge(plan, record).run();
}

}  // namespace brigade::sim::queues
