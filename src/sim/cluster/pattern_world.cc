#include "sim/cluster/pattern_world.h"

#include <algorithm>
#include <array>
#include <cstddef>
#include <cstdint>
#include <map>
#include <optional>
#include <set>
#include <string>
#include <string_view>
#include <utility>
#include <variant>
#include <vector>

#include "sim/cluster/backup_site.h"
#include "sim/cluster/checkers/pattern_checker.h"
#include "wire/store_codec.h"

namespace brigade::sim {
namespace pattern_world {
namespace {

using Terms = PatternChecker::Terms;

constexpr Duration kBootsIn = base::milliseconds(2500);
constexpr Duration kPollEvery = base::milliseconds(50);
constexpr std::int64_t kMidnightMs = 1'773'187'200'000;
constexpr int kTries = 200;

// What a pattern says. kAbsent also stands for the limit's own terms.
enum Choice : std::uint8_t { kAbsent, kPlanA, kPlanB, kInlineA, kInlineB, kBlocked, kExempt };
constexpr std::size_t kSpending = kBlocked;

struct Shape {
  const char* name;
  std::array<Terms, kSpending> terms;  // by Choice
  std::int64_t raise = 0;              // of plan A's burst, in some declarations
  bool strict = false;
  [[nodiscard]] bool is_quota() const { return terms[0].per_second == 0; }
};
// The bursts of most limits lie close together, so that a small excess shows.
constexpr std::int64_t kQuota = 1'000'000;
const std::array<Shape, 7> kShapes{{
    {"quick", {{{80, 20}, {79, 20}, {81, 20}, {82, 20}, {78, 20}}}, 3},
    {"slow", {{{400, 10}, {390, 10}, {405, 10}, {410, 10}, {395, 10}}}, 20},
    {"mixed", {{{100, 10}, {98, 10}, {102, 10}, {103, 10}, {99, 10}}}, 5},  // in memory up to 100
    {"wide", {{{20, 2}, {40, 40}, {300, 2}, {5, 1}, {150, 20}}}, 200},
    {"strict", {{{60, 4}, {58, 2}, {62, 4}, {30, 6}, {61, 4}}}, 4, true},
    {"quota", {{{kQuota}, {kQuota - 3}, {kQuota - 1}, {kQuota - 2}, {kQuota + 1}}}, 4},
    {"strict-quota", {{{90}, {50}, {100}, {98}, {20}}}, 50, true},
}};

constexpr std::array<std::string_view, 6> kPatterns{"10.0.0.0/8",    "10.1.0.0/16", "10.1.1.0/24",
                                                    "2001:db8::/32", "trial-",      "trial-b"};

enum class Habit : std::uint8_t {
  kSteady,   // asks twice a second
  kHot,      // asks so often that nodes lease it
  kSprints,  // asks only around changes
};
struct Client {
  const char* key;
  std::vector<std::size_t> patterns;  // that match it, the longest first
  Habit habit;
};
constexpr const char* kOverridden = "10.2.0.1";
const std::array<Client, 6> kClients{{{"10.1.1.1", {2, 1, 0}, Habit::kHot},
                                      {"10.1.0.1", {1, 0}, Habit::kSprints},
                                      {kOverridden, {0}, Habit::kSteady},
                                      {"2001:db8::1", {3}, Habit::kSprints},
                                      {"trial-a", {4}, Habit::kSteady},
                                      {"trial-bo", {5, 4}, Habit::kSprints}}};

bucket::KeyTerms declared(const Terms& terms) {
  if (terms.exempt) {
    return {.rate = {}, .burst = {}, .exempt = true};
  }
  const bool quota = terms.per_second == 0;
  return {.rate = {.amount = Tokens::whole(quota ? terms.burst : terms.per_second),
                   .period = base::seconds(quota ? 86'400 : 1)},
          .burst = Tokens::whole(terms.burst)};
}

// One state of all limits. The limits carry its number in `max_keys`.
struct Declaration {
  static constexpr std::int64_t kFirstNumber = 1000;

  std::array<Choice, kPatterns.size()> choices{};
  bool raised = false;
  Choice plan_b = kPlanB;  // or kBlocked, or kExempt
  TimePoint from;          // when it was first submitted
  TimePoint until;         // when some shard last had it

  [[nodiscard]] Terms terms_of(const Shape& shape, Choice choice) const {
    if (choice == kPlanB && plan_b != kPlanB) {
      choice = shape.is_quota() ? kExempt : plan_b;  // a blocked quota drains (protocol 6.13)
    }
    if (choice >= kSpending) {
      return {.exempt = choice == kExempt};
    }
    Terms terms = shape.terms.at(choice);
    terms.burst += choice == kPlanA && raised ? shape.raise : 0;
    return terms;
  }
  // What a pattern or an override says.
  [[nodiscard]] bucket::KeyTerms entry_for(const Shape& shape, Choice choice) const {
    if (choice == kPlanA || choice == kPlanB) {
      return {.rate = {}, .burst = {}, .plan = choice == kPlanA ? "a" : "b"};
    }
    return declared(terms_of(shape, choice));
  }
  [[nodiscard]] Terms terms_of(const Shape& shape, const Client& client) const {
    const auto longest = std::ranges::find_if(
        client.patterns, [&](std::size_t pattern) { return choices.at(pattern) != kAbsent; });
    return terms_of(shape, longest == client.patterns.end() ? kAbsent : choices.at(*longest));
  }
};

bucket::Patterns patterns_of(const Shape& shape, const Declaration& state) {
  std::vector<bucket::Pattern> patterns;
  std::vector<bucket::KeyTerms> groups;
  for (std::size_t i = 0; i < kPatterns.size(); ++i) {
    const Choice choice = state.choices.at(i);
    if (choice == kAbsent) {
      continue;
    }
    const auto range = bucket::parse_range(kPatterns.at(i));
    patterns.push_back({.prefix = std::string(range ? "" : kPatterns.at(i)),
                        .range = range ? *range : bucket::AddressRange{},
                        .group = static_cast<std::uint32_t>(groups.size())});
    groups.push_back(state.entry_for(shape, choice));
  }
  return {std::move(patterns), groups};
}

bucket::LimitSpec limit_of(const Shape& shape, const Declaration& state, std::size_t number) {
  bucket::LimitSpec spec;
  spec.name = shape.name;
  spec.per_key = true;
  spec.mode = shape.strict ? bucket::Mode::kStrict : bucket::Mode::kShared;
  spec.max_keys = Declaration::kFirstNumber + static_cast<std::int64_t>(number);
  const bucket::KeyTerms own = declared(shape.terms[kAbsent]);
  spec.set_rate(own.rate);
  spec.burst = own.burst;
  if (shape.is_quota()) {
    spec.window = bucket::Window::kDay;
    spec.set_quota(own.burst);
  }
  spec.plans = bucket::Plans({{.name = "a", .terms = declared(state.terms_of(shape, kPlanA))},
                              {.name = "b", .terms = declared(state.terms_of(shape, kPlanB))}});
  spec.match = patterns_of(shape, state);
  return spec;
}

WorldConfig config_of(const SeedRun& seed_run) {
  const Faults faults{.loss_permille = 10,
                      .double_permille = 20,
                      .slow_permille = 5,
                      .slow_raft = false,
                      .crash_every = base::seconds(40),
                      .partition_every = base::seconds(30),
                      .pause_every = base::seconds(40),
                      .disk_max = base::milliseconds(seed_run.seed % 2 == 0 ? 60 : 3)};
  WorldConfig config{.machines = 4,
                     .founders = 3,
                     .shards = seed_run.seed % 3 == 0 ? 1U : 2U,
                     .seed = seed_run.seed,
                     .bms_term = 2 * seed_run.bms_term,
                     .check_every = base::seconds(2),
                     .looks_every = 256,
                     .faults = seed_run.faults ? faults : Faults{},
                     .bug = seed_run.bug};
  config.faults.stop_every = seed_run.stops ? base::seconds(8) : Duration{0};
  config.version = seed_run.version;
  return config;
}

class Story {
 public:
  explicit Story(const SeedRun& seed_run)
      : seed_run_(seed_run),
        rng_(seed_run.seed),
        site_(config_of(seed_run), codec_, TimePoint{},
              [this](const BackupChecker::Request& request, const node::Decision& decision) {
                decided(request, decision);
              }) {}

  Verdict run() {
    site_.run(kBootsIn);
    const TimePoint end = site_.now() + seed_run_.lasts;
    midnight_ = site_.now() + seed_run_.lasts * 2 / 3;
    site_.world().set_wall_clocks(kMidnightMs - (midnight_ - site_.now()) / base::milliseconds(1));
    site_.repeat(kPollEvery, [this] { return poll(); });
    bool declared = declare({});
    start_clients(end);
    while (declared && site_.now() < end && site_.holds()) {
      site_.run(base::milliseconds(static_cast<std::int64_t>(rng_.below(3000))));
      declared = change();
    }
    std::string stalled = declared ? undecided_key() : "a change of patterns did not finish";
    Verdict verdict{.broken = site_.holds() ? broken() : site_.world().broken(),
                    .totals = site_.world().totals()};
    verdict.held = verdict.broken.empty();
    verdict.stalled = verdict.held ? std::move(stalled) : "";
    verdict.totals.answers += counted_.answers;
    verdict.totals.admissions += counted_.admissions;
    verdict.totals.offered += counted_.offered;
    verdict.totals.admitted += counted_.admitted;
    return verdict;
  }

 private:
  // ---- the operator ----

  bool insist(const node::AdminRequest& request) {
    for (int tries = 0; tries < kTries && site_.holds(); ++tries) {
      if (std::holds_alternative<node::Done>(site_.call(request))) {
        return true;
      }
    }
    return false;
  }

  bool declare(Declaration state) {
    state.from = state.until = site_.now();
    node::PutLimits request;
    for (const Shape& shape : kShapes) {
      request.limits.push_back(limit_of(shape, state, history_.size()));
    }
    history_.push_back(state);
    const bool done = insist(request);
    history_.back().until = std::max(history_.back().until, site_.now());
    return done;
  }

  Declaration next_declaration() {
    Declaration state = history_.back();
    if (rng_.chance(1, 6)) {
      state.choices = {};
    } else if (rng_.chance(1, 5)) {
      state.raised = !state.raised;
      state.plan_b = rng_.chance(1, 2) ? kPlanB : rng_.chance(1, 2) ? kBlocked : kExempt;
    } else if (history_.size() > 1 && rng_.chance(1, 4)) {
      state = history_[history_.size() - 2];
    } else {
      for (std::uint64_t more = 1 + rng_.below(4); more > 0; --more) {
        state.choices.at(rng_.below(kPatterns.size())) =
            static_cast<Choice>(rng_.below(kExempt + 1));
      }
    }
    return state;
  }

  // Keys that have just spent all they had lose their leader, or their patterns, or both.
  bool change() {
    if (rng_.chance(1, 3)) {
      sprint(3, 3);
      site_.run(base::milliseconds(150));
      if (seed_run_.faults && rng_.chance(2, 3)) {
        site_.world().crash_leader(
            node::ShardId(static_cast<std::uint32_t>(rng_.below(site_.shards()))));
      }
    } else {
      sprint(8, 8);
    }
    if (!declare(next_declaration())) {
      return false;
    }
    sprint(4, 3);
    change_override(kShapes.at(rng_.below(kShapes.size())));
    return true;
  }

  void change_override(const Shape& shape) {
    if (shape.terms[kAbsent].burst == kQuota) {
      return;  // it would drain when an override ends inside a blocked range
    }
    const std::string key(kOverridden);
    std::set<Choice>& given = overrides_[shape.name];
    if (!given.empty() && rng_.chance(1, 2)) {
      site_.call(node::DeleteOverride{.limit = shape.name, .node = {}, .key = key});
      return;
    }
    const Choice choice = std::array{kInlineB, kPlanA, kPlanB}.at(rng_.below(3));
    given.insert(choice);
    const node::Override own{.limit = shape.name,
                             .rule = {.terms = history_.back().entry_for(shape, choice)},
                             .key = key};
    site_.call(node::PutOverride{.override_ = own});
  }

  // Notes the declarations that are the newest of some shard, among the replicas that run. That of
  // the present leader counts too: if its disk is slow, it applies an entry after its followers.
  bool poll() {
    struct Known {
      std::pair<node::Version, std::int64_t> newest;
      std::pair<raft::Term, std::int64_t> of_leader;  // 0: none serves in that term
    };
    std::map<std::pair<node::ShardId, std::string_view>, Known> all;
    for (std::size_t machine = 0; machine < site_.world().machines(); ++machine) {
      site_.world().at_node(machine, [&](const node::Node& node, Instant) {
        for (const auto& [shard, replica] : node.replicas()) {
          for (const auto& [name, config] : replica->store().limits()) {
            Known& known = all[{shard, shape_of(name).name}];
            known.newest = std::max(known.newest, {config.version, config.spec.max_keys});
            known.of_leader =
                std::max(known.of_leader,
                         {replica->core().term(), replica->serves() ? config.spec.max_keys : 0});
          }
        }
      });
    }
    for (const auto& [where, known] : all) {
      for (const std::int64_t number : {known.newest.second, known.of_leader.second}) {
        if (number != 0) {
          history_.at(static_cast<std::size_t>(number - Declaration::kFirstNumber)).until =
              site_.now() + kPollEvery;
        }
      }
    }
    return true;
  }

  // ---- clients ----

  static const Shape& shape_of(std::string_view limit) {
    return *std::ranges::find(kShapes, limit,
                              [](const Shape& one) { return std::string_view(one.name); });
  }

  // Asks for a part of the limit's burst, or for what was left at the last refusal.
  void ask(const Shape& shape, const Client& client, std::int64_t parts) {
    const Bucket bucket{.limit = shape.name, .key = client.key};
    const auto left = leftovers_.extract(bucket);
    const std::int64_t part = std::max<std::int64_t>(1, shape.terms[kAbsent].burst / parts);
    site_.ask(bucket, Tokens::whole(left ? left.mapped() : part));
  }

  void ask_all(Habit habit, std::int64_t parts) {
    for (const Client& client : kClients) {
      for (const Shape& shape : kShapes) {
        if (client.habit == habit) {
          ask(shape, client, parts);
        }
      }
    }
  }

  void sprint(int rounds, std::int64_t parts) {
    site_.repeat(base::milliseconds(30), [this, rounds, parts] {
      ask_all(Habit::kSprints, parts);
      if (rounds > 1) {
        sprint(rounds - 1, parts);
      }
      return false;
    });
  }

  void start_clients(TimePoint end) {
    site_.repeat(base::milliseconds(500), [this, end] {
      ask_all(Habit::kSteady, 4);
      ask_all(Habit::kHot, 10);
      return site_.now() < end;
    });
    // The hot key rests in between, so that its bucket has something to lend.
    site_.repeat(base::milliseconds(5), [this, end] {
      if (site_.now().time_since_epoch() / base::seconds(2) % 3 == 0) {
        site_.ask({.limit = "quick", .key = kClients[0].key}, Tokens::micro(200'000));
      }
      return site_.now() < end;
    });
    // Light keys make the slow tables open allowances.
    site_.repeat(base::milliseconds(50), [this, end] {
      const std::string key = "10.1.1." + std::to_string(100 + rng_.below(100));
      site_.ask({.limit = rng_.chance(1, 2) ? "slow" : "quota", .key = key}, Tokens::whole(1));
      return site_.now() < end;
    });
  }

  void decided(const BackupChecker::Request& request, const node::Decision& decision) {
    ++counted_.answers;
    counted_.offered += request.cost;
    if (decision.admitted()) {
      ++counted_.admissions;
      counted_.admitted += request.cost;
      checkers_[request.bucket].admitted(request.asked, site_.now(), request.cost, decision);
    } else if (decision.refused() && decision.remaining.floor() > 0) {
      leftovers_[request.bucket] = decision.remaining.floor();
    }
    if (decision.admitted() || decision.refused() || decision.verdict == node::Verdict::kNever) {
      undecided_.erase(request.bucket);
    }
  }

  // ---- checks ----

  // Ends the faults, and names a key that is not decided long after them.
  std::string undecided_key() {
    site_.world().end_faults();
    for (const Client& client : kClients) {
      for (const Shape& shape : kShapes) {
        undecided_.insert({.limit = shape.name, .key = client.key});
      }
    }
    for (int round = 0; round < 40 && !undecided_.empty() && site_.holds(); ++round) {
      for (const Bucket& bucket : std::set(undecided_)) {
        site_.ask(bucket, Tokens::whole(1));
      }
      site_.run(base::milliseconds(500));
    }
    return undecided_.empty() ? "" : undecided_.begin()->limit + " does not decide a key";
  }

  [[nodiscard]] std::string broken() const {
    for (const auto& [bucket, checker] : checkers_) {
      const Shape& shape = shape_of(bucket.limit);
      const auto known = std::ranges::find_if(
          kClients, [&, &key = bucket.key](const Client& one) { return one.key == key; });
      const Client& client = known != kClients.end() ? *known : kClients[0];  // a light key
      std::vector<PatternChecker::Span> spans;
      const auto given = overrides_.find(bucket.limit);
      const bool overridden = bucket.key == kOverridden && given != overrides_.end();
      for (const Declaration& state : history_) {
        spans.push_back({state.terms_of(shape, client), state.from, state.until});
        for (const Choice choice : overridden ? given->second : std::set<Choice>()) {
          spans.push_back({state.terms_of(shape, choice), state.from, state.until});
        }
      }
      for (PatternChecker::Span& span : spans) {
        const bool blocked = span.terms.burst == 0 && !span.terms.exempt;
        span.repeats_with = shape.strict && blocked ? shape.terms[kAbsent].burst : 0;
      }
      const std::string wrong = checker.broken(spans, shape.is_quota() ? midnight_ : base::kNever);
      if (!wrong.empty()) {
        return bucket.limit + ", key " + bucket.key + ": " + wrong;
      }
    }
    return {};
  }

  const wire::StoreCodec codec_{};
  SeedRun seed_run_;
  Prng rng_;
  BackupSite site_;
  TimePoint midnight_;
  std::vector<Declaration> history_;
  std::map<std::string, std::set<Choice>> overrides_;  // that kOverridden has had, by limit
  std::map<Bucket, PatternChecker> checkers_;
  std::map<Bucket, std::int64_t> leftovers_;
  std::set<Bucket> undecided_;
  Totals counted_;
};

}  // namespace
}  // namespace pattern_world

Verdict try_patterns(const SeedRun& seed_run) {
  return pattern_world::Story(seed_run).run();
}

}  // namespace brigade::sim
