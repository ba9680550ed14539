#include "cli/simulate/search.h"

#include <set>
#include <sstream>

#include <doctest/doctest.h>

#include "cli/simulate/candidates.h"

namespace brigade::simulate::search_test {

Traffic traffic_of(const std::string& csv) {
  std::istringstream in(csv);
  return {*recording::read_trace(in, "log"), {}, {}};
}

// The terms of the smallest limit, or "none".
std::string fitted(LimitFlags flags, const std::string& csv, std::size_t allowed) {
  flags.searches = true;
  const auto candidates = candidates_of(flags);
  REQUIRE(candidates.has_value());
  const Fitted result =
      fit(candidates->front(), traffic_of(csv), allowed,
          [](const bucket::LimitSpec& spec) { REQUIRE(bucket::validate(spec).has_value()); });
  return result.found ? terms_text(result.spec) : "none";
}

TEST_CASE("search: bisection finds the smallest size with three significant digits") {
  const auto smallest_from = [](std::int64_t least) {
    int tries = 0;
    const auto found = smallest_size(1'000'000'000'000, true, [&](std::int64_t size) {
      ++tries;
      return size >= least;
    });
    CHECK(tries <= 14);
    return found && found->is_proven ? found->size : -1;
  };
  for (const std::int64_t size : {1, 2, 999, 1000, 1010, 9990, 10'000, 123'000'000}) {
    CHECK(smallest_from(size) == size);
  }
  CHECK(smallest_from(1001) == 1010);
  CHECK(smallest_from(99'901) == 100'000);
  CHECK(smallest_from(1'000'000'000'000) == 1'000'000'000'000);
  CHECK(smallest_from(1'000'000'000'001) == -1);
}

TEST_CASE("search: it looks below the result of the bisection, and says what it has proven") {
  const auto search = [](const std::set<std::int64_t>& islands) {
    return *smallest_size(999, false,
                          [&](std::int64_t size) { return size >= 100 || islands.contains(size); });
  };
  CHECK(search({}).size == 100);
  CHECK(search({70}).size == 70);
  CHECK(search({70, 41}).size == 41);
  CHECK_FALSE(search({70, 41}).is_proven);
  CHECK(search({70, 41, 12}).size == 12);
  CHECK(search({70, 41, 12}).is_proven);
  CHECK(search({2}).size == 100);
  CHECK_FALSE(search({2}).is_proven);
}

TEST_CASE("search: it varies what the flags leave open") {
  const std::string log = "0,a\n0,a\n0,a\n0,b\n10,a\n10,a\n";
  CHECK(fitted({.rates = {"1/h"}}, log, 0) == "rate 1/h, burst 6");
  CHECK(fitted({.rates = {"1/s"}}, log, 0) == "rate 1/s, burst 4");
  CHECK(fitted({.rates = {"1/s"}, .per_key = true}, log, 0) == "rate 1/s, burst 3, per key");
  CHECK(fitted({.rates = {"1/s"}}, log, 2) == "rate 1/s, burst 2");
  CHECK(fitted({.bursts = {"4"}}, log, 0) == "rate 12/m, burst 4");
  CHECK(fitted({.bursts = {"4"}, .period = base::seconds(1)}, log, 0) == "rate 1/s, burst 4");
  CHECK(fitted({.bursts = {"3"}}, log, 0) == "none");
  CHECK(fitted({}, log, 0) == "rate 6/m, burst 6");
  CHECK(fitted({.window = bucket::Window::kDay}, log, 1) == "window day, burst 5");
}

TEST_CASE("search: a small burst can pass where larger ones fail") {
  // A burst of 3 to 9 refuses only the first request. One of 10 or 11 admits it, and then refuses
  // at least two.
  const std::string log = "0,a,10\n0,a,1\n0,a,1\n0,a,1\n";
  CHECK(fitted({.rates = {"1/s"}}, log, 1) == "rate 1/s, burst 3");
  CHECK(fitted({.rates = {"1/s"}}, log, 0) == "rate 1/s, burst 13");
}

}  // namespace brigade::simulate::search_test
