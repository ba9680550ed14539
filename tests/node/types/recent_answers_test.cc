// RecentAnswers finds an answer for as long as it is kept, in whatever order tickets come.
#include "node/types/recent_answers.h"

#include <map>

#include <doctest/doctest.h>

#include "base/prng.h"

namespace brigade::node::recent_answers_test {

constexpr base::Duration kKept = base::milliseconds(200);

TEST_CASE("recent answers agree with a plain map, for several senders and late tickets") {
  RecentAnswers<DecisionReply> answers(kKept);
  std::map<Ticket, base::TimePoint> added;
  base::Prng rng(3);
  base::TimePoint now{};
  // The second sender's tickets cross a multiple of 2^32.
  const auto some_ticket = [&](std::uint64_t step) {
    const Ticket first = rng.below(2) == 0 ? Ticket{1} << 40U : (Ticket{7} << 32U) - 2000;
    return first + step - (rng.below(3) == 0 ? rng.below(500) : 0);
  };
  for (std::uint64_t step = 0; step < 5000; ++step) {
    now += base::milliseconds(rng.below(400) == 0 ? 300 : 1);
    std::erase_if(added, [&](const auto& one) { return one.second + kKept < now; });
    const Ticket ticket = some_ticket(step);
    answers.add({.ticket = ticket, .retry_after = now.time_since_epoch()}, now);
    added.emplace(ticket, now);
    for (const Ticket asked : {ticket, some_ticket(step), some_ticket(step)}) {
      const DecisionReply* const found = answers.find(asked);
      REQUIRE((found != nullptr) == added.contains(asked));
      REQUIRE((found == nullptr || found->retry_after == added.at(asked).time_since_epoch()));
    }
  }
}

TEST_CASE("beyond the most answers, the oldest is forgotten") {
  RecentAnswers<DecisionReply> answers(kKept);
  constexpr Ticket kLast = RecentAnswers<DecisionReply>::kMost + 1;
  for (Ticket ticket = 1; ticket <= kLast; ++ticket) {
    answers.add({.ticket = ticket}, {});
  }
  CHECK(answers.find(1) == nullptr);
  CHECK(answers.find(2) != nullptr);
  CHECK(answers.find(kLast) != nullptr);
}

}  // namespace brigade::node::recent_answers_test
