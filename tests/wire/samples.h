// Random messages: every field of every kind takes many values.
#pragma once

#include <algorithm>
#include <array>
#include <cmath>
#include <string>
#include <type_traits>
#include <utility>

#include "base/printable.h"
#include "base/prng.h"
#include "tests/wire/reflection.h"
#include "wire/checks.h"

namespace brigade::wire {

// ---- the last enumerator of each choice ----
constexpr auto last(adapt::Reason) {
  return adapt::kLastReason;
}
constexpr auto last(node::DeputyReply::State) {
  return node::DeputyReply::State::kDeclined;
}
constexpr auto last(node::KeyFilter) {
  return node::KeyFilter::kUneven;
}
constexpr auto last(node::Source) {
  return node::Source::kShadow;
}
constexpr auto last(adapt::Unit) {
  return adapt::Unit::kRate;
}
constexpr auto last(node::WatchStatus::State) {
  return node::WatchStatus::State::kSampled;
}
constexpr auto last(bucket::Mode) {
  return bucket::Mode::kStrict;
}
constexpr auto last(bucket::Fairness) {
  return bucket::Fairness::kUnused;
}
constexpr auto last(bucket::SizingRule) {
  return bucket::SizingRule::kShrink;
}
constexpr auto last(bucket::Spread) {
  return bucket::Spread::kOnRequest;
}
constexpr auto last(bucket::Window) {
  return bucket::kLastWindow;
}
constexpr auto last(bucket::Outcome) {
  return bucket::Outcome::kLeft;
}
constexpr auto last(node::Verdict) {
  return node::Verdict::kTooManyWaiting;
}
constexpr auto last(node::Excess) {
  return node::Excess::kTaken;
}
constexpr auto last(node::CallEnd::By) {
  return node::CallEnd::By::kDoubt;
}
constexpr auto last(node::Reason) {
  return node::Reason::kPaused;
}
constexpr auto last(node::QueuePlace::State) {
  return node::QueuePlace::State::kElsewhere;
}
constexpr auto last(node::QueueNews::Word) {
  return node::QueueNews::Word::kFull;
}
constexpr auto last(node::ShareCause) {
  return node::ShareCause::kCeiling;
}
constexpr auto last(node::ResizeTrigger) {
  return node::ResizeTrigger::kRoom;
}
constexpr auto last(node::LoanRefusal) {
  return node::LoanRefusal::kNothingToSpare;
}
constexpr auto last(base::Breaker::State) {
  return base::Breaker::State::kHalfOpen;
}
constexpr auto last(node::SettleVerdict) {
  return node::SettleVerdict::kNoWay;
}
constexpr auto last(node::CallStep::Act) {
  return node::CallStep::Act::kNote;
}
constexpr auto last(node::Applied) {
  return node::Applied::kDuplicate;
}
constexpr auto last(node::KeyChange::Act) {
  return node::KeyChange::Act::kForget;
}
constexpr auto last(node::KeyLayer) {
  return node::KeyLayer::kBlock;
}
constexpr auto last(node::RecordPosition::Part) {
  return node::RecordPosition::Part::kNotices;
}
constexpr auto last(node::UsageTableRecord::Pass) {
  return node::UsageTableRecord::Pass::kTidy;
}
constexpr auto last(node::Restore::Step) {
  return node::Restore::Step::kFinish;
}
constexpr auto last(node::RestoreState::Phase) {
  return node::RestoreState::Phase::kLoading;
}
constexpr auto last(node::BackupPosition::Part) {
  return node::BackupPosition::Part::kNotices;
}
constexpr auto last(raft::ChangeKind) {
  return raft::ChangeKind::kTouch;
}
constexpr auto last(raft::Transition) {
  return raft::Transition::kJointExplicit;
}
constexpr auto last(raft::EntryKind) {
  return raft::EntryKind::kChange;
}
constexpr auto last(gossip::MemberState) {
  return gossip::MemberState::kLeft;
}
constexpr auto last(gossip::RefusalReason) {
  return gossip::RefusalReason::kMalformed;
}
constexpr auto last(node::CounterTableRecord::Pass) {
  return node::CounterTableRecord::Pass::kConvert;
}
constexpr auto last(node::CounterUpdate::Act) {
  return node::CounterUpdate::Act::kDrop;
}
constexpr auto last(node::BegunWindow::Step) {
  return node::BegunWindow::Step::kConfirm;
}
constexpr auto last(gossip::BootstrapStage) {
  return gossip::BootstrapStage::kInitialised;
}
constexpr auto last(gossip::BootstrapObstacle) {
  return gossip::BootstrapObstacle::kVotedElsewhere;
}

class Sampler {
 public:
  // `left_out`: so many of eight fields keep their defaults. Not every such value decodes.
  explicit Sampler(std::uint64_t seed, std::uint64_t left_out = 0)
      : rng_(seed), left_out_(left_out) {}

