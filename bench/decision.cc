// Row 3: what one decision costs in this process, beside an atomic compare-and-swap with a clock
// read. Rounds of each alternate. Prints one JSON object: nanoseconds per operation, by round, and
// how often memory was allocated while decisions were taken.
//
//   brigade-bench decision [ROUNDS [TIMES [NAME]]]    only the contender of this name, to be
//   profiled
#include <atomic>
#include <chrono>
#include <cstdio>
#include <cstdlib>
#include <functional>
#include <map>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "allocations.h"
#include "api/redis/redis_session.h"
#include "app/gateway.h"
#include "solo_node.h"

namespace brigade::bench::decision {
namespace {

constexpr int kPipeline = 16;
// Operations between two turns of the node, which are not measured: authority and session go on.
constexpr int kSlice = 8'000;

double seconds_now() {
  return std::chrono::duration<double>(std::chrono::steady_clock::now().time_since_epoch()).count();
}

// A new ticket, for a request that may stay open while others are asked.
node::Ticket unawaited() {
  static node::Ticket next = node::Ticket{1} << 40U;
  return next++;
}

// Keys that fill up in 10 s are spent in memory, slower ones from an allowance.
constexpr std::int64_t kKeyRate = 100'000'000;
constexpr std::int64_t kSlowRate = 1000;

bucket::LimitSpec limit(const char* name, bool per_key, std::int64_t rate) {
  bucket::LimitSpec spec;
  spec.name = name;
  spec.rate = base::Rate::per_second(rate);
  spec.burst = base::Tokens::whole(rate == kSlowRate ? 1'000'000'000'000 : 1'000'000'000);
  spec.per_key = per_key;
  return spec;
}

// 10,000 scattered ranges of 256 addresses, with four different bursts.
constexpr std::uint32_t kRanges = 10'000;
constexpr std::uint32_t kRangeGroups = 4;

std::string address_in(std::uint32_t range, int host) {
  const std::uint32_t network = range * 2'654'435'761U % (1U << 24U);
  return std::to_string(network >> 16U) + "." + std::to_string(network >> 8U & 255U) + "." +
         std::to_string(network & 255U) + "." + std::to_string(host);
}

bucket::LimitSpec with_ranges(bucket::LimitSpec spec) {
  std::vector<bucket::KeyTerms> groups;
  groups.reserve(kRangeGroups);
  for (std::uint32_t i = 0; i < kRangeGroups; ++i) {
    groups.push_back({.rate = {.amount = base::Tokens::whole(kKeyRate), .period = base::seconds(1)},
                      .burst = spec.burst - base::Tokens::whole(i)});
  }
  std::vector<bucket::Pattern> patterns;
  patterns.reserve(kRanges);
  for (std::uint32_t i = 0; i < kRanges; ++i) {
    patterns.push_back(
        {.range = *bucket::parse_range(address_in(i, 0) + "/24"), .group = i % kRangeGroups});
  }
  spec.match = bucket::Patterns(std::move(patterns), groups);
  return spec;
}

// Clients in those ranges. An owner remembers the patterns of the few, and not of the many.
class Visitors {
 public:
  static constexpr std::size_t kFew = 1024;
  static constexpr std::size_t kMany = 131'072;
  static constexpr std::size_t kKeptAtOnce = 256;

  Visitors() {
    for (std::uint32_t i = 0; i < kMany; ++i) {
      addresses_.push_back(address_in(i * 7919 % kRanges, static_cast<int>(1 + i % 251)));
    }
  }
  // `among` is kFew or kMany.
  node::AcquireRequest next(std::string_view limit, std::size_t among) {
    return {.limit = limit, .key = addresses_[asked_++ & (among - 1)]};
  }
  // Half empties the next buckets, so that none is forgotten before its next decision.
  void keep(node::Node& node, base::Instant now) {
    for (std::size_t i = 0; i < kKeptAtOnce; ++i, ++kept_) {
      for (const char* limit : {"addresses", "ranges"}) {
        (void)node.acquire({.limit = limit,
                            .key = addresses_[kept_ % kMany],
                            .cost = base::Tokens::whole(500'000'000)},
                           unawaited(), now);
      }
    }
  }
  void keep_all(bench::SoloNode& solo, host::Clock& clock) {
    for (std::size_t i = 0; i < kMany / kKeptAtOnce; ++i) {
      keep(solo.node(), clock.now());
      solo.turn();
    }
  }

 private:
  std::vector<std::string> addresses_;
  std::size_t asked_ = 0;
  std::size_t kept_ = 0;
};

[[noreturn]] void fail(const char* what) {
  std::fprintf(stderr, "bench decision: %s\n", what);
  std::exit(1);
}

// What a decision is measured against: the cheapest thing that could limit a rate.
void compare_and_swap(int times) {
  std::atomic<std::int64_t> level{std::int64_t{1} << 60};
  for (int i = 0; i < times; ++i) {
    const auto now = std::chrono::steady_clock::now().time_since_epoch().count();
    std::int64_t seen = level.load(std::memory_order_relaxed);
    if (!level.compare_exchange_strong(seen, seen - (now > 0 ? 1 : 2))) {
      fail("nobody else takes from this level");
    }
  }
}

// Decisions with one clock reading each: it ends the one before and begins the next.
template <class Decide>
void decide(host::Clock& clock, int times, const Decide& one) {
  base::Instant now = clock.now();
  for (int i = 0; i < times; ++i) {
    const auto decision = one(static_cast<node::Ticket>(i) + 2, now);
    now = clock.now();
    if (!decision || !decision->admitted() || now.fast >= decision->valid_until) {
      fail("a decision was no hit");
    }
  }
}

std::string throttle_commands() {
  std::string commands;
  for (int i = 0; i < kPipeline; ++i) {
    commands +=
        "*6\r\n$11\r\nCL.THROTTLE\r\n$3\r\nhot\r\n$9\r\n900000000\r\n$9\r\n100000000\r\n$1\r\n1\r\n"
        "$1\r\n1\r\n";
  }
  return commands;
}

// From the bytes of a command to those of its answer.
void answer_commands(api::RedisSession& session, const std::string& commands, int times) {
  for (int i = 0; i < times; i += kPipeline) {
    session.feed(commands);
    if (!session.output().starts_with("*5\r\n:0\r\n")) {
      fail("a command was not admitted");
    }
    session.output().clear();
  }
}

struct Contender {
  const char* name;
  std::function<void(int)> run;
  // A slice's allocations count only if there are more than this.
  std::uint64_t spare_allocations = 0;
};

// On a slow machine, visitors are forgotten, and the table grows again when they return.
constexpr std::uint64_t kSpareForVisitors = kSlice / 2;
// After a stall, a slow key may need a log entry. Asking for it allocates, once between two turns.
constexpr std::uint64_t kSpareForLogEntry = 8;

// On a busy machine, a shard's authority can end between two turns. The node then gets its turns
// until the request is admitted, which is too rare to move a median.
void retry_visit(bench::SoloNode& solo, host::Clock& clock, const node::AcquireRequest& request,
                 node::Ticket ticket) {
  for (int turns = 0; turns < 100'000; ++turns) {
    solo.node().abandon(ticket, clock.now());
    solo.turn();
    const auto again = solo.node().acquire(request, ticket, clock.now());
    if (again && again->admitted()) {
      return;
    }
  }
  fail("a visitor is never admitted");
}

void add_visits(std::vector<Contender>& contenders, bench::SoloNode& solo, host::Clock& clock,
                Visitors& visitors) {
  const auto add = [&](const char* name, std::string_view limit, std::size_t among) {
    const auto run = [&solo, &clock, &visitors, limit, among](int times) {
      for (int i = 0; i < times; ++i) {
        const node::AcquireRequest request = visitors.next(limit, among);
        const auto ticket = static_cast<node::Ticket>(i) + 2;
        const auto decision = solo.node().acquire(request, ticket, clock.now());
        if (!decision || !decision->admitted()) [[unlikely]] {
          retry_visit(solo, clock, request, ticket);
        }
      }
    };
    contenders.push_back({name, run, kSpareForVisitors});
  };
  add("addresses", "addresses", Visitors::kFew);
  add("ranges", "ranges", Visitors::kFew);
  add("many_addresses", "addresses", Visitors::kMany);
  add("many_ranges", "ranges", Visitors::kMany);
}

void print(const std::map<std::string, std::vector<double>>& rounds, std::uint64_t allocated) {
  std::printf("{");
  for (const auto& [name, values] : rounds) {
    std::printf("\"%s\": [", name.c_str());
    for (std::size_t i = 0; i < values.size(); ++i) {
      std::printf("%s%.2f", i == 0 ? "" : ", ", values[i]);
    }
    std::printf("], ");
  }
  std::printf("\"allocations\": %llu}\n", static_cast<unsigned long long>(allocated));
}

struct Figures {
  std::map<std::string, std::vector<double>> taken;  // by each contender, in every round
  std::uint64_t allocated = 0;
};

// `turn` is the node's, between two slices.
void measure(const std::vector<Contender>& contenders, int rounds, int times,
             const std::function<void()>& turn, Figures& figures) {
  auto& [taken, allocated] = figures;
  for (int round = 0; round < rounds; ++round) {
    for (const Contender& contender : contenders) {
      double lasted = 0;
      const int slices = (times + kSlice - 1) / kSlice;
      for (int slice = 0; slice < slices; ++slice) {
        turn();
        const std::uint64_t before = bench::allocations();
        const double begun = seconds_now();
        contender.run(kSlice);
        lasted += seconds_now() - begun;
        const std::uint64_t more = bench::allocations() - before;
        allocated += more > contender.spare_allocations ? more : 0;
      }
      taken[contender.name].push_back(lasted * 1e9 / slices / kSlice);
    }
  }
}

// An empty name keeps all.
void keep_only(const std::string& name, std::vector<Contender>& contenders) {
  std::erase_if(contenders, [&](const auto& one) { return !name.empty() && one.name != name; });
}

// Apart from the other contenders, because keeping the visitors' buckets empties the caches.
void measure_visits(const std::string& only, int rounds, int times, bench::SoloNode& solo,
                    host::Clock& clock, Figures& figures) {
  Visitors visitors;
  std::vector<Contender> visits;
  add_visits(visits, solo, clock, visitors);
  keep_only(only, visits);
  const auto turn = [&] {
    visitors.keep(solo.node(), clock.now());
    solo.turn();
  };
  if (!visits.empty()) {
    visitors.keep_all(solo, clock);
    measure(visits, rounds, times, turn, figures);
  }
}

// The first decisions on a key wait for its leader's authority; buffers grow to their size. New
// keys of the last request's limit make every shard open its allowance.
void warm_up(bench::SoloNode& solo, host::Clock& clock,
             const std::vector<node::AcquireRequest>& requests,
             const node::ThrottleRequest& throttled) {
  const auto until = clock.now() + base::milliseconds(300);
  for (int turns = 0, more = 500; more > 0; ++turns) {
    more -= clock.now() < until ? 0 : 1;
    const std::string visitor = std::to_string(turns % 500 + (more < 500 ? 500 : 0));
    (void)solo.node().acquire({.limit = requests.back().limit, .key = visitor}, unawaited(),
                              clock.now());
    for (const node::AcquireRequest& request : requests) {
      (void)solo.node().acquire(request, unawaited(), clock.now());
    }
    (void)solo.node().throttle(throttled, unawaited(), clock.now());
    solo.turn();
  }
}

}  // namespace

int run(int argc, char** argv) {
  const int rounds = argc > 1 ? std::atoi(argv[1]) : 7;
  const int times = argc > 2 ? std::atoi(argv[2]) : 500'000;
  const std::string only = argc > 3 ? argv[3] : "";
  host::Clock clock;
  bench::SoloNode solo(clock);
  if (!solo.serve({limit("api", false, 1'000'000'000), limit("users", true, kKeyRate),
                   limit("teams", true, kKeyRate), limit("quota", true, kSlowRate),
                   limit("addresses", true, kKeyRate),
                   with_ranges(limit("ranges", true, kKeyRate))})) {
    fail("the node did not come up");
  }
  node::Node& node = solo.node();
  app::Gateway gateway(clock, {.touch = [] {},
                               .schedule_turn = [](base::Instant) {},
                               .sampled = [] { return std::vector<api::SampledFamily>(); }});
  gateway.serve(node);
  const std::string info;
  api::RedisSession session(gateway, info);
  const std::string commands = throttle_commands();
  const node::AcquireRequest shared{.limit = "api"};
  const node::AcquireRequest keyed{.limit = "users", .key = "alice"};
  const node::AcquireRequest other{.limit = "teams", .key = "alice"};
  const node::AcquireRequest slow{.limit = "quota", .key = "alice"};
  const node::ThrottleRequest throttled{.key = "hot", .max_burst = 900'000'000, .count = kKeyRate};
  node::ThrottleRequest half_throttled = throttled;
  half_throttled.quantity = 450'000'000;
  // Requests take turns if there are two: no table finds the limit then that it found last.
  const auto acquires = [&](const node::AcquireRequest& even, const node::AcquireRequest& odd) {
    return [&](int n) {
      decide(clock, n, [&](auto ticket, auto now) {
        return node.acquire(ticket % 2 == 0 ? even : odd, ticket, now);
      });
    };
  };
  std::vector<Contender> contenders{
      {"cas", [](int n) { compare_and_swap(n); }},
      {"acquire", acquires(shared, shared)},
      {"keyed", acquires(keyed, keyed)},
      {"in_turn", acquires(keyed, other)},
      {"slow", acquires(slow, slow), kSpareForLogEntry},
      {"throttle",
       [&](int n) {
         decide(clock, n,
                [&](auto ticket, auto now) { return node.throttle(throttled, ticket, now); });
       }},
      {"command", [&](int n) { answer_commands(session, commands, n); }}};

  warm_up(solo, clock, {keyed, other, slow}, throttled);
  answer_commands(session, commands, kPipeline);

  // A full key is forgotten at the next sweep, and its next decision makes a bucket again.
  const auto turn = [&] {
    for (node::AcquireRequest half : {keyed, other}) {
      half.cost = base::Tokens::whole(500'000'000);
      (void)node.acquire(half, unawaited(), clock.now());
    }
    (void)node.throttle(half_throttled, unawaited(), clock.now());
    solo.turn();
    (void)node.acquire(slow, unawaited(),
                       clock.now());  // a key that was just logged is listed again
  };
  keep_only(only, contenders);
  Figures figures;
  measure(contenders, rounds, times, turn, figures);
  measure_visits(only, rounds, times, solo, clock, figures);
  print(figures.taken, figures.allocated);
  return 0;
}

}  // namespace brigade::bench::decision
