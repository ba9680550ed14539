// What the mixed world, its model and its shrinker make of a story.
#include <cstdint>
#include <string>
#include <string_view>

#include <doctest/doctest.h>

#include "sim/mix/draw.h"
#include "sim/mix/play.h"
#include "tests/sim/seeds.h"

namespace brigade::sim::stories_test {

mix::Story story_of(std::string_view text) {
  const auto story = mix::parse_story(text);
  REQUIRE(story);
  return *story;
}

TEST_CASE("requests are decided while leaders move back to a region that was cut off") {
  std::string text = R"(
    0 cluster regions=3 nodes=6 shards=8 rotate=60000 seed=3 disk=12
    0 apply limit=a per=key regional terms=100/m,100
    0 apply limit=b per=key regional terms=,400 window=month
    2000 cut node=2 region for=5000)";
  for (const std::string key : {"ann", "bob", "t-cat", "t-dan", "10.0.0.1", "5:t-eve"}) {
    for (const char* limit : {" limit=a", " limit=b"}) {
      text.append("\n7000 ask around cost=4 every=130 times=100 key=").append(key).append(limit);
    }
  }
  int moves = 0;
  const auto read = [&](const std::string& line) {
    if (std::stod(line) > 9000) {
      moves += line.find(" leads shard ") != std::string::npos ? 1 : 0;
      CHECK_MESSAGE(line.find("unavailable") == std::string::npos, line);
    }
  };
  CHECK(mix::play(story_of(text), {.trace = read}).wrong == "");
  CHECK(moves > 0);
}

void check_nothing_is_refused(std::string_view story) {
  const auto read = [](const std::string& line) {
    CHECK_MESSAGE(line.find("told empty") == std::string::npos, line);
  };
  CHECK(mix::play(story_of(story), {.trace = read}).wrong == "");
}

TEST_CASE("a node that leases a key admits all of its burst") {
  check_nothing_is_refused(R"(
    0 cluster nodes=3 shards=1 rotate=60000
    0 apply limit=a per=key terms=20/s,100
    2000 ask limit=a node=0 every=0 times=60
    2001 ask limit=a node=0 every=0 times=40)");
  check_nothing_is_refused(R"(
    0 cluster nodes=3 shards=1 rotate=60000
    0 apply limit=a per=key terms=200/s,1000
    2000 ask limit=a node=0 every=40 times=50
    3500 ask limit=a node=0 cost=300
    3550 ask limit=a node=0 cost=500)");
}

TEST_CASE("a busy key keeps its burst however far away its owner is") {
  check_nothing_is_refused(R"(
    0 cluster regions=3 nodes=3 shards=1 rotate=60000
    0 apply limit=a per=key terms=200/s,100
    2000 ask limit=a node=0 every=6 times=400
    4400 ask limit=a node=0 cost=40
    6000 ask limit=a node=1 every=6 times=400
    8400 ask limit=a node=1 cost=40)");
}

TEST_CASE("without faults and refill, the model knows every level exactly") {
  const mix::Outcome outcome = mix::play(story_of(R"(
    0 cluster shards=2 rotate=2500
    0 apply limit=a per=key window=month terms=,1000 plans.gold=,5000 charge
    500 ask limit=a key=ann cost=400 used=100 after=200
    1500 override limit=a key=ann terms=gold
    2500 ask limit=a key=ann cost=6000 charge
    3500 ask limit=a key=ann
    4000 midnight limit=a
    5000 ask limit=a key=ann cost=10
    6000 reset limit=a key=ann
    7000 ask limit=a key=ann cost=20)"));
  CHECK(outcome.wrong == "");
  CHECK(outcome.judged >= 5);
  CHECK(outcome.exact == outcome.judged);
}

TEST_CASE("a failing seed is caught and shrinks to a few steps") {
  const mix::RunOptions options{.bug = node::Bug::kKeyFromFull};
  mix::Story shrunk;
  int tried = 0;
  REQUIRE(some_seed([&](std::uint64_t seed) {
    const mix::Story story = mix::draw(seed, {.wanted = {"overrides"}}).story;
    if (story.size() <= 50 || mix::play(story, options).wrong.empty()) {
      return false;
    }
    REQUIRE(++tried <= 3);
    shrunk = mix::shrink(story, options);
    return shrunk.size() <= 6;
  }));
  CHECK(mix::play(shrunk, options).wrong != "");
  CHECK(mix::play(shrunk).wrong == "");
}

TEST_CASE("a story that cannot be read says why") {
  CHECK_FALSE(mix::parse_story(""));
  CHECK_FALSE(mix::parse_story("0 ask limit=a"));
  CHECK_FALSE(mix::parse_story("5 cluster\n4 midnight"));
  CHECK_FALSE(mix::parse_story("0 cluster\nmidnight"));
  CHECK(mix::play(story_of("0 cluster\n1 dance")).wrong.ends_with("there is no such verb"));
}

}  // namespace brigade::sim::stories_test