  template <class T>
  T make() {
    T value;
    fill(value);
    return value;
  }
  // The alternative of this number.
  template <class Variant>
  Variant make_alternative(std::size_t index) {
    Variant value;
    emplace(value, index, std::make_index_sequence<std::variant_size_v<Variant>>());
    return value;
  }
  base::Prng& rng() { return rng_; }

 private:
  // ---- leaves ----
  std::int64_t up_to(std::int64_t most) {
    const auto bits = rng_.below(63);
    return std::min<std::int64_t>(static_cast<std::int64_t>(rng_.next() >> (63 - bits) >> 1), most);
  }
  // In thousandths, as loads travel.
  void fill(double& value) { value = static_cast<double>(rng_.below(1U << 31U)) / 1000; }
  void fill(bool& value) { value = rng_.chance(1, 2); }
  template <class T>
    requires std::is_integral_v<T>
  void fill(T& value) {
    value = static_cast<T>(rng_.chance(1, 8) ? T{0} : static_cast<T>(rng_.next()));
  }
  template <class T>
    requires std::is_enum_v<T>
  void fill(T& value) {
    value = static_cast<T>(rng_.below(static_cast<std::uint64_t>(last(T{})) + 1));
  }
  void fill(base::Tokens& value) { value = base::Tokens::micro(up_to(base::Tokens::kMaxMicro)); }
  void fill(base::Rate& value) { value = base::Rate::nano_per_second(up_to(base::Rate::kMaxNano)); }
  void fill(base::Duration& value) { value = base::Duration(up_to(base::seconds(86'400).count())); }
  void fill(base::TimePoint& value) { value = base::TimePoint(make<base::Duration>()); }
  template <class Tag, class Rep>
  void fill(base::Id<Tag, Rep>& value) {
    value = base::Id<Tag, Rep>(static_cast<Rep>(rng_.next() | 1));
  }
  void fill(raft::Term& value) { value = raft::Term(rng_.below(kOrdinalMax + 1)); }
  void fill(raft::Index& value) { value = raft::Index(rng_.below(kOrdinalMax + 1)); }
  void fill(gossip::Incarnation& value) { value = gossip::Incarnation(rng_.next()); }
  std::string any_bytes() {
    std::string bytes(1 + rng_.below(24), '\0');
    std::generate(bytes.begin(), bytes.end(), [&] { return static_cast<char>(rng_.below(256)); });
    return bytes;
  }
  // Texts without control characters: members with others in their names are refused.
  void fill(std::string& value) {
    value = any_bytes();
    std::replace_if(value.begin(), value.end(), base::is_control, ' ');
  }
  void fill(base::Bytes& value) {
    value = rng_.chance(1, 4) ? base::Bytes() : base::Bytes(any_bytes());
  }

  // ---- containers ----
  template <class T>
  void fill(std::vector<T>& value) {
    value.clear();
    for (std::uint64_t size = rng_.below(4); size > 0; --size) {
      fill(value.emplace_back());
    }
  }
  template <class T>
  void fill(std::set<T>& value) {
    for (std::uint64_t size = rng_.below(4); size > 0; --size) {
      value.insert(make<T>());
    }
  }
  template <class T>
  void fill(std::optional<T>& value) {
    if (rng_.chance(1, 2)) {
      fill(value.emplace());
    }
  }
  template <class... Ts>
  void fill(std::variant<Ts...>& value) {
    value = make_alternative<std::variant<Ts...>>(rng_.below(sizeof...(Ts)));
  }
  template <class T>
  void fill(std::shared_ptr<const T>& value) {
    value = std::make_shared<const T>(make<T>());
  }
  template <class T>
  void fill(base::Boxed<T>& value) {
    value.set(rng_.chance(1, 2) ? make<T>() : T());
  }
  template <class Variant, std::size_t... I>
  void emplace(Variant& value, std::size_t index, std::index_sequence<I...>) {
    ((I == index ? fill(value.template emplace<I>()) : void()), ...);
  }

  // ---- structs with rules ----
  void fill(node::KeyLayers& value) {
    value.resize(rng_.below(4));
    for (node::OverrideRule& layer : value) {
      fill(layer);
      layer.terms = make<bucket::KeyTerms>();
    }
  }
  void fill(node::CountedWindow& value) {
    fill_fields(value);
    value.number = up_to(std::int64_t{1} << 47);
  }
  void fill(node::CounterTableRecord& value) {
    fill_fields(value);
    value.window = bucket::Window::kMonth;
    value.own.of_keys = {};
    for (std::uint16_t id = 0; id < value.calendars(); ++id) {
      value.logged(id).start.zone = "Europe/Oslo";
      value.logged(id).changed_ms = up_to(std::int64_t{1} << 47);
    }
    value.source.window = up_to(std::int64_t{1} << 47);
  }
  void fill(node::PastTopUp& value) {
    fill_fields(value);
    value.at_ms = up_to(std::int64_t{1} << 47);
  }
  void fill(node::BegunWindow& value) {
    fill_fields(value);
    value.number = up_to(std::int64_t{1} << 47);
  }
  void fill(bucket::FormerWindow& value) {
    fill_fields(value);
    value.number = up_to(std::int64_t{1} << 47);
  }
  void fill(node::LogCounters& value) {
    fill_fields(value);
    value.wall_ms = up_to(std::int64_t{1} << 47);
  }
  void fill(node::Configure& value) {
    fill_fields(value);
    value.wall_ms = up_to(std::int64_t{1} << 47);
  }
  void fill(node::StrictBatch& value) {
    fill_fields(value);
    value.wall_ms = up_to(std::int64_t{1} << 47);
  }
  void fill(node::Notice& value) {
    fill_fields(value);
    value.at_ms = up_to(std::int64_t{1} << 47);
    value.window = bucket::Window::kMonth;
    value.start.zone = "Europe/Oslo";
    value.window_number = up_to(std::int64_t{1} << 47);
  }
  // These fields never leave their process.
  void fill(node::StrictAnswer& value) {
    fill_fields(value);
    value.is_late = value.spared = value.is_held_up = false;
    value.extra = {};
    value.call = 0;
    value.costlier = false;
  }
  void fill(node::ForwardedSettleReply& value) {
    fill_fields(value);
    value.reply.hold = {};  // only a slot has one
  }
  void fill(node::OwnWindows& value) {
    fill_fields(value);
    for (std::int64_t* ms : {&value.previous_begins_ms, &value.begins_ms, &value.ends_ms}) {
      *ms = up_to(std::int64_t{1} << 47);
    }
  }
  void fill(bucket::KeyStart& value) {
    value.zone = rng_.chance(1, 2) ? "Europe/Oslo" : "";
    value.day_of = bucket::Window::kMonth;
    value.day = static_cast<std::uint8_t>(rng_.below(32));
  }
  // A tally without a period is none.
  void fill(node::Tally& value) {
    fill_fields(value);
    value = value.period == 0 ? node::Tally{} : value;
  }
  void fill(node::LoadReport& value) {
    fill_fields(value);
    value.offered_per_s = std::floor(value.offered_per_s);
    adapt::ServiceLoad& server = value.server;
    for (double* part : {&server.cpu, &server.memory, &server.network, &server.stalls}) {
      *part = static_cast<double>(rng_.below(1001)) / 1000;
    }
  }
  void fill(raft::Entry& value) {
    fill(value.id.term);
    fill(value.id.index);
    fill(value.kind);
    if (value.kind == raft::EntryKind::kCommand) {
      fill(value.data);
    } else {
      fill(value.change);
    }
  }
  void fill(raft::Append& value) {
    fill(value.prev.term);
    value.prev.term = raft::Term(value.prev.term.value() >> 8U);
    fill(value.commit);
    fill(value.entries);
    value.prev.index = raft::Index(rng_.next() >> 8U);
    raft::EntryId at = value.prev;
    for (raft::Entry& entry : value.entries) {
      at = {.term = raft::Term(at.term.value() + rng_.below(3)), .index = at.index.next()};
      entry.id = at;
    }
  }
  void fill(raft::InstallSnapshot& value) { fill(value.snapshot); }
  void fill(node::Ledger& value) {
    node::Ledger::Shares shares;
    for (std::uint64_t size = rng_.below(4); size > 0; --size) {
      node::Share share;
      fill(share.rate);
      fill(share.size);
      fill(share.granted);
      fill(share.epoch);
      if (rng_.chance(1, 2)) {
        share.shrinking = make<node::Shrinking>();
      }
      shares.emplace(make<node::Account>(), share);
    }
    node::Pool pool = make<node::Pool>();
    pool.rate = rng_.chance(1, 2) ? -pool.rate : pool.rate;
    pool.size = rng_.chance(1, 2) ? -pool.size : pool.size;
    const auto rate = make<base::Rate>();  // compilers differ in the order of arguments
    value = node::Ledger(rate, make<base::Tokens>(), pool, std::move(shares));
  }
  void fill(bucket::Plans& value) { value = bucket::Plans(make<std::vector<bucket::Plan>>()); }
  void fill(bucket::Patterns& value) {
    const auto groups = make<std::vector<bucket::KeyTerms>>();
    std::vector<bucket::Pattern> patterns(groups.empty() ? 0 : rng_.below(5));
    for (bucket::Pattern& one : patterns) {
      one.group = static_cast<std::uint32_t>(rng_.below(groups.size()));
      if (rng_.chance(1, 3)) {
        fill(one.prefix);
        continue;
      }
      one.range = {.v6 = rng_.chance(1, 2), .high = rng_.next(), .low = rng_.next()};
      one.range.length = static_cast<std::uint8_t>(rng_.below(one.range.width() + 1));
      one.range = one.range.network();
    }
    value = bucket::Patterns(std::move(patterns), groups, make<std::uint32_t>());
  }
  void fill(bucket::WindowStart& value) {
    fill(value.zone);
    value.day = static_cast<std::uint8_t>(1 + rng_.below(31));
  }
  void fill(bucket::LimitSpec& value) {
    fill_fields(value);
    value.keys.clear();  // never sent
    value.exempt = value.frees = value.stated.fairness = false;
    value.plan = 0;
    value.max_pause -= value.max_pause % base::milliseconds(1);
    if (value.declared.period > base::Duration::zero()) {
      value.set_rate(value.declared);
    }
  }
  void fill(bucket::BucketTerms& value) {
    fill_fields(value);
    const std::uint64_t parts = rng_.below(std::uint64_t{1} << base::Rate::kPartBits);
    value.rate = base::Rate::with_parts(value.rate.nano_per_second(), parts);
  }
  void fill(node::LimitBuckets& value) {
    fill_fields(value);
    value.terms.rate = value.terms.rate.whole_nano();
  }
  std::shared_ptr<const bucket::LimitSpec> implicit() {
    if (rng_.chance(1, 2)) {
      return nullptr;
    }
    bucket::LimitSpec spec;
    spec.name = "throttle:10/1s";
    spec.rate = base::Rate::per_second(10);
    spec.burst = base::Tokens::whole(20);
    spec.per_key = true;
    return std::make_shared<const bucket::LimitSpec>(std::move(spec));
  }
  // Only the first part of a joint request or reply has others.
  template <class Part>
    requires requires(Part one) { one.others.front().ticket; }
  void fill(std::vector<Part>& parts) {
    if (part_depth_ < 2) {
      ++part_depth_;
      parts.resize(rng_.below(3));
      for (Part& part : parts) {
        fill(part);
      }
      --part_depth_;
    }
  }
  void fill(node::DecisionReply& value) {
    fill_fields(value);
    value.is_late = false;  // never sent
  }
  // The pinned hashes include the draws for one more field after `queue`, which is not on the wire.
  struct Unsent {
    base::Duration wait;
    node::Reason reason;
    base::Tokens ahead;
    friend bool operator==(const Unsent&, const Unsent&) = default;
  };
  void fill(node::DecisionRequest& value) {
    const auto fill_one = [&](auto& field) {
      leaves_out() ? void() : fill(field);
      if (static_cast<void*>(&field) == &value.queue && !leaves_out()) {
        make<base::Boxed<Unsent>>();
      }
    };
    std::apply([&](auto&... field) { (fill_one(field), ...); }, fields(value));
    value.implicit = implicit();
  }
  void fill(node::AdvanceGrant& value) {
    fill_fields(value);
    value = value.amount > base::Tokens{} ? value : node::AdvanceGrant();
  }
  void fill(node::LeaseRequest& value) {
    fill_fields(value);
    value.implicit = implicit();
  }
  void fill(node::ExplainReport& value) {
    fill_fields(value);
    value = value.answered ? value : node::ExplainReport();
  }
  void fill(node::UsersReport& value) {
    fill_fields(value);
    value = value.answered ? value : node::UsersReport();
  }
  void fill(node::BanRecord& value) {
    fill_fields(value);
    value.began_ms /= 4;
    value.ends_ms /= 4;
    value.kept_ms /= 4;
  }
  void fill(node::BanAsk& value) {
    value = {.wait = make<base::Duration>(),
             .counts = rng_.chance(1, 2),
             .block = make<base::Duration>()};
  }
  void fill(node::BansQuery& value) {
    fill_fields(value);
    value = value.most > 0 ? value : node::BansQuery();
  }
  void fill(node::SlotAsk& value) {
    fill_fields(value);
    value = value.wanted ? value : node::SlotAsk();
  }
  void fill(node::SlotAnswer& value) {
    fill_fields(value);
    value = value.allowed > 0 ? value : node::SlotAnswer();
  }
  void fill(node::ReservationId& value) {
    for (std::uint64_t* sent :
         {&value.node, &value.boot, &value.sequence, &value.secret, &value.user}) {
      leaves_out() ? void() : fill(*sent);
    }
  }

  // ---- any other struct ----
  bool leaves_out() { return left_out_ > 0 && rng_.chance(left_out_, 8); }
  template <class T>
  void fill_fields(T& value) {
    std::apply([this](auto&... field) { ((this->leaves_out() ? void() : this->fill(field)), ...); },
               fields(value));
  }
  template <class T>
    requires std::is_aggregate_v<T>
  void fill(T& value) {
    fill_fields(value);
  }

  int part_depth_ = 0;
  base::Prng rng_;
  std::uint64_t left_out_;
};

}  // namespace brigade::wire
