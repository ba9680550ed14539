// Reserve, renew and settle, in every kind of limit (protocol 6.11, 6.12).
#include <algorithm>
#include <cmath>
#include <cstdint>
#include <string>
#include <utility>
#include <vector>

#include <doctest/doctest.h>

#include "tests/node/alone.h"

namespace brigade::node::real_cost_test {
namespace {

using bucket::LimitSpec;
using std::chrono::minutes;

constexpr std::int64_t kMidnight = 20'454 * bucket::kMsPerDay;

LimitSpec rate(const char* name, Duration period, bucket::Mode mode = bucket::Mode::kShared) {
  LimitSpec spec = keyed_limit(name, 10'000);
  spec.mode = mode;
  spec.set_rate({.amount = spec.burst, .period = period});
  return spec;
}

LimitSpec quota(const char* name, bucket::Mode mode) {
  LimitSpec spec = rate(name, base::seconds(1), mode);
  spec.window = bucket::Window::kDay;
  spec.set_quota(spec.burst);
  return spec;
}

// Each has 10,000 tokens, may be in debt, and refills less than 10 in a test.
std::vector<LimitSpec> logged_limits() {
  const Duration month = base::seconds(31L * 86'400);
  std::vector all{rate("slow", month),
                  rate("strict", month, bucket::Mode::kStrict),
                  rate("sliding", month, bucket::Mode::kStrict),
                  rate("slots", month),
                  quota("quota", bucket::Mode::kStrict),
                  quota("shared", bucket::Mode::kShared)};
  all[2].sliding = true;
  all[3].in_flight = 10;
  all[3].hold = bucket::kHoldMax;
  return all;
}

class Api : public Alone {
 public:
  explicit Api(std::vector<LimitSpec> limits, std::int64_t wall_ms = kMidnight + 3'600'000)
      : wall_ms_(wall_ms), began_(now().slow) {
    node().wall_clock(wall_ms, now());
    declare(std::move(limits));
  }

  Decision reserve(const std::string& limit, std::int64_t cost) {
    return acquire(reserving(of_key(limit.c_str(), "ann", cost)));
  }
  // To the nearest hundred, which hides the refill.
  std::int64_t left(const std::string& limit) {
    AcquireRequest look = of_key(limit.c_str(), "ann", 1);
    look.peek = true;
    return std::llround(acquire(look).remaining.as_double() / 100) * 100;
  }
  // The use in the window before, and in this one.
  std::pair<std::int64_t, std::int64_t> bill(const std::string& limit) {
    const std::int64_t wall_ms = wall_ms_ + (now().slow - began_) / base::milliseconds(1);
    const auto view = std::get<UsageView>(admin(ListUsage{.limit = limit, .wall_ms = wall_ms}));
    const KeyUsage one = view.keys.empty() ? KeyUsage() : view.keys.front();
    return {one.previous.value_or(Tokens{}).floor(), one.used.floor()};
  }

 private:
  std::int64_t wall_ms_;
  TimePoint began_;
};

TEST_CASE("a cost above the estimate is charged by default, down to one burst of debt") {
  Api api(logged_limits());
  for (const LimitSpec& spec : logged_limits()) {
    CAPTURE(spec.name);
    const Decision first = api.reserve(spec.name, 100);
    const Decision second = api.reserve(spec.name, 100);
    CHECK(api.settle(first.reservation, 4000).overdraft == Tokens{});
    CHECK(api.left(spec.name) == 5900);
    CHECK(api.settle(first.reservation, 4000).verdict == SettleVerdict::kConflict);
    CHECK(api.settle(second.reservation, 17'000).overdraft.as_double() ==
          doctest::Approx(1000).epsilon(0.01));
    CHECK(api.left(spec.name) == -10'000);
    CHECK(api.reserve(spec.name, 0).admitted() == spec.has_slots());
  }
}

TEST_CASE("a bucket that cannot be in debt goes down to zero, and a free overdraft takes nothing") {
  LimitSpec spread = rate("spread", base::seconds(100));
  spread.per_key = false;
  LimitSpec free = rate("free", base::seconds(86'400));
  free.frees = true;
  Api api({rate("quick", base::seconds(10)), spread, free});
  api.pass(base::seconds(100));
  const auto overdraft = [&](const AcquireRequest& request) {
    return api.settle(api.acquire(reserving(request)).reservation, 13'000).overdraft.as_double();
  };
  CHECK(overdraft(of_key("quick", "ann", 100)) == doctest::Approx(3000).epsilon(0.01));
  CHECK(api.left("quick") == 0);
  CHECK(overdraft(of("spread", 100)) == doctest::Approx(3000).epsilon(0.01));
  CHECK(api.remaining("spread") < Tokens::whole(10));
  CHECK(overdraft(of_key("free", "ann", 100)) == 12'900);
  CHECK(api.left("free") == 9900);
}

TEST_CASE(
    "a renewal keeps a reservation, and holds the larger of the estimate and the cost so far") {
  Api api(logged_limits());
  std::vector<std::pair<std::string, ReservationId>> growing;
  std::vector<std::pair<std::string, ReservationId>> small;
  for (const LimitSpec& spec : logged_limits()) {
    growing.emplace_back(spec.name, api.reserve(spec.name, 1000).reservation);
    small.emplace_back(spec.name, api.reserve(spec.name, 1000).reservation);
  }
  for (const auto& [so_far, left] : {std::pair(500, 8000), {2000, 7000}, {3000, 6000}}) {
    api.pass(minutes(5));
    for (std::size_t i = 0; i < growing.size(); ++i) {
      CAPTURE(growing[i].first);
      CHECK(api.renew(growing[i].second, so_far).verdict == SettleVerdict::kSettled);
      CHECK(api.renew(small[i].second).verdict == SettleVerdict::kSettled);
      api.run(5);
      CHECK(api.left(growing[i].first) == left);
    }
  }
  for (std::size_t i = 0; i < growing.size(); ++i) {
    CAPTURE(growing[i].first);
    CHECK(api.settle(growing[i].second, 3500).overdraft == Tokens{});
    CHECK(api.settle(small[i].second, 200).refunded == Tokens::whole(800));
    CHECK(api.left(growing[i].first) == 6300);
    CHECK(api.renew(growing[i].second).verdict != SettleVerdict::kSettled);
  }
  CHECK(api.bill("quota").second == 3700);
  CHECK(api.bill("shared").second == 3700);
}

// The owner after a crash would take the same cost again from the id. This bucket is in memory, so
// only the note can make a reply wait.
TEST_CASE("a cost above the estimate is confirmed only when the log has noted it") {
  Api api({rate("quick", base::seconds(10))});
  api.pass(base::seconds(10));
  const ReservationId growing = api.reserve("quick", 100).reservation;
  const ReservationId small = api.reserve("quick", 100).reservation;
  const Duration write = base::milliseconds(50);
  api.slow_disk(write);
  const auto waits = [&](const auto& step) {
    const TimePoint began = api.now().slow;
    CHECK(step().verdict == SettleVerdict::kSettled);
    return api.now().slow - began >= write;
  };
  CHECK(waits([&] { return api.renew(growing, 2000); }));
  CHECK(waits([&] { return api.settle(growing, 3000); }));
  CHECK_FALSE(waits([&] { return api.settle(small, 50); }));
}

TEST_CASE("an abandoned call costs its last report") {
  Api api(logged_limits());
  std::vector<ReservationId> ids;
  for (const LimitSpec& spec : logged_limits()) {
    ids.push_back(api.reserve(spec.name, 5000).reservation);
    api.renew(ids.back(), 300);
  }
  api.pass(Reservations::kRenewedFor + base::seconds(5));
  for (const LimitSpec& spec : logged_limits()) {
    CAPTURE(spec.name);
    CHECK(api.left(spec.name) == 9700);
  }
  CHECK(api.bill("quota").second == 300);
  CHECK(api.settle(ids.front(), 9000).verdict == SettleVerdict::kConflict);
}

TEST_CASE("a second settlement charges nothing, however late it comes") {
  for (const LimitSpec& spec : logged_limits()) {
    CAPTURE(spec.name);
    Api api({spec});
    const ReservationId id = api.reserve(spec.name, 100).reservation;
    api.settle(id, 4000);
    api.pass(minutes(11));
    CHECK(api.settle(id, 4000).verdict != SettleVerdict::kSettled);
    CHECK(api.left(spec.name) == 6000);
  }
}

TEST_CASE("a call that outlasts its window is billed in both, and leaves the ended one alone") {
  for (const bucket::Mode mode : {bucket::Mode::kStrict, bucket::Mode::kShared}) {
    Api api({quota("calls", mode)}, kMidnight - 60'000);
    const ReservationId reported = api.reserve("calls", 1000).reservation;
    const ReservationId silent = api.reserve("calls", 2000).reservation;
    for (const std::int64_t so_far : {400, 600, 1500}) {
      api.pass(minutes(5));
      api.renew(reported, so_far);
      api.renew(silent);
      CHECK(api.bill("calls") ==
            std::pair<std::int64_t, std::int64_t>(400, std::max<std::int64_t>(0, so_far - 400)));
    }
    api.settle(reported, 1600);
    api.settle(silent, 50);
    CHECK(api.bill("calls") == std::pair<std::int64_t, std::int64_t>(400, 1250));
  }
}

TEST_CASE("a request that only open reservations keep out is told to retry in a second") {
  Api api(logged_limits());
  for (const LimitSpec& spec : logged_limits()) {
    CAPTURE(spec.name);
    api.settle(api.reserve(spec.name, 6000).reservation, 6000);
    REQUIRE(api.reserve(spec.name, 3000).admitted());
    for (const std::int64_t cost : {3000, 5000}) {
      Decision refusal = api.reserve(spec.name, cost);
      REQUIRE(refusal.refused());
      shorten_held_up_waits(refusal);
      CHECK((refusal.retry_after == base::seconds(1)) == (cost == 3000));
    }
  }
}

TEST_CASE("the id of a rate's reservation survives its text, and no change of it is accepted") {
  Api api({rate("slow", base::seconds(86'400))});
  const ReservationId id = api.reserve("slow", 100).reservation;
  const std::string text = to_text(id);
  for (std::size_t at = 0; at < text.size(); ++at) {
    std::string changed = text;
    changed[at] = changed[at] == '1' ? '2' : '1';
    ReservationId forged;
    CHECK((!parse(changed, forged) || !forged.is_kept() || !kept_call(forged, 0)));
  }
  ReservationId read;
  REQUIRE(parse(text, read));
  CHECK(api.settle(read, 40).refunded == Tokens::whole(60));
}

}  // namespace
}  // namespace brigade::node::real_cost_test
