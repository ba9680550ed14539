// One node, and so one store and one owner, through every sequence of five steps. The model judges
// the key after each step, so the shorter sequences are among them.
#include <array>
#include <cstddef>
#include <cstdint>
#include <string>

#include <doctest/doctest.h>

#include "sim/mix/play.h"

namespace brigade::sim::sequences_test {

enum class Move : std::uint8_t { kSpend, kChange, kBlock, kCrash, kSweep, kNewWindow };
constexpr std::size_t kLength = 5;

struct Limit {
  std::string fields;
  std::array<std::string, 2> terms;  // a change goes from one to the other
  std::size_t moves = 6;
};

std::string story_of(const Limit& limit, std::size_t number) {
  std::string text = "0 cluster nodes=1\n";
  int now_ms = 0;
  const auto add = [&](const std::string& step, int takes_ms) {
    text += std::to_string(now_ms) + " " + step + " limit=a\n";
    now_ms += takes_ms;
  };
  const auto apply = [&](std::size_t which) {
    add("apply per=key " + limit.fields + " terms=" + limit.terms.at(which), 400);
  };
  std::size_t terms = 0;
  bool blocked = false;
  apply(terms);
  for (std::size_t i = 0; i < kLength; ++i, number /= limit.moves) {
    switch (static_cast<Move>(number % limit.moves)) {
      case Move::kSpend:
        add("ask key=ann cost=28", 50);
        break;
      case Move::kChange:
        apply(terms = 1 - terms);
        break;
      case Move::kBlock:
        blocked = !blocked;
        add(blocked ? "override key=ann terms=blocked" : "clear key=ann", 400);
        break;
      case Move::kCrash:
        add("crash for=1", 1500);
        break;
      case Move::kSweep:  // another key's spend has the log sweep its tables
        add("ask key=bob", 1100);
        break;
      case Move::kNewWindow:
        add("midnight in=0", 50);
        break;
    }
    add("ask key=ann peek", 20);
    add("usage", 20);
  }
  return text;
}

void try_all(const Limit& limit) {
  std::size_t count = 1;
  for (std::size_t i = 0; i < kLength; ++i) {
    count *= limit.moves;
  }
  for (std::size_t number = 0; number < count; ++number) {
    const std::string story = story_of(limit, number);
    const mix::Outcome outcome = mix::play(*mix::parse_story(story));
    REQUIRE_MESSAGE(outcome.wrong == "", story);
    REQUIRE_MESSAGE(outcome.judged > 0, story);
  }
}

TEST_CASE("every sequence of five steps holds for a quota") {
  try_all({.fields = "window=day", .terms = {",100", ",40"}});
}

TEST_CASE(
    "every sequence of five steps holds for a limit that changes between slow and in-memory") {
  try_all({.fields = "", .terms = {"100/d,100", "5/s,40"}, .moves = 5});
}

}  // namespace brigade::sim::sequences_test
