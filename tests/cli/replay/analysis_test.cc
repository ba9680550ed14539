#include "cli/replay/analysis.h"

#include <doctest/doctest.h>

namespace brigade::replay::analysis_test {

constexpr auto ms = &base::milliseconds;

Attempt attempt(std::int64_t at_ms, Outcome outcome, std::int64_t cost = 1,
                std::uint16_t node = 0) {
  return {.due = ms(at_ms),
          .sent = ms(at_ms),
          .received = ms(at_ms + 1),
          .cost = Tokens::whole(cost),
          .node = node,
          .outcome = outcome,
          .source = Source::kLocal};
}

Terms terms(std::int64_t rate, std::int64_t burst, bool per_key = false) {
  return {.rate = Rate::per_second(rate), .burst = Tokens::whole(burst), .per_key = per_key};
}

TEST_SUITE("app/replay/analysis") {
  TEST_CASE("offered is the sum of what was admitted, refused and failed") {
    std::vector<Attempt> attempts;
    for (const Outcome outcome :
         {Outcome::kAdmitted, Outcome::kRefused, Outcome::kErrorReply, Outcome::kUnanswered,
          Outcome::kNodeDown, Outcome::kOverflow, Outcome::kNotSent}) {
      attempts.push_back(attempt(0, outcome, 3));
    }
    attempts[0].source = Source::kBorrowed;
    const ReplayResult results = analyse(attempts, 2, terms(1, 100));
    const OutcomeCounts& counts = results.counts;
    CHECK(counts.offered == Count{.requests = 6, .tokens = Tokens::whole(18)});
    CHECK(counts.admitted.tokens == Tokens::whole(3));
    CHECK(counts.errors() == Count{.requests = 4, .tokens = Tokens::whole(12)});
    CHECK(results.admitted_by_source[1].requests == 1);
    CHECK(results.nodes[0].counts.offered.requests == 6);
    CHECK(results.nodes[1].counts.offered.requests == 0);
  }

  TEST_CASE("central admits what one bucket that starts full would have at the send times") {
    // Ten at once against a burst of four, then three after half a second at 4/s.
    std::vector<Attempt> attempts(10, attempt(0, Outcome::kRefused));
    attempts.insert(attempts.end(), 3, attempt(500, Outcome::kRefused));
    const ReplayResult results = analyse(attempts, 1, terms(4, 4));
    CHECK(results.central_admitted.requests == 6);
    CHECK(results.counts.refused.requests == 13);
  }

  TEST_CASE("requests without an answer count only in the yardstick of all") {
    std::vector<Attempt> attempts(4, attempt(0, Outcome::kNodeDown));
    attempts.insert(attempts.end(), 4, attempt(0, Outcome::kUnanswered));
    attempts.insert(attempts.end(), 4, attempt(1, Outcome::kAdmitted));
    const ReplayResult results = analyse(attempts, 1, terms(1, 10));
    CHECK(results.central_admitted.requests == 4);
    CHECK(results.central_admitted_of_all.requests == 10);
  }

  TEST_CASE("static parts cannot serve a skewed load") {
    std::vector<Attempt> attempts;
    for (int i = 0; i < 8; ++i) {
      attempts.push_back(attempt(0, Outcome::kAdmitted, 1, i < 7 ? 0 : 1));
    }
    const ReplayResult results = analyse(attempts, 2, terms(10, 8));
    CHECK(results.central_admitted.requests == 8);
    CHECK(results.static_admitted.requests == 5);
    CHECK(analyse(attempts, 2, terms(10, 8), 4).static_admitted.requests ==
          3);  // two were not asked
    CHECK(results.worst.over <= Tokens{});
  }

  TEST_CASE("per key, every key has a bucket of its own") {
    std::vector<Attempt> attempts(6, attempt(0, Outcome::kAdmitted));
    for (std::size_t i = 3; i < 6; ++i) {
      attempts[i].key = 1;
    }
    attempts.push_back(attempts.back());
    const ReplayResult shared = analyse(attempts, 1, terms(1, 3));
    CHECK(shared.central_admitted.requests == 3);
    CHECK(shared.worst.over > Tokens::whole(3));
    const ReplayResult keyed = analyse(attempts, 1, terms(1, 3, true));
    CHECK(keyed.central_admitted.requests == 6);
    CHECK(keyed.worst_key == 1);
    // Four against a burst of three, and what a millisecond mints.
    CHECK(keyed.worst.over == Tokens::micro(999'000));
  }

  TEST_CASE("an unanswered request is not admitted as far as the bound goes") {
    std::vector<Attempt> attempts(5, attempt(0, Outcome::kUnanswered));
    CHECK(analyse(attempts, 1, terms(1, 2)).worst.over == Tokens::whole(-2));
  }

  TEST_CASE("latency runs from send to receipt, lag from due to send") {
    std::vector<Attempt> attempts;
    for (int i = 1; i <= 1000; ++i) {
      attempts.push_back(attempt(i, Outcome::kAdmitted));
      attempts.back().sent += ms(2);
      attempts.back().received = attempts.back().sent + ms(i);
    }
    const ReplayResult results = analyse(attempts, 1, terms(1, 2));
    CHECK(results.latency.p50 == ms(500));
    CHECK(results.latency.p99 == ms(990));
    CHECK(results.latency.p999 == ms(999));
    CHECK(results.nodes[0].latency.p99 == ms(990));
    CHECK(results.lag.p50 == ms(2));
    CHECK(results.duration == ms(1000 + 2 + 1000 - 1));
  }

  TEST_CASE("nothing sent is nothing found") {
    const ReplayResult results = analyse({}, 3, terms(1, 2));
    CHECK(results.counts.offered.requests == 0);
    CHECK(results.duration == Duration(0));
    CHECK(results.latency.p99 == Duration(0));
  }
}

}  // namespace brigade::replay::analysis_test
